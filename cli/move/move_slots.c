/* move_slots.c - see move_slots.h. */
#include "cli/move/move_slots.h"

#include <string.h>

#include "lib/base/crc.h"
#include "lib/base/xassert.h"

#define FLAGS_FIELD 2 /* of a line: id address flags primary ping pong epoch link slots... */
#define SLOTS_FIELD 8

void
move_slots_begin_survey(struct move_slots *m)
{
    memset(m->claimer, 0xff, sizeof m->claimer);
    memset(m->importer, 0xff, sizeof m->importer);
    memset(&m->survey, 0, sizeof m->survey);
}

/* NULL: the line has fewer fields. */
static const char *
field_of(const char *line, unsigned number)
{
    for (; number > 0 && line; number--) {
        line += strcspn(line, " \r\n");
        line = *line == ' ' ? line + 1 : NULL;
    }
    return line;
}

static bool
take_claims(struct move_slots *m, unsigned shard, const char *line)
{
    struct slot_claims own;
    if (!slot_survey_add(&m->survey, line, &own))
        return false;
    for (unsigned slot = 0; slot < SLOT_SET_SLOTS; slot++) {
        if (slot_set_has(&own.served, slot))
            m->claimer[slot] = m->survey.owners[slot] == 1 ? (uint16_t)shard : MOVE_NOBODY;
        if (slot_set_has(&own.imported, slot))
            m->importer[slot] = (uint16_t)shard;
    }
    return true;
}

static bool
is_known(const struct move_slots *m, const char *line)
{
    for (unsigned i = 0; i < m->shards; i++)
        if (strncmp(line, m->id[i], MOVE_ID_DIGITS) == 0)
            return true;
    return false;
}

/* Only a node's own line counts for its slots: what it says of others is gossip. */
bool
move_slots_survey(struct move_slots *m, unsigned shard, const char *nodes)
{
    xassert(shard < m->shards);
    bool has_own = false;
    for (const char *line = nodes; *line; line += strcspn(line, "\n"), line += *line == '\n') {
        const char *flags = field_of(line, FLAGS_FIELD), *word = field_of(line, SLOTS_FIELD);
        const bool is_own = flags && strncmp(flags, "myself", strlen("myself")) == 0;
        has_own |= is_own;
        if (word && *word >= '0' && *word <= '9' && !is_known(m, line))
            return false;
        if (is_own && !take_claims(m, shard, line))
            return false;
    }
    return has_own;
}

static bool
is_at_rest(const struct move_slots *m, unsigned slot)
{
    return m->claimer[slot] != MOVE_NOBODY && !slot_set_has(&m->survey.open, slot);
}

void
move_slots_end_survey(struct move_slots *m)
{
    m->is_at_rest = true;
    m->has_stray_change = false;
    for (unsigned slot = 0; slot < SLOT_SET_SLOTS; slot++) {
        m->is_at_rest &= is_at_rest(m, slot);
        if (!is_at_rest(m, slot) || m->claimer[slot] != m->owner[slot]) {
            slot_set_add(&m->by_value, slot);
            slot_set_add(&m->moved, slot);
        }
    }
}

bool
move_slots_is_by_value(struct move_slots *m, unsigned shard, unsigned slot)
{
    if (shard == m->owner[slot] && !slot_set_has(&m->by_value, slot))
        return false;
    slot_set_add(&m->by_value, slot);
    slot_set_add(&m->busy, slot);
    return true;
}

void
move_slots_note_change(struct move_slots *m, unsigned shard, unsigned slot)
{
    if (shard == m->claimer[slot])
        return;
    slot_set_add(&m->moved, slot);
    m->has_stray_change = true;
}

void
move_slots_settle(struct move_slots *m)
{
    for (int next = -1; (next = slot_set_next(&m->by_value, next)) >= 0;) {
        const unsigned slot = (unsigned)next;
        if (is_at_rest(m, slot) && !slot_set_has(&m->busy, slot)) {
            m->owner[slot] = m->claimer[slot];
            slot_set_remove(&m->by_value, slot);
            slot_set_remove(&m->moved, slot);
        }
    }
}

bool
move_slots_await_settling(const struct move_slots *m)
{
    return m->is_at_rest && !m->has_stray_change && slot_set_next(&m->moved, -1) >= 0;
}

unsigned
move_slots_order(
    const uint16_t owner[SLOT_SET_SLOTS], uint16_t shard[MOVE_SHARDS_MAX], uint64_t *checksum)
{
    uint8_t number_of_slot[SLOT_SET_SLOTS];
    uint16_t number_of_shard[MOVE_SHARDS_MAX];
    unsigned count = 0;
    memset(number_of_shard, 0xff, sizeof number_of_shard);
    for (unsigned slot = 0; slot < SLOT_SET_SLOTS; slot++) {
        xassert(owner[slot] < MOVE_SHARDS_MAX);
        if (number_of_shard[owner[slot]] == MOVE_NOBODY) {
            shard[count] = owner[slot];
            number_of_shard[owner[slot]] = (uint16_t)count++;
        }
        number_of_slot[slot] = (uint8_t)number_of_shard[owner[slot]];
    }
    *checksum = crc64(*checksum, number_of_slot, sizeof number_of_slot) & INT64_MAX;
    return count;
}
