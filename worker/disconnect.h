/* disconnect.h - logs the clients that the server disconnects or refuses, with address, reason,
 * size and limit.
 *
 * The lines have the words and levels of redis-server's, because people search for those. The
 * module also logs cases that redis-server does not. For each kind a worker writes a few lines in a
 * period, counts the others, and logs the count when the period ends. It escapes text that clients
 * chose: names, and what they sent.
 *
 * Call one of the functions that take a connection once, before conn_close. A client that
 * disconnects by itself is not logged; the process that runs CLIENT KILL logs that
 * (observe/admin_log.h).
 *
 * Process: worker. Locks: none, and the caller may hold none, because logging is a system call.
 * Fails: without memory the line lacks the client.
 */
#ifndef KVSTASH_WORKER_DISCONNECT_H
#define KVSTASH_WORKER_DISCONNECT_H

#include "runtime/clients/clients.h"
#include "runtime/config/config.h"
#include "worker/conn.h"

/* The client has left `bytes` unread, which exceeds the hard limit, or the soft one for too long.
 */
void disconnect_output(
    struct conn *c, uint64_t bytes, const struct config_output_limit *l, bool soft);
/* The client has not logged in, and has left more than conn.login_limit bytes unread. */
void disconnect_before_login(struct conn *c, uint64_t bytes);
/* Its unfinished request is longer than client-query-buffer-limit. */
void disconnect_query(struct conn *c);
/* Its buffers alone exceed the limit for all clients. */
void disconnect_memory(struct conn *c, uint64_t bytes);
/* It sent something that is not a request; `in` begins with that. */
void disconnect_protocol(struct conn *c, const char *error);
/* It was silent for longer than `timeout`. */
void disconnect_idle(struct conn *c, int64_t silent_s, int64_t timeout_s);
/* There is no private memory for its requests or replies. */
void disconnect_short(struct conn *c);
/* SESSION_CLOSE_NOW was set, for the reason in session.end. */
void disconnect_asked(struct conn *c);

/* The worker closes one of the largest clients, because all clients' buffers take `all` bytes. */
void disconnect_largest(
    struct worker *w, const struct client_view *v, uint64_t all, uint64_t limit);
/* TLS failed on the connection. */
void disconnect_tls(struct conn *c, const char *why);
/* maxclients is reached, apart from `reserved` places that this client may not use. */
void disconnect_too_many(struct worker *w, const char *address, uint64_t reserved);
/* protected-mode refuses the client. */
void disconnect_protected(struct worker *w, const char *address);

/* Logs the counts of suppressed lines. Regular work. */
void disconnect_cron(struct worker *w);

#endif
