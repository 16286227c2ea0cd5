/* subscriptions.h - what this worker's clients listen to.
 *
 * Private memory: for each channel its clients in the order in which they came, for each client what
 * it listens to. What others need to know of it, the number of clients, is told to the region first
 * (channels.h). In between the worker delivers what was sent till then (engine_hooks.hear), so that
 *   - who begins to listen gets exactly what is sent after that moment,
 *   - who ends gets everything that was sent before, and then its confirmation.
 *
 * Process: worker. Locks: CHANNELS, in transactions of its own; none may be under way. Crash: the
 * region still knows of the listeners, so messages go on to come; the heir makes the private part anew
 * from what the clients' records tell (subscriptions_resume).
 */
#ifndef KVSTASH_CLIENTS_SUBSCRIPTIONS_H
#define KVSTASH_CLIENTS_SUBSCRIPTIONS_H

#include "runtime/call/cmd.h"
#include "runtime/pubsub/channels.h"

/* Called for each name when it is done. */
typedef void subscriptions_fn(struct cmd *c, enum channels_kind kind, const char *name, size_t len);

/* The session listens to the names in the arguments first .. argc - 1; to some it may do so already.
 * False: nothing has changed, c->tx->want says why. */
bool subscriptions_join(struct cmd *c, enum channels_kind kind, int first, subscriptions_fn *done);
/* It does so no more; first == argc: to none of this kind. */
bool subscriptions_leave(struct cmd *c, enum channels_kind kind, int first, subscriptions_fn *done);
/* Nobody listens any more to the names of this kind that fn is true for; `left` is called for each
 * session and name. False: nothing has changed, for want of memory or of a lock. */
typedef bool subscriptions_name_fn(struct engine *e, const char *name, size_t len);
typedef void subscriptions_left_fn(
    struct engine *e, struct session *s, const char *name, size_t len);
bool subscriptions_drop(struct engine *e, enum channels_kind kind, subscriptions_name_fn *fn,
    subscriptions_left_fn *left);
/* The session ends, or begins anew: all its subscriptions are gone, without a word. */
void subscriptions_end(struct engine *e, struct session *s);

/* Private memory that these take, but for the names. */
size_t subscriptions_bytes(const struct session *s);

/* Does any session listen to this name? */
bool subscriptions_any(
    const struct engine *e, enum channels_kind kind, const char *name, size_t len);
/* Calls fn for each session that listens to this name, in the order in which they came. */
typedef void subscriptions_each_fn(void *arg, struct session *s);
void subscriptions_each(const struct engine *e, enum channels_kind kind, const char *name,
    size_t len, subscriptions_each_fn *fn, void *arg);
/* Calls fn for each pattern that fits the channel. */
typedef void subscriptions_pattern_fn(void *arg, const char *pattern, size_t len);
void subscriptions_matching(const struct engine *e, const char *channel, size_t len,
    subscriptions_pattern_fn *fn, void *arg);

/* ---- for a successor, and by him (saved.h) ---- */

struct resp_out;
/* Writes requests that tell what the session listens to. */
void subscriptions_save(const struct session *s, struct resp_out *out);
/* So many bytes, about. */
size_t subscriptions_saved_bytes(const struct session *s);
/* While clients are taken over the region is told nothing: it knows of them all, and must not be told
 * of the first ones alone. False: no private memory. */
bool subscriptions_begin_resume(struct engine *e);
/* All are there: it is told where it knows something else. */
void subscriptions_end_resume(struct engine *e);
/* In between: the session has begun to listen to the names in argv[1 ..], or has ended to; none: it has
 * ended to listen to all of this kind. False: no private memory. */
bool subscriptions_resume(struct engine *e, struct session *s, enum channels_kind kind,
    bool listens, int argc, const struct resp_arg *argv);
/* Has the region known of this worker's listeners all the time, for each name of the session? If not,
 * messages may have passed it by. */
bool subscriptions_are_told(const struct session *s);

/* Regular work: tells the region what it could not be told before, for want of memory, and makes good
 * what predecessors told. */
void subscriptions_cron(struct engine *e);
void subscriptions_close(struct engine *e);

#endif
