/* report.c - see report.h. */
#include "sentinel/node/health/report.h"

#include <stdio.h>

#include "lib/base/clock.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/lease_time.h"
#include "sentinel/need.h"
#include "sentinel/node/health/probes.h"

json_t *
report_write(struct sentinel *s, const struct member *own)
{
    static const struct server_state none;
    const struct server_state *o = own ? &own->state : &none;
    const char *replaces = s->node->state == NODE_JOINS ? s->node->replaces : NULL;
    json_decref(s->node->missed);
    s->node->missed = probes_missed(s);
    return needed(json_pack("{s:I, s:O, s:b, s:I, s:I, s:b, s:s*}", "time",
        (json_int_t)clock_wall_ms(), "missed", s->node->missed, "serves",
        o->is_primary && lease_time_left(o) > 0, "data", (json_int_t)o->data, "offset",
        (json_int_t)o->offset, "in_sync", true, "replaces", replaces));
}

/* The heartbeat was written since the previous read. If that was long ago, the writer's clock shows
 * how long after the previous heartbeat. */
static int64_t
estimate_written_ms(const struct sentinel *s, const struct report *previous, int64_t time_ms)
{
    const int64_t now = clock_ms(), earliest = consensus_read_ms(s);
    if (previous->time_ms <= 0 || time_ms < previous->time_ms ||
        time_ms - previous->time_ms > now - previous->read_ms)
        return now;
    const int64_t estimate = previous->read_ms + (time_ms - previous->time_ms);
    return estimate > earliest ? estimate : earliest;
}

void
report_read(const struct sentinel *s, struct report *to, const json_t *value)
{
    const int64_t time_ms = json_integer_value(json_object_get(value, "time"));
    const bool is_first = to->read_ms == 0; /* it may be of any age */
    to->written_ms = estimate_written_ms(s, to, time_ms);
    to->read_ms = clock_ms();
    to->time_ms = time_ms;
    if (!is_first && json_is_true(json_object_get(value, "serves")))
        to->served_ms = to->written_ms;
    to->data = (uint64_t)json_integer_value(json_object_get(value, "data"));
    to->offset = (uint64_t)json_integer_value(json_object_get(value, "offset"));
    snprintf(to->replaces, sizeof to->replaces, "%s",
        json_string_value(json_object_get(value, "replaces")) ?: "");
    json_decref(to->missed);
    to->missed = json_incref(json_object_get(value, "missed"));
}
