/* stream_removal.c - removing entries with regard to groups (contract in stream_removal.h). */
#include "types/stream/stream_removal.h"

#include <stdlib.h>

#define BATCH 64 /* ids that are looked up before the stream changes */

void
stream_removal_begin(struct stream_removal *r, struct cmd *c, struct stream_key *key,
    enum stream_references references)
{
    *r = (struct stream_removal){.c = c, .key = key, .references = references};
    buf_init(&r->ids);
}

int
stream_acknowledge(struct stream_removal *r, const struct type_stream_group *g, struct rdb_id id)
{
    struct type_stream_pending p;
    struct string_view name;
    struct buf whole;
    char text[TYPE_STREAM_ID_TEXT];
    struct type_stream *s = &r->key->stream;
    if (!type_stream_pending_find(s, g->self, id, &p))
        return 0;
    if (!type_stream_pending_remove(s, g->self, &p))
        return -1;
    r->acked++;
    if (!shm_tx_logging(r->c->tx))
        return 1;
    buf_init(&whole);
    type_stream_name(s, g->self, &name);
    const char *bytes = type_string_whole(&name, &whole);
    if (bytes)
        cmd_effectf(r->c, "XACK %b %b %b", r->key->ref.name, r->key->ref.name_len, bytes, name.len,
            text, type_stream_id_write(id, text));
    else
        r->c->tx->want = SHM_WANT_HEAP;
    buf_destroy(&whole);
    return bytes ? 1 : -1;
}

/* ---- what groups hold ---- */

/* A group's: what it has pending, and what it has yet to read. */
struct hold {
    uint64_t group;
    struct rdb_id read; /* it has read up to here */
    struct rdb_id next; /* its first pending id that is not below the last one asked for */
    bool pending;       /* there is such a one */
};

/* Of group number i, asked for no id below `from`. */
static struct hold
hold_of(const struct type_stream *s, uint64_t i, struct rdb_id from)
{
    struct type_stream_group g;
    struct type_stream_pending p;
    type_stream_group_at(s, type_stream_groups(s).first + i, &g);
    struct hold h = {.group = g.self, .read = g.last};
    h.pending = type_stream_pending_from(s, g.self, 0, from, &p);
    h.next = h.pending ? p.id : TYPE_STREAM_ID_MAX;
    return h;
}

/* Has the group yet to read the entry, or to acknowledge it? Asked of ids in ascending order. */
static bool
holds(const struct type_stream *s, struct hold *h, struct rdb_id id)
{
    struct type_stream_pending p;
    if (h->pending && type_stream_id_compare(h->next, id) < 0) {
        h->pending = type_stream_pending_from(s, h->group, 0, id, &p);
        h->next = h->pending ? p.id : TYPE_STREAM_ID_MAX;
    }
    return type_stream_id_compare(id, h->read) > 0 ||
        (h->pending && type_stream_id_compare(h->next, id) == 0);
}

static bool
is_needed(const struct type_stream *s, struct rdb_id id)
{
    uint64_t groups = type_stream_groups(s).count;
    for (uint64_t i = 0; i < groups; i++) {
        struct hold h = hold_of(s, i, id);
        if (holds(s, &h, id))
            return true;
    }
    return false;
}

/* ---- one entry ---- */

static bool
acknowledge_everywhere(struct stream_removal *r, struct rdb_id id)
{
    struct type_stream_several groups = type_stream_groups(&r->key->stream);
    for (uint64_t i = 0; i < groups.count; i++) {
        struct type_stream_group g;
        type_stream_group_at(&r->key->stream, groups.first + i, &g);
        if (stream_acknowledge(r, &g, id) < 0)
            return false;
    }
    return true;
}

/* Removes one that no group needs. */
static enum stream_removed
remove_entry(struct stream_removal *r, struct rdb_id id)
{
    struct type_stream *s = &r->key->stream;
    if (r->references == STREAM_DELREF && !acknowledge_everywhere(r, id))
        return STREAM_REMOVAL_FAILED;
    if (!type_stream_has(s, id))
        return STREAM_NOT_THERE;
    if (type_stream_delete(s, id) < 0)
        return STREAM_REMOVAL_FAILED;
    r->gone++;
    if (shm_tx_logging(r->c->tx))
        buf_append(&r->ids, &id, sizeof id);
    if (!buf_failed(&r->ids))
        return STREAM_REMOVED;
    r->c->tx->want = SHM_WANT_HEAP;
    return STREAM_REMOVAL_FAILED;
}

enum stream_removed
stream_remove(struct stream_removal *r, struct rdb_id id)
{
    struct type_stream *s = &r->key->stream;
    bool needed = r->references == STREAM_ACKED && type_stream_has(s, id) && is_needed(s, id);
    return needed ? STREAM_NEEDED : remove_entry(r, id);
}

/* ---- trimming ---- */

/* One XDEL for all that have gone one by one. */
static void
log_deletes(struct stream_removal *r)
{
    size_t n = buf_pending(&r->ids) / sizeof(struct rdb_id);
    const struct rdb_id *id = (const struct rdb_id *)(const void *)buf_head(&r->ids);
    struct shm_effect_arg *argv = calloc(n + 2, sizeof *argv);
    char(*text)[TYPE_STREAM_ID_TEXT] = calloc(n, sizeof *text);
    if (argv && text) {
        argv[0] = (struct shm_effect_arg){"XDEL", 4};
        argv[1] = (struct shm_effect_arg){r->key->ref.name, r->key->ref.name_len};
        for (size_t i = 0; i < n; i++)
            argv[i + 2] = (struct shm_effect_arg){text[i], type_stream_id_write(id[i], text[i])};
        cmd_effect(r->c, (int)n + 2, argv);
    } else {
        r->c->tx->want = SHM_WANT_HEAP;
    }
    free(argv);
    free(text);
    buf_truncate(&r->ids, 0);
}

/* The first id that a group has pending or, if only what is acknowledged may go, has yet to read. */
static struct rdb_id
first_held(const struct stream_removal *r)
{
    const struct type_stream *s = &r->key->stream;
    uint64_t groups = type_stream_groups(s).count;
    struct rdb_id first = TYPE_STREAM_ID_MAX;
    for (uint64_t i = 0; i < groups; i++) {
        struct hold h = hold_of(s, i, s->facts.first);
        if (type_stream_id_compare(h.next, first) < 0)
            first = h.next;
        if (r->references == STREAM_ACKED && type_stream_id_next(&h.read) &&
            type_stream_id_compare(h.read, first) < 0)
            first = h.read;
    }
    return first;
}

/* Nodes in front of all that groups hold go whole, as without regard to groups: millions of entries
 * would take seconds one by one. False: tx->want. */
static bool
trim_nodes(struct stream_removal *r, const struct type_stream_trim *how)
{
    struct type_stream_trim whole = *how;
    if (how->limit && r->gone >= how->limit)
        return true;
    whole.limit = how->limit ? how->limit - r->gone : 0;
    whole.whole_nodes = whole.bounded = true;
    whole.bound = first_held(r);
    int64_t gone = type_stream_trim(&r->key->stream, &whole);
    if (gone <= 0)
        return gone == 0;
    r->gone += (uint64_t)gone;
    if (!shm_tx_logging(r->c->tx))
        return true;
    if (buf_pending(&r->ids) > 0) /* they went before */
        log_deletes(r);
    cmd_effectf(r->c, "XTRIM %b MAXLEN = %l", r->key->ref.name, r->key->ref.name_len,
        (int64_t)r->key->stream.facts.length);
    return true;
}

/* Up to BATCH ids behind this one; returns how many. */
static unsigned
next_ids(const struct stream_removal *r, struct rdb_id after, struct rdb_id id[BATCH])
{
    struct type_stream_walk w;
    unsigned n = 0;
    if (!type_stream_id_next(&after))
        return 0;
    type_stream_walk_begin(&w, &r->key->stream, after, TYPE_STREAM_ID_MAX, false);
    while (n < BATCH && type_stream_walk_next(&w))
        id[n++] = w.entry.id;
    if (w.failed)
        r->c->tx->want = SHM_WANT_HEAP;
    type_stream_walk_end(&w);
    return n;
}

/* ---- entry by entry ---- */

struct all_holds {
    uint64_t n;
    struct hold *hold;  /* owned */
    struct rdb_id read; /* up to here every group has read */
};

/* False: tx->want. To be freed in any case. */
static bool
open_holds(struct stream_removal *r, struct all_holds *all)
{
    const struct type_stream *s = &r->key->stream;
    *all = (struct all_holds){.n = type_stream_groups(s).count, .read = TYPE_STREAM_ID_MAX};
    if (r->references != STREAM_ACKED || all->n == 0)
        return true;
    all->hold = calloc(all->n, sizeof *all->hold);
    if (!all->hold) {
        r->c->tx->want = SHM_WANT_HEAP;
        return false;
    }
    for (uint64_t i = 0; i < all->n; i++) {
        all->hold[i] = hold_of(s, i, TYPE_STREAM_ID_MIN);
        if (type_stream_id_compare(all->hold[i].read, all->read) < 0)
            all->read = all->hold[i].read;
    }
    return true;
}

static bool
is_held(const struct type_stream *s, struct all_holds *all, struct rdb_id id)
{
    for (uint64_t i = 0; all->hold && i < all->n; i++)
        if (holds(s, &all->hold[i], id))
            return true;
    return false;
}

static bool
may_go(const struct stream_removal *r, const struct type_stream_trim *how, struct rdb_id id)
{
    if (how->limit && r->gone >= how->limit)
        return false;
    return how->by_id ? type_stream_id_compare(id, how->min_id) < 0
                      : r->key->stream.facts.length > how->max_length;
}

/* Entry by entry, from the first one that a group needs. */
static bool
trim_entries(struct stream_removal *r, const struct type_stream_trim *how, struct all_holds *all)
{
    struct rdb_id id[BATCH], after = TYPE_STREAM_ID_MIN;
    unsigned n, needed = 0;
    while ((needed > 0 || trim_nodes(r, how)) && (n = next_ids(r, after, id)) > 0 &&
        r->c->tx->want == SHM_WANT_NOTHING) {
        for (unsigned i = 0; i < n; i++) {
            if (!may_go(r, how, id[i]) || needed == STREAM_NEEDED_MOST ||
                type_stream_id_compare(id[i], all->read) > 0)
                return true;
            if (is_held(&r->key->stream, all, id[i]))
                needed++;
            else if (remove_entry(r, id[i]) == STREAM_REMOVAL_FAILED)
                return false;
        }
        after = id[n - 1];
    }
    return r->c->tx->want == SHM_WANT_NOTHING;
}

bool
stream_removal_trim(struct stream_removal *r, const struct type_stream_trim *how)
{
    struct all_holds all;
    bool ok = open_holds(r, &all) && trim_entries(r, how, &all);
    free(all.hold);
    return ok;
}

/* ---- the end ---- */

bool
stream_removal_end(struct stream_removal *r, const char *event)
{
    bool ok = r->c->tx->want == SHM_WANT_NOTHING;
    if (ok && buf_pending(&r->ids) > 0)
        log_deletes(r);
    buf_destroy(&r->ids);
    if (!ok || r->c->tx->want != SHM_WANT_NOTHING ||
        (r->gone > 0 && !type_stream_store(&r->key->stream)))
        return false;
    if (r->gone > 0)
        keyspace_changed(r->c, &r->key->ref, KEYSPACE_STREAM, event, r->gone);
    r->c->dirty += r->acked; /* without an event, as XACK */
    return true;
}
