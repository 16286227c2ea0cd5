/* cmd_string_compare.c - commands that change keys only under a condition: DELEX, DELIFEQ, MSETEX; and
 * DIGEST, which tells what IFDEQ compares.
 *
 * Redis 8.4 has them, and Valkey 9 has DELIFEQ. The log and followers get plain SET and DEL, so that
 * older servers understand them and nobody compares again.
 *
 * Process: workers. Locks: exec.c took those of the keys. Crash: changes are the transaction's.
 */
#include <inttypes.h>

#include "types/common/cmd_rows.h"
#include "types/string/cmd_string.h"
#include "types/string/string_options.h"

/* Answers whether the key was deleted. */
static void
delete_if(struct cmd *c, struct key_ref *ref, bool holds)
{
    if (holds) {
        if (!keyspace_delete(c, ref))
            return;
        keyspace_changed(c, ref, KEYSPACE_GENERIC, "del", 1);
        cmd_effectf(c, "DEL %b", ref->name, ref->name_len);
    }
    resp_out_int(c->out, holds);
}

void
cmd_delex(struct cmd *c)
{
    struct string_options o;
    struct key_ref ref;
    if (!string_options_read(c, 2, STRING_OF_DELEX, &o))
        return;
    bool found = keyspace_write(c, 0, &ref);
    if (found && o.flags && shm_entry_type(ref.place.entry) != SHM_TYPE_STRING) {
        cmd_error(c, "ERR Key should be of string type if conditions are specified");
        return;
    }
    delete_if(c, &ref, found && string_holds(c, &o, &ref));
}

void
cmd_delifeq(struct cmd *c)
{
    const struct string_options o = {.flags = STRING_IFEQ, .compare = 2};
    struct key_ref ref;
    keyspace_write(c, 0, &ref);
    if (keyspace_type_ok(c, &ref, SHM_TYPE_STRING))
        delete_if(c, &ref, string_holds(c, &o, &ref));
}

void
cmd_digest(struct cmd *c)
{
    struct key_ref ref;
    struct string_view v;
    bool found = keyspace_read(c, 0, &ref);
    if (!keyspace_type_ok(c, &ref, SHM_TYPE_STRING))
        return;
    if (!found) {
        resp_out_null(c->out);
        return;
    }
    cmd_string_view(c, &ref, &v);
    resp_out_bulkf(c->out, "%016" PRIx64, string_digest(&v));
}

/* Stores the pair whose key is number k of the command. */
static bool
store_pair(struct cmd *c, unsigned k, const struct string_options *o, int64_t when_ms)
{
    struct key_ref ref;
    const struct resp_arg *value = &c->argv[c->keys[k].arg + 1];
    keyspace_write(c, k, &ref);
    if (o->flags & STRING_KEEPTTL)
        when_ms = cmd_string_expiry(&ref);
    if (!cmd_string_store_bytes(c, &ref, value, when_ms))
        return false;
    keyspace_changed(c, &ref, KEYSPACE_STRING, "set", 1);
    if (o->time)
        keyspace_changed(c, &ref, KEYSPACE_GENERIC, "expire", 0);
    if (when_ms == -1)
        cmd_effectf(c, "SET %b %b", ref.name, ref.name_len, value->data, value->len);
    else
        cmd_effectf(
            c, "SET %b %b PXAT %l", ref.name, ref.name_len, value->data, value->len, when_ms);
    return true;
}

void
cmd_msetex(struct cmd *c)
{
    struct string_options o;
    int64_t pairs, when_ms;
    if (!cmd_arg_int_range(c, 1, 1, INT32_MAX, &pairs, "ERR invalid numkeys value"))
        return;
    if (pairs > (c->argc - 2) / 2) {
        cmd_error(c, "ERR wrong number of key-value pairs");
        return;
    }
    if (!string_options_read(c, 2 + 2 * (int)pairs, STRING_OF_MSETEX, &o) ||
        !string_options_time(c, &o, &when_ms))
        return;
    for (unsigned k = 0; k < c->nkeys; k++) {
        struct key_ref ref;
        keyspace_write(c, k, &ref);
        if (!string_holds(c, &o, &ref)) {
            resp_out_int(c->out, 0);
            return;
        }
    }
    for (unsigned k = 0; k < c->nkeys; k++)
        if (!store_pair(c, k, &o, when_ms))
            return;
    resp_out_int(c->out, 1);
}
