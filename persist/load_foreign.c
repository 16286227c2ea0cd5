/* load_foreign.c - see load_foreign.h. */
#include "persist/load_foreign.h"

#include <stdio.h>
#include <strings.h>

#include "lib/format/rdb_module.h"
#include "runtime/value/type_module.h"
#include "runtime/value/type_rdb.h"

/* A module that is not known goes by the name of its type. */
static void
name_module(uint64_t id, struct load_foreign *f)
{
    char type[RDB_MODULE_NAME];
    rdb_form_module_name(id, type);
    const char *owner = rdb_module_owner(type);
    snprintf(f->module, sizeof f->module, "%s", owner ? owner : type);
    snprintf(f->type, sizeof f->type, "%s of %s%s", type, owner ? "the module " : "a module",
        owner ? owner : "");
}

bool
load_foreign_key(const struct rdb_in *in, struct load_foreign *f)
{
    unsigned type, encoding = RDB_MODULE_VERSION(in->module);
    const char *why = type_rdb_type(in->type, in->module, &type)
        ? type_rdb_exceeds(in->type, rdb_read_of(in->r.bytes, in->from, in->to))
        : "a value of a type that this version does not have";
    if (!why)
        return false;
    snprintf(f->why, sizeof f->why, "%s", why);
    if (in->type != RDB_FORM_MODULE_2) {
        snprintf(f->module, sizeof f->module, "%s", rdb_form(in->type)->name);
        snprintf(f->type, sizeof f->type, "%s", rdb_form(in->type)->name);
        return true;
    }
    name_module(in->module, f);
    if (type == SHM_TYPE_MODULE && type_module_of(in->module - encoding) != SHM_TYPE_MODULE)
        snprintf(f->why, sizeof f->why, "a value in encoding %u, which is newer than this version",
            encoding);
    return true;
}

bool
load_foreign_aux(const struct rdb_in *in, struct load_foreign *f)
{
    if (rdb_module_aux_is_empty(rdb_read_of(in->r.bytes, in->from, in->to)))
        return false;
    name_module(in->module, f);
    snprintf(f->why, sizeof f->why,
        "auxiliary module data, such as an index, which this version does not support");
    return true;
}

bool
load_foreign_is_named(const struct load_foreign *f, const char *modules)
{
    for (const char *at = modules; *at; at += strspn(at, " ,")) {
        size_t len = strcspn(at, " ,");
        if (len == strlen(f->module) && strncasecmp(at, f->module, len) == 0)
            return true;
        at += len;
    }
    return false;
}
