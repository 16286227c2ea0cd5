/* groups_writes.c - tracks each simulated write and its acknowledgement, to detect lost writes
 * under write-quorum auto and in-sync (see groups.h).
 *
 * Each write points to the one before it, so the histories of all primaries form a tree. A server
 * has one write and all its ancestors. This file stands in for replication/replica/awaited.c.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/xassert.h"
#include "tests/play/groups.h"

#define WRITES_MOST 200000u

struct writes writes;
static struct {
    unsigned parent; /* always a lower number */
    uint64_t offset;
} tree[WRITES_MOST];

static unsigned
last_up_to(unsigned write, uint64_t offset)
{
    while (tree[write].offset > offset)
        write = tree[write].parent;
    return write;
}

static unsigned
common_ancestor(unsigned a, unsigned b)
{
    while (a != b) {
        unsigned *later = a > b ? &a : &b;
        *later = tree[*later].parent;
    }
    return a;
}

const char *
writes_node_id(int i)
{
    static char ids[SERVERS][IN_SYNC_ID + 1];
    static unsigned numbers[SERVERS];
    const unsigned number = (unsigned)i + SERVERS * servers[i].ids;
    if (!ids[i][0] || numbers[i] != number)
        snprintf(ids[i], sizeof ids[i], "%040u", number);
    numbers[i] = number;
    return ids[i];
}

void
writes_add(int i)
{
    if (!writes.are_played)
        return;
    writes.count++;
    xassert(writes.count < WRITES_MOST);
    tree[writes.count].parent = servers[i].write;
    tree[writes.count].offset = servers[i].offset;
    servers[i].write = writes.count;
    servers[i].content = DATA_FIRST;
}

static uint64_t
acked_by(const void *primary, const char *id)
{
    const struct server *x = &servers[atoi(id) % SERVERS];
    return x->ids == (unsigned)atoi(id) / SERVERS && x->linked && x->role >= 0 &&
            &servers[x->role] == primary
        ? x->acked_offset
        : 0;
}

void
writes_confirm(int i)
{
    const struct server *x = &servers[i];
    if (!writes.are_played || !server_answers(i) || x->v.data != x->v.primary_token ||
        !x->disk.managed)
        return;
    const uint64_t offset = in_sync_confirmed(&x->list.nodes, writes_node_id(i), acked_by, x);
    if (offset == 0)
        return;
    const unsigned last = last_up_to(x->write, offset);
    writes.are_lost |= common_ancestor(x->write, writes.owed) != writes.owed;
    if (last <= writes.owed)
        return;
    if (play_now - writes.replied > writes.pause)
        writes.pause = play_now - writes.replied;
    writes.owed = last;
    writes.replied = play_now;
}

void
writes_copy(int i, bool is_new)
{
    struct server *x = &servers[i];
    const struct server *primary = &servers[x->role];
    unsigned last = primary->write;
    const bool may_lag = !is_new && x->v.complete && x->v.data == primary->v.primary_token;
    for (unsigned n = 0; may_lag && n < x->lag && last > x->write; n++)
        last = tree[last].parent;
    if (is_new && !shard_nodes && (x->v.from_files || !x->v.complete))
        x->ids++;
    x->heard = play_now;
    x->write = last;
    x->acked_offset = x->offset = last == primary->write ? primary->offset : tree[last].offset;
}

void
writes_restart(int i, enum kept kept)
{
    struct server *x = &servers[i];
    unsigned left = 0;
    x->list.received = false;
    x->acked_offset = 0;
    x->ids += kept == KEPT_NOTHING && !shard_nodes;
    if (kept == KEPT_REGION || !writes.are_played)
        return;
    x->list = (struct server_list){0};
    const bool has_snapshot = kept == KEPT_FILES &&
        servers_durability.persistence < PERSISTENCE_LOG;
    x->write = has_snapshot ? x->saved_write : last_up_to(x->write, x->offset);
    x->offset = tree[x->write].offset;
    for (int k = 0; k < SERVERS; k++) {
        const unsigned has = common_ancestor(servers[k].write, writes.owed);
        left = has > left ? has : left;
    }
    writes.owed = left;
    if (play_traces)
        printf("%9.3f server %d has loaded write %u: token %" PRIu64 ", offset %" PRIu64
               "; %u is owed\n",
            play_seconds(), i, x->write, x->v.data, x->offset, writes.owed);
}

bool
writes_take_list(int i, char *const argv[])
{
    struct server *x = &servers[i];
    struct server_list next = {
        .version = {strtoull(argv[2], NULL, 10), strtoull(argv[3], NULL, 10)},
        .barrier = x->offset + 1,
        .received = true};
    if (x->refuses_lists || x->is_previous || !x->disk.managed ||
        !in_sync_read(&next.nodes, argv[4], argv[5]))
        return false;
    if (in_sync_is_newer(next.version, x->list.version) ||
        (!x->list.received && !in_sync_is_newer(x->list.version, next.version)))
        x->list = next;
    return true;
}

void
writes_describe(int i, char *text, size_t size)
{
    const struct server *x = &servers[i];
    if (!writes.are_played || x->is_previous)
        return;
    int n = snprintf(text, size,
        "node:%s\r\nin_sync_wanted:%d\r\nin_sync_token:%" PRIu64 "\r\nin_sync_revision:%" PRIu64
        "\r\nin_sync_nodes:%u\r\nin_sync_received:%d\r\nin_sync_barrier:%" PRIu64 "\r\n",
        writes_node_id(i), servers_durability.write_quorum != 1 || writes.is_auto,
        x->list.version.token, x->list.version.revision, x->list.nodes.count, x->list.received,
        x->list.barrier);
    n += snprintf(text + n, size - (size_t)n, "in_sync_idle:%d\r\n", writes.is_idle && shard_nodes);
    for (int k = 0; k < SERVERS; k++) {
        const char *id = writes_node_id(k);
        const struct server *r = &servers[k];
        if (acked_by(x, id) == 0 || r->is_previous)
            continue;
        n += snprintf(text + n, size - (size_t)n, "acked_%s:%" PRIu64 "\r\nleaves_%s:%d\r\n", id,
            acked_by(x, id), id, r->ends ? IN_SYNC_SHUTS_DOWN : IN_SYNC_STAYS);
        n += snprintf(text + n, size - (size_t)n, "silent_%s:%d\r\ndelay_%s:%u\r\nbusy_%s:%d\r\n",
            id, (int)((play_now - r->heard) / MS), id, r->delay_ms + 10 * r->lag, id, r->is_busy);
    }
}
