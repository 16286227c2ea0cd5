/* test_tls_records.c - our records of TLS 1.3 against OpenSSL's: a client of OpenSSL does not notice who
 * reads and writes behind the handshake, whatever it sends, asks for or gets damaged on the way. */
#include <criterion/criterion.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/tls/tls_records.h"
#include "tests/lib/tls_raw.h"

#define SUITES 5u
static const char *const suites[SUITES] = {"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384",
    "TLS_CHACHA20_POLY1305_SHA256", "TLS_AES_128_CCM_SHA256", "TLS_AES_128_CCM_8_SHA256"};
#define LARGEST 60000u
#define ROOM (LARGEST + 4096u)

static char text[LARGEST], got[ROOM];

static struct pair {
    SSL *client;
    BIO *in, *out; /* to the server, and to the client */
    struct tls_records ours;
} pair;

/* ---- two sides ----------------------------------------------------------------------------------- */

static void
on_key(const SSL *ssl, const char *line)
{
    (void)ssl;
    tls_records_note_secret(&pair.ours, line);
}

static void
certify(SSL_CTX *ctx)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    X509 *c = X509_new();
    X509_gmtime_adj(X509_getm_notBefore(c), 0);
    X509_gmtime_adj(X509_getm_notAfter(c), 1000);
    X509_set_pubkey(c, key);
    cr_assert(X509_sign(c, key, EVP_sha256()) > 0);
    cr_assert(SSL_CTX_use_certificate(ctx, c) == 1 && SSL_CTX_use_PrivateKey(ctx, key) == 1);
    X509_free(c);
    EVP_PKEY_free(key);
}

static SSL *
side(const SSL_METHOD *method, const char *suite, BIO *reads, BIO *writes)
{
    SSL_CTX *ctx = SSL_CTX_new(method);
    cr_assert(SSL_CTX_set_ciphersuites(ctx, suite) == 1);
    SSL_CTX_set_security_level(ctx, 0); /* newer versions of OpenSSL allow CCM_8 only then */
    SSL_CTX_set_num_tickets(ctx, 2);
    if (method == TLS_server_method())
        certify(ctx);
    SSL_CTX_set_keylog_callback(ctx, method == TLS_server_method() ? on_key : NULL);
    SSL *ssl = SSL_new(ctx);
    SSL_CTX_free(ctx);
    BIO_up_ref(reads);
    BIO_up_ref(writes);
    SSL_set_bio(ssl, reads, writes);
    return ssl;
}

/* The client's first text comes together with the end of its handshake. */
static void
shake_hands(const char *suite)
{
    char *tickets;
    memset(&pair.ours, 0, sizeof pair.ours);
    pair.in = BIO_new(BIO_s_mem());
    pair.out = BIO_new(BIO_s_mem());
    SSL *server = side(TLS_server_method(), suite, pair.in, pair.out);
    pair.client = side(TLS_client_method(), suite, pair.out, pair.in);
    SSL_set_accept_state(server);
    SSL_set_connect_state(pair.client);
    for (unsigned turn = 0; SSL_do_handshake(pair.client) != 1; turn++)
        cr_assert(turn < 10 && SSL_do_handshake(server) != 1, "%s", suite);
    cr_assert(SSL_write(pair.client, "first", 5) == 5 && SSL_do_handshake(server) == 1);
    long n = BIO_get_mem_data(pair.out, &tickets);
    cr_assert(n > 0 && tls_records_take(&pair.ours, server, tickets, (size_t)n), "%s", suite);
    SSL_free(server);
}

static void
part(void)
{
    SSL_free(pair.client);
    BIO_free(pair.in);
    BIO_free(pair.out);
    tls_records_end(&pair.ours);
}

/* Opens what has come. Returns the bytes of text. */
static size_t
read_ours(struct tls_records *r, enum tls_opened *how)
{
    size_t have = 0, len, used;
    char *bytes;
    for (;;) {
        size_t n = (size_t)BIO_get_mem_data(pair.in, &bytes);
        *how = tls_records_open(r, bytes, n, got + have, &len, &used);
        if (*how != TLS_OPENED)
            return have;
        have += len;
        char *skipped = malloc(used);
        cr_assert(BIO_read(pair.in, skipped, (int)used) == (int)used);
        free(skipped);
    }
}

static void
expect_text(struct tls_records *r, const char *bytes, size_t n)
{
    enum tls_opened how;
    cr_assert(read_ours(r, &how) == n && how == TLS_OPENED_MORE, "alert %d", r->fault);
    cr_assert(memcmp(got, bytes, n) == 0);
}

static void
write_ours(struct tls_records *r, const char *bytes, size_t n)
{
    struct buf b;
    buf_init(&b);
    cr_assert(tls_records_seal(r, bytes, n, &b));
    cr_assert(BIO_write(pair.out, buf_head(&b), (int)buf_pending(&b)) == (int)buf_pending(&b));
    buf_destroy(&b);
}

static void
client_expects(const char *bytes, size_t n)
{
    size_t have = 0;
    while (have < n) {
        int more = SSL_read(pair.client, got + have, (int)(ROOM - have));
        cr_assert(
            more > 0, "%zu of %zu: %s", have, n, ERR_reason_error_string(ERR_peek_last_error()));
        have += (size_t)more;
    }
    cr_assert(have == n && memcmp(got, bytes, n) == 0);
}

/* Another process goes on with what the first one has shared. */
static void
succeed(struct tls_records *r)
{
    struct tls_records next = {.in.keys = r->in.keys, .out.keys = r->out.keys};
    unsigned suite = tls_records_suite(r);
    tls_records_end(r);
    *r = next;
    cr_assert(tls_records_begin(r, suite));
}

/* ---- what users do --------------------------------------------------------------------------------- */

static size_t
any_size(void)
{
    static const size_t edges[] = {1, TLS_RECORD_TEXT - 1, TLS_RECORD_TEXT, TLS_RECORD_TEXT + 1};
    return rand() % 4 == 0 ? edges[rand() % 4] : 1 + (size_t)rand() % (rand() % 3 ? 300 : LARGEST);
}

Test(tls_records, client_does_not_notice)
{
    srand(7);
    for (size_t i = 0; i < sizeof text; i++)
        text[i] = (char)rand();
    for (unsigned s = 0; s < SUITES; s++) {
        shake_hands(suites[s]);
        expect_text(&pair.ours, "first", 5);
        for (unsigned turn = 0; turn < 300; turn++) {
            size_t n = any_size(), from = (size_t)rand() % (sizeof text - n + 1);
            if (rand() % 10 == 0)
                cr_assert(SSL_key_update(pair.client, rand() % 2) == 1);
            if (rand() % 10 == 0)
                succeed(&pair.ours);
            pair.ours.key_records = 5; /* so both sides take many secrets */
            cr_assert(SSL_write(pair.client, text + from, (int)n) == (int)n);
            expect_text(&pair.ours, text + from, n);
            write_ours(&pair.ours, text + from, n);
            client_expects(text + from, n);
        }
        cr_assert(pair.ours.out.keys.asks > 5, "%s", suites[s]);
        cr_assert(pair.ours.in.keys.record < 20 && pair.ours.out.keys.record < 20);
        part();
    }
}

Test(tls_records, answers_each_question_once)
{
    char *bytes;
    shake_hands(suites[0]);
    for (unsigned i = 0; i < 3; i++) {
        SSL_key_update(pair.client, SSL_KEY_UPDATE_REQUESTED);
        SSL_write(pair.client, "x", 1);
    }
    expect_text(&pair.ours, "firstxxx", 8);
    BIO_reset(pair.out);
    write_ours(&pair.ours, "y", 1);
    long first = BIO_get_mem_data(pair.out, &bytes);
    write_ours(&pair.ours, "y", 1);
    long both = BIO_get_mem_data(pair.out, &bytes);
    cr_assert(first == 27 + 23 && both == first + 23, "%ld and %ld bytes", first, both);
    part();
}

Test(tls_records, says_goodbye)
{
    enum tls_opened how;
    struct buf b;
    buf_init(&b);
    shake_hands(suites[0]);
    SSL_shutdown(pair.client);
    cr_assert(read_ours(&pair.ours, &how) == 5 && how == TLS_OPENED_END);
    succeed(&pair.ours);
    cr_assert(read_ours(&pair.ours, &how) == 0 && how == TLS_OPENED_END, "not said again");
    write_ours(&pair.ours, "last", 4);
    tls_records_seal_alert(&pair.ours, &b);
    BIO_write(pair.out, buf_head(&b), (int)buf_pending(&b));
    client_expects("last", 4);
    int n = SSL_read(pair.client, got, 1);
    cr_assert(n <= 0 && SSL_get_error(pair.client, n) == SSL_ERROR_ZERO_RETURN);
    buf_destroy(&b);
    part();
}

/* ---- what nobody should do -------------------------------------------------------------------------- */

/* Each byte of a record, and each place where it may be cut. */
Test(tls_records, damage_is_seen)
{
    char *bytes, record[200], to[200];
    size_t len, used;
    for (unsigned s = 0; s < SUITES; s++) {
        shake_hands(suites[s]);
        expect_text(&pair.ours, "first", 5);
        SSL_write(pair.client, text, 100);
        size_t n = (size_t)BIO_get_mem_data(pair.in, &bytes);
        memcpy(record, bytes, n);
        for (size_t i = 0; i < n; i++) {
            cr_assert(tls_records_open(&pair.ours, record, i, to, &len, &used) == TLS_OPENED_MORE);
            record[i] ^= 1 << i % 8;
            enum tls_opened how = tls_records_open(&pair.ours, record, n, to, &len, &used);
            cr_assert(how == TLS_OPENED_BAD || (how == TLS_OPENED_MORE && (i == 3 || i == 4)),
                "%s: byte %zu", suites[s], i);
            cr_assert(len == 0 && used == 0);
            record[i] ^= 1 << i % 8;
        }
        cr_assert(tls_records_open(&pair.ours, record, n, to, &len, &used) == TLS_OPENED);
        cr_assert(tls_records_open(&pair.ours, record, n, to, &len, &used) == TLS_OPENED_BAD,
            "a record is taken twice");
        part();
    }
}

/* What a client could say with good keys. */
static const struct strange {
    const char *inner;
    size_t n;
    int alert; /* -1: it is taken */
} strange[] = {
    {"\0\0\0", 3, SSL_AD_UNEXPECTED_MESSAGE},                 /* nothing but zeros */
    {"x\x14", 2, SSL_AD_UNEXPECTED_MESSAGE},                  /* a change of ciphers */
    {"\x18\0\0\x01\x02\x16", 6, SSL_AD_ILLEGAL_PARAMETER},    /* a question of another kind */
    {"\x18\0\0\x01\x16", 5, SSL_AD_UNEXPECTED_MESSAGE},       /* half a message */
    {"\x18\0\0\x01\0\x18\x16", 7, SSL_AD_UNEXPECTED_MESSAGE}, /* more than one */
    {"\x01\0\0\x01\0\x16", 6, SSL_AD_UNEXPECTED_MESSAGE},     /* a new handshake */
    {"\x02\x28\x15", 3, 0},                                   /* a fatal alert */
    {"\x01\x15", 2, 0},                                       /* half an alert */
    {"\x01\x5a\x15", 3, -1},                                  /* user_canceled */
    {"\x17\0\0\0\0", 5, -1},                                  /* zeros behind no text */
    {"\x18\0\0\x01\0\x16\0\0", 8, -1},                        /* and behind a message */
};

Test(tls_records, strange_records_end_it)
{
    unsigned char record[200];
    size_t len, used;
    for (size_t i = 0; i < sizeof strange / sizeof strange[0]; i++) {
        shake_hands(suites[0]);
        expect_text(&pair.ours, "first", 5);
        struct tls_records peer = {.in.keys = pair.ours.out.keys, .out.keys = pair.ours.in.keys};
        cr_assert(tls_records_begin(&peer, tls_records_suite(&pair.ours)));
        size_t n = tls_raw_seal(&peer, strange[i].inner, strange[i].n, record);
        enum tls_opened how = tls_records_open(&pair.ours, (char *)record, n, got, &len, &used);
        cr_assert(how == (strange[i].alert < 0 ? TLS_OPENED : TLS_OPENED_BAD) && len == 0,
            "%zu: %d", i, how);
        cr_assert(strange[i].alert < 0 || pair.ours.fault == strange[i].alert, "%zu: alert %d", i,
            pair.ours.fault);
        tls_records_end(&peer);
        part();
    }
}

Test(tls_records, sizes_have_limits)
{
    static const char heads[][5] = {
        {23, 3, 3, 0x40, 0x12}, /* a byte more than fits */
        {23, 3, 3, 0, 16},      /* nothing but a tag */
        {22, 3, 3, 0, 50},      /* in the clear */
    };
    static const int alerts[] = {
        SSL_AD_RECORD_OVERFLOW, SSL_AD_DECODE_ERROR, SSL_AD_UNEXPECTED_MESSAGE};
    size_t len, used;
    shake_hands(suites[0]);
    expect_text(&pair.ours, "first", 5);
    for (unsigned i = 0; i < 3; i++) {
        cr_assert(tls_records_open(&pair.ours, heads[i], 5, got, &len, &used) == TLS_OPENED_BAD);
        cr_assert_eq(pair.ours.fault, alerts[i]);
    }
    part();
}

Test(tls_records, endless_nothing_ends)
{
    unsigned char record[64];
    size_t len, used;
    unsigned taken = 0;
    shake_hands(suites[0]);
    expect_text(&pair.ours, "first", 5);
    struct tls_records peer = {.in.keys = pair.ours.out.keys, .out.keys = pair.ours.in.keys};
    cr_assert(tls_records_begin(&peer, tls_records_suite(&pair.ours)));
    while (taken < 1000) {
        size_t n = tls_raw_seal(&peer, "\x17", 1, record);
        if (tls_records_open(&pair.ours, (char *)record, n, got, &len, &used) != TLS_OPENED)
            break;
        taken++;
    }
    cr_assert(taken > 10 && taken < 1000, "%u empty records", taken);
    tls_records_end(&peer);
    part();
}
