/* tracking_redirect.c - forwards invalidations between workers (see tracking_redirect.h). */
#include "runtime/clients/tracking_redirect.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/clients/clients.h"
#include "runtime/clients/moving_clients.h"
#include "runtime/clients/tracking.h"
#include "lib/resp/resp_write.h"
#include "runtime/server/control.h"
#include "runtime/server/mail.h"

enum redirect_kind {
    REDIRECT_KEYS,   /* for `target`, tracked by `origin` */
    REDIRECT_HELLO,  /* `target` becomes a target */
    REDIRECT_BROKEN, /* for `origin`: there is no `target` */
    REDIRECT_ORPHAN, /* all targets must forget everything */
    REDIRECT_AGAIN,  /* never sent: REDIRECT_BROKEN, once `target` has finished its move */
};

/* The keys follow. */
struct redirect_message {
    uint32_t what;
    uint32_t len;
    struct shm_mail_address from, to;
    uint64_t origin, target;
};

static size_t
pad8(size_t n)
{
    return (n + 7) / 8 * 8;
}

static void
queue_message(struct engine *e, const struct redirect_message *h, const char *keys)
{
    struct buf *b = &e->tracking->redirect.waiting;
    if (!buf_reserve(b, sizeof *h + pad8(h->len)))
        return;
    buf_append(b, h, sizeof *h);
    buf_append(b, keys, h->len);
    b->len += pad8(h->len) - h->len;
}

/* ---- on the target's worker ---------------------------------------------------------------- */

static void
push_invalidation(struct engine *e, struct session *s, const char *keys, size_t len)
{
    struct buf b;
    buf_init(&b);
    struct resp_out out = {.buf = &b, .version = s->resp};
    if (s->resp < 3 && !session_listens(s))
        return; /* in RESP2 it would look like a reply */
    resp_out_push(&out, s->resp < 3 ? 3 : 2);
    resp_out_bulk_str(&out, s->resp < 3 ? "message" : "invalidate");
    if (s->resp < 3)
        resp_out_bulk_str(&out, "__redis__:invalidate");
    if (len > 0)
        resp_out_raw(&out, keys, len);
    else
        resp_out_null(&out);
    tracking_push_frame(e, s, &b);
}

void
tracking_redirect_forget(struct engine *e, struct session *s)
{
    if (s->flags & SESSION_HEARS)
        push_invalidation(e, s, "", 0);
}

static void
push_all(void *arg, struct hash_table_node *n)
{
    tracking_redirect_forget(arg, HASH_TABLE_OWNER(n, struct session, by_id));
}

void
tracking_redirect_forget_all(struct engine *e)
{
    hash_table_each(&e->sessions, push_all, e);
}

/* ---- on the origin's ------------------------------------------------------------------------- */

/* Where the client is; generation 0: nowhere. */
static struct shm_mail_address
find_worker(struct engine *e, uint64_t client)
{
    struct shm_mail_address found = {0};
    size_t n = 0;
    if (clients_find(e, client))
        return shm_mail_address(e->region, e->slot);
    struct client_view *all = clients_all(e, &n);
    for (size_t i = 0; all && i < n; i++)
        if (all[i].copy.id == client)
            found = shm_mail_address(e->region, all[i].worker);
    free(all);
    return found;
}

static bool
is_between_workers(struct engine *e, uint64_t client)
{
    return find_worker(e, client).generation == 0 && moving_clients_exists(e, client);
}

static void
handle_missing_target(struct engine *e, uint64_t origin, uint64_t target)
{
    struct session *s = clients_find(e, origin);
    struct buf b;
    if (!s || !(s->flags & SESSION_TRACKING) || s->redirect != target)
        return;
    /* If the target has only moved to another worker, it has missed an invalidation. */
    if (!(s->flags & SESSION_REDIRECT_BROKEN) && tracking_redirect_to(e, s, target)) {
        tracking_redirect_push(e, s, "", 0);
        return;
    }
    if (!(s->flags & SESSION_REDIRECT_BROKEN) && moving_clients_exists(e, target)) {
        const struct redirect_message again = {.what = REDIRECT_AGAIN,
            .to = shm_mail_address(e->region, e->slot),
            .origin = origin,
            .target = target};
        queue_message(e, &again, "");
        return;
    }
    s->flags |= SESSION_REDIRECT_BROKEN;
    if (s->resp < 3)
        return;
    buf_init(&b);
    struct resp_out out = {.buf = &b, .version = s->resp};
    resp_out_push(&out, 2);
    resp_out_bulk_str(&out, "tracking-redir-broken");
    resp_out_int(&out, (int64_t)target);
    tracking_push_frame(e, s, &b);
}

/* ---- both ------------------------------------------------------------------------------------ */

/* The empty push saves the flag in the client's record, for a successor. */
static void
mark_as_target(struct engine *e, struct session *s)
{
    s->flags |= SESSION_HEARS;
    e->hooks.push(e->hooks.arg, s, "", 0);
}

/* Runs on the receiving worker. */
static void
handle_message(struct engine *e, const struct redirect_message *h, const char *keys)
{
    struct session *s = clients_find(e, h->target);
    struct redirect_message back = {.what = REDIRECT_BROKEN,
        .from = h->to,
        .to = h->from,
        .origin = h->origin,
        .target = h->target};
    switch ((enum redirect_kind)h->what) {
    case REDIRECT_ORPHAN:
        tracking_redirect_forget_all(e);
        return;
    case REDIRECT_BROKEN:
    case REDIRECT_AGAIN:
        handle_missing_target(e, h->origin, h->target);
        return;
    case REDIRECT_HELLO:
    case REDIRECT_KEYS:
        if (s && !(s->flags & SESSION_HEARS))
            mark_as_target(e, s);
        if (s && h->what == REDIRECT_KEYS)
            push_invalidation(e, s, keys, h->len);
        if (!s && h->what == REDIRECT_KEYS)
            queue_message(e, &back, "");
    }
}

/* False: its worker's mailbox has no room now. */
static bool
send_message(struct engine *e, const struct redirect_message *h)
{
    if (!shm_tx_begin(&e->tx))
        return false;
    e->tx.urgent = true;
    shm_mail_send(
        &e->tx, &h->to, 1, MAIL_HANDED_ON, SHM_MAIL_PARK, (const char *)h, sizeof *h + h->len);
    return shm_tx_commit(&e->tx);
}

/* Tells the targets of the dead owner's clients to forget everything. False: try again later. */
static bool
notify_orphaned_targets(struct engine *e)
{
    const struct redirect_message h = {.what = REDIRECT_ORPHAN};
    struct shm_mail_address to[SHM_SLOTS_MAX];
    unsigned n = 0;
    if (!shm_tx_begin(&e->tx))
        return false;
    for (unsigned slot = 0; slot < e->control->workers; slot++)
        if (slot != e->slot)
            to[n++] = shm_mail_address(e->region, slot);
    e->tx.urgent = true;
    shm_mail_send(&e->tx, to, n, MAIL_HANDED_ON, SHM_MAIL_LOOK, (const char *)&h, sizeof h);
    return shm_tx_commit(&e->tx);
}

/* A message to forward was lost for lack of memory. This closes each client that it may concern, so
 * that the client notices. */
static void
close_if_redirecting(void *arg, struct hash_table_node *n)
{
    struct engine *e = arg;
    struct session *s = HASH_TABLE_OWNER(n, struct session, by_id);
    if (!(s->flags & SESSION_TRACKING) || s->redirect == 0)
        return;
    s->flags |= SESSION_CLOSE_NOW;
    e->hooks.push(e->hooks.arg, s, "", 0);
}

void
tracking_redirect_flush(struct engine *e)
{
    struct tracking_redirect *r = e->tracking ? &e->tracking->redirect : NULL;
    struct buf *b = r ? &r->waiting : NULL;
    if (r && r->orphans && notify_orphaned_targets(e)) {
        r->orphans = false;
        tracking_clear_if_unused(e);
    }
    if (b && buf_failed(b)) {
        buf_clear(b, 0);
        hash_table_each(&e->sessions, close_if_redirecting, e);
    }
    while (b && buf_pending(b) > 0) {
        struct buf now = *b; /* handling a message may queue more */
        size_t at = now.off;
        buf_init(b);
        for (const struct redirect_message *h; at < now.len; at += sizeof *h + pad8(h->len)) {
            h = (const struct redirect_message *)(const void *)(now.data + at);
            uint32_t alive = shm_mail_address(e->region, h->to.slot).generation;
            if (h->what == REDIRECT_AGAIN && is_between_workers(e, h->target))
                break;
            if (h->to.slot == e->slot)
                handle_message(e, h, (const char *)(h + 1));
            else if (alive != h->to.generation && h->what == REDIRECT_KEYS)
                handle_missing_target(e, h->origin, h->target);
            else if (alive == h->to.generation && !send_message(e, h))
                break;
        }
        bool stuck = at < now.len;
        buf_consume(&now, at - now.off);
        if (stuck) { /* these stay before the messages queued meanwhile */
            buf_append(&now, buf_pending(b) ? buf_head(b) : "", buf_pending(b));
            buf_destroy(b);
            *b = now;
            return;
        }
        buf_destroy(&now);
    }
}

void
tracking_redirect_deliver(struct engine *e, const char *bytes, size_t len)
{
    const struct redirect_message *h = (const struct redirect_message *)(const void *)bytes;
    xassert(len == sizeof *h + h->len);
    if (tracking_open(e))
        handle_message(e, h, (const char *)(h + 1));
}

void
tracking_redirect_push(struct engine *e, const struct session *s, const char *keys, size_t len)
{
    const struct redirect_message h = {.what = REDIRECT_KEYS,
        .len = (uint32_t)len,
        .from = shm_mail_address(e->region, e->slot),
        .to = s->redirect_to,
        .origin = s->id,
        .target = s->redirect};
    queue_message(e, &h, keys);
}

bool
tracking_redirect_to(struct engine *e, struct session *s, uint64_t client)
{
    const struct shm_mail_address to = find_worker(e, client);
    if (to.generation == 0)
        return false;
    const struct redirect_message hello = {.what = REDIRECT_HELLO,
        .from = shm_mail_address(e->region, e->slot),
        .to = to,
        .origin = s->id,
        .target = client};
    s->redirect = client;
    s->redirect_to = to;
    queue_message(e, &hello, "");
    return true;
}
