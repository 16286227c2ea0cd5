/* refused.c - see refused.h. */
#include "telemetry/exporter/refused.h"

#include "runtime/exec/refusal_text.h"

#define TOLD_MS 60000 /* for so long after the last one */

unsigned
refused_tell(json_t *alarms, const struct engine *e)
{
    unsigned met = 0;
    for (unsigned i = 0; i < REFUSAL_LIMITS; i++) {
        enum refusal_limit limit = (enum refusal_limit)i;
        char why[REFUSAL_TEXT_MAX];
        struct refusals is;
        if (!refusal_lasts(e, limit, TOLD_MS, &is))
            continue;
        refusal_text(e, limit, why);
        json_array_append_new(alarms, json_sprintf("write commands are refused: %s", why));
        met |= limit == REFUSAL_SNAPSHOT || limit == REFUSAL_LOG ? REFUSED_DISK : REFUSED_MEMORY;
    }
    return met;
}
