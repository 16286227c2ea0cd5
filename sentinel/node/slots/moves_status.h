/* moves_text.h - what is known of a move of slots, and the line in which agents and servers tell it:
 *
 *     id|operation|slots|source|dest|state|last error|retries|create|start|end|pause|change|heard|left
 *
 * "import": the slots come to the one who tells; "migrate": they leave it. Times are ms since 1970, or
 * 0; `pause` is a length in ms, `left` a number of bytes.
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
    MOVES_COPIES,  /* a snapshot of the slots' keys, */
    MOVES_REPLICATES, /* then what has changed since */
    MOVES_PAUSES,   /* clients wait for the rest */
    MOVES_COMMITS, /* the roster gives the slots to their new group */
    MOVES_SENDS_MAP,   /* that group's server gets to know it */
    MOVES_ENDS,    /* waiting clients are sent there */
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
    int64_t heard_ms;   /* when the other node's agent last spoke of it */
    int64_t pause_ms;   /* for how long clients have waited */
    uint64_t left;      /* bytes of changes that are still to come */
};

static inline bool
moves_is_over(const struct moves_status *f)
{
    return f->state >= MOVES_DONE;
}

const char *moves_state_name(enum moves_state state);
/* A new state. */
void moves_set_state(struct moves_status *f, enum moves_state state);
/* Notes an error, as far as a line has room for it. */
void moves_set_error(struct moves_status *f, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Appends the line, with its end. leaves: the slots leave the own node. */
void moves_write(const struct moves_status *f, bool leaves, struct buf *out);
/* False: it is no such line, and f is undefined. */
bool moves_read(struct moves_status *f, const char *line);

#endif
