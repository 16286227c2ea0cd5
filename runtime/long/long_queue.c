/* long_queue.c - see long_queue.h. */
#include "runtime/long/long_queue.h"

#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "runtime/call/command_keys.h"
#include "runtime/exec/multi.h"
#include "runtime/server/part.h"
#include "shm/shm_proc.h"
#include "shm/index/shm_table.h"

#define PLACES 16u /* tickets that a process shows */
#define NO_PLACE PLACES
#define STREAM_NUMBER 1u /* the replicator's; clients' numbers are higher */
#define FILTER_ROWS 2u
#define FILTER_LOG2_BITS 10u /* of a row */
#define FILTER_WORDS ((1u << FILTER_LOG2_BITS) / 64)

/* A partitioned Bloom filter: a key sets one bit in each row. So two filters that have a key in
 * common have a common bit in each row. */
struct key_filter {
    uint64_t row[FILTER_ROWS][FILTER_WORDS];
};

struct ticket_keys {
    struct key_filter named, written;
};

/* Only the owning process writes a place. Another process may read it in the middle of a change:
 * then one long command waits a millisecond in vain, or begins out of turn and marks its keys as
 * usual. */
struct place_sh {
    _Atomic uint64_t number; /* 0: the place is free */
    struct ticket_keys keys;
};

struct places_sh {
    struct place_sh place[PLACES];
};

struct long_queue_sh {
    _Atomic uint64_t drawn;               /* tickets that clients have taken so far */
    _Atomic uint8_t shown[SHM_SLOTS_MAX]; /* places in use, for each slot */
    struct places_sh replicator;          /* it has no worker's piece of the control page */
};

/* Private memory, owned by a session. */
struct long_ticket {
    uint64_t number;
    struct ticket_keys keys;
    unsigned place; /* NO_PLACE: it is in `hidden` */
    bool waits;     /* the try under way has ended with long_queue_wait */
    TAILQ_ENTRY(long_ticket) link;
};

/* This process's tickets that have no place yet, the oldest first. */
static TAILQ_HEAD(, long_ticket) hidden = TAILQ_HEAD_INITIALIZER(hidden);

/* The marks that this process has met since the last long_queue_wait. If the server's own deletion
 * of an expired key has met one, the next request that waits names that key needlessly. */
static struct key_filter met;
static bool has_met;

/* ---- filters --------------------------------------------------------------------------------- */

static void
filter_add(struct key_filter *f, uint64_t position)
{
    /* In a cluster the first bits of a position are its key slot: Fibonacci hashing mixes them. */
    uint64_t hash = position * 0x9E3779B97F4A7C15ull;
    for (unsigned r = 0; r < FILTER_ROWS; r++, hash <<= FILTER_LOG2_BITS) {
        uint64_t bit = hash >> (64 - FILTER_LOG2_BITS);
        f->row[r][bit / 64] |= 1ull << (bit % 64);
    }
}

static void
filter_merge(struct key_filter *to, const struct key_filter *from)
{
    for (unsigned r = 0; r < FILTER_ROWS; r++)
        for (unsigned w = 0; w < FILTER_WORDS; w++)
            to->row[r][w] |= from->row[r][w];
}

static bool
filters_overlap(const struct key_filter *a, const struct key_filter *b)
{
    for (unsigned r = 0; r < FILTER_ROWS; r++) {
        uint64_t common = 0;
        for (unsigned w = 0; w < FILTER_WORDS; w++)
            common |= a->row[r][w] & b->row[r][w];
        if (common == 0)
            return false;
    }
    return true;
}

static bool
keys_conflict(const struct ticket_keys *a, const struct ticket_keys *b)
{
    return filters_overlap(&a->written, &b->named) || filters_overlap(&a->named, &b->written);
}

/* ---- a request's keys ------------------------------------------------------------------------ */

/* False: no private memory. */
static bool
name_command_keys(struct ticket_keys *keys, const struct engine *e, const struct command_row *row,
    int argc, const struct resp_arg *argv)
{
    int n = command_keys_used(row, argc, argv, NULL, 0);
    if (n <= 0)
        return true;
    struct command_key *found = malloc((size_t)n * sizeof *found);
    if (!found)
        return false;
    command_keys_used(row, argc, argv, found, n);
    for (int i = 0; i < n; i++) {
        const struct resp_arg *name = &argv[found[i].arg];
        uint64_t position = shm_table_position(e->region, name->data, name->len, e->cluster);
        filter_add(&keys->named, position);
        if (found[i].flags & (KEY_RW | KEY_OW | KEY_RM))
            filter_add(&keys->written, position);
    }
    free(found);
    return true;
}

/* False: no private memory. */
static bool
name_request_keys(struct ticket_keys *keys, const struct cmd *c)
{
    const struct multi *m = c->row->in_multi == IN_MULTI_EXEC ? c->session->multi : NULL;
    if (!m)
        return name_command_keys(keys, c->engine, c->row, c->argc, c->argv);
    for (const struct multi_command *q = m->command; q < m->command + m->count; q++)
        if (!name_command_keys(keys, c->engine, q->row, q->argc, q->argv))
            return false;
    return true;
}

/* ---- places ---------------------------------------------------------------------------------- */

static struct long_queue_sh *
queue_of(const struct control_sh *c)
{
    return part_shared(c, PART_long_queue);
}

static struct place_sh *
places_of(const struct control_sh *c, unsigned slot)
{
    struct places_sh *p = slot < c->workers ? part_of_worker(c, PART_long_queue, slot)
                                            : &queue_of(c)->replicator;
    return p->place;
}

/* Shows the ticket, or what was added to it, if it has a place. */
static void
publish_ticket(const struct engine *e, const struct long_ticket *t)
{
    if (t->place == NO_PLACE)
        return;
    struct place_sh *p = &places_of(e->control, e->slot)[t->place];
    p->keys = t->keys;
    atomic_store(&p->number, t->number); /* pairs with the load in has_older_conflict */
}

static void
place_ticket(const struct engine *e, struct long_ticket *t)
{
    const struct place_sh *places = places_of(e->control, e->slot);
    t->place = 0;
    while (t->place < PLACES && atomic_load(&places[t->place].number) != 0)
        t->place++;
    if (t->place == NO_PLACE)
        TAILQ_INSERT_TAIL(&hidden, t, link);
    else
        atomic_fetch_add(&queue_of(e->control)->shown[e->slot], 1);
    publish_ticket(e, t);
}

/* The oldest hidden ticket gets the place at once: no long command slips in between two writers. */
static void
pass_place_on(const struct engine *e, unsigned place)
{
    struct long_ticket *next = TAILQ_FIRST(&hidden);
    if (next) {
        TAILQ_REMOVE(&hidden, next, link);
        next->place = place;
        publish_ticket(e, next);
        return;
    }
    atomic_store(&places_of(e->control, e->slot)[place].number, 0);
    atomic_fetch_sub(&queue_of(e->control)->shown[e->slot], 1);
}

static bool
has_older_conflict(const struct place_sh *places, const struct long_ticket *t)
{
    for (unsigned i = 0; i < PLACES; i++) {
        uint64_t number = atomic_load(&places[i].number);
        if (number != 0 && number < t->number && keys_conflict(&places[i].keys, &t->keys))
            return true;
    }
    return false;
}

/* ---- tickets --------------------------------------------------------------------------------- */

bool
long_queue_has_tickets(const struct control_sh *c, unsigned slot)
{
    return atomic_load(&queue_of(c)->shown[slot]) != 0;
}

static uint64_t
draw_number(const struct engine *e)
{
    if (e->slot >= e->control->workers)
        return STREAM_NUMBER;
    return STREAM_NUMBER + 1 + atomic_fetch_add(&queue_of(e->control)->drawn, 1);
}

/* NULL: no private memory. */
static struct long_ticket *
take_ticket(struct cmd *c)
{
    struct long_ticket *t = calloc(1, sizeof *t);
    if (!t)
        return NULL;
    t->number = draw_number(c->engine);
    place_ticket(c->engine, t);
    return c->session->ticket = t;
}

bool
long_queue_join(struct cmd *c, bool may_write)
{
    struct ticket_keys keys = {0};
    struct long_ticket *t = c->session->ticket;
    if (!name_request_keys(&keys, c) || (!t && !(t = take_ticket(c))))
        return false;
    filter_merge(&t->keys.named, &keys.named);
    if (may_write)
        filter_merge(&t->keys.written, &keys.written);
    publish_ticket(c->engine, t);
    return true;
}

void
long_queue_add_patterns(struct cmd *c)
{
    filter_add(&c->session->ticket->keys.named, LONG_QUEUE_PATTERNS);
    publish_ticket(c->engine, c->session->ticket);
}

bool
long_queue_has_turn(const struct cmd *c)
{
    const struct engine *e = c->engine;
    for (unsigned slot = 0; slot < e->region->nslots; slot++)
        if (long_queue_has_tickets(e->control, slot) && !shm_proc_is_dead(e->region, slot) &&
            has_older_conflict(places_of(e->control, slot), c->session->ticket))
            return false;
    return true;
}

void
long_queue_note_mark(uint64_t position)
{
    filter_add(&met, position);
    has_met = true;
}

void
long_queue_note_all_marks(void)
{
    memset(&met, 0xff, sizeof met);
    has_met = true;
}

/* Of the processes that are no workers, only the replicator has places. */
static bool
has_places(const struct engine *e)
{
    return e->slot < e->control->workers || e->exec.reads_long;
}

void
long_queue_wait(struct cmd *c, bool has_marks)
{
    /* Long commands may keep a request from its locks, so that it never meets their marks. */
    bool needs_ticket = has_met || has_marks;
    /* Without memory for a ticket, the request tries again without one. */
    if (needs_ticket && has_places(c->engine) && long_queue_join(c, true)) {
        struct long_ticket *t = c->session->ticket;
        filter_merge(&t->keys.named, &met);
        filter_merge(&t->keys.written, &met);
        publish_ticket(c->engine, t);
        met = (struct key_filter){0};
        has_met = false;
    }
    if (c->session->ticket)
        c->session->ticket->waits = true;
}

void
long_queue_end_try(struct engine *e, struct session *s)
{
    if (s->ticket->waits)
        s->ticket->waits = false;
    else
        long_queue_leave(e, s);
}

void
long_queue_leave(struct engine *e, struct session *s)
{
    struct long_ticket *t = s->ticket;
    if (!t)
        return;
    if (t->place == NO_PLACE)
        TAILQ_REMOVE(&hidden, t, link);
    else
        pass_place_on(e, t->place);
    s->ticket = NULL;
    free(t);
}

/* ---- the part -------------------------------------------------------------------------------- */

static void
clear_places(struct place_sh *places)
{
    for (unsigned i = 0; i < PLACES; i++)
        if (atomic_load(&places[i].number) != 0)
            atomic_store(&places[i].number, 0);
}

/* The last owner of the slot may have died with tickets. */
static void
inherit_places(struct engine *e)
{
    _Atomic uint8_t *shown = &queue_of(e->control)->shown[e->slot];
    if (atomic_load(shown) != 0)
        clear_places(places_of(e->control, e->slot));
    atomic_store(shown, 0);
}

static bool
open_queue(struct engine *e)
{
    if (e->slot >= e->control->workers)
        inherit_places(e);
    return true;
}

/* All processes may have died, and an offload worker's slot stays vacant until it is needed. */
static void
start_queue(struct control_sh *c)
{
    for (unsigned slot = 0; slot < SHM_SLOTS_MAX; slot++)
        if (atomic_exchange(&queue_of(c)->shown[slot], 0) != 0)
            clear_places(places_of(c, slot));
}

const struct part part_long_queue = {.name = "long_queue",
    .shared = sizeof(struct long_queue_sh),
    .each = sizeof(struct places_sh),
    .start = start_queue,
    .open = open_queue,
    .inherit = inherit_places,
    .session_end = long_queue_leave};
