/* received_save.h - decides when received data (runtime/server/received.h) are saved.
 *
 * With an append-only file this module only watches: the data are saved when that file is synced.
 * Otherwise it has saves.c write a snapshot. Any other save that begins later counts too.
 *
 * After each such snapshot the persister pauses for as long as it took, and for a second at least,
 * so that many small slot moves share one. After failures the pause doubles, because each attempt
 * may fill the disk.
 *
 * Process: persister, main thread. Locks: none. Crash: the successor finds the open requests.
 * Fails: INFO and the log report it; the server refuses no write because of it.
 */
#ifndef KVSTASH_PERSIST_RECEIVED_SAVE_H
#define KVSTASH_PERSIST_RECEIVED_SAVE_H

#include "runtime/server/engine.h"

/* Starts as all zero, except for `engine`. Times are monotonic. */
struct received_save {
    struct engine *engine;
    uint64_t number, ticket; /* this request is saved when the log is synced before this ticket */
    int64_t copied_ms;       /* the end of the last full sync */
    int64_t not_before_ms;
    unsigned failures; /* in a row */
};

/* A full sync has loaded so many keys. They count as unsaved changes from now on. */
void received_save_note_copy(struct received_save *s, uint64_t keys);
/* Answers the requests that need no snapshot. Call it several times a second. */
void received_save_check(struct received_save *s);
/* Should a snapshot begin now? */
bool received_save_is_due(const struct received_save *s);
/* A save has succeeded or failed. number: the last request when it began. */
void received_save_note_result(struct received_save *s, uint64_t number, bool ok, int64_t took_ms);

#endif
