/* tls.c - connects OpenSSL to a connection's buffers (see tls.h).
 *
 * A BIO of our own gives OpenSSL the bytes that were read, and takes those to be sent. In the
 * handshake OpenSSL does not read ahead, so the later records stay whole for tls13.c. Afterwards
 * each read is decrypted completely, so no plain text waits inside OpenSSL.
 *
 * When the master has changed the vault, the next handshake renews the context. Existing
 * connections keep theirs.
 */
#include "worker/tls.h"

#include <errno.h>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/rand.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/tls/tls_vault.h"
#include "lib/base/xassert.h"
#include "runtime/memory/reserve.h"
#include "worker/disconnect.h"
#include "worker/tls13.h"
#include "worker/tls_login.h"

#define SEAL_BYTES (256u << 10) /* encrypted at once: as much as a socket takes */
#define TURN_STEPS 2u           /* of handshakes in one turn: each may take a millisecond */
#define HANDSHAKE_S 60.0        /* a client that begins thousands at once is slow in each */
#define SILENCE_S 5.0           /* in a handshake, while memory is tight */
#define OPENSSL_BYTES 20480     /* that it holds for a silent connection: 15,000 to 25,000 */
#define CIPHER_BYTES 2560       /* the same of the two ciphers of TLS 1.3: 1,200 to 2,600 */
#define READ_BYTES (32u << 10)
#define READ_MAX (256u << 10) /* if that much is known to follow */
#define RECORD_HANDSHAKE 22   /* the first byte of a TLS client */

struct tls {
    struct tls_vault *vault;  /* the master's */
    struct tls_vault copy;    /* its ticket keys; the material only while a context is made */
    uint64_t seen, materials; /* the copy's sequence; the context's material */
    SSL_CTX *context;
    BIO_METHOD *wire;
    unsigned steps; /* of handshakes, in this turn */
};

static struct tls *
tls_of(const struct conn *c)
{
    return c->worker->tls;
}

/* ---- the worker's context -------------------------------------------------------------------- */

/* A ticket is written with the newest key, and read with that of its name. */
static int
on_ticket(SSL *ssl, unsigned char name[16], unsigned char *iv, EVP_CIPHER_CTX *cipher,
    EVP_MAC_CTX *mac, int writes)
{
    const struct tls *t = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));
    const struct tls_ticket_key *k = t->copy.ticket;
    unsigned i = 0;
    while (!writes && i < t->copy.tickets && memcmp(k[i].name, name, sizeof k[i].name) != 0)
        i++;
    if (i >= t->copy.tickets)
        return 0;
    if (writes) {
        memcpy(name, k[i].name, sizeof k[i].name);
        if (RAND_bytes(iv, EVP_CIPHER_get_iv_length(EVP_aes_256_cbc())) != 1)
            return -1;
    }
    OSSL_PARAM with[] = {OSSL_PARAM_construct_octet_string(
                             OSSL_MAC_PARAM_KEY, (void *)(uintptr_t)k[i].mac, sizeof k[i].mac),
        OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, (char[]){"sha256"}, 0),
        OSSL_PARAM_construct_end()};
    if (EVP_MAC_CTX_set_params(mac, with) != 1 ||
        EVP_CipherInit_ex(cipher, EVP_aes_256_cbc(), NULL, k[i].cipher, iv, writes) != 1)
        return -1;
    /* 2: the client gets a new one; of TLS 1.3 it should use each only once */
    return !writes && (i > 0 || SSL_version(ssl) >= TLS1_3_VERSION) ? 2 : 1;
}

/* OpenSSL reports each secret of a handshake here. */
static void
on_secret(const SSL *ssl, const char *line)
{
    struct tls_conn *t = BIO_get_data(SSL_get_rbio(ssl));
    tls_records_note_secret(&t->records, line);
}

/* Makes a context of the copy. Without memory for it the one before stays. */
static bool
renew_context(struct tls *t)
{
    struct tls_fault fault;
    SSL_CTX *next = tls_context_make(&t->copy.material, &fault);
    if (!next)
        return false;
    SSL_CTX_set_app_data(next, t);
    SSL_CTX_set_tlsext_ticket_key_evp_cb(next, on_ticket);
    SSL_CTX_set_keylog_callback(next, on_secret);
    SSL_CTX_free(t->context);
    t->context = next;
    t->materials = t->copy.materials;
    return true;
}

/* Copies what is new in the vault. False: the master is changing it; the next connection tries
 * again. */
static bool
refresh_from_vault(struct tls *t)
{
    uint64_t sequence = tls_vault_copy(t->vault, &t->copy);
    if (sequence == 0)
        return false;
    if (t->copy.materials == t->materials || renew_context(t))
        t->seen = sequence;
    OPENSSL_cleanse(&t->copy.material, tls_material_bytes(&t->copy.material));
    return true;
}

/* ---- between OpenSSL and the buffers --------------------------------------------------------- */

static int
wire_read(BIO *b, char *to, int room)
{
    struct tls_conn *t = BIO_get_data(b);
    size_t n = buf_pending(&t->came) < (size_t)room ? buf_pending(&t->came) : (size_t)room;
    BIO_clear_retry_flags(b);
    if (n == 0) {
        BIO_set_retry_read(b);
        return -1;
    }
    memcpy(to, buf_head(&t->came), n);
    buf_consume(&t->came, n);
    t->mark = t->sealed.len;
    return (int)n;
}

static int
wire_write(BIO *b, const char *bytes, int n)
{
    struct tls_conn *t = BIO_get_data(b);
    BIO_clear_retry_flags(b);
    buf_append(&t->sealed, bytes, (size_t)n);
    t->made += (uint32_t)n;
    return buf_failed(&t->sealed) ? -1 : n;
}

static long
wire_control(BIO *b, int what, long number, void *arg)
{
    (void)b;
    (void)number;
    (void)arg;
    return what == BIO_CTRL_FLUSH;
}

bool
tls_start(struct worker *w)
{
    if (!w->heritage->tls)
        return true;
    struct tls *t = calloc(1, sizeof *t);
    if (!t)
        return false;
    w->tls = t;
    w->engine.tls = t->vault = w->heritage->tls;
    tls_vault_protect(t->vault);
    t->wire = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "batch");
    if (!t->wire)
        return false;
    BIO_meth_set_read(t->wire, wire_read);
    BIO_meth_set_write(t->wire, wire_write);
    BIO_meth_set_ctrl(t->wire, wire_control);
    while (!refresh_from_vault(t))
        tls_vault_yield();
    return t->context || t->copy.materials == 0; /* without a tls-port there is no material */
}

void
tls_turn(struct worker *w)
{
    if (w->tls)
        w->tls->steps = 0;
}

/* ---- a connection's life --------------------------------------------------------------------- */

/* Gives the connection an SSL of the newest settings, unless it has one. False: no memory. */
static bool
renew_ssl(struct tls *t, struct tls_conn *own)
{
    if (tls_vault_is_newer(t->vault, t->seen))
        refresh_from_vault(t);
    if (own->ssl && SSL_get_SSL_CTX(own->ssl) == t->context)
        return true;
    SSL *ssl = SSL_new(t->context);
    BIO *b = ssl ? BIO_new(t->wire) : NULL;
    if (!b) {
        SSL_free(ssl);
        return false;
    }
    BIO_set_data(b, own);
    BIO_set_init(b, 1);
    SSL_set_bio(ssl, b, b);
    SSL_set_accept_state(ssl);
    SSL_set_read_ahead(ssl, 0);
    SSL_free(own->ssl);
    own->ssl = ssl;
    return true;
}

bool
tls_begin(struct conn *c, bool resumes)
{
    if (resumes)
        return tls13_resume(c);
    struct tls_conn *own = calloc(1, sizeof *own);
    if (!own || !renew_ssl(tls_of(c), own)) {
        free(own);
        return false;
    }
    c->tls = own;
    return true;
}

static void
free_tls_state(struct conn *c)
{
    struct tls_conn *t = c->tls;
    tls_records_end(&t->records);
    buf_destroy(&t->came);
    buf_destroy(&t->sealed);
    free(t);
    c->tls = NULL;
}

bool
tls_leave(struct conn *c, SSL **ssl, struct tls_socket **own)
{
    struct tls_conn *t = c->tls;
    size_t n = buf_pending(&t->came);
    if (!t->up || t->broken || t->ended || buf_pending(&t->sealed) > 0)
        return false;
    *ssl = t->ssl;
    *own = t->ssl ? NULL
                  : tls_socket_make(c->session.fd, &t->records, n ? buf_head(&t->came) : "", n);
    if (!*ssl && !*own)
        return false;
    conn_table_wipe(c->session.fd);
    free_tls_state(c);
    return true;
}

bool
tls_rests(const struct conn *c)
{
    return tls_unopened(c) == 0 && !c->tls->ended;
}

void
tls_move(struct conn *c)
{
    struct tls_conn *t = c->tls;
    if (!t)
        return;
    if (t->shared) {
        t->shared->read = t->read;
        t->shared->sent = t->made;
    }
    free_tls_state(c);
}

/* No successor may encrypt anything else under this record's sequence number. */
static void
write_close_notify(struct conn *c)
{
    struct tls_conn *t = c->tls;
    if (t->ssl) {
        SSL_shutdown(t->ssl);
        return;
    }
    conn_table_wipe(c->session.fd);
    tls_records_seal_alert(&t->records, &t->sealed);
}

void
tls_end(struct conn *c)
{
    struct tls_conn *t = c->tls;
    if (!t)
        return;
    if (t->up && !t->broken && buf_pending(&t->sealed) == 0)
        write_close_notify(c);
    if (buf_pending(&t->sealed) > 0) {
        ssize_t n = send(c->session.fd, buf_head(&t->sealed), buf_pending(&t->sealed),
            MSG_NOSIGNAL | MSG_DONTWAIT);
        (void)n;
    }
    ERR_clear_error();
    SSL_free(t->ssl);
    free_tls_state(c);
}

/* ---- in -------------------------------------------------------------------------------------- */

bool
tls_is_in_handshake(const struct conn *c)
{
    return c->tls->heard && !c->tls->up;
}

bool
tls_is_up(const struct conn *c)
{
    return c->tls->up;
}

bool
tls_waits_turn(const struct conn *c)
{
    return !c->tls->up && tls_of(c)->steps++ >= TURN_STEPS;
}

/* The log distinguishes a client that sends plain text from one whose handshake fails. */
static bool
speaks_tls(struct conn *c)
{
    struct tls_conn *t = c->tls;
    if (t->heard || buf_head(&t->came)[0] == RECORD_HANDSHAKE) {
        t->heard = true;
        return true;
    }
    t->broken = true;
    disconnect_tls(c, "the client sent plain text to the TLS port");
    return false;
}

/* OpenSSL gives no more bytes. Returns what a read would. */
static ssize_t
read_result_of_error(struct conn *c, int result)
{
    struct tls_conn *t = c->tls;
    switch (SSL_get_error(t->ssl, result)) {
    case SSL_ERROR_WANT_READ:
        return -EAGAIN;
    case SSL_ERROR_ZERO_RETURN:
        t->ended = true;
        return 0;
    }
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    t->broken = true;
    if (!t->up)
        disconnect_tls(c, reason ? reason : "the handshake failed");
    return -EPROTO;
}

char *
tls_input(struct conn *c, size_t *room)
{
    struct buf *came = &c->tls->came;
    *room = c->parser.wanted < READ_MAX ? c->parser.wanted : READ_MAX;
    *room = *room > READ_BYTES ? *room : READ_BYTES;
    if (came->cap == 0)
        rooms_take(&c->worker->rooms, came);
    if (!buf_reserve(came, *room))
        return NULL;
    tls13_input(c);
    return came->data + came->len;
}

/* Returns what a read would. */
static ssize_t
shake_hands(struct conn *c)
{
    struct tls_conn *t = c->tls;
    if (!t->heard) { /* the settings may have changed since the client connected */
        t->heard_at = c->active;
        if (!renew_ssl(tls_of(c), t))
            return -ENOMEM;
    }
    if (!speaks_tls(c))
        return -EPROTO;
    ERR_clear_error();
    int done = SSL_do_handshake(t->ssl);
    if (done != 1)
        return read_result_of_error(c, done);
    t->up = true;
    SSL_set_read_ahead(t->ssl, 1);
    tls_login(&c->worker->engine, &c->session, t->ssl);
    tls13_take(c);
    return 1;
}

/* Returns an empty buffer to the pool. */
static void
release_empty_input(struct conn *c)
{
    if (buf_pending(&c->tls->came) == 0)
        rooms_give(&c->worker->rooms, &c->tls->came);
}

ssize_t
tls_read(struct conn *c, ssize_t n)
{
    struct tls_conn *t = c->tls;
    if (n > 0) {
        c->active = worker_now(c->worker);
        if (!t->ended) { /* later input would only take memory */
            t->came.len += (size_t)n;
            t->read += (uint32_t)n;
        }
        n = t->up ? n : shake_hands(c);
    }
    release_empty_input(c);
    return n;
}

size_t
tls_unopened(const struct conn *c)
{
    return buf_pending(&c->tls->came);
}

ssize_t
tls_open(struct conn *c)
{
    struct tls_conn *t = c->tls;
    char *to = c->in.data + c->in.len;
    size_t have = 0, room = tls_unopened(c) + TLS_RECORD_ROOM;
    int got;
    if (!t->ssl)
        return tls13_open(c);
    ERR_clear_error();
    do { /* no extra call: it would allocate a buffer for the next record */
        got = SSL_read(t->ssl, to + have, (int)(room - have));
        have += got > 0 ? (size_t)got : 0;
    } while (got > 0 && (tls_unopened(c) > 0 || SSL_has_pending(t->ssl)));
    ssize_t rest = got > 0 ? -EAGAIN : read_result_of_error(c, got);
    release_empty_input(c);
    return have > 0 ? (ssize_t)have : rest;
}

/* ---- out ------------------------------------------------------------------------------------- */

struct buf *
tls_seal(struct conn *c)
{
    struct tls_conn *t = c->tls;
    size_t n = buf_pending(&c->out) < SEAL_BYTES ? buf_pending(&c->out) : SEAL_BYTES;
    if (buf_pending(&t->sealed) > 0)
        return &t->sealed;
    if (n == 0) {
        if (t->sealed.cap > 0)
            rooms_give(&c->worker->rooms, &t->sealed);
        return &t->sealed;
    }
    if (t->sealed.cap == 0)
        rooms_take(&c->worker->rooms, &t->sealed);
    ERR_clear_error();
    if (t->ssl ? SSL_write(t->ssl, buf_head(&c->out), (int)n) == (int)n : tls13_seal(c, n)) {
        buf_consume(&c->out, n);
        c->went += (uint32_t)n;
    } else {
        disconnect_tls(c, "its replies cannot be encrypted");
        c->session.end = SESSION_END_LOGGED;
        c->session.flags |= SESSION_CLOSE_NOW;
    }
    return &t->sealed;
}

/* ---- regular checks ---- */

/* A minute of stalled handshakes would fill a small container. */
static bool
is_too_silent(const struct conn *c, ev_tstamp now)
{
    char byte;
    return now - c->active >= SILENCE_S && reserve_is_tight(c->worker->engine.control) &&
        recv(c->session.fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) != 1; /* else this worker is late */
}

bool
tls_is_over(struct conn *c, ev_tstamp now)
{
    const struct tls_conn *t = c->tls;
    if (t->up)
        return t->ended && !c->list && !c->parked && !c->held &&
            !(c->session.flags & SESSION_WAITS) && conn_unsent(c) == 0;
    /* Pools such as Jedis's begin the handshake only with the first request. */
    if (!t->heard || (now - t->heard_at < HANDSHAKE_S && !is_too_silent(c, now)))
        return false;
    disconnect_tls(c, "the client stalled during the handshake");
    return true;
}

size_t
tls_unsent(const struct conn *c)
{
    return c->tls ? buf_pending(&c->tls->sealed) : 0;
}

size_t
tls_bytes(const struct conn *c)
{
    const struct tls_conn *t = c->tls;
    if (!t)
        return 0;
    return sizeof *t + (t->ssl ? OPENSSL_BYTES : CIPHER_BYTES) + rooms_bytes(&t->came) +
        rooms_bytes(&t->sealed);
}
