/* keyspace.h - how a command looks up, adds, replaces and deletes keys, with expiry and
 * notifications.
 *
 * All functions need the locks that exec took for the key (or all locks). Changing calls need the
 * transaction and return false with tx->want set when memory is short; the command then returns at
 * once (see cmd.h). No command sees an expired key. Reading commands skip it, and writing commands
 * delete it in their transaction (effect DEL), even if they only read it. So a reading lookup of a
 * writing command is a changing call too.
 */
#ifndef KVSTASH_EXEC_KEYSPACE_H
#define KVSTASH_EXEC_KEYSPACE_H

#include "lib/base/apart.h"
#include "runtime/exec/events.h"
#include "runtime/call/cmd.h"
#include "shm/index/shm_observe.h"
#include "shm/index/shm_search.h"
#include "runtime/value/type_row.h"

/* The result of a lookup. It is valid until the next changing call on its shard. */
struct key_ref {
    struct shm_tree tree;
    struct shm_place place; /* entry == NULL: absent */
    uint64_t position;
    const char *name;
    size_t name_len;
    unsigned db;
    uint16_t shard;
    struct cmd *cmd;   /* set by keyspace_value */
    int64_t expiry_ms; /* the expiry that a new value's first entry gets; -1: none */
};

/* Looks key number k of the command up in its database. True if it exists and has not expired.
 * Counts hits and misses; touches the access clock. */
bool keyspace_read(struct cmd *c, unsigned k, struct key_ref *ref);
/* Fills in *ref for key number k, without a lookup. */
void keyspace_name(struct cmd *c, unsigned k, struct key_ref *ref);
/* The same as keyspace_read without touching the clock or counters. */
bool keyspace_peek(struct cmd *c, unsigned k, struct key_ref *ref);
/* Counts a hit or a miss for commands that look up in another way but count as reads (OBJECT, TTL,
 * TYPE, GETDEL ...). Returns found. */
bool keyspace_count(struct cmd *c, bool found);
/* Looks the key up for writing, and first deletes it if it has expired. After false, tx->want may
 * be set; exec checks that at the end. */
bool keyspace_write(struct cmd *c, unsigned k, struct key_ref *ref);
/* Looks up any key by name, such as one in another database, RESTORE's target or SCAN's results.
 * Its shard must be held. */
bool keyspace_find(
    struct cmd *c, unsigned db, const char *key, size_t klen, bool for_write, struct key_ref *ref);
/* Looks up a key whose position is known, even if it has expired; for loaders. */
bool keyspace_find_at(struct cmd *c, unsigned db, uint64_t position, const char *key, size_t klen,
    struct key_ref *ref);

/* Tells whether a key exists at a position, which is all that observers know of their key. *type
 * gets its value's type. */
enum keyspace_there { KEYSPACE_ABSENT, KEYSPACE_STALE, KEYSPACE_THERE };
enum keyspace_there keyspace_at(
    struct cmd *c, unsigned shard, unsigned db, uint64_t position, unsigned *type);

/* Replaces or adds the key's entry. The caller built `entry` (an unattached block of this shard,
 * its key the same, by keyspace_build); the old entry, if any, is freed with all it refers to. It
 * updates the counts of keys, expiries and key slots. False: tx->want. */
bool keyspace_put(struct cmd *c, struct key_ref *ref, shm_off entry);
/* The same for a present key, but what the old entry's value refers to now belongs to the new one: only the old block
 * (and its long key's blob) is freed. */
bool keyspace_move_value(struct cmd *c, struct key_ref *ref, shm_off entry);
/* Builds an entry for ref's key with room for vlen value bytes. Returns its offset or 0; *value is
 * where to write the bytes. Expiry in ms or -1. A long key's blob is built too. */
shm_off keyspace_build(struct cmd *c, const struct key_ref *ref, unsigned type, unsigned encoding,
    size_t vlen, int64_t expiry_ms, char **value);
/* Builds an entry from the plan, and stores it under the key. The expiry, in ms or -1, must be the
 * one given to the plan. */
bool keyspace_put_string(
    struct cmd *c, struct key_ref *ref, const struct string_plan *plan, int64_t expiry_ms);
/* Deletes the key. */
bool keyspace_delete(struct cmd *c, struct key_ref *ref);
/* Deletes the key, but does not free what its value refers to: the caller has given that to another
 * key (RENAME). */
bool keyspace_delete_shell(struct cmd *c, struct key_ref *ref);
/* Only for keyspace_event. */
APART void keyspace_notify_event(
    struct cmd *c, const struct key_ref *ref, enum keyspace_class class, const char *event);
/* Sends an event to subscribers and change streams, if they want its class. It does nothing
 * else. */
static inline void
keyspace_event(
    struct cmd *c, const struct key_ref *ref, enum keyspace_class class, const char *event)
{
    const uint32_t streamed = class & KEYSPACE_ALL ? EVENTS_STREAMED : 0;
    if (__builtin_expect(c->engine->exec.events & (class | streamed), 0) && event)
        keyspace_notify_event(c, ref, class, event);
}
/* Only for keyspace_changed: sends the event, and notifies clients' caches and the parts that
 * follow keys. */
APART void keyspace_notify_change(
    struct cmd *c, const struct key_ref *ref, enum keyspace_class class, const char *event);
/* The type of the value that a lookup has found, or KEYSPACE_NO_TYPE. */
#define KEYSPACE_NO_TYPE (~0u)
static inline unsigned
keyspace_type(const struct key_ref *ref)
{
    return ref->place.entry ? shm_entry_type(ref->place.entry) : KEYSPACE_NO_TYPE;
}
/* Sends the events `overwritten` and `type_changed`: a value of type `is` replaces the key's whole
 * value, which had type `was` (keyspace_type). */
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
/* Marks the clients that watch the key, and notes whether any are blocked on it. */
void keyspace_notify_observers(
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
/* Reports that this key has changed. Everything that depends on a change starts here. Every writing
 * command calls it in its transaction, for each key and for each event that Redis would send, in
 * the same order. Class and name are those of Redis's event (NULL: it sends none); `changes` is
 * what it adds to the changes since the last save (0 for a second event of one change). It uses
 * only name, database, position and shard of `ref`, which may therefore be older than the change.
 * If the transaction is undone, so is the report. */
static inline void
keyspace_changed(struct cmd *c, const struct key_ref *ref, enum keyspace_class class,
    const char *event, uint64_t changes)
{
    c->dirty += changes;
    if (__builtin_expect(c->engine->exec.events, 0) || keyspace_may_be_indexed(c, ref))
        keyspace_notify_change(c, ref, class, event);
    if (shm_observe_any(c->engine->region, ref->shard))
        keyspace_notify_observers(c, ref, class, event);
}

/* Reports that a key has got a whole value from elsewhere. Only parts learn of it (key_loaded in
 * runtime/server/part.h). A command calls keyspace_changed too. False: tx->want. */
bool keyspace_loaded(struct cmd *c, const struct key_ref *ref);

/* Logs a DEL of the key, such as an expired one, in addition to what the command itself logs. */
void keyspace_log_delete(struct cmd *c, unsigned db, const char *key, size_t klen);
/* Sets (or with -1 removes) the expiry of a present key; the entry's block may change (ref is updated). */
bool keyspace_set_expiry(struct cmd *c, struct key_ref *ref, int64_t when_ms);

/* Are the keys of this database counted by key slot? Only a cluster needs that, and it has database
 * 0 alone. */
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
/* Opens the present or future value of a key that was looked up, as the handle that the functions
 * of types/ take. Changing it keeps `ref` current, which must live as long. To give a new key an
 * expiry, set ref->expiry_ms afterwards. */
void keyspace_value(struct cmd *c, struct key_ref *ref, unsigned type, struct type_at *v);
/* The same for a value that will replace the key's present one: v->entry is NULL, and its first
 * entry replaces the old one with all that it refers to. */
void keyspace_new_value(struct cmd *c, struct key_ref *ref, unsigned type, struct type_at *v);
/* Looks key number k up, for reading or for writing, and opens its value, which may be absent
 * (v->entry NULL). False: it has another type, and the error was replied. */
bool keyspace_open(struct cmd *c, unsigned k, unsigned type, bool for_write, struct key_ref *ref,
    struct type_at *v);
/* The same for a value that must exist. False: an error was replied; `absent` is the one for a
 * missing key. */
bool keyspace_open_there(struct cmd *c, unsigned k, unsigned type, bool for_write,
    const char *absent, struct key_ref *ref, struct type_at *v);
/* Replies -WRONGTYPE and returns false if the key exists with another type. */
bool keyspace_type_ok(struct cmd *c, const struct key_ref *ref, unsigned type);

#endif
