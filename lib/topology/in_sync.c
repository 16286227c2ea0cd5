/* in_sync.c - see in_sync.h. */
#include "lib/topology/in_sync.h"

#include <string.h>

#include "lib/base/xassert.h"
#include "lib/topology/rule.h"

#define DIGITS "0123456789abcdef"
/* A longer time between two reports is a pause of the primary's machine, and no replica's fault. */
#define REPORT_MOST_MS 500
#define SPARE_MARGIN_MS 5

/* ---- the list ---- */

/* Where gcc 12 inlines this for a list on the stack, it wrongly warns of a read beyond an ID. */
__attribute__((noinline)) enum in_sync_state
in_sync_state_of(const struct in_sync_list *list, const char *id)
{
    for (unsigned i = 0; i < list->count; i++)
        if (strncmp(list->nodes[i].id, id, IN_SYNC_ID) == 0)
            return list->nodes[i].synced ? IN_SYNC_SYNCED : IN_SYNC_AWAITED;
    return IN_SYNC_UNLISTED;
}

unsigned
in_sync_count(const struct in_sync_list *list, enum in_sync_state least)
{
    unsigned count = 0;
    for (unsigned i = 0; i < list->count; i++)
        count += list->nodes[i].synced || least < IN_SYNC_SYNCED;
    return count;
}

bool
in_sync_is_same(const struct in_sync_list *a, const struct in_sync_list *b)
{
    for (unsigned i = 0; i < a->count; i++)
        if (in_sync_state_of(a, a->nodes[i].id) != in_sync_state_of(b, a->nodes[i].id))
            return false;
    return a->count == b->count;
}

bool
in_sync_is_id(const char *text)
{
    return strspn(text, DIGITS) == IN_SYNC_ID && text[IN_SYNC_ID] == '\0';
}

/* False: the list is full, or has that node. */
static bool
add_node(struct in_sync_list *list, const char *id, bool synced)
{
    if (list->count == IN_SYNC_NODES || in_sync_state_of(list, id) != IN_SYNC_UNLISTED)
        return false;
    struct in_sync_node *node = &list->nodes[list->count++];
    *node = (struct in_sync_node){.synced = synced};
    memcpy(node->id, id, IN_SYNC_ID);
    return true;
}

const char *
in_sync_write(const struct in_sync_list *list, enum in_sync_state least, char text[IN_SYNC_TEXT])
{
    char *end = text;
    /* in_sync_read refuses any other list, and a record without one protects no write */
    xassert(list->count == 0 || in_sync_count(list, IN_SYNC_SYNCED) > 0);
    for (unsigned i = 0; i < list->count; i++) {
        if (!list->nodes[i].synced && least == IN_SYNC_SYNCED)
            continue;
        if (end != text)
            *end++ = ' ';
        end = mempcpy(end, list->nodes[i].id, IN_SYNC_ID);
    }
    *end = '\0';
    return text;
}

/* A node becomes synced if `synced` lists it. */
static bool
read_ids(struct in_sync_list *list, const char *text, const struct in_sync_list *synced)
{
    for (; *text; text += IN_SYNC_ID + (text[IN_SYNC_ID] == ' '))
        if (strspn(text, DIGITS) != IN_SYNC_ID ||
            !add_node(list, text, in_sync_state_of(synced, text) != IN_SYNC_UNLISTED))
            return false;
    return true;
}

bool
in_sync_read(struct in_sync_list *list, const char *awaited, const char *synced)
{
    static const struct in_sync_list none;
    struct in_sync_list marks = none, all = none;
    const bool is_valid = read_ids(&marks, synced, &none) && read_ids(&all, awaited, &marks) &&
        in_sync_count(&all, IN_SYNC_SYNCED) == marks.count && (marks.count > 0 || all.count == 0);
    *list = is_valid ? all : none;
    return is_valid;
}

/* ---- in the primary's server ---- */

bool
in_sync_is_newer(struct in_sync_version a, struct in_sync_version b)
{
    return a.token != b.token ? a.token > b.token : a.revision > b.revision;
}

uint64_t
in_sync_confirmed(
    const struct in_sync_list *list, const char *own, in_sync_acked_fn *acked, const void *arg)
{
    uint64_t least = UINT64_MAX;
    for (unsigned i = 0; i < list->count; i++) {
        if (strncmp(list->nodes[i].id, own, IN_SYNC_ID) == 0)
            continue;
        const uint64_t offset = acked(arg, list->nodes[i].id);
        least = offset < least ? offset : least;
        if (!RULE(ALL_AWAITED))
            break;
    }
    return least;
}

/* ---- in the sentinel that keeps the list ---- */

void
in_sync_observe(struct in_sync_replica *r, uint64_t end, int64_t elapsed_ms)
{
    xassert(elapsed_ms >= 0);
    const bool has_goal = r->acked != 0 && r->acked >= r->goal;
    const int64_t counted_ms = elapsed_ms < REPORT_MOST_MS ? elapsed_ms : REPORT_MOST_MS;
    r->was_busy |= r->is_busy && RULE(BUSY_STAYS);
    r->lag_ms += counted_ms;
    r->unlinked_ms = r->acked != 0 ? 0 : r->unlinked_ms == 0 ? 1 : r->unlinked_ms + counted_ms;
    r->keeps_up = has_goal && r->goal != 0 && r->lag_ms < IN_SYNC_ADMIT_MS;
    if (has_goal) {
        r->goal = end;
        r->lag_ms = 0;
        r->was_busy = false;
    }
}

/* A closed link alone drops nobody at once: the primary may be the one that dies. */
static bool
is_silent(const struct in_sync_replica *r)
{
    if (r->acked == 0)
        return r->is_lost || r->unlinked_ms > IN_SYNC_SILENT_MS;
    return r->silent_ms >= IN_SYNC_SILENT_MS && !(r->is_busy && RULE(BUSY_STAYS));
}

static enum in_sync_state
next_state(enum in_sync_state now, const struct in_sync_replica *r, const struct in_sync_primary *p)
{
    if ((r->leaves && RULE(LEAVES_FIRST)) || (is_silent(r) && RULE(SILENT_LEAVES)) ||
        r->lag_ms >= (r->was_busy ? IN_SYNC_BUSY_MS : IN_SYNC_DROP_MS))
        return IN_SYNC_UNLISTED;
    if (now == IN_SYNC_UNLISTED)
        return r->promotable && r->keeps_up ? IN_SYNC_AWAITED : IN_SYNC_UNLISTED;
    const bool gets_later_writes = p->has_list || !RULE(AWAIT_FIRST);
    const bool has_earlier_writes = (p->barrier != 0 && r->acked >= p->barrier) || !RULE(BARRIER);
    return gets_later_writes && has_earlier_writes ? IN_SYNC_SYNCED : now;
}

/* Clients need not wait for a distant or busy replica while a prompt one is synced. The two limits
 * for the delay differ, so that a replica between them does not come and go. */
static bool
is_spare(const struct in_sync_list *now, const struct in_sync_replica *r,
    const struct in_sync_primary *p)
{
    const int64_t margins = in_sync_state_of(now, r->id) == IN_SYNC_UNLISTED ? 1 : 2;
    for (const struct in_sync_replica *x = p->replicas; x < p->replicas + p->count; x++)
        if (in_sync_state_of(now, x->id) == IN_SYNC_SYNCED && x->keeps_up &&
            next_state(IN_SYNC_SYNCED, x, p) == IN_SYNC_SYNCED &&
            (r->lag_ms >= IN_SYNC_DROP_MS ||
                r->delay_ms > x->delay_ms + margins * (x->delay_ms / 2 + SPARE_MARGIN_MS)))
            return true;
    return false;
}

/* A whole cluster shuts down in turn, and any node may stay away afterwards. A replica can replace
 * its primary only if it is still listed. The price is that the shard waits for that replica if the
 * primary loses its region meanwhile, or etcd its majority. */
static bool
stays_after_shutdown(const struct in_sync_list *now, const struct in_sync_replica *r,
    const struct in_sync_primary *p)
{
    return p->is_idle && r->shuts_down && r->unlinked_ms < IN_SYNC_STOPPED_MS &&
        in_sync_state_of(now, r->id) == IN_SYNC_SYNCED && RULE(STOPPED_STAYS);
}

/* A node that was not awaited may lack the writes that the primary acknowledged without it. */
static bool
syncs_only_awaited(const struct in_sync_list *next, const struct in_sync_list *now)
{
    for (const struct in_sync_node *n = next->nodes; n < next->nodes + next->count; n++)
        if (n->synced && in_sync_state_of(now, n->id) == IN_SYNC_UNLISTED)
            return false;
    return true;
}

struct in_sync_list
in_sync_next(const struct in_sync_list *now, const struct in_sync_primary *p)
{
    struct in_sync_list next = in_sync_begin(p->id);
    xassert(next.count == 1);
    if (in_sync_state_of(now, p->id) != IN_SYNC_SYNCED) /* `now` says nothing about its writes */
        return next;
    for (const struct in_sync_replica *r = p->replicas; r < p->replicas + p->count; r++) {
        const enum in_sync_state state = next_state(in_sync_state_of(now, r->id), r, p);
        if (state != IN_SYNC_UNLISTED && (p->is_strict || !is_spare(now, r, p) || !RULE(SPARE)))
            add_node(&next, r->id, state == IN_SYNC_SYNCED);
    }
    for (unsigned i = 0; i < p->count && next.count == 1; i++)
        if (stays_after_shutdown(now, &p->replicas[i], p))
            add_node(&next, p->replicas[i].id, true);
    xassert(in_sync_state_of(&next, p->id) == IN_SYNC_SYNCED && syncs_only_awaited(&next, now));
    return next;
}

/* ---- in the agent that finishes a failover ---- */

struct in_sync_list
in_sync_begin(const char *id)
{
    struct in_sync_list list = {0};
    if (in_sync_is_id(id))
        add_node(&list, id, true);
    return list;
}

void
in_sync_carry(struct in_sync_list *next, const struct in_sync_list *before, const char *id)
{
    if (next->count > 0 && (in_sync_state_of(before, id) == IN_SYNC_SYNCED || !RULE(STILL_SYNCED)))
        add_node(next, id, true);
}
