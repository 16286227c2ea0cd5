/* load_search.c - see load_search.h. */
#include "persist/load_search.h"

#include <stdio.h>

#include "lib/base/decimal.h"
#include "runtime/exec/exec.h"
#include "search/store/search_catalog.h"

struct index_check {
    const struct loader *loader;
    struct ft_work work;
    unsigned commands;
    struct ft_schema *schema;
    struct ft_text name;
};

static bool
check_database(struct index_check *k, int argc, const struct resp_arg *argv)
{
    const unsigned databases = k->loader->engine->region->databases;
    int64_t db;
    if (argc != 2 || !ft_text_is(search_text(&argv[0]), "SELECT") ||
        !decimal_read(argv[1].data, argv[1].len, &db) || db < 0)
        return false;
    if (db > 0 && k->loader->engine->cluster)
        return ft_fail(&k->work, "it belongs to database %ld, but a cluster has only 0", (long)db);
    return db < databases ||
        ft_fail(&k->work, "it belongs to database %ld, but there are only %u", (long)db, databases);
}

/* A file must not make the server run any other command. */
static bool
check_command(void *arg, int argc, const struct resp_arg *argv)
{
    struct index_check *k = arg;
    const struct ft_text command = search_text(&argv[0]);
    const size_t n = (size_t)argc - 2;
    if (k->commands++ == 0)
        return check_database(k, argc, argv);
    if (argc < 3)
        return false;
    if (!k->schema) {
        k->name = search_text(&argv[1]);
        return ft_text_is(command, "FT.CREATE") && ft_keep(&k->work, &k->name) &&
            (k->schema = ft_schema_create(argv + 2, n, &k->work));
    }
    if (ft_text_is(command, "FT.ALIASADD"))
        return argc == 3 && ft_text_equal(search_text(&argv[2]), k->name);
    if (!ft_text_equal(search_text(&argv[1]), k->name))
        return false;
    if (ft_text_is(command, "FT.ALTER"))
        return ft_schema_alter(k->schema, argv + 2, n, &k->work);
    return ft_text_is(command, "FT.SYNUPDATE") &&
        ft_schema_add_synonyms(k->schema, argv + 2, n, &k->work);
}

bool
load_search_check(
    const struct loader *l, const char *commands, size_t n, char why[REPLAY_ERROR_MAX])
{
    struct index_check k = {.loader = l};
    ft_work_begin(&k.work, NULL, NULL);
    bool ok = search_commands_each((struct ft_text){commands, n}, check_command, &k) && k.schema;
    if (!ok)
        snprintf(why, REPLAY_ERROR_MAX, "the search index \"%.*s\" cannot be loaded: %.110s",
            (int)(k.name.len < 40 ? k.name.len : 40), k.name.bytes ? k.name.bytes : "",
            k.work.stop == FT_STOP_NONE ? "its definition is damaged" : k.work.error);
    if (k.schema)
        ft_schema_destroy(k.schema);
    ft_work_end(&k.work);
    return ok;
}

static bool
replay_command(struct loader *l, int argc, const struct resp_arg *argv)
{
    struct resp_out out = {.buf = &l->replies, .version = 2};
    struct cmd c;
    char error[REPLAY_ERROR_MAX];
    const bool ok = exec_replay_open(&c, l->engine, &l->session, argc, argv, &out) ==
            EXEC_REPLAY_READY &&
        exec_replay(&c) == EXEC_DONE && !buf_failed(&l->replies) &&
        !replay_failed(c.row, &l->replies, error);
    buf_clear(&l->replies, SIZE_MAX);
    return ok;
}

static struct resp_arg
arg_of_text(const char *text)
{
    return (struct resp_arg){.data = text, .len = strlen(text)};
}

/* An index or an alias may be there already if the load keeps the data (DEBUG RELOAD NOFLUSH). */
static bool
run_command(void *arg, int argc, const struct resp_arg *argv)
{
    struct loader *l = arg;
    const struct ft_text command = search_text(&argv[0]);
    if (ft_text_is(command, "FT.ALIASADD"))
        return replay_command(
            l, 3, (struct resp_arg[]){arg_of_text("FT.ALIASUPDATE"), argv[1], argv[2]});
    if (ft_text_is(command, "FT.CREATE") && l->keeps &&
        !replay_command(l, 2, (struct resp_arg[]){arg_of_text("FT._DROPINDEXIFX"), argv[1]}))
        return false;
    return replay_command(l, argc, argv);
}

enum load_result
load_search_run(struct loader *l, const char *commands, size_t n, uint64_t offset)
{
    const unsigned db = l->session.db;
    bool mine;
    if (!loader_meet(l, (uint32_t)((1ull << l->parts) - 1), offset, &mine))
        return LOAD_ANEW;
    if (!mine)
        return LOAD_DONE;
    const bool ok = search_commands_each((struct ft_text){commands, n}, run_command, l);
    l->session.db = db;
    loader_met(l, offset);
    return ok ? LOAD_DONE : LOAD_FAILED;
}
