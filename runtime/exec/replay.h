/* replay.h - the rules for commands that another server has run, or this one earlier: those of an
 * append-only file, of a primary's stream, and of slots that move here.
 *
 * Loader and replica share these rules, so that both take the same forms and see the same failures.
 *
 * 1. Such a command has been accepted once. If it has a form that no client may send, or its writer
 *    had other limits, the command checks replay_is() and accepts it.
 * 2. It has failed only if its whole reply is an error. An error inside an array is the result for
 *    one item (BF.MADD on a full filter), and its writer had the same result.
 * 3. It means what it meant to its writer. That differs between kv-stash and Redis for some JSON
 *    commands (lib/json/json_legacy.h), which ask replay_is_from_kvstash().
 *
 * tests/proofs/ways checks these, also with Redis and Valkey as the writer.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_EXEC_REPLAY_H
#define KVSTASH_EXEC_REPLAY_H

#include "runtime/call/cmd.h"

#define REPLAY_ERROR_MAX 200u /* bytes of an error's text, with its NUL */

/* Does the command come from a log or from another server's stream? */
static inline bool
replay_is(const struct cmd *c)
{
    return c->tx->bare || c->engine->exec.applies || cmd_fills(c);
}

/* The bytes up to which the command may extend a string. Its writer had its own
 * proto-max-bulk-len. */
static inline size_t
replay_string_max(const struct cmd *c)
{
    return replay_is(c) ? SHM_BLOB_MAX : cmd_bulk_max(c);
}

/* May the command take a value of `bytes` bytes to another shard without a copy? A replica or a
 * loader has other keys in that value's shard. It may have to copy, and cannot refuse. */
bool replay_could_copy(const struct cmd *c, uint64_t bytes);

/* Do a cluster's limits on databases and patterns apply? A log may be from before the server was a
 * node, so loaders run it as it ran then, and judge the result (persist/load_cluster.h). */
static inline bool
replay_has_cluster_limits(const struct cmd *c)
{
    return c->engine->cluster && !c->tx->bare;
}

/* Sets who wrote the commands that this process replays from now on. At first it is kv-stash. */
void replay_set_from_redis(bool from_redis);
/* Is the command replayed, and has a kv-stash of any version written it? */
bool replay_is_from_kvstash(const struct cmd *c);

/* The row of a command by its usual name, also of one that Redis 8.12 writes only to its log and
 * its replicas. NULL: there is none. */
const struct command_row *replay_find_row(const char *name, size_t len);

/* Has the command failed whose RESP2 reply stands in `reply`? For EXEC: has one of its commands?
 * If so, `error` gets the text, without the '-'. An empty buffer is no failure. */
bool replay_failed(
    const struct command_row *row, const struct buf *reply, char error[REPLAY_ERROR_MAX]);

/* A replica discards a whole transaction that has a command which it lacks. So replicas get such a
 * command in a script that calls it with redis.pcall, and the file gets a plain command. This is
 * cmd_effectf() for one of the two. In a cluster replicas get the file's command too: a node that
 * takes over slots reads the same stream, and refuses scripts on their keys. */
enum replay_reader { REPLAY_FILE, REPLAY_REPLICAS };
void replay_effectf(struct cmd *c, enum replay_reader reader, const char *format, ...);

#endif
