/* ft_group.c - GROUPBY (see ft_group.h).
 *
 * A hash table gives each row its groups. A counting sort then brings the rows of each group
 * together, and the reducers run over them.
 */
#include "search/aggregate/ft_group.h"

#include "search/aggregate/ft_reducers.h"

/* The work's memory bounds the counts of groups and members far below 2^32. */
struct member {
    uint32_t group, row;
};

struct entry {
    uint32_t hash, group; /* 1 more than its number; 0: the entry is free */
};

struct grouper {
    const struct ft_step *step;
    struct ft_records groups;
    struct member *members;
    size_t member_count;
    struct entry *table; /* at most half full */
    size_t slots;
    uint64_t seed;
    struct ft_value *keys; /* of the current combination */
    size_t *items;         /* for each key that is a list, its current item */
    struct ft_work *work;
};

static bool
grow_groups(struct grouper *g)
{
    size_t slots = g->slots ? 4 * g->slots : 64;
    struct entry *table = ft_scratch(g->work, slots, sizeof *table);
    if (!table)
        return false;
    memset(table, 0, slots * sizeof *table);
    for (size_t i = 0; i < g->slots; i++) {
        size_t slot = g->table[i].hash;
        while (g->table[i].group && table[slot & (slots - 1)].group)
            slot++;
        if (g->table[i].group)
            table[slot & (slots - 1)] = g->table[i];
    }
    g->table = table;
    g->slots = slots;
    return ft_step(g->work, slots);
}

static bool
has_keys(const struct grouper *g, const struct ft_record *group)
{
    for (uint32_t k = 0; k < g->step->key_count; k++)
        if (ft_value_compare(&group->values[k], &g->keys[k]))
            return false;
    return true;
}

static bool
add_group(struct grouper *g)
{
    struct ft_value *values = ft_alloc(g->work, g->step->frame.count, sizeof *values);
    g->groups.at = ft_grow(g->work, g->groups.at, g->groups.count, sizeof *g->groups.at);
    if (!values || !g->groups.at)
        return false;
    memcpy(values, g->keys, g->step->key_count * sizeof *values);
    g->groups.at[g->groups.count] = (struct ft_record){
        .match.stamp = g->groups.count, .values = values};
    g->groups.count++;
    return true;
}

/* Makes the row a member of the group of the current keys. */
static bool
join_group(struct grouper *g, uint32_t row)
{
    uint64_t hash = g->seed;
    for (uint32_t k = 0; k < g->step->key_count; k++) {
        hash = ft_value_hash(&g->keys[k], hash);
        ft_step(g->work, ft_value_cost(&g->keys[k]));
    }
    if (!ft_step(g->work, 4) || (g->groups.count >= g->slots / 2 && !grow_groups(g)))
        return false;
    struct entry *e;
    for (size_t slot = (uint32_t)hash; (e = &g->table[slot & (g->slots - 1)])->group; slot++)
        if (e->hash == (uint32_t)hash && has_keys(g, &g->groups.at[e->group - 1]))
            break;
    if (!e->group) {
        if (!add_group(g))
            return false;
        *e = (struct entry){(uint32_t)hash, (uint32_t)g->groups.count};
    }
    if (!(g->members = ft_grow(g->work, g->members, g->member_count, sizeof *g->members)))
        return false;
    g->members[g->member_count++] = (struct member){e->group - 1, row};
    return true;
}

/* Goes through all combinations of the items of lists, like an odometer. */
static bool
join_groups(struct grouper *g, const struct ft_value *values, uint32_t row)
{
    for (bool more = true; more;) {
        more = false;
        for (uint32_t k = 0; k < g->step->key_count; k++) {
            const struct ft_value *v = &values[g->step->inputs[k]];
            bool is_list = v->kind == FT_LIST && v->count;
            g->keys[k] = is_list                               ? v->items[g->items[k]]
                : v->kind == FT_NUMBER || v->kind == FT_STRING ? *v
                                                               : (struct ft_value){.kind = FT_NULL};
            if (is_list && !more && !(more = ++g->items[k] < v->count))
                g->items[k] = 0;
        }
        if (!join_group(g, row))
            return false;
    }
    return true;
}

static bool
reduce_groups(struct grouper *g, const struct ft_records *rows)
{
    const struct ft_step *step = g->step;
    size_t *ends = ft_alloc(g->work, g->groups.count + 1, sizeof *ends);
    struct ft_value **sorted = ft_scratch(g->work, g->member_count, sizeof *sorted);
    if (!ends || !sorted)
        return false;
    for (size_t i = 0; i < g->member_count; i++)
        ends[g->members[i].group + 1]++;
    for (size_t i = 1; i < g->groups.count; i++)
        ends[i] += ends[i - 1];
    for (size_t i = 0; i < g->member_count && ft_step(g->work, 1); i++)
        sorted[ends[g->members[i].group]++] = rows->at[g->members[i].row].values;
    for (size_t i = 0, first = 0; i < g->groups.count && !g->work->stop; first = ends[i++])
        for (uint32_t k = 0; k < step->reducer_count; k++)
            if (!ft_reducer_run(&step->reducers[k], sorted + first, ends[i] - first,
                    &g->groups.at[i].values[step->key_count + k], g->work))
                return false;
    return !g->work->stop;
}

bool
ft_group_rows(const struct ft_step *step, struct ft_records *rows, struct ft_work *w)
{
    struct ft_arena mark = w->scratch;
    struct grouper g = {.step = step,
        .seed = ft_hash_seed(),
        .keys = ft_alloc(w, step->key_count, sizeof *g.keys),
        .items = ft_alloc(w, step->key_count, sizeof *g.items),
        .work = w};
    bool done = g.keys && g.items;
    for (uint32_t i = 0; done && i < rows->count; i++)
        done = join_groups(&g, rows->at[i].values, i);
    done = done && reduce_groups(&g, rows);
    ft_scratch_release(w, mark);
    *rows = g.groups;
    return done;
}
