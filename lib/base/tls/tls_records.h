/* tls_records.h - encrypts and decrypts the records of a TLS 1.3 connection after its handshake.
 *
 * OpenSSL makes the handshake; after that it supplies only the ciphers. The connection then needs
 * only a secret and a record number for each direction (struct tls_keys). These are flat: if they
 * lie in memory that outlives the process, another process can continue the connection.
 *
 * If two texts are sent under the same secret and number, an eavesdropper can read both. So a
 * caller that shares the keys stores those of `out` after tls_records_seal, and before it sends the
 * first sealed byte. A successor then sends the sealed bytes unchanged. If it finds the older keys,
 * nothing was sent, and it may seal another text under the same number.
 *
 * Either side may change its secret at any time, and ask the other one to do so too (KeyUpdate).
 * This side does both when a secret has sealed TLS_KEY_RECORDS records, and when it is asked,
 * before the next text. No other message may follow a server's handshake.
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
#define TLS_RECORD_ROOM (TLS_RECORD_TEXT + 1u) /* to decrypt one: its type follows the text */
#define TLS_KEY_RECORDS (1u << 24) /* under one secret; up to 2^24.5 of full size are safe */
#define TLS_SECRET_MAX 48u

/* The state of one direction. It is secret. */
struct tls_keys {
    uint64_t record;  /* number of the next record under this secret */
    uint32_t asks;    /* how often the sender has asked the other side for a new secret */
    uint32_t answers; /* how many such requests of the other side it has answered */
    unsigned char secret[TLS_SECRET_MAX];
};

struct tls_direction {
    struct tls_keys keys;
    EVP_CIPHER_CTX *cipher;
    unsigned char iv[12];
};

struct tls_records {
    struct tls_direction in, out;
    const struct tls_suite *suite;
    uint32_t key_records; /* TLS_KEY_RECORDS; tests use fewer */
    unsigned idle;        /* records without text since the last one with some */
    unsigned char fault;  /* the alert to send for the peer's mistake; 0: none */
};

/* ---- begin and end ----------------------------------------------------------------------------- */

/* Takes a line from OpenSSL's key log callback (SSL_CTX_set_keylog_callback). Before the handshake
 * *r is zero. */
void tls_records_note_secret(struct tls_records *r, const char *line);
/* Takes the connection over from OpenSSL. The handshake has just finished, and
 * tls_records_note_secret has got its secrets. OpenSSL has not read ahead, and has written these n
 * bytes since it read last. False: OpenSSL must keep the connection, for example because it uses
 * TLS 1.2 or there is no memory; *r holds nothing then. */
bool tls_records_take(struct tls_records *r, SSL *ssl, const char *written, size_t n);
/* Continues a connection whose keys are in *r, which is zero otherwise. suite: the result of
 * tls_records_suite. False: it is unknown, or there is no memory. */
bool tls_records_begin(struct tls_records *r, unsigned suite);
unsigned tls_records_suite(const struct tls_records *r);
/* Frees the ciphers, and wipes the secrets. *r may be zero. */
void tls_records_end(struct tls_records *r);

/* ---- in ---------------------------------------------------------------------------------------- */

enum tls_opened {
    TLS_OPENED_MORE, /* there is no whole record yet */
    TLS_OPENED,      /* one was opened */
    TLS_OPENED_END, /* the peer has closed. The record is not consumed, so it can be opened again */
    TLS_OPENED_BAD  /* the peer breaks the protocol, or says that this side does */
};

/* Opens the first record of these n bytes. *used: its bytes; *len: those of its text, which may be
 * none. `to` has room for TLS_RECORD_ROOM bytes, or for n if that is less, and does not overlap. */
enum tls_opened tls_records_open(
    struct tls_records *r, const char *bytes, size_t n, char *to, size_t *len, size_t *used);

/* ---- out --------------------------------------------------------------------------------------- */

/* Appends the records of a text. False: there is no memory, and the connection must end. */
bool tls_records_seal(struct tls_records *r, const char *text, size_t n, struct buf *to);
/* Appends the last record: an alert about the peer's mistake, or close_notify. */
void tls_records_seal_alert(struct tls_records *r, struct buf *to);

#endif
