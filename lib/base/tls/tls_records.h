/* tls_records.h - the records of a TLS 1.3 connection behind its handshake. OpenSSL makes the
 * handshake; then it is asked for ciphers alone.
 *
 * All that is needed from there on is a secret and a record number for each direction (struct
 * tls_keys). They are flat: if they lie in memory that outlives the process, another one can go on
 * with the connection.
 *
 * Two texts that leave under one secret and number can both be read by others. So whoever shares the
 * keys stores those of `out` behind tls_records_seal, and before the first sealed byte leaves. A
 * successor then sends what was sealed byte for byte; where it finds the older keys, nothing has
 * left, and it may seal another text under the same number.
 *
 * Either side may take a new secret at any time, and ask the other one to do so too (KeyUpdate). This
 * side does both when a secret has sealed TLS_KEY_RECORDS records, and when it is asked, in front of
 * the next text. No other message may come behind a server's handshake.
 *
 * Process: any. Locks: none. Fails: returned. Source: RFC 8446, sections 4.6.3, 5, 6 and 7.
 */
#ifndef KVSTASH_BASE_TLS_RECORDS_H
#define KVSTASH_BASE_TLS_RECORDS_H

#include <openssl/types.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/buf.h"

#define TLS_RECORD_TEXT 16384u                 /* bytes of text in a record, at most */
#define TLS_RECORD_ROOM (TLS_RECORD_TEXT + 1u) /* to open one: its kind stands behind the text */
#define TLS_KEY_RECORDS (1u << 24) /* under one secret; up to 2^24.5 of full size are safe */
#define TLS_SECRET_MAX 48u

/* Of one direction; secret. */
struct tls_keys {
    uint64_t record;  /* number of the next record under this secret */
    uint32_t asks;    /* so often its sender has asked for a new secret of the other side, */
    uint32_t answers; /* and so many such questions of the other side has it answered */
    unsigned char secret[TLS_SECRET_MAX];
};

struct tls_way {
    struct tls_keys keys;
    EVP_CIPHER_CTX *cipher;
    unsigned char iv[12];
};

struct tls_records {
    struct tls_way in, out;
    const struct tls_suite *suite;
    uint32_t key_records; /* TLS_KEY_RECORDS; tests take less */
    unsigned idle;        /* records without text since the last one with some */
    unsigned char fault;  /* the alert that tells the peer what it did wrong; 0: nothing */
};

/* ---- begin and end ----------------------------------------------------------------------------- */

/* A line that OpenSSL gives a callback for keys (SSL_CTX_set_keylog_callback). Before the handshake
 * *r is zero. */
void tls_records_hear(struct tls_records *r, const char *line);
/* The handshake has just ended, and tls_records_hear has heard of it. OpenSSL has not read ahead, and
 * has written these n bytes since it read last. False: OpenSSL must go on with the connection, because
 * it is one of TLS 1.2, say, or there is no memory; *r holds nothing then. */
bool tls_records_take(struct tls_records *r, SSL *ssl, const char *written, size_t n);
/* Goes on with a connection whose keys are in *r, which is zero otherwise. suite: its number, as
 * tls_records_suite said. False: it is unknown, or there is no memory. */
bool tls_records_begin(struct tls_records *r, unsigned suite);
unsigned tls_records_suite(const struct tls_records *r);
/* Frees, and wipes the secrets. *r may be zero. */
void tls_records_end(struct tls_records *r);

/* ---- in ---------------------------------------------------------------------------------------- */

enum tls_opened {
    TLS_OPENED_MORE, /* there is no whole record yet */
    TLS_OPENED,      /* one was opened */
    TLS_OPENED_END, /* the peer says nothing more. The record is not used: it can be opened again */
    TLS_OPENED_BAD  /* the peer breaks the protocol, or says that this side does */
};

/* Opens the first record of these n bytes. *used: its bytes; *len: those of its text, which may be
 * none. `to` has room for TLS_RECORD_ROOM bytes, or for n if that is less, and does not overlap. */
enum tls_opened tls_records_open(
    struct tls_records *r, const char *bytes, size_t n, char *to, size_t *len, size_t *used);

/* ---- out --------------------------------------------------------------------------------------- */

/* Appends the records of a text. False: there is no memory, and the connection must end. */
bool tls_records_seal(struct tls_records *r, const char *text, size_t n, struct buf *to);
/* The last record: it says what the peer did wrong, or that nothing more comes. */
void tls_records_bye(struct tls_records *r, struct buf *to);

#endif
