/* tracking.c - finds the clients of a changed key, and sends them invalidations (see tracking.h).
 */
#include "runtime/clients/tracking.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/decimal.h"
#include "runtime/acl/acl_permit.h"
#include "runtime/clients/clients.h"
#include "runtime/clients/tracking_prefix.h"
#include "runtime/watch/cached.h"
#include "runtime/watch/interest.h"
#include "lib/resp/resp_write.h"
#include "runtime/server/control.h"
#include "runtime/server/mail.h"
#include "runtime/server/part.h"
#include "shm/alloc/shm_epoch.h"

static size_t
memory_of(const struct session *s)
{
    return s->prefixes * TRACKING_PREFIX_BYTES;
}

const struct part part_tracking = {.name = "tracking",
    .session_memory = memory_of,
    .inherit = tracking_inherit,
    .regular = tracking_cron,
    .close = tracking_close,
    .session_reset = tracking_end,
    .session_end = tracking_end};

#define EVICT_STEP 1000u /* keys beyond the limit that one call evicts */
#define FREE_STEP 20000u /* and forgotten ones that it frees */
#define MESSAGES_KEPT_BYTES 65536u

static void
publish_counts(struct engine *e)
{
    const struct tracking *t = e->tracking;
    struct control_slot_sh *own = &e->control->slot[e->slot];
    atomic_store_explicit(&own->tracking_clients, t->clients, memory_order_relaxed);
    atomic_store_explicit(&own->tracked_prefixes, t->prefixes.count, memory_order_relaxed);
    cached_count(e);
}

/* ---- invalidating ---- */

void
tracking_push_frame(struct engine *e, struct session *s, struct buf *frame)
{
    if (buf_failed(frame))
        s->flags |= SESSION_CLOSE_NOW;
    e->hooks.push(e->hooks.arg, s, buf_pending(frame) ? buf_head(frame) : "", buf_pending(frame));
    buf_destroy(frame);
}

void
tracking_push(struct engine *e, struct session *s, const char *keys, size_t len)
{
    struct buf b;
    if (s->redirect) {
        tracking_redirect_push(e, s, keys, len);
        return;
    }
    if (s->resp < 3)
        return; /* in RESP2 it would look like a reply */
    buf_init(&b);
    struct resp_out out = {.buf = &b, .version = 3};
    resp_out_push(&out, 2);
    resp_out_bulk_str(&out, "invalidate");
    if (len > 0)
        resp_out_raw(&out, keys, len);
    else
        resp_out_null(&out);
    tracking_push_frame(e, s, &b);
}

/* If the sender has named no database, this returns one that no ACL rule names. */
static unsigned
database_of(const struct mail_changed *change)
{
    return change->db_plus_1 ? change->db_plus_1 - 1u : SHM_DATABASES_MAX;
}

/* Notifies the key's clients, except a NOLOOP client that changed it itself. Forgets them, and the
 * key too unless a client has read it since. A client without rights to the changed key stays: it
 * has read a key of that name in another database. `change` is NULL if the table is full. */
static void
invalidate_key(struct engine *e, struct cached_key *k, const struct mail_changed *change)
{
    /* EXISTS and STRLEN are tracked too, and need no right to read the value. */
    const struct acl_keys key = {.name = k->key, .len = k->len, .rights = 0};
    uint32_t kept = 0;
    struct buf b;
    buf_init(&b);
    struct resp_out out = {.buf = &b, .version = 3};
    resp_out_array(&out, 1);
    resp_out_bulk(&out, k->key, k->len);
    for (uint32_t i = 0; i < k->n; i++) {
        struct session *s = clients_find(e, k->id[i]);
        if (!s || !(s->flags & SESSION_TRACKING) || (s->flags & SESSION_BCAST))
            continue;
        if (change && !acl_permit_tracked(s, database_of(change), &key)) {
            k->id[kept++] = s->id;
            continue;
        }
        if (change && (s->flags & SESSION_NOLOOP) && s->id == change->client)
            continue;
        if (buf_failed(&b))
            tracking_push(e, s, "", 0);
        else
            tracking_push(e, s, buf_head(&b), buf_pending(&b));
    }
    cached_forget_clients(e, k, kept);
    buf_destroy(&b);
}

static void
handle_change(struct engine *e, const struct mail_changed *head, const char *key, size_t klen)
{
    if (!head->one) {
        tracking_forget_all(e);
        return;
    }
    bool numbered = head->one > 1 && head->slot == e->slot;
    struct cached_key *k = cached_find(e, key, klen);
    if (numbered)
        e->cached->heard = head->one - 1;
    if (k) {
        cached_settle(e, k, numbered ? head->one - 1 : UINT64_MAX);
        invalidate_key(e, k, head);
    }
    tracking_prefix_changed(&e->tracking->prefixes, database_of(head), key, klen, head->client);
}

/* A message of this round; its bytes follow, padded to 8. */
struct noted_change {
    uint64_t len;
    struct mail_changed head;
};

void
tracking_deliver(struct engine *e, const char *bytes, size_t len)
{
    struct buf *b = e->tracking ? &e->tracking->letters : NULL;
    const uint64_t all = len;
    if (!b || !buf_reserve(b, sizeof all + len + 8))
        return;
    buf_append(b, &all, sizeof all);
    buf_append(b, bytes, len);
    b->len = (b->len + 7) / 8 * 8;
}

void
tracking_send_invalidations(struct engine *e)
{
    struct buf *b = e->tracking ? &e->tracking->letters : NULL;
    if (!b || (b->len == 0 && !buf_failed(b)))
        return;
    if (buf_failed(b))
        tracking_forget_all(e); /* nobody knows which keys these were */
    for (size_t at = 0; at < b->len && !buf_failed(b);) {
        const struct noted_change *l = (const struct noted_change *)(const void *)(b->data + at);
        handle_change(e, &l->head, (const char *)(l + 1), l->len - sizeof l->head);
        at += (sizeof l->len + l->len + 7) / 8 * 8;
    }
    buf_clear(b, MESSAGES_KEPT_BYTES);
    publish_counts(e);
}

void
tracking_mail_is_done(struct engine *e)
{
    if (e->tracking)
        e->cached->heard = e->cached->changes;
}

/* ---- everything ------------------------------------------------------------------------------ */

static void
push_all(void *arg, struct hash_table_node *n)
{
    struct session *s = HASH_TABLE_OWNER(n, struct session, by_id);
    if (s->flags & SESSION_TRACKING)
        tracking_push(arg, s, "", 0);
}

void
tracking_forget_all(struct engine *e)
{
    if (!e->tracking)
        return;
    cached_forget_all(e);
    hash_table_each(&e->sessions, push_all, e);
    publish_counts(e);
}

/* ---- sessions -------------------------------------------------------------------------------- */

bool
tracking_open(struct engine *e)
{
    if (!e->tracking && cached_open(e))
        e->tracking = calloc(1, sizeof *e->tracking);
    return e->tracking;
}

bool
tracking_begin(struct engine *e, struct session *s, uint32_t flags)
{
    if (!tracking_open(e))
        return false;
    e->tracking->clients += !(s->flags & SESSION_TRACKING);
    s->flags = (s->flags & ~(uint32_t)TRACKING_FLAGS) | SESSION_TRACKING | flags;
    interest_set(e, &interest_shared(e->control)->tracking, true);
    if (flags & SESSION_BCAST)
        interest_set(e, &interest_shared(e->control)->broadcast, true);
    publish_counts(e);
    return true;
}

void
tracking_end(struct engine *e, struct session *s)
{
    struct tracking *t = e->tracking;
    if (!(s->flags & SESSION_TRACKING))
        return;
    if (s->flags & SESSION_BCAST)
        tracking_prefix_remove_all(&t->prefixes, s);
    s->flags &= ~(uint64_t)TRACKING_FLAGS;
    s->redirect = 0;
    if (t->prefixes.count == 0)
        interest_set(e, &interest_shared(e->control)->broadcast, false);
    if (--t->clients == 0) { /* no client needs the listed keys any more */
        tracking_clear_if_unused(e);
        cached_forget_all(e);
    }
    publish_counts(e);
}

void
tracking_clear_if_unused(struct engine *e)
{
    if (e->tracking->clients == 0 && !e->tracking->redirect.orphans)
        interest_set(e, &interest_shared(e->control)->tracking, false);
}

void
tracking_inherit(struct engine *e)
{
    if (interest_inherit(e) && tracking_open(e))
        e->tracking->redirect.orphans = true;
}

/* ---- a dead worker's clients ----------------------------------------------------------------- */

/* The arguments before the prefixes. */
enum { SAVED_FLAGS = 1, SAVED_REDIRECT, SAVED_SLOT, SAVED_ADDRESS, SAVED_WORDS };

static void
save_prefix(void *arg, const struct resp_arg *text)
{
    resp_out_bulk(arg, text->data, text->len);
}

void
tracking_save(const struct engine *e, const struct session *s, struct resp_out *out)
{
    resp_out_array(out, SAVED_WORDS + (uint64_t)s->prefixes);
    resp_out_bulk_str(out, TRACKING_SAVED);
    resp_out_bulk_int(out, s->flags & TRACKING_FLAGS);
    resp_out_bulk_int(out, (int64_t)s->redirect);
    resp_out_bulk_int(out, s->redirect_to.slot);
    resp_out_bulk_int(out, s->redirect_to.generation);
    if (s->prefixes > 0)
        tracking_prefix_each(&e->tracking->prefixes, s, save_prefix, out);
}

static uint64_t
number_of(const struct resp_arg *word)
{
    int64_t n = 0;
    decimal_read(word->data, word->len, &n);
    return (uint64_t)n;
}

/* CLIENT CACHING NO may have been used up already. Then the next key must be tracked, so this
 * clears the flag. */
static uint32_t
flags_of(const struct resp_arg *word)
{
    uint32_t flags = (uint32_t)number_of(word) & TRACKING_FLAGS & ~(uint32_t)SESSION_TRACKING;
    return flags & SESSION_OPTOUT ? flags & ~(uint32_t)SESSION_CACHING : flags;
}

bool
tracking_resume(struct engine *e, struct session *s, int argc, const struct resp_arg *argv)
{
    bool known = interest_is_tracking(e);
    if (argc < SAVED_WORDS || !tracking_begin(e, s, flags_of(&argv[SAVED_FLAGS])))
        return false;
    s->redirect = number_of(&argv[SAVED_REDIRECT]);
    s->redirect_to = (struct shm_mail_address){
        .slot = (uint16_t)(number_of(&argv[SAVED_SLOT]) % SHM_SLOTS_MAX),
        .generation = (uint32_t)number_of(&argv[SAVED_ADDRESS])};
    if (!known)
        e->tracking->unseen = shm_epoch_raise(e->region);
    for (int w = SAVED_WORDS; w < argc; w++)
        if (!tracking_prefix_add(&e->tracking->prefixes, s, argv[w].data, argv[w].len))
            return false;
    tracking_push(e, s, "", 0);
    return true;
}

/* Until the epoch has passed, other processes may have changed keys without a message. */
static void
invalidate_after_epoch(struct engine *e)
{
    struct tracking *t = e->tracking;
    if (t->unseen == 0 || !shm_epoch_passed(e->region, t->unseen, e->slot))
        return;
    t->unseen = 0;
    tracking_forget_all(e);
}

/* ---- regular work ---------------------------------------------------------------------------- */

/* The limit applies to all workers together; each evicts its own keys. */
static bool
is_over_limit(const struct engine *e)
{
    uint64_t most = (uint64_t)config_number(e, PARAM_TRACKING_TABLE_MAX_KEYS);
    return most > 0 && e->cached->keys.count + e->tracking->elsewhere > most;
}

void
tracking_limit(struct engine *e)
{
    if (!e->tracking || !is_over_limit(e))
        return;
    const struct hash_table *keys = &e->cached->keys;
    for (unsigned i = 0; i < EVICT_STEP && keys->count > 0 && is_over_limit(e); i++) {
        struct hash_table_node *n = hash_table_random(keys, rand_next(&e->exec.random));
        struct cached_key *k = HASH_TABLE_OWNER(n, struct cached_key, node);
        cached_settle(e, k, UINT64_MAX);
        invalidate_key(e, k, NULL);
    }
    publish_counts(e);
}

void
tracking_cron(struct engine *e)
{
    if (!e->tracking)
        return;
    invalidate_after_epoch(e);
    cached_free_forgotten(e, FREE_STEP);
    e->tracking->elsewhere = CONTROL_SUM(e->control, tracked_keys) - e->cached->keys.count;
    tracking_limit(e);
}

void
tracking_close(struct engine *e)
{
    if (!e->tracking)
        return;
    tracking_forget_all(e);
    tracking_prefix_close(&e->tracking->prefixes);
    buf_destroy(&e->tracking->letters);
    buf_destroy(&e->tracking->redirect.waiting);
    free(e->tracking);
    e->tracking = NULL;
}
