/* touches.c - see touches.h. */
#include "types/common/touches.h"

#include "lib/base/decimal.h"
#include "runtime/exec/keyspace.h"
#include "runtime/long/exec_offload.h"
#include "runtime/value/type_value.h"
#include "shm/alloc/shm_account.h"

#define MANY EXEC_THRESHOLD(50000u) /* members are removed in some 20 ms */
#define COPIED_AT_ONCE 16u /* elements of a list count as one, because it is copied by leaves */
#define SAMPLES 8u         /* members that tell how large a value is */
#define CELLS 200u         /* of LCS's table are as much work as an element */

/* The entry of key number k, as it lies there: nothing expires by this look. NULL: it is absent. */
static struct shm_entry_sh *
entry_of(struct cmd *c, unsigned k)
{
    struct key_ref ref;
    const struct resp_arg *name = &c->argv[c->keys[k].arg];
    bool found = keyspace_find_at(c, c->db, c->keys[k].position, name->data, name->len, &ref);
    return found ? ref.place.entry : NULL;
}

static size_t
bytes_of(const struct cmd *c, const struct shm_entry_sh *e)
{
    struct string_view view;
    type_string_view(&view, c->engine->region, e);
    return view.len;
}

static uint64_t
elements_of(struct cmd *c, unsigned k)
{
    struct type_at v;
    struct shm_entry_sh *e = entry_of(c, k);
    if (!e)
        return 0;
    if (type_is_flat(e))
        return bytes_of(c, e) / TOUCHES_ELEMENT_BYTES;
    type_at_open(&v, c->engine->region, c->keys[k].shard, e);
    return type_row(e)->length(&v);
}

static uint64_t
sum_from(struct cmd *c, unsigned first)
{
    uint64_t sum = 0;
    for (unsigned k = first; k < c->nkeys; k++)
        sum += elements_of(c, k);
    return sum;
}

static uint64_t
smallest_from(struct cmd *c, unsigned first)
{
    uint64_t least = UINT64_MAX;
    for (unsigned k = first; k < c->nkeys && least > 0; k++) {
        uint64_t n = elements_of(c, k);
        least = n < least ? n : least;
    }
    return first < c->nkeys ? least * (c->nkeys - first) : 0;
}

uint64_t
touches_keys(struct cmd *c)
{
    return sum_from(c, 0);
}

uint64_t
touches_sources(struct cmd *c)
{
    return sum_from(c, 1);
}

uint64_t
touches_smallest(struct cmd *c)
{
    return smallest_from(c, 0);
}

uint64_t
touches_smallest_source(struct cmd *c)
{
    return smallest_from(c, 1);
}

uint64_t
touches_copied(struct cmd *c)
{
    const struct shm_entry_sh *e = entry_of(c, 0);
    if (!e)
        return 0;
    uint64_t elements = elements_of(c, 0) / (shm_entry_is(e, SHM_TYPE_LIST) ? COPIED_AT_ONCE : 1);
    uint64_t by_size = type_value_memory(c->engine->region, e, SAMPLES) / TOUCHES_ELEMENT_BYTES;
    return elements > by_size ? elements : by_size;
}

uint64_t
touches_moved_to_db(struct cmd *c)
{
    return shm_account_any(c->engine->region, c->keys[0].shard) ? touches_copied(c) : 0;
}

uint64_t
touches_moved(struct cmd *c)
{
    return c->keys[0].shard == c->keys[1].shard ? 0 : touches_copied(c);
}

/* The number in argument i, whatever its sign; `missing` if there is none. */
static uint64_t
number(const struct cmd *c, int i, uint64_t missing)
{
    int64_t n;
    if (i >= c->argc || !decimal_read(c->argv[i].data, c->argv[i].len, &n))
        return missing;
    return n < 0 ? -(uint64_t)n : (uint64_t)n;
}

/* n, but no more than there_are tells. Only a large n is worth that look. */
static uint64_t
capped(struct cmd *c, uint64_t n, uint64_t (*there_are)(struct cmd *c))
{
    if (n < EXEC_LONG_ELEMENTS)
        return n;
    uint64_t all = there_are(c);
    return n < all ? n : all;
}

uint64_t
touches_count(struct cmd *c)
{
    uint64_t n = number(c, 2, 0), most = capped(c, n, touches_keys);
    bool repeats = most > 0 && *c->argv[2].data == '-'; /* the same ones may come again */
    return repeats ? n : most;
}

uint64_t
touches_scan(struct cmd *c)
{
    uint64_t n = 0;
    for (int i = 2; i + 1 < c->argc; i++)
        if (cmd_arg_is(c, i, "count"))
            n = number(c, i + 1, 0);
    return capped(c, n, c->nkeys > 0 ? touches_keys : touches_database);
}

/* What its keys hold whose time is not over. A blocking pop that counted the others would move to
 * an offload worker, find nothing, go back, and so on until the housekeeper has deleted them. */
static uint64_t
in_live_keys(struct cmd *c)
{
    uint64_t sum = 0;
    for (unsigned k = 0; k < c->nkeys; k++) {
        const struct shm_entry_sh *e = entry_of(c, k);
        if (e && (shm_entry_expiry(e) == -1 || cmd_now(c) <= shm_entry_expiry(e)))
            sum += elements_of(c, k);
    }
    return sum;
}

uint64_t
touches_popped(struct cmd *c)
{
    uint64_t n = cmd_arg_is(c, c->argc - 2, "count") ? number(c, c->argc - 1, 0) : 1;
    return capped(c, n, in_live_keys);
}

uint64_t
touches_samples(struct cmd *c)
{
    uint64_t n = cmd_arg_is(c, c->argc - 2, "samples") ? number(c, c->argc - 1, 1) : 1;
    return capped(c, n > 0 ? n : UINT64_MAX, touches_keys);
}

uint64_t
touches_later(struct cmd *c)
{
    (void)c;
    return 0;
}

uint64_t
touches_database(struct cmd *c)
{
    uint64_t n = 0;
    for (unsigned shard = 0; shard < c->engine->region->nshards; shard++)
        n += *(volatile uint64_t *)&shm_region_dbroot(c->engine->region, shard, c->db)->tree.count;
    return n;
}

uint64_t
touches_products(struct cmd *c)
{
    const struct shm_entry_sh *a = entry_of(c, 0), *b = entry_of(c, 1);
    bool strings = a && b && type_is_flat(a) && type_is_flat(b);
    return strings ? bytes_of(c, a) * bytes_of(c, b) / CELLS : 0;
}

int
stores_first(const struct cmd *c, uint64_t elements)
{
    (void)c;
    (void)elements;
    return 0;
}

int
stores_second(const struct cmd *c, uint64_t elements)
{
    (void)c;
    (void)elements;
    return 1;
}

int
stores_alone(const struct cmd *c, uint64_t elements)
{
    (void)elements;
    return c->nkeys == 1 ? 0 : -1;
}

int
stores_many(const struct cmd *c, uint64_t elements)
{
    struct cmd *same = (struct cmd *)c; /* elements_of only looks */
    return elements >= MANY && elements >= elements_of(same, 0) / 2 ? stores_alone(c, elements)
                                                                    : -1;
}

int
stores_popped(const struct cmd *c, uint64_t elements)
{
    return elements >= MANY ? stores_alone(c, elements) : -1;
}

int
stores_searched(const struct cmd *c, uint64_t elements)
{
    return elements >= TOUCHES_SEARCHED ? stores_alone(c, elements) : -1;
}

int
stores_sorted(const struct cmd *c, uint64_t elements)
{
    (void)elements;
    for (int i = 2; i < c->argc; i++)
        if (cmd_arg_is(c, i, "by") || cmd_arg_is(c, i, "get"))
            return -1;
    return c->nkeys == 2 ? 1 : -1;
}

int
stores_delivered(const struct cmd *c, uint64_t elements)
{
    for (uint32_t i = 1; i < c->keys[0].arg; i++)
        if (cmd_arg_is(c, (int)i, "claim"))
            return -1;
    return cmd_arg_is(c, c->argc - 1, ">") ? stores_alone(c, elements) : -1;
}
