/* part.h - the table of subsystems ("parts"): each one's row declares its memory and its callbacks.
 *
 * General code (the control page, the engine of each process, the loop of a worker, the end of a
 * connection) goes through the rows and knows no subsystem by name. So a new one is a line in
 * tbl_parts.h and files of its own. PostgreSQL's table of subsystems is the model.
 *
 * A part's shared memory lies in the control page: one piece for the server, and one for each
 * worker slot, zero at first. control_carryover.h carries some of it over an upgrade.
 *
 * Process: as each function says. Locks: none is held when a function of a row is called, except
 * for rolled_back and those under "keys" and "events of keys".
 */
#ifndef KVSTASH_SERVER_PART_H
#define KVSTASH_SERVER_PART_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PART(name) PART_##name,
enum part_id {
#include "runtime/server/tbl_parts.h"
    PARTS
};
#undef PART

struct cmd;
struct acl_user;
struct control_sh;
struct engine;
struct key_ref;
struct session;
struct shm_entry_sh;

#define PART_ALL (~0u) /* instead of a shard and a database: see db_flushed */

/* The range of a piece that gets its memory only at the first shm_back. With 0 bytes the whole
 * piece has memory from the start. */
struct part_later {
    size_t at, bytes;
};

/* A range of the server's piece that is carried over an upgrade (control_carryover.h). */
struct part_carryover {
    uint32_t number; /* enum control_carryover_id: it never changes */
    size_t at, bytes;
};

/* Any member may be 0 or NULL. */
struct part {
    const char *name;
    /* ---- shared memory ---- */
    size_t shared; /* bytes for the server */
    size_t each;   /* bytes for each worker slot */
    struct part_later later, each_later;
    const struct part_carryover *carryover; /* ends with number 0 */
    /* The master calls this before it forks, whether the region is new or was found. */
    void (*start)(struct control_sh *c);
    /* ---- a process ---- */
    /* The process has opened its engine. False: no private memory. */
    bool (*open)(struct engine *e);
    /* A worker has taken a slot whose last owner may have died. */
    void (*inherit)(struct engine *e);
    /* Each turn of the loop, before the process waits. */
    void (*turn)(struct engine *e);
    /* A worker calls this ten times a second; in batches while the server dozes (doze.h). */
    void (*regular)(struct engine *e);
    void (*close)(struct engine *e);
    /* A command's transaction was undone, so the part takes back what the command left in private
     * memory. */
    void (*undone)(struct cmd *c);
    /* A script or an EXEC was rolled back (exec_savepoint.h). Its transaction continues, with its
     * locks, and may commit. */
    void (*rolled_back)(struct engine *e);
    /* A request that set session->returns has ended, with whatever reply. */
    void (*request_end)(struct engine *e, struct session *s);
    /* ---- keys ----
     * Together these four see every change of a key in a database that clients can select. Any
     * process that writes calls them: workers, the housekeeper, the replicator, loaders. They run in
     * the change's transaction, with the shard's lock (a loader's bare transaction needs none), so
     * what they write through it is undone with the change. False: tx->want says why.
     *
     * No database pays for what a part allocates (shm_account.h). A lookup for writing names its
     * database as the payer; keyspace_find_at does not.
     *
     * Of `key`, use only name, database, position and shard. Keep no pointer or offset of an entry:
     * the housekeeper moves entries and calls nothing. */

    /* `leaving` is not NULL: this value is about to leave the key, which is deleted, expires, is
     * evicted, renamed or overwritten. It can still be read. `leaving` is NULL: a change of the key
     * is complete (keyspace_changed), maybe one in place, or of its expiry alone. keyspace_find_at
     * finds what the key has now, if anything. One change may be reported several times. A change
     * of a stream's consumer groups alone may not be. */
    bool (*key_changed)(
        struct cmd *c, const struct key_ref *key, const struct shm_entry_sh *leaving);
    /* True: the part has a word in the shard (keyspace_indexes). While all such words are 0, it
     * needs no key_changed, so writes pay nothing for it. */
    bool is_index;
    /* A key has come whole from a snapshot or a primary's full sync, from DEBUG POPULATE, or by
     * RESTORE, RENAME, COPY or MOVE. These four call key_changed too. */
    bool (*key_loaded)(struct cmd *c, const struct key_ref *key);
    /* A database is about to lose its keys in this shard. All shards are held, and each gets a call.
     * With PART_ALL for both, a load has just wiped all shards (shm_wipe.h), with whatever the part
     * had in them. There is no transaction then, and the function must not fail. */
    bool (*db_flushed)(struct engine *e, unsigned shard, unsigned db);
    /* Two different databases are about to exchange their keys in this shard; locks as above. */
    bool (*dbs_swapped)(struct cmd *c, unsigned shard, unsigned a, unsigned b);
    /* ---- events of keys, while change-stream has rules (runtime/exec/change_events.h) ----
     * Both run in the transaction, and report a failure by tx->want. */
    /* The key's time is over, and it is about to be deleted. Its value can still be read. */
    void (*key_expires)(struct cmd *c, const struct key_ref *key);
    /* The transaction has noted events, holds the shards of their streams, and will commit next. */
    void (*before_commit)(struct cmd *c);
    /* ---- a client ---- */
    size_t session; /* bytes that a session keeps for it (part_session) */
    /* Returns the private memory that these bytes point to, and any other that the part keeps for
     * the session. */
    size_t (*session_memory)(const struct session *s);
    /* Adds " name=value" to the client's line in CLIENT LIST. Returns the bytes that it has
     * written, at most `room`. */
    size_t (*session_describe)(const struct session *s, char *to, size_t room);
    /* RESET: as if the client had just connected. */
    void (*session_reset)(struct engine *e, struct session *s);
    /* The rights of the client's user have changed to u's. False: they do not allow what the
     * session has in this part, so the client must be closed. */
    bool (*session_permitted)(const struct session *s, const struct acl_user *u);
    /* The client has disconnected. */
    void (*session_end)(struct engine *e, struct session *s);
};

/* ---- shared memory ---- */

/* Where the pieces lie in the control page; set before main begins, constant from then on. */
struct part_places {
    size_t shared[PARTS], each[PARTS];
    size_t workers; /* where the first worker's piece begins */
    size_t worker;  /* bytes of all pieces of one worker */
};
extern struct part_places part_places;

static inline void *
part_shared(const struct control_sh *c, enum part_id id)
{
    return (char *)(uintptr_t)c + part_places.shared[id];
}
static inline void *
part_of_worker(const struct control_sh *c, enum part_id id, unsigned worker)
{
    return (char *)(uintptr_t)c + part_places.workers + worker * part_places.worker +
        part_places.each[id];
}

/* Returns the i-th carried range of all parts, in the order of the table. False: there are no
 * more. */
struct control_carryover_value_sh;
bool parts_carryover(unsigned i, struct control_carryover_value_sh *last);

struct shm_region;
/* Marks the `later` ranges of a new region as having no memory yet. */
void parts_later(const struct shm_region *r, unsigned workers);

/* ---- what general code calls ---- */

void parts_start(struct control_sh *c);
/* False: no private memory; it has closed the parts that it had opened. */
bool parts_open(struct engine *e);
void parts_inherit(struct engine *e);
void parts_turn(struct engine *e);
void parts_regular(struct engine *e);
void parts_close(struct engine *e);
void parts_undone(struct cmd *c);
void parts_rolled_back(struct engine *e);
void parts_request_end(struct engine *e, struct session *s);

/* False: a part has failed (tx->want), and the later ones were not called. */
bool parts_key_changed(
    struct cmd *c, const struct key_ref *key, const struct shm_entry_sh *leaving);
bool parts_key_loaded(struct cmd *c, const struct key_ref *key);
bool parts_db_flushed(struct engine *e, unsigned shard, unsigned db);
bool parts_dbs_swapped(struct cmd *c, unsigned shard, unsigned a, unsigned b);
void parts_key_expires(struct cmd *c, const struct key_ref *key);
void parts_before_commit(struct cmd *c);

/* Returns the session's bytes for a part, which start as zeros. NULL: no private memory. */
void *part_session(struct session *s, enum part_id id);
/* The same without allocating: NULL if the session has no such bytes yet. */
void *part_session_peek(const struct session *s, enum part_id id);
size_t parts_session_memory(const struct session *s);
/* Writes what all parts add to the client's line, and a NUL. */
void parts_session_describe(const struct session *s, char *to, size_t room);
void parts_session_reset(struct engine *e, struct session *s);
bool parts_session_permitted(const struct session *s, const struct acl_user *u);
void parts_session_end(struct engine *e, struct session *s);

#endif
