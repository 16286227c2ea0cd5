/* script_random.c - math.random by the formula of drand48 (see script_random.h).
 *
 * Source: POSIX, drand48; what redis-server 7.0.15 answers.
 * Process: any that runs scripts. Locks: none. Fails: errors of the script.
 */
#include "runtime/lua/script_random.h"

#include <math.h>

#include "runtime/lua/script_libs.h"
#include "runtime/lua/script_vm.h"

#define STEP 0x5DEECE66Dull
#define ADD 0xBull
#define MASK ((1ull << 48) - 1)
#define BITS 31 /* of a draw */

static uint32_t
draw_bits(struct script_vm *vm)
{
    vm->random = (vm->random * STEP + ADD) & MASK;
    return (uint32_t)(vm->random >> (48 - BITS));
}

/* Draws from 0 to `most`, which needs more bits than one draw has. */
static uint64_t
draw_long(struct script_vm *vm, uint64_t bits, uint64_t most)
{
    bits = bits << BITS ^ draw_bits(vm);
    bits = bits << BITS ^ draw_bits(vm);
    return most == UINT64_MAX ? bits : bits % (most + 1);
}

static int
math_random(lua_State *lua)
{
    struct script_vm *vm = script_vm_of(lua);
    uint32_t bits = draw_bits(vm);
    lua_Number part = (lua_Number)(bits % INT32_MAX) / (lua_Number)INT32_MAX;
    int n = lua_gettop(lua);
    if (n == 0) {
        lua_pushnumber(lua, part);
        return 1;
    }
    if (n > 2)
        return luaL_error(lua, "wrong number of arguments");
    int64_t low = n == 1 ? 1 : lua_both_check_whole(lua, 1), high = lua_both_check_whole(lua, n);
    luaL_argcheck(lua, low <= high, n, "interval is empty");
    uint64_t most = (uint64_t)high - (uint64_t)low;
    uint64_t more = most <= UINT32_MAX ? (uint64_t)floor(part * ((lua_Number)most + 1))
                                       : draw_long(vm, bits, most);
    lua_both_push_whole(lua, (int64_t)((uint64_t)low + more));
    return 1;
}

static int
math_randomseed(lua_State *lua)
{
    script_random_seed(script_vm_of(lua), (uint32_t)luaL_checkint(lua, 1));
    return 0;
}

const luaL_Reg script_random_functions[] = {
    {"random", math_random},
    {"randomseed", math_randomseed},
    {NULL, NULL},
};
