/* tracking_redirect.c - what one client hears for another (see tracking_redirect.h). */
#include "runtime/clients/tracking_redirect.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/clients/clients.h"
#include "runtime/clients/moving.h"
#include "runtime/clients/tracking.h"
#include "lib/resp/resp_write.h"
#include "runtime/server/control.h"
#include "runtime/server/mail.h"

enum handed_what {
    HANDED_KEYS,   /* for `target`, tracked by `origin` */
    HANDED_HELLO,  /* `target` will hear for others */
    HANDED_BROKEN, /* for `origin`: there is no `target` */
    HANDED_ORPHAN, /* for all that heard for others: everything */
    HANDED_AGAIN,  /* never sent: HANDED_BROKEN, once `target` is no longer between two workers */
};

/* The keys follow. */
struct handed {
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
wait(struct engine *e, const struct handed *h, const char *keys)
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
push(struct engine *e, struct session *s, const char *keys, size_t len)
{
    struct buf b;
    buf_init(&b);
    struct resp_out out = {.buf = &b, .version = s->resp};
    if (s->resp < 3 && !session_listens(s))
        return; /* it could not tell this from a reply */
    resp_out_push(&out, s->resp < 3 ? 3 : 2);
    resp_out_bulk_str(&out, s->resp < 3 ? "message" : "invalidate");
    if (s->resp < 3)
        resp_out_bulk_str(&out, "__redis__:invalidate");
    if (len > 0)
        resp_out_raw(&out, keys, len);
    else
        resp_out_null(&out);
    e->hooks.push(e->hooks.arg, s, buf_head(&b), buf_pending(&b));
    buf_destroy(&b);
}

void
tracking_redirect_forget(struct engine *e, struct session *s)
{
    if (s->flags & SESSION_HEARS)
        push(e, s, "", 0);
}

static void
push_all(void *arg, struct hashed_node *n)
{
    tracking_redirect_forget(arg, HASHED_OWNER(n, struct session, by_id));
}

void
tracking_redirect_forget_all(struct engine *e)
{
    hashed_each(&e->sessions, push_all, e);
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
    return find_worker(e, client).generation == 0 && moving_exists(e, client);
}

static void
tell_broken(struct engine *e, uint64_t origin, uint64_t target)
{
    struct session *s = clients_find(e, origin);
    struct buf b;
    if (!s || !(s->flags & SESSION_TRACKING) || s->redirect != target)
        return;
    /* did it go to another worker? Then it has missed something */
    if (!(s->flags & SESSION_REDIRECT_BROKEN) && tracking_redirect_to(e, s, target)) {
        tracking_redirect_push(e, s, "", 0);
        return;
    }
    if (!(s->flags & SESSION_REDIRECT_BROKEN) && moving_exists(e, target)) {
        const struct handed again = {.what = HANDED_AGAIN,
            .to = shm_mail_address(e->region, e->slot),
            .origin = origin,
            .target = target};
        wait(e, &again, "");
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
    e->hooks.push(e->hooks.arg, s, buf_head(&b), buf_pending(&b));
    buf_destroy(&b);
}

/* ---- both ---------------------------------------------------------------------------------------- */

/* Its record is to say so, for a successor. */
static void
begin_to_hear(struct engine *e, struct session *s)
{
    s->flags |= SESSION_HEARS;
    e->hooks.push(e->hooks.arg, s, "", 0);
}

/* Done on the worker that it is for. */
static void
take(struct engine *e, const struct handed *h, const char *keys)
{
    struct session *s = clients_find(e, h->target);
    struct handed back = {.what = HANDED_BROKEN,
        .from = h->to,
        .to = h->from,
        .origin = h->origin,
        .target = h->target};
    switch ((enum handed_what)h->what) {
    case HANDED_ORPHAN:
        tracking_redirect_forget_all(e);
        return;
    case HANDED_BROKEN:
    case HANDED_AGAIN:
        tell_broken(e, h->origin, h->target);
        return;
    case HANDED_HELLO:
    case HANDED_KEYS:
        if (s && !(s->flags & SESSION_HEARS))
            begin_to_hear(e, s);
        if (s && h->what == HANDED_KEYS)
            push(e, s, keys, h->len);
        if (!s && h->what == HANDED_KEYS)
            wait(e, &back, "");
    }
}

/* False: its worker's mailbox has no room now. */
static bool
send(struct engine *e, const struct handed *h)
{
    if (!shm_tx_begin(&e->tx))
        return false;
    e->tx.urgent = true;
    shm_mail_send(
        &e->tx, &h->to, 1, MAIL_HANDED_ON, SHM_MAIL_PARK, (const char *)h, sizeof *h + h->len);
    return shm_tx_commit(&e->tx);
}

/* Whoever heard for clients of this slot's dead owner is to forget everything. False: not yet. */
static bool
tell_orphans(struct engine *e)
{
    const struct handed h = {.what = HANDED_ORPHAN};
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

/* Something to be handed on was lost for want of memory: whoever it may have been for is closed, and so
 * knows. */
static void
close_one(void *arg, struct hashed_node *n)
{
    struct engine *e = arg;
    struct session *s = HASHED_OWNER(n, struct session, by_id);
    if (!(s->flags & SESSION_TRACKING) || s->redirect == 0)
        return;
    s->flags |= SESSION_CLOSE_NOW;
    e->hooks.push(e->hooks.arg, s, "", 0);
}

void
tracking_redirect_go(struct engine *e)
{
    struct tracking_redirect *r = e->tracking ? &e->tracking->redirect : NULL;
    struct buf *b = r ? &r->waiting : NULL;
    if (r && r->orphans && tell_orphans(e)) {
        r->orphans = false;
        tracking_rest(e);
    }
    if (b && buf_failed(b)) {
        buf_clear(b, 0);
        hashed_each(&e->sessions, close_one, e);
    }
    while (b && buf_pending(b) > 0) {
        struct buf now = *b; /* what is done may add something */
        size_t at = now.off;
        buf_init(b);
        for (const struct handed *h; at < now.len; at += sizeof *h + pad8(h->len)) {
            h = (const struct handed *)(const void *)(now.data + at);
            uint32_t alive = shm_mail_address(e->region, h->to.slot).generation;
            if (h->what == HANDED_AGAIN && is_between_workers(e, h->target))
                break;
            if (h->to.slot == e->slot)
                take(e, h, (const char *)(h + 1));
            else if (alive != h->to.generation && h->what == HANDED_KEYS)
                tell_broken(e, h->origin, h->target);
            else if (alive == h->to.generation && !send(e, h))
                break;
        }
        bool stuck = at < now.len;
        buf_consume(&now, at - now.off);
        if (stuck) { /* in front of what came meanwhile */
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
    const struct handed *h = (const struct handed *)(const void *)bytes;
    xassert(len == sizeof *h + h->len);
    if (tracking_open(e))
        take(e, h, (const char *)(h + 1));
}

void
tracking_redirect_push(struct engine *e, const struct session *s, const char *keys, size_t len)
{
    const struct handed h = {.what = HANDED_KEYS,
        .len = (uint32_t)len,
        .from = shm_mail_address(e->region, e->slot),
        .to = s->redirect_to,
        .origin = s->id,
        .target = s->redirect};
    wait(e, &h, keys);
}

bool
tracking_redirect_to(struct engine *e, struct session *s, uint64_t client)
{
    const struct shm_mail_address to = find_worker(e, client);
    if (to.generation == 0)
        return false;
    const struct handed hello = {.what = HANDED_HELLO,
        .from = shm_mail_address(e->region, e->slot),
        .to = to,
        .origin = s->id,
        .target = client};
    s->redirect = client;
    s->redirect_to = to;
    wait(e, &hello, "");
    return true;
}
