/* cached.c - the table of keys that clients have read (see cached.h).
 *
 * As in Redis, a client that has gone or no longer tracks is noticed only when the key changes. So
 * it costs nothing to stop tracking.
 */
#include "runtime/watch/cached.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/exec/exec_keys.h"
#include "runtime/server/part.h"
#include "runtime/watch/interest.h"

struct cached_late {
    struct cached_late *next;
    uint64_t client, after; /* the number of a change */
};

void
cached_count(struct engine *e)
{
    struct control_slot_sh *own = &e->control->slot[e->slot];
    atomic_store_explicit(&own->tracked_keys, e->cached->keys.count, memory_order_relaxed);
    atomic_store_explicit(&own->tracked_items, e->cached->items, memory_order_relaxed);
}

/* ---- keys ---------------------------------------------------------------------------------- */

static uint64_t
hash_of(const struct engine *e, const char *key, size_t len)
{
    return shm_table_field_position(e->region, key, len);
}

struct cached_key *
cached_find(const struct engine *e, const char *key, size_t len)
{
    struct hash_table_node *n = hash_table_find(&e->cached->keys, hash_of(e, key, len));
    for (; n; n = hash_table_find_next(n)) {
        struct cached_key *k = HASH_TABLE_OWNER(n, struct cached_key, node);
        if (k->len == len && memcmp(k->key, key, len) == 0)
            return k;
    }
    return NULL;
}

static struct cached_key *
add_cached_key(struct engine *e, const char *key, size_t len)
{
    struct cached_key *k = calloc(1, sizeof *k + len);
    if (!k)
        return NULL;
    k->len = len;
    memcpy(k->key, key, len);
    if (!hash_table_add(&e->cached->keys, &k->node, hash_of(e, key, len))) {
        free(k);
        return NULL;
    }
    interest_count(e, e->cached->known, k->key, k->len, true);
    return k;
}

/* The key must not be in a table any more. */
static void
free_key(struct engine *e, struct cached_key *k)
{
    struct cached_late *l;
    interest_count(e, e->cached->known, k->key, k->len, false);
    while ((l = k->late)) {
        k->late = l->next;
        free(l);
    }
    free(k->id);
    free(k);
}

/* ---- clients of a key ------------------------------------------------------------------------ */

/* Makes room for one more id. False: no private memory. */
static bool
make_room(struct cached_key *k)
{
    if (k->n + k->nlate < k->room)
        return true;
    uint32_t room = k->room ? 2 * k->room : 1;
    uint64_t *more = realloc(k->id, room * sizeof *more);
    if (!more)
        return false;
    k->id = more;
    k->room = room;
    return true;
}

/* How many ids are below this one. */
static uint32_t
place_of(const struct cached_key *k, uint64_t id)
{
    uint32_t from = 0, to = k->n;
    while (from < to) {
        uint32_t middle = from + (to - from) / 2;
        if (k->id[middle] < id)
            from = middle + 1;
        else
            to = middle;
    }
    return from;
}

/* There is room for it. */
static void
add_id(struct engine *e, struct cached_key *k, uint64_t id)
{
    uint32_t at = place_of(k, id);
    if (at < k->n && k->id[at] == id)
        return;
    memmove(k->id + at + 1, k->id + at, (k->n - at) * sizeof *k->id);
    k->id[at] = id;
    k->n++;
    e->cached->items++;
}

/* There is room for it among the ids. False: no private memory. */
static bool
add_late(struct engine *e, struct cached_key *k, uint64_t client)
{
    uint64_t after = e->cached->changes;
    if (k->late && k->late->client == client && k->late->after == after)
        return true;
    struct cached_late *l = malloc(sizeof *l);
    if (!l)
        return false;
    *l = (struct cached_late){.next = k->late, .client = client, .after = after};
    k->late = l;
    k->nlate++;
    e->cached->items++;
    return true;
}

void
cached_settle(struct engine *e, struct cached_key *k, uint64_t change)
{
    struct cached_late **at = &k->late, *l;
    while (*at && (*at)->after >= change)
        at = &(*at)->next;
    while ((l = *at)) {
        *at = l->next;
        k->nlate--;
        e->cached->items--;
        add_id(e, k, l->client);
        free(l);
    }
}

/* ---- noting ---------------------------------------------------------------------------------- */

/* Does this command of the session count? EVAL does not, but the commands that its script calls
 * do. */
static bool
is_noted(const struct cmd *c)
{
    uint64_t flags = c->session->flags;
    if (!(c->row->flags & CMD_READONLY) || (c->row->flags & (CMD_PUBSUB | CMD_NOSCRIPT)) ||
        (flags & SESSION_BCAST))
        return false;
    return flags & SESSION_OPTIN ? (flags & SESSION_CACHING) != 0
                                 : !(flags & SESSION_OPTOUT) || !(flags & SESSION_CACHING);
}

/* False: no private memory. */
static bool
note_key(struct engine *e, const struct resp_arg *key, uint64_t client)
{
    const struct cached *t = e->cached;
    struct cached_key *k = cached_find(e, key->data, key->len);
    if (!k)
        k = add_cached_key(e, key->data, key->len);
    if (!k)
        return false;
    cached_settle(e, k, t->heard + 1);
    if (!make_room(k))
        return false;
    if (t->changes > t->heard)
        return add_late(e, k, client);
    add_id(e, k, client);
    return true;
}

/* Notes that the session reads c's keys. */
static void
note_keys(const struct cmd *c, struct session *s)
{
    for (unsigned i = 0; i < c->nkeys; i++)
        if (!note_key(c->engine, &c->argv[c->keys[i].arg], s->id))
            s->flags |= SESSION_CLOSE_NOW;
}

void
cached_note(struct cmd *c)
{
    if (!is_noted(c))
        return;
    note_keys(c, c->session);
    cached_count(c->engine);
}

void
cached_note_declared(struct cmd *c, const struct cmd *script)
{
    struct cmd keys = *script;
    if (!is_noted(c))
        return;
    if (exec_find_keys(&keys, 0))
        note_keys(&keys, c->session);
    else
        c->session->flags |= SESSION_CLOSE_NOW;
}

void
cached_end_command(struct cmd *c)
{
    bool is_client = strncmp(c->row->name, "client|", 7) == 0;
    if (!c->session->multi && !is_client)
        c->session->flags &= ~(uint64_t)SESSION_CACHING;
}

/* ---- forgetting ------------------------------------------------------------------------------ */

void
cached_forget_clients(struct engine *e, struct cached_key *k, uint32_t kept)
{
    xassert(kept <= k->n);
    e->cached->items -= k->n - kept;
    k->n = kept;
    if (k->late || kept > 0)
        return;
    hash_table_remove(&e->cached->keys, &k->node);
    free_key(e, k);
}

void
cached_free_forgotten(struct engine *e, size_t most)
{
    struct hash_table *h = &e->cached->forgotten;
    struct hash_table_node *n;
    while (most-- > 0 && (n = hash_table_take(h)))
        free_key(e, HASH_TABLE_OWNER(n, struct cached_key, node));
    if (h->count == 0)
        hash_table_close(h);
}

void
cached_forget_all(struct engine *e)
{
    struct cached *t = e->cached;
    cached_free_forgotten(e, SIZE_MAX);
    t->forgotten = t->keys;
    t->keys = (struct hash_table){0};
    t->items = 0;
}

/* ---- the process ----------------------------------------------------------------------------- */

bool
cached_open(struct engine *e)
{
    if (e->cached)
        return true;
    struct cached *t = interest_open(e) ? calloc(1, sizeof *t) : NULL;
    if (t)
        t->known = calloc(INTEREST_ROWS, sizeof *t->known);
    if (t && t->known) {
        e->cached = t;
        return true;
    }
    free(t);
    return false;
}

static void
close_cached(struct engine *e)
{
    if (!e->cached)
        return;
    cached_forget_all(e);
    cached_free_forgotten(e, SIZE_MAX);
    free(e->cached->known);
    free(e->cached);
    e->cached = NULL;
}

const struct part part_cached = {.name = "cached", .close = close_cached};
