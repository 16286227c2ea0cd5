# libraries.m4 - how configure finds libraries (docs/building.md).
#
# For a library NAME it takes NAME_CFLAGS and NAME_LIBS if either is set, else what pkg-config says,
# else the usual linker option. It then links a program. KV_REPORT names all that are missing.

AC_DEFUN([KV_FUNCTIONS], [
kv_missing=
kv_note_missing() {
  kv_missing="$kv_missing
  $[1]"
}

# kv_links CFLAGS LIBS DECLARATIONS EXPRESSION
kv_links() {
  kv_saved_CPPFLAGS=$CPPFLAGS kv_saved_LIBS=$LIBS
  CPPFLAGS="-D_GNU_SOURCE -fPIE $[1] $CPPFLAGS" LIBS="-pie $[2] $LIBS -lm -ldl"
  kv_declarations=$[3] kv_expression=$[4]
  AC_LINK_IFELSE([AC_LANG_PROGRAM([$kv_declarations],
    [volatile long used = (long)($kv_expression); return used == 0;])], [kv_found=yes], [kv_found=no])
  CPPFLAGS=$kv_saved_CPPFLAGS LIBS=$kv_saved_LIBS
  test $kv_found = yes
}

# kv_ask MODULES VERSION: sets kv_module, kv_cflags and kv_libs by the first of these modules whose
# version begins so, if there is one.
kv_ask() {
  for kv_module in $[1]; do
    if ${PKG_CONFIG:-false} --modversion $kv_module 2>/dev/null | grep -q "^$[2]"; then
      kv_cflags=`$PKG_CONFIG --cflags $kv_module` kv_libs=`$PKG_CONFIG --libs $kv_module`
      return 0
    fi
  done
  return 1
}

# kv_archive OPTION...: prints the path of the first static library that these linker options name.
kv_archive() {
  for kv_option; do
    AS_CASE([$kv_option], [-lm|-ldl], [continue], [-l:*], [kv_file=${kv_option@%:@-l:}],
      [-l*], [kv_file=lib${kv_option@%:@-l}.a],
      [*.a], [test -f "$kv_option" && echo "$kv_option"; return], [continue])
    for kv_place in "$[@]" $LDFLAGS; do
      test -f "${kv_place@%:@-L}/$kv_file" && echo "${kv_place@%:@-L}/$kv_file" && return
    done
    kv_file=`$CC -print-file-name=$kv_file`
    test -f "$kv_file" && echo "$kv_file"
    return
  done
}
])

# KV_FIND(NAME, TITLE, MODULES, USUAL LIBS, DECLARATIONS, EXPRESSION): sets kv_found and NAME_LIBS.
# The compiler options of a library in /usr are used only if it needs them, since all files get them.
AC_DEFUN([KV_FIND], [
AC_ARG_VAR([$1_CFLAGS], [compiler options for $2])
AC_ARG_VAR([$1_LIBS], [linker options for $2])
AC_MSG_CHECKING([for $2])
kv_cflags=$$1_CFLAGS kv_libs=${$1_LIBS:-$4}
AS_IF([test -z "$$1_CFLAGS$$1_LIBS" && kv_ask "$3" &&
    test "`$PKG_CONFIG --variable=prefix $kv_module`" = /usr && kv_links "" "$kv_libs" "$5" "$6"],
  [$1_LIBS=$kv_libs],
  [kv_links "$kv_cflags" "$kv_libs" "$5" "$6"],
  [$1_LIBS=$kv_libs KV_CPPFLAGS="$KV_CPPFLAGS${kv_cflags:+ $kv_cflags}"],
  [$1_LIBS=])
AC_MSG_RESULT([$kv_found])
])

# KV_REQUIRED(the arguments of KV_FIND, DEBIAN PACKAGE)
AC_DEFUN([KV_REQUIRED], [
KV_FIND($@)
test $kv_found = yes || kv_note_missing "$2 (Debian: $7; or set $1_CFLAGS and $1_LIBS)"
])

# KV_OPTIONAL(the arguments of KV_REQUIRED, FEATURE): --with-name requires it. A build without it
# has the macro KVSTASH_WITHOUT_NAME.
AC_DEFUN([KV_OPTIONAL], [
AC_ARG_WITH(m4_tolower([$1]), [AS_HELP_STRING([--without-]m4_tolower([$1]), [build without $8])],
  [kv_wanted=$withval], [kv_wanted=])
AS_IF([test "x$kv_wanted" = xno], [kv_found=no $1_LIBS=], [KV_FIND($@)])
AS_CASE([$kv_found,$kv_wanted], [yes,*], [],
  [no,|no,no], [KV_CPPFLAGS="$KV_CPPFLAGS -DKVSTASH_WITHOUT_$1"
    AC_MSG_WARN([building without $8, for which you need $2 (Debian: $7)])],
  [kv_note_missing "$2 (Debian: $7; or set $1_CFLAGS and $1_LIBS)"])
AM_CONDITIONAL([WITH_$1], [test $kv_found = yes])
])

# KV_LUA(NAME, MINOR VERSION, DEBIAN PACKAGE): sets NAME_CFLAGS, and the paths NAME_ARCHIVE,
# NAME_CJSON_ARCHIVE and NAME_BITOP_ARCHIVE.
AC_DEFUN([KV_LUA], [
AC_ARG_VAR([$1_CFLAGS], [compiler options for Lua 5.$2])
AC_ARG_VAR([$1_LIBS], [the static library of Lua 5.$2: its path, or -L and -l])
AC_MSG_CHECKING([for Lua 5.$2])
kv_cflags= kv_libs=-llua5.$2
kv_ask "lua5.$2 lua-5.$2 lua5$2 lua" 5.$2
kv_lua_libs=${$1_LIBS:-$kv_libs} $1_CFLAGS=${$1_CFLAGS:-$kv_cflags}
AC_SUBST([$1_ARCHIVE], [`kv_archive $kv_lua_libs`])
AS_IF([kv_links "$$1_CFLAGS $KV_CPPFLAGS" "$$1_ARCHIVE" "@%:@include <lauxlib.h>
    _Static_assert(LUA_VERSION_NUM == 50$2, LUA_VERSION);" m4_if([$2], [1], [lua_setfenv], [lua_newuserdata])],
  [], [$1_ARCHIVE=
  kv_note_missing "Lua 5.$2, static (Debian: $3; or set $1_CFLAGS and $1_LIBS)"])
AC_MSG_RESULT([${$1_ARCHIVE:-no}])
KV_LUA_MODULE([$1], [$2], [CJSON], [cjson], [luaopen_cjson])
KV_LUA_MODULE([$1], [$2], [BITOP], [bitop], [luaopen_bit])
])

# KV_LUA_MODULE(NAME OF LUA, MINOR VERSION, MODULE, module, FUNCTION)
AC_DEFUN([KV_LUA_MODULE], [
AC_ARG_VAR([$1_$3_LIBS], [the static library of $4 for Lua 5.$2])
AC_MSG_CHECKING([for $4 for Lua 5.$2])
kv_libs="-llua5.$2-$4 $kv_lua_libs"
kv_ask "lua5.$2-$4 lua-5.$2-$4 lua5$2-$4"
AC_SUBST([$1_$3_ARCHIVE], [`kv_archive ${$1_$3_LIBS:-$kv_libs}`])
test -z "$$1_ARCHIVE" || kv_links "" "$$1_$3_ARCHIVE $$1_ARCHIVE" "int $5(void *);" $5 || $1_$3_ARCHIVE=
test -n "$$1_$3_ARCHIVE" ||
  kv_note_missing "$4 for Lua 5.$2, static (Debian: lua-$4-dev; if yours has no liblua5.$2-$4.a, build one and set $1_$3_LIBS)"
AC_MSG_RESULT([${$1_$3_ARCHIVE:-no}])
])

AC_DEFUN([KV_REPORT], [
AS_IF([test -n "$kv_missing"], [AC_MSG_ERROR([these are missing, or too old:$kv_missing
docs/building.md explains how to get them; config.log has the compiler's messages.])])
])
