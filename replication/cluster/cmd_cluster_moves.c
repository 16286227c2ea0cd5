/* cmd_cluster_moves.c - the commands of atomic slot migration, which moves slots with their keys
 * while both nodes serve.
 *
 * CLUSTER MIGRATION, as in Redis 8.4, goes to the target. CLUSTER MIGRATESLOTS, as in Valkey 9,
 * goes to the source. Each dialect also lists the moves that the other began. The agents do the
 * work (sentinel/node/slots/moves.h).
 *
 * Process: workers. Locks: none.
 */
#include <string.h>

#include "lib/base/decimal.h"
#include "lib/base/slot_set.h"
#include "replication/cluster/cluster.h"
#include "replication/cluster/cluster_tasks.h"
#include "replication/cluster/cmd_cluster.h"

/* ---- the agent's answers --------------------------------------------------------------------- */

static void
reply_id(struct cmd *c, const char *text)
{
    resp_out_bulk_str(c->out, text);
}

static void
reply_count(struct cmd *c, const char *text)
{
    int64_t n = 0;
    decimal_read(text, strlen(text), &n);
    resp_out_int(c->out, n);
}

/* A move is a line of fields (sentinel/node/slots/moves_status.h). */
enum field {
    ID,
    OPERATION,
    SLOTS,
    SOURCE,
    DEST,
    STATE,
    ERROR,
    RETRIES,
    CREATED,
    STARTED,
    ENDED,
    PAUSE,
    CHANGED,
    HEARD,
    LEFT,
    FIELDS
};

struct text {
    const char *at;
    size_t len;
};

/* The names of the states for the agent, in Redis, and at Valkey's source and target. */
static const struct {
    const char *own, *redis, *exports, *imports;
} states[] = {
    {"waits", "pending", "waiting-to-snapshot", "waiting-for-ack"},
    {"copies", "in_progress", "snapshotting", "receiving-snapshot"},
    {"follows", "in_progress", "replicating", "waiting-for-paused"},
    {"hands", "in_progress", "failover-paused", "failover-requested"},
    {"changes", "in_progress", "failover-granted", "failover-granted"},
    {"tells", "in_progress", "failover-granted", "failover-granted"},
    {"ends", "in_progress", "failover-granted", "failover-granted"},
    {"done", "completed", "success", "success"},
    {"failed", "failed", "failed", "failed"},
    {"canceled", "canceled", "cancelled", "cancelled"},
};

static bool
is_text(const struct text *t, const char *word)
{
    return t->len == strlen(word) && memcmp(t->at, word, t->len) == 0;
}

static unsigned
state_of(const struct text *t)
{
    unsigned i = 0;
    while (i + 1 < sizeof states / sizeof states[0] && !is_text(t, states[i].own))
        i++;
    return i;
}

/* Splits a line into its fields. If an agent of another version sends fewer, the last ones are
 * empty. */
static void
read_line(const char *line, struct text field[FIELDS])
{
    for (unsigned i = 0; i < FIELDS; i++) {
        field[i] = (struct text){line, strcspn(line, "|\n")};
        line += field[i].len + (line[field[i].len] == '|');
    }
}

static void
put_text(struct cmd *c, const char *name, const struct text *t)
{
    resp_out_bulk_str(c->out, name);
    resp_out_bulk(c->out, t->at, t->len);
}

static void
put_word(struct cmd *c, const char *name, const char *word)
{
    put_text(c, name, &(struct text){word, strlen(word)});
}

static void
put_number(struct cmd *c, const char *name, const struct text *t, int64_t unit)
{
    int64_t n = 0;
    decimal_read(t->at, t->len, &n);
    resp_out_bulk_str(c->out, name);
    resp_out_int(c->out, n / unit);
}

/* "0-99 7-7": tools look for a move by this text. */
static void
put_ranges(struct cmd *c, const char *name, const struct text *t)
{
    struct buf ranges;
    buf_init(&ranges);
    for (const char *at = t->at, *end = t->at + t->len; at < end;) {
        size_t n = strcspn(at, " |\n");
        buf_append(&ranges, at, n);
        if (!memchr(at, '-', n)) {
            buf_append(&ranges, "-", 1);
            buf_append(&ranges, at, n);
        }
        at += n + 1;
        if (at < end)
            buf_append(&ranges, " ", 1);
    }
    c->out->buf->failed |= buf_failed(&ranges);
    put_text(c, name, &(struct text){buf_head(&ranges), buf_pending(&ranges)});
    buf_destroy(&ranges);
}

static void
reply_redis_move(struct cmd *c, const struct text *field)
{
    resp_out_map(c->out, 12);
    put_text(c, "id", &field[ID]);
    put_ranges(c, "slots", &field[SLOTS]);
    put_text(c, "source", &field[SOURCE]);
    put_text(c, "dest", &field[DEST]);
    put_text(c, "operation", &field[OPERATION]);
    put_word(c, "state", states[state_of(&field[STATE])].redis);
    put_text(c, "last_error", &field[ERROR]);
    put_number(c, "retries", &field[RETRIES], 1);
    put_number(c, "create_time", &field[CREATED], 1);
    put_number(c, "start_time", &field[STARTED], 1);
    put_number(c, "end_time", &field[ENDED], 1);
    put_number(c, "write_pause_ms", &field[PAUSE], 1);
}

static void
reply_valkey_move(struct cmd *c, const struct text *field)
{
    bool imports = is_text(&field[OPERATION], "import");
    unsigned state = state_of(&field[STATE]);
    resp_out_map(c->out, 12);
    put_text(c, "name", &field[ID]);
    put_word(c, "operation", imports ? "IMPORT" : "EXPORT");
    put_ranges(c, "slot_ranges", &field[SLOTS]);
    put_text(c, "target_node", &field[DEST]);
    put_text(c, "source_node", &field[SOURCE]);
    put_number(c, "create_time", &field[CREATED], 1000);
    put_number(c, "last_update_time", &field[CHANGED], 1000);
    put_number(c, "last_ack_time", &field[HEARD], 1000);
    put_word(c, "state", imports ? states[state].imports : states[state].exports);
    put_text(c, "message", &field[ERROR]);
    put_number(c, "cow_size", &(struct text){"0", 1}, 1); /* no process forks */
    put_number(c, "remaining_repl_size", &field[LEFT], 1);
}

static void
reply_lines(struct cmd *c, const char *text, void (*reply)(struct cmd *, const struct text *))
{
    struct text field[FIELDS];
    size_t n = 0;
    for (const char *p = text; (p = strchr(p, '\n')); p++)
        n++;
    resp_out_array(c->out, n);
    for (const char *line = text; n > 0; n--, line = strchr(line, '\n') + 1) {
        read_line(line, field);
        reply(c, field);
    }
}

static void
reply_redis_moves(struct cmd *c, const char *text)
{
    reply_lines(c, text, reply_redis_move);
}

static void
reply_valkey_moves(struct cmd *c, const char *text)
{
    reply_lines(c, text, reply_valkey_move);
}

static void
reply_recalled(struct cmd *c, const char *text)
{
    if (strcmp(text, "0") == 0)
        cmd_error(c, "ERR No migrations ongoing");
    else
        resp_out_ok(c->out);
}

/* ---- MIGRATION ------------------------------------------------------------------------------- */

static void
import(struct cmd *c)
{
    uint64_t set[CLUSTER_SLOTS / 64] = {0};
    if (c->argc < 5 || c->argc % 2 == 0) {
        cmd_error(c, "ERR wrong number of arguments for '%s' command", c->row->name);
        return;
    }
    for (int i = 3; i < c->argc; i += 2) {
        int64_t from, to;
        if (!cmd_arg_int_range(
                c, i, 0, CLUSTER_SLOTS - 1, &from, "ERR Invalid or out of range slot") ||
            !cmd_arg_int_range(c, i + 1, from, CLUSTER_SLOTS - 1, &to,
                "ERR The end of a range must be a valid slot, not less than its start"))
            return;
        for (; from <= to; from++)
            set[from / 64] |= 1ull << (from % 64);
    }
    cluster_tasks_ask(c, set, "MIGRATE IMPORT");
}

/* Reads ALL, or ID and a migration's ID, and submits the task. STATUS needs neither. */
static void
ask_about(struct cmd *c, const char *what, bool all)
{
    char id[CLUSTER_ID + 1];
    size_t n = c->argc == 5 ? cmd_arg_len(c, 4) : 0;
    all |= c->argc == 4 && cmd_arg_is(c, 3, "all");
    if (all && c->argc <= 4) {
        cluster_tasks_ask(c, NULL, "MIGRATE %s", what);
        return;
    }
    if (c->argc != 5 || !cmd_arg_is(c, 3, "id")) {
        cmd_error_syntax(c);
        return;
    }
    n = n < sizeof id ? n : sizeof id - 1;
    memcpy(id, cmd_arg(c, 4), n);
    id[n] = '\0';
    if (n == CLUSTER_ID && strspn(id, "0123456789abcdef") == n)
        cluster_tasks_ask(c, NULL, "MIGRATE %s %s", what, id);
    else
        cmd_error(c, "ERR A migration ID must have 40 hexadecimal digits");
}

void
cmd_cluster_migration(struct cmd *c)
{
    bool imports = cmd_arg_is(c, 2, "import"), cancels = cmd_arg_is(c, 2, "cancel");
    if (cluster_tasks_wait_for(c,
            imports       ? reply_id
                : cancels ? reply_count
                          : reply_redis_moves) ||
        !cmd_cluster_map(c))
        return;
    if (imports)
        import(c);
    else if (cancels)
        ask_about(c, "CANCEL", false);
    else if (cmd_arg_is(c, 2, "status"))
        ask_about(c, "STATUS", c->argc == 3);
    else
        cmd_error_syntax(c);
}

/* ---- MIGRATESLOTS ---------------------------------------------------------------------------- */

/* Slots of this node, and their target. */
struct group {
    struct slot_set slots;
    char node[CLUSTER_ID + 1];
};

/* Replies an error that names the earlier range which the one at `arg` overlaps. */
static void
refuse_overlap(struct cmd *c, int arg, unsigned from, unsigned to)
{
    unsigned first = 0, last = 0;
    while (cmd_cluster_slot(c, arg -= 2, &first) && cmd_cluster_slot(c, arg + 1, &last))
        if (first <= to && last >= from)
            break;
    cmd_error(c, "ERR Slot range %u-%u overlaps with previous range %u-%u.", from, to, first, last);
}

/* The two arguments from `arg` on. `owner` is that of the group's first slot. */
static bool
read_range(struct cmd *c, const struct cluster_map_sh *m, int arg, struct group *g, unsigned *owner)
{
    unsigned from, to;
    bool overlaps = false;
    if (!cmd_cluster_slot(c, arg, &from))
        return false;
    if (arg + 1 == c->argc) {
        cmd_error(c, "ERR No end slot for final slot range");
        return false;
    }
    if (!cmd_cluster_slot(c, arg + 1, &to))
        return false;
    if (from > to) {
        cmd_error(c, "ERR Start slot number %u is greater than end slot number %u.", from, to);
        return false;
    }
    for (unsigned slot = from; slot <= to; slot++) {
        *owner = *owner == CLUSTER_NOBODY ? m->owner[slot] : *owner;
        if (m->owner[slot] == CLUSTER_NOBODY)
            cmd_error(c, "ERR Slot %u has no node served.", slot);
        else if (m->owner[slot] != *owner)
            cmd_error(c, "ERR Requested slots span multiple shards");
        if (m->owner[slot] == CLUSTER_NOBODY || m->owner[slot] != *owner)
            return false;
        overlaps |= slot_set_has(&g->slots, slot);
        slot_set_add(&g->slots, slot);
    }
    if (overlaps)
        refuse_overlap(c, arg, from, to);
    return !overlaps;
}

/* SLOTSRANGE start end [start end ...], as far as there are numbers. The next argument; 0: an error
 * was replied. */
static int
read_ranges(struct cmd *c, const struct cluster_map_sh *m, int arg, struct group *g)
{
    unsigned owner = CLUSTER_NOBODY;
    int64_t n;
    int first = arg + 1;
    *g = (struct group){0};
    if (!cmd_arg_is(c, arg, "slotsrange")) {
        cmd_error_syntax(c);
        return 0;
    }
    for (arg = first; arg < c->argc && decimal_read(cmd_arg(c, arg), cmd_arg_len(c, arg), &n);
         arg += 2)
        if (!read_range(c, m, arg, g, &owner))
            return 0;
    if (arg == first)
        cmd_error(c, "ERR No slot ranges specified");
    else if (owner != m->myself)
        cmd_error(c, "ERR Slots are not served by this node.");
    return arg > first && owner == m->myself ? arg : 0;
}

/* NODE id. False: an error was replied. */
static bool
read_node(struct cmd *c, const struct cluster_map_sh *m, int arg, struct group *g)
{
    if (arg + 1 >= c->argc || !cmd_arg_is(c, arg, "node")) {
        cmd_error_syntax(c);
        return false;
    }
    const char *id = cmd_arg(c, arg + 1);
    size_t len = cmd_arg_len(c, arg + 1);
    unsigned node = cluster_map_find(m, id, len);
    if (node == CLUSTER_NOBODY)
        cmd_error(c, "ERR %s node name: %.*s", len == CLUSTER_ID ? "Unknown" : "Invalid",
            (int)(len < 128 ? len : 128), id);
    else if (node == m->myself)
        cmd_error(c, "ERR Target node can not be this node.");
    else
        memcpy(g->node, m->node[node].id, sizeof g->node);
    return node != CLUSTER_NOBODY && node != m->myself;
}

static bool
can_begin(struct cmd *c, const struct cluster_map_sh *m)
{
    if (!(cluster_map_myself(m)->flags & CLUSTER_MASTER)) {
        cmd_error(c, "ERR Slot migration can only be used on primary nodes.");
        return false;
    }
    for (unsigned slot = 0; slot < CLUSTER_SLOTS; slot++) {
        if (m->other[slot] == CLUSTER_NOBODY)
            continue;
        cmd_error(c, "ERR Slots are being manually migrated");
        return false;
    }
    return true;
}

/* Reads all groups: the last one into g, the others into `words`. False: an error was replied. */
static bool
read_groups(struct cmd *c, const struct cluster_map_sh *m, struct group *g, struct buf *words)
{
    struct slot_set all = {{0}};
    for (int arg = 2; arg < c->argc; arg += 2) {
        if (arg > 2) {
            buf_printf(words, " %s ", g->node);
            slot_set_write(&g->slots, words);
        }
        if (!(arg = read_ranges(c, m, arg, g)))
            return false;
        for (size_t i = 0; i < CLUSTER_SLOTS / 64; i++) {
            if (all.word[i] & g->slots.word[i]) {
                cmd_error(c, "ERR Slot ranges in migrations overlap");
                return false;
            }
            all.word[i] |= g->slots.word[i];
        }
        if (!read_node(c, m, arg, g))
            return false;
    }
    return true;
}

void
cmd_cluster_migrateslots(struct cmd *c)
{
    const struct cluster_map_sh *m = cluster_tasks_wait(c) ? NULL : cmd_cluster_map(c);
    struct group last;
    struct buf words;
    if (!m || !can_begin(c, m))
        return;
    buf_init(&words);
    if (read_groups(c, m, &last, &words)) {
        if (buf_failed(&words) || buf_pending(&words) > CLUSTER_TASK_TEXT - 2 * CLUSTER_ID)
            cmd_error(c, "ERR Too many slot ranges: send one command per target node");
        else
            cluster_tasks_ask(c, last.slots.word, "MIGRATE EXPORT%.*s %s", (int)buf_pending(&words),
                buf_head(&words), last.node);
    }
    buf_destroy(&words);
}

void
cmd_cluster_getslotmigrations(struct cmd *c)
{
    if (!cluster_tasks_wait_for(c, reply_valkey_moves) && cmd_cluster_map(c))
        cluster_tasks_ask(c, NULL, "MIGRATE STATUS");
}

void
cmd_cluster_cancelslotmigrations(struct cmd *c)
{
    if (!cluster_tasks_wait_for(c, reply_recalled) && cmd_cluster_map(c))
        cluster_tasks_ask(c, NULL, "MIGRATE RECALL");
}
