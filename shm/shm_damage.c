/* shm_damage.c - see shm_damage.h. */
#include "shm/shm_damage.h"

#include <stdio.h>

#define FOUND 0x44414D4700000000ull /* no flipped bit makes this of zeros */

static struct shm_damage_sh *
damage_of(const struct shm_region *r)
{
    return (struct shm_damage_sh *)((uintptr_t)r->header + SHM_DAMAGE_AT);
}

/* ---- suspicions ------------------------------------------------------------------------------ */

/* An enum shm_suspicion, in the first spare word beside the shard's lock. */
static _Atomic uint64_t *
suspicion_of(const struct shm_region *r, unsigned shard)
{
    xassert(shard < r->nshards);
    return (_Atomic uint64_t *)&r->locks[shard].pad[0];
}

void
shm_damage_suspect(struct shm_region *r, unsigned shard, enum shm_suspicion why)
{
    uint64_t none = SHM_SUSPECT_NOT;
    xassert(why != SHM_SUSPECT_NOT);
    if (why == SHM_SUSPECT_EVIDENCE)
        atomic_store(suspicion_of(r, shard), why);
    else
        atomic_compare_exchange_strong(suspicion_of(r, shard), &none, why);
}

enum shm_suspicion
shm_damage_suspicion(const struct shm_region *r, unsigned shard)
{
    const uint64_t word = atomic_load(suspicion_of(r, shard));
    return word < SHM_SUSPECT_EVIDENCE ? (enum shm_suspicion)word : SHM_SUSPECT_EVIDENCE;
}

bool
shm_damage_awaits_check(const struct shm_region *r)
{
    for (unsigned shard = 0; shard < r->nshards; shard++)
        if (shm_damage_suspicion(r, shard) == SHM_SUSPECT_EVIDENCE)
            return true;
    return false;
}

void
shm_damage_checked(struct shm_region *r, unsigned shard)
{
    atomic_store(suspicion_of(r, shard), SHM_SUSPECT_NOT);
}

void
shm_damage_forget_crash(struct shm_region *r, unsigned shard)
{
    uint64_t crash = SHM_SUSPECT_CRASH;
    atomic_compare_exchange_strong(suspicion_of(r, shard), &crash, SHM_SUSPECT_NOT);
}

/* ---- the verdict ----------------------------------------------------------------------------- */

/* The first shard that is off; r->nshards: none is. */
static unsigned
first_off(const struct shm_region *r)
{
    unsigned shard = 0;
    while (shard < r->nshards && atomic_load(&r->locks[shard].state) < SHM_SHARD_OFF)
        shard++;
    return shard;
}

static bool
is_verdict(uint64_t word)
{
    return word >> 32 == FOUND >> 32;
}

void
shm_damage_declare(struct shm_region *r, unsigned shard, enum shm_damage_cause cause)
{
    if (!is_verdict(atomic_load(&damage_of(r)->verdict)) || cause == SHM_DAMAGE_JOURNAL)
        atomic_store(&damage_of(r)->verdict, FOUND | (uint64_t)cause << 16 | shard);
}

void
shm_damage_switch_off(struct shm_region *r, unsigned shard, enum shm_damage_cause cause)
{
    xassert(shard < r->nshards);
    shm_damage_declare(r, shard, cause);
    atomic_store(&r->locks[shard].state, SHM_SHARD_OFF);
}

/* Older versions switched shards off without a note. */
bool
shm_damage_is_known(const struct shm_region *r)
{
    return is_verdict(atomic_load(&damage_of(r)->verdict)) || first_off(r) < r->nshards;
}

bool
shm_damage_has_half_change(const struct shm_region *r)
{
    const uint64_t word = atomic_load(&damage_of(r)->verdict);
    return is_verdict(word) && (uint16_t)(word >> 16) == SHM_DAMAGE_JOURNAL;
}

void
shm_damage_reason(const struct shm_region *r, char text[SHM_DAMAGE_TEXT])
{
    static const char *const causes[SHM_DAMAGE_CAUSES] = {
        [SHM_DAMAGE_UNKNOWN] = "is switched off",
        [SHM_DAMAGE_CHECK] = "has failed its check",
        [SHM_DAMAGE_JOURNAL] = "has a change that cannot be undone or completed",
        [SHM_DAMAGE_CRASHES] = "crashes processes again and again",
        [SHM_DAMAGE_SNAPSHOTS] = "has a fault that stops snapshots",
    };
    const uint64_t word = atomic_load(&damage_of(r)->verdict);
    const uint16_t cause = is_verdict(word) ? (uint16_t)(word >> 16) : SHM_DAMAGE_UNKNOWN;
    snprintf(text, SHM_DAMAGE_TEXT, "shard %u %s", is_verdict(word) ? (uint16_t)word : first_off(r),
        causes[cause < SHM_DAMAGE_CAUSES ? cause : SHM_DAMAGE_UNKNOWN]);
}

void
shm_damage_open_shards(struct shm_region *r)
{
    shm_damage_declare(r, first_off(r), SHM_DAMAGE_UNKNOWN);
    for (unsigned shard = 0; shard < r->nshards; shard++)
        atomic_store(&r->locks[shard].state, SHM_SHARD_ON);
}

void
shm_damage_forget(struct shm_region *r)
{
    atomic_fetch_add(&damage_of(r)->repairs, shm_damage_is_known(r));
    atomic_store(&damage_of(r)->verdict, 0);
    for (unsigned shard = 0; shard < r->nshards; shard++)
        shm_damage_checked(r, shard);
}

uint64_t
shm_damage_repairs(const struct shm_region *r)
{
    return atomic_load(&damage_of(r)->repairs);
}

/* ---- the persister's shard ------------------------------------------------------------------- */

void
shm_damage_set_rendered(struct shm_region *r, unsigned shard)
{
    atomic_store_explicit(&damage_of(r)->rendered, shard + 1, memory_order_relaxed);
}

unsigned
shm_damage_rendered(const struct shm_region *r)
{
    return atomic_load(&damage_of(r)->rendered) - 1;
}
