/* type_stream.h - streams: entries in order of their ids, and groups of consumers that share
 * them out.
 *
 *   entry of the key   struct type_stream_sh: the root's offset, and the facts that XINFO tells
 *   root block         four sequences (shm_seq.h, shm_records.h), frozen for a snapshot together:
 *
 *     sequence  key                   holds
 *     ENTRIES   id of the first       nodes of entries (type_stream_node.h), as Redis cuts them
 *     NAMES     group, name           groups (of group 0): last id delivered, entries read;
 *                                     consumers: time seen, time active;
 *                                     producers (type_stream_idmp.h)
 *     PENDING   group, id             consumer, time of the last delivery, deliveries
 *     OWNED     consumer, id          nothing more: a consumer's pending entries in order
 *
 * A group or consumer is known by the offset of the block with its name, which never changes and
 * which two never share; so there is no number to run out of, and a pending entry's owner has a
 * name without a search. What is counted for XPENDING and XINFO is the difference of two ranks.
 * The facts lie in the entry of the key, so the copy of the entry that a snapshot keeps has them
 * as they were.
 *
 * A stream without entries stays, unlike other collections.
 *
 * Locks: the shard's. Changing calls run inside a transaction. Fails: false or -1 with tx->want;
 * the caller aborts.
 */
#ifndef KVSTASH_TYPES_TYPE_STREAM_H
#define KVSTASH_TYPES_TYPE_STREAM_H

#include "shm/index/shm_records.h"
#include "runtime/value/type_leaf.h"
#include "runtime/value/type_row.h"
#include "types/stream/type_stream_id.h"
#include "types/stream/type_stream_node.h"

enum type_stream_encoding { TYPE_STREAM_ROOT = 2 };
enum {
    TYPE_STREAM_ENTRIES,
    TYPE_STREAM_NAMES,
    TYPE_STREAM_PENDING,
    TYPE_STREAM_OWNED,
    TYPE_STREAM_SEQUENCES
};

struct type_stream_facts {
    uint64_t length, added; /* entries now, and ever */
    struct rdb_id last, first,
        deleted; /* last ever added; first that is there, 0-0: none; greatest by XDEL */
};
/* Value part of the entry; not aligned. T. */
struct type_stream_sh {
    uint64_t root; /* offset of a struct type_stream_root_sh */
    struct type_stream_facts facts;
};
struct type_stream_root_sh {
    struct type_root_sh root;
    struct shm_seq_sh sequence[TYPE_STREAM_SEQUENCES]; /* T */
};

/* A handle, made on the stack. */
struct type_stream {
    struct type_at *at;
    struct type_stream_facts facts; /* as they are now; type_stream_store puts them back */
    struct shm_seq entries;
    struct shm_records names, pending, owned;
};

/* Opens the value that `at` names, which is there. */
void type_stream_open(struct type_stream *s, struct type_at *at);
/* Makes an empty stream where none is, and opens it. */
bool type_stream_create(struct type_stream *s, struct type_at *at);
/* Writes the facts back, after whatever changed them: to be called once a command. */
bool type_stream_store(struct type_stream *s);
/* Makes this the last id, behind which new entries come. Deleted entries above it are forgotten, so that ids in nodes
 * always ascend. 0: a living entry is above it, nothing was changed; -1: tx->want. */
int type_stream_set_last(struct type_stream *s, struct rdb_id last);

/* ---- entries ---- */

/* Appends an entry, whose id is above facts.last. */
bool type_stream_add(struct type_stream *s, struct rdb_id id, const struct type_stream_fields *f);
#define TYPE_STREAM_FIELDS_MAX (SHM_BLOB_MAX / 2) /* bytes of strings that one entry may have */
/* Marks an entry as deleted: 1, 0: it was not there, -1. */
int type_stream_delete(struct type_stream *s, struct rdb_id id);

struct type_stream_trim {
    bool by_id;       /* what is below min_id goes, else the first until max_length are left */
    bool whole_nodes; /* only whole nodes go (~) */
    uint64_t max_length;
    struct rdb_id min_id;
    uint64_t limit; /* so many entries at most; 0: any number */
    bool bounded;   /* with whole_nodes: those that reach up to `bound` stay */
    struct rdb_id bound;
};
/* Returns how many went, or -1. */
int64_t type_stream_trim(struct type_stream *s, const struct type_stream_trim *how);

/* A walk over the entries from `from` to `to`, both included, deleted ones left out; in reverse
 * it begins at `to`. The stream must not change meanwhile. */
struct type_stream_walk {
    const struct type_stream *stream;
    struct rdb_id from, to;
    bool reverse;
    bool deleted_too; /* set after the begin */
    bool failed;      /* no private memory: the walk ended early */
    struct type_stream_node node;
    struct type_stream_entry entry; /* where it is: fields are read by type_stream_entry_field */
    /* own */
    struct shm_path path;
    struct buf large; /* a node that lies in a blob */
};
void type_stream_walk_begin(struct type_stream_walk *w, const struct type_stream *s,
    struct rdb_id from, struct rdb_id to, bool reverse);
bool type_stream_walk_next(struct type_stream_walk *w);
void type_stream_walk_end(struct type_stream_walk *w);
bool type_stream_has(const struct type_stream *s, struct rdb_id id);
/* The smallest id that is there, and the greatest; 0-0: none is. */
struct rdb_id type_stream_bottom(const struct type_stream *s);
struct rdb_id type_stream_top(const struct type_stream *s);
/* The first id, of deleted entries too; the greatest of all ids if there are none. */
struct rdb_id type_stream_edge(const struct type_stream *s);
/* What redis-server shows as radix-tree-keys and radix-tree-nodes. */
uint64_t type_stream_nodes(const struct type_stream *s);
uint64_t type_stream_radix_nodes(const struct type_stream *s);

/* ---- groups and consumers ---- */

/* A name as a command has it. */
struct type_stream_word {
    const char *bytes;
    size_t len;
};
struct type_stream_group {
    uint64_t self;                /* what it is known by */
    struct rdb_id last;           /* delivered last */
    int64_t read;                 /* entries read; -1: not known */
    struct type_stream_word name; /* as it was looked for or added: for changes */
};
struct type_stream_consumer {
    uint64_t self, group;
    int64_t seen_ms;   /* when it last asked */
    int64_t active_ms; /* when it last got something; -1: never, or not known */
    struct type_stream_word name;
};

/* Several of them, in order of their names. */
struct type_stream_several {
    uint64_t first, count;
};
struct type_stream_several type_stream_groups(const struct type_stream *s);
struct type_stream_several type_stream_consumers(const struct type_stream *s, uint64_t group);
/* Which one of the groups this is. */
uint64_t type_stream_group_index(const struct type_stream *s, uint64_t self);
void type_stream_group_at(const struct type_stream *s, uint64_t i, struct type_stream_group *g);
void type_stream_consumer_at(
    const struct type_stream *s, uint64_t i, struct type_stream_consumer *c);
/* The name of a group or consumer. */
void type_stream_name(const struct type_stream *s, uint64_t self, struct string_view *name);

bool type_stream_group_find(
    const struct type_stream *s, struct type_stream_word name, struct type_stream_group *g);
/* Adds a group that is not there: name, last and read are set. */
bool type_stream_group_add(struct type_stream *s, struct type_stream_group *g);
/* Stores last and read. */
bool type_stream_group_write(struct type_stream *s, const struct type_stream_group *g);
/* Removes it with its consumers and pending entries. */
bool type_stream_group_remove(struct type_stream *s, const struct type_stream_group *g);

bool type_stream_consumer_find(const struct type_stream *s, uint64_t group,
    struct type_stream_word name, struct type_stream_consumer *c);
/* Adds a consumer that is not there: all but self is set. */
bool type_stream_consumer_add(struct type_stream *s, struct type_stream_consumer *c);
/* Stores seen_ms and active_ms. */
bool type_stream_consumer_write(struct type_stream *s, const struct type_stream_consumer *c);
/* Removes it with its pending entries. */
bool type_stream_consumer_remove(struct type_stream *s, const struct type_stream_consumer *c);

/* ---- pending entries ---- */

struct type_stream_pending {
    struct rdb_id id;
    uint64_t consumer;
    int64_t delivered_ms;
    uint64_t deliveries;
};

/* An entry that was given back (XNACK) is pending and has no owner. Its group stands in the place of
 * the consumer, so type_stream_owned_of tells them all, and delivered_ms only tells which was given
 * back first: less is earlier. Clients see the time 0 and no name. */
static inline bool
type_stream_is_given_back(uint64_t group, const struct type_stream_pending *p)
{
    return p->consumer == group;
}
static inline int64_t
type_stream_delivered_ms(uint64_t group, const struct type_stream_pending *p)
{
    return type_stream_is_given_back(group, p) ? 0 : p->delivered_ms;
}
/* A group's, a consumer's: indices for type_stream_pending_at and type_stream_owned_at. */
struct type_stream_several type_stream_pending_of(const struct type_stream *s, uint64_t group);
struct type_stream_several type_stream_owned_of(const struct type_stream *s, uint64_t consumer);
void type_stream_pending_at(const struct type_stream *s, uint64_t i, struct type_stream_pending *p);
/* n of them, from index i on, with one search. */
void type_stream_pending_list(
    const struct type_stream *s, uint64_t i, uint64_t n, struct type_stream_pending *p);
struct rdb_id type_stream_owned_at(const struct type_stream *s, uint64_t i);
/* The first one with this id or behind it, of a consumer or (0) of all. */
bool type_stream_pending_from(const struct type_stream *s, uint64_t group, uint64_t consumer,
    struct rdb_id id, struct type_stream_pending *p);
/* The one with this id. */
bool type_stream_pending_find(
    const struct type_stream *s, uint64_t group, struct rdb_id id, struct type_stream_pending *p);
/* Adds it, or puts it in the place of the one with its id. */
bool type_stream_pending_put(
    struct type_stream *s, uint64_t group, const struct type_stream_pending *p);
/* Removes one that is there. */
bool type_stream_pending_remove(
    struct type_stream *s, uint64_t group, const struct type_stream_pending *p);

/* ---- how far a group has read ---- */

/* Has an entry been deleted that lies at `from` or behind it? */
bool type_stream_has_gap(const struct type_stream_facts *f, struct rdb_id from);
/* How many entries were ever added up to this id; -1: that cannot be told. */
int64_t type_stream_read_count(const struct type_stream_facts *f, struct rdb_id id);
/* How many a group has still to read. False: that cannot be told. */
bool type_stream_lag(
    const struct type_stream_facts *f, const struct type_stream_group *g, int64_t *lag);

#endif
