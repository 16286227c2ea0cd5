/* migrate_pieces.c - see migrate_pieces.h. */
#include "command/migrate_pieces.h"

#include "lib/base/bytes.h"
#include "lib/base/decimal.h"
#include "lib/base/keyslot.h"
#include "replication/cluster/cluster.h"
#include "command/cmd_dump.h"
#include "runtime/exec/exec_keys.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/exec/exec_dispatch.h"
#include "runtime/exec/keyspace.h"
#include "runtime/exec/departure.h"
#include "runtime/exec/write_hold.h"
#include "runtime/call/command_table.h"
#include "lib/topology/key_rules.h"

#define CRC_BYTES 8u /* of a DUMP, at its end */

/* ---- to run a piece -------------------------------------------------------------------------- */

/* In a script, whose transaction has all that it needs. */
static enum exec_result
run_inside(struct cmd *c, struct cmd *piece)
{
    piece->inside = true;
    piece->time_ms = cmd_now(c);
    if (!exec_find_keys(piece, 0))
        return EXEC_CLOSE;
    piece->row->run(piece);
    exec_tx_effect(piece);
    c->dirty += piece->dirty;
    return c->tx->want == SHM_WANT_NOTHING ? EXEC_DONE : EXEC_CLOSE;
}

/* Runs a command on the key; `reply` gets what it answers. tells: it is also told what is known of the key. */
static enum exec_result
run_piece(struct cmd *c, const struct command_row *row, const struct migrate_key *k, bool tells,
    struct buf *reply)
{
    const struct resp_arg argv[3] = {{.data = row->name, .len = strlen(row->name)}, c->argv[k->arg],
        {.data = (const char *)k, .len = sizeof *k}};
    struct resp_out out = {.buf = reply, .version = 2};
    struct cmd piece = {.row = row,
        .argc = tells ? 3 : 2,
        .argv = argv,
        .out = &out,
        .session = c->session,
        .engine = c->engine,
        .tx = c->tx,
        .db = c->db};
    buf_clear(reply, SIZE_MAX);
    if (c->inside)
        return run_inside(c, &piece);
    if ((row->flags & CMD_WRITE) && write_hold_is_on(c->engine))
        return EXEC_AGAIN; /* the hold began while the other server was answering */
    enum exec_result result = exec_find_keys(&piece, 0) ? exec_dispatch(&piece) : EXEC_CLOSE;
    c->tx->want = SHM_WANT_NOTHING; /* it is judged */
    return result;
}

static int64_t
number_in(const struct buf *reply)
{
    int64_t n = 0;
    if (buf_pending(reply) > 3)
        decimal_read(buf_head(reply) + 1, buf_pending(reply) - 3, &n);
    return n;
}

/* Runs one of the commands below, which answer a state. */
static enum exec_result
run_state(struct cmd *c, const struct command_row *row, const struct migrate_key *k,
    enum migrate_state *state)
{
    struct buf reply;
    buf_init(&reply);
    enum exec_result result = run_piece(c, row, k, true, &reply);
    *state = (enum migrate_state)number_in(&reply);
    buf_destroy(&reply);
    return result;
}

/* ---- it sets out ----------------------------------------------------------------------------- */

/* The key that the piece was told, behind its name. */
static const struct migrate_key *
key_of(const struct cmd *c)
{
    return (const struct migrate_key *)(const void *)cmd_arg(c, 2);
}

static enum migrate_state
set_out(const struct engine *e, uint64_t position, bool there)
{
    bool left = departure_is_left(e, position);
    if (!there && !left)
        return MIGRATE_GONE;
    bool here = departure_is_here(e, position, there);
    if (!departure_begin(e, position))
        return MIGRATE_BUSY;
    if (here)
        return left ? MIGRATE_LEFT : MIGRATE_DONE;
    departure_end(e, position); /* it had gone before its sender died */
    return MIGRATE_GONE;
}

static void
begin(struct cmd *c)
{
    struct key_ref ref;
    bool there = keyspace_write(c, 0, &ref);
    if (c->tx->want != SHM_WANT_NOTHING)
        return; /* it comes again, and no undo would take the key out of the departures */
    resp_out_int(c->out, set_out(c->engine, key_of(c)->position, there));
}

#define KEY_ROW(function)                                                                          \
    {                                                                                              \
        .name = "del", .run = (function), .flags = CMD_WRITE, .arity = 3, .first = 1, .last = 1,   \
        .step = 1                                                                                  \
    }

enum exec_result
migrate_begin(struct cmd *c, struct migrate_key *k, enum migrate_state *state)
{
    static const struct command_row row = KEY_ROW(begin);
    const struct resp_arg *name = &c->argv[k->arg];
    k->position = shm_table_position(c->engine->region, name->data, name->len, c->engine->cluster);
    return run_state(c, &row, k, state);
}

/* The checksum of a DUMP, as it was answered. */
static uint64_t
crc_of(const struct buf *reply)
{
    return bytes_load8(buf_head(reply) + buf_pending(reply) - 2 - CRC_BYTES);
}

static bool
is_null(const struct buf *reply)
{
    return buf_pending(reply) < CRC_BYTES || buf_head(reply)[1] == '-';
}

static bool
is_error(const struct buf *reply)
{
    return buf_pending(reply) > 0 && *buf_head(reply) == '-';
}

/* Links go along inside a cluster, where the other keys of the slot follow. The map may know the
 * target under another address than the command names, so an open slot counts too. */
static void
dump_key(struct cmd *c)
{
    const struct migrate_key *k = key_of(c);
    const struct cluster_map_sh *m = c->engine->map;
    bool is_open = m && m->other[shm_table_keyslot(k->position)] != CLUSTER_NOBODY;
    cmd_dump_reply(c, k->node != 0 || is_open);
}

static const struct command_row *
dump_row(void)
{
    static struct command_row row;
    if (!row.run) {
        row = *command_find_row("dump", 4);
        row.run = dump_key;
        row.arity = 3;
    }
    return &row;
}

enum exec_result
migrate_dump(struct cmd *c, struct migrate_key *k, struct buf *value, enum migrate_state *state)
{
    struct buf expiry;
    buf_init(&expiry);
    enum exec_result result = run_piece(c, command_find_row("pexpiretime", 11), k, false, &expiry);
    k->expiry_ms = number_in(&expiry);
    buf_destroy(&expiry);
    if (result == EXEC_DONE)
        result = run_piece(c, dump_row(), k, true, value);
    *state = MIGRATE_GONE;
    if (result == EXEC_DONE && is_error(value)) {
        *state = MIGRATE_NO_DUMP;
    } else if (result == EXEC_DONE && !is_null(value)) {
        *state = MIGRATE_DONE;
        k->crc = crc_of(value);
    }
    return result;
}

/* ---- it has arrived -------------------------------------------------------------------------- */

static bool
is_same(struct cmd *c, const struct key_ref *ref, const struct migrate_key *k)
{
    struct buf payload;
    struct resp_out out = {.buf = &payload, .version = 2};
    struct cmd dump = *c;
    if (shm_entry_expiry(ref->place.entry) != k->expiry_ms)
        return false;
    buf_init(&payload);
    dump.out = &out;
    dump_key(&dump);
    bool same = !buf_failed(&payload) && !is_error(&payload) && !is_null(&payload) &&
        crc_of(&payload) == k->crc;
    buf_destroy(&payload);
    return same;
}

uint64_t
migrate_node(const struct cluster_node_sh *n)
{
    return bytes_load8(n->id);
}

/* Does this node own the slot, and send nobody to that one? */
static bool
is_settled(const struct cmd *c, uint64_t node)
{
    const struct cluster_map_sh *m = c->engine->map;
    unsigned slot = keyslot_of(cmd_arg(c, 1), cmd_arg_len(c, 1));
    return m && m->owner[slot] == m->myself &&
        (m->other[slot] == CLUSTER_NOBODY || migrate_node(&m->node[m->other[slot]]) != node);
}

/* Does another node own the slot? Then the key goes there, after a move that was broken off. */
static bool
comes_back(const struct cmd *c)
{
    const struct cluster_map_sh *m = c->engine->map;
    return m && m->owner[keyslot_of(cmd_arg(c, 1), cmd_arg_len(c, 1))] != m->myself;
}

static void
let_go(struct cmd *c)
{
    const struct migrate_key *k = key_of(c);
    struct key_ref ref;
    bool there = keyspace_write(c, 0, &ref);
    if (there)
        departure_is_here(c->engine, k->position, true); /* if this was undone before */
    if (there && k->node && !key_may_delete(is_settled(c, k->node))) {
        resp_out_int(c->out, MIGRATE_STAYS);
        return;
    }
    if (there && (k->deletes_ns != 0 || !is_same(c, &ref, k))) {
        resp_out_int(c->out, MIGRATE_CHANGED);
        return;
    }
    if (there) {
        if (!keyspace_delete(c, &ref))
            return;
        if (comes_back(c))
            departure_returns(c->engine, k->position);
        keyspace_changed(c, &ref, KEYSPACE_GENERIC, "del", 1);
        cmd_effectf(c, "DEL %b", ref.name, ref.name_len);
    }
    if (there || k->deletes_ns != 0)
        departure_goes(c->engine, k->position);
    resp_out_int(c->out, there || k->deletes_ns != 0 ? MIGRATE_DONE : MIGRATE_GONE);
}

enum exec_result
migrate_let_go(struct cmd *c, struct migrate_key *k, enum migrate_state *state)
{
    static const struct command_row row = KEY_ROW(let_go);
    enum exec_result result = run_state(c, &row, k, state);
    if (result == EXEC_DONE && *state == MIGRATE_DONE)
        departure_end(c->engine, k->position);
    return result;
}
