/* ready.c - see ready.h. */
#include "runtime/watch/ready.h"

#include <stdlib.h>

#include "runtime/watch/wait.h"

#define SPREAD 0x9E3779B97F4A7C15u
#define FIRST_WAITS 4u

struct ready_entry {
    struct hash_table_node node;
    struct ready_key key;
    struct ready_entry *next, *next_ungrouped;
    const struct shm_observer_sh *grouped; /* the last observer that was grouped */
    size_t waits;                          /* the number of grouped waits */
    bool is_queued;
};

static uint64_t
ready_hash(uint64_t a, uint64_t b)
{
    const uint64_t mixed = (a + b * SPREAD) * SPREAD;
    return mixed ^ mixed >> 32;
}

/* ---- keys ---- */

static struct ready_entry *
find_or_add_key(struct ready *r, const struct ready_key *key)
{
    const uint64_t hash = ready_hash(key->position, key->db);
    struct ready_entry *entry;
    for (struct hash_table_node *n = hash_table_find(&r->keys, hash); n;
         n = hash_table_find_next(n)) {
        entry = HASH_TABLE_OWNER(n, struct ready_entry, node);
        if (entry->key.position == key->position && entry->key.db == key->db &&
            entry->key.wait == key->wait)
            return entry;
    }
    entry = malloc(sizeof *entry);
    if (!entry)
        return NULL;
    *entry = (struct ready_entry){.key = *key, .next_ungrouped = r->ungrouped};
    if (!hash_table_add(&r->keys, &entry->node, hash)) {
        free(entry);
        return NULL;
    }
    r->ungrouped = entry;
    r->grouped_ns = INT64_MIN;
    return entry;
}

bool
ready_add(struct ready *r, const struct ready_key *key)
{
    struct ready_entry *entry = find_or_add_key(r, key);
    if (!entry)
        return false;
    if (entry->is_queued || entry == r->current)
        return true;
    entry->is_queued = true;
    entry->next = NULL;
    *(r->first ? &r->last->next : &r->first) = entry;
    r->last = entry;
    return true;
}

const struct ready_key *
ready_next(struct ready *r)
{
    r->current = r->first;
    if (!r->current)
        return NULL;
    r->first = r->current->next;
    r->current->is_queued = false;
    return &r->current->key;
}

/* ---- clients ---- */

static struct ready_client *
find_client(const struct ready *r, const struct shm_observer_sh *o)
{
    struct hash_table_node *n = hash_table_find(&r->clients, ready_hash(o->id, o->slot));
    for (; n; n = hash_table_find_next(n)) {
        struct ready_client *client = HASH_TABLE_OWNER(n, struct ready_client, node);
        const struct shm_observer_sh *p = client->wait[0];
        if (p->id == o->id && p->slot == o->slot && p->generation == o->generation)
            return client;
    }
    return NULL;
}

static bool
append_wait(struct ready_client *client, const struct shm_observer_sh *o)
{
    if (client->waits == client->room) {
        const size_t room = client->room ? 2 * client->room : FIRST_WAITS;
        const struct shm_observer_sh **more = reallocarray(client->wait, room, sizeof(void *));
        if (!more)
            return false;
        client->wait = more;
        client->room = room;
    }
    client->wait[client->waits++] = o;
    client->is_sorted = client->has_run = false;
    return true;
}

static void
free_client(struct ready_client *client)
{
    if (client)
        free(client->wait);
    free(client);
}

static bool
add_wait(struct ready *r, const struct shm_observer_sh *o)
{
    struct ready_client *client = find_client(r, o);
    if (client)
        return append_wait(client, o);
    client = calloc(1, sizeof *client);
    if (client && append_wait(client, o) &&
        hash_table_add(&r->clients, &client->node, ready_hash(o->id, o->slot)))
        return true;
    free_client(client);
    return false;
}

/* Doubles the number of the key's grouped waits. *next_ns: when the first living one of the others
 * began; INT64_MAX: there is none. */
static bool
group_key(
    struct ready *r, const struct shm_region *region, struct ready_entry *entry, int64_t *next_ns)
{
    const struct ready_key *k = &entry->key;
    const struct shm_observer_sh *o;
    const size_t most = 2 * entry->waits + FIRST_WAITS;
    *next_ns = INT64_MAX;
    for (; (o = shm_observe_next(region, k->shard, k->db, k->position, entry->grouped));
         entry->grouped = o) {
        if (o->kind != SHM_OBSERVER_WAITS || (k->wait && o->id != k->wait))
            continue;
        if (entry->waits >= most && shm_observe_lives(region, o)) {
            *next_ns = wait_start_ns(region, o);
            break;
        }
        if (!add_wait(r, o))
            return false;
        entry->waits++;
    }
    return true;
}

static bool
group_more(struct ready *r, const struct shm_region *region)
{
    int64_t next_ns;
    r->grouped_ns = INT64_MAX;
    for (struct ready_entry **link = &r->ungrouped; *link;) {
        if (!group_key(r, region, *link, &next_ns))
            return false;
        if (next_ns < r->grouped_ns)
            r->grouped_ns = next_ns;
        if (next_ns == INT64_MAX)
            *link = (*link)->next_ungrouped;
        else
            link = &(*link)->next_ungrouped;
    }
    return true;
}

static int
by_place_in_command(const void *a, const void *b)
{
    const struct shm_observer_sh *const *p = a, *const *q = b;
    return (int)wait_named((*p)->state) - (int)wait_named((*q)->state);
}

struct ready_client *
ready_client_of(struct ready *r, const struct shm_region *region, const struct shm_observer_sh *o)
{
    const int64_t start_ns = wait_start_ns(region, o);
    while (r->ungrouped && (start_ns >= r->grouped_ns || !find_client(r, o)))
        if (!group_more(r, region))
            return NULL;
    struct ready_client *client = find_client(r, o);
    xassert(client);
    if (!client->is_sorted)
        qsort(client->wait, client->waits, sizeof(void *), by_place_in_command);
    client->is_sorted = true;
    return client;
}

void
ready_close(struct ready *r)
{
    struct hash_table_node *n;
    while ((n = hash_table_take(&r->keys)))
        free(HASH_TABLE_OWNER(n, struct ready_entry, node));
    while ((n = hash_table_take(&r->clients)))
        free_client(HASH_TABLE_OWNER(n, struct ready_client, node));
    hash_table_close(&r->keys);
    hash_table_close(&r->clients);
    *r = (struct ready){0};
}
