/* keyspace.h - keys of a database inside a command: look-up with expiry, add, replace, delete.
 *
 * All need the locks that exec took for the key (or all locks). Changing calls need the transaction and return false
 * with tx->want set when memory is short; the command then returns at once (see cmd.h).
 * An expired key does not exist for anybody: readers skip it, writers delete it in their transaction (effect DEL), even if they only
 * read it. So a reading look-up of a writing command is a changing call too.
 */
#ifndef KVSTASH_EXEC_KEYSPACE_H
#define KVSTASH_EXEC_KEYSPACE_H

#include "lib/base/apart.h"
#include "runtime/exec/events.h"
#include "runtime/call/cmd.h"
#include "shm/index/shm_observe.h"
#include "shm/index/shm_search.h"
#include "runtime/value/type_row.h"

/* A key found (or not): valid until the next changing call on its shard. */
struct key_ref {
    struct shm_tree tree;
    struct shm_place place; /* entry == NULL: absent */
    uint64_t position;
    const char *name;
    size_t name_len;
    unsigned db;
    uint16_t shard;
    struct cmd *cmd;   /* keyspace_value's */
    int64_t expiry_ms; /* of the entry that a value makes first; -1: none */
};

/* Looks key number k of the command up in its database. True if it is there (and not expired). Counts hits and misses;
 * touches the access clock. */
bool keyspace_read(struct cmd *c, unsigned k, struct key_ref *ref);
/* Names it, without looking. */
void keyspace_name(struct cmd *c, unsigned k, struct key_ref *ref);
/* The same as keyspace_read without touching the clock or counters. */
bool keyspace_peek(struct cmd *c, unsigned k, struct key_ref *ref);
/* Counts a hit or a miss, for those that look up in another way and count as reads (OBJECT, TTL, TYPE, GETDEL ...). Returns found. */
bool keyspace_count(struct cmd *c, bool found);
/* For writing: an expired key is deleted first. Check tx->want when false if that matters (exec does at the end). */
bool keyspace_write(struct cmd *c, unsigned k, struct key_ref *ref);
/* The same for any key by name (its shard must be held): other database, RESTORE's target, SCAN's results. */
bool keyspace_find(
    struct cmd *c, unsigned db, const char *key, size_t klen, bool for_write, struct key_ref *ref);
/* A key whose position is known, whether expired or not: for loaders. */
bool keyspace_find_at(struct cmd *c, unsigned db, uint64_t position, const char *key, size_t klen,
    struct key_ref *ref);

/* What stands at a position, which is all that observers know of their key; *type: that of its value. */
enum keyspace_there { KEYSPACE_ABSENT, KEYSPACE_STALE, KEYSPACE_THERE };
enum keyspace_there keyspace_at(
    struct cmd *c, unsigned shard, unsigned db, uint64_t position, unsigned *type);

/* Replaces or adds the key's entry. The caller built `entry` (an unattached block of this shard, its key the same,
 * by keyspace_build); the old entry, if any, is freed with all it refers to. Keeps counts, expiry sums, key slots.
 * False: tx->want. */
bool keyspace_put(struct cmd *c, struct key_ref *ref, shm_off entry);
/* The same for a present key, but what the old entry's value refers to now belongs to the new one: only the old block
 * (and its long key's blob) is freed. */
bool keyspace_move_value(struct cmd *c, struct key_ref *ref, shm_off entry);
/* A new entry block for ref's key with room for vlen value bytes; returns 0 or its offset, *value where to write them.
 * Expiry in ms or -1. A long key's blob is built too. */
shm_off keyspace_build(struct cmd *c, const struct key_ref *ref, unsigned type, unsigned encoding,
    size_t vlen, int64_t expiry_ms, char **value);
/* Builds an entry of the plan and puts it in the key's place (expiry in ms or -1, as the plan was told). */
bool keyspace_put_string(
    struct cmd *c, struct key_ref *ref, const struct string_plan *plan, int64_t expiry_ms);
/* Deletes the key. */
bool keyspace_delete(struct cmd *c, struct key_ref *ref);
/* Takes the key away, but not what its value refers to, which the caller has given to another key (RENAME). */
bool keyspace_delete_shell(struct cmd *c, struct key_ref *ref);
/* keyspace_event's own. */
APART void keyspace_tell_event(
    struct cmd *c, const struct key_ref *ref, enum keyspace_class class, const char *event);
/* Tells an event to subscribers and to change streams, if they ask for its class, and nothing else. */
static inline void
keyspace_event(
    struct cmd *c, const struct key_ref *ref, enum keyspace_class class, const char *event)
{
    const uint32_t streamed = class & KEYSPACE_ALL ? EVENTS_STREAMED : 0;
    if (__builtin_expect(c->engine->exec.events & (class | streamed), 0) && event)
        keyspace_tell_event(c, ref, class, event);
}
/* keyspace_changed's own: tells the event, clients' caches, and the parts that follow keys. */
APART void keyspace_tell_change(
    struct cmd *c, const struct key_ref *ref, enum keyspace_class class, const char *event);
/* The type of the value that a look-up has found, or KEYSPACE_NO_TYPE. */
#define KEYSPACE_NO_TYPE (~0u)
static inline unsigned
keyspace_type(const struct key_ref *ref)
{
    return ref->place.entry ? shm_entry_type(ref->place.entry) : KEYSPACE_NO_TYPE;
}
/* Tells the events `overwritten` and `type_changed`: a value of type `is` takes the place of the key's whole value, which was of
 * type `was` (keyspace_type). */
static inline void
keyspace_overwritten(struct cmd *c, const struct key_ref *ref, unsigned was, unsigned is)
{
    const uint32_t classes = KEYSPACE_OVERWRITTEN | KEYSPACE_TYPE_CHANGED;
    if (__builtin_expect(!(c->engine->exec.events & classes), 1) || was == KEYSPACE_NO_TYPE)
        return;
    keyspace_event(c, ref, KEYSPACE_OVERWRITTEN, "overwritten");
    if (was != is)
        keyspace_event(c, ref, KEYSPACE_TYPE_CHANGED, "type_changed");
}
/* Marks who watches the key, and notes that somebody waits for it. */
void keyspace_tell_observers(
    struct cmd *c, const struct key_ref *ref, enum keyspace_class class, const char *event);
/* Not 0: the key's shard has an index that follows its keys (is_index in runtime/server/part.h). */
static inline uint64_t
keyspace_indexes(const struct cmd *c, const struct key_ref *ref)
{
    const struct shm_shard_sh *shard = &c->engine->region->shards[ref->shard];
    return shard->search | shard->series_labels;
}
/* False: none of these indexes follows this key. */
static inline bool
keyspace_may_be_indexed(const struct cmd *c, const struct key_ref *ref)
{
    const struct shm_region *r = c->engine->region;
    return __builtin_expect(keyspace_indexes(c, ref) != 0, 0) &&
        (r->shards[ref->shard].series_labels ||
            shm_search_may_cover(r, ref->shard, ref->name, ref->name_len));
}
/* Says that this key changed: the one place for whatever depends on it. Every writing command calls it in its transaction, for each
 * key and for each event that Redis would send, in the same order. Class and name are those of Redis's event (NULL: it sends none); `changes` is what it
 * adds to the changes since the last save (0 for a second event of one change). Of `ref` only name, database, position and shard
 * count, so it may be older than the change. What is undone with the transaction was never said. */
static inline void
keyspace_changed(struct cmd *c, const struct key_ref *ref, enum keyspace_class class,
    const char *event, uint64_t changes)
{
    c->dirty += changes;
    if (__builtin_expect(c->engine->exec.events, 0) || keyspace_may_be_indexed(c, ref))
        keyspace_tell_change(c, ref, class, event);
    if (shm_observe_any(c->engine->region, ref->shard))
        keyspace_tell_observers(c, ref, class, event);
}

/* A key has got a whole value from elsewhere: only parts learn of it (key_loaded in
 * runtime/server/part.h). A command calls keyspace_changed too. False: tx->want. */
bool keyspace_loaded(struct cmd *c, const struct key_ref *ref);

/* Effect DEL of a key, in addition to what the command itself logs (an expired key, say). */
void keyspace_log_delete(struct cmd *c, unsigned db, const char *key, size_t klen);
/* Sets (or with -1 removes) the expiry of a present key; the entry's block may change (ref is updated). */
bool keyspace_set_expiry(struct cmd *c, struct key_ref *ref, int64_t when_ms);

/* Are the keys of this database counted by key slot? Only a cluster asks for that, and it has database 0 alone. */
static inline bool
keyspace_counts_slots(const struct cmd *c, unsigned db)
{
    return c->engine->cluster && db == 0;
}
static inline bool
keyspace_found(const struct key_ref *ref)
{
    return ref->place.entry != NULL;
}
/* The value of a key that was looked up, or the one that it is to get, as the functions of types/ take it. Changing it keeps
 * `ref` current, which must live as long. An expiry for the new key stands in ref->expiry_ms afterwards. */
void keyspace_value(struct cmd *c, struct key_ref *ref, unsigned type, struct type_at *v);
/* The same for a value that is to take the place of whatever the key has now: v->entry is NULL, and the first entry that it gets
 * replaces the old one with all it refers to. */
void keyspace_new_value(struct cmd *c, struct key_ref *ref, unsigned type, struct type_at *v);
/* Looks key number k up, for reading or for writing, and opens its value, which may be absent (v->entry NULL). False: it is of
 * another type, as was replied. */
bool keyspace_open(struct cmd *c, unsigned k, unsigned type, bool for_write, struct key_ref *ref,
    struct type_at *v);
/* The same for a value that must be there. False: it is not, as was replied; `absent` is the error for a missing key. */
bool keyspace_open_there(struct cmd *c, unsigned k, unsigned type, bool for_write,
    const char *absent, struct key_ref *ref, struct type_at *v);
/* Writes -WRONGTYPE and returns false if the key is there with another type. */
bool keyspace_type_ok(struct cmd *c, const struct key_ref *ref, unsigned type);

#endif
