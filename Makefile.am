# One Makefile for the tree; each folder brings its fragment. The order is the order of the layers.
AM_CPPFLAGS = -I$(top_srcdir) $(KV_CPPFLAGS)
AM_CFLAGS = $(KV_CFLAGS)
AM_LDFLAGS = $(KV_LDFLAGS)

noinst_LIBRARIES =
bin_PROGRAMS =
noinst_PROGRAMS =
check_PROGRAMS =
CLEANFILES =
dist_doc_DATA = LICENSE kvstash.conf README.md ARCHITECTURE.md CHANGELOG.md CONTRIBUTING.md
docpagesdir = $(docdir)/docs
dist_docpages_DATA = docs/compatibility.md docs/high-availability.md docs/maintenance.md docs/newer-commands.md docs/observing.md docs/performance.md docs/recovery.md docs/running.md
EXTRA_DIST = dashboards .clang-format .clang-tidy .eslintrc.json .dockerignore debian packaging/container shm/README.md clients/README.md exec/README.md master/README.md persist/README.md scripts .ci tests/README.md tests/bench tests/clients tests/lib tests/package tests/proofs tests/server tests/unit/scripts

completionsdir = $(datadir)/bash-completion/completions
dist_completions_DATA = packaging/completion/kvstash

# The rooms from server/ to command/ make one library: commands and what runs them call each other.
noinst_LIBRARIES += exec/libexec.a
exec_libexec_a_SOURCES =
EXEC_LIBS = exec/libexec.a topology/libtopology.a resp/libresp.a types/libtypes.a shm/libshm.a types/libtypes.a json/libjson.a format/libformat.a resp/libresp.a web/libweb.a base/libbase.a -lm

include base/module.am
include web/module.am
include resp/module.am
include format/module.am
include json/module.am
include shm/module.am
include types/module.am
include topology/module.am
include server/module.am
include acl/module.am
include observe/module.am
include exec/module.am
include clients/module.am
include lua/module.am
include replica/module.am
include cluster/module.am
include command/module.am
include housekeeper/module.am
include persist/module.am
include replicator/module.am
include agent/module.am
include exporter/module.am
include tracer/module.am
include probes/module.am
include worker/module.am
include master/module.am
include cli/module.am
include sentinel/module.am
include man/module.am
include tests/bench/module.am
include tests/play/module.am
include tests/proofs/crash/module.am
include tests/fuzz/module.am

# scripts/sanitize optimizes these libraries more than the rest.
$(base_libbase_a_OBJECTS) $(json_libjson_a_OBJECTS) $(shm_libshm_a_OBJECTS) $(types_libtypes_a_OBJECTS): CFLAGS += $(HOT_CFLAGS)

# the rest of check_PROGRAMS are tools of scripts/test
TESTS = $(filter tests/unit/%,$(check_PROGRAMS))

# These tools, and the unit test that takes too long with sanitizers; scripts/test runs the others with them.
test-tools: $(filter-out $(TESTS),$(check_PROGRAMS)) tests/unit/shm/test_shm_crash
unit-tests: $(TESTS)
.PHONY: test-tools unit-tests

# one file completes all programs
install-data-hook:
	cd $(DESTDIR)$(completionsdir) && ln -sf kvstash kvstash-cli && ln -sf kvstash kvstash-benchmark

# folders that only this program has
uninstall-hook:
	cd $(DESTDIR)$(completionsdir) 2>/dev/null && rm -f kvstash-cli kvstash-benchmark || true
	rmdir $(DESTDIR)$(docpagesdir) $(DESTDIR)$(docdir) 2>/dev/null || true

# Folders of EXTRA_DIST come with what builds and test programs have left in them, also in the folder of this build.
dist-hook:
	cd $(distdir) && rm -rf debian/build debian/kvstash $(check_PROGRAMS) $(noinst_PROGRAMS)
	find $(distdir) \( -name __pycache__ -o -name .deps -o -name .dirstamp -o -name '*.o' \) -prune -exec rm -rf {} +
