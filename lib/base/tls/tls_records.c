/* tls_records.c - see tls_records.h.
 *
 *     record   head (kind, version, length: 5 bytes) | sealed: text, its true kind, zeros | tag
 *
 * The head is sealed as well, and always says "application data". The nonce is the secret's iv,
 * changed by the record's number.
 */
#include "lib/base/tls/tls_records.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <string.h>

#define HEAD 5u
#define TAG_MAX 16u
#define RECORD_OVERHEAD (HEAD + 1 + TAG_MAX) /* bytes of a record besides its text */
#define IDLE_MAX 32u                         /* records without text in a row */
#define KEY_UPDATE_BYTES 5u
#define CLOSE_NOTIFY_LEVEL 1
#define FATAL_LEVEL 2

struct tls_suite {
    unsigned number;
    const EVP_CIPHER *(*cipher)(void);
    const EVP_MD *(*digest)(void);
    int key, secret, tag; /* bytes */
    bool ccm; /* CCM needs the text's length first, and the tag's length from the start */
};

static const struct tls_suite suites[] = {
    {0x1301, EVP_aes_128_gcm, EVP_sha256, 16, 32, 16, false},
    {0x1302, EVP_aes_256_gcm, EVP_sha384, 32, 48, 16, false},
    {0x1303, EVP_chacha20_poly1305, EVP_sha256, 32, 32, 16, false},
    {0x1304, EVP_aes_128_ccm, EVP_sha256, 16, 32, 16, true},
    {0x1305, EVP_aes_128_ccm, EVP_sha256, 16, 32, 8, true},
};

/* ---- keys -------------------------------------------------------------------------------------- */

/* HKDF-Expand-Label without a context. For no more than a digest's length that is one HMAC. */
static bool
hkdf_expand_label(
    const struct tls_suite *s, const unsigned char *secret, const char *label, void *to, int n)
{
    unsigned char info[32] = {0, (unsigned char)n}, digest[EVP_MAX_MD_SIZE];
    int len = snprintf((char *)info + 3, sizeof info - 4, "tls13 %s", label);
    info[2] = (unsigned char)len;
    info[3 + len + 1] = 1; /* after the length of the context */
    if (!HMAC(s->digest(), secret, s->secret, info, (size_t)len + 5, digest, NULL))
        return false;
    memcpy(to, digest, (size_t)n);
    OPENSSL_cleanse(digest, sizeof digest);
    return true;
}

/* The cipher works with the keys' secret from now on. */
static bool
use_secret(const struct tls_suite *s, struct tls_direction *w, bool seals)
{
    unsigned char key[32];
    EVP_CIPHER_CTX *c = w->cipher;
    bool ok = hkdf_expand_label(s, w->keys.secret, "key", key, s->key) &&
        hkdf_expand_label(s, w->keys.secret, "iv", w->iv, sizeof w->iv) &&
        EVP_CipherInit_ex(c, s->cipher(), NULL, NULL, NULL, seals) == 1 &&
        EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_AEAD_SET_IVLEN, sizeof w->iv, NULL) == 1 &&
        (!s->ccm || EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_AEAD_SET_TAG, s->tag, NULL) == 1) &&
        EVP_CipherInit_ex(c, NULL, NULL, key, NULL, seals) == 1;
    OPENSSL_cleanse(key, sizeof key);
    return ok;
}

static bool
use_next_secret(const struct tls_suite *s, struct tls_direction *w, bool seals)
{
    unsigned char next[TLS_SECRET_MAX];
    bool ok = hkdf_expand_label(s, w->keys.secret, "traffic upd", next, s->secret);
    memcpy(w->keys.secret, next, (size_t)s->secret);
    OPENSSL_cleanse(next, sizeof next);
    w->keys.record = 0;
    return ok && use_secret(s, w, seals);
}

/* ---- begin and end ----------------------------------------------------------------------------- */

void
tls_records_note_secret(struct tls_records *r, const char *line)
{
    static const char theirs[] = "CLIENT_TRAFFIC_SECRET_0 ", ours[] = "SERVER_TRAFFIC_SECRET_0 ";
    const char *secret = strrchr(line, ' ');
    struct tls_direction *w = strncmp(line, theirs, sizeof theirs - 1) == 0 ? &r->in
        : strncmp(line, ours, sizeof ours - 1) == 0                         ? &r->out
                                                                            : NULL;
    size_t len;
    if (w && secret)
        OPENSSL_hexstr2buf_ex(w->keys.secret, sizeof w->keys.secret, &len, secret + 1, '\0');
}

static bool
has_secret(const struct tls_keys *k)
{
    static const unsigned char none[TLS_SECRET_MAX];
    return memcmp(k->secret, none, sizeof none) != 0;
}

/* Session tickets are sealed with the traffic secret, so their records count. */
static uint64_t
count_records(const char *bytes, size_t n)
{
    uint64_t records = 0;
    for (size_t at = 0; at + HEAD <= n; records++)
        at += HEAD + ((size_t)(unsigned char)bytes[at + 3] << 8 | (unsigned char)bytes[at + 4]);
    return records;
}

bool
tls_records_take(struct tls_records *r, SSL *ssl, const char *written, size_t n)
{
    /* A client that wants smaller records is rare, so OpenSSL keeps it. */
    bool can = SSL_version(ssl) == TLS1_3_VERSION && !SSL_has_pending(ssl) &&
        SSL_SESSION_get_max_fragment_length(SSL_get_session(ssl)) == 0 && has_secret(&r->in.keys) &&
        has_secret(&r->out.keys);
    r->out.keys.record = count_records(written, n);
    if (can && tls_records_begin(r, SSL_CIPHER_get_protocol_id(SSL_get_current_cipher(ssl))))
        return true;
    tls_records_end(r);
    return false;
}

bool
tls_records_begin(struct tls_records *r, unsigned suite)
{
    const struct tls_suite *s = suites, *end = suites + sizeof suites / sizeof suites[0];
    while (s < end && s->number != suite)
        s++;
    if (s == end)
        return false;
    r->suite = s;
    r->key_records = TLS_KEY_RECORDS;
    r->in.cipher = EVP_CIPHER_CTX_new();
    r->out.cipher = EVP_CIPHER_CTX_new();
    return r->in.cipher && r->out.cipher && use_secret(s, &r->in, false) &&
        use_secret(s, &r->out, true);
}

unsigned
tls_records_suite(const struct tls_records *r)
{
    return r->suite->number;
}

void
tls_records_end(struct tls_records *r)
{
    EVP_CIPHER_CTX_free(r->in.cipher);
    EVP_CIPHER_CTX_free(r->out.cipher);
    OPENSSL_cleanse(r, sizeof *r);
}

/* ---- one record ---------------------------------------------------------------------------------- */

/* Opens or seals n bytes, and checks or makes the tag. `from` and `to` are equal or do not
 * overlap. */
static bool
run_cipher(const struct tls_suite *s, struct tls_direction *w, bool seals,
    const unsigned char *head, const unsigned char *from, unsigned char *to, int n,
    unsigned char *tag)
{
    EVP_CIPHER_CTX *c = w->cipher;
    unsigned char nonce[sizeof w->iv];
    int did = 0, more = 0;
    memcpy(nonce, w->iv, sizeof nonce);
    for (unsigned i = 0; i < 8; i++)
        nonce[sizeof nonce - 1 - i] ^= (unsigned char)(w->keys.record >> 8 * i);
    return EVP_CipherInit_ex(c, NULL, NULL, NULL, nonce, seals) == 1 &&
        (seals || EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_AEAD_SET_TAG, s->tag, tag) == 1) &&
        (!s->ccm || EVP_CipherUpdate(c, NULL, &did, NULL, n) == 1) &&
        EVP_CipherUpdate(c, NULL, &did, head, HEAD) == 1 &&
        EVP_CipherUpdate(c, to, &did, from, n) == 1 &&
        EVP_CipherFinal_ex(c, to + did, &more) == 1 && did + more == n &&
        (!seals || EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_AEAD_GET_TAG, s->tag, tag) == 1);
}

/* ---- in ------------------------------------------------------------------------------------------ */

static enum tls_opened
fail_with_alert(struct tls_records *r, int alert)
{
    r->fault = (unsigned char)alert;
    return TLS_OPENED_BAD;
}

/* Handles a message after the handshake. Like OpenSSL, it accepts none that spans several
 * records. */
static enum tls_opened
handle_key_update(struct tls_records *r, const char *m, size_t n)
{
    static const char update[] = {SSL3_MT_KEY_UPDATE, 0, 0, 1};
    if (n != KEY_UPDATE_BYTES || memcmp(m, update, sizeof update) != 0)
        return fail_with_alert(r, SSL_AD_UNEXPECTED_MESSAGE);
    if (m[4] != SSL_KEY_UPDATE_REQUESTED && m[4] != SSL_KEY_UPDATE_NOT_REQUESTED)
        return fail_with_alert(r, SSL_AD_ILLEGAL_PARAMETER);
    r->in.keys.asks += m[4] == SSL_KEY_UPDATE_REQUESTED;
    r->in.keys.answers = r->out.keys.asks;
    return use_next_secret(r->suite, &r->in, false) ? TLS_OPENED
                                                    : fail_with_alert(r, SSL_AD_INTERNAL_ERROR);
}

/* Handles a complete, authentic record: n bytes, which end with its type and zeros. */
static enum tls_opened
handle_record(struct tls_records *r, const char *bytes, size_t n, size_t *len)
{
    while (n > 0 && bytes[n - 1] == 0)
        n--;
    if (n-- == 0)
        return fail_with_alert(r, SSL_AD_UNEXPECTED_MESSAGE);
    if (bytes[n] == SSL3_RT_ALERT && n == 2 && bytes[1] == SSL_AD_CLOSE_NOTIFY)
        return TLS_OPENED_END;
    r->in.keys.record++;
    r->idle = bytes[n] == SSL3_RT_APPLICATION_DATA && n > 0 ? 0 : r->idle + 1;
    if (r->idle > IDLE_MAX)
        return fail_with_alert(r, SSL_AD_UNEXPECTED_MESSAGE);
    switch (bytes[n]) {
    case SSL3_RT_APPLICATION_DATA:
        *len = n;
        return TLS_OPENED;
    case SSL3_RT_HANDSHAKE:
        return handle_key_update(r, bytes, n);
    case SSL3_RT_ALERT: /* any other alert closes the connection */
        return n == 2 && bytes[1] == SSL_AD_USER_CANCELLED ? TLS_OPENED : TLS_OPENED_BAD;
    }
    return fail_with_alert(r, SSL_AD_UNEXPECTED_MESSAGE);
}

enum tls_opened
tls_records_open(
    struct tls_records *r, const char *bytes, size_t n, char *to, size_t *len, size_t *used)
{
    const unsigned char *p = (const unsigned char *)bytes;
    size_t tag = (size_t)r->suite->tag;
    *len = *used = 0;
    if (n < HEAD)
        return TLS_OPENED_MORE;
    size_t sealed = (size_t)p[3] << 8 | p[4];
    if (p[0] != SSL3_RT_APPLICATION_DATA)
        return fail_with_alert(r, SSL_AD_UNEXPECTED_MESSAGE);
    if (sealed > TLS_RECORD_ROOM + tag)
        return fail_with_alert(r, SSL_AD_RECORD_OVERFLOW);
    if (sealed <= tag)
        return fail_with_alert(r, SSL_AD_DECODE_ERROR);
    if (n < HEAD + sealed)
        return TLS_OPENED_MORE;
    unsigned char theirs[TAG_MAX];
    size_t inner = sealed - tag;
    memcpy(theirs, p + HEAD + inner, tag);
    if (!run_cipher(r->suite, &r->in, false, p, p + HEAD, (unsigned char *)to, (int)inner, theirs))
        return fail_with_alert(r, SSL_AD_BAD_RECORD_MAC);
    enum tls_opened how = handle_record(r, to, inner, len);
    *used = how == TLS_OPENED ? HEAD + sealed : 0;
    return how;
}

/* ---- out ----------------------------------------------------------------------------------------- */

/* The caller has reserved room for the record. */
static bool
seal_record(struct tls_records *r, int kind, const char *text, size_t n, struct buf *to)
{
    unsigned char *p = (unsigned char *)to->data + to->len;
    size_t inner = n + 1, sealed = inner + (size_t)r->suite->tag;
    p[0] = SSL3_RT_APPLICATION_DATA;
    p[1] = p[2] = 3; /* "TLS 1.2", for middleboxes */
    p[3] = (unsigned char)(sealed >> 8);
    p[4] = (unsigned char)sealed;
    memcpy(p + HEAD, text, n);
    p[HEAD + n] = (unsigned char)kind;
    if (!run_cipher(r->suite, &r->out, true, p, p + HEAD, p + HEAD, (int)inner, p + HEAD + inner))
        return false;
    to->len += HEAD + sealed;
    r->out.keys.record++;
    return true;
}

/* Has the peer's secret sealed so many records that it needs a new one, and have we not asked
 * yet? */
static bool
peer_needs_key_update(const struct tls_records *r)
{
    return r->in.keys.record >= r->key_records && r->out.keys.asks == r->in.keys.answers;
}

static bool
is_key_update_due(const struct tls_records *r)
{
    return r->in.keys.asks != r->out.keys.answers || r->out.keys.record >= r->key_records ||
        peer_needs_key_update(r);
}

static bool
send_key_update(struct tls_records *r, struct buf *to)
{
    bool asks = peer_needs_key_update(r);
    const char message[KEY_UPDATE_BYTES] = {SSL3_MT_KEY_UPDATE, 0, 0, 1,
        asks ? SSL_KEY_UPDATE_REQUESTED : SSL_KEY_UPDATE_NOT_REQUESTED};
    if (!seal_record(r, SSL3_RT_HANDSHAKE, message, sizeof message, to))
        return false;
    r->out.keys.asks += asks;
    r->out.keys.answers = r->in.keys.asks;
    return use_next_secret(r->suite, &r->out, true);
}

bool
tls_records_seal(struct tls_records *r, const char *text, size_t n, struct buf *to)
{
    size_t records = n / TLS_RECORD_TEXT + 2; /* one more for a KeyUpdate, which is short */
    if (!buf_reserve(to, n + records * RECORD_OVERHEAD + KEY_UPDATE_BYTES) ||
        (is_key_update_due(r) && !send_key_update(r, to)))
        return false;
    while (n > 0) {
        size_t part = n < TLS_RECORD_TEXT ? n : TLS_RECORD_TEXT;
        if (!seal_record(r, SSL3_RT_APPLICATION_DATA, text, part, to))
            return false;
        text += part;
        n -= part;
    }
    return true;
}

void
tls_records_seal_alert(struct tls_records *r, struct buf *to)
{
    const char alert[] = {r->fault ? FATAL_LEVEL : CLOSE_NOTIFY_LEVEL, (char)r->fault};
    if (buf_reserve(to, sizeof alert + RECORD_OVERHEAD))
        seal_record(r, SSL3_RT_ALERT, alert, sizeof alert, to);
}
