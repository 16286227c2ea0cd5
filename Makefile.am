# One Makefile for the tree; each folder brings its fragment. The order is the order of the layers.
AM_CPPFLAGS = -I$(top_srcdir) $(KV_CPPFLAGS)
# No source reads the macros of configure. They include the version, so each release would change every command line.
DEFS =
AM_CFLAGS = $(KV_CFLAGS)
AM_LDFLAGS = $(KV_LDFLAGS)

noinst_LIBRARIES =
bin_PROGRAMS =
noinst_PROGRAMS =
check_PROGRAMS =
CLEANFILES =
dist_doc_DATA = LICENSE NOTICE.md kvstash.conf README.md ARCHITECTURE.md CHANGELOG.md CONTRIBUTING.md SECURITY.md
docpagesdir = $(docdir)/docs
dist_docpages_DATA = \
	docs/README.md docs/backups.md docs/building.md docs/cache.md docs/change-stream.md docs/clients.md \
	docs/cluster.md docs/compatibility.md docs/compression.md docs/concepts.md docs/configuration.md \
	docs/containers.md docs/data-types.md docs/databases.md docs/dragonfly.md docs/etcd.md docs/failures.md \
	docs/group.md docs/high-availability.md docs/install.md docs/kubernetes.md docs/limits.md docs/logs.md \
	docs/long-commands.md docs/memory.md docs/migration.md docs/monitoring.md docs/newer-commands.md \
	docs/performance.md docs/persistence.md docs/replication.md docs/scripting.md docs/search-queries.md \
	docs/search.md docs/second-site.md docs/security.md docs/start.md docs/tls.md docs/traces.md \
	docs/troubleshooting.md docs/undo-flush.md docs/upgrades.md docs/users.md
docdetailsdir = $(docpagesdir)/details
dist_docdetails_DATA = \
	docs/details/backups.md docs/details/clients.md docs/details/cluster.md docs/details/compatibility.md \
	docs/details/data-types.md docs/details/gaps.md docs/details/group.md docs/details/machines.md \
	docs/details/memory.md docs/details/move.md docs/details/search.md docs/details/security.md \
	docs/details/sentinels.md docs/details/upgrades.md
docreferencedir = $(docpagesdir)/reference
dist_docreference_DATA = docs/reference/commands.md docs/reference/metrics.md docs/reference/parameters.md
docpicturesdir = $(docpagesdir)/pictures
dist_docpictures_DATA = docs/pictures/cache-misses.svg docs/pictures/commands.svg \
	docs/pictures/group.svg docs/pictures/processes.svg docs/pictures/status-page.png
EXTRA_DIST = GNUmakefile compose.yaml docker-compose.cluster.yml packaging/dashboards .clang-format .clang-tidy .eslintrc.json .dockerignore debian packaging/container packaging/helm packaging/m4 shm/README.md runtime/clients/README.md scripts .ci tests/README.md tests/cold.txt tests/formats.txt tests/libraries.txt tests/moving.txt tests/optimized.txt tests/releases.txt tests/short.txt tests/skips.txt tests/soak.txt tests/timed.txt tests/bench tests/clients tests/compare tests/lib tests/package tests/proofs tests/server tests/unit/scripts

EXTRA_DIST += .github packaging/commit
EXTRA_DIST += \
	command/README.md replication/README.md runtime/acl/README.md runtime/config/README.md runtime/exec/README.md \
	runtime/long/README.md runtime/lua/README.md runtime/memory/README.md search/README.md sentinel/README.md \
	telemetry/README.md worker/README.md cli/README.md master/README.md persist/README.md

completionsdir = $(datadir)/bash-completion/completions
dist_completions_DATA = packaging/completion/kvstash

# The rooms from server/ to command/ make one library: commands and what runs them call each other.
noinst_LIBRARIES += libexec.a
libexec_a_SOURCES =
EXEC_LIBS = libexec.a libsearch.a libexec.a libtopology.a libresp.a libtypes.a libshm.a libtypes.a libformat.a libjson.a libresp.a libweb.a libbase.a -lm

include lib/base/module.am
include lib/web/module.am
include lib/resp/module.am
include lib/format/module.am
include lib/json/module.am
include lib/acl/module.am
include shm/module.am
include runtime/value/module.am
include lib/topology/module.am
include runtime/server/module.am
include runtime/config/module.am
include runtime/connections/module.am
include runtime/call/module.am
include runtime/pubsub/module.am
include runtime/acl/module.am
include runtime/observe/module.am
include runtime/exec/module.am
include runtime/memory/module.am
include runtime/long/module.am
include runtime/watch/module.am
include runtime/clients/module.am
include runtime/lua/module.am
include types/common/module.am
include types/string/module.am
include types/bitmap/module.am
include types/hyperloglog/module.am
include types/hash/module.am
include types/list/module.am
include types/set/module.am
include types/zset/module.am
include types/geo/module.am
include types/stream/module.am
include types/json/module.am
include types/vector/module.am
include types/sketch/module.am
include types/series/module.am
include types/array/module.am
include search/module.am
include search/store/module.am
include search/commands/module.am
include search/indexer/module.am
include replication/replica/module.am
include replication/cluster/module.am
include command/module.am
include worker/housekeeper/module.am
include worker/cooler/module.am
include persist/module.am
include replication/replicator/module.am
include replication/agent/module.am
include telemetry/exporter/module.am
include telemetry/tracer/module.am
include telemetry/probes/module.am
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
$(libbase_a_OBJECTS) $(libjson_a_OBJECTS) $(libshm_a_OBJECTS) $(libtypes_a_OBJECTS): CFLAGS += $(HOT_CFLAGS)

# the rest of check_PROGRAMS are tools of the tests
TESTS = $(filter tests/unit/%,$(check_PROGRAMS))

# These tools, and the unit tests that are too slow for sanitizers or skip with them.
test-tools: $(filter-out $(TESTS),$(check_PROGRAMS)) tests/unit/shm/test_shm_crash tests/unit/base/test_seal
unit-tests: $(TESTS)
.PHONY: test-tools unit-tests

# one file completes all programs
install-data-hook:
	cd $(DESTDIR)$(completionsdir) && ln -sf kvstash kvstash-cli && ln -sf kvstash kvstash-benchmark

# folders that only this program has
uninstall-hook:
	cd $(DESTDIR)$(completionsdir) 2>/dev/null && rm -f kvstash-cli kvstash-benchmark || true
	rmdir $(DESTDIR)$(docdetailsdir) $(DESTDIR)$(docreferencedir) $(DESTDIR)$(docpicturesdir) $(DESTDIR)$(docpagesdir) $(DESTDIR)$(docdir) 2>/dev/null || true

# Folders of EXTRA_DIST come with what builds and test programs have left in them, also in the folder of this build.
dist-hook:
	if commit=$$($(SHELL) $(top_srcdir)/scripts/commit); then rm -f $(distdir)/packaging/commit && echo $$commit >$(distdir)/packaging/commit; fi
	cd $(distdir) && rm -rf debian/build debian/kvstash $(check_PROGRAMS) $(noinst_PROGRAMS)
	find $(distdir) \( -name __pycache__ -o -name .deps -o -name .dirstamp -o -name '*.o' \) -prune -exec rm -rf {} +
