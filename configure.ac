AC_INIT([kv-stash],[0.11.0],[],[kvstash])
AC_CONFIG_AUX_DIR([build-aux])
AC_CONFIG_SRCDIR([shm/tx/shm_tx.c])
m4_include([packaging/m4/libraries.m4])
AM_INIT_AUTOMAKE([foreign subdir-objects 1.16 -Wall -Wno-portability no-dist-gzip dist-xz serial-tests])
AM_SILENT_RULES([yes])
AC_ARG_ENABLE([lto], AS_HELP_STRING([--disable-lto],[no link-time optimization (default: on, except with debug, sanitize or crash points)]))
AS_IF([test -z "$enable_lto"],
  [AS_IF([test "x$enable_debug$enable_sanitize$enable_crash_points" = x], [enable_lto=yes], [enable_lto=no])])
AC_ARG_VAR([DEBUG_INFO], [the option for debugging information in the default CFLAGS of link-time optimization (-g)])
# measured: -O3 and LTO take 15 to 20 % off a GET between parsed bytes and reply (tests/bench/exec_cost), and 3 % more is that neighbouring
# words are not gathered into vectors: they would come from the processor's other registers, a detour that costs more than the stores
AS_IF([test "x$enable_lto" = xyes], [: ${CFLAGS="-O3 -fno-tree-slp-vectorize ${DEBUG_INFO:--g} -flto=auto"} ${AR=${host_alias:+$host_alias-}gcc-ar} ${RANLIB=${host_alias:+$host_alias-}gcc-ranlib}])
AC_PROG_CC
AC_PROG_RANLIB
AM_PROG_AR
AM_PROG_AS
: ${ARFLAGS=cr}
AC_SUBST([ARFLAGS])

AC_ARG_ENABLE([debug], AS_HELP_STRING([--enable-debug],[every lock and journal check on]))
AC_ARG_ENABLE([sanitize], AS_HELP_STRING([--enable-sanitize],[AddressSanitizer and UndefinedBehaviorSanitizer]))
AC_ARG_ENABLE([crash-points], AS_HELP_STRING([--enable-crash-points],[a test build that can die at the n-th store]))
AC_ARG_ENABLE([profile], AS_HELP_STRING([--enable-profile=make|use],
  [count what a training run executes, or build with the counts beside the objects (scripts/build does both)]))
AC_ARG_ENABLE([probes], AS_HELP_STRING([--disable-probes],[without USDT probes, which are there if sys/sdt.h is (systemtap-sdt-dev)]))
AC_ARG_ENABLE([werror], AS_HELP_STRING([--enable-werror],[warnings are errors]))

KV_CFLAGS="-std=gnu11 -Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wpointer-arith -fstack-protector-strong -fno-strict-aliasing -fPIE"
# as on x86-64 everywhere: a char has a sign, and a product is rounded before it is added to something
KV_CFLAGS="$KV_CFLAGS -fsigned-char -ffp-contract=off"
# gcc makes "rep movs" of copies whose bound it knows, which costs some 25 cycles to start: the library's are faster;
# zeros of a known length go out 16 bytes a store
saved_CFLAGS="$CFLAGS"
copies="-mmemcpy-strategy=libcall:-1:noalign -mmemset-strategy=vector_loop:256:noalign,libcall:-1:noalign"
CFLAGS="$CFLAGS $copies -Werror"
AC_COMPILE_IFELSE([AC_LANG_PROGRAM()], [KV_CFLAGS="$KV_CFLAGS $copies"])
CFLAGS="$saved_CFLAGS"
# The hardening of Debian 13, as far as the compiler and the processor have it. Checking builds do without it, because
# scripts/compare counts their instructions beside those of the last release.
AS_IF([test "x$enable_debug" != xyes], [
  for flag in "-Wformat -Werror=format-security" -fstack-clash-protection -fcf-protection -mbranch-protection=standard; do
    CFLAGS="$saved_CFLAGS $flag -Werror"
    AC_COMPILE_IFELSE([AC_LANG_PROGRAM()], [KV_CFLAGS="$KV_CFLAGS $flag"])
  done
  CFLAGS="$saved_CFLAGS"])
KV_CPPFLAGS="-D_GNU_SOURCE"
KV_LDFLAGS="-pie -Wl,-z,relro,-z,now,--build-id"
AS_IF([test "x$enable_debug" = xyes], [KV_CPPFLAGS="$KV_CPPFLAGS -DKVSTASH_DEBUG"])
AS_IF([test "x$enable_crash_points" = xyes], [KV_CPPFLAGS="$KV_CPPFLAGS -DKVSTASH_CRASH_POINTS"])
AS_IF([test "x$enable_sanitize" = xyes],
  [KV_CFLAGS="$KV_CFLAGS -fsanitize=address,undefined -fno-sanitize-recover=undefined -fno-omit-frame-pointer"],
  [KV_CPPFLAGS="$KV_CPPFLAGS -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2"])
AS_CASE(["$enable_profile"],
  [""|no], [],
  [make], [KV_CFLAGS="$KV_CFLAGS -fprofile-generate"],
  # what the run did not meet is built as without it; a source that changed since then just loses its counts
  [use], [KV_CFLAGS="$KV_CFLAGS -fprofile-use -fprofile-partial-training -Wno-missing-profile -Wno-coverage-mismatch"],
  [AC_MSG_ERROR([--enable-profile takes make or use, not $enable_profile])])
AS_IF([test "x$enable_werror" = xyes], [KV_CFLAGS="$KV_CFLAGS -Werror"])

AS_IF([test "x$enable_probes" != xno], [AC_CHECK_HEADER([sys/sdt.h], [KV_CPPFLAGS="$KV_CPPFLAGS -DKVSTASH_PROBES"])])

PKG_PROG_PKG_CONFIG
KV_FUNCTIONS
# Lua comes first, because the folder of another library may have the headers of another Lua.
KV_LUA([LUA], [1], [liblua5.1-0-dev])
KV_CPPFLAGS="$KV_CPPFLAGS $LUA_CFLAGS"
KV_LUA([LUA53], [3], [liblua5.3-dev])
KV_REQUIRED([EV], [libev], [libev], [-lev], [#include <ev.h>], [ev_run], [libev-dev])
KV_REQUIRED([OPENSSL], [OpenSSL 3], [openssl], [-lssl -lcrypto], [#include <openssl/ssl.h>], [SSL_CTX_new_ex], [libssl-dev])
KV_REQUIRED([LZF], [liblzf], [liblzf], [-llzf], [#include \"$srcdir/lib/format/liblzf.h\"], [lzf_compress], [liblzf-dev])
KV_REQUIRED([LZ4], [liblz4], [liblz4], [-llz4], [#include <lz4frame.h>], [LZ4F_decompress], [liblz4-dev])
KV_REQUIRED([ZSTD], [libzstd 1.4], [libzstd], [-lzstd], [#include <zstd.h>], [ZSTD_compress2], [libzstd-dev])
KV_REQUIRED([LIBCONFIG], [libconfig], [libconfig], [-lconfig], [#include <libconfig.h>], [config_init], [libconfig-dev])
KV_REQUIRED([YAML], [libyaml], [yaml-0.1], [-lyaml], [#include <yaml.h>], [yaml_parser_parse], [libyaml-dev])
KV_REQUIRED([PCRE2], [PCRE2], [libpcre2-8], [-lpcre2-8], [#define PCRE2_CODE_UNIT_WIDTH 8
  #include <pcre2.h>], [pcre2_compile], [libpcre2-dev])
KV_REQUIRED([STEMMER], [libstemmer], [libstemmer], [-lstemmer], [#include <libstemmer.h>], [sb_stemmer_new], [libstemmer-dev])
KV_REQUIRED([UTF8PROC], [utf8proc], [libutf8proc], [-lutf8proc], [#include <utf8proc.h>], [utf8proc_tolower], [libutf8proc-dev])
KV_REQUIRED([XXHASH], [xxHash 0.8], [libxxhash], [], [#define XXH_INLINE_ALL
  #include <xxhash.h>], [sizeof(XXH128_hash_t)], [libxxhash-dev])
# Only some programs link these, or load them when they need them (lib/base/library.h).
KV_REQUIRED([MICROHTTPD], [libmicrohttpd], [libmicrohttpd], [-lmicrohttpd], [#include <microhttpd.h>], [MHD_start_daemon], [libmicrohttpd-dev])
KV_REQUIRED([JANSSON], [jansson], [jansson], [-ljansson], [#include <jansson.h>], [json_object_update_new], [libjansson-dev])
KV_REQUIRED([CURL], [libcurl], [libcurl], [-lcurl], [#include <curl/curl.h>], [curl_multi_poll], [libcurl4-openssl-dev])
KV_OPTIONAL([SECCOMP], [libseccomp], [libseccomp], [-lseccomp], [#include <seccomp.h>], [seccomp_init], [libseccomp-dev], [sealed workers])
KV_OPTIONAL([GEOS], [GEOS 3.10], [geos], [-lgeos_c], [#include <geos_c.h>], [GEOSCoordSeq_copyFromBuffer_r], [libgeos-dev], [GEOSHAPE fields])
KV_OPTIONAL([ICU], [ICU], [icu-uc], [-licuuc -licudata], [#include <unicode/ubrk.h>], [ubrk_open], [libicu-dev], [search in Chinese])
KV_OPTIONAL([LIBURING], [liburing 2.3], [liburing], [-luring], [#include <liburing.h>],
  [(long)io_uring_queue_init + IORING_SETUP_DEFER_TASKRUN], [liburing-dev], [io_uring])
kv_links "" "" "#include <unistd.h>" close_range || kv_note_missing "glibc 2.34"
AC_CHECK_TOOL([NM], [nm])
AC_CHECK_TOOL([OBJCOPY], [objcopy])
test -n "$NM" && test -n "$OBJCOPY" || kv_note_missing "nm and objcopy (Debian: binutils)"
KV_REPORT
# Lua is in the program, so that it runs where no Lua is installed; lua/script_intern.c stands in for one function. How both versions get
# there: lua/module.am
KV_LDFLAGS="$KV_LDFLAGS -Wl,--wrap=luaS_newlstr -Wl,--wrap=lua_resume -Wl,--wrap=strbuf_new -Wl,--wrap=strbuf_free"
LIBS="$UTF8PROC_LIBS $STEMMER_LIBS $PCRE2_LIBS $YAML_LIBS $LIBCONFIG_LIBS $LZF_LIBS $LZ4_LIBS $ZSTD_LIBS $OPENSSL_LIBS $EV_LIBS $LIBS -lm -ldl"
LIBS="$LUA_CJSON_ARCHIVE $LUA_BITOP_ARCHIVE $LUA_ARCHIVE $LIBURING_LIBS $ICU_LIBS $GEOS_LIBS $LIBS"
PKG_CHECK_MODULES([CRITERION], [criterion], [have_criterion=yes], [have_criterion=no])
AM_CONDITIONAL([HAVE_CRITERION], [test "x$have_criterion" = xyes])

# kvstash-trace: a program for the kernel, which clang makes
AC_CHECK_PROGS([BPF_CLANG], [clang clang-14])
AC_CHECK_LIB([bpf], [bpf_program__attach_usdt], [have_bpf=yes], [have_bpf=no])
AS_CASE([${host_alias:-`uname -m`}], [x86_64*], [BPF_ARCH=x86], [aarch64*], [BPF_ARCH=arm64], [have_bpf=no])
AC_SUBST([BPF_ARCH])
AS_IF([test "x$have_bpf" != xyes || test -z "$BPF_CLANG"], [AC_MSG_NOTICE([kvstash-trace is left out: it needs clang and libbpf-dev])])
AM_CONDITIONAL([TRACE_TOOL], [test "x$have_bpf" = xyes && test -n "$BPF_CLANG"])

# the manual is printed by programs that are built with the server
AC_ARG_VAR([RUN_BUILT], [what runs a program that was built for another processor, such as "qemu-aarch64 -L ROOT"; empty: nothing need])

AC_ARG_VAR([HOT_CFLAGS], [C compiler flags that follow CFLAGS for base/, json/, shm/ and types/, where tests spend most time])

AC_SUBST([KV_CFLAGS])
AC_SUBST([KV_CPPFLAGS])
AC_SUBST([KV_LDFLAGS])
AC_CONFIG_FILES([Makefile])
AC_OUTPUT
