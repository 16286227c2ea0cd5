/* rdb_module.c - the parts of a module's value (see rdb_value.h and rdb_module.h).
 *
 * Process: any. Locks: none. Fails: damaged input and a lack of private memory are reported in the
 * cursor.
 */
#include "lib/format/rdb_module.h"

#include "lib/base/xassert.h"
#include "lib/format/rdb_dragonfly.h"
#include "lib/format/rdb_value_parts.h"

static bool
read_binary(struct rdb_read *r, void *number, size_t n)
{
    const uint8_t *p;
    if (!rdb_read_bytes(r, n, &p))
        return false;
    memcpy(number, p, n);
    return true;
}

static bool
is_filter(uint64_t id)
{
    char name[RDB_MODULE_NAME];
    rdb_form_module_name(id, name);
    return strcmp(name, "MBbloom--") == 0 || strcmp(name, "MBbloomCF") == 0;
}

/* Reads the value after a part's opcode. */
static bool
read_part(struct rdb_value *v, struct rdb_read *r, bool of_filter)
{
    float narrow;
    switch (v->piece.part) {
    case RDB_MODULE_EOF:
        return true;
    case RDB_MODULE_SINT:
    case RDB_MODULE_UINT:
        return rdb_read_length(r, &v->piece.count);
    case RDB_MODULE_FLOAT:
        if (!read_binary(r, &narrow, sizeof narrow))
            return false;
        v->piece.score = narrow;
        return true;
    case RDB_MODULE_DOUBLE:
        return read_binary(r, &v->piece.score, sizeof v->piece.score);
    case RDB_MODULE_STRING:
        return of_filter ? rdb_read_filter_string(r, &v->piece.value, &v->scratch[1])
                         : rdb_read_string(r, &v->piece.value, &v->scratch[1]);
    }
    never_reached("an opcode that was looked at");
}

bool
rdb_module_read(struct rdb_value *v, unsigned form, struct rdb_read *r)
{
    uint64_t id, part;
    v->count = 1;
    if (!v->fn || form != RDB_FORM_MODULE_2)
        return rdb_form_skip(r, form);
    if (!rdb_read_length(r, &id))
        return false;
    bool of_filter = is_filter(id);
    do {
        if (!rdb_read_length(r, &part))
            return false;
        if (part > RDB_MODULE_STRING)
            return rdb_read_fail_at(r, r->at - 1, "unknown opcode in module data");
        v->piece.part = (enum rdb_module_opcode)part;
        if (!read_part(v, r, of_filter) || !rdb_value_emit(v, RDB_PIECE_PART))
            return false;
    } while (part != RDB_MODULE_EOF);
    return true;
}

/* ---- without the module ---------------------------------------------------------------------- */

const char *
rdb_module_owner(const char *type)
{
    static const struct {
        const char *module, *types;
    } owners[] = {
        {"ReJSON", "ReJSON-RL"},
        {"bf", "MBbloom-- MBbloomCF CMSk-TYPE TopK-TYPE TDIS-TYPE bloomfltr"},
        {"vectorset", "vectorset"},
        {"timeseries", "TSDB-TYPE"},
        {"search", "ft_index0 ft_invidx ft_tagidx numericdx scdtype00 trietype0 Vk-Search"},
        {"graph", "graphdata graphmeta"},
        {"redisgears_2", "GearsType"},
    };
    if (strlen(type) != RDB_MODULE_NAME - 1 || strchr(type, ' '))
        return NULL;
    for (size_t i = 0; i < sizeof owners / sizeof owners[0]; i++)
        if (strstr(owners[i].types, type)) /* all names have nine letters and no blank */
            return owners[i].module;
    return NULL;
}

bool
rdb_module_is_loadable(uint64_t id)
{
    static const struct {
        const char *type;
        unsigned oldest, newest;
    } loadable[] = {
        {"ReJSON-RL", 0, 4},
        {"MBbloom--", 4, 4},
        {"MBbloomCF", 4, 4},
        {"CMSk-TYPE", 0, 1}, /* 1, of Redis 8.12, has the size of a cell before the cells */
        {"TopK-TYPE", 0, 0},
        {"TDIS-TYPE", 0, 0},
        {"TSDB-TYPE", 7, 9},
        {"vectorset", 0, 0},
    };
    const unsigned version = RDB_MODULE_VERSION(id);
    char type[RDB_MODULE_NAME];
    rdb_form_module_name(id, type);
    for (size_t i = 0; i < sizeof loadable / sizeof loadable[0]; i++)
        if (strcmp(type, loadable[i].type) == 0)
            return version >= loadable[i].oldest && version <= loadable[i].newest;
    return false;
}

bool
rdb_module_has_type(unsigned form, uint64_t id)
{
    if (form == RDB_FORM_MODULE_2)
        return rdb_module_is_loadable(id);
    return form == RDB_FORM_DRAGONFLY_JSON || rdb_form(form)->family != RDB_MODULE;
}

const char *
rdb_module_skipped_as(unsigned form, uint64_t id, char *type)
{
    if (form != RDB_FORM_MODULE_2)
        return rdb_dragonfly_is_sketch(form) ? "bf" : rdb_form(form)->name;
    rdb_form_module_name(id, type);
    const char *owner = rdb_module_owner(type);
    return owner ? owner : type;
}

static bool
skim_string(struct rdb_read *r, uint64_t *len)
{
    struct rdb_read head = *r;
    uint64_t packed;
    bool encoded;
    if (!rdb_read_skip_string(r) || !rdb_read_any_length(&head, len, &encoded))
        return false;
    if (!encoded)
        return true;
    if (*len == RDB_ENC_LZF)
        return rdb_read_length(&head, &packed) && rdb_read_length(&head, len) &&
            *len / LZF_EXPANSION_MAX <= packed;
    *len = sizeof "-2147483648" - 1; /* an integer has at most so many digits */
    return true;
}

bool
rdb_module_skim(struct rdb_read *r, enum rdb_module_opcode *kind, uint64_t *n)
{
    const uint8_t *bytes;
    uint64_t opcode;
    *n = 0;
    if (!rdb_read_length(r, &opcode) || opcode > RDB_MODULE_STRING)
        return false;
    *kind = (enum rdb_module_opcode)opcode;
    switch (*kind) {
    case RDB_MODULE_EOF:
        return true;
    case RDB_MODULE_SINT:
    case RDB_MODULE_UINT:
        return rdb_read_length(r, n);
    case RDB_MODULE_FLOAT:
        return rdb_read_bytes(r, sizeof(float), &bytes);
    case RDB_MODULE_DOUBLE:
        return rdb_read_bytes(r, sizeof(double), &bytes);
    case RDB_MODULE_STRING:
        return skim_string(r, n);
    }
    never_reached("an opcode that was looked at");
}

bool
rdb_module_aux_is_empty(struct rdb_read r)
{
    enum rdb_module_opcode kind;
    uint64_t id, when, n; /* when: before or after the keys */
    if (!rdb_read_length(&r, &id) || !rdb_module_skim(&r, &kind, &when) || kind != RDB_MODULE_UINT)
        return false;
    while (rdb_module_skim(&r, &kind, &n) && n == 0)
        if (kind != RDB_MODULE_UINT && kind != RDB_MODULE_SINT)
            return kind == RDB_MODULE_EOF;
    return false;
}

bool
rdb_module_series_source(struct rdb_read r, struct rdb_string *source, struct rdb_scratch *scratch)
{
    /* key, retention, chunk size, options, last time and value, samples, policy, "has a source" */
    enum { PARTS_BEFORE = 9 };
    enum rdb_module_opcode kind = RDB_MODULE_EOF;
    uint64_t n = 0;
    bool ok = rdb_read_length(&r, &n);
    for (unsigned i = 0; ok && i < PARTS_BEFORE; i++)
        ok = rdb_module_skim(&r, &kind, &n);
    return ok && kind == RDB_MODULE_UINT && n == 1 && rdb_read_length(&r, &n) &&
        n == RDB_MODULE_STRING && rdb_read_string(&r, source, scratch);
}
