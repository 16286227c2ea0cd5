/* carry.c - see carry.h.
 *
 * While the thread runs, the worker's own thread reads nothing of struct carry_job but its state.
 * Pointers into the original stay good as long as nobody changes it, and the housekeeper moves
 * nothing of a value that is being copied (housekeeper/gather.h). So the copy goes on where it was
 * when the thread dropped the lock.
 */
#include "command/carry.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>

#include "lib/base/clock.h"
#include "runtime/clients/observing.h"
#include "runtime/exec/apart_value.h"
#include "runtime/exec/watch_mark.h"
#include "runtime/server/part.h"
#include "shm/shm_gate.h"
#include "shm/shm_lock.h"
#include "runtime/value/type_keep.h"
#include "runtime/value/type_value.h"

#define LEAST_BYTES (64u << 10) /* less is copied while others wait: a tenth of a millisecond */
#define SAMPLES 8u              /* members that tell what a value takes */
#define HELD_NS 50000           /* the original's lock */
#define REST_NS 1000     /* and the least that others have it; the kernel makes some 50 us of it */
#define PATIENCE_US 1000 /* between two looks whether the client has gone */
#define CARRIES_MOST 4u  /* of a worker at once */
#define TRIES_MOST 2u

enum state {
    CARRY_MARKED, /* the original's changes are told from the next commit on */
    CARRY_COPIES, /* the thread runs */
    CARRY_COPIED,
    CARRY_FAILED, /* the original has changed, or there is no memory */
};

struct carry_job {
    struct engine *engine;
    struct observing *watched;       /* the original, alone */
    const struct shm_entry_sh *from; /* it */
    unsigned from_shard;
    struct shm_apart apart;
    struct type_take take; /* the copy */
    pthread_t thread;
    _Atomic enum state state;
    _Atomic bool given_up; /* nobody needs it any more */
    bool taken;            /* carry_take */
    bool holds;            /* the original's lock, */
    int64_t taken_ns;      /* since then */
};

/* A session's. */
struct carrying {
    struct carry_job *job; /* NULL: none */
    unsigned tries;        /* of this command */
};

/* Copies of a worker that are under way. */
static _Atomic uint32_t *
under_way(const struct engine *e, unsigned worker)
{
    return part_of_worker(e->control, PART_carry, worker);
}

static void
count(struct engine *e, int change)
{
    e->exec.carries += (unsigned)change;
    atomic_store(under_way(e, e->slot), e->exec.carries);
}

/* A dead worker's have ended with it. */
static void
inherit(struct engine *e)
{
    count(e, 0);
}

bool
carry_anywhere(const struct engine *e)
{
    for (unsigned worker = 0; worker < e->control->workers; worker++)
        if (atomic_load(under_way(e, worker)) > 0)
            return true;
    return false;
}

/* ---- the thread ------------------------------------------------------------------------------ */

/* Under the original's lock: is it what it was? */
static bool
is_unchanged(const struct carry_job *j)
{
    const struct shm_observer_sh *o = shm_gate_is_open(j->engine->region)
        ? observing_find(j->engine, j->watched, &j->watched->key[0])
        : NULL;
    return o && !(o->state & WATCH_CHANGED);
}

/* Takes the original's lock. False: the copy is not needed any more, or the original is another. */
static bool
take_lock(struct carry_job *j)
{
    const struct engine *e = j->engine;
    while (!j->holds && !atomic_load(&j->given_up))
        j->holds = shm_lock_take_within(e->region, e->slot, j->from_shard, PATIENCE_US) !=
            SHM_LOCK_BUSY;
    j->taken_ns = clock_ns();
    return j->holds && is_unchanged(j);
}

static void
drop_lock(struct carry_job *j)
{
    if (j->holds)
        shm_lock_drop(j->engine->region, j->from_shard);
    j->holds = false;
}

/* A shm_tx_rest: others have the lock for a moment. */
static bool
rest(void *arg)
{
    struct carry_job *j = arg;
    if (clock_ns() - j->taken_ns < HELD_NS)
        return true;
    drop_lock(j);
    nanosleep(&(struct timespec){.tv_nsec = REST_NS}, NULL);
    return take_lock(j);
}

static void *
copy(void *arg)
{
    struct carry_job *j = arg;
    bool ok = take_lock(j) && type_value_copy(&j->take, j->from, j->from_shard);
    drop_lock(j);
    atomic_store(&j->state, ok ? CARRY_COPIED : CARRY_FAILED);
    return NULL;
}

/* ---- the command ----------------------------------------------------------------------------- */

/* The main thread takes signals, but for SIGSYS: base/seal.h sends it to the thread that made the
 * call. */
static bool
start_thread(struct carry_job *j)
{
    sigset_t others, before;
    sigfillset(&others);
    sigdelset(&others, SIGSYS);
    atomic_store(&j->state, CARRY_COPIES);
    pthread_sigmask(SIG_SETMASK, &others, &before);
    bool ok = pthread_create(&j->thread, NULL, copy, j) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!ok)
        atomic_store(&j->state, CARRY_MARKED);
    return ok;
}

/* Waits for the thread, which takes a moment at most. */
static void
end_job(struct engine *e, struct carrying *k)
{
    struct carry_job *j = k->job;
    const enum shm_want want = e->tx.want;
    const bool urgent = e->tx.urgent;
    atomic_store(&j->given_up, true);
    if (atomic_load(&j->state) != CARRY_MARKED)
        pthread_join(j->thread, NULL);
    apart_value_close(&j->apart);
    observing_end(e, j->watched);
    e->tx.want = want; /* there may have been a transaction in between */
    e->tx.urgent = urgent;
    if (!j->taken)
        count(e, -1);
    free(j);
    k->job = NULL;
}

/* From the next commit on, changes of the original leave a mark. False: no private memory, or
 * tx->want. */
static bool
begin_job(struct cmd *c, struct carrying *k, const struct key_ref *from, const struct key_ref *to)
{
    struct engine *e = c->engine;
    const struct observed_key key = {.position = from->position, .db = from->db};
    struct carry_job *j = calloc(1, sizeof *j);
    if (!j)
        return false;
    *j = (struct carry_job){.engine = e, .from_shard = from->shard};
    k->job = j;
    count(e, 1);
    if (!apart_value_open(
            &j->apart, c, to, shm_entry_type(from->place.entry), &j->take.at, rest, j) ||
        !observing_make_room(e, &j->watched, SHM_OBSERVER_WATCHES))
        return false;
    j->watched->key[j->watched->count++] = key;
    return observing_add(e, j->watched, &key, WATCH_EXISTS | WATCH_VALUE, NULL, 0);
}

/* Only workers do so. The process that applies a leader's stream notes with each commit that the
 * command is done, and this one commits before it is. */
static bool
is_worth_it(const struct cmd *c, const struct shm_entry_sh *e)
{
    const struct shm_region *r = c->engine->region;
    return !c->inside && c->engine->slot < c->engine->control->workers && type_keep_is_large(e) &&
        shm_gate_is_open(r) && type_value_memory(r, e, SAMPLES) >= LEAST_BYTES;
}

static enum carry
later(struct cmd *c)
{
    c->again = true;
    return CARRY_LATER;
}

enum carry
carry_value(struct cmd *c, const struct key_ref *from, const struct key_ref *to)
{
    struct carrying *k = is_worth_it(c, from->place.entry) ? part_session(c->session, PART_carry)
                                                           : NULL;
    if (!k)
        return CARRY_NOT;
    c->session->returns = true;
    struct carry_job *j = k->job;
    enum state state = j ? atomic_load(&j->state) : CARRY_FAILED;
    if (state == CARRY_COPIES)
        return later(c);
    if (state == CARRY_COPIED && is_unchanged(j))
        return CARRY_DONE;
    if (state == CARRY_MARKED && is_unchanged(j)) {
        j->from = from->place.entry;
        return start_thread(j) ? later(c) : CARRY_NOT;
    }
    if (j)
        end_job(c->engine, k);
    if (k->tries == TRIES_MOST)
        return CARRY_NOT;
    if (c->engine->exec.carries == CARRIES_MOST)
        return later(c);
    k->tries++;
    return begin_job(c, k, from, to) ? later(c) : CARRY_NOT;
}

struct shm_entry_sh *
carry_take(struct cmd *c)
{
    struct carry_job *j = ((struct carrying *)part_session_look(c->session, PART_carry))->job;
    atomic_store(&j->state, CARRY_FAILED); /* if the transaction is undone, its memory has gone */
    j->taken = true;
    count(c->engine, -1);
    return shm_apart_join(&j->apart, c->tx) ? j->take.at.entry : NULL;
}

void
carry_end(struct cmd *c)
{
    struct carrying *k = part_session_look(c->session, PART_carry);
    if (k && k->job && !c->again && c->tx->want == SHM_WANT_NOTHING)
        end_job(c->engine, k);
}

/* With whatever reply: also if the command was refused before it ran again. */
static void
end_request(struct engine *e, struct session *s)
{
    struct carrying *k = part_session_look(s, PART_carry);
    if (!k)
        return;
    if (k->job)
        end_job(e, k);
    k->tries = 0;
}

const struct part part_carry = {.name = "carry",
    .each = sizeof(_Atomic uint32_t),
    .inherit = inherit,
    .request_end = end_request,
    .session = sizeof(struct carrying),
    .session_end = end_request};
