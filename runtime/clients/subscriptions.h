/* subscriptions.h - keeps the Pub/Sub subscriptions of this worker's clients.
 *
 * Private memory holds each channel's clients in the order of their arrival, and each client's
 * channels. Other workers need only the number of clients, so a change first updates that in the
 * region (channels.h). Then the worker delivers the messages sent so far (engine_hooks.hear), and
 * then changes its lists. So
 *   - a new subscriber gets exactly the messages sent after that update;
 *   - a client that unsubscribes gets all messages sent before it, and then its confirmation.
 *
 * Process: worker. Locks: CHANNELS, in transactions of its own; no other may be running. Crash: the
 * region keeps the counts, so messages keep arriving. The successor rebuilds the private lists from
 * the clients' records (subscriptions_resume).
 */
#ifndef KVSTASH_CLIENTS_SUBSCRIPTIONS_H
#define KVSTASH_CLIENTS_SUBSCRIPTIONS_H

#include "runtime/call/cmd.h"
#include "runtime/pubsub/channels.h"

/* Called for each name when it is done. */
typedef void subscriptions_fn(struct cmd *c, enum channels_kind kind, const char *name, size_t len);

/* Subscribes to the arguments first .. argc - 1; the session may have some already. False: nothing
 * has changed, and c->tx->want says why. */
bool subscriptions_join(struct cmd *c, enum channels_kind kind, int first, subscriptions_fn *done);
/* Unsubscribes likewise; first == argc: from all of this kind. */
bool subscriptions_leave(struct cmd *c, enum channels_kind kind, int first, subscriptions_fn *done);
/* Unsubscribes all clients from the names of this kind that fn selects, and calls `left` for each
 * session and name. False: nothing has changed, for lack of memory or a lock. */
typedef bool subscriptions_name_fn(struct engine *e, const char *name, size_t len);
typedef void subscriptions_left_fn(
    struct engine *e, struct session *s, const char *name, size_t len);
bool subscriptions_drop(struct engine *e, enum channels_kind kind, subscriptions_name_fn *fn,
    subscriptions_left_fn *left);
/* The session ends or is reset: drops all its subscriptions without confirmations. */
void subscriptions_end(struct engine *e, struct session *s);

/* The private memory of its subscriptions, without the names. */
size_t subscriptions_bytes(const struct session *s);

/* Does any session listen to this name? */
bool subscriptions_any(
    const struct engine *e, enum channels_kind kind, const char *name, size_t len);
/* Calls fn for each session that listens to this name, in the order in which they came. */
typedef void subscriptions_each_fn(void *arg, struct session *s);
void subscriptions_each(const struct engine *e, enum channels_kind kind, const char *name,
    size_t len, subscriptions_each_fn *fn, void *arg);
/* Calls fn for each pattern that matches the channel. */
typedef void subscriptions_pattern_fn(void *arg, const char *pattern, size_t len);
void subscriptions_matching(const struct engine *e, const char *channel, size_t len,
    subscriptions_pattern_fn *fn, void *arg);

/* ---- saving and restoring (saved_session.h) ---- */

struct resp_out;
/* Writes requests that restore the session's subscriptions. */
void subscriptions_save(const struct session *s, struct resp_out *out);
/* Estimates their size in bytes. */
size_t subscriptions_saved_bytes(const struct session *s);
/* Suspends updates of the region during a takeover: it already counts all clients, and must not get
 * the count of only the first ones. False: no private memory. */
bool subscriptions_begin_resume(struct engine *e);
/* All clients are restored: counts that differ in the region will be corrected. */
void subscriptions_end_resume(struct engine *e);
/* Between those two: replays a subscription to the names in argv[1 ..], or its end. An end without
 * names applies to all of this kind. False: no private memory. */
bool subscriptions_resume(struct engine *e, struct session *s, enum channels_kind kind,
    bool listens, int argc, const struct resp_arg *argv);
/* Has the region counted this worker's subscribers all the time, for each name of the session? If
 * not, the session may have missed messages. */
bool subscriptions_are_recorded(const struct session *s);

/* Regular work: retries updates of the region that failed for lack of memory, and corrects the
 * counts of predecessors. */
void subscriptions_cron(struct engine *e);
void subscriptions_close(struct engine *e);

#endif
