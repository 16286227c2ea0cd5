/* lists.c - pushing, popping and moving elements (see lists.h).
 *
 * Process: workers, loaders. Locks: exec.c took the keys'. Crash: changes are the transaction's. Fails: tx->want.
 */
#include "types/list/lists.h"

#include <stdlib.h>

#include "runtime/long/stored.h"
#include "runtime/value/type_run.h"

#define PROGRESS_EVERY 1024u /* elements */

bool
lists_arg_end(struct cmd *c, int i, enum lists_end *end)
{
    *end = cmd_arg_is(c, i, "right") ? LISTS_RIGHT : LISTS_LEFT;
    if (*end == LISTS_RIGHT || cmd_arg_is(c, i, "left"))
        return true;
    cmd_error_syntax(c);
    return false;
}

void
lists_out(struct cmd *c, const struct lists_key *key, uint64_t index, uint64_t n, bool back)
{
    struct type_list_walk w;
    struct string_view v;
    if (n == 0)
        return;
    type_list_walk_begin(&w, &key->list, index, back);
    for (; n > 0; n--) {
        type_elements_view(&v, c->engine->region, type_list_walk_next(&w));
        cmd_out_view(c, &v);
        if (n % PROGRESS_EVERY == 0)
            cmd_progress(c);
    }
}

static const char *
push_event(enum lists_end where)
{
    return where == LISTS_LEFT ? "lpush" : "rpush";
}

static bool
push(struct type_at *list, enum lists_end where, const char *bytes, size_t n)
{
    return type_list_insert(
        list, where == LISTS_LEFT || !list->entry ? 0 : type_list_length(list), bytes, n);
}

bool
lists_push(struct cmd *c, struct lists_key *key, enum lists_end where,
    const struct resp_arg *strings, unsigned n)
{
    if (!key->list.entry || shm_entry_encoding(key->list.entry) == TYPE_LIST_PACK)
        for (unsigned i = 1; i < n; i++)
            type_run_expect(&key->list, strings[i].data, strings[i].len);
    for (unsigned i = 0; i < n; i++) {
        if (!push(&key->list, where, strings[i].data, strings[i].len))
            return false;
        if (i % PROGRESS_EVERY == 0)
            cmd_progress(c);
    }
    keyspace_changed(c, &key->ref, KEYSPACE_LIST, push_event(where), n);
    return true;
}

/* Elements have left: says so, and takes the key away if none is left. */
static bool
popped(struct cmd *c, struct lists_key *key, enum lists_end where, uint64_t n)
{
    keyspace_changed(c, &key->ref, KEYSPACE_LIST, where == LISTS_LEFT ? "lpop" : "rpop", n);
    if (lists_length(key) > 0)
        return true;
    if (!keyspace_delete(c, &key->ref))
        return false;
    keyspace_changed(c, &key->ref, KEYSPACE_GENERIC, "del", 0);
    return true;
}

bool
lists_drop(struct cmd *c, struct lists_key *key, enum lists_end where, uint64_t n)
{
    return type_list_cut(&key->list, where == LISTS_LEFT ? 0 : lists_length(key) - n, n) &&
        popped(c, key, where, n);
}

bool
lists_pop(struct cmd *c, struct lists_key *key, enum lists_end where, uint64_t n)
{
    lists_out(c, key, where == LISTS_LEFT ? 0 : lists_length(key) - 1, n, where == LISTS_RIGHT);
    return stored_change_in_place(c, &key->ref, &key->list) && lists_drop(c, key, where, n);
}

/* A copy of the element at an end, which outlives it. NULL: no private memory. */
static char *
copy_end(const struct lists_key *key, enum lists_end where, size_t *n)
{
    struct type_list_walk w;
    struct string_view v;
    type_list_walk_begin(&w, &key->list, where == LISTS_LEFT ? 0 : lists_length(key) - 1, false);
    type_elements_view(&v, key->list.region, type_list_walk_next(&w));
    char *bytes = malloc(v.len + 1);
    if (bytes)
        type_string_copy(&v, 0, bytes, v.len);
    *n = v.len;
    return bytes;
}

/* The list is its own target: it may be empty for a moment, but its key stays. */
static bool
rotate(struct cmd *c, struct lists_key *key, enum lists_end wherefrom, enum lists_end whereto,
    const char *bytes, size_t n)
{
    if (!type_list_cut(&key->list, wherefrom == LISTS_LEFT ? 0 : lists_length(key) - 1, 1) ||
        !push(&key->list, whereto, bytes, n))
        return false;
    keyspace_changed(c, &key->ref, KEYSPACE_LIST, push_event(whereto), 0);
    keyspace_changed(c, &key->ref, KEYSPACE_LIST, wherefrom == LISTS_LEFT ? "lpop" : "rpop", 1);
    return true;
}

bool
lists_move(
    struct cmd *c, unsigned from, enum lists_end wherefrom, unsigned to, enum lists_end whereto)
{
    struct lists_key source, target;
    size_t n;
    if (!lists_open(c, to, true, &target) || !lists_open(c, from, true, &source))
        return false;
    char *bytes = copy_end(&source, wherefrom, &n);
    if (!bytes) {
        c->tx->want = SHM_WANT_HEAP;
        return false;
    }
    bool ok;
    if (source.list.entry == target.list.entry) {
        ok = rotate(c, &source, wherefrom, whereto, bytes, n);
    } else {
        /* Changing one key may move the other's place: it is looked up again. */
        ok = push(&target.list, whereto, bytes, n);
        if (ok)
            keyspace_changed(c, &target.ref, KEYSPACE_LIST, push_event(whereto), 0);
        ok = ok && lists_open(c, from, true, &source) &&
            type_list_cut(
                &source.list, wherefrom == LISTS_LEFT ? 0 : lists_length(&source) - 1, 1) &&
            popped(c, &source, wherefrom, 1);
    }
    if (ok)
        resp_out_bulk(c->out, bytes, n);
    free(bytes);
    return ok;
}
