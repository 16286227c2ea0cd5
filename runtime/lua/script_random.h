/* script_random.h - math.random: the same numbers on every machine, and as in redis-server. */
#ifndef KVSTASH_LUA_SCRIPT_RANDOM_H
#define KVSTASH_LUA_SCRIPT_RANDOM_H

#include "runtime/lua/script_ops.h"

#define SCRIPT_RANDOM_LOW 0x330Eull /* the low bits of a drand48 seed */

static inline void
script_random_seed(struct script_vm *vm, uint32_t seed)
{
    vm->random = (uint64_t)seed << 16 | SCRIPT_RANDOM_LOW;
}

#endif
