/* exec_keys.c - see exec_keys.h. */
#include "runtime/exec/exec_keys.h"

#include <stdlib.h>

#include "runtime/call/command_keys.h"

/* Makes room for n keys. False: no private memory. */
static bool
reserve_keys(struct exec_state *x, unsigned n)
{
    if (n <= x->keys_cap)
        return true;
    struct cmd_key *more = realloc(x->keys, n * sizeof *more);
    if (!more)
        return false;
    x->keys = more;
    x->keys_cap = n;
    return true;
}

struct exec_keys
exec_keys_enter(struct exec_state *x)
{
    struct exec_keys outer = {x->keys, x->keys_cap};
    x->keys = x->inner_keys;
    x->keys_cap = x->inner_keys_cap;
    x->inner_keys = NULL; /* for commands that nest deeper still */
    x->inner_keys_cap = 0;
    return outer;
}

void
exec_keys_leave(struct exec_state *x, struct exec_keys outer)
{
    free(x->inner_keys);
    x->inner_keys = x->keys;
    x->inner_keys_cap = x->keys_cap;
    x->keys = outer.keys;
    x->keys_cap = outer.cap;
}

/* Sets key number n to argument `arg`. `position` is 0 if it is not known yet. */
static void
set_key(struct cmd *c, unsigned n, int arg, uint64_t position)
{
    struct cmd_key *k = &c->engine->exec.keys[n];
    k->arg = (uint32_t)arg;
    k->position = position ? position
                           : shm_table_position(c->engine->region, c->argv[arg].data,
                                 c->argv[arg].len, c->engine->cluster);
    k->shard = (uint16_t)shm_region_shard(c->engine->region, k->position);
}

/* Finds keys that only the specifications can find. */
static bool
find_movable_keys(struct cmd *c, uint64_t ahead)
{
    struct command_key found[CMD_KEYS_STACK], *all = found;
    int n = command_keys_used(c->row, c->argc, c->argv, found, CMD_KEYS_STACK);
    if (!reserve_keys(&c->engine->exec, (unsigned)n))
        return false;
    if (n > CMD_KEYS_STACK) {
        all = malloc((size_t)n * sizeof *all);
        if (!all)
            return false;
        command_keys_used(c->row, c->argc, c->argv, all, n);
    }
    c->reads_only = c->row->flags & CMD_MAY_STORE;
    for (int i = 0; i < n; i++) {
        set_key(c, (unsigned)i, all[i].arg, all[i].arg == c->row->first_named ? ahead : 0);
        c->reads_only &= (all[i].flags & (KEY_RW | KEY_OW | KEY_RM)) == 0;
    }
    c->keys = c->engine->exec.keys;
    c->nkeys = (unsigned)n;
    if (all != found)
        free(all);
    return true;
}

bool
exec_find_keys(struct cmd *c, uint64_t ahead)
{
    const struct command_row *row = c->row;
    if (row->flags & (CMD_MOVABLE_KEYS | CMD_NOT_KEYS))
        return find_movable_keys(c, ahead);
    if (row->first == 1 && row->last == 1 && ahead &&
        reserve_keys(&c->engine->exec, 1)) { /* nearly all requests */
        set_key(c, 0, 1, ahead);
        c->keys = c->engine->exec.keys;
        c->nkeys = 1;
        return true;
    }
    int last = row->last < 0 ? c->argc + row->last : row->last;
    unsigned n = 0;
    if (last >= c->argc)
        last = c->argc - 1;
    if (row->first == 0 || last < row->first)
        return true;
    if (!reserve_keys(&c->engine->exec, (unsigned)(last - row->first) / (unsigned)row->step + 1))
        return false;
    for (int i = row->first; i <= last; i += row->step)
        set_key(c, n++, i, i == row->first ? ahead : 0);
    c->keys = c->engine->exec.keys;
    c->nkeys = n;
    return true;
}

void
exec_add_shards(const struct cmd *c, uint64_t set[EXEC_SHARD_WORDS])
{
    for (unsigned i = 0; i < c->nkeys; i++)
        set[c->keys[i].shard / 64] |= 1ull << (c->keys[i].shard % 64);
}

unsigned
exec_list_shards(const uint64_t a[EXEC_SHARD_WORDS], const uint64_t b[EXEC_SHARD_WORDS],
    uint16_t ids[SHM_SHARDS_MAX])
{
    unsigned n = 0;
    for (unsigned w = 0; w < EXEC_SHARD_WORDS; w++)
        for (uint64_t left = a[w] | b[w]; left; left &= left - 1)
            ids[n++] = (uint16_t)(w * 64 + (unsigned)__builtin_ctzll(left));
    return n;
}
