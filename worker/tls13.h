/* tls13.h - a client's connection over TLS 1.3, behind the handshake: the worker opens and seals its
 * records itself (base/tls/tls_records.h), and a successor can go on with it.
 *
 * What was read from the socket lies in `came` until it is opened into the connection's input; replies
 * are sealed into `sealed`, and leave from there. Both lie in pieces, and the table of connections has
 * the keys and says how far each direction is (struct conn_tls_sh). So a successor opens what was read
 * and not opened, sends what was sealed and not sent, and seals what was not.
 *
 * Process: worker. Locks: none. Crash: at each point the table tells a successor a state that is
 * right. Fails: without memory the connection ends.
 */
#ifndef KVSTASH_WORKER_TLS13_H
#define KVSTASH_WORKER_TLS13_H

#include "lib/base/tls/tls_records.h"
#include "worker/conn.h"

/* What a connection over TLS has, of whatever version; tls.c's too. */
struct tls_conn {
    SSL *ssl; /* makes the handshake, and then the records of older versions; NULL: they are ours */
    struct tls_records records;
    struct conn_tls_sh *shared; /* NULL: nobody else can go on with it */
    struct buf came, sealed;    /* with memory that is lent */
    uint32_t read, made;        /* positions in the socket's bytes: the ends of these two */
    size_t mark; /* of what is sealed, OpenSSL has written so much before it read last */
    bool heard, up, ended, broken;
};

/* The handshake has just ended. Takes the records over, if it can; else OpenSSL goes on with them. */
void tls13_take(struct conn *c);
/* The table has the keys from now on. False: nobody else can go on with the connection. */
bool tls13_share(struct conn *c);
/* The keys and the rest as the table has them; conn->tls is empty. False: no memory. */
bool tls13_resume(struct conn *c);

/* Before the socket is read: the table says where the bytes will lie. */
void tls13_input(struct conn *c);
/* Opens what came into the connection's input, which has room for as many bytes. Returns how many
 * there are; -EAGAIN: none yet; 0: the client's end; -EPROTO: it breaks the protocol. */
ssize_t tls13_open(struct conn *c);
/* What was read and not opened is ready for the way to another worker (transit.h). False: it is not. */
bool tls13_pack(struct conn *c);
/* Seals the first n bytes of the replies; nothing is sealed yet. False: no memory. */
bool tls13_seal(struct conn *c, size_t n);

/* ---- for the successor's look at all connections (takeover.c) ---- */

/* Turns what the kernel has counted into positions of text. False: nobody has the keys. */
bool tls13_count(int fd, uint32_t *read, uint32_t *sent);
/* Behind tls13_count: the pieces that the connection needs. Each word names one, in which the bytes
 * from the first position to the second are somebody's. */
struct tls13_need {
    uint64_t word;
    uint32_t from, to;
};
void tls13_needs(int fd, struct tls13_need need[2]);

#endif
