/* cmd_stream_args.h - what the commands on streams share: their key, ids as arguments, options
 * of trimming.
 *
 * A function that returns false has written the error reply. Process: workers, loaders.
 */
#ifndef KVSTASH_COMMAND_CMD_STREAM_ARGS_H
#define KVSTASH_COMMAND_CMD_STREAM_ARGS_H

#include "runtime/exec/keyspace.h"
#include "types/stream/type_stream.h"

struct stream_key {
    struct key_ref ref;
    struct type_at at;
    struct type_stream stream; /* open if the key is there */
};
/* Looks key number k up. False: it is of another type. */
bool stream_open(struct cmd *c, unsigned k, bool for_write, struct stream_key *key);
/* For changing what groups have: redis-server looks such keys up as for reading, so hits and misses
 * are counted. */
bool stream_open_for_group(struct cmd *c, unsigned k, struct stream_key *key);
static inline bool
stream_is_there(const struct stream_key *key)
{
    return key->at.entry != NULL;
}

/* Tells an event and counts changes that WATCH does not see in redis-server: all but those of
 * entries. */
static inline void
stream_changed_aside(
    struct cmd *c, const struct stream_key *key, const char *event, uint64_t changes)
{
    c->dirty += changes;
    keyspace_event(c, &key->ref, KEYSPACE_STREAM, event);
}

/* Argument i as an id: ms-seq, or ms alone, whose seq is 0 then. */
bool stream_arg_id(struct cmd *c, int i, struct rdb_id *id);
/* The same without a reply. */
bool stream_read_id(const struct cmd *c, int i, struct rdb_id *id);
/* Also - and +, the smallest and the greatest (XGROUP SETID). */
bool stream_arg_any_id(struct cmd *c, int i, struct rdb_id *id);
/* One end of a range: -, +, an id, or with ( in front the one behind or in front of it. */
bool stream_arg_start(struct cmd *c, int i, struct rdb_id *id);
bool stream_arg_end(struct cmd *c, int i, struct rdb_id *id);

/* What becomes of the ids of removed entries that groups have pending (stream_removal.h). */
enum stream_references { STREAM_KEEPREF, STREAM_DELREF, STREAM_ACKED };
/* Is argument i such an option? */
bool stream_references(const struct cmd *c, int i, enum stream_references *references);

/* The options of XADD and XTRIM. */
struct stream_options {
    enum stream_references references;
    bool names_references; /* KEEPREF, DELREF or ACKED is given */
    bool no_mkstream;
    bool auto_id, auto_seq; /* * and ms-* */
    struct rdb_id id;
    int id_arg;        /* XADD: where the id stands */
    int producer, iid; /* IDMP: where these stand; 0: not given, IDMPAUTO has no iid */
    bool trims;
    int threshold_arg; /* if it trims: where the length or id stands */
    struct type_stream_trim trim;
};
bool stream_options(struct cmd *c, bool is_xadd, struct stream_options *o);

static inline struct type_stream_word
stream_word(const struct cmd *c, int i)
{
    return (struct type_stream_word){cmd_arg(c, i), cmd_arg_len(c, i)};
}

/* ---- replies ---- */

/* There is no such key (argument 1) or group (argument 2). */
void stream_error_no_group(struct cmd *c);
/* For subcommands: the key is there, its group (argument 3) is not. */
void stream_error_no_group_of_key(struct cmd *c);

void stream_out_id(struct cmd *c, struct rdb_id id);
void stream_out_name(struct cmd *c, const struct type_stream *s, uint64_t self);
/* Who has a pending entry; an empty name if it was given back. */
void stream_out_owner(struct cmd *c, const struct type_stream *s, uint64_t group,
    const struct type_stream_pending *p);
/* The entry at which a walk is: a list of its id, its fields, and `more` values that the caller adds. */
void stream_out_entry(struct cmd *c, struct type_stream_walk *w, unsigned more);
/* Up to `count` entries (0: all) of a range, each as above; returns how many. */
uint64_t stream_out_range(struct cmd *c, const struct type_stream *s, struct rdb_id from,
    struct rdb_id to, uint64_t count, bool reverse);

#endif
