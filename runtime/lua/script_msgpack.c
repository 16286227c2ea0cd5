/* script_msgpack.c - the library `cmsgpack` of Redis's scripts: Lua values as MessagePack and back.
 *
 * Numbers that are whole become the shortest integer, others a float if that is exact, else a
 * double. A table whose keys are 1 to n is an array, any other a map; tables nested deeper than 16
 * become nil, and so do functions and the like.
 *
 * What is packed grows in a userdata of Lua's, so an error in the middle leaves nothing behind.
 *
 * Source: the MessagePack specification, and what redis-server 7.0.15 answers.
 * Process: any that runs scripts. Locks: none. Fails: errors of the script.
 */
#include <limits.h>
#include <stdint.h>
#include <string.h>

#include "runtime/lua/script_libs.h"
#include "runtime/lua/script_vm.h"

#define NESTING_MAX 16
#define UNPACK_NESTING_MAX 1000 /* each level takes C stack, and the input is untrusted */
#define ROOM_FIRST 256

/* ---- packing --------------------------------------------------------------------------------- */

struct packer {
    lua_State *lua;
    int slot; /* of the userdata on the stack */
    char *data;
    size_t n, room;
    unsigned values;
};

static void
add_bytes(struct packer *o, const void *bytes, size_t n)
{
    if (n > o->room - o->n) {
        size_t room = 2 * (o->n + n);
        char *data = lua_newuserdata(o->lua, room);
        if (o->n > 0)
            memcpy(data, o->data, o->n);
        lua_replace(o->lua, o->slot);
        o->data = data;
        o->room = room;
    }
    memcpy(o->data + o->n, bytes, n);
    o->n += n;
}

/* A type byte and n bytes of a number, the highest first. */
static void
add_number(struct packer *o, unsigned type, uint64_t value, unsigned n)
{
    char bytes[9] = {(char)type};
    for (unsigned i = 0; i < n; i++)
        bytes[1 + i] = (char)(value >> 8 * (n - 1 - i));
    add_bytes(o, bytes, 1 + n);
}

/* How a string, array or map encodes its length: within the type byte if it is short, else after a
 * type for each size. */
struct length_types {
    uint8_t small, small_max, one, two, four; /* one 0: there is no such type */
};
static const struct length_types string_head = {0xa0, 31, 0xd9, 0xda, 0xdb};
static const struct length_types array_head = {0x90, 15, 0, 0xdc, 0xdd};
static const struct length_types map_head = {0x80, 15, 0, 0xde, 0xdf};

static void
add_head(struct packer *o, const struct length_types *h, size_t n)
{
    if (n <= h->small_max)
        add_number(o, (unsigned)(h->small | n), 0, 0);
    else if (n <= UINT8_MAX && h->one)
        add_number(o, h->one, n, 1);
    else if (n <= UINT16_MAX)
        add_number(o, h->two, n, 2);
    else
        add_number(o, h->four, n, 4);
}

static void
add_integer(struct packer *o, int64_t n)
{
    uint64_t bits = (uint64_t)n;
    if (n >= -32 && n <= INT8_MAX)
        add_number(o, (uint8_t)n, 0, 0);
    else if (n >= 0 && n <= UINT8_MAX)
        add_number(o, 0xcc, bits, 1);
    else if (n >= 0 && n <= UINT16_MAX)
        add_number(o, 0xcd, bits, 2);
    else if (n >= 0 && n <= UINT32_MAX)
        add_number(o, 0xce, bits, 4);
    else if (n >= 0)
        add_number(o, 0xcf, bits, 8);
    else if (n >= INT8_MIN)
        add_number(o, 0xd0, bits, 1);
    else if (n >= INT16_MIN)
        add_number(o, 0xd1, bits, 2);
    else if (n >= INT32_MIN)
        add_number(o, 0xd2, bits, 4);
    else
        add_number(o, 0xd3, bits, 8);
}

/* The number on top. */
static void
add_lua_number(struct packer *o)
{
    lua_Number number = lua_tonumber(o->lua, -1);
    int64_t whole = lua_both_whole(o->lua, -1);
    float small = (float)number;
    uint32_t small_bits;
    uint64_t bits;
    memcpy(&small_bits, &small, sizeof small_bits);
    memcpy(&bits, &number, sizeof bits);
    if (lua_both_is_integer(o->lua, -1) || (lua_Number)whole == number)
        add_integer(o, whole);
    else if ((lua_Number)small == number)
        add_number(o, 0xca, small_bits, 4);
    else
        add_number(o, 0xcb, bits, 8);
}

/* Are the keys of the table on top exactly 1 to some n? *count gets how many there are. */
static bool
is_array(lua_State *lua, size_t *count)
{
    lua_Number most = 0;
    bool whole = true;
    *count = 0;
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
        lua_Number key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
        whole &= key > 0 && key < INT_MAX && (lua_Number)(int)key == key;
        most = key > most ? key : most;
        ++*count;
    }
    return whole && most == (lua_Number)*count;
}

/* Packs the value on top and takes it off. Recursion ends at NESTING_MAX. */
static void
add_value(struct packer *o, unsigned level)
{
    lua_State *lua = o->lua;
    int type = lua_type(lua, -1);
    size_t n;
    luaL_checkstack(lua, 6, "packing a table");
    if (++o->values % SCRIPT_LOOK_EVERY == 0) /* a table may be in itself many times */
        script_vm_look(lua);
    if (type == LUA_TTABLE && level < NESTING_MAX) {
        bool array = is_array(lua, &n);
        add_head(o, array ? &array_head : &map_head, n);
        for (size_t i = 1; array && i <= n; i++) {
            lua_pushinteger(lua, (lua_Integer)i);
            lua_gettable(lua, -2);
            add_value(o, level + 1);
        }
        if (!array)
            lua_pushnil(lua);
        while (!array && lua_next(lua, -2)) {
            lua_pushvalue(lua, -2);
            add_value(o, level + 1);
            add_value(o, level + 1);
        }
    } else if (type == LUA_TSTRING) {
        const char *s = lua_tolstring(lua, -1, &n);
        add_head(o, &string_head, n);
        add_bytes(o, s, n);
    } else if (type == LUA_TNUMBER) {
        add_lua_number(o);
    } else {
        add_number(o, type != LUA_TBOOLEAN ? 0xc0 : lua_toboolean(lua, -1) ? 0xc3 : 0xc2, 0, 0);
    }
    lua_pop(lua, 1);
}

static int
msgpack_pack(lua_State *lua)
{
    int n = lua_gettop(lua);
    if (n == 0)
        return luaL_argerror(lua, 0, "MessagePack pack needs input.");
    struct packer o = {.lua = lua, .slot = n + 1, .room = ROOM_FIRST};
    luaL_checkstack(lua, 2, "Too many arguments for MessagePack pack.");
    o.data = lua_newuserdata(lua, o.room);
    for (int i = 1; i <= n; i++) {
        lua_pushvalue(lua, i);
        add_value(&o, 0);
    }
    lua_pushlstring(lua, o.data, o.n);
    return 1;
}

/* ---- unpacking ------------------------------------------------------------------------------- */

struct unpacker {
    lua_State *lua;
    const unsigned char *at;
    size_t left;
};

static const unsigned char *
take_bytes(struct unpacker *in, size_t n)
{
    const unsigned char *at = in->at;
    if (n > in->left)
        luaL_error(in->lua, "Missing bytes in input.");
    in->at += n;
    in->left -= n;
    return at;
}

static uint64_t
take_number(struct unpacker *in, unsigned n)
{
    const unsigned char *p = take_bytes(in, n);
    uint64_t value = 0;
    for (unsigned i = 0; i < n; i++)
        value = value << 8 | p[i];
    return value;
}

static void push_value(struct unpacker *in, unsigned level);

static void
push_string(struct unpacker *in, size_t n)
{
    lua_pushlstring(in->lua, (const char *)take_bytes(in, n), n);
}

static void
push_array(struct unpacker *in, size_t n, unsigned level)
{
    lua_newtable(in->lua);
    for (size_t i = 1; i <= n; i++) {
        push_value(in, level + 1);
        lua_rawseti(in->lua, -2, (int)i);
    }
}

static void
push_map(struct unpacker *in, size_t n, unsigned level)
{
    lua_newtable(in->lua);
    while (n-- > 0) {
        push_value(in, level + 1);
        push_value(in, level + 1);
        lua_settable(in->lua, -3);
    }
}

static void
push_float(struct unpacker *in)
{
    uint32_t bits = (uint32_t)take_number(in, 4);
    float number;
    memcpy(&number, &bits, sizeof number);
    lua_pushnumber(in->lua, (lua_Number)number);
}

static void
push_double(struct unpacker *in)
{
    uint64_t bits = take_number(in, 8);
    lua_Number number;
    memcpy(&number, &bits, sizeof number);
    lua_pushnumber(in->lua, number);
}

/* Pushes a value whose type byte holds its number or length. */
static void
push_small(struct unpacker *in, unsigned type, unsigned level)
{
    if (type < 0x80)
        lua_both_push_whole(in->lua, type);
    else if (type >= 0xe0)
        lua_both_push_whole(in->lua, (int8_t)type);
    else if (type >= 0xa0 && type < 0xc0)
        push_string(in, type & 31);
    else if (type >= 0x90 && type < 0xa0)
        push_array(in, type & 15, level);
    else if (type < 0x90)
        push_map(in, type & 15, level);
    else
        luaL_error(in->lua, "Bad data format in input.");
}

static void
push_value(struct unpacker *in, unsigned level)
{
    lua_State *lua = in->lua;
    luaL_checkstack(
        lua, 2, "too many return values at once; use unpack_one or unpack_limit instead.");
    if (level > UNPACK_NESTING_MAX)
        luaL_error(lua, "Bad data format in input.");
    unsigned type = *take_bytes(in, 1), size = type & 3;
    switch (type) {
    case 0xc0:
        lua_pushnil(lua);
        break;
    case 0xc2:
    case 0xc3:
        lua_pushboolean(lua, type == 0xc3);
        break;
    case 0xca:
        push_float(in);
        break;
    case 0xcb:
        push_double(in);
        break;
    case 0xcc:
    case 0xcd:
    case 0xce:
    case 0xcf:
        lua_both_push_unsigned(lua, take_number(in, 1u << size));
        break;
    case 0xd0:
        lua_both_push_whole(lua, (int8_t)take_number(in, 1));
        break;
    case 0xd1:
        lua_both_push_whole(lua, (int16_t)take_number(in, 2));
        break;
    case 0xd2:
        lua_both_push_whole(lua, (int32_t)take_number(in, 4));
        break;
    case 0xd3:
        lua_both_push_whole(lua, (int64_t)take_number(in, 8));
        break;
    case 0xd9:
    case 0xda:
    case 0xdb:
        push_string(in, take_number(in, 1u << (size - 1)));
        break;
    case 0xdc:
    case 0xdd:
        push_array(in, take_number(in, type == 0xdc ? 2 : 4), level);
        break;
    case 0xde:
    case 0xdf:
        push_map(in, take_number(in, type == 0xde ? 2 : 4), level);
        break;
    default:
        push_small(in, type, level);
    }
}

/* Unpacks up to `most` values from the offset on. With `resume` the next offset precedes them, or
 * -1 at the end. */
static int
unpack_values(lua_State *lua, lua_Integer most, lua_Integer offset, bool resume)
{
    size_t n;
    const char *bytes = luaL_checklstring(lua, 1, &n);
    if (offset < 0 || most < 0)
        return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.",
            (int)offset, (int)n);
    if ((size_t)offset > n)
        return luaL_error(
            lua, "Start offset %d greater than input length %d.", (int)offset, (int)n);
    struct unpacker in = {
        .lua = lua, .at = (const unsigned char *)bytes + offset, .left = n - (size_t)offset};
    int values = 0;
    lua_settop(lua, 1);
    for (; in.left > 0 && values < most; values++)
        push_value(&in, 0);
    if (!resume)
        return values;
    lua_pushinteger(lua, in.left == 0 ? -1 : (lua_Integer)(n - in.left));
    lua_insert(lua, 2);
    return values + 1;
}

static int
msgpack_unpack(lua_State *lua)
{
    return unpack_values(lua, INT_MAX, 0, false);
}

static int
msgpack_unpack_one(lua_State *lua)
{
    return unpack_values(lua, 1, luaL_optinteger(lua, 2, 0), true);
}

static int
msgpack_unpack_limit(lua_State *lua)
{
    lua_Integer most = luaL_checkinteger(lua, 2), offset = luaL_optinteger(lua, 3, 0);
    return unpack_values(
        lua, most == 0 && offset == 0 ? INT_MAX : most, offset, most != 0 || offset != 0);
}

const luaL_Reg script_msgpack_functions[] = {
    {"pack", msgpack_pack},
    {"unpack", msgpack_unpack},
    {"unpack_limit", msgpack_unpack_limit},
    {"unpack_one", msgpack_unpack_one},
    {NULL, NULL},
};
