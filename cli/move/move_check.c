/* move_check.c - see move_check.h. */
#include "cli/move/move_check.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "cli/move/move_fence.h"
#include "cli/move/move_values.h"
#include "cli/plain.h"
#include "cli/restore/restore_check.h"
#include "cli/transfer/import_request.h"
#include "lib/base/keyslot.h"
#include "lib/format/rdb_value.h"

#define TRIAL_KEY "kvstash-move-trial"
#define KINDS_MAX 128u

/* ---- users ----------------------------------------------------------------------------------- */

static bool
has_name(const struct resp_value *list, const char *name)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->child[i].text && strcmp(list->child[i].text, name) == 0)
            return true;
    return false;
}

/* NULL: the fault says why; it is final if the login may not ask. */
static struct resp_value *
ask_users(struct move_side *s, unsigned shard)
{
    struct resp_value *users = move_side_ask(s, shard, RESTORE_WORDS("ACL", "USERS"));
    if (!users && s->fault->kind == MOVE_FAULT_FINAL)
        move_fail(s->fault, MOVE_FAULT_FINAL,
            "%s. Allow that, or compare the users yourself and use --ignore-users", s->fault->text);
    return users;
}

static bool
has_users(struct move_side *to, unsigned shard, const struct resp_value *wanted, const char *own)
{
    struct resp_value *there = ask_users(to, shard);
    bool ok = there != NULL;
    for (size_t i = 0; ok && i < wanted->count; i++) {
        const char *name = wanted->child[i].text;
        if (!name || has_name(there, name))
            continue;
        if (own && strcmp(name, own) == 0)
            plain_printf(stderr,
                "kvstash-cli: warning: %s lacks the user '%.100s': create it if other clients "
                "than this tool use it\n",
                to->servers.all[shard].name, name);
        else
            ok = move_fail(to->fault, MOVE_FAULT_FINAL,
                "%s lacks the user '%.100s' of the source: create the users that ACL LIST shows "
                "there, or use --ignore-users",
                to->servers.all[shard].name, name);
    }
    resp_value_destroy(there);
    return ok;
}

bool
move_check_users(struct move_side *from, struct move_side *to)
{
    struct resp_value *wanted = ask_users(from, 0);
    bool ok = wanted != NULL;
    for (unsigned i = 0; ok && i < move_side_count(to); i++)
        ok = has_users(to, i, wanted, from->o.at.user);
    resp_value_destroy(wanted);
    return ok;
}

/* ---- memory ---------------------------------------------------------------------------------- */

bool
move_check_room(struct move_side *to)
{
    char limit[RESTORE_LIMIT_NAME];
    for (unsigned i = 0; i < move_side_count(to) && !to->o.ignore_memory; i++)
        if (restore_check_is_full(&to->servers, &to->servers.all[i], limit))
            return move_fail(to->fault, MOVE_FAULT_FINAL,
                "%s is above %s, so once switched it evicts keys or refuses writes: raise that "
                "limit, or use --ignore-memory",
                to->servers.all[i].name, limit);
    return true;
}

/* ---- an emptied source ----------------------------------------------------------------------- */

/* Adds this target shard's keys to the source shards that have their slots. */
static bool
count_by_source(struct move_side *from, struct move_side *to, unsigned shard, uint64_t *kept)
{
    struct link *link = move_side_link(to, shard);
    struct buf out = {0};
    char number[8];
    for (unsigned slot = 0; slot < SLOT_SET_SLOTS; slot++) {
        snprintf(number, sizeof number, "%u", slot);
        if (move_side_owner(to, slot) == shard)
            link_request(&out, 3,
                (struct resp_arg[]){
                    import_text("CLUSTER"), import_text("COUNTKEYSINSLOT"), import_text(number)});
    }
    pthread_mutex_lock(&to->servers.all[shard].turn);
    bool ok = link_send(link, &out);
    for (unsigned slot = 0; slot < SLOT_SET_SLOTS && ok; slot++) {
        if (move_side_owner(to, slot) != shard)
            continue;
        struct resp_value *count = link_read(link);
        ok = count != NULL;
        kept[move_side_owner(from, slot)] += ok && count->integer > 0 ? (uint64_t)count->integer
                                                                      : 0;
        resp_value_destroy(count);
    }
    pthread_mutex_unlock(&to->servers.all[shard].turn);
    buf_destroy(&out);
    return ok || move_fail_as(to->fault, link->error);
}

static bool
is_enough(struct move_fault *fault, const char *name, uint64_t keys, uint64_t kept)
{
    return !move_rules_halves(keys, kept) ||
        move_fail(fault, MOVE_FAULT_FINAL,
            "%s has only %" PRIu64 " keys, and a copy would replace %" PRIu64
            " of the target. " MOVE_CHECK_IF_EMPTIED,
            name, keys, kept);
}

/* Keys of a slot that moves lie on two shards, so a shard counts as emptied only at a tenth. */
bool
move_check_not_halved(struct move_side *from, struct move_side *to, const uint64_t *keys)
{
    enum { SHARD_LEEWAY = 5 };
    uint64_t total = 0, kept[MOVE_SHARDS_MAX] = {0};
    for (unsigned i = 0; i < move_side_count(from); i++)
        total += keys[i];
    bool ok = is_enough(to->fault, "the source", total, move_side_keys(to));
    if (!move_side_is_cluster(from) || !move_side_is_cluster(to) || move_side_keys(to) == 0)
        return ok;
    for (unsigned i = 0; ok && i < move_side_count(to); i++)
        ok = count_by_source(from, to, i, kept);
    for (unsigned i = 0; ok && i < move_side_count(from); i++)
        ok = !move_rules_halves(keys[i] * SHARD_LEEWAY, kept[i]) ||
            is_enough(to->fault, from->servers.all[i].name, keys[i], kept[i]);
    return ok;
}

/* One command makes the zeros of a bitmap or a filter again, so they prove no data. */
static bool
weigh_piece(void *arg, const struct rdb_piece *p)
{
    uint64_t *bytes = arg;
    const bool has_value = p->kind == RDB_PIECE_STRING || p->kind == RDB_PIECE_ELEMENT ||
        p->kind == RDB_PIECE_SCORED || p->kind == RDB_PIECE_FIELD || p->kind == RDB_PIECE_INDEXED ||
        (p->kind == RDB_PIECE_PART && p->part == RDB_MODULE_STRING);
    *bytes += 1 + (p->kind == RDB_PIECE_FIELD ? p->name.len : 0);
    *bytes += p->kind == RDB_PIECE_SCORED ? sizeof p->score : 0;
    for (size_t i = 0; has_value && i < p->value.len; i++)
        *bytes += rdb_string_bytes(&p->value)[i] != 0;
    return true;
}

bool
move_check_weigh(struct source *file, uint64_t *bytes)
{
    struct rdb_value reader = {.fn = weigh_piece, .arg = bytes};
    struct item item;
    enum source_result got;
    *bytes = 0;
    while ((got = file->next(file, &item)) == SOURCE_ITEM) {
        if (item.kind != ITEM_KEY)
            continue;
        struct rdb_read r = rdb_read_of(item.value.data, 0, item.value.len);
        *bytes += item.key.len;
        if (!rdb_value_read(&reader, item.form, &r))
            break;
    }
    rdb_value_free(&reader);
    return got == SOURCE_END;
}

/* ---- snapshots for Redis and Valkey ---------------------------------------------------------- */

/* The smallest value of one form, and of one module. */
struct kind {
    unsigned form;
    uint64_t module;
    struct buf value;
    char key[RESTORE_NAME_SHOWN];
};

struct contents {
    struct move_side *to;
    struct kind kind[KINDS_MAX];
    unsigned kinds;
    uint64_t last_db, bytes[MOVE_SHARDS_MAX];
    bool has_index;
};

static void
note_key(struct contents *c, const struct item *key)
{
    struct rdb_read r = rdb_read_of(key->value.data, 0, key->value.len);
    struct kind *k = c->kind;
    uint64_t module = 0;
    c->bytes[move_side_owner(c->to, keyslot_of(key->key.data, key->key.len))] += key->key.len +
        key->value.len;
    if (rdb_form_has_module(key->form))
        rdb_read_length(&r, &module);
    while (k < c->kind + c->kinds && (k->form != key->form || k->module != module))
        k++;
    if (k == c->kind + KINDS_MAX || (k->value.len > 0 && k->value.len <= key->value.len))
        return;
    c->kinds += k == c->kind + c->kinds;
    k->form = key->form;
    k->module = module;
    buf_clear(&k->value, 0);
    buf_append(&k->value, key->value.data, key->value.len);
    snprintf(k->key, sizeof k->key, "%.*s", (int)MIN(key->key.len, sizeof k->key), key->key.data);
}

static bool
read_contents(struct contents *c, struct source *snapshots)
{
    struct item item;
    enum source_result got;
    while ((got = snapshots->next(snapshots, &item)) == SOURCE_ITEM) {
        if (item_reserved(&item) == RESERVED_MARK)
            return move_fail(c->to->fault, MOVE_FAULT_PASSING, "a restore of the source has begun");
        c->last_db = MAX(c->last_db, item.db);
        c->has_index |= item.kind == ITEM_INDEX;
        if (item.kind == ITEM_KEY)
            note_key(c, &item);
    }
    return got == SOURCE_END || move_fail(c->to->fault, MOVE_FAULT_FINAL, "%s", snapshots->error);
}

static bool
has_databases(struct contents *c)
{
    char number[24];
    snprintf(number, sizeof number, "%" PRIu64, c->last_db);
    if (c->last_db == 0 ||
        (!move_side_is_cluster(c->to) && move_side_tell(c->to, 0, RESTORE_WORDS("SELECT", number))))
        return true;
    if (!move_side_tell(c->to, 0, RESTORE_WORDS("PING"))) /* the connection is at fault */
        return false;
    return move_fail(c->to->fault, MOVE_FAULT_FINAL,
        "the source has keys in database %s, which the target does not offer: raise its "
        "`databases`, or empty that one. A cluster has only database 0",
        number);
}

static bool
has_search(struct contents *c)
{
    return !c->has_index || move_side_tell(c->to, 0, RESTORE_WORDS("FT._LIST")) ||
        move_fail(c->to->fault, c->to->fault->kind,
            "the source has search indexes, and %s. Load a search module there, or drop them",
            c->to->fault->text);
}

static bool
has_memory(struct contents *c, unsigned shard)
{
    char needs[24], has[24];
    struct resp_value *info = move_side_ask(c->to, shard, RESTORE_WORDS("INFO", "memory"));
    const uint64_t limit = restore_servers_number(info, "maxmemory");
    const bool ok = info != NULL;
    resp_value_destroy(info);
    if (!ok || limit == 0 || c->bytes[shard] <= limit || c->to->o.ignore_memory)
        return ok;
    progress_bytes(needs, (double)c->bytes[shard]);
    progress_bytes(has, (double)limit);
    return move_fail(c->to->fault, MOVE_FAULT_FINAL,
        "the keys need at least %s on %s, which has %s: raise maxmemory, or use --ignore-memory",
        needs, c->to->servers.all[shard].name, has);
}

/* The server reads the payload of a key that has expired, and stores nothing. */
static bool
takes_kind(struct move_side *to, const struct kind *k, struct move_payload *room)
{
    struct restore_server *server =
        &to->servers.all[move_side_owner(to, keyslot_of(TRIAL_KEY, strlen(TRIAL_KEY)))];
    const struct item item = {
        .form = k->form, .value = {.data = k->value.data, .len = k->value.len}};
    const struct resp_arg payload = buf_failed(&k->value)
        ? (struct resp_arg){0}
        : move_payload_make(room, &item, to->product);
    if (payload.len == 0)
        return move_fail_for_memory(to->fault);
    pthread_mutex_lock(&server->turn);
    struct resp_value *reply = link_command(&server->link, 5,
        (struct resp_arg[]){import_text("RESTORE"), import_text(TRIAL_KEY), import_text("1"),
            payload, import_text("ABSTTL")});
    pthread_mutex_unlock(&server->turn);
    const bool ok = reply && reply->type != RESP_ERROR;
    if (reply && !ok && strncmp(reply->text, "ERR ", 4) != 0) /* such as OOM or MISCONF */
        restore_servers_fail(&to->servers,
            "%s refuses a trial write: %.300s. Let it take writes, and run the tool again",
            server->name, reply->text);
    else if (reply && !ok)
        restore_servers_fail(&to->servers,
            "%s cannot take values such as '%s' (%s): %.300s. Use a target that has this type, or "
            "delete these keys",
            server->name, k->key, rdb_form(k->form)->name, reply->text);
    if (!ok)
        move_fail_as(to->fault, reply ? to->servers.error : server->link.error);
    resp_value_destroy(reply);
    return ok;
}

/* The old side of an earlier move refuses even these writes, so its fence is lifted for them. */
static bool
takes_kinds(struct contents *c)
{
    struct move_side *to = c->to;
    struct move_payload room = {0};
    const struct move_shard *fenced = move_fence_find(to);
    bool ok = move_fence_lift(to);
    for (unsigned i = 0; i < c->kinds && ok; i++)
        ok = takes_kind(to, &c->kind[i], &room);
    move_payload_free(&room);
    const uint64_t tag = fenced ? fenced->fence_tag : 0;
    return (!fenced || (move_fence_prepare(to, tag) && move_fence_set(to, tag))) && ok;
}

bool
move_check_snapshots(struct move_side *to, struct source *snapshots)
{
    struct contents c = {.to = to};
    bool ok = read_contents(&c, snapshots) && has_databases(&c) && has_search(&c);
    for (unsigned i = 0; i < move_side_count(to) && ok; i++)
        ok = has_memory(&c, i);
    ok = ok && takes_kinds(&c);
    for (unsigned i = 0; i < c.kinds; i++)
        buf_destroy(&c.kind[i].value);
    return ok;
}
