/* slot_coverage.c - see slot_coverage.h. */
#include "cli/delete/slot_coverage.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/crc.h"

#define PASSES_ENOUGH 2

/* "[93->-id]" on the node that gives the slot, and "[93-<-id]" on the one that takes it. */
static bool
add_open_slot(struct slot_survey *s, uint64_t node, const char *word, struct slot_claims *own)
{
    char *end;
    unsigned long slot = strtoul(word + 1, &end, 10);
    bool imports = strncmp(end, "-<-", 3) == 0;
    if (slot >= SLOT_SET_SLOTS || !(imports || strncmp(end, "->-", 3) == 0))
        return false;
    s->claims[slot] += crc64(node, word, strcspn(word, " \r\n"));
    slot_set_add(&s->open, (unsigned)slot);
    if (imports)
        slot_set_add(&own->imported, (unsigned)slot);
    return true;
}

/* "93" or "0-5460". */
static bool
add_range(struct slot_survey *s, uint64_t node, const char *word, struct slot_claims *own)
{
    char *end;
    unsigned long first = strtoul(word, &end, 10);
    unsigned long last = *end == '-' ? strtoul(end + 1, &end, 10) : first;
    if (end == word || !strchr(" \r\n", *end) || first > last || last >= SLOT_SET_SLOTS)
        return false;
    for (unsigned slot = (unsigned)first; slot <= last; slot++) {
        s->claims[slot] += node;
        s->owners[slot] += s->owners[slot] < 2;
        slot_set_add(&own->served, slot);
    }
    return true;
}

/* "id address flags primary ping pong epoch link slots..." */
bool
slot_survey_add(struct slot_survey *s, const char *line, struct slot_claims *own)
{
    char id[64], epoch[24];
    int slots_at = 0;
    *own = (struct slot_claims){0};
    if (sscanf(line, "%63s %*s %*s %*s %*s %*s %23s %*s%n", id, epoch, &slots_at) != 2 || !slots_at)
        return false;
    const uint64_t node = crc64(0, id, strlen(id));
    s->primaries += node;
    s->epochs += crc64(node, epoch, strlen(epoch));
    for (const char *at = line + slots_at; *at == ' '; at += strcspn(at, " \r\n")) {
        at++;
        if (!strchr(" \r\n", *at) && !(*at == '[' ? add_open_slot : add_range)(s, node, at, own))
            return false;
    }
    return true;
}

bool
slot_coverage_add(struct slot_coverage *c, const struct slot_survey *before,
    const struct slot_survey *after, const struct slot_set *redirected)
{
    if (before->primaries != after->primaries) {
        *c = (struct slot_coverage){0};
        return false;
    }
    const bool was_quiet = before->epochs == after->epochs && slot_set_count(redirected) == 0 &&
        memcmp(before->claims, after->claims, sizeof after->claims) == 0;
    bool all = true;
    for (unsigned slot = 0; slot < SLOT_SET_SLOTS; slot++) {
        uint8_t *passes = &c->passes[slot];
        if (*passes >= PASSES_ENOUGH)
            continue;
        if (before->claims[slot] != after->claims[slot] || slot_set_has(redirected, slot))
            *passes = 0;
        else if (was_quiet && after->owners[slot] == 1 && !slot_set_has(&after->open, slot))
            *passes = PASSES_ENOUGH;
        else
            ++*passes;
        all &= *passes >= PASSES_ENOUGH;
    }
    return all;
}
