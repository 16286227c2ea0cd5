/* move_slots.h - which stream of a source cluster counts for each slot, while slots move there.
 *
 * Nothing orders the streams of two shards, and the DEL with which the old shard gives up a key
 * looks like a client's. So the tool does not run the commands of a slot that moves. It notes their
 * keys, reads the present values from the source, and writes those. A slot is followed "by value" in
 * this way from the moment when
 *
 *     a survey does not show it at rest on its owner, or
 *     another shard than its owner has a key of it, in its snapshot or its stream.
 *
 * It settles, with its new owner, in a round that shows it at rest, reaches the end of all streams,
 * and meets none of its keys. The values were read before that round's survey, so the target then
 * has exactly what the owner had at the new position. A slot that is written all the time never
 * settles; the caller must copy again.
 *
 *     move_slots_begin_survey; move_slots_survey for each shard; move_slots_end_survey
 *     move_slots_is_by_value for each key of the streams, up to offsets from before the survey
 *     move_slots_settle, if all streams have reached these
 *
 * Process: kvstash-cli. Pure: no clock, socket or file.
 */
#ifndef KVSTASH_CLI_MOVE_SLOTS_H
#define KVSTASH_CLI_MOVE_SLOTS_H

#include "cli/delete/slot_coverage.h"
#include "lib/format/move_record.h"

#define MOVE_NOBODY UINT16_MAX

struct move_slots {
    uint16_t owner[SLOT_SET_SLOTS];
    struct slot_set by_value;
    struct slot_set moved; /* by_value, and not only for stray keys of a snapshot */
    struct slot_set busy;  /* by_value, and with keys that were met or unread in this round */
    /* ---- of the last survey ---- */
    uint16_t claimer[SLOT_SET_SLOTS];  /* the only shard that claims the slot, or MOVE_NOBODY */
    uint16_t importer[SLOT_SET_SLOTS]; /* that takes it key by key, or MOVE_NOBODY */
    struct slot_survey survey;
    bool is_at_rest;       /* no slot moves */
    bool has_stray_change; /* since then */
    unsigned shards;
    char id[MOVE_SHARDS_MAX][MOVE_ID_DIGITS + 1]; /* of each shard's primary in the cluster */
};

void move_slots_begin_survey(struct move_slots *m);
/* `nodes` is the shard's reply to CLUSTER NODES. False: it cannot be read, or names another primary
 * with slots than those in `id`. */
bool move_slots_survey(struct move_slots *m, unsigned shard, const char *nodes);
void move_slots_end_survey(struct move_slots *m);
/* This shard has a key of the slot. True: the caller must read that key's value. */
bool move_slots_is_by_value(struct move_slots *m, unsigned shard, unsigned slot);
/* This shard's stream has changed a key of a slot that goes by value. If the shard does not claim the
 * slot, it imports it at once, which no survey shows, or deletes what a move has left. */
void move_slots_note_change(struct move_slots *m, unsigned shard, unsigned slot);
void move_slots_settle(struct move_slots *m);
/* Are all slots and stray keys at rest, but a slot that has moved has not settled? */
bool move_slots_await_settling(const struct move_slots *m);

/* Numbers the owners in the order of their first slots, as primaries.h does: shard[n] is the n-th.
 * Returns how many there are. *checksum goes on over the slots' numbers. */
unsigned move_slots_order(
    const uint16_t owner[SLOT_SET_SLOTS], uint16_t shard[MOVE_SHARDS_MAX], uint64_t *checksum);

#endif
