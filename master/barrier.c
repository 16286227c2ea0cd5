/* barrier.c - see barrier.h. */
#include "master/barrier.h"

#include <sys/eventfd.h>
#include <sys/stat.h>

#include "lib/base/clock.h"
#include "runtime/connections/conn_table.h"

#define STEP_MS 2000 /* more than a worker waits for its clients (worker/quiesce.c) */
#define OFFLOAD_MS                                                                                 \
    200 /* an offload worker that takes longer is in a command, which can run again */
#define LOOK_NS 200000

static void
request_step(struct children *c, enum quiesce_step step)
{
    c->step = step;
    c->step_ms = clock_ms();
    c->holds_start = false;
    for (unsigned i = 0; i < CHILDREN_MAX; i++)
        if (c->child[i].pid)
            atomic_store(&c->report[i].step_asked, step);
    for (unsigned slot = 0; slot < heritage_workers(c->heritage); slot++)
        eventfd_write(c->heritage->wake[slot], 1);
}

/* The slot of child number i; -1: it is no worker. */
static int
worker_slot(const struct children *c, unsigned i)
{
    unsigned slot = c->child[i].pid ? atomic_load(&c->report[i].slot) : 0;
    return slot <= heritage_workers(c->heritage) ? (int)slot - 1 : -1;
}

/* The master does not wait for a worker that has completed the step, or has missed an earlier one.
 * A later step is from before barrier_cancel, which the worker has yet to notice. */
static bool
is_awaited(const struct children *c, unsigned i)
{
    unsigned done = atomic_load(&c->report[i].step_done);
    return done + 1 == c->step || done > c->step;
}

static bool
step_is_over(const struct children *c)
{
    int64_t waited_ms = clock_ms() - c->step_ms;
    for (unsigned i = 0; i < CHILDREN_MAX; i++) {
        int slot = worker_slot(c, i);
        if (slot < 0 || !is_awaited(c, i))
            continue;
        bool runs_long = heritage_is_offload(c->heritage, (unsigned)slot) && c->step < QUIESCE_SAVE;
        if (waited_ms < (runs_long ? OFFLOAD_MS : STEP_MS))
            return false;
    }
    return true;
}

bool
barrier_advance(struct children *c)
{
    while (!c->holds_start && step_is_over(c)) {
        if (c->step == QUIESCE_STOP)
            return true;
        request_step(c, c->step + 1);
    }
    return false;
}

void
barrier_cancel(struct children *c)
{
    if (c->step != QUIESCE_NONE)
        request_step(c, QUIESCE_NONE);
}

void
barrier_finish(struct children *c)
{
    const struct timespec pause = {.tv_nsec = LOOK_NS};
    struct stat file;
    blkcnt_t saved = 0;
    if (c->holds_start) /* some workers may never start */
        request_step(c, QUIESCE_PREPARE);
    while (!barrier_advance(c))
        nanosleep(&pause, NULL);
    request_step(c, QUIESCE_SAVE);
    while (!step_is_over(c)) {
        nanosleep(&pause, NULL);
        if (fstat(conn_table_file(), &file) == 0 && file.st_blocks > saved) {
            saved = file.st_blocks;
            c->step_ms = clock_ms(); /* gigabytes take long to save */
        }
    }
}

void
barrier_hold_start(struct children *c)
{
    if (conn_table_blocked() < 2)
        return;
    request_step(c, QUIESCE_NO_READS);
    c->holds_start = true;
}

void
barrier_release_start(struct children *c)
{
    unsigned done = 0, workers = 0;
    if (!c->holds_start)
        return;
    for (unsigned i = 0; i < CHILDREN_MAX; i++)
        done += worker_slot(c, i) >= 0 && atomic_load(&c->report[i].step_done) == c->step;
    for (unsigned slot = 0; slot < heritage_workers(c->heritage); slot++)
        workers += atomic_load(&c->heritage->region->slots[slot].state) != SHM_PROC_VACANT;
    if (done >= workers || clock_ms() - c->step_ms > STEP_MS)
        barrier_cancel(c);
}
