/* cooler_pass.c - runs the cooler's passes step by step (see cooler_pass.h). */
#include "worker/cooler/cooler_pass.h"

#include <malloc.h>

#include "lib/base/clock.h"
#include "runtime/exec/own_write.h"
#include "runtime/memory/room.h"
#include "runtime/server/control.h"
#include "runtime/value/type_cold.h"
#include "runtime/value/type_dictionary.h"
#include "shm/shm_crash.h"

#define DICTIONARIES_MAX 4 /* with so many in use, it trains no further one */
#define CHANGE_PART 16u    /* a change by this fraction causes a new sample */
#define STORE_FAILURES_MAX 1000u
#define TRAINING_NS 20000000000LL /* on a very busy machine */
#define PATIENCE_US 1000u

static bool
has_changed(uint64_t then, uint64_t now)
{
    return now > then + then / CHANGE_PART || then > now + now / CHANGE_PART;
}

static bool
is_sample_due(const struct cooler_pass *p)
{
    const struct cold_tally *then = &p->sampled, *now = &p->last;
    if (atomic_load(&cold_shared(p->walk.engine->control)->training_off))
        return false;
    if (__builtin_popcount(type_dictionary_set(p->walk.engine->region)) >= DICTIONARIES_MAX)
        return false;
    return !p->has_sampled ||
        (now->sample_bytes >= COLD_SAMPLE_MIN_BYTES &&
            (has_changed(then->sample_bytes, now->sample_bytes) ||
                has_changed(then->memory_bytes, now->memory_bytes) ||
                has_changed(then->values, now->values) ||
                has_changed(then->incompressible, now->incompressible)));
}

static void
begin_pass(struct cooler_pass *p)
{
    struct cold_walk *w = &p->walk;
    const struct engine *e = w->engine;
    struct cold_sh *sh = cold_shared(e->control);
    const uint64_t flushes = __atomic_load_n(&e->region->header->cold.flushes, __ATOMIC_RELAXED);
    const int64_t now_ns = clock_ns();
    if (flushes != p->flushes) {
        p->has_sampled = false;
        p->last = (struct cold_tally){0};
    }
    p->runs = true;
    p->flushes = flushes;
    p->dictionary_id = type_dictionary_current_id(e->region);
    atomic_store(&sh->moved, 0);
    w->tally = (struct cold_tally){0};
    w->takes_all = type_cold_is_forced();
    w->retries = atomic_load(&sh->tried_with) != p->dictionary_id;
    w->after_s = (uint32_t)config_number(e, PARAM_COLD_AFTER);
    /* A guess may compress a value that is in use, so it is made only once in that time. */
    w->guesses = now_ns - p->guessed_ns >= w->after_s * 1000000000LL;
    p->guessed_ns = w->guesses ? now_ns : p->guessed_ns;
    w->allowance = room_used_bytes(e->region) / COLD_BUSY_PART;
    cold_train_destroy(&p->train);
    w->train = is_sample_due(p) ? &p->train : NULL;
    w->sample_one_in = (uint32_t)(p->last.sample_bytes / COLD_TRAIN_BYTES);
    w->sample_one_in += w->sample_one_in == 0;
    cold_walk_begin(w, 0);
}

/* Uses what the walk last read under a lock. */
static bool
pass_is_valid(const struct cooler_pass *p)
{
    return p->walk.flushes == p->flushes && p->walk.dictionary_id == p->dictionary_id;
}

static void
judge_sample(struct cooler_pass *p)
{
    const uint64_t so_far = p->walk.tally.sample_bytes, before = p->last.sample_bytes;
    p->train.flushes = p->flushes;
    p->train.current = p->walk.dictionary;
    p->train.total_bytes = so_far > before ? so_far : before;
    p->store_failures = 0;
    /* The cooler gives no sign of life while it trains, and writers must not consider it stuck. */
    atomic_store(&cold_shared(p->walk.engine->control)->alive_ns, clock_ns() + TRAINING_NS);
    cold_train_judge(&p->train, p->walk.engine, false);
}

static void
retire_unused(struct cooler_pass *p)
{
    struct engine *e = p->walk.engine;
    const struct shm_region *r = e->region;
    const uint32_t unused = ~p->walk.tally.dictionaries & ~type_dictionary_bit(p->walk.dictionary);
    struct cmd c;
    if (!(unused & type_dictionary_set(r)) ||
        !own_write_begin(&c, e, NULL, OWN_WRITE_ALL, PATIENCE_US))
        return;
    if (r->header->cold.flushes == p->flushes && type_dictionary_current_id(r) == p->dictionary_id)
        type_dictionary_retire(&e->tx, unused & ~atomic_load(&cold_shared(e->control)->moved));
    own_write_commit(&c); /* after a failure the next pass tries again */
    e->tx.urgent = false;
}

static void
publish_tally(const struct cooler_pass *p)
{
    const struct cold_tally *t = &p->walk.tally;
    struct cold_sh *sh = cold_shared(p->walk.engine->control);
    atomic_store(&sh->values, t->values);
    atomic_store(&sh->plain_bytes, t->plain_bytes);
    atomic_store(&sh->memory_bytes, t->memory_bytes);
    atomic_store(&sh->incompressible, t->incompressible);
    SHM_POINT();
    atomic_store(&sh->flushes, p->flushes);
    atomic_store(&sh->allowance_bytes, (int64_t)p->walk.allowance - (int64_t)t->busy_bytes);
    if (!t->has_skipped)
        atomic_store(&sh->tried_with, p->dictionary_id);
    atomic_fetch_add(&sh->passes, 1);
}

static enum cooler_step
end_pass(struct cooler_pass *p)
{
    const bool has_sample = p->walk.train != NULL;
    p->runs = false;
    p->last = p->walk.tally;
    retire_unused(p);
    publish_tally(p);
    if (has_sample) {
        p->sampled = p->last;
        p->has_sampled = true;
        judge_sample(p);
    }
    if (p->train.dictionary || is_sample_due(p))
        return COOLER_PASS;
    cold_train_destroy(&p->train);
    cold_walk_release(&p->walk);
    type_dictionary_forget(p->walk.engine->region);
    if (has_sample)
        malloc_trim(0);
    return COOLER_PASS_REST;
}

static enum cooler_step
store_dictionary(struct cooler_pass *p)
{
    const bool stored = cold_train_store(&p->train, p->walk.engine, 0);
    if (!stored && ++p->store_failures < STORE_FAILURES_MAX)
        return COOLER_LATER;
    cold_train_destroy(&p->train);
    p->runs = false;
    return stored ? COOLER_TRAINED : COOLER_MORE;
}

enum cooler_step
cooler_pass_step(struct cooler_pass *p)
{
    struct cold_walk *w = &p->walk;
    if (p->train.dictionary)
        return store_dictionary(p);
    if (!p->runs)
        begin_pass(p);
    const enum cold_step step = cold_walk_step(w);
    if (step == COLD_STEP_LATER)
        return COOLER_LATER;
    if (!pass_is_valid(p)) {
        p->runs = false;
        return COOLER_MORE;
    }
    /* Without a dictionary the rest of this pass would have to be done twice. */
    if (w->train && !p->has_sampled && cold_train_is_full(w->train)) {
        p->has_sampled = true;
        judge_sample(p);
        w->train = NULL;
    }
    if (step == COLD_STEP_MORE || p->train.dictionary)
        return COOLER_MORE;
    if (w->at.shard + 1 == w->engine->region->nshards)
        return end_pass(p);
    cold_walk_begin(w, w->at.shard + 1);
    return COOLER_SHARD;
}
