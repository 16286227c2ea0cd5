/* tls13.c - handles TLS 1.3 records, and saves their keys and positions (see tls13.h). */
#include "worker/tls13.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <stdlib.h>

#include "lib/base/xassert.h"
#include "runtime/connections/conn_table.h"
#include "shm/shm_crash.h"
#include "worker/transit.h"

/* ---- what the table says --------------------------------------------------------------------- */

/* One store publishes the direction's position and keys. */
static void
save_direction(_Atomic uint32_t *which, struct conn_tls_way_sh way[2], const struct tls_keys *keys,
    uint32_t text, uint32_t bytes)
{
    uint32_t next = ~atomic_load_explicit(which, memory_order_relaxed) & 1;
    way[next] = (struct conn_tls_way_sh){.keys = *keys, .text = text, .bytes = bytes};
    SHM_POINT();
    atomic_store_explicit(which, next, memory_order_release);
    SHM_POINT();
}

static const struct conn_tls_way_sh *
way_in(const struct conn_tls_sh *s)
{
    return &s->way_in[atomic_load(&s->in) & 1];
}

static const struct conn_tls_way_sh *
way_out(const struct conn_tls_sh *s)
{
    return &s->way_out[atomic_load(&s->out) & 1];
}

/* Notes which shared buffer holds the encrypted replies. */
static void
note_sealed_buffer(struct conn *c)
{
    const struct tls_conn *t = c->tls;
    uint32_t first = t->made - (uint32_t)t->sealed.len;
    atomic_store_explicit(&t->shared->sealed,
        shared_buffers_word(&c->worker->pieces, &t->sealed, first), memory_order_release);
}

void
tls13_input(struct conn *c)
{
    const struct tls_conn *t = c->tls;
    uint32_t first = t->read - (uint32_t)t->came.len;
    if (t->shared)
        atomic_store_explicit(&t->shared->came,
            shared_buffers_word(&c->worker->pieces, &t->came, first), memory_order_release);
}

/* ---- beginning ------------------------------------------------------------------------------- */

void
tls13_take(struct conn *c)
{
    struct tls_conn *t = c->tls;
    const struct buf *b = &t->sealed;
    size_t n = b->len > t->mark ? b->len - t->mark : 0;
    if (!tls_records_take(&t->records, t->ssl, n > 0 ? b->data + t->mark : "", n))
        return;
    /* Counts as a clean close. */
    SSL_set_shutdown(t->ssl, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
    SSL_free(t->ssl);
    t->ssl = NULL;
}

bool
tls13_share(struct conn *c)
{
    struct tls_conn *t = c->tls;
    struct conn_tls_sh *s = conn_table_tls(c->session.fd);
    if (!s)
        return false;
    atomic_store_explicit(&s->suite, 0, memory_order_release);
    if (!t->up || t->ssl)
        return false;
    t->shared = s;
    tls13_input(c);
    note_sealed_buffer(c);
    save_direction(
        &s->in, s->way_in, &t->records.in.keys, c->came, t->read - (uint32_t)buf_pending(&t->came));
    save_direction(&s->out, s->way_out, &t->records.out.keys, c->went, t->made);
    atomic_store_explicit(&s->suite, tls_records_suite(&t->records), memory_order_release);
    return true;
}

bool
tls13_resume(struct conn *c)
{
    struct conn_tls_sh *s = conn_table_tls(c->session.fd);
    struct shared_buffers *p = &c->worker->pieces;
    struct tls_conn *t = s ? calloc(1, sizeof *t) : NULL;
    struct tls13_need need[2];
    if (!t)
        return false;
    c->tls = t;
    t->shared = s;
    t->heard = t->up = true;
    t->read = s->read;
    t->made = way_out(s)->bytes;
    t->records.in.keys = way_in(s)->keys;
    t->records.out.keys = way_out(s)->keys;
    tls13_needs(c->session.fd, need);
    t->broken = !tls_records_begin(&t->records, atomic_load(&s->suite)) ||
        (need[0].from != need[0].to &&
            !transit_find(p, c->session.fd, CONN_TRANSIT_RECORDS, need[0].word, need[0].from,
                need[0].to, &t->came)) ||
        (need[1].from != need[1].to &&
            !shared_buffers_find(p, need[1].word, need[1].from, need[1].to, &t->sealed));
    if (!t->broken)
        tls13_input(c);
    return !t->broken;
}

bool
tls13_pack(struct conn *c)
{
    const struct tls_conn *t = c->tls;
    uint32_t n = (uint32_t)buf_pending(&t->came);
    if (n == 0)
        return true;
    if (!transit_put(c->session.fd, CONN_TRANSIT_RECORDS, buf_head(&t->came), n))
        return false;
    atomic_store_explicit(&t->shared->came, transit_word(t->read - n), memory_order_release);
    SHM_POINT();
    return true;
}

/* ---- in -------------------------------------------------------------------------------------- */

/* Copies a partial record to the front, to make room for the next read. The old copy stays intact
 * until that read, because a successor may use it. */
static void
keep_partial_record(struct conn *c)
{
    struct buf *came = &c->tls->came;
    if (buf_pending(came) == 0)
        rooms_give(&c->worker->rooms, came);
    else
        buf_compact(came);
}

ssize_t
tls13_open(struct conn *c)
{
    struct tls_conn *t = c->tls;
    struct buf *came = &t->came;
    char *to = c->in.data + c->in.len;
    size_t have = 0, before = buf_pending(came);
    enum tls_opened how = TLS_OPENED_MORE;
    while (buf_pending(came) > 0) {
        size_t len, used;
        how = tls_records_open(
            &t->records, buf_head(came), buf_pending(came), to + have, &len, &used);
        if (how != TLS_OPENED)
            break;
        have += len;
        buf_consume(came, used);
    }
    if (t->shared && buf_pending(came) < before)
        save_direction(&t->shared->in, t->shared->way_in, &t->records.in.keys,
            c->came + (uint32_t)have, t->read - (uint32_t)buf_pending(came));
    t->ended |= how == TLS_OPENED_END || how == TLS_OPENED_BAD;
    keep_partial_record(c);
    if (have > 0)
        return (ssize_t)have;
    if (how == TLS_OPENED_BAD)
        return -EPROTO;
    /* Requests that the client sent before it closed are answered first (tls_is_over). */
    bool over = t->ended && buf_pending(&c->in) == 0 && conn_unsent(c) == 0;
    return over ? 0 : -EAGAIN;
}

/* ---- out ------------------------------------------------------------------------------------- */

bool
tls13_seal(struct conn *c, size_t n)
{
    struct tls_conn *t = c->tls;
    if (!tls_records_seal(&t->records, buf_head(&c->out), n, &t->sealed))
        return false;
    t->made += (uint32_t)t->sealed.len;
    if (t->shared) {
        note_sealed_buffer(c);
        save_direction(&t->shared->out, t->shared->way_out, &t->records.out.keys,
            c->went + (uint32_t)n, t->made);
    }
    return true;
}

/* ---- for a successor ------------------------------------------------------------------------- */

bool
tls13_count(int fd, uint32_t *read, uint32_t *sent)
{
    struct conn_tls_sh *s = conn_table_tls(fd);
    if (!s || atomic_load(&s->suite) == 0)
        return false;
    s->read = *read;
    s->sent = *sent;
    *read = way_in(s)->text;
    *sent = way_out(s)->text;
    return true;
}

void
tls13_needs(int fd, struct tls13_need need[2])
{
    const struct conn_tls_sh *s = conn_table_tls(fd);
    xassert(s);
    need[0] = (struct tls13_need){atomic_load(&s->came), way_in(s)->bytes, s->read};
    need[1] = (struct tls13_need){atomic_load(&s->sealed), s->sent, way_out(s)->bytes};
}
