/* wait.h - the shared state of a blocked client, which all processes see (clients/waiting.h
 * describes the whole design).
 *
 * Each waiting client has a cell of its worker: one word in the control page, with the number of
 * its wait and its state. A process that ends the wait changes this word first, so it ends once.
 *
 * Observers in the keys' shards (shm_observe.h) have the same number and name the cell. If the cell
 * has another number, the observer is left from an earlier wait. Each observer carries a command:
 * struct wait_what, then each word's length and bytes, then the start of the wait (clock_ns). The
 * reply goes to the client's worker after a struct wait_message.
 *
 * Process: workers, housekeeper. Locks: CHANNELS for the cells, except where a single store is
 * enough.
 * Crash: cells change in transactions; a worker's successor clears them.
 */
#ifndef KVSTASH_EXEC_WAIT_H
#define KVSTASH_EXEC_WAIT_H

#include "lib/base/xassert.h"
#include "runtime/server/control.h"
#include "runtime/server/engine.h"
#include "runtime/server/part.h"
#include "shm/index/shm_observe.h"

/* ---- cells ---- */

#define WAIT_MOST 32768u /* clients of one worker that may wait for data at once */

/* The lower bits of a cell; above them the wait's number. 0: nobody waits. */
enum wait_state { WAIT_LASTS = 1, WAIT_SERVED = 2, WAIT_GONE = 3 };
#define WAIT_STATE_BITS 2

/* A worker's cells, which have no memory before its first client waits. */
static inline uint64_t *
wait_cells(const struct engine *e, unsigned worker)
{
    return part_of_worker(e->control, PART_waiting, worker);
}
static inline uint64_t *
wait_cell(const struct engine *e, unsigned worker, unsigned cell)
{
    xassert(worker < e->control->workers && cell < WAIT_MOST);
    return wait_cells(e, worker) + cell;
}
static inline uint64_t
wait_word(uint64_t number, enum wait_state state)
{
    return number << WAIT_STATE_BITS | state;
}

/* The id of a wait for other processes: its number and its cell in one word. */
static inline uint64_t
wait_name(uint64_t number, unsigned cell)
{
    return number * WAIT_MOST + cell;
}

/* ---- observers ---- */

/* An observer's state: the type waited for, whether for a group of a stream, the cell, and where
 * the command named the key: 0 for the first, 4095 for all from there on. */
#define WAIT_TYPE_BITS 4
#define WAIT_FOR_GROUP SHM_OBSERVER_NEEDS_KEY
_Static_assert(WAIT_FOR_GROUP == 1u << WAIT_TYPE_BITS, "behind the type");
#define WAIT_CELL_SHIFT (WAIT_TYPE_BITS + 1)
#define WAIT_NAMED_SHIFT (WAIT_CELL_SHIFT + 15)
#define WAIT_NAMED_MAX 4095u

static inline unsigned
wait_cell_of(uint32_t state)
{
    return (state >> WAIT_CELL_SHIFT) % WAIT_MOST;
}
static inline unsigned
wait_named(uint32_t state)
{
    return state >> WAIT_NAMED_SHIFT;
}

/* The head of an observer's command. */
struct wait_what {
    uint32_t argc;
    uint32_t resp; /* the client's protocol */
};

/* When the observer's wait began (clock_ns). A key's living observers wait in this order. */
int64_t wait_start_ns(const struct shm_region *r, const struct shm_observer_sh *o);

/* ---- messages -------------------------------------------------------------------------------- */

/* Why a wait ends without a reply in the message. The client's worker then makes the reply. */
enum wait_unblocked {
    WAIT_UNBLOCKED_TIMEOUT = 1, /* CLIENT UNBLOCK */
    WAIT_UNBLOCKED_ERROR = 2,   /* CLIENT UNBLOCK ... ERROR */
    WAIT_UNBLOCKED_KEY_LEFT = 3 /* another node of the cluster may have the key now */
};

struct wait_message {
    uint64_t number;
    uint32_t cell;
    uint32_t unblocked;  /* enum wait_unblocked; 0: the reply follows */
    uint32_t popped, db; /* what is put back if the client has gone: enum cmd_popped */
    uint64_t ns;         /* that it took to serve the client */
};

/* Serves the client with these bytes, if the transaction commits. */
void wait_send(struct engine *e, struct shm_mail_address to, const struct wait_message *letter,
    const char *bytes, size_t n);

#endif
