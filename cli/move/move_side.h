/* move_side.h - the source or the target of a move: its primaries, a connection to each, and their
 * records.
 *
 * A side is found through the addresses that the operator has named. If none leads to a primary,
 * the primaries and replicas that it had last are asked.
 *
 * Process: kvstash-cli. Fails: false or NULL, with `fault`.
 */
#ifndef KVSTASH_CLI_MOVE_SIDE_H
#define KVSTASH_CLI_MOVE_SIDE_H

#include "cli/move/move_fault.h"
#include "cli/move/move_rules.h"
#include "cli/restore/restore_servers.h"

#define MOVE_REPLY_MS 10000 /* then a primary counts as lost, and may have a successor */
#define MOVE_CLIENT_NAME "kvstash-move"

enum move_product { MOVE_KVSTASH, MOVE_REDIS, MOVE_VALKEY };

struct move_side {
    const char *role;      /* "source" or "target" */
    const char *named;     /* --from or --to */
    struct tool_options o; /* with this side's login; while it is open, they reach it */
    struct move_fault *fault;
    struct buf known; /* "host:port," for each server that it had last */
    char host[LINK_HOST_MAX];
    bool gets_redis_stream; /* for move_side_take: some JSON commands mean something else there */
    /* ---- while it is open ---- */
    struct restore_servers servers;
    enum move_product product;
    struct move_shard *shard; /* one for each of `servers` */
};

/* `password_variable` names the side's variable of the environment. False: `named` is no list of
 * addresses. Call move_side_destroy in either case. */
bool move_side_init(struct move_side *s, const struct tool_options *o,
    const struct tool_login *login, const char *password_variable);
void move_side_destroy(struct move_side *s);
/* Connects, and calls move_side_read. Close in either case. */
bool move_side_open(struct move_side *s);
/* Opens `s`, which is zeroed, as a second view of an open side. Destroy it in either case. */
bool move_side_open_again(struct move_side *s, const struct move_side *open);
void move_side_close(struct move_side *s);
/* Do all named addresses that answer lead to the primaries of this open side? A former primary that
 * has restarted, or an unrelated server, must not stand in for the others. */
bool move_side_is_one(struct move_side *s);
/* Fills `shard` again, and calls move_side_note_servers. */
bool move_side_read(struct move_side *s);
/* Renews `known`. A replica that an operator has detached must not stand in for its old primary. */
bool move_side_note_servers(struct move_side *s);
/* Do all primaries still answer as such? It leaves the fault as it is. */
bool move_side_lives(struct move_side *s);
/* Sets how long each connection waits for a reply. */
void move_side_limit_wait(struct move_side *s, int reply_ms);

static inline unsigned
move_side_count(const struct move_side *s)
{
    return s->servers.count;
}

static inline bool
move_side_is_cluster(const struct move_side *s)
{
    return s->servers.primaries != NULL;
}

static inline struct link *
move_side_link(struct move_side *s, unsigned shard)
{
    return &s->servers.all[shard].link;
}

/* The primary that had this slot when the side was opened. */
static inline unsigned
move_side_owner(const struct move_side *s, unsigned slot)
{
    return s->servers.primaries ? s->servers.primaries->of_slot[slot] : 0;
}

/* For the end of a message about a target whose data have gone wrong: "", or a further sentence. */
const char *move_side_expiry_hint(const struct move_side *s);
uint64_t move_side_keys(const struct move_side *s);
/* Finds the next database with keys in a reply to INFO, from *at on. False: there is none. */
bool move_side_next_database(const char **at, uint64_t *db, uint64_t *keys);

/* The code in an element of the reply to FUNCTION LIST WITHCODE; its length is 0 without one. */
struct resp_arg move_side_code_of(const struct resp_value *library);

/* Sends the words, which end with NULL. The caller destroys the reply. NULL also for an error. */
struct resp_value *move_side_ask(struct move_side *s, unsigned shard, const char *const *words);
/* The same for a command whose reply says no more. */
bool move_side_tell(struct move_side *s, unsigned shard, const char *const *words);
/* Where the shard's stream ends, after all writes that a client has seen. It fails on a replica. */
bool move_side_ask_end(struct move_side *s, unsigned shard, struct move_position *end);

/* `line` is the client's in CLIENT LIST. True: it has appended one request. */
typedef bool move_side_client_fn(struct buf *out, struct resp_arg id, const char *line);
/* Sends these requests in one pipeline, because there may be thousands. */
bool move_side_each_client(struct move_side *s, unsigned shard, move_side_client_fn *fn);

/* Shuts out the connections of earlier tools. Read the records again afterwards. */
bool move_side_take(struct move_side *s);
/* Appends the request that stores this record. */
void move_side_request_record(
    const struct move_side *s, const struct move_record *r, struct buf *out);
/* Stores the record on a side that was taken. NULL: deletes it. */
bool move_side_put_record(struct move_side *s, unsigned shard, const struct move_record *r);

#endif
