/* fanout.h - runs a command without keys on each primary of a cluster, and collects their partial
 * answers.
 *
 * The worker that has the client is the coordinator. Each primary runs the same command with the
 * same arguments, sees from fanout_part that a part is wanted, and packs that instead of a reply:
 *
 *     struct fanout_part *part = fanout_part(c);
 *     if (part)
 *         ... pack what this node has in part->slots into part->out
 *     else if (fanout_of(c)->gather(c, &request, &parts))
 *         ... merge the parts, and reply
 *     fanout_end(c);
 *
 * While parts are missing, the command is parked, and runs again from its beginning. Rounds that
 * are complete return at once then. Nothing of this lies in the region, so a successor or an
 * offload worker asks again. Each slot is in exactly one part, or the reply is an error; a slot
 * that moves key by key is in two, which share no key.
 *
 * replication/cluster/ has the implementation. Process: workers. Locks: as each function says.
 */
#ifndef KVSTASH_EXEC_FANOUT_H
#define KVSTASH_EXEC_FANOUT_H

#include "lib/base/pack.h"
#include "lib/base/slot_set.h"
#include "runtime/call/cmd.h"
#include "runtime/exec/exec_slots.h"
#include "runtime/server/part.h"

#define FANOUT_ROUNDS 2u
#define FANOUT_BYTES_MAX ((size_t)512 << 20) /* of all parts of one command */
#define FANOUT_PREFIX_BITS 12u
#define FANOUT_DAMAGED "ERR a message between the nodes is damaged: check that they run one version"

enum fanout_kind {
    FANOUT_READ,
    FANOUT_WRITE, /* parts change keys, and may run twice */
    FANOUT_NODES, /* asks the other nodes with a prefix instead of the primaries, once at most */
};

struct fanout_request {
    enum fanout_kind kind;
    unsigned round;            /* below FANOUT_ROUNDS */
    unsigned prefix;           /* FANOUT_NODES: the first FANOUT_PREFIX_BITS of their ids */
    int64_t timeout_ms;        /* from the command's first try; 0: none */
    const struct buf *context; /* for each part; if it changes, the round begins again */
};

/* In no order. They are input from outside, and last until fanout_end. */
struct fanout_parts {
    struct unpack *all;
    size_t count;
};

struct fanout_part {
    struct slot_set slots;
    struct unpack context;
    struct buf out;
    bool is_first; /* it has the node's lowest slot: a node may give several parts to one command */
    const char *refusal; /* set it to a constant reason, and the coordinator tries again soon */

    /* True if slots leave this node key by key. Then list_leaving must run at a moment at which
     * these slots have the keys that the part has seen. */
    bool has_leaving;
    struct buf leaving;
    /* Slots that arrive key by key: the keys that their owner has answered for, sorted. */
    struct resp_arg *excluded;
    size_t excluded_count;
};

struct fanout {
    /* ---- the coordinator; it holds no lock, except in MULTI and scripts ---- */
    /* False: return; an error was replied, or the command runs again. */
    bool (*gather)(struct cmd *c, const struct fanout_request *request, struct fanout_parts *parts);
    void (*end)(struct session *s);
    /* The first FANOUT_PREFIX_BITS of this node's id. */
    unsigned (*own_prefix)(const struct engine *e);
    bool (*has_slots)(const struct engine *e);

    /* ---- a part ---- */
    bool (*covers)(const struct fanout_part *part, const char *key, size_t len);
    /* False: at this moment the part covers all keys of the node. Needs no lock. */
    bool (*has_other_keys)(const struct engine *e, const struct fanout_part *part);
    /* Replaces part->leaving. The caller holds all shards. */
    void (*list_leaving)(struct cmd *c, struct fanout_part *part);

    /* ---- the catalog of indexes (sentinel/node/catalog.h); no lock is held ---- */
    /* False: the node is joining, and may lack indexes. Any lock may be held for this one. */
    bool (*has_catalog)(const struct engine *e);
    /* Asks the agent to apply a command to the catalog with this digest; NULL reports a flush.
     * The command runs again and calls await_change, unless an error was replied. */
    void (*change)(struct cmd *c, uint64_t digest, const struct buf *command);
    /* Replies, or has the command run again: from its start if the catalog was another one. */
    void (*await_change)(struct cmd *c);
};

/* A session's bytes for PART_cluster. */
struct fanout_session {
    struct fanout_query *query; /* that it coordinates */
    struct fanout_part *part;   /* that it computes at this moment */
    bool is_link;               /* its client is a coordinator */
};

/* Only in a cluster. */
static inline const struct fanout *
fanout_of(const struct cmd *c)
{
    return c->engine->exec.cluster->fanout;
}

/* NULL: the command is to reply as usual. */
static inline struct fanout_part *
fanout_part(const struct cmd *c)
{
    const struct fanout_session *own = c->engine->cluster
        ? part_session_peek(c->session, PART_cluster)
        : NULL;
    return own ? own->part : NULL;
}

static inline bool
fanout_is_link(const struct session *s)
{
    const struct fanout_session *own = part_session_peek(s, PART_cluster);
    return own && own->is_link;
}

/* Call it last in the command. It frees the parts, unless the command runs again here. */
static inline void
fanout_end(struct cmd *c)
{
    const bool stays = !c->inside && c->tx->want != SHM_WANT_OFFLOAD &&
        (c->again || c->tx->want == SHM_WANT_LOCK);
    if (c->engine->cluster && !stays && !fanout_part(c))
        fanout_of(c)->end(c->session);
}

#endif
