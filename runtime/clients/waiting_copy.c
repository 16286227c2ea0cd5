/* waiting_copy.c - copies the observers of blocked clients, and puts them back (see
 * waiting_copy.h).
 *
 * A copy is the observer itself, whose links are meaningless there, followed by its command, padded
 * to 8.
 */
#include "runtime/clients/waiting_copy.h"

#include <time.h>

#include "runtime/clients/waiting.h"
#include "runtime/exec/own_write.h"
#include "runtime/server/control.h"
#include "runtime/watch/serve.h"
#include "runtime/watch/wait.h"
#include "shm/alloc/shm_back.h"
#include "shm/index/shm_blob.h"
#include "shm/index/shm_observe.h"

#define TOGETHER 256u     /* records in one transaction */
#define PATIENCE_US 1000u /* for each lock */
#define TRIES_MOST 5000   /* a millisecond apart, while memory is committed or mail is read */

static size_t
padded(uint64_t len)
{
    return (len + 7) / 8 * 8;
}

static void
copy_observer(const struct shm_region *r, const struct shm_observer_sh *o, struct buf *kept)
{
    if (!buf_reserve(kept, sizeof *o + padded(o->what.len)))
        return;
    buf_append(kept, o, sizeof *o);
    shm_blob_read(r, &o->what, 0, kept->data + kept->len, o->what.len);
    kept->len += padded(o->what.len);
}

void
waiting_copy_save(const struct engine *e, struct buf *kept)
{
    for (unsigned shard = 0; shard < e->region->nshards; shard++) {
        const struct shm_observer_sh *o = NULL;
        while ((o = shm_observe_next_of_all(e->region, shard, o)))
            if (o->kind == SHM_OBSERVER_WAITS && shm_observe_lives(e->region, o))
                copy_observer(e->region, o, kept);
    }
}

/* ---- some at a time -------------------------------------------------------------------------- */

/* Handles the item at `at`, and returns where the next begins. */
typedef size_t step(struct cmd *c, const struct buf *kept, size_t at);

static size_t
restore_observer(struct cmd *c, const struct buf *kept, size_t at)
{
    const struct shm_observer_sh *o = (const void *)(kept->data + at);
    shm_observe_add(c->tx, shm_region_shard(c->engine->region, o->position), o,
        (const char *)(o + 1), o->what.len);
    return at + sizeof *o + padded(o->what.len);
}

static size_t
serve_observer(struct cmd *c, const struct buf *kept, size_t at)
{
    const struct shm_observer_sh *o = (const void *)(kept->data + at);
    serve_note(c->engine, shm_region_shard(c->engine->region, o->position), o->db, o->position);
    return at + sizeof *o + padded(o->what.len);
}

/* Has the worker blocked clients, and can its cells be read? They have no memory before a client
 * waits. */
static bool
has_waiting(const struct engine *e, unsigned worker)
{
    const uint64_t *cells = wait_cells(e, worker);
    return atomic_load(&e->control->slot[worker].waiting) > 0 &&
        shm_back(e->region, cells, WAIT_MOST * sizeof *cells);
}

/* Here `at` counts cells of all workers. */
static size_t
unblock_cell(struct cmd *c, const struct buf *kept, size_t at)
{
    unsigned worker = (unsigned)(at / WAIT_MOST), cell = at % WAIT_MOST;
    (void)kept;
    if (cell == 0 && !has_waiting(c->engine, worker))
        return at + WAIT_MOST;
    uint64_t wait = waiting_in_cell(c->engine, worker, cell);
    if (wait != 0)
        waiting_unblock(c, worker, wait, true);
    return at + 1;
}

/* Returns where the next step begins, or `at` if the transaction was undone. */
static size_t
run_steps_in_transaction(struct engine *e, const struct buf *kept, size_t at, size_t end, step *one)
{
    struct cmd c;
    size_t next = at;
    if (!own_write_begin(&c, e, NULL, OWN_WRITE_ALL, PATIENCE_US))
        return at;
    for (unsigned i = 0; i < TOGETHER && next < end && e->tx.want == SHM_WANT_NOTHING; i++)
        next = one(&c, kept, next);
    return own_write_commit(&c) ? next : at;
}

static bool
run_all_steps(struct engine *e, const struct buf *kept, size_t end, step *one)
{
    const struct timespec pause = {.tv_nsec = 1000000};
    unsigned tries = 0;
    for (size_t at = 0, next; at < end && tries < TRIES_MOST; at = next) {
        next = run_steps_in_transaction(e, kept, at, end, one);
        tries = next > at ? 0 : tries + 1;
        if (next == at)
            nanosleep(&pause, NULL);
    }
    return tries < TRIES_MOST;
}

bool
waiting_copy_restore(struct engine *e, const struct buf *kept, bool wiped)
{
    return !buf_failed(kept) && (!wiped || run_all_steps(e, kept, kept->len, restore_observer)) &&
        run_all_steps(e, kept, kept->len, serve_observer);
}

void
waiting_copy_unblock_all(struct engine *e)
{
    run_all_steps(e, NULL, (size_t)e->control->workers * WAIT_MOST, unblock_cell);
}
