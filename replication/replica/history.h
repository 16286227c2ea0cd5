/* history.h - the earlier replication streams that a server's data continue.
 *
 * Each promotion, and each start of a primary from files, begins a stream with a new ID. A primary
 * sends this list to its replicas, so that they know whether a full sync contains all that they
 * have (replicator/lost_writes.h). The list decides nothing else: a missing entry costs a needless
 * file.
 *
 * As text, each entry is " ID=OFFSET", or " ID~OFFSET" if the data may reach further.
 *
 * Process: the master writes at a start, the persister while it loads a full sync, and otherwise
 * the replicator; all read. Locks: none. Crash: one store publishes a change.
 */
#ifndef KVSTASH_REPLICA_HISTORY_H
#define KVSTASH_REPLICA_HISTORY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define HISTORY_ID 40u
#define HISTORY_MAX 16u
#define HISTORY_TEXT (HISTORY_MAX * (HISTORY_ID + 22u) + 1u)

/* The data contain the stream with this ID up to this offset. */
struct history_end {
    char id[HISTORY_ID + 1];
    bool is_exact; /* and no more of it */
    uint64_t offset;
};

struct history_list {
    uint32_t count;
    struct history_end end[HISTORY_MAX]; /* the newest first */
};

/* The layout lasts through upgrades. */
struct history_sh {
    _Atomic uint64_t now; /* list[now % 2] counts */
    struct history_list list[2];
    struct history_end loaded;       /* where the files of the start ended */
    _Atomic uint64_t loaded_changes; /* control_changes() then, plus 1; 0: `loaded` is unknown */
};

struct history_end history_make_end(const char *id, uint64_t offset, bool is_exact);
/* Puts the entry first. A full list loses its oldest one. */
void history_add(struct history_list *h, struct history_end end);
/* The entry that reaches furthest in this stream; NULL: there is none. */
const struct history_end *history_find(const struct history_list *h, const char *id);

/* Returns text. */
const char *history_write(const struct history_list *h, char text[HISTORY_TEXT]);
/* Reads entries until one is malformed, or the list is full. */
struct history_list history_read(const char *text);

struct history_list history_get(const struct history_sh *sh);
void history_set(struct history_sh *sh, const struct history_list *h);
/* Does history_add on the shared list. */
void history_remember(struct history_sh *sh, struct history_end end);
/* The data are about to be replaced. */
void history_clear(struct history_sh *sh);
/* Where the data end, if they have not changed since the start loaded them; else NULL.
 * changes: control_changes(). */
const struct history_end *history_loaded(const struct history_sh *sh, uint64_t changes);

#endif
