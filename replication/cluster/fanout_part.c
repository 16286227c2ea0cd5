/* fanout_part.c - see fanout_part.h. */
#include "replication/cluster/fanout_part.h"

#include <stdlib.h>

#include "lib/base/clock.h"
#include "lib/base/keyslot.h"
#include "lib/base/xassert.h"
#include "replication/cluster/cluster.h"
#include "runtime/acl/acl_permit.h"
#include "runtime/call/command_table.h"
#include "runtime/exec/departure.h"
#include "runtime/exec/keyspace.h"
#include "runtime/server/restoring.h"

#define WORDS (CLUSTER_SLOTS / 64)
#define COMMAND_AT 4 /* among the arguments of KVSTASH PART */

/* ---- which keys ---- */

static int
compare_keys(const void *p, const void *q)
{
    const struct resp_arg *a = p, *b = q;
    return a->len != b->len ? (a->len < b->len ? -1 : 1) : memcmp(a->data, b->data, a->len);
}

bool
fanout_part_covers(const struct fanout_part *part, const char *key, size_t len)
{
    const struct resp_arg name = {.data = len ? key : "", .len = len};
    return slot_set_has(&part->slots, keyslot_of(name.data, len)) &&
        !(part->excluded_count > 0 &&
            bsearch(&name, part->excluded, part->excluded_count, sizeof name, compare_keys));
}

bool
fanout_part_has_other_keys(const struct engine *e, const struct fanout_part *part)
{
    static const uint32_t none[64];
    for (size_t word = 0; word < WORDS; word++) {
        const uint32_t *keys = (const uint32_t *)e->region->keyslots + word * 64;
        uint64_t others = ~part->slots.word[word];
        if (!others || memcmp(keys, none, sizeof none) == 0)
            continue;
        for (; others; others &= others - 1)
            if (keys[__builtin_ctzll(others)] != 0)
                return true;
    }
    return part->excluded_count > 0;
}

struct listing {
    const struct engine *engine;
    unsigned slot;
    uint32_t departing;
    struct buf *out, name;
};

static void
pack_key(void *arg, uint64_t position, struct shm_place *place)
{
    struct listing *l = arg;
    struct string_view view;
    if (shm_table_keyslot(position) != l->slot)
        return;
    type_string_view_key(&view, l->engine->region, place->entry);
    pack_string(l->out, view.len ? type_string_whole(&view, &l->name) : "", view.len);
    l->out->failed |= buf_failed(&l->name);
    l->departing += departure_has(l->engine, position);
}

static void
list_slot(struct cmd *c, struct fanout_part *part, unsigned slot)
{
    struct shm_region *r = c->engine->region;
    const struct cluster_map_sh *m = c->engine->map;
    struct listing l = {.engine = c->engine, .slot = slot, .out = &part->leaving};
    uint64_t cursor = shm_table_keyslot_begin(slot);
    const unsigned shard = shm_region_shard(r, cursor);
    struct shm_tree tree = shm_tree_of_db(r, shard, 0);
    xassert(shm_tx_holds(c->tx, shard));
    pack_number(l.out, slot);
    pack_string(l.out, m->node[m->other[slot]].id, CLUSTER_ID);
    while (shm_table_keyslot(cursor) == slot && shm_table_scan(&tree, &cursor, pack_key, &l))
        cmd_progress(c);
    pack_string(l.out, NULL, 0);
    buf_destroy(&l.name);
    if (departure_count(c->engine, slot) > l.departing)
        part->refusal = "another node still has the copy of a deleted key";
}

void
fanout_part_list_leaving(struct cmd *c, struct fanout_part *part)
{
    buf_clear(&part->leaving, SIZE_MAX);
    for (int slot = -1; part->has_leaving && (slot = slot_set_next(&part->slots, slot)) >= 0;)
        if (cluster_is_migrating(c->engine->map, (unsigned)slot))
            list_slot(c, part, (unsigned)slot);
}

/* ---- running ---- */

/* Returns why the node cannot answer for the slots, or NULL. */
static const char *
check_slots(const struct engine *e, struct fanout_part *part, bool arrive)
{
    const struct cluster_map_sh *m = e->map;
    if (slot_set_next(&part->slots, -1) < 0)
        return NULL;
    if (cluster_is_down(e) || e->exec.follows || e->exec.map_follows)
        return "it does not serve as a primary";
    const struct cluster_node_sh *own = cluster_map_myself(m);
    part->is_first = own->slots > 0 && slot_set_has(&part->slots, own->first_slot);
    for (unsigned word = 0; word < WORDS; word++) {
        for (uint64_t bits = part->slots.word[word] & ~m->own[word]; bits; bits &= bits - 1) {
            const unsigned slot = word * 64 + (unsigned)__builtin_ctzll(bits);
            const bool is_owner = m->owner[slot] == m->myself;
            if (cluster_map_in_handover(m, slot) || m->other[slot] == CLUSTER_NOBODY ||
                is_owner == arrive)
                return "slots are changing their owner";
            part->has_leaving |= is_owner;
        }
    }
    return NULL;
}

/* False: an error was replied, or the command runs again. */
static bool
read_head(
    struct cmd *c, struct unpack head, struct fanout_part *part, struct buf *keys, bool *arrive)
{
    const bool is_known = unpack_number(&head) == FANOUT_VERSION;
    for (unsigned word = 0; word < WORDS; word++)
        part->slots.word[word] = unpack_number(&head);
    *arrive = unpack_number(&head);
    while (head.left > 0 && cmd_step(c, 1)) {
        struct resp_arg key;
        key.data = unpack_string(&head, &key.len) ?: "";
        buf_append(keys, &key, sizeof key);
    }
    if (buf_failed(keys))
        c->tx->want = SHM_WANT_HEAP;
    if (c->tx->want != SHM_WANT_NOTHING)
        return false;
    if (!is_known || head.failed) {
        cmd_error(c, FANOUT_DAMAGED);
        return false;
    }
    part->excluded = (void *)keys->data;
    part->excluded_count = keys->len / sizeof *part->excluded;
    if (part->excluded)
        qsort(part->excluded, part->excluded_count, sizeof *part->excluded, compare_keys);
    part->refusal = check_slots(c->engine, part, *arrive);
    return true;
}

/* `output` is the command's own reply, of which only an error is used. */
static enum fanout_reply
write_reply(const struct fanout_part *part, const struct buf *output, struct buf *reply)
{
    reply->failed = buf_failed(output) || buf_failed(&part->out) || buf_failed(&part->leaving);
    if (part->refusal) {
        buf_printf(reply, "TRYAGAIN %s", part->refusal);
    } else if (output->len >= 3 && output->data[0] == '-') {
        buf_append(reply, output->data + 1, output->len - 3);
    } else {
        pack_string(reply, part->out.data ?: "", part->out.len);
        if (part->leaving.len > 0)
            buf_append(reply, part->leaving.data, part->leaving.len);
        return FANOUT_REPLY_PART;
    }
    buf_append(reply, "", 1);
    return FANOUT_REPLY_ERROR;
}

enum fanout_reply
fanout_part_run(struct cmd *c, struct unpack head, struct unpack context, struct buf *reply)
{
    struct fanout_session *own = part_session_peek(c->session, PART_cluster);
    struct fanout_part part = {.context = context};
    struct buf output = {0}, keys = {0};
    struct resp_out *clients = c->out, out = *clients;
    enum fanout_reply result = FANOUT_REPLY_NONE;
    bool arrive;
    xassert(own && !own->part);
    out.buf = &output;
    c->out = &out;
    own->part = &part;
    if (read_head(c, head, &part, &keys, &arrive) && !part.refusal)
        c->row->run(c);
    own->part = NULL;
    c->out = clients;
    c->failed = false;
    if (!c->again && c->tx->want == SHM_WANT_NOTHING)
        result = write_reply(&part, &output, reply);
    if (result == FANOUT_REPLY_PART && arrive)
        pack_number(reply, (uint64_t)(clock_ms() - departure_last_return_ms(c->engine)));
    buf_destroy(&output);
    buf_destroy(&keys);
    buf_destroy(&part.out);
    buf_destroy(&part.leaving);
    return result;
}

/* ---- KVSTASH PART ---- */

/* NULL: the request names no command that has parts of this kind. */
static const struct command_row *
find_command(const struct cmd *c)
{
    static const char *const names[] = {"ft.search", "ft.aggregate", "ft.hybrid", "ft.cursor",
        "ft.info", "ft.tagvals", "ft.spellcheck", "ft.profile", "ft.drop", "ft.dropindex",
        "ft._dropindexifx", "_ft._dropindexifx", "ts.mget", "ts.mrange", "ts.mrevrange",
        "ts.queryindex", "ts.querylabels", NULL};
    const char *const *name = names;
    const int argc = c->argc - COMMAND_AT;
    while (*name && !cmd_arg_is(c, COMMAND_AT, *name))
        name++;
    const struct command_row *row = *name ? command_find_row(*name, strlen(*name)) : NULL;
    return row && !((row->flags ^ c->row->flags) & CMD_WRITE) &&
            (row->arity < 0 ? argc >= -row->arity : argc == row->arity)
        ? row
        : NULL;
}

static void
answer_coordinator(struct cmd *c, const struct command_row *row)
{
    const struct command_row *own_row = c->row;
    const struct unpack head = {.at = cmd_arg(c, 2), .left = cmd_arg_len(c, 2)};
    const struct unpack context = {.at = cmd_arg(c, 3), .left = cmd_arg_len(c, 3)};
    struct buf reply = {0};
    c->row = row;
    c->argc -= COMMAND_AT;
    c->argv += COMMAND_AT;
    const enum fanout_reply result = fanout_part_run(c, head, context, &reply);
    c->row = own_row;
    c->argc += COMMAND_AT;
    c->argv -= COMMAND_AT;
    if (buf_failed(&reply))
        c->tx->want = SHM_WANT_HEAP;
    else if (result == FANOUT_REPLY_PART)
        resp_out_bulk(c->out, reply.data, reply.len);
    else if (result == FANOUT_REPLY_ERROR)
        cmd_error(c, "%s", reply.data);
    buf_destroy(&reply);
}

void
cmd_kvstash_part(struct cmd *c)
{
    if (!cluster_is_on(c) || !acl_permit_node(c))
        return;
    struct fanout_session *own = part_session(c->session, PART_cluster);
    const struct command_row *row = find_command(c);
    if (!own) {
        c->tx->want = SHM_WANT_HEAP;
    } else if (!row) {
        cmd_error(c, FANOUT_DAMAGED);
    } else if (restoring_is_on(c->engine->control)) {
        cmd_error(c, RESTORING_TEXT);
    } else {
        own->is_link = true;
        answer_coordinator(c, row);
    }
}
