/* shm_mail.c - mailboxes (see shm_mail.h for the idea, the order and the deaths).
 *
 * In the ring: a header and the bytes, each message padded to 8. Positions count bytes and never wrap; place p % SHM_MAIL_BYTES.
 * The sender writes between head and tail + SHM_MAIL_BYTES, which nobody reads; the receiver reads between tail and head, which
 * nobody writes.
 *
 * In private memory: what was handed over, one message behind the other: struct draft, its copies, bytes. The copies of what was
 * posted lie apart, once the commit knows them. Long bytes are copied into spans before a lock is taken, once for each receiver.
 *
 * A bundle's bytes are what the ring would hold, with long messages in their places. Copies that went into one are addressed to
 * nobody from then on.
 */
#include "shm/shm_mail.h"

#include <stdlib.h>

#include "lib/base/apart.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/shm_crash.h"
#include "shm/tx/shm_lock.h"
#include "shm/alloc/shm_span.h"
#include "shm/log/shm_spill.h"

struct letter_sh {
    uint32_t length;
    uint16_t kind, from;
    uint64_t spill;
};

#define TAKEN UINT16_MAX /* the kind of a message whose spans are being freed */

struct draft {
    uint32_t length;
    uint16_t kind, copies;
    uint32_t full;
    uint32_t posted; /* 0: its copies follow; else their place in routed + 1 */
};
#define NOT_ROUTED UINT32_MAX

struct copy {
    struct shm_mail_address to;
    shm_off spill;
};

/* A box that the commit puts something in. */
struct receiver {
    unsigned slot;
    uint64_t head, looks; /* where its head is going to be; kinds to look at */
};

/* All that a transaction has for the reader of one slot. */
struct bundle {
    struct shm_mail_address to;
    uint64_t ring, length; /* bytes that it takes one by one in the ring, and together in a bundle */
    uint64_t kinds;
    enum shm_mail_full full; /* SHM_MAIL_LOOK: all of it may become looks */
    shm_off spill;           /* 0: it is no bundle, or found no memory and becomes looks */
};
#define BUNDLE_FROM (SHM_MAIL_BYTES / 2)

struct store {
    shm_off word;
    uint64_t value;
};

#define DRAFTS_KEPT (4u << 20) /* bytes; more would take the memory that the receivers need */

struct shm_outbox {
    char *drafts;
    size_t cap;
    struct copy *routed; /* copies of posted messages */
    size_t nrouted, routed_cap;
    unsigned nreceivers, nstores; /* of the commit under way */
    struct receiver receiver[SHM_SLOTS_MAX];
    struct store store[2 * SHM_SLOTS_MAX];
    struct bundle bundle[SHM_SLOTS_MAX]; /* by slot, of a commit with much mail */
    char *bundled;                       /* where the next copy of the bundle under way goes */
    unsigned bundling;                   /* and its slot */
    uint64_t boxes;                      /* bits: locks that the commit under way needs */
};

static size_t
pad8(size_t n)
{
    return (n + 7) / 8 * 8;
}

static size_t
ring_bytes(size_t length)
{
    return sizeof(struct letter_sh) + (length <= SHM_MAIL_INLINE ? pad8(length) : 0);
}

static struct shm_mailbox_sh *
box_of(const struct shm_region *r, unsigned slot)
{
    xassert(slot < r->nslots);
    return &r->mailboxes[slot];
}

/* Boxes share locks, as there are fewer of these. */
static unsigned
lock_of(const struct shm_region *r, unsigned slot)
{
    return shm_registry_id(r, SHM_REG_MAIL + slot % SHM_MAIL_LOCKS);
}

/* ---- the ring's bytes --------------------------------------------------------------------------------------------- */

static void
ring_write(struct shm_mailbox_sh *box, uint64_t pos, const void *bytes, size_t n)
{
    size_t from = pos % SHM_MAIL_BYTES, first = n < SHM_MAIL_BYTES - from ? n : SHM_MAIL_BYTES - from;
    SHM_POINT();
    memcpy(box->bytes + from, bytes, first);
    memcpy(box->bytes, (const char *)bytes + first, n - first);
}

static void
ring_read(const struct shm_mailbox_sh *box, uint64_t pos, void *out, size_t n)
{
    size_t from = pos % SHM_MAIL_BYTES, first = n < SHM_MAIL_BYTES - from ? n : SHM_MAIL_BYTES - from;
    memcpy(out, box->bytes + from, first);
    memcpy((char *)out + first, box->bytes, n - first);
}

/* ---- handing over --------------------------------------------------------------------------------------------------- */

/* Room behind the drafts; NULL: tx->want. */
static char *
reserve(struct shm_tx *tx, size_t n)
{
    if (!tx->outbox)
        tx->outbox = calloc(1, sizeof *tx->outbox);
    struct shm_outbox *o = tx->outbox;
    if (!o) {
        tx->want = SHM_WANT_HEAP;
        return NULL;
    }
    if (tx->outbox_len + n > o->cap) {
        size_t cap = tx->outbox_len + n > 2 * o->cap ? tx->outbox_len + n : 2 * o->cap;
        char *more = realloc(o->drafts, cap);
        if (!more) {
            tx->want = SHM_WANT_HEAP;
            return NULL;
        }
        o->drafts = more;
        o->cap = cap;
    }
    return o->drafts + tx->outbox_len;
}

void
shm_mail_send(struct shm_tx *tx, const struct shm_mail_address *to, unsigned n, unsigned kind, enum shm_mail_full full,
    const char *bytes, size_t len)
{
    const struct draft d = {.length = (uint32_t)len, .kind = (uint16_t)kind, .copies = (uint16_t)n, .full = full};
    size_t all = sizeof d + n * sizeof(struct copy) + pad8(len);
    xassert(tx->active && kind < SHM_MAIL_KINDS && n <= SHM_SLOTS_MAX && len <= UINT32_MAX);
    xassert(full != SHM_MAIL_LOOK || len <= SHM_MAIL_INLINE);
    char *at = reserve(tx, all);
    if (!at)
        return;
    memcpy(at, &d, sizeof d);
    at += sizeof d;
    for (unsigned i = 0; i < n; i++, at += sizeof(struct copy))
        memcpy(at, &(struct copy){.to = to[i]}, sizeof(struct copy));
    memcpy(at, bytes, len);
    tx->outbox_len += all;
}

char *
shm_mail_post(struct shm_tx *tx, unsigned kind, enum shm_mail_full full, size_t len)
{
    const struct draft d = {.length = (uint32_t)len, .kind = (uint16_t)kind, .full = full, .posted = NOT_ROUTED};
    xassert(tx->active && tx->router && kind < SHM_MAIL_KINDS && len <= UINT32_MAX);
    xassert(full != SHM_MAIL_LOOK || len <= SHM_MAIL_INLINE);
    char *at = reserve(tx, sizeof d + pad8(len));
    if (!at)
        return NULL;
    memcpy(at, &d, sizeof d);
    tx->outbox_len += sizeof d + pad8(len);
    return at + sizeof d;
}

void
shm_mail_rewind(struct shm_tx *tx, size_t mark)
{
    tx->outbox_len = mark;
    if (!tx->outbox)
        return;
    tx->outbox->nrouted = tx->outbox->nreceivers = tx->outbox->nstores = 0;
    tx->outbox->boxes = 0;
    if (mark == 0 && tx->outbox->cap > DRAFTS_KEPT) {
        free(tx->outbox->drafts);
        tx->outbox->drafts = NULL;
        tx->outbox->cap = 0;
    }
}

void
shm_mail_forget(struct shm_tx *tx)
{
    if (tx->outbox) {
        free(tx->outbox->drafts);
        free(tx->outbox->routed);
    }
    free(tx->outbox);
    tx->outbox = NULL;
}

/* ---- the commit ------------------------------------------------------------------------------------------------------- */

/* Calls fn for each copy of each message, until one fails. */
static bool
each_copy(struct shm_tx *tx, bool (*fn)(struct shm_tx *tx, const struct draft *d, struct copy *c, const char *bytes))
{
    const struct shm_outbox *o = tx->outbox;
    for (size_t at = 0; at < tx->outbox_len;) {
        const struct draft *d = (const struct draft *)(const void *)(o->drafts + at);
        struct copy *copies = (struct copy *)(void *)(o->drafts + at + sizeof *d);
        const char *bytes = (const char *)(copies + (d->posted ? 0 : d->copies));
        if (d->posted)
            copies = o->routed + d->posted - 1;
        for (unsigned i = 0; i < d->copies; i++)
            if (!fn(tx, d, &copies[i], bytes))
                return false;
        at = (size_t)(bytes - o->drafts) + pad8(d->length);
    }
    return true;
}

/* Notes who gets a posted message. */
static bool
route(struct shm_tx *tx, struct draft *d)
{
    struct shm_outbox *o = tx->outbox;
    struct shm_mail_address to[SHM_SLOTS_MAX];
    unsigned n = tx->router->route(tx->router->arg, tx, d->kind, (const char *)(d + 1), d->length, to);
    if (n == SHM_MAIL_REFUSED)
        return false;
    if (o->nrouted + n > o->routed_cap) {
        size_t cap = 2 * (o->nrouted + n);
        struct copy *more = realloc(o->routed, cap * sizeof *more);
        if (!more) {
            tx->want = SHM_WANT_HEAP;
            return false;
        }
        o->routed = more;
        o->routed_cap = cap;
    }
    d->copies = (uint16_t)n;
    d->posted = (uint32_t)o->nrouted + 1;
    for (unsigned i = 0; i < n; i++)
        o->routed[o->nrouted++] = (struct copy){.to = to[i]};
    return true;
}

static bool
route_all(struct shm_tx *tx)
{
    size_t next;
    for (size_t at = 0; at < tx->outbox_len; at = next) {
        struct draft *d = (struct draft *)(void *)(tx->outbox->drafts + at);
        next = at + sizeof *d + (d->posted ? 0 : d->copies * sizeof(struct copy)) + pad8(d->length);
        if (d->posted && !route(tx, d))
            return false;
    }
    return true;
}

static bool
is_there(const struct shm_region *r, const struct shm_mail_address *to)
{
    return to->generation != 0 && atomic_load(&box_of(r, to->slot)->reader) == to->generation;
}

/* Before the locks: it may take long. */
static bool
prepare_copy(struct shm_tx *tx, const struct draft *d, struct copy *c, const char *bytes)
{
    tx->outbox->boxes |= 1ull << c->to.slot % SHM_MAIL_LOCKS;
    c->spill = 0;
    if (d->length <= SHM_MAIL_INLINE || !is_there(tx->region, &c->to))
        return true;
    return shm_spill_write(tx, bytes, d->length, (uint16_t)(SHM_MAIL_OWNER + c->to.slot), &c->spill);
}

/* ---- bundles: before the locks too ---- */

static bool
measure(struct shm_tx *tx, const struct draft *d, struct copy *c, const char *bytes)
{
    struct bundle *b = &tx->outbox->bundle[c->to.slot];
    bool known = b->ring > 0 && b->to.generation == c->to.generation;
    (void)bytes;
    if (!known && !is_there(tx->region, &c->to))
        return true;
    if (!known) /* else it counts even if the reader has gone meanwhile: bundle_copy does not ask */
        *b = (struct bundle){.to = c->to, .full = SHM_MAIL_LOOK};
    b->ring += ring_bytes(d->length);
    b->length += sizeof(struct letter_sh) + pad8(d->length);
    b->kinds |= 1ull << d->kind;
    if (d->full > b->full)
        b->full = d->full;
    return true;
}

static bool
bundle_copy(struct shm_tx *tx, const struct draft *d, struct copy *c, const char *bytes)
{
    struct shm_outbox *o = tx->outbox;
    const struct letter_sh letter = {.length = d->length, .kind = d->kind, .from = (uint16_t)tx->slot};
    if (c->to.slot != o->bundling || c->to.generation != o->bundle[o->bundling].to.generation)
        return true;
    memcpy(o->bundled, &letter, sizeof letter);
    memcpy(o->bundled + sizeof letter, bytes, d->length);
    o->bundled += sizeof letter + pad8(d->length);
    c->to.generation = 0;
    return true;
}

/* False: tx->want. */
static bool
make_bundle(struct shm_tx *tx, struct bundle *b)
{
    struct shm_outbox *o = tx->outbox;
    if (b->length > UINT32_MAX) {
        tx->too_long = true;
        tx->want = SHM_WANT_LIMIT;
        return false;
    }
    char *bytes = calloc(1, b->length);
    if (!bytes) {
        tx->want = SHM_WANT_HEAP;
        return false;
    }
    o->bundled = bytes;
    o->bundling = b->to.slot;
    each_copy(tx, bundle_copy);
    xassert(o->bundled == bytes + b->length);
    size_t claims = tx->nclaims;
    bool ok = shm_spill_write(tx, bytes, b->length, (uint16_t)(SHM_MAIL_OWNER + b->to.slot), &b->spill);
    free(bytes);
    if (!ok && b->full == SHM_MAIL_LOOK) { /* who deletes because memory is short needs none for it */
        shm_alloc_release_claims(tx, claims);
        tx->want = SHM_WANT_NOTHING;
        return true;
    }
    return ok;
}

/* Makes one message of what is too much for a box, or nearly. */
static APART bool
bundle_much(struct shm_tx *tx)
{
    struct shm_outbox *o = tx->outbox;
    memset(o->bundle, 0, sizeof o->bundle);
    each_copy(tx, measure);
    for (unsigned slot = 0; slot < tx->region->nslots; slot++)
        if (o->bundle[slot].ring > BUNDLE_FROM && !make_bundle(tx, &o->bundle[slot]))
            return false;
    return true;
}

static struct receiver *
receiver_of(struct shm_tx *tx, unsigned slot)
{
    struct shm_outbox *o = tx->outbox;
    for (unsigned i = 0; i < o->nreceivers; i++)
        if (o->receiver[i].slot == slot)
            return &o->receiver[i];
    struct receiver *it = &o->receiver[o->nreceivers++];
    *it = (struct receiver){.slot = slot, .head = atomic_load_explicit(&box_of(tx->region, slot)->head, memory_order_relaxed)};
    return it;
}

/* ---- under the locks ---- */

/* Writes a message behind what the receiver has. False: its box has no room. */
static bool
put(struct shm_tx *tx, struct receiver *it, const struct letter_sh *letter, const char *bytes)
{
    struct shm_mailbox_sh *box = box_of(tx->region, it->slot);
    uint64_t end = it->head + ring_bytes(letter->length);
    /* pairs with the release store of the tail: what the reader copied is copied */
    if (end - atomic_load_explicit(&box->tail, memory_order_acquire) > SHM_MAIL_BYTES)
        return false;
    ring_write(box, it->head, letter, sizeof *letter);
    if (!letter->spill)
        ring_write(box, it->head + sizeof *letter, bytes, letter->length);
    it->head = end;
    return true;
}

/* What found no room. False: tx->want. */
static bool
look_instead(struct shm_tx *tx, struct receiver *it, enum shm_mail_full full, uint64_t kinds)
{
    if (full != SHM_MAIL_LOOK) {
        tx->want = SHM_WANT_MAIL;
        return false;
    }
    it->looks |= kinds;
    return true;
}

/* The receiver has gone. False: tx->want. */
static bool
give_up(struct shm_tx *tx, enum shm_mail_full full, shm_off spill)
{
    if (full == SHM_MAIL_REACH) {
        tx->want = SHM_WANT_MAIL;
        return false;
    }
    shm_spill_drop(tx, spill);
    return true;
}

static bool
put_copy(struct shm_tx *tx, const struct draft *d, struct copy *c, const char *bytes)
{
    const struct letter_sh letter = {.length = d->length, .kind = d->kind, .from = (uint16_t)tx->slot, .spill = c->spill};
    if (c->to.generation == 0)
        return true; /* it is in a bundle, or there was nobody from the beginning */
    if (!is_there(tx->region, &c->to))
        return give_up(tx, d->full, c->spill);
    struct receiver *it = receiver_of(tx, c->to.slot);
    return put(tx, it, &letter, bytes) || look_instead(tx, it, d->full, 1ull << d->kind);
}

static bool
put_bundle(struct shm_tx *tx, const struct bundle *b)
{
    const struct letter_sh letter = {
        .length = (uint32_t)b->length, .kind = SHM_MAIL_BUNDLE, .from = (uint16_t)tx->slot, .spill = b->spill};
    if (!is_there(tx->region, &b->to))
        return give_up(tx, b->full, b->spill);
    struct receiver *it = receiver_of(tx, b->to.slot);
    if (b->spill && put(tx, it, &letter, NULL))
        return true;
    if (!look_instead(tx, it, b->full, b->kinds))
        return false;
    shm_spill_drop(tx, b->spill);
    return true;
}

static bool
put_bundles(struct shm_tx *tx)
{
    const struct shm_outbox *o = tx->outbox;
    for (unsigned slot = 0; slot < tx->region->nslots; slot++)
        if (o->bundle[slot].ring > BUNDLE_FROM && !put_bundle(tx, &o->bundle[slot]))
            return false;
    return true;
}

/* What makes a receiver see what was put into its box. */
static void
plan_stores(struct shm_tx *tx)
{
    struct shm_outbox *o = tx->outbox;
    for (unsigned i = 0; i < o->nreceivers; i++) {
        const struct receiver *it = &o->receiver[i];
        struct shm_mailbox_sh *box = box_of(tx->region, it->slot);
        o->store[o->nstores++] = (struct store){shm_off_of(tx->region, &box->head), it->head};
        /* the reader may clear bits meanwhile: then it looks once more than it need */
        if (it->looks)
            o->store[o->nstores++] = (struct store){shm_off_of(tx->region, &box->look), atomic_load(&box->look) | it->looks};
    }
}

static void
enter_boxes(struct shm_tx *tx)
{
    uint16_t ids[SHM_MAIL_LOCKS];
    unsigned n = 0;
    for (uint64_t left = tx->outbox->boxes; left != 0; left &= left - 1)
        ids[n++] = (uint16_t)lock_of(tx->region, (unsigned)__builtin_ctzll(left));
    shm_tx_enter(tx, ids, n);
}

APART bool
shm_mail_put(struct shm_tx *tx)
{
    bool much = tx->outbox_len > BUNDLE_FROM; /* a draft is no shorter than its message in a ring */
    if (!route_all(tx) || (much && !bundle_much(tx)) || !each_copy(tx, prepare_copy))
        return false;
    enter_boxes(tx);
    if (tx->want == SHM_WANT_NOTHING && tx->router && tx->router->confirm && !tx->router->confirm(tx->router->arg))
        tx->want = SHM_WANT_LOCK;
    if (tx->want != SHM_WANT_NOTHING || !each_copy(tx, put_copy) || (much && !put_bundles(tx)))
        return false;
    plan_stores(tx);
    return true;
}

bool
shm_mail_store(const struct shm_tx *tx, unsigned i, shm_off *word, uint64_t *value)
{
    const struct shm_outbox *o = tx->outbox;
    if (!o || i >= o->nstores)
        return false;
    *word = o->store[i].word;
    *value = o->store[i].value;
    return true;
}

APART void
shm_mail_wake(struct shm_tx *tx)
{
    const struct shm_outbox *o = tx->outbox;
    struct shm_region *r = tx->region;
    if (o->nreceivers == 0)
        return;
    SHM_RACE_POINT(); /* between the message and the look at the sleeper */
    atomic_thread_fence(memory_order_seq_cst); /* pairs with shm_mail_sleep's */
    for (unsigned i = 0; i < o->nreceivers && r->wake; i++) /* who is told once need not be told again before it wakes */
        if (atomic_load(&r->slots[o->receiver[i].slot].sleeping) && atomic_exchange(&r->slots[o->receiver[i].slot].sleeping, 0))
            r->wake(r->wake_arg, o->receiver[i].slot);
}

/* ---- receiving ---------------------------------------------------------------------------------------------------------- */

static void
set_reader(struct shm_region *r, unsigned slot, uint32_t generation)
{
    unsigned id = lock_of(r, slot);
    shm_lock_take(r, slot, id);
    atomic_store(&box_of(r, slot)->reader, generation);
    SHM_POINT();
    shm_lock_drop(r, id);
}

bool
shm_mail_enter_own(struct shm_tx *tx)
{
    xassert(tx->outbox_len == 0);
    shm_tx_enter(tx, &(uint16_t){(uint16_t)lock_of(tx->region, tx->slot)}, 1);
    return tx->want == SHM_WANT_NOTHING;
}

struct shm_mail_address
shm_mail_address(const struct shm_region *r, unsigned slot)
{
    return (struct shm_mail_address){.slot = (uint16_t)slot, .generation = atomic_load(&box_of(r, slot)->reader)};
}

uint64_t
shm_mail_front(const struct shm_region *r, unsigned slot)
{
    return atomic_load_explicit(&box_of(r, slot)->tail, memory_order_relaxed);
}

uint64_t
shm_mail_end(const struct shm_region *r, unsigned slot)
{
    return atomic_load_explicit(&box_of(r, slot)->head, memory_order_acquire);
}

/* The message at a position; false: the box ends there. */
static bool
next_at(const struct shm_region *r, unsigned slot, uint64_t at, struct shm_letter *letter)
{
    const struct shm_mailbox_sh *box = box_of(r, slot);
    struct letter_sh head;
    /* pairs with the release store of the redo item: what lies before the head is whole */
    uint64_t n = atomic_load_explicit(&box->head, memory_order_acquire) - at;
    if (n == 0)
        return false;
    xassert(n >= sizeof head && n <= SHM_MAIL_BYTES);
    ring_read(box, at, &head, sizeof head);
    xassert(ring_bytes(head.length) <= n);
    *letter = (struct shm_letter){.length = head.length, .kind = head.kind, .from = head.from, .spill = head.spill, .at = at};
    return true;
}

bool
shm_mail_next(const struct shm_region *r, unsigned slot, struct shm_letter *letter)
{
    return next_at(r, slot, shm_mail_front(r, slot), letter);
}

static void
read_at(const struct shm_region *r, unsigned slot, uint64_t at, const struct shm_letter *letter, char *out)
{
    if (letter->spill)
        shm_spill_read(r, letter->spill, letter->length, out);
    else
        ring_read(box_of(r, slot), at + sizeof(struct letter_sh), out, letter->length);
}

void
shm_mail_read(const struct shm_region *r, unsigned slot, const struct shm_letter *letter, char *out)
{
    read_at(r, slot, shm_mail_front(r, slot), letter, out);
}

const char *
shm_mail_unbundle(const char *bundle, size_t len, size_t *at, struct shm_letter *letter)
{
    struct letter_sh head;
    if (*at == len)
        return NULL;
    xassert(len - *at >= sizeof head);
    memcpy(&head, bundle + *at, sizeof head);
    const char *bytes = bundle + *at + sizeof head;
    *at += sizeof head;
    xassert(pad8(head.length) <= len - *at);
    *at += pad8(head.length);
    *letter = (struct shm_letter){.length = head.length, .kind = head.kind, .from = head.from};
    return bytes;
}

/* Frees one of the slot's spans with mail. */
static void
free_span(struct shm_region *r, unsigned slot, uint64_t span)
{
    uint64_t word = atomic_load(&r->span_words[span]);
    xassert(shm_span_word_state(word) == SHM_SPAN_USED && shm_span_word_owner(word) == SHM_MAIL_OWNER + slot);
    shm_span_swap(r, span, word, shm_span_word(shm_span_word_generation(word) + 1, 0, 0, SHM_SPAN_FREE));
}

void
shm_mail_take(struct shm_region *r, unsigned slot, const struct shm_letter *letter)
{
    struct shm_mailbox_sh *box = box_of(r, slot);
    uint64_t next, tail = atomic_load_explicit(&box->tail, memory_order_relaxed);
    if (letter->spill) /* an heir must not follow the chain */
        ring_write(box, tail, &(struct letter_sh){.length = letter->length, .kind = TAKEN, .spill = letter->spill}, sizeof(struct letter_sh));
    for (shm_off at = letter->spill; at; at = next) {
        memcpy(&next, shm_at(r, at), sizeof next);
        free_span(r, slot, shm_span_of(r, at));
    }
    SHM_POINT();
    /* last: whoever closes the box of a dead reader looks for spans only if something is left in it */
    atomic_store_explicit(&box->tail, tail + ring_bytes(letter->length), memory_order_release);
    SHM_POINT();
}

uint64_t
shm_mail_looks(struct shm_region *r, unsigned slot)
{
    return atomic_exchange(&box_of(r, slot)->look, 0);
}

bool
shm_mail_sleep(struct shm_region *r, unsigned slot)
{
    const struct shm_mailbox_sh *box = box_of(r, slot);
    atomic_store(&r->slots[slot].sleeping, 1);
    atomic_thread_fence(memory_order_seq_cst); /* pairs with shm_mail_wake's */
    SHM_RACE_POINT();
    if (atomic_load(&box->head) == atomic_load(&box->tail) && atomic_load(&box->look) == 0)
        return true;
    shm_mail_woken(r, slot);
    return false;
}

void
shm_mail_woken(struct shm_region *r, unsigned slot)
{
    atomic_store_explicit(&r->slots[slot].sleeping, 0, memory_order_relaxed);
}

/* ---- the end of a reader -------------------------------------------------------------------------------------------------- */

/* Frees the spans with mail of one slot (or of all). O(spans). */
static void
sweep(struct shm_region *r, unsigned slot, bool all)
{
    uint64_t end = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT;
    for (uint64_t span = 0; span < end; span++) {
        uint64_t word = atomic_load_explicit(&r->span_words[span], memory_order_relaxed);
        unsigned owner = shm_span_word_owner(word);
        if (shm_span_word_state(word) == SHM_SPAN_USED && (all ? shm_spill_is_mail((uint16_t)owner) : owner == SHM_MAIL_OWNER + slot))
            free_span(r, owner - SHM_MAIL_OWNER, span);
    }
}

/* Nothing comes any more: the lock was passed over, or nobody is there. */
static void
empty(struct shm_region *r, unsigned slot, bool all)
{
    struct shm_mailbox_sh *box = box_of(r, slot);
    if (atomic_load(&box->head) != atomic_load(&box->tail))
        sweep(r, slot, all);
    atomic_store(&box->look, 0);
    SHM_POINT();
    atomic_store(&box->tail, atomic_load(&box->head)); /* last: who dies before it leaves a box to be emptied */
    SHM_POINT();
}

void
shm_mail_open(struct shm_region *r, unsigned slot)
{
    if (atomic_load(&box_of(r, slot)->reader) != 0)
        set_reader(r, slot, 0);
    empty(r, slot, false);
    set_reader(r, slot, atomic_load(&r->slots[slot].generation));
}

void
shm_mail_shut(struct shm_region *r, unsigned slot)
{
    set_reader(r, slot, 0);
}

bool
shm_mail_is_left(const struct shm_region *r, unsigned slot)
{
    const struct shm_mailbox_sh *box = box_of(r, slot);
    /* the reader last: who has opened the box since gets mail, too */
    return atomic_load(&box->head) != atomic_load(&box->tail) && atomic_load(&box->reader) == 0;
}

void
shm_mail_left(
    const struct shm_region *r, unsigned slot, void (*fn)(void *arg, const struct shm_letter *letter, const char *bytes), void *arg)
{
    struct shm_letter letter;
    for (uint64_t at = shm_mail_front(r, slot); next_at(r, slot, at, &letter); at += ring_bytes(letter.length)) {
        char *bytes = letter.kind == TAKEN ? NULL : malloc(pad8(letter.length) + 8);
        if (bytes) {
            read_at(r, slot, at, &letter, bytes);
            fn(arg, &letter, bytes);
        }
        free(bytes);
    }
}

void
shm_mail_amend(struct shm_region *r, unsigned slot, uint64_t at, size_t from, const void *bytes, size_t n)
{
    struct letter_sh head;
    uint64_t front = shm_mail_front(r, slot);
    if ((uint32_t)(at - front) >= shm_mail_end(r, slot) - front)
        return; /* the message has left the box, and others may use its spans */
    ring_read(box_of(r, slot), at, &head, sizeof head);
    if (head.spill)
        memcpy(shm_spill_at(r, head.spill, from), bytes, n);
    else
        ring_write(box_of(r, slot), at + sizeof head + from, bytes, n);
}

void
shm_mail_close(struct shm_region *r, unsigned slot)
{
    set_reader(r, slot, 0);
    empty(r, slot, false);
}

void
shm_mail_shut_all(struct shm_region *r)
{
    for (unsigned slot = 0; slot < r->nslots; slot++)
        atomic_store(&box_of(r, slot)->reader, 0);
}

void
shm_mail_reset(struct shm_region *r)
{
    shm_mail_shut_all(r);
    for (unsigned slot = 0; slot < r->nslots; slot++)
        empty(r, slot, true);
}

/* ---- the check -------------------------------------------------------------------------------------------------------------- */

/* Walks the messages of a box; a reader or sender at work can make it see anything, so nothing is followed unchecked. Calls
 * fn for each; it says whether to go on. False: the walk came to something that is no message. */
static bool
walk(const struct shm_region *r, unsigned slot, bool (*fn)(const struct shm_region *r, const struct letter_sh *l, void *arg), void *arg)
{
    const struct shm_mailbox_sh *box = box_of(r, slot);
    uint64_t tail = atomic_load(&box->tail), left = atomic_load(&box->head) - tail;
    while (left > 0 && left <= SHM_MAIL_BYTES) {
        struct letter_sh l;
        ring_read(box, tail, &l, sizeof l);
        uint64_t n = ring_bytes(l.length);
        if (n > left || (l.spill != 0) != (l.length > SHM_MAIL_INLINE))
            return false;
        if (!fn(r, &l, arg))
            return true;
        tail += n;
        left -= n;
    }
    return left == 0;
}

struct holds {
    uint64_t span;
    bool whole; /* what its reader is done with does not count */
    bool found;
};

static bool
chain_has(const struct shm_region *r, const struct letter_sh *l, void *arg)
{
    struct holds *h = arg;
    uint64_t spans = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT, next;
    shm_off at = h->whole && l->kind == TAKEN ? 0 : l->spill;
    for (uint64_t i = 0; at && i <= l->length / (SHM_SPAN_BYTES - SHM_SPILL_HEADER) && !h->found; i++, at = next) {
        if (at < r->header->off_extents || shm_span_of(r, at) >= spans || shm_span_off(r, shm_span_of(r, at)) != at)
            return true; /* taken meanwhile; or damaged, and then the span has nobody who holds it */
        h->found = shm_span_of(r, at) == h->span;
        memcpy(&next, shm_at(r, at), sizeof next);
    }
    return !h->found;
}

static bool
any(const struct shm_region *r, const struct letter_sh *l, void *arg)
{
    (void)r;
    (void)l;
    (void)arg;
    return true;
}

const char *
shm_mail_check(const struct shm_region *r, unsigned slot)
{
    return walk(r, slot, any, NULL) ? NULL : "its head and tail do not enclose whole messages";
}

bool
shm_mail_holds(const struct shm_region *r, unsigned slot, uint64_t span)
{
    struct holds h = {.span = span};
    walk(r, slot, chain_has, &h);
    return h.found;
}

/* ---- an heir -------------------------------------------------------------------------------------------------------------------- */

/* Frees what is left of a message that the dead reader was freeing: spans of his mail that no other message has. Under MAIL, so nobody puts
 * one in. O(spans). */
static void
free_rest(struct shm_region *r, unsigned slot)
{
    uint64_t end = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT;
    for (uint64_t span = 0; span < end; span++) {
        uint64_t word = atomic_load_explicit(&r->span_words[span], memory_order_relaxed);
        struct holds h = {.span = span, .whole = true};
        if (shm_span_word_state(word) != SHM_SPAN_USED || shm_span_word_owner(word) != SHM_MAIL_OWNER + slot)
            continue;
        walk(r, slot, chain_has, &h);
        if (!h.found)
            free_span(r, slot, span);
    }
}

bool
shm_mail_inherit(struct shm_region *r, unsigned slot)
{
    struct shm_mailbox_sh *box = box_of(r, slot);
    unsigned id = lock_of(r, slot);
    struct shm_letter letter;
    if (atomic_load(&box->reader) == 0)
        return false;
    shm_lock_take(r, slot, id);
    if (shm_mail_next(r, slot, &letter) && letter.kind == TAKEN) {
        free_rest(r, slot);
        SHM_POINT();
        atomic_store_explicit(&box->tail, atomic_load(&box->tail) + ring_bytes(letter.length), memory_order_release);
        SHM_POINT();
    }
    shm_lock_drop(r, id);
    return true;
}
