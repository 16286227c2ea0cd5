/* receipts.c - see receipts.h. */
#include "sentinel/groups/receipts.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "lib/topology/backup_rule.h"
#include "sentinel/groups/groups.h"
#include "sentinel/lines.h"

#define DIGITS 17      /* of a checksum, with the byte that follows it */
#define ABSENT_MS 5000 /* the wait for servers that may have a receipt, as in successors.c */

/* Reads the next checksum, and advances *list; 0: there is none. */
static uint64_t
next_receipt(const char **list)
{
    char *end;
    const uint64_t receipt = strtoull(*list, &end, 16);
    *list = end;
    return receipt;
}

static bool
has_receipt(const char *list, uint64_t argument)
{
    for (uint64_t receipt; (receipt = next_receipt(&list)) != 0;)
        if (receipt == argument)
            return true;
    return false;
}

/* ---- whether a backup counts ----------------------------------------------------------------- */

static bool
has_own_data(const struct member *m)
{
    return m->state.managed && m->state.data != 0 && m->state.backup == 0;
}

/* A silent server counts only if it is the recorded primary or a successor. A sentinel also knows
 * servers that left long ago, and the group would wait for them for ever. */
static bool
keeps_receipt(const struct member *m, uint64_t argument)
{
    const struct record *r = &m->group->record;
    const bool has_stated = has_receipt(m->receipts, argument);
    if (!member_is_unheard(m))
        return has_stated && has_own_data(m);
    return (has_stated || has_receipt(r->receipts, argument)) &&
        (endpoint_is_same(&m->at, &r->primary) || member_is_in(r->members, m));
}

/* A server that has the receipt for this backup, and has or may have data; NULL: there is none. */
static const struct member *
find_keeper(const struct member *restored)
{
    for (const struct member *m = NULL; (m = member_next(restored->group, m));)
        if (keeps_receipt(m, restored->state.backup))
            return m;
    return NULL;
}

static bool
backup_counts(const struct member *restored, bool had_lease)
{
    const struct group *g = restored->group;
    const bool has_waited = g->record.revision && clock_ms() - restored->commands_ms > ABSENT_MS;
    xassert(restored->state.backup != 0);
    struct backup_peers p = {.is_shard = g->sentinel->node != NULL,
        .had_lease = had_lease,
        .is_alone = true,
        .has_keeper = find_keeper(restored) != NULL};
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        p.is_alone &= m == restored;
        p.misses_one |= member_is_unheard(m) && (p.is_shard || !m->down || !has_waited);
        p.has_witness |= has_own_data(m);
    }
    return backup_decide(&(struct backup_facts){.peers = &p}).verdict == BACKUP_COUNTS;
}

static void
note_forgotten(struct member *restored)
{
    const struct member *keeper = restored->group->sentinel->node ? NULL : find_keeper(restored);
    const bool is_reported = restored->state.is_forgotten;
    restored->state.is_forgotten = keeper != NULL;
    if (!keeper || is_reported)
        return;
    log_warning("%s counts as empty, because the group has run with its --restore-from before, and "
                "%s may have newer data. To use that backup anyway, give its file a new name, and "
                "start the server with it on an empty directory while the others are down",
        restored->name, keeper->name);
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
    struct server_state *o = &m->state;
    o->argument = read_checksum(state, "argument");
    o->backup = m->votes ? 0 : read_checksum(state, "backup");
    o->backup_token = o->backup != 0 && !lines_number(state, "loading") ? o->data : 0;
    o->is_forgotten &= o->backup_token != 0;
    lines_copy(state, "receipts", m->receipts, sizeof m->receipts);
    m->receipts[strspn(m->receipts, "0123456789abcdef ")] = '\0'; /* JSON takes only UTF-8 */
    for (struct member *x = NULL; (x = member_next(m->group, x));) {
        if (x->state.backup_token == 0)
            continue;
        x->state.complete = backup_counts(x, had_lease);
        x->state.data = x->state.complete ? x->state.backup_token : 0;
        note_forgotten(x);
    }
}

/* ---- the receipts that servers store --------------------------------------------------------- */

static bool
may_be_in_use(const struct group *g, uint64_t argument)
{
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (m->state.argument == argument || member_is_unheard(m))
            return true;
    return false;
}

/* The lowest receipt above `last`; 0: there is none. A backup that may still count gets none. */
static uint64_t
next_to_keep(const struct group *g, uint64_t last)
{
    uint64_t next = 0;
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        const char *list = m->receipts;
        const uint64_t own = m->state.backup ? 0 : m->state.argument;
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

bool
receipts_are_unrecorded(const struct group *g)
{
    return g->record.leases && has_own_data(g->primary) &&
        g->primary->state.primary_token == g->record.epoch &&
        strcmp(g->primary->receipts, g->record.receipts) != 0;
}
