/* waiting.h - clients that wait for data: BLPOP and its kin, XREAD with BLOCK; and WAIT (replica/cmd_wait.h).
 *
 * A command that finds nothing says so for each key, with a command of that key alone that would have an
 * answer as soon as there is data (BLPOP a b 0 waits with BLPOP a 0 and BLPOP b 0). These lie in the keys'
 * shards (shm_observe.h), in the order in which the clients came, and the transaction that finds nothing
 * is the one that leaves them: nothing comes in between.
 *
 * Whoever then changes such a key runs them (watch/serve.h), when all else of his transaction is done and before it
 * commits, on whatever worker the clients are: who waited longest comes first, what one takes the next does
 * not see, and what one gives to another key is handed on in the same step. The reply goes to the client's
 * worker by mail, if and only if the transaction commits (shm_mail.h).
 *
 * A client may be served by several at once, if it waits for several keys, while its time is over or it
 * leaves. One word for each client in the control page decides, under the lock CHANNELS: it WAITS, was
 * SERVED, or is another's. Who serves changes it in his transaction, so it is undone with that; the
 * client's worker changes it by a single store.
 *
 * What is taken for a client reaches an open connection, or is in its place again:
 *   - Who serves asks the kernel first which waiting clients have left (hangup.h), however busy their workers are: these
 *     get nothing, and the next one in the row does. Nor do those that CLIENT KILL has named.
 *   - If the client's worker dies before the commit, that is refused, and the command runs again without the client.
 *   - A worker that finds, when it reads its mail, that the client has left since or was killed puts the data back
 *     (unserved.h). So does the heir of a worker that died before it read its mail, also if the whole server died.
 * Nobody can tell whether a reply that the kernel has taken is read: if the client's machine fails then, it is lost.
 *
 * Process: workers; the housekeeper serves with what it lets expire. Locks: the keys' shards, then
 * CHANNELS. Crash: as told; what is uncommitted is undone, and the client waits on. If its own worker dies, the successor
 * runs the command anew (worker/takeover.h), unless the client's record has the reply already: mail is removed behind that.
 */
#ifndef KVSTASH_CLIENTS_WAITING_H
#define KVSTASH_CLIENTS_WAITING_H

#include "runtime/call/cmd.h"

/* ---- a command that finds nothing ---- */

/* May it wait? Then it gives no reply now. False: it replies that there is nothing, as it does inside
 * MULTI and scripts, and when it is run for a client that waits already. timeout_ms 0: for ever. */
bool waiting_begin(struct cmd *c, int64_t timeout_ms);
/* Behind it, for each key number k that may bring something of this type: the command to run then, in the
 * words of cmd_effectf. */
void waiting_for(struct cmd *c, unsigned k, enum shm_type type, const char *format, ...);

/* Argument number `arg` means these bytes for as long as the client waits, as XREAD's $ means an id.
 * A successor asks the command again with them. Arguments are pinned in ascending order. */
void waiting_pin(struct cmd *c, int arg, const char *bytes, size_t n);

/* The command may also have an answer after some time, though nobody changes its keys: it runs again in first_ms
 * (-1: not known), and then each every_ms, within bounds. */
void waiting_looks_again(struct cmd *c, int64_t first_ms, int64_t every_ms);

/* ---- the client's worker ---- */

/* Has it closed its connection, or is it to be closed? */
bool waiting_has_gone(const struct session *s);
/* Its time is over. False: it is served at this moment, the reply is on its way. */
bool waiting_time_out(struct engine *e, struct session *s);
/* The client leaves. */
void waiting_leave(struct engine *e, struct session *s);
/* The client that the mail is for is told the reply, and waits no longer. */
void waiting_deliver(struct engine *e, const char *bytes, size_t len);
/* The same, unless the client has gone: then it changes nothing, and returns false. */
bool waiting_deliver_if_there(struct engine *e, const char *bytes, size_t len);
/* Whose wait such mail is for (waiting_name). comes_back: can what was taken be put back? */
uint64_t waiting_letter(const char *bytes, bool *comes_back);
/* Was something taken for a client that has gone, and is to be put back? */
bool waiting_is_in_vain(const struct engine *e, const char *bytes);
/* Then it is kept for that; it lies at this place of the mailbox (unserved_keep). */
void waiting_take_back(struct engine *e, const char *bytes, size_t len, uint64_t place);
/* Any process: the client of this wait (waiting_name) is to be closed, so nobody serves it any more. */
void waiting_kill(struct engine *e, unsigned worker, uint64_t wait);
/* Writes the request with which the client waits, with its pinned arguments (waiting_pin). */
void waiting_write_request(
    const struct session *s, int argc, const struct resp_arg *argv, struct resp_out *out);
/* When it began to wait (clock_ns), perhaps with an earlier worker. */
int64_t waiting_start_ns(const struct session *s);
/* How long it may wait with this worker; 0: for ever. */
int64_t waiting_timeout_ms(const struct session *s);
/* In how many ms its command runs again (waiting_looks_again); 0: only when somebody changes its keys. */
int64_t waiting_next_look_ms(const struct session *s);
/* That time has come. */
void waiting_look(struct engine *e, struct session *s);
/* What other workers may call its wait; 0: it does not wait. */
uint64_t waiting_name(const struct session *s);
/* For who waits for no keys: at the end this replies, and not null. */
typedef void waiting_reply_fn(struct engine *e, struct session *s, struct resp_out *out);
void waiting_ends_with(struct session *s, waiting_reply_fn *reply);
/* All clients of this worker that wait are told this error, and closed. */
void waiting_close_all(struct engine *e, const char *error);

/* Clients of this worker that would wait for keys in vain get an error: fn is asked of each, with the
 * position of one of its keys, and writes the error if so. */
#define WAITING_ERROR_MAX 512u
typedef bool waiting_judge_fn(
    struct engine *e, struct session *s, uint64_t position, char error[WAITING_ERROR_MAX]);
void waiting_judge(struct engine *e, waiting_judge_fn *fn);
/* Users have changed, and all sessions have looked at theirs (acl_users_renew). Clients that may no
 * longer run the command with which they wait for keys get NOPERM. */
void waiting_check_rights(struct engine *e);

/* A new owner of the slot: nobody of his predecessor's waits. */
void waiting_inherit(struct engine *e);

/* ---- CLIENT UNBLOCK ---- */

/* Ends the waiting of a client of any worker, in c's transaction, which it begins. False: it does not wait. */
bool waiting_unblock(struct cmd *c, unsigned worker, uint64_t wait, bool error);
/* The wait that a cell of a worker belongs to; 0: none. */
uint64_t waiting_in_cell(const struct engine *e, unsigned worker, unsigned cell);

#endif
