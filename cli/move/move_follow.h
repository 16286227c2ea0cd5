/* move_follow.h - applies the streams of the source's primaries to the target, in rounds.
 *
 * A round
 *     1. asks each source primary where its stream ends, and then which slots it has (move_slots.h)
 *     2. turns the commands up to there into writes (move_command.h), for up to a second; it
 *        commits each full batch
 *     3. reads the keys and libraries that are followed by value
 *     4. commits the batch with the new positions (move_batch.h).
 *
 * Threads receive the streams into temporary files (slot_source.h), so the source keeps nothing for
 * a slow target. After a resume the target's shards have different positions: each stream begins at
 * the lowest, and each shard skips what it has.
 *
 * Process: kvstash-cli. Fails: false, with the fault; then close it, and begin again.
 */
#ifndef KVSTASH_CLI_MOVE_FOLLOW_H
#define KVSTASH_CLI_MOVE_FOLLOW_H

#include "cli/move/move_batch.h"
#include "cli/move/move_slots.h"
#include "cli/move/move_values.h"
#include "cli/nameless.h"
#include "cli/transfer/command_filter.h"
#include "cli/transfer/slot_source.h"

#define MOVE_NO_FILE "cannot create a temporary file: %s; name another directory with --dir"

struct move_stream {
    struct slot_source source;
    struct nameless changes;
    bool is_open;
    uint64_t db;             /* that its next command is for */
    struct move_position at; /* after the last whole transaction that was taken */
    uint64_t end;            /* offset at the last survey */
    uint64_t goal;           /* the same at goal_ms */
};

struct move_follow {
    struct move_side *from, *to;
    struct move_fault *fault;
    struct move_record record; /* the caller sets move, run, source and time_ms; `map` is current */
    struct move_stream *stream; /* one for each source primary */
    struct move_slots slots;
    struct move_batch batch;
    struct key_set unread; /* keys whose values the next round copies */
    bool has_new_libraries;
    bool lacks_rules;  /* a time series has lost them on its way, so the target needs a new copy */
    bool is_caught_up; /* the last round has reached the end of all streams */
    uint64_t writes;   /* commands that were sent to the target */
    int64_t lag_ms;    /* the age of the copy when it last reached a goal */
    int64_t goal_ms; /* wall clock of the survey that it is trying to reach; 0: it has reached it */
    /* ---- for a comparison ---- */
    bool notes_keys;
    struct key_set written; /* the keys that the streams have named since then */
    bool has_written_all;   /* a command may have changed any key */
    int64_t pause_ends_ms;  /* clock_ms; a value that is read later is not copied. 0: no limit */
    /* ---- own ---- */
    struct command_filter commands;
    struct move_payload payload;
    bool has_snapshot;           /* some shard of the source has sent one */
    bool has_lost_stream;        /* between two commands, so the batch has no part of one */
    bool has_flushed;            /* the batch has a FLUSHDB */
    uint64_t unflushed_keys;     /* the most keys that the target has had before a recent FLUSHDB */
    int64_t flushed_ms;          /* when the last one came */
    int64_t round_ms, stored_ms; /* when the last round began, and all shards last got a record */
    int64_t moved_ms;            /* with lacks_rules: when a slot was last seen moving */
    int64_t unsettled_ms; /* of rounds that have caught up, and have not settled a moved slot */
    uint64_t target_map;
    uint16_t order[MOVE_SHARDS_MAX]; /* the source's shard for each position of the record */
    unsigned positions;
};

/* For two open sides. Call move_follow_close in either case. */
bool move_follow_open(struct move_follow *f, struct move_side *from, struct move_side *to);
void move_follow_close(struct move_follow *f);
/* Begins all streams at the positions of the target's records. */
bool move_follow_resume(struct move_follow *f);
/* Begins one stream with a snapshot, which goes into the empty file `copy`. */
bool move_follow_sync(struct move_follow *f, unsigned shard, int copy);

/* Commits the batch, with the present positions, on all shards of the target. */
bool move_follow_store(struct move_follow *f);
bool move_follow_round(struct move_follow *f);
/* Sleeps until the next round is worth its questions. */
void move_follow_rest(struct move_follow *f);
/* Has the target all that the last survey has seen, with exact positions? */
bool move_follow_is_exact(const struct move_follow *f);
/* The record that this shard of the target would get now. It is valid until the next call. */
const struct move_record *move_follow_record(struct move_follow *f, unsigned shard);

#endif
