/* oom_resync.c - see oom_resync.h. */
#include "replication/replicator/oom_resync.h"

#include <stdlib.h>
#include <string.h>

#define STUCK_FAILURES 2u

void
oom_resync_note(struct oom_resync *s, uint64_t offset)
{
    *s = (struct oom_resync){
        .offset = offset, .failures = s->offset == offset ? s->failures + 1 : 1};
}

bool
oom_resync_is_stuck(const struct oom_resync *s, uint64_t offset)
{
    return s->offset == offset && s->failures >= STUCK_FAILURES;
}

bool
oom_resync_is_newly_stuck(const struct oom_resync *s)
{
    return s->failures == STUCK_FAILURES;
}

static void
take_field(const char *line, const char *name, uint64_t *value)
{
    const size_t len = strlen(name);
    if (strncmp(line, name, len) == 0 && line[len] == ':')
        *value = strtoull(line + len + 1, NULL, 10);
}

void
oom_resync_take_info(struct oom_resync *s, const char *line)
{
    take_field(line, "used_memory", &s->used);
    take_field(line, "mem_total_replication_buffers", &s->buffers);
    take_field(line, "cold_plain_bytes", &s->cold_plain);
    take_field(line, "cold_memory_bytes", &s->cold_stored);
}

static uint64_t
less_by(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

bool
oom_resync_data_fit(const struct oom_resync *s, const struct oom_resync_room *room)
{
    /* used_memory leaves out the free part of spans, and Redis has another layout altogether. */
    const uint64_t most = room->primary_is_redis ? room->capacity / 2 : room->capacity / 4 * 3;
    const uint64_t expands = room->compresses ? 0 : less_by(s->cold_plain, s->cold_stored);
    return s->used > 0 && expands <= most && less_by(s->used, s->buffers) <= most - expands;
}
