/* cmd_ft_define.c - the commands that define: FT.CREATE, FT.ALTER, FT.SYNUPDATE and FT.ALIAS*.
 *
 * Only such commands are logged and sent to replicas; each server indexes for itself. The log has
 * their plain form, also if they came in the form that Redis sends to its replicas.
 *
 * Indexes and aliases share their names. Redis and older releases allowed both under one name, so
 * replayed commands still may; the name then means the index.
 *
 * Process: workers, replicator, loaders. Locks: all shards, in a transaction. Crash: the
 * transaction's.
 */
#include <stdlib.h>

#include "lib/base/built.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/replay.h"
#include "search/commands/cmd_ft.h"
#include "search/commands/search_call.h"
#include "search/commands/search_cluster.h"
#include "search/store/search_changes.h"
#include "shm/tx/shm_gate.h"

/* A database with so few keys is walked at once, so a query in the same transaction finds them. */
#define WALK_AT_ONCE_KEYS 2048u

/* Logs the command under this name, and replies. */
static bool
accept_as(struct cmd *c, const char *name)
{
    struct shm_effect_arg *words = calloc((size_t)c->argc, sizeof *words);
    if (!words) {
        c->tx->want = SHM_WANT_HEAP;
        return false;
    }
    words[0] = (struct shm_effect_arg){name, strlen(name)};
    for (int i = 1; i < c->argc; i++)
        words[i] = (struct shm_effect_arg){cmd_arg(c, i), cmd_arg_len(c, i)};
    c->dirty++;
    cmd_effect(c, c->argc, words);
    free(words);
    resp_out_ok(c->out);
    return true;
}

static uint64_t
count_keys(const struct shm_region *r, unsigned db)
{
    uint64_t keys = 0;
    for (unsigned shard = 0; shard < r->nshards; shard++)
        keys += shm_region_dbroot(r, shard, db)->tree.count;
    return keys;
}

/* For the index that has just been created or altered. While files are loaded, the walk is left to
 * the indexer, which then finds each key once, in its last state. */
static bool
begin_walk(struct cmd *c, struct ft_text name, bool skips)
{
    struct engine *e = c->engine;
    if (!search_catalog_refresh(e, SHM_SEARCH_HOME))
        return false;
    const struct search_index *index = search_catalog_find(e, c->db, name);
    if (!search_walk_restart(e, index))
        return false;
    if (!shm_gate_is_open(e->region))
        return true;
    search_wake_indexer(e, index->ordinal);
    if (skips)
        return search_walk_end(e, index);
    const bool at_once = count_keys(e->region, c->db) <= WALK_AT_ONCE_KEYS;
    while (at_once && index->sh->walking)
        if (!search_walk_step(e, index))
            return false;
    return true;
}

/* Refuses a client's new fields, from number `first` on, if they need a library that this build
 * lacks. A definition from a file, a primary or the cluster is kept. */
static bool
has_libraries(const struct cmd *c, const struct ft_schema *s, uint32_t first, struct ft_work *w)
{
    if (replay_is(c) || (c->engine->cluster && !search_cluster_decides(c)))
        return true;
    for (uint32_t i = first; i < s->field_count; i++) {
        if (!BUILT_WITH_GEOS && s->fields[i].type == FT_TYPE_SHAPE)
            return ft_fail(w, BUILT_WITHOUT_GEOS);
        if (!BUILT_WITH_ICU && s->fields[i].type == FT_TYPE_TEXT && s->language == FT_CHINESE)
            return ft_fail(w, BUILT_WITHOUT_ICU);
    }
    return true;
}

/* ---- FT.CREATE ---- */

static bool
create_index(struct cmd *c, const struct ft_schema *schema, bool if_new, struct ft_work *w)
{
    struct engine *e = c->engine;
    const struct ft_text name = search_text(&c->argv[1]);
    if (!search_call_permit(c, 1, schema, 0))
        return ft_fail(w, SEARCH_NOPERM);
    if (!cmd_enter_all(c) || !search_catalog_refresh(e, SHM_SEARCH_HOME))
        return false;
    /* A log from before the server was a node counts on its FLUSHALL to have dropped the index. */
    const struct search_index *old = search_catalog_find(e, c->db, name);
    if (old && !if_new && e->cluster && !replay_has_cluster_limits(c) &&
        !(search_catalog_drop(e, old) && search_catalog_refresh(e, SHM_SEARCH_HOME)))
        return false;
    if (search_catalog_find(e, c->db, name)) {
        if (if_new)
            resp_out_ok(c->out);
        return if_new || ft_fail(w, "Index already exists");
    }
    if (search_catalog_find_alias(e, c->db, name) && !replay_is(c))
        return ft_fail(w, "Index already exists: the name is an alias; remove it with FT.ALIASDEL");
    if (e->search->count >= SEARCH_INDEXES_MAX)
        return ft_fail(w, "ERR a server can have at most %u indexes: drop one", SEARCH_INDEXES_MAX);
    if (!has_libraries(c, schema, 0, w))
        return false;
    if (search_cluster_decides(c))
        return search_cluster_propose(c, "FT.CREATE", c->argv[1], c->argv + 2, (size_t)c->argc - 2);
    return search_catalog_create(e, c->db, schema, c->argv + 1, (size_t)c->argc - 1) &&
        begin_walk(c, name, schema->skip_initial_scan) && accept_as(c, "FT.CREATE");
}

static void
create(struct cmd *c, bool if_new)
{
    struct ft_work work;
    if (search_cluster_awaits(c))
        return;
    ft_work_begin(&work, NULL, NULL);
    struct ft_schema *schema = ft_schema_create(c->argv + 2, (size_t)c->argc - 2, &work);
    if (!schema || !create_index(c, schema, if_new, &work))
        search_call_reply_stop(c, &work);
    if (schema)
        ft_schema_destroy(schema);
    ft_work_end(&work);
}

void
cmd_ft_create(struct cmd *c)
{
    create(c, false);
}

void
cmd_ft_create_if_new(struct cmd *c)
{
    create(c, true);
}

/* ---- FT.ALTER and FT.SYNUPDATE ---- */

/* Tries the change on a copy of the schema, because the transaction may yet be undone. */
static bool
try_alter(struct search_call *call)
{
    struct search_index *copy = search_catalog_parse(call->cmd->engine, call->index->sh);
    if (!copy)
        return ft_fail_memory(&call->work);
    const bool ok = ft_schema_alter(copy->schema, call->words, call->word_count, &call->work) &&
        has_libraries(call->cmd, copy->schema, call->index->schema->field_count, &call->work);
    search_index_release(copy);
    return ok;
}

static bool
extend_definition(struct search_call *call, const char *command)
{
    struct cmd *c = call->cmd;
    struct resp_arg *words = ft_alloc(&call->work, call->word_count + 1, sizeof *words);
    if (!words)
        return false;
    /* The name, not an alias: that may lead to another index later. */
    words[0] = (struct resp_arg){.data = call->index->name.bytes, .len = call->index->name.len};
    memcpy(words + 1, call->words, call->word_count * sizeof *words);
    return search_catalog_extend(c->engine, call->index, command, words, call->word_count + 1);
}

static bool
propose_extension(struct search_call *call, const char *command)
{
    const struct resp_arg name = {.data = call->index->name.bytes, .len = call->index->name.len};
    return search_cluster_propose(call->cmd, command, name, call->words, call->word_count);
}

static bool
alter(struct search_call *call)
{
    /* A walk that is under way cannot be skipped. */
    const bool skips = cmd_arg_is(call->cmd, 2, "skipinitialscan") && !call->index->sh->walking;
    if (search_cluster_decides(call->cmd))
        return try_alter(call) && propose_extension(call, "FT.ALTER");
    return try_alter(call) && extend_definition(call, "FT.ALTER") &&
        begin_walk(call->cmd, call->index->name, skips) && accept_as(call->cmd, "FT.ALTER");
}

/* The words are [SKIPINITIALSCAN] SCHEMA ADD identifier [AS name] ... */
static bool
alter_if_new(struct search_call *call)
{
    struct cmd *c = call->cmd;
    int at = cmd_arg_is(c, 2, "skipinitialscan") ? 5 : 4;
    if (at + 2 < c->argc && cmd_arg_is(c, at + 1, "as"))
        at += 2;
    if (at >= c->argc || !ft_schema_field(call->index->schema, search_text(&c->argv[at])))
        return alter(call);
    resp_out_ok(c->out);
    return true;
}

/* A load indexes all keys anew, so there SKIPINITIALSCAN leaves none out. */
static bool
add_synonyms(struct search_call *call)
{
    struct cmd *c = call->cmd;
    const bool skips = cmd_arg_is(c, 3, "skipinitialscan") && shm_gate_is_open(c->engine->region);
    if (!ft_schema_check_synonyms(call->index->schema, call->words, call->word_count, &call->work))
        return false;
    if (search_cluster_decides(c))
        return propose_extension(call, "FT.SYNUPDATE");
    return (!skips || search_catalog_mark_time(c->engine, call->index)) &&
        extend_definition(call, "FT.SYNUPDATE") && accept_as(c, "FT.SYNUPDATE");
}

static const struct search_target to_extend = {1, SEARCH_UNKNOWN_INDEX, .defines = true};

void
cmd_ft_alter(struct cmd *c)
{
    search_call_run(c, &to_extend, alter);
}

void
cmd_ft_alter_if_new(struct cmd *c)
{
    search_call_run(c, &to_extend, alter_if_new);
}

void
cmd_ft_synupdate(struct cmd *c)
{
    search_call_run(c, &to_extend, add_synonyms);
}

/* ---- aliases ---- */

static struct search_index *
owner_of_alias(const struct cmd *c)
{
    return search_catalog_find_alias(c->engine, c->db, search_text(&c->argv[1]));
}

/* Gives the alias to the call's index, and takes it from the one that has it. */
static bool
update_alias(struct search_call *call)
{
    struct cmd *c = call->cmd;
    const struct search_index *owner = owner_of_alias(c);
    if (!ft_text_equal(call->index->name, search_text(&c->argv[2])))
        return ft_fail(&call->work, "Unknown index name (or name is an alias itself)");
    if (owner && !search_call_permit(c, 1, owner->schema, 0))
        return ft_fail(&call->work, SEARCH_NOPERM);
    if (search_catalog_find(c->engine, c->db, search_text(&c->argv[1])) && !replay_is(c))
        return ft_fail(&call->work, "Alias conflicts with an existing index name");
    if (search_cluster_decides(c))
        return search_cluster_propose(c, "FT.ALIASUPDATE", c->argv[1], c->argv + 2, 1);
    return (!owner || search_catalog_remove_alias(c->engine, owner, search_text(&c->argv[1]))) &&
        search_catalog_extend(c->engine, call->index, "FT.ALIASADD", c->argv + 1, 2) &&
        accept_as(c, owner ? "FT.ALIASUPDATE" : "FT.ALIASADD");
}

static bool
add_alias(struct search_call *call)
{
    return owner_of_alias(call->cmd) ? ft_fail(&call->work, "Alias already exists")
                                     : update_alias(call);
}

static bool
add_alias_if_new(struct search_call *call)
{
    if (!owner_of_alias(call->cmd))
        return update_alias(call);
    resp_out_ok(call->cmd->out);
    return true;
}

static const struct search_target to_alias = {2, SEARCH_UNKNOWN_INDEX, .defines = true};

void
cmd_ft_aliasadd(struct cmd *c)
{
    search_call_run(c, &to_alias, add_alias);
}

void
cmd_ft_aliasadd_if_new(struct cmd *c)
{
    search_call_run(c, &to_alias, add_alias_if_new);
}

void
cmd_ft_aliasupdate(struct cmd *c)
{
    search_call_run(c, &to_alias, update_alias);
}

static void
delete_alias(struct cmd *c, bool if_there)
{
    if (search_cluster_awaits(c) || !cmd_enter_all(c) ||
        !search_catalog_refresh(c->engine, SHM_SEARCH_HOME))
        return;
    const struct search_index *owner = owner_of_alias(c);
    if (!owner && search_cluster_is_joining(c))
        cmd_error(c, SEARCH_JOINING);
    else if (!owner && if_there)
        resp_out_ok(c->out);
    else if (!owner)
        cmd_error(c, "Alias does not exist");
    else if (!search_call_permit(c, 1, owner->schema, 0))
        cmd_error(c, SEARCH_NOPERM);
    else if (search_cluster_decides(c))
        search_cluster_propose(c, "FT.ALIASDEL", c->argv[1], NULL, 0);
    else if (search_catalog_remove_alias(c->engine, owner, search_text(&c->argv[1])))
        accept_as(c, "FT.ALIASDEL");
}

void
cmd_ft_aliasdel(struct cmd *c)
{
    delete_alias(c, false);
}

void
cmd_ft_aliasdel_if_there(struct cmd *c)
{
    delete_alias(c, true);
}
