/* moves_status.h - the status of a slot move, and the line of text in which agents and servers
 * exchange it.
 *
 *     id|operation|slots|source|dest|state|error|retries|create|start|end|pause|change|heard|left
 *
 * The operation is "import" in a line for the target, and "migrate" in one for the source. Times
 * are ms since 1970, or 0; `pause` is a duration in ms, and `left` a number of bytes.
 *
 * Process: sentinel, as a cluster's node.
 */
#ifndef KVSTASH_NODE_SLOTS_MOVES_STATUS_H
#define KVSTASH_NODE_SLOTS_MOVES_STATUS_H

#include "lib/base/buf.h"
#include "lib/base/slot_set.h"
#include "sentinel/sentinel.h"

#define MOVES_WHY 256

enum moves_state {
    MOVES_WAITS,
    MOVES_COPIES,     /* the target copies a snapshot of the slots' keys */
    MOVES_REPLICATES, /* "follows": it replicates later writes */
    MOVES_PAUSES,     /* "hands": clients wait while it catches up */
    MOVES_COMMITS,    /* "changes": etcd assigns the slots to the target */
    MOVES_SENDS_MAP,  /* "tells": the target's server gets the new map */
    MOVES_ENDS,       /* the source redirects the paused clients */
    MOVES_DONE,
    MOVES_FAILED,
    MOVES_CANCELED,
};

struct moves_status {
    char id[SENTINEL_ID + 1];
    char source[SENTINEL_ID + 1], dest[SENTINEL_ID + 1]; /* nodes */
    struct slot_set slots;
    enum moves_state state;
    unsigned retries;
    char why[MOVES_WHY]; /* the last error; "": none */
    int64_t created_ms, started_ms, ended_ms;
    int64_t changed_ms; /* when it came into this state */
    int64_t heard_ms;   /* time of the other agent's last message about it */
    int64_t pause_ms;   /* for how long clients have waited */
    uint64_t left;      /* bytes of changes that are still to come */
};

static inline bool
moves_is_over(const struct moves_status *f)
{
    return f->state >= MOVES_DONE;
}

const char *moves_state_name(enum moves_state state);
/* Sets the state, and notes the time. */
void moves_set_state(struct moves_status *f, enum moves_state state);
/* Sets the last error, truncated and cleaned to fit into a status line. */
void moves_set_error(struct moves_status *f, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Appends the line with its newline. leaves: the operation is "migrate". */
void moves_write(const struct moves_status *f, bool leaves, struct buf *out);
/* False: it is no such line, and f is undefined. */
bool moves_read(struct moves_status *f, const char *line);

#endif
