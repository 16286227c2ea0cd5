AC_INIT([kv-stash],[0.7.0],[],[kvstash])
AC_CONFIG_AUX_DIR([build-aux])
AC_CONFIG_SRCDIR([shm/tx/shm_tx.c])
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

AC_SEARCH_LIBS([ev_run], [ev], [], [AC_MSG_ERROR([libev is missing: install libev-dev])])
AC_SEARCH_LIBS([EVP_MD_fetch], [crypto], [], [AC_MSG_ERROR([OpenSSL 3 is missing: install libssl-dev])])
AC_SEARCH_LIBS([SSL_CTX_new], [ssl], [], [AC_MSG_ERROR([OpenSSL 3 is missing: install libssl-dev])])
AC_SEARCH_LIBS([lzf_compress], [lzf], [], [AC_MSG_ERROR([liblzf is missing: install liblzf-dev])])
AC_SEARCH_LIBS([config_init], [config], [], [AC_MSG_ERROR([libconfig is missing: install libconfig-dev])])
AC_SEARCH_LIBS([yaml_parser_parse], [yaml], [], [AC_MSG_ERROR([libyaml is missing: install libyaml-dev])])
AC_SEARCH_LIBS([pcre2_compile_8], [pcre2-8], [], [AC_MSG_ERROR([PCRE2 is missing: install libpcre2-dev])])
AC_SEARCH_LIBS([sb_stemmer_new], [stemmer], [], [AC_MSG_ERROR([Snowball is missing: install libstemmer-dev])])
AC_SEARCH_LIBS([utf8proc_tolower], [utf8proc], [], [AC_MSG_ERROR([utf8proc is missing: install libutf8proc-dev])])
AC_SEARCH_LIBS([GEOSCoordSeq_copyFromBuffer_r], [geos_c], [], [AC_MSG_ERROR([GEOS 3.10 or later is missing: install libgeos-dev])])
PKG_CHECK_MODULES([ICU], [icu-uc], [LIBS="$ICU_LIBS $LIBS"], [AC_MSG_ERROR([ICU is missing: install libicu-dev])])
AC_SEARCH_LIBS([io_uring_queue_init_params], [uring], [], [AC_MSG_ERROR([liburing is missing: install liburing-dev])])
# the server alone links these: see master/module.am
AC_CHECK_LIB([microhttpd], [MHD_start_daemon], [:], [AC_MSG_ERROR([libmicrohttpd is missing: install libmicrohttpd-dev])])
AC_CHECK_LIB([jansson], [json_pack], [:], [AC_MSG_ERROR([jansson is missing: install libjansson-dev])])
AC_CHECK_LIB([curl], [curl_multi_poll], [:], [AC_MSG_ERROR([libcurl is missing: install libcurl4-openssl-dev])])
AC_CHECK_HEADER([seccomp.h], [SECCOMP_LIBS=-lseccomp],
  [AC_MSG_WARN([libseccomp is missing, so workers will not be sealed: install libseccomp-dev])])
AC_SUBST([SECCOMP_LIBS])
PKG_CHECK_MODULES([LUA], [lua5.1], [KV_CPPFLAGS="$KV_CPPFLAGS $LUA_CFLAGS"],
  [AC_MSG_ERROR([Lua 5.1 is missing: install liblua5.1-0-dev, lua-cjson-dev and lua-bitop-dev])])
PKG_CHECK_MODULES([LUA53], [lua5.3], [], [AC_MSG_ERROR([Lua 5.3 is missing: install liblua5.3-dev])])
AC_CHECK_TOOL([NM], [nm], [AC_MSG_ERROR([nm is missing: install binutils])])
AC_CHECK_TOOL([OBJCOPY], [objcopy], [AC_MSG_ERROR([objcopy is missing: install binutils])])
# in the program, so that it runs where no Lua is installed; lua/script_intern.c stands in for one function. How both versions get
# there: lua/module.am
KV_LDFLAGS="$KV_LDFLAGS -Wl,--wrap=luaS_newlstr -Wl,--wrap=lua_resume -Wl,--wrap=strbuf_new -Wl,--wrap=strbuf_free"
LIBS="-l:liblua5.1-cjson.a -l:liblua5.1-bitop.a -l:liblua5.1.a $LIBS -lm -ldl"
m4_foreach_w([kv_function], [luaopen_bit luaopen_cjson], [AC_CHECK_FUNC(kv_function, [],
  [AC_MSG_ERROR([libraries for Lua 5.1 are missing: install lua-bitop-dev and lua-cjson-dev])])])
AC_CHECK_HEADER([xxhash.h], [], [AC_MSG_ERROR([xxhash is missing: install libxxhash-dev])])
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
