/* cached.h - CLIENT TRACKING's table of the keys that this worker's clients have read, and may have
 * cached.
 *
 * A private table has the ids of its clients for each key. When the key changes, the worker sends
 * them an invalidation and forgets them (clients/tracking.h).
 *
 *   - The worker notes a key, and sets its bit for it (interest.h), before the command reads it. So
 *     it misses no change.
 *   - Changes by this worker's clients have numbers. A client may read a key while the message
 *     about such a change is still in the mailbox, for example after a write in the same
 *     transaction. The table keeps these late reads apart until the message arrives, because it
 *     invalidates only older reads.
 *
 * Process: workers. Locks: none. Crash: private memory, as the connections.
 */
#ifndef KVSTASH_EXEC_CACHED_H
#define KVSTASH_EXEC_CACHED_H

#include "lib/base/hash_table.h"
#include "runtime/call/cmd.h"

struct cached_late;
struct cached_key {
    struct hash_table_node node;
    struct cached_late *late; /* late reads, the newest first */
    uint64_t *id;             /* of clients, ascending */
    uint32_t n, nlate, room;  /* `room` also counts the late reads */
    size_t len;
    char key[];
};

struct cached {
    struct hash_table keys;      /* struct cached_key */
    struct hash_table forgotten; /* keys that are being freed */
    uint64_t items;              /* ids in all */
    uint64_t changes;            /* number of the last change by a client of this worker */
    uint64_t heard;              /* number of the last one whose message has arrived */
    uint8_t *known;              /* keys of each row (interest.h) that are in one of both tables */
};

/* Makes e->cached, if it is not there. False: no private memory. */
bool cached_open(struct engine *e);

/* ---- commands of a session that tracks ---- */

/* Notes the keys of a command that is about to read. If there is no memory for that, the client
 * is closed, because it would miss changes. */
void cached_note(struct cmd *c);
/* The same for the keys that a script declares, when it calls a command that reads. Find the
 * command's own keys afterwards: they use the same array. */
void cached_note_declared(struct cmd *c, const struct cmd *script);
/* Call it after the command. It ends CLIENT CACHING, which holds for one command or one
 * transaction. */
void cached_end_command(struct cmd *c);

/* ---- when a key has changed ---- */

/* NULL: no client has read it. */
struct cached_key *cached_find(const struct engine *e, const char *key, size_t len);
/* The message about this change has arrived, so earlier late reads become ordinary ones. */
void cached_settle(struct engine *e, struct cached_key *k, uint64_t change);
/* Forgets the clients that got an invalidation: all but the first `kept` ids. It frees the key if
 * no client is left. */
void cached_forget_clients(struct engine *e, struct cached_key *k, uint32_t kept);
/* Forgets all keys; their memory is freed in steps. */
void cached_forget_all(struct engine *e);
/* Frees up to `most` forgotten keys. */
void cached_free_forgotten(struct engine *e, size_t most);
/* Publishes the numbers of keys and ids in the control page. */
void cached_count(struct engine *e);

#endif
