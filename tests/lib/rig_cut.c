/* rig_cut.c - see rig_cut.h. */
#include "tests/lib/rig_cut.h"

#include <time.h>

#include "shm/shm_cut_abort.h"

#define TRIES 10000
#define BYSTANDER_KEYS "other:"

static void
pause_a_little(void)
{
    nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
}

/* Under all locks: the bystander deletes expired keys that it reads. */
static void
image_now(struct image *m, struct rig *k)
{
    struct shm_tx *tx = &k->engine.tx;
    uint16_t ids[SHM_SHARDS_MAX];
    for (unsigned i = 0; i < k->region.nshards; i++)
        ids[i] = (uint16_t)i;
    shm_tx_enter_read(tx, ids, k->region.nshards);
    if (tx->want != SHM_WANT_NOTHING)
        rig_fail("the shards' locks: want %d", (int)tx->want);
    image_of_region(m, &k->region, BYSTANDER_KEYS);
    shm_tx_leave_read(tx);
}

static void
cut_with_image(struct rig_cut *s, struct rig *k)
{
    enum shm_cut_result got = SHM_CUT_BUSY;
    s->k = k;
    image_now(&s->at_cut, k);
    image_open(&s->image, &k->region, BYSTANDER_KEYS);
    for (unsigned i = 0; got == SHM_CUT_BUSY && i < TRIES; i++) {
        got = shm_cut_begin(&k->engine.tx, i > 10 ? SHM_LOCK_PATIENT : 0, &s->cut);
        if (got == SHM_CUT_BUSY)
            pause_a_little();
    }
    if (got != SHM_CUT_DONE)
        rig_fail("the cut answers %d, want %d", (int)got, (int)k->engine.tx.want);
}

/* Who reads an expired key deletes it, the bystander too: then the cut is made again. */
void
rig_cut_begin(struct rig_cut *s, struct rig *k)
{
    for (unsigned i = 0; i < 10; i++) {
        struct image now;
        cut_with_image(s, k);
        image_now(&now, k);
        bool same = !image_differs(&s->at_cut, &now);
        image_close(&now);
        if (same) {
            type_walk_begin(&s->walk, &k->engine.tx, &s->cut);
            return;
        }
        rig_cut_drop(s, 100, "a key changed beside the cut");
    }
    rig_fail("keys change beside every cut");
}

bool
rig_cut_step(struct rig_cut *s, size_t budget)
{
    struct type_walk_sink sink = image_sink(&s->image);
    enum type_walk_result got = TYPE_WALK_BUSY;
    s->walk.tx = &s->k->engine.tx; /* the process's own */
    s->walk.old_first = s->walk.steps / 7 % 2; /* both orders, and changes between them */
    for (unsigned i = 0; got == TYPE_WALK_BUSY && i < TRIES; i++) {
        struct image_mark mark = image_mark(&s->image);
        got = type_walk_step(&s->walk, &sink, budget);
        if (got != TYPE_WALK_BUSY)
            break;
        image_rewind(&s->image, &mark);
        pause_a_little();
    }
    if (got != TYPE_WALK_MORE && got != TYPE_WALK_DONE)
        rig_fail("a step of the walk answers %d, want %d", (int)got, (int)s->k->engine.tx.want);
    return got == TYPE_WALK_MORE;
}

static void
close_images(struct rig_cut *s)
{
    image_close(&s->at_cut);
    image_close(&s->image);
}

void
rig_cut_finish(struct rig_cut *s, const char *what)
{
    while (rig_cut_step(s, 4096))
        ;
    const char *differs = image_differs(&s->at_cut, &s->image);
    if (differs)
        rig_fail("%s: the image is not the state at the cut: %s", what, differs);
    if (shm_cut_has_leavings(&s->k->region))
        rig_fail("%s: the snapshot is complete and has left something", what);
    rig_check(s->k, what);
    close_images(s);
}

void
rig_cut_drop(struct rig_cut *s, unsigned blocks, const char *what)
{
    shm_cut_abort(&s->k->region, s->cut.epoch);
    for (unsigned n = 0; shm_cut_has_leavings(&s->k->region); n++) {
        if (n == 1000000)
            rig_fail("%s: what is left of a snapshot is never freed", what);
        for (uint16_t shard = 0; shard < s->k->region.nshards; shard++)
            shm_cut_clean_step(&s->k->engine.tx, shard, blocks);
    }
    rig_check(s->k, what);
    close_images(s);
}
