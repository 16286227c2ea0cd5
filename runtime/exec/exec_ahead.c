/* exec_ahead.c - see exec_ahead.h.
 */
#include "runtime/exec/exec_ahead.h"

#include <string.h>

#include "lib/base/apart.h"
#include "lib/base/bytes.h"
#include "runtime/call/command_table.h"
#include "runtime/exec/account.h"
#include "runtime/exec/events.h"
#include "runtime/memory/evict.h"
#include "runtime/server/control.h"
#include "runtime/server/persist.h"
#include "runtime/value/type_row.h"
#include "shm/tx/shm_bare.h"

#define MEMBERS_REST 15u /* batches */

void
exec_ahead_forget(struct engine *e)
{
    e->exec.ahead_next = e->exec.ahead_count = 0;
    e->exec.ahead_members = false;
    e->exec.passed = NULL;
}

void
exec_ahead_begin(struct engine *e)
{
    if (e->exec.busy)
        return; /* a batch is under way */
    exec_ahead_forget(e);
    persist_look(e);
    events_refresh(e);
    if (__builtin_expect(e->exec.config_seen !=
                atomic_load_explicit(&e->control->config.generation, memory_order_relaxed),
            0))
        evict_refresh(e, e->exec.clock[0].now_s);
    account_batch(e);
}

/* Most requests of a batch have the same command as the previous one. `alike`: the parser has found
 * that already. */
static const struct command_row *
row_ahead(
    const struct exec_state *x, const struct exec_ahead *a, const struct resp_arg *name, bool alike)
{
    if (alike ||
        (a > x->ahead && a[-1].argv->len == name->len &&
            bytes_equal(a[-1].argv->data, name->data, name->len)))
        return a[-1].row;
    return command_find(name->data, name->len);
}

/* Returns the argument that is the first key in every request of the row; 0: there is no such
 * argument. */
static int
key_ahead(const struct command_row *row)
{
    if (!row)
        return 0;
    return row->first == 1 ? 1 : row->first_named;
}

void
exec_ahead_add(struct engine *e, const struct session *s, const struct resp_request *reqs, int n)
{
    struct exec_state *x = &e->exec;
    for (int i = 0; i < n && x->ahead_count < EXEC_BATCH_MAX && !x->busy; i++) {
        const struct resp_request *req = &reqs[i];
        struct exec_ahead *a = &x->ahead[x->ahead_count++];
        *a = (struct exec_ahead){
            .argv = req->argv, .row = row_ahead(x, a, req->argv, i > 0 && req->alike)};
        if (a > x->ahead && a->row == a[-1].row)
            a[-1].alike = account_is_cheap(x, a->row);
        int key = key_ahead(a->row);
        if (key == 0 || req->argc <= key)
            continue;
        uint64_t position = shm_table_position(
            e->region, req->argv[key].data, req->argv[key].len, e->cluster);
        struct shm_tree t = shm_tree_of_db(e->region, shm_region_shard(e->region, position), s->db);
        if (__builtin_expect(e->tx.bare, 0) && !shm_bare_owns(t.shard)) {
            a->key.position = position;
            continue;
        }
        a->member = req->argc > a->row->member ? a->row->member : 0;
        x->ahead_members |= a->member > 0;
        a->key.inserts = e->tx.bare; /* most loaded keys are new */
        shm_ahead_begin(&t, position, &a->key);
    }
}

/* Returns the root of a large value's members. NULL: the key has none, or a writer is changing its
 * shard. */
static struct type_root_sh *
members_ahead(const struct shm_region *r, const struct exec_ahead *a)
{
    struct shm_entry_sh head;
    shm_off root;
    const char *value = a->member ? shm_ahead_value(r, &a->key, &head) : NULL;
    if (!value || type_body(&head) != TYPE_BODY_ROOT || !type_has_members(&head))
        return NULL;
    memcpy(&root, value, sizeof root);
    return shm_ahead_stands(r, &a->key) ? shm_at(r, root) : NULL;
}

/* Prefetches the members of large hashes, sets and sorted sets in the same way as keys. */
static APART void
prefetch_members(struct engine *e)
{
    struct exec_state *x = &e->exec;
    struct shm_region *r = e->region;
    struct type_root_sh *root[EXEC_BATCH_MAX];
    struct shm_ahead member[EXEC_BATCH_MAX];
    const struct exec_ahead *of[EXEC_BATCH_MAX];
    unsigned n = 0;
    for (unsigned i = 0; i < x->ahead_count; i++)
        if ((root[n] = members_ahead(r, &x->ahead[i])) != NULL) {
            __builtin_prefetch(root[n]);
            of[n++] = &x->ahead[i];
        }
    for (unsigned i = 0; i < n; i++) {
        const struct resp_arg *name = &of[i]->argv[of[i]->member];
        unsigned shard = shm_region_shard(r, of[i]->key.position);
        struct shm_tree t = shm_tree_of_fields(r, shard, &root[i]->members);
        member[i].inserts = false;
        shm_ahead_begin(&t, shm_table_field_position(r, name->data, name->len), &member[i]);
    }
    shm_ahead_all(r, member, n);
    x->members_rest = n > 0 ? 0 : MEMBERS_REST;
}

void
exec_ahead_prefetch(struct engine *e)
{
    struct exec_state *x = &e->exec;
    if (x->ahead_count < 2)
        return;                     /* no other lookup could overlap with it */
    for (bool more = true; more;) { /* ends: each step goes one level down */
        more = false;
        for (unsigned i = 0; i < x->ahead_count; i++)
            more |= shm_ahead_step(e->region, &x->ahead[i].key);
    }
    if (!x->ahead_members)
        return;
    if (x->members_rest > 0)
        x->members_rest--;
    else
        prefetch_members(e);
}
