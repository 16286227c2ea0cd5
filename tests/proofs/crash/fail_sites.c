/* fail_sites.c - see fail_sites.h. */
#include "tests/proofs/crash/fail_sites.h"

#include "lib/base/xassert.h"

#define WAY_BITS 18u

static unsigned calls_left;
static enum shm_want reason;
static uint64_t ways[1u << WAY_BITS]; /* that were refused; by open addressing */
static unsigned way_count;

void
fail_sites_arm(enum shm_want want, unsigned calls)
{
    reason = want;
    calls_left = calls;
}

unsigned
fail_sites_disarm(void)
{
    const unsigned left = calls_left;
    calls_left = 0;
    return left;
}

static bool
is_refused(struct shm_tx *tx, const void *caller, const void *frame)
{
    const uint64_t way = (uint64_t)(uintptr_t)caller << 24 ^ ((uintptr_t)frame & 0xFFFFFF);
    uint64_t at = way * 0x9E3779B97F4A7C15u >> (64 - WAY_BITS);
    for (; ways[at] != 0; at = (at + 1) % (1u << WAY_BITS))
        if (ways[at] == way)
            return false;
    xassert(++way_count < 1u << (WAY_BITS - 1));
    ways[at] = way;
    calls_left--;
    tx->want = reason;
    return true;
}

#define WRAP(type, name, may_fail, parameters, arguments)                                          \
    type __real_##name parameters;                                                                 \
    type __wrap_##name parameters;                                                                 \
    type __wrap_##name parameters                                                                  \
    {                                                                                              \
        if (calls_left > 0 && (may_fail) &&                                                        \
            is_refused(tx, __builtin_return_address(0), __builtin_frame_address(0)))               \
            return 0;                                                                              \
        return __real_##name arguments;                                                            \
    }
#define WRAP_NOTE(name, parameters, arguments)                                                     \
    WRAP(bool, name, !shm_tx_is_fresh(tx, p), parameters, arguments)
#define WRAP_BLOCK(name)                                                                           \
    WRAP(shm_off, name, true, (struct shm_tx * tx, unsigned shard, size_t n), (tx, shard, n))

WRAP_NOTE(shm_tx_note, (struct shm_tx * tx, void *p, size_t n), (tx, p, n))
WRAP_NOTE(shm_tx_note_value, (struct shm_tx * tx, void *p, size_t n), (tx, p, n))
WRAP_NOTE(shm_tx_write, (struct shm_tx * tx, void *p, const void *from, size_t n), (tx, p, from, n))
WRAP_NOTE(shm_tx_set64, (struct shm_tx * tx, uint64_t *p, uint64_t v), (tx, p, v))
WRAP_NOTE(shm_tx_set32, (struct shm_tx * tx, uint32_t *p, uint32_t v), (tx, p, v))
WRAP_NOTE(shm_tx_set16, (struct shm_tx * tx, uint16_t *p, uint16_t v), (tx, p, v))
WRAP_BLOCK(shm_tx_alloc)
WRAP_BLOCK(shm_tx_alloc_keep)
WRAP_BLOCK(shm_alloc_entry)
WRAP_BLOCK(shm_alloc_member)
