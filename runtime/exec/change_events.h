/* change_events.h - collects the events of a transaction that the rules of change-stream cover.
 *
 *     change_events_refresh        between transactions: reads the rules
 *     change_events_note        from keyspace_event: adds to a list in private memory
 *     change_events_write       last before the commit: takes the streams' shards, and has
 *                               command/change_stream.c turn the list into entries
 *
 * The list's length is tx->deferred_len, so an abort or a return to a savepoint drops its events.
 * Loaders and replicas note nothing: the log brings them the entries.
 *
 * A stream's shard is taken last and out of rank, so the transaction cannot wait for it. A command
 * runs again with that shard. The server's own write fails; expiry and eviction then skip covered
 * keys until the shard is free (change_events_must_wait).
 *
 * Process: workers, housekeeper. Locks: as each function says. Crash: all of it is private.
 * Fails: tx->want.
 */
#ifndef KVSTASH_EXEC_CHANGE_EVENTS_H
#define KVSTASH_EXEC_CHANGE_EVENTS_H

#include "runtime/config/change_rule.h"
#include "runtime/exec/keyspace.h"

/* A key that one or more rules name as their STREAM. */
struct change_target {
    struct param_arg name;
    uint64_t position;
    uint64_t max_length; /* the largest MAXLEN of its rules */
    unsigned db;
    uint16_t shard;
    bool was_busy;              /* the last attempt to take its shard failed */
    bool is_there, is_volatile; /* when eviction last sampled its shard */
    bool is_unusable;           /* it has refused an entry */
    bool has_warned;            /* the log has reported that */
};

/* Sets of streams have bit i for change_events.streams[i]. */
struct change_cover {
    uint8_t streams; /* get an entry */
    uint8_t values;  /* those of them that ask for an expired key's value */
};
_Static_assert(CHANGE_RULES_MAX <= 8, "a set of streams is one byte");

/* One event in the list. The key follows, then the detail; nothing is aligned. */
struct change_event {
    const char *name; /* a constant string */
    size_t key_len, detail_len;
    uint8_t streams;     /* that get an entry */
    uint8_t detailed;    /* those whose entry has the detail: pairs of change_events_add_word */
    bool is_urgent;      /* tx->urgent of its command, which must work in a full region */
    bool is_of_database; /* a flush or a swap; the detail is what change_stream.c needs then */
};

/* A process's state: exec_state.change_events. */
struct change_events {
    uint64_t seen; /* the generation of the parameters, plus 1 */
    char text[PARAM_TEXT_MAX];
    struct change_rules rules;
    uint8_t stream_of[CHANGE_RULES_MAX]; /* by rule */
    unsigned nstreams;
    struct change_target streams[CHANGE_RULES_MAX];
    struct buf list;
    struct buf scratch;  /* for a long key, or an entry's fields */
    uint64_t dropped;    /* what the last transaction added to exec_state.dropped_entries */
    uint64_t dropped_at; /* tx->commits then: it has committed if that number has risen */
};

/* False: no private memory. */
bool change_events_open(struct engine *e);
void change_events_close(struct engine *e);

/* Call the functions from change_events_cover on only if this is true. */
static inline bool
change_events_are_on(const struct engine *e)
{
    return __builtin_expect(e->exec.events & EVENTS_STREAMED, 0);
}

/* Only for change_events_refresh. */
void change_events_read_rules(struct engine *e);
/* Updates the rules and change_events_are_on. May take CONFIG. A process that holds locks
 * keeps the rules that it has. */
static inline void
change_events_refresh(struct engine *e)
{
    if (__builtin_expect(config_number(e, PARAM_CHANGE_STREAM) != 0, 0) || change_events_are_on(e))
        change_events_read_rules(e);
}

/* The streams that want events of these classes on the key; none if it is a stream itself. */
struct change_cover change_events_cover(
    const struct engine *e, unsigned db, const char *key, size_t len, uint32_t classes);
/* Is the key the stream of a rule? */
bool change_events_is_stream(const struct engine *e, unsigned db, const char *key, size_t len);
/* Would an event on this entry need a shard that was busy and still is? Needs the entry's shard. */
bool change_events_must_wait(
    const struct engine *e, unsigned db, const struct shm_entry_sh *entry, uint32_t classes);

/* Does the running transaction make its own entries, rather than replay another server's? */
bool change_events_are_own(const struct engine *e);
/* Notes the event for the streams that want it, with the detail unless that is NULL. */
void change_events_note(struct cmd *c, const struct key_ref *key, uint32_t classes,
    const char *name, const struct buf *detail);
/* Appends an event, with key_len bytes of `key` and detail_len bytes of `detail`. */
void change_events_append(
    struct engine *e, const struct change_event *event, const char *key, const void *detail);
/* Appends a field's name or value to a detail: a size_t, then `prefix` and the word. */
void change_events_add_word(struct buf *detail, const char *prefix, const struct string_view *word);
/* Reads the event at *at, which starts as 0, and moves on. *key points into the list, and the
 * detail follows it. False: the list has ended. */
bool change_events_next(
    const struct engine *e, size_t *at, struct change_event *event, const char **key);

/* Only for change_events_write. */
void change_events_write_noted(struct cmd *c, bool restarts);
/* Writes the entries, and serves the clients that wait for them. With `restarts` a busy shard sets
 * SHM_WANT_SHARDS (exec_tx_need_shard), else SHM_WANT_LOCK. */
static inline void
change_events_write(struct cmd *c, bool restarts)
{
    if (__builtin_expect(c->tx->deferred_len != 0, 0))
        change_events_write_noted(c, restarts);
}
/* Counts events that get no entry, unless change_events_undone follows for this transaction. */
void change_events_count_dropped(struct engine *e, uint64_t n);
/* May be called while the rules are off, too. */
void change_events_undone(struct cmd *c);

#endif
