/* load_foreign.c - see load_foreign.h. */
#include "runtime/exec/load_foreign.h"

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

#include "lib/format/rdb_module.h"
#include "runtime/value/type_module.h"
#include "runtime/value/type_rdb.h"

static const char missing_type[] = "a value of a type that this version does not have";

/* A module that is not known goes by the name of its type. */
static void
name_module(uint64_t id, struct load_foreign *f)
{
    char type[RDB_MODULE_NAME];
    rdb_form_module_name(id, type);
    const char *owner = rdb_module_owner(type);
    snprintf(f->module, sizeof f->module, "%s", owner ? owner : type);
    snprintf(f->alias, sizeof f->alias, "%s", type);
    snprintf(f->type, sizeof f->type, "%s of %s%s", type, owner ? "the module " : "a module",
        owner ? owner : "");
}

bool
load_foreign_key(const struct rdb_in *in, struct load_foreign *f)
{
    unsigned type, encoding = RDB_MODULE_VERSION(in->module);
    const char *why = type_rdb_type(in->type, in->module, &type)
        ? type_rdb_exceeds(in->type, rdb_in_value(in))
        : missing_type;
    if (!why)
        return false;
    snprintf(f->why, sizeof f->why, "%s", why);
    if (in->type != RDB_FORM_MODULE_2) {
        snprintf(f->module, sizeof f->module, "%s", rdb_module_skipped_as(in->type, 0, NULL));
        f->alias[0] = '\0';
        snprintf(f->type, sizeof f->type, "%s", rdb_form(in->type)->name);
        return true;
    }
    name_module(in->module, f);
    if (type == SHM_TYPE_MODULE && type_module_of(in->module - encoding) != SHM_TYPE_MODULE)
        snprintf(f->why, sizeof f->why, "a value in encoding %u, which is newer than this version",
            encoding);
    else if (strcmp(f->alias, "bloomfltr") == 0)
        snprintf(f->why, sizeof f->why, "a Bloom filter of Valkey, which has to be filled again");
    return true;
}

bool
load_foreign_aux(const struct rdb_in *in, struct load_foreign *f)
{
    if (rdb_module_aux_is_empty(rdb_read_of(in->r.bytes, in->from, in->to)))
        return false;
    name_module(in->module, f);
    snprintf(f->why, sizeof f->why, "%s",
        strcmp(f->alias, "Vk-Search") == 0
            ? "search indexes of Valkey, which have to be made again with FT.CREATE"
            : "auxiliary module data, such as an index, which this version does not support");
    return true;
}

/* Version 0.8.0 called these types "unknown" in a log, and users' settings may still say so. */
static bool
add_former_name(struct load_foreign *f)
{
    static const char *const modules[] = {"bitmap", "pathhash"};
    for (size_t i = 0; i < sizeof modules / sizeof modules[0]; i++)
        if (strcmp(f->module, modules[i]) == 0)
            snprintf(f->alias, sizeof f->alias, "unknown");
    return true;
}

static bool
describe_value(struct load_foreign *f, const char *module, const char *type, const char *why)
{
    snprintf(f->module, sizeof f->module, "%s", module);
    f->alias[0] = '\0';
    snprintf(f->type, sizeof f->type, "%s", type);
    snprintf(f->why, sizeof f->why, "%s", why);
    return true;
}

static bool
is_command(const struct resp_request *q, const char *name)
{
    return q->argv[0].len == strlen(name) && strncasecmp(q->argv[0].data, name, strlen(name)) == 0;
}

static bool
is_restore(const struct resp_request *q)
{
    return q->argc >= 4 && (is_command(q, "restore") || is_command(q, "restore-asking"));
}

bool
load_foreign_restore(const struct resp_request *q, struct load_foreign *f)
{
    struct type_rdb d;
    if (!is_restore(q) || !type_rdb_verify(q->argv[3].data, q->argv[3].len, true))
        return false;
    const enum type_rdb_result got = type_rdb_open(
        &d, q->argv[3].data, q->argv[3].len, TYPE_RDB_CHECK_DEEP);
    struct rdb_in in = {.r = d.r, .type = d.form, .from = d.r.at, .to = d.r.n};
    const char *type = d.type_name ? d.type_name : "unknown";
    type_rdb_close(&d);
    if (got == TYPE_RDB_EMPTY || got == TYPE_RDB_OK)
        return false;
    if (!rdb_form(in.type))
        return describe_value(f, "unknown", type, missing_type);
    if (in.type == RDB_FORM_MODULE_2 && !rdb_read_length(&in.r, &in.module))
        in.module = 0;
    return (load_foreign_key(&in, f) && add_former_name(f)) ||
        describe_value(f, "unknown", type, d.limit ? d.limit : "a value that cannot be read");
}

static bool
begins_with(const char *text, size_t len, const char *prefix)
{
    return len >= strlen(prefix) && strncasecmp(text, prefix, strlen(prefix)) == 0;
}

/* Does the error come from the keys and their values? All earlier commands have run, or a setting
 * has allowed their loss, so the log's writer would get the same error from its own file. */
static bool
fails_everywhere(const struct resp_request *q, const char *error)
{
    static const char *const errors[] = {"WRONGTYPE Operation against", "BUSYKEY", "BUSYGROUP",
        "NOGROUP", "ERR no such key", "ERR index out of range", "ERR hash value is not",
        "ERR increment or decrement would overflow", "ERR The XGROUP subcommand requires the key",
        "ERR The ID specified in XADD is equal or smaller",
        "ERR source and destination objects are the same"};
    static const char *const counters[] = {"incr", "decr", "incrby", "decrby"};
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++)
        if (begins_with(error, strlen(error), errors[i]))
            return true;
    for (size_t i = 0; i < sizeof counters / sizeof counters[0]; i++)
        if (is_command(q, counters[i]))
            return begins_with(error, strlen(error), "ERR value is not an integer");
    return is_restore(q) && !type_rdb_verify(q->argv[3].data, q->argv[3].len, true);
}

/* The module for rdb-skip-modules, and the type of the key in argv[1], if that is known. */
static bool
describe_command(const struct resp_request *q, struct load_foreign *f)
{
    static const struct {
        const char *prefix, *module, *type;
    } families[] = {
        {"ar", "array", "array"},
        {"ph", "pathhash", "pathhash"},
        {"graph.", "graphdata", "graph"},
        {"vadd", "vectorset", "vectorset"},
        {"vrem", "vectorset", "vectorset"},
        {"vsetattr", "vectorset", "vectorset"},
        {"bf.", "bf", "Bloom filter"},
        {"cf.", "bf", "cuckoo filter"},
        {"cms.", "bf", "count-min sketch"},
        {"topk.", "bf", "top-k"},
        {"tdigest.", "bf", "t-digest"},
        {"ts.", "timeseries", "time series"},
        {"json.", "ReJSON", "JSON"},
        {"ft.", "search", ""},
        {"_ft.", "search", ""},
    };
    for (size_t i = 0; q->argc > 1 && i < sizeof families / sizeof families[0]; i++)
        if (begins_with(q->argv[0].data, q->argv[0].len, families[i].prefix))
            return describe_value(f, families[i].module, families[i].type, "") &&
                add_former_name(f);
    return describe_value(f, "unknown", "", "");
}

bool
load_foreign_command(const struct resp_request *q, const char *error, struct load_foreign *f)
{
    if (error && fails_everywhere(q, error))
        return false;
    return load_foreign_restore(q, f) || describe_command(q, f);
}

/* Has it only letters before any dot? Else it may be a usual write under rename-command's name. */
static bool
is_plain_name(const struct resp_arg *name)
{
    for (size_t i = 0; i < name->len && name->data[i] != '.'; i++)
        if (!isalpha((unsigned char)name->data[i]))
            return false;
    return true;
}

bool
load_foreign_lacks(const struct resp_request *q, struct load_foreign *f)
{
    describe_command(q, f);
    if (q->argc < 2 || !is_plain_name(&q->argv[0]))
        return false;
    if (strcmp(f->module, "unknown") == 0) /* modules' commands have a dot */
        return memchr(q->argv[0].data, '.', q->argv[0].len) != NULL;
    return load_foreign_is_named(f, "pathhash graphdata");
}

static bool
is_name(const char *word, size_t len, const char *name)
{
    return len > 0 && len == strlen(name) && strncasecmp(word, name, len) == 0;
}

bool
load_foreign_is_named(const struct load_foreign *f, const char *modules)
{
    for (const char *at = modules; *at; at += strspn(at, " ,")) {
        size_t len = strcspn(at, " ,");
        if (is_name(at, len, f->module) || is_name(at, len, f->alias))
            return true;
        at += len;
    }
    return false;
}
