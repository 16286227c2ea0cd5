/* peer.h - an asynchronous RESP client: it sends commands to one server, and passes each reply to a
 * callback. It logs NOAUTH and NOPERM, also where the caller discards the reply.
 *
 * Process: sentinel. Fails: calls `lost`, and none of the pending callbacks.
 */
#ifndef KVSTASH_SENTINEL_PEER_H
#define KVSTASH_SENTINEL_PEER_H

#include "lib/resp/resp_read.h"
#include "sentinel/wire.h"

struct peer;

/* The peer owns the reply, which is valid until the callback returns. The callback may close the
 * peer. */
typedef void peer_answer(void *arg, const struct resp_value *reply);

struct peer_callbacks {
    void (*lost)(void *arg, const char *why); /* must close the peer */
    peer_answer *told;                        /* gets unsolicited pub/sub messages */
    void *arg;
};

struct peer *peer_open(struct ev_loop *loop, const struct endpoint *to, const char *source,
    SSL_CTX *tls, const struct peer_callbacks *callbacks);
/* NULL is allowed. */
void peer_close(struct peer *p);
/* Sends a command, whose words end with NULL. answer NULL: it discards the reply. */
void peer_ask(struct peer *p, peer_answer *answer, void *arg, ...) __attribute__((sentinel));
/* The same for n words of any bytes. */
void peer_ask_words(struct peer *p, peer_answer *answer, void *arg, unsigned n,
    const char *const words[], const size_t len[]);
/* Has the function log in again when the other side answers NOAUTH or NOPERM: one of the two
 * passwords may have been corrected since. The command that was refused is not repeated. */
typedef void peer_login(void *arg, struct peer *p);
void peer_keep_login(struct peer *p, peer_login *log_in, void *arg);
/* How many answers are still to come. */
unsigned peer_pending(const struct peer *p);
/* Has the other side accepted the TCP connection? It may have closed it since. */
bool peer_was_accepted(const struct peer *p);
/* The address that this machine has on the connection; false: none yet. */
bool peer_own_address(const struct peer *p, char ip[INET6_ADDRSTRLEN]);

#endif
