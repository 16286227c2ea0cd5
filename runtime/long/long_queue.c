/* long_queue.c - see long_queue.h. */
#include "runtime/long/long_queue.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "lib/base/clock.h"
#include "runtime/call/command_keys.h"
#include "runtime/exec/multi.h"
#include "runtime/long/key_filter.h"
#include "runtime/server/part.h"
#include "shm/shm_proc.h"
#include "shm/index/shm_table.h"

#define PLACES 16u /* tickets that a process can publish */
#define NO_PLACE PLACES
#define STREAM_NUMBER 1u /* the replicator's; clients' numbers are higher */
#define SNAPSHOT_TURN_MIN_NS 10000000
#define SNAPSHOT_TURN_MAX_NS 250000000

struct ticket_keys {
    struct key_filter named, written;
};

struct shard_set {
    uint64_t word[EXEC_SHARD_WORDS];
};

/* Only the owning process writes a place. Another process may read it in the middle of a change:
 * then one request waits a millisecond in vain, or begins out of turn. Locks and marks still keep
 * the data correct. */
struct place_sh {
    _Atomic uint64_t number; /* 0: the place is free */
    struct shard_set shards;
    struct ticket_keys keys;
};

/* The slow request that a process runs with locks. It is written and read like a place. */
struct holder_sh {
    _Atomic uint64_t number; /* of its ticket; 0: there is none */
    struct shard_set shards;
};

struct places_sh {
    struct holder_sh holder;
    struct place_sh place[PLACES];
};

/* The persister writes it, and others read it like a place. It expires, so a persister that dies or
 * waits for the disk delays nobody. */
struct snapshot_ticket_sh {
    _Atomic int64_t until_ns; /* monotonic */
    _Atomic uint64_t number;
    struct shard_set shards;
};

struct long_queue_sh {
    _Atomic uint64_t drawn;               /* tickets that clients have taken so far */
    _Atomic uint8_t shown[SHM_SLOTS_MAX]; /* places in use, for each slot */
    struct places_sh replicator;          /* it has no worker's piece of the control page */
    struct snapshot_ticket_sh snapshot;
};

/* Private memory, owned by a session. */
struct long_ticket {
    uint64_t number; /* 0: it is not in the queue, and only keeps `past` */
    struct ticket_keys keys;
    struct shard_set shards; /* the last try has waited for these */
    struct shard_set wanted; /* the same for the current try */
    unsigned place;          /* NO_PLACE: it is in `hidden` */
    bool waits;              /* the current try has ended with long_queue_wait */
    bool slow;               /* it lets older tickets have its shards first */
    bool holds;              /* it is its process's holder */
    struct rerun_past past;
    TAILQ_ENTRY(long_ticket) link;
};

/* This process's tickets that have no place yet, the oldest first. */
static TAILQ_HEAD(, long_ticket) hidden = TAILQ_HEAD_INITIALIZER(hidden);

/* The marks that this process has met since the last long_queue_wait. If the server's own deletion
 * of an expired key has met one, the next request that waits names that key needlessly. */
static struct key_filter met;
static bool has_met;

static bool
keys_conflict(const struct ticket_keys *a, const struct ticket_keys *b)
{
    return key_filter_overlaps(&a->written, &b->named) ||
        key_filter_overlaps(&a->named, &b->written);
}

static bool
shards_overlap(const struct shard_set *a, const struct shard_set *b)
{
    uint64_t common = 0;
    for (unsigned w = 0; w < EXEC_SHARD_WORDS; w++)
        common |= a->word[w] & b->word[w];
    return common != 0;
}

static void
shards_merge(struct shard_set *to, const struct shard_set *from)
{
    for (unsigned w = 0; w < EXEC_SHARD_WORDS; w++)
        to->word[w] |= from->word[w];
}

/* The ids of these locks ascend, and shards have the first ones. */
static struct shard_set
shards_among(const struct engine *e, const uint16_t *ids, unsigned n)
{
    struct shard_set set = {0};
    for (unsigned i = 0; i < n && ids[i] < e->region->nshards; i++)
        set.word[ids[i] / 64] |= 1ull << (ids[i] % 64);
    return set;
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
        key_filter_add(&keys->named, position);
        if (found[i].flags & (KEY_RW | KEY_OW | KEY_RM))
            key_filter_add(&keys->written, position);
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

static struct places_sh *
piece_of(const struct control_sh *c, unsigned slot)
{
    return slot < c->workers ? part_of_worker(c, PART_long_queue, slot) : &queue_of(c)->replicator;
}

static struct place_sh *
places_of(const struct control_sh *c, unsigned slot)
{
    return piece_of(c, slot)->place;
}

/* Publishes the ticket, or what was added to it, if it has a place. */
static void
publish_ticket(const struct engine *e, const struct long_ticket *t)
{
    if (t->place == NO_PLACE)
        return;
    struct place_sh *p = &places_of(e->control, e->slot)[t->place];
    p->keys = t->keys;
    p->shards = t->shards;
    /* pairs with the loads of processes that check their turn */
    atomic_store(&p->number, t->number);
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

static bool
has_live_tickets(const struct engine *e, unsigned slot)
{
    return long_queue_has_tickets(e->control, slot) && !shm_proc_is_dead(e->region, slot);
}

static uint64_t
draw_number(const struct engine *e)
{
    return STREAM_NUMBER + 1 + atomic_fetch_add(&queue_of(e->control)->drawn, 1);
}

/* NULL: no private memory. */
static struct long_ticket *
ticket_of(struct session *s)
{
    if (!s->ticket)
        s->ticket = calloc(1, sizeof *s->ticket);
    return s->ticket;
}

/* The same, and it is in the queue. */
static struct long_ticket *
take_ticket(const struct engine *e, struct session *s)
{
    struct long_ticket *t = ticket_of(s);
    if (t && t->number == 0) {
        t->number = e->slot < e->control->workers ? draw_number(e) : STREAM_NUMBER;
        place_ticket(e, t);
    }
    return t;
}

bool
long_queue_join(struct cmd *c, bool may_write)
{
    struct ticket_keys keys = {0};
    struct long_ticket *t = name_request_keys(&keys, c) ? take_ticket(c->engine, c->session) : NULL;
    if (!t)
        return false;
    key_filter_merge(&t->keys.named, &keys.named);
    if (may_write)
        key_filter_merge(&t->keys.written, &keys.written);
    publish_ticket(c->engine, t);
    return true;
}

void
long_queue_add_patterns(struct cmd *c)
{
    key_filter_add(&c->session->ticket->keys.named, LONG_QUEUE_PATTERNS);
    publish_ticket(c->engine, c->session->ticket);
}

bool
long_queue_has_turn(const struct cmd *c)
{
    const struct engine *e = c->engine;
    for (unsigned slot = 0; slot < e->region->nslots; slot++)
        if (has_live_tickets(e, slot) &&
            has_older_conflict(places_of(e->control, slot), c->session->ticket))
            return false;
    return true;
}

void
long_queue_note_mark(uint64_t position)
{
    key_filter_add(&met, position);
    has_met = true;
}

void
long_queue_note_all_marks(void)
{
    memset(&met, 0xff, sizeof met);
    has_met = true;
}

/* ---- turns for locks ------------------------------------------------------------------------- */

struct session *
long_queue_session(const struct engine *e)
{
    return e->slot < e->control->workers ? (struct session *)(uintptr_t)e->exec.request.now.session
                                         : NULL;
}

/* Does slow work with a number below this one hold one of these shards? */
static bool
is_held_by_slow_work(const struct engine *e, const struct shard_set *shards, uint64_t below)
{
    for (unsigned slot = 0; slot < e->control->workers; slot++) {
        if (!has_live_tickets(e, slot))
            continue;
        const struct holder_sh *h = &piece_of(e->control, slot)->holder;
        uint64_t number = atomic_load(&h->number);
        if (number != 0 && number < below && shards_overlap(&h->shards, shards))
            return true;
    }
    return false;
}

static bool
is_snapshot_older(const struct engine *e, uint64_t own, const struct shard_set *shards)
{
    const struct snapshot_ticket_sh *t = &queue_of(e->control)->snapshot;
    const uint64_t number = atomic_load(&t->number);
    return number < own && shards_overlap(&t->shards, shards) &&
        clock_ns() < atomic_load(&t->until_ns) && !is_held_by_slow_work(e, &t->shards, number);
}

/* A request that still waits for older slow work does not count. It would gain nothing, and one
 * DBSIZE that waits for a long script would stop the slow work on all other keys. */
static bool
has_older_waiter(const struct engine *e, uint64_t own, const struct shard_set *shards)
{
    for (unsigned slot = 0; slot < e->control->workers; slot++) {
        if (!has_live_tickets(e, slot))
            continue;
        const struct place_sh *places = places_of(e->control, slot);
        for (const struct place_sh *p = places; p < places + PLACES; p++) {
            uint64_t number = atomic_load(&p->number);
            if (number != 0 && number < own && shards_overlap(&p->shards, shards) &&
                !is_held_by_slow_work(e, &p->shards, number))
                return true;
        }
    }
    return is_snapshot_older(e, own, shards);
}

bool
long_queue_is_due(const struct engine *e, const struct session *s)
{
    const struct long_ticket *t = s->ticket;
    if (!t || e->exec.busy) /* during a busy script it gets BUSY */
        return true;
    return !is_held_by_slow_work(e, &t->shards, UINT64_MAX) &&
        !(t->slow && has_older_waiter(e, t->number, &t->shards));
}

void
long_queue_note_shards(struct engine *e, const uint16_t *ids, unsigned n)
{
    struct session *s = long_queue_session(e);
    struct long_ticket *t = s ? ticket_of(s) : NULL;
    if (!t)
        return;
    const struct shard_set held = shards_among(e, e->tx.locked, e->tx.nlocked);
    const struct shard_set missed = shards_among(e, ids, n);
    shards_merge(&t->wanted, &held);
    shards_merge(&t->wanted, &missed);
}

/* The ticket of the running request, which is slow. NULL: there is no such request, it has no
 * shards to take turns for, or no private memory. */
static struct long_ticket *
take_slow_ticket(struct engine *e)
{
    struct session *s = long_queue_session(e);
    struct long_ticket *t = s && (s->ticket || e->tx.nlocked > 0) ? take_ticket(e, s) : NULL;
    if (t)
        t->slow = true;
    return t;
}

void
long_queue_hold(struct engine *e)
{
    struct long_ticket *t = e->tx.nlocked > 0 ? take_slow_ticket(e) : NULL;
    if (!t)
        return;
    struct holder_sh *h = &piece_of(e->control, e->slot)->holder;
    h->shards = shards_among(e, e->tx.locked, e->tx.nlocked);
    atomic_store(&h->number, t->number); /* pairs with the load in is_held_by_slow_work */
    t->holds = true;
}

bool
long_queue_take_turn(struct engine *e)
{
    struct long_ticket *t = take_slow_ticket(e);
    if (!t)
        return true;
    /* A script without declared keys takes its shards later; its last try has named them. */
    struct shard_set shards = shards_among(e, e->tx.locked, e->tx.nlocked);
    shards_merge(&shards, &t->shards);
    if (!t->holds && has_older_waiter(e, t->number, &shards)) {
        t->wanted = shards;
        e->tx.want = SHM_WANT_LOCK;
        return false;
    }
    long_queue_hold(e);
    return true;
}

static void
release_shards(const struct engine *e, struct long_ticket *t)
{
    if (t->holds)
        atomic_store(&piece_of(e->control, e->slot)->holder.number, 0);
    t->holds = false;
}

void
long_queue_release(const struct engine *e, const struct session *s)
{
    if (s->ticket)
        release_shards(e, s->ticket);
}

void
long_queue_share(struct engine *e)
{
    const struct session *s = long_queue_session(e);
    if (!s || !s->ticket || s->ticket->number == 0)
        return;
    release_shards(e, s->ticket);
    s->ticket->shards = (struct shard_set){0};
    publish_ticket(e, s->ticket);
}

void
long_queue_expect_slow(struct session *s, bool is_slow)
{
    bool *expected = is_slow ? part_session(s, PART_long_queue)
                             : part_session_peek(s, PART_long_queue);
    if (expected)
        *expected = is_slow;
}

bool
long_queue_is_slow(const struct session *s)
{
    const bool *expected = part_session_peek(s, PART_long_queue);
    return (expected && *expected) || (s->ticket && s->ticket->slow);
}

/* ---- a snapshot's turn ------------------------------------------------------------------------ */

/* With a single step in each turn, a large shard would take hours. So the turn lasts as long as the
 * wait for it has. */
enum long_queue_turn
long_queue_snapshot_turn(const struct engine *e, unsigned shard, int64_t *waits_since_ns)
{
    struct snapshot_ticket_sh *t = &queue_of(e->control)->snapshot;
    struct shard_set shards = shards_among(e, &(uint16_t){(uint16_t)shard}, 1);
    const int64_t now_ns = clock_ns();
    if (shard == LONG_QUEUE_ALL_SHARDS)
        memset(&shards, 0xff, sizeof shards);
    const bool waits = is_held_by_slow_work(e, &shards, UINT64_MAX);
    if (waits && *waits_since_ns == 0) {
        *waits_since_ns = now_ns;
        atomic_store(&t->number, draw_number(e));
    }
    if (*waits_since_ns != 0) {
        const int64_t turn_ns = MAX(now_ns - *waits_since_ns, SNAPSHOT_TURN_MIN_NS);
        atomic_store(&t->until_ns,
            now_ns + (waits ? SNAPSHOT_TURN_MAX_NS : MIN(turn_ns, SNAPSHOT_TURN_MAX_NS)));
        *waits_since_ns = waits ? *waits_since_ns : 0;
    }
    if (now_ns >= atomic_load(&t->until_ns))
        return LONG_QUEUE_NO_TICKET;
    t->shards = shards;
    return waits ? LONG_QUEUE_WAITS : LONG_QUEUE_HAS_TURN;
}

void
long_queue_snapshot_leave(const struct engine *e)
{
    atomic_store(&queue_of(e->control)->snapshot.until_ns, 0);
}

/* ---- the end of a try ------------------------------------------------------------------------ */

struct rerun_past *
long_queue_past(struct session *s)
{
    struct long_ticket *t = ticket_of(s);
    return t ? &t->past : NULL;
}

/* Besides the workers, only the replicator has places. */
static bool
has_places(const struct engine *e)
{
    return e->slot < e->control->workers || e->exec.reads_long;
}

/* Without memory for a ticket, the request tries again without one. */
void
long_queue_wait(struct cmd *c, bool has_marks)
{
    struct engine *e = c->engine;
    /* Long commands may keep a request from its locks, so that it never meets their marks. */
    if ((has_met || has_marks) && has_places(e) && long_queue_join(c, true)) {
        key_filter_merge(&c->session->ticket->keys.named, &met);
        key_filter_merge(&c->session->ticket->keys.written, &met);
        met = (struct key_filter){0};
        has_met = false;
    }
    struct long_ticket *t = c->session->ticket ? take_ticket(e, c->session) : NULL;
    if (!t)
        return;
    /* Only this try's shards: while a request waits for a mark, slow work may have them. */
    t->shards = t->wanted;
    t->waits = true;
    publish_ticket(e, t);
}

static void
withdraw_ticket(const struct engine *e, struct long_ticket *t)
{
    release_shards(e, t);
    if (t->number == 0)
        return;
    if (t->place == NO_PLACE)
        TAILQ_REMOVE(&hidden, t, link);
    else
        pass_place_on(e, t->place);
    *t = (struct long_ticket){.slow = t->slow, .past = t->past};
}

void
long_queue_end_try(struct engine *e, struct session *s, bool comes_again)
{
    struct long_ticket *t = s->ticket;
    if (!comes_again) {
        long_queue_leave(e, s);
        return;
    }
    if (t->waits)
        release_shards(e, t);
    else
        withdraw_ticket(e, t);
    t->waits = false;
    t->wanted = (struct shard_set){0};
}

void
long_queue_leave(struct engine *e, struct session *s)
{
    if (!s->ticket)
        return;
    withdraw_ticket(e, s->ticket);
    free(s->ticket);
    s->ticket = NULL;
}

/* ---- the part -------------------------------------------------------------------------------- */

static void
clear_places(struct places_sh *p)
{
    atomic_store(&p->holder.number, 0);
    for (unsigned i = 0; i < PLACES; i++)
        if (atomic_load(&p->place[i].number) != 0)
            atomic_store(&p->place[i].number, 0);
}

/* The last owner of the slot may have died with tickets. */
static void
inherit_places(struct engine *e)
{
    _Atomic uint8_t *shown = &queue_of(e->control)->shown[e->slot];
    if (atomic_load(shown) != 0)
        clear_places(piece_of(e->control, e->slot));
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
    atomic_store(&queue_of(c)->snapshot.until_ns, 0);
    for (unsigned slot = 0; slot < SHM_SLOTS_MAX; slot++)
        if (atomic_exchange(&queue_of(c)->shown[slot], 0) != 0)
            clear_places(piece_of(c, slot));
}

const struct part part_long_queue = {.name = "long_queue",
    .shared = sizeof(struct long_queue_sh),
    .each = sizeof(struct places_sh),
    .session = sizeof(bool), /* long_queue_expect_slow */
    .start = start_queue,
    .open = open_queue,
    .inherit = inherit_places,
    .session_end = long_queue_leave};
