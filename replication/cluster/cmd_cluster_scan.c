/* cmd_cluster_scan.c - CLUSTERSCAN: one cursor over the keys of all nodes, as in Valkey 9.1.
 *
 *     FINGERPRINT-{TAG}-POSITION
 *
 * Clients route a cursor as if it were a key, so its hash tag leads them to the node of the slot at
 * which the scan goes on. The order inside a slot depends on the region's hash seed. A node whose
 * seed has another fingerprint begins that slot again, so a failover or a slot move may repeat
 * keys, but loses none.
 *
 * Process: workers. Locks: one shard at a time. Source: the replies of valkey-server 9.1.
 */
#include <inttypes.h>
#include <stdio.h>

#include "lib/base/keyslot.h"
#include "replication/cluster/cluster.h"
#include "replication/cluster/cmd_cluster.h"
#include "types/common/cmd_scan.h"
#include "types/common/option_table.h"

#define CURSOR_MAX 64u /* bytes */

/* ---- cursors ---- */

/* The lowest positive number whose digits hash to the slot. The first call takes some
 * milliseconds. */
static uint32_t
tag_of_slot(unsigned slot)
{
    static uint32_t tags[CLUSTER_SLOTS], tried;
    char digits[DECIMAL_DIGITS];
    while (tags[slot] == 0) {
        uint32_t *tag = &tags[keyslot_of(digits, decimal_write(++tried, digits))];
        *tag = *tag ? *tag : tried;
    }
    return tags[slot];
}

static uint32_t
fingerprint(const struct cmd *c)
{
    return (uint32_t)shm_table_position(c->engine->region, "", 0, false);
}

static void
out_cursor_at(struct cmd *c, uint64_t position)
{
    const unsigned slot = shm_table_keyslot(position);
    const uint64_t inside = position - shm_table_keyslot_begin(slot);
    resp_out_bulkf(c->out, "%" PRIu32 "-{%" PRIu32 "}-%" PRIu64, inside ? fingerprint(c) : 0,
        tag_of_slot(slot), inside);
}

/* A cmd_scan_cursor_fn; `end` points to the position at which the whole scan ends. */
static void
out_next_cursor(struct cmd *c, uint64_t next, const void *end)
{
    if (next == *(const uint64_t *)end)
        resp_out_bulk_str(c->out, "0");
    else
        out_cursor_at(c, next);
}

static bool
read_cursor(struct cmd *c, uint64_t *position)
{
    const char *text = cmd_arg(c, 1), *end = text + cmd_arg_len(c, 1);
    const char *open = cmd_arg_len(c, 1) <= CURSOR_MAX ? memmem(text, cmd_arg_len(c, 1), "-{", 2)
                                                       : NULL;
    const char *close = open ? memmem(open, (size_t)(end - open), "}-", 2) : NULL;
    int64_t inside, print;
    if (!close || !decimal_read(close + 2, (size_t)(end - close - 2), &inside) || inside < 0) {
        cmd_error(c, "ERR Invalid cursor");
        return false;
    }
    *position = shm_table_keyslot_begin(keyslot_of(text, cmd_arg_len(c, 1)));
    if (decimal_read(text, (size_t)(open - text), &print) && print == fingerprint(c) &&
        shm_table_keyslot((uint64_t)inside) == 0)
        *position += (uint64_t)inside;
    return true;
}

/* ---- options ---- */

struct request {
    struct cmd_scan_options scan;
    unsigned slot; /* of the option SLOT, or KEYSLOT_ANY */
};

static bool
read_type(struct cmd *c, const struct option_row *row, int *at, void *arg)
{
    (void)c, (void)row;
    *(int *)arg = (*at)++;
    return true;
}

static bool
read_slot(struct cmd *c, const struct option_row *row, int *at, void *slot)
{
    (void)row;
    if (*(unsigned *)slot == KEYSLOT_ANY)
        return cmd_cluster_slot(c, (*at)++, slot);
    cmd_error(c, "ERR SLOT option can only be specified once");
    return false;
}

/* clang-format off */
static const struct option_table scan_options = {OPTION_ROWS(
    {OPTION_INT("count", struct request, scan.count, 1, INT64_MAX), .error = "ERR syntax error"},
    {OPTION_STRING("match", struct request, scan.match)},
    {OPTION_CUSTOM("type", struct request, scan.type, read_type, 1)},
    {OPTION_CUSTOM("slot", struct request, slot, read_slot, 1)})};
/* clang-format on */

/* ---- the command ---- */

/* Replies without keys, and sends the client to the beginning of a slot. KEYSLOT_ANY ends the scan. */
static void
refer_to_slot(struct cmd *c, unsigned slot)
{
    resp_out_array(c->out, 2);
    if (slot == KEYSLOT_ANY)
        resp_out_bulk_str(c->out, "0");
    else
        out_cursor_at(c, shm_table_keyslot_begin(slot));
    resp_out_array(c->out, 0);
}

/* Routing has found that this node serves the position's slot. It also scans the next ones before
 * `end_slot`, while they have the same owner. */
static void
scan_served_slots(struct cmd *c, const struct request *r, uint64_t position, unsigned end_slot)
{
    const struct cluster_map_sh *m = cmd_cluster_map(c);
    const unsigned first = shm_table_keyslot(position);
    const uint64_t end = shm_table_keyslot_begin(end_slot); /* 0 after the last slot */
    unsigned slot = first;
    if (!m)
        return;
    while (slot < end_slot && m->owner[slot] == m->owner[first] && m->other[slot] == CLUSTER_NOBODY)
        slot++;
    if (slot == first) /* it moves key by key, so neither node has all its keys */
        cmd_error(c, "TRYAGAIN The slot is being migrated to another node");
    else
        cmd_scan_range(c, &r->scan, position, shm_table_keyslot_begin(slot), out_next_cursor, &end);
}

void
cmd_clusterscan(struct cmd *c)
{
    struct request r = {.scan.count = CMD_SCAN_COUNT, .slot = KEYSLOT_ANY};
    const bool begins = cmd_arg_is(c, 1, "0");
    uint64_t position = 0;
    int at = 2;
    if (!cluster_is_on(c) || !option_table_read(c, &scan_options, &at, &r) ||
        (!begins && !read_cursor(c, &position)))
        return;
    const unsigned slot = shm_table_keyslot(position);
    const unsigned matched = cmd_scan_slot(c, r.scan.match);
    const unsigned only = r.slot != KEYSLOT_ANY ? r.slot : matched;
    const unsigned first = only == KEYSLOT_ANY ? 0 : only;
    if (r.scan.match && r.scan.match->len == 1 && r.scan.match->data[0] == '*')
        r.scan.match = NULL; /* as a pattern it would miss the empty key */
    if (!begins && r.slot != KEYSLOT_ANY && r.slot != slot)
        cmd_error(c, "ERR Cursor slot mismatch with SLOT argument");
    else if (matched != KEYSLOT_ANY && (matched != only || slot > only))
        refer_to_slot(c, KEYSLOT_ANY);
    else if (begins || slot < first)
        refer_to_slot(c, first);
    else
        scan_served_slots(c, &r, position, only == KEYSLOT_ANY ? CLUSTER_SLOTS : only + 1);
}
