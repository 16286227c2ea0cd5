/* receipts.c - see receipts.h. */
#include "sentinel/groups/receipts.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/xassert.h"
#include "sentinel/groups/groups.h"
#include "sentinel/lines.h"

#define DIGITS 17 /* of a checksum, with the byte that follows it */

/* The next checksum of a list, which then begins after it; 0: there is none. */
static uint64_t
next_receipt(const char **list)
{
    char *end;
    const uint64_t receipt = strtoull(*list, &end, 16);
    *list = end;
    return receipt;
}

static bool
has_receipt(const struct member *m, uint64_t argument)
{
    const char *list = m->orders.receipts;
    for (uint64_t receipt; (receipt = next_receipt(&list)) != 0;)
        if (receipt == argument)
            return true;
    return false;
}

/* ---- whether a backup counts ----------------------------------------------------------------- */

/* All servers keep the same receipts, so one with data can answer for those that are silent. */
static bool
backup_counts(const struct member *restored, bool had_lease)
{
    bool is_alone = true, misses_one = false, has_witness = false;
    const struct group *g = restored->group;
    const bool is_shard = g->sentinel->node != NULL;
    xassert(restored->orders.backup != 0);
    if (is_shard && !had_lease)
        return true;
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        const struct orders *o = &m->orders;
        const bool has_data = o->managed && o->data != 0 && o->backup == 0;
        if (has_data && (is_shard || has_receipt(m, restored->orders.backup)))
            return false;
        is_alone &= m == restored;
        misses_one |= member_is_unheard(m);
        has_witness |= has_data;
    }
    return has_witness || (!misses_one && (is_shard || !is_alone));
}

static uint64_t
read_checksum(const char *state, const char *name)
{
    char text[DIGITS];
    lines_copy(state, name, text, sizeof text);
    return strtoull(text, NULL, 16);
}

void
receipts_take(struct member *m, const char *state, bool had_lease)
{
    struct orders *o = &m->orders;
    o->lists = strstr(state, "\nreceipts:") != NULL;
    o->argument = read_checksum(state, "argument");
    o->backup = m->votes ? 0 : read_checksum(state, "backup");
    o->backup_token = o->backup != 0 && !lines_number(state, "loading") ? o->data : 0;
    lines_copy(state, "receipts", o->receipts, sizeof o->receipts);
    for (struct member *x = NULL; (x = member_next(m->group, x));) {
        if (x->orders.backup_token == 0)
            continue;
        x->orders.complete = backup_counts(x, had_lease);
        x->orders.data = x->orders.complete ? x->orders.backup_token : 0;
    }
}

/* ---- what the servers keep ------------------------------------------------------------------- */

static bool
may_be_in_use(const struct group *g, uint64_t argument)
{
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (m->orders.argument == argument || member_is_unheard(m))
            return true;
    return false;
}

/* The lowest receipt above `last`; 0: there is none. A backup that may still count gets none. */
static uint64_t
next_to_keep(const struct group *g, uint64_t last)
{
    uint64_t next = 0;
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        const char *list = m->orders.receipts;
        const uint64_t own = m->orders.backup ? 0 : m->orders.argument;
        for (uint64_t x = own ? own : next_receipt(&list); x != 0; x = next_receipt(&list))
            if (x > last && (next == 0 || x < next) && may_be_in_use(g, x))
                next = x;
    }
    return next;
}

void
receipts_list(const struct group *g, char text[RECEIPTS_TEXT])
{
    size_t n = 0;
    text[0] = '\0';
    for (uint64_t x = 0; n + DIGITS < RECEIPTS_TEXT && (x = next_to_keep(g, x)) != 0;)
        n += (size_t)snprintf(text + n, RECEIPTS_TEXT - n, "%s%" PRIx64, n ? " " : "", x);
}
