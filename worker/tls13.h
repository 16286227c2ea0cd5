/* tls13.h - encrypts and decrypts TLS 1.3 records after the handshake (base/tls/tls_records.h), so
 * that a successor can continue the connection.
 *
 * Bytes from the socket lie in `came` until they are decrypted (opened) into the connection's
 * input. Replies are encrypted (sealed) into `sealed`, and sent from there. Both lie in shared
 * buffers, and the connection table has the keys and the position of each direction (struct
 * conn_tls_sh). So a successor decrypts what was only read, sends what was only encrypted, and
 * encrypts the rest.
 *
 * Process: worker. Locks: none. Crash: at each point the table holds a consistent state. Fails:
 * without memory the connection closes.
 */
#ifndef KVSTASH_WORKER_TLS13_H
#define KVSTASH_WORKER_TLS13_H

#include "lib/base/tls/tls_records.h"
#include "worker/conn.h"

/* The state of a TLS connection of any version; tls.c uses it too. */
struct tls_conn {
    SSL *ssl; /* for the handshake and older versions; NULL: the worker handles the records */
    struct tls_records records;
    struct conn_tls_sh *shared; /* NULL: no other worker can continue it */
    struct buf came, sealed;    /* with memory that is lent */
    uint32_t read, made;        /* positions in the socket's bytes: the ends of these two */
    size_t mark;                /* the length of `sealed` at OpenSSL's last read */
    ev_tstamp heard_at;         /* when the handshake began */
    bool heard, up, ended, broken;
};

/* Call it after the handshake. Takes over the records if it can; otherwise OpenSSL keeps them. */
void tls13_take(struct conn *c);
/* Stores the keys in the table. False: no other worker can continue the connection. */
bool tls13_share(struct conn *c);
/* Restores the keys and positions from the table; conn->tls is empty. False: no memory. */
bool tls13_resume(struct conn *c);

/* Notes in the table where the next read puts its bytes. */
void tls13_input(struct conn *c);
/* Decrypts `came` into the connection's input, which has room for as many bytes. Returns how many
 * there are; -EAGAIN: none yet; 0: the client's end; -EPROTO: it breaks the protocol. */
ssize_t tls13_open(struct conn *c);
/* Copies undecrypted input for a move to another worker (transit.h). False: it cannot. */
bool tls13_pack(struct conn *c);
/* Encrypts the first n bytes of the replies; `sealed` is empty. False: no memory. */
bool tls13_seal(struct conn *c, size_t n);

/* ---- for a successor's check of all connections (takeover.c) ---- */

/* Converts the kernel's counts into positions in the plain text. False: the table has no keys. */
bool tls13_count(int fd, uint32_t *read, uint32_t *sent);
/* After tls13_count: the shared buffers that the connection needs. Each word names one, whose bytes
 * between the two positions are in use. */
struct tls13_need {
    uint64_t word;
    uint32_t from, to;
};
void tls13_needs(int fd, struct tls13_need need[2]);

#endif
