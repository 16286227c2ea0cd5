/* waiting.h - blocks clients until data arrive: BLPOP and its kin, XREAD with BLOCK, and WAIT
 * (replica/cmd_wait.h).
 *
 * A command that finds nothing leaves an observer for each key. It holds a command for that key
 * alone, which has an answer as soon as there are data: BLPOP a b 0 waits with BLPOP a 0 and BLPOP
 * b 0. The observers lie in the keys' shards (shm_observe.h), in the clients' order of arrival. The
 * transaction that finds nothing also writes them, so no change comes in between.
 *
 * A writer that changes such a key runs these commands (watch/serve.h) last in its transaction,
 * whichever workers the clients have. The longest waiting client comes first, the next one does not
 * see what it took, and an element moved to another key is handed on in the same step. The reply
 * reaches the client's worker by mail, if and only if the transaction commits (shm_mail.h).
 *
 * Several writers may try to serve a client with several keys at once, while it times out or
 * leaves. One word for each client in the control page, its cell, decides under the lock CHANNELS:
 * the client waits, is served, or the cell is another's. A writer changes the cell in its
 * transaction, so an undo restores it. The client's worker changes it by a single store.
 *
 * Data popped for a client reach an open connection, or go back to their place:
 *   - A writer first asks the kernel which blocked clients have left (hangup.h), however busy their
 *     workers are. It skips these, and those that CLIENT KILL has named, and serves the next one.
 *   - If the client's worker dies before the commit, the commit is refused, and the command runs
 *     again without the client.
 *   - If a worker reads its mail and finds that the client has left or was killed, it puts the data
 *     back (undelivered.h). So does the successor of a worker that died before it read its mail,
 *     also if the whole server died.
 * Nobody knows whether a client reads a reply that the kernel has accepted. If the client's machine
 * fails then, the data are lost.
 *
 * Process: workers; the housekeeper serves when it expires keys. Locks: the keys' shards, then
 * CHANNELS. Crash: see above; uncommitted changes are undone, and the client keeps waiting. If its
 * own worker dies, the successor runs the command again (worker/takeover.h), unless the client's
 * record has the reply already. The mail is removed only after that.
 */
#ifndef KVSTASH_CLIENTS_WAITING_H
#define KVSTASH_CLIENTS_WAITING_H

#include "runtime/call/cmd.h"

/* ---- a command that finds nothing ---- */

/* Blocks the client; the command then gives no reply. False: the command must reply that there is
 * nothing, as it does inside MULTI and scripts, and when it runs for a client that is blocked
 * already. timeout_ms 0: for ever. */
bool waiting_begin(struct cmd *c, int64_t timeout_ms);
/* Call it next for each key number k that may get data of this type. The format gives the command
 * to run then, as for cmd_effectf. */
void waiting_for(struct cmd *c, unsigned k, enum shm_type type, const char *format, ...);

/* Argument number `arg` means these bytes for as long as the client waits, as XREAD's $ means an
 * id. A successor runs the command again with them. Arguments are pinned in ascending order. */
void waiting_pin(struct cmd *c, int arg, const char *bytes, size_t n);

/* The command may also have an answer after some time, though nobody changes its keys: it runs
 * again in first_ms (-1: not known), and then each every_ms, within bounds. */
void waiting_looks_again(struct cmd *c, int64_t first_ms, int64_t every_ms);

/* ---- the client's worker ---- */

/* Has the client closed its connection, or is it marked to be closed? */
bool waiting_has_gone(const struct session *s);
/* The client's timeout has passed. False: a writer has just served it, and the reply is on its
 * way. */
bool waiting_time_out(struct engine *e, struct session *s);
/* The client leaves. */
void waiting_leave(struct engine *e, struct session *s);
/* Gives the reply in this mail to its client, and unblocks it. */
void waiting_deliver(struct engine *e, const char *bytes, size_t len);
/* The same, unless the client has gone: then it changes nothing, and returns false. */
bool waiting_deliver_if_there(struct engine *e, const char *bytes, size_t len);
/* Returns the wait that such mail is for (waiting_name). *comes_back: the popped data can be put
 * back. */
uint64_t waiting_name_in_message(const char *bytes, bool *comes_back);
/* Were data popped for a client that has gone, so that they must be put back? */
bool waiting_must_put_back(const struct engine *e, const char *bytes);
/* Queues them for that; they lie at this place of the mailbox (undelivered_keep). */
void waiting_take_back(struct engine *e, const char *bytes, size_t len, uint64_t place);
/* Any process: the client of this wait (waiting_name) is to be closed, so nobody serves it any
 * more. */
void waiting_kill(struct engine *e, unsigned worker, uint64_t wait);
/* Writes the request with which the client waits, with its pinned arguments (waiting_pin). */
void waiting_write_request(
    const struct session *s, int argc, const struct resp_arg *argv, struct resp_out *out);
/* When it began to wait (clock_ns), perhaps with an earlier worker. */
int64_t waiting_start_ns(const struct session *s);
/* How long it may wait with this worker; 0: for ever. */
int64_t waiting_timeout_ms(const struct session *s);
/* In how many ms its command runs again (waiting_looks_again); 0: only when a writer changes its
 * keys. */
int64_t waiting_next_look_ms(const struct session *s);
/* Runs the command again when that time has come. */
void waiting_look(struct engine *e, struct session *s);
/* The name of its wait, for other workers; 0: it is not blocked. */
uint64_t waiting_name(const struct session *s);
/* For a wait without keys: at the timeout this function replies, instead of a null. */
typedef void waiting_reply_fn(struct engine *e, struct session *s, struct resp_out *out);
void waiting_ends_with(struct session *s, waiting_reply_fn *reply);
/* Sends this error to all blocked clients of this worker, and closes them. */
void waiting_close_all(struct engine *e, const char *error);

/* Unblocks clients of this worker that would wait for keys in vain. fn gets each client with the
 * position of one of its keys; it writes an error and returns true to unblock it. */
#define WAITING_ERROR_MAX 512u
typedef bool waiting_judge_fn(
    struct engine *e, struct session *s, uint64_t position, char error[WAITING_ERROR_MAX]);
void waiting_judge(struct engine *e, waiting_judge_fn *fn);
/* Users have changed, and all sessions have renewed theirs (acl_users_renew). Clients that may no
 * longer run the command with which they wait for keys get NOPERM. */
void waiting_check_rights(struct engine *e);

/* Clears the cells of the slot's previous owner. */
void waiting_inherit(struct engine *e);

/* ---- CLIENT UNBLOCK ---- */

/* Unblocks a client of any worker, in c's transaction, which it begins. False: the client is not
 * blocked. */
bool waiting_unblock(struct cmd *c, unsigned worker, uint64_t wait, bool error);
/* The wait that a cell of a worker belongs to; 0: none. */
uint64_t waiting_in_cell(const struct engine *e, unsigned worker, unsigned cell);

#endif
