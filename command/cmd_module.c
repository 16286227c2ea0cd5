/* cmd_module.c - MODULE: the built-in types go by the names of Redis's modules, and no other module
 * can be loaded.
 *
 * Client libraries and tools look for these names before they use JSON, sketches or vector sets. A
 * module of Redis itself is machine code that works on Redis's own structures.
 *
 * Process: workers. Locks: none.
 */
#include "command/cmd_module.h"

#include <string.h>

#include "runtime/config/redis_version.h"

static const struct module built_in[] = {
    {"ReJSON", 80800, (const char *const[]){"json", NULL}},
    {"bf", 80800, (const char *const[]){"bf", "cf", "cms", "topk", "tdigest", NULL}},
    {"timeseries", 80800, (const char *const[]){"timeseries", NULL}},
    {"search", 80400, (const char *const[]){"search", "suggestion", NULL}},
    {"vectorset", 1, (const char *const[]){"module", NULL}},
    {0},
};

const struct module *
modules_listed(const struct engine *e)
{
    static const struct module none;
    return redis_is(e, REDIS_7_2) ? built_in : &none;
}

const struct module *
modules_find(const struct engine *e, const struct resp_arg *name)
{
    for (const struct module *m = modules_listed(e); m->name; m++)
        if (strlen(m->name) == name->len && memcmp(m->name, name->data, name->len) == 0)
            return m;
    return NULL;
}

bool
modules_has_command(const struct module *m, const struct command_row *row)
{
    for (const char *const *group = m->groups; *group; group++)
        if (strcmp(*group, row->group) == 0)
            return true;
    return false;
}

void
cmd_module_list(struct cmd *c)
{
    const struct module *all = modules_listed(c->engine);
    size_t n = 0;
    while (all[n].name)
        n++;
    resp_out_array(c->out, n);
    for (size_t i = 0; i < n; i++) {
        resp_out_map(c->out, 4);
        resp_out_bulk_str(c->out, "name");
        resp_out_bulk_str(c->out, all[i].name);
        resp_out_bulk_str(c->out, "ver");
        resp_out_int(c->out, all[i].version);
        resp_out_bulk_str(c->out, "path");
        resp_out_bulk_str(c->out, "");
        resp_out_bulk_str(c->out, "args");
        resp_out_array(c->out, 0);
    }
}

/* LOAD and LOADEX. */
void
cmd_module_load(struct cmd *c)
{
    cmd_error(c, "ERR kv-stash does not support modules");
}

void
cmd_module_unload(struct cmd *c)
{
    cmd_error(c, "ERR Error unloading module: %s",
        modules_find(c->engine, &c->argv[2]) ? "it is built in" : "no such module with that name");
}
