/* move_rules.h - decides how a move begins or goes on, from what the primaries of both sides say.
 *
 * move.h has the invariants that these rules keep.
 *
 * Process: kvstash-cli. Pure: no clock, socket or file.
 */
#ifndef KVSTASH_CLI_MOVE_RULES_H
#define KVSTASH_CLI_MOVE_RULES_H

#include "lib/format/move_record.h"

#define MOVE_FENCE_TAGS 1000000u /* a fence keeps the remainder of its move's number by this */

/* What one primary has said. */
struct move_shard {
    struct move_record record;
    bool is_fenced;
    uint64_t fence_tag;
    uint64_t keys, evicted_keys;
    bool has_libraries, has_indexes, is_restoring;
    char run_id[MOVE_ID_DIGITS + 1];
    struct move_position end;        /* of its stream; `db` is not known */
    struct move_position former_end; /* of the stream that it has continued; id "": there is none */
};

struct move_facts {
    const struct move_shard *from, *to;
    unsigned sources, targets;
    uint64_t run;    /* of this tool; 0: it has not stored a record yet */
    uint64_t number; /* that this tool gives a move before it fences the source; 0: none yet */
    uint64_t source; /* checksums, as in a record */
    uint64_t map;
    bool replaces; /* --replace, until its copy has begun */
    bool is_stale; /* the stream has shown that it cannot be followed */
};

enum move_step { MOVE_STEP_REFUSE, MOVE_STEP_COPY, MOVE_STEP_RESUME };

struct move_verdict {
    enum move_step step;
    const char *why;     /* of a refusal, or of a copy that replaces an earlier one; else NULL */
    bool must_not_halve; /* COPY: the target's keys may be the only ones left (move_rules_halves) */
    bool keeps;          /* COPY: the target has whole data, which go into a file first */
    uint64_t move;       /* the number of the move that the target belongs to; 0: none */
};

struct move_verdict move_rules_decide(const struct move_facts *f);
/* Why this primary cannot be the source of the move with this number; NULL: it can. */
const char *move_rules_refusal_for_source(const struct move_shard *s, uint64_t move);
/* How many shards of the source have the fence of the target's move? */
unsigned move_rules_count_fences(const struct move_facts *f);
/* May the tool finish an interrupted switch? Each shard of the target must have `switching`, or be
 * released. Unless all are released, the source must still have its fence. */
bool move_rules_switch_holds(const struct move_facts *f, bool is_kvstash);
/* Has one of these shards a record in this state? */
bool move_rules_any(const struct move_shard *shards, unsigned count, enum move_state state);
/* Would a copy of so many keys in place of so many look like the loss of the source's data? */
bool move_rules_halves(uint64_t source_keys, uint64_t target_keys);

#endif
