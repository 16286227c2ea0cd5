/* type_vectors_graph.c - members come into the graph and leave it (contract: type_vectors.h).
 *
 * Links stay mutual. A full neighbour that gets a better one lets another go, and is let go by it; if it
 * will not have the new one, that leaves its list too.
 *
 * A new member's neighbours are found without a lock (type_vectors_plan). Whoever was removed meanwhile is
 * passed over: its number leads to nobody, or to another member, which is a neighbour like any.
 *
 * Process: workers, loaders. Locks: the shard's, but for plans. Crash: class T. Fails: tx->want.
 */
#include <math.h>
#include <stdlib.h>

#include "runtime/value/type_keep.h"
#include "types/vector/type_vectors_parts.h"

#define FULL_KEEPS(room) ((room)*3 / 4) /* links that a full member keeps at least */
#define COPIES(want) (((want) + 1) / 2) /* links to members with one and the same vector */
#define JOINED 64u   /* of those who have lost the same neighbour, each is compared with so many */
#define COMPARED 64u /* of those chosen so far: beyond usual lists, and no long one takes long */

/* ---- who is chosen --------------------------------------------------------------------------- */

static bool
make_chosen(struct type_vectors_search *f)
{
    if (!f->chosen)
        f->chosen = aligned_alloc(64, COMPARED * sizeof(struct type_vectors_sought));
    return f->chosen != NULL;
}

/* Of candidates in order those that are nearer to the member than to the first COMPARED chosen before, so that
 * links go into all directions; then the next best, up to `least`. Returns how many.
 *
 * Members with equal vectors must not link only to each other, or no search leaves them again. So
 * they get half of the list at most, and a copy of the member, which ties with every candidate,
 * rejects none. */
static uint32_t
choose(struct type_vectors_search *f, const struct type_vectors *s,
    const struct type_vectors_found *found, uint32_t n, uint32_t want, uint32_t least,
    uint32_t *out)
{
    struct type_vectors_sought *chosen = (struct type_vectors_sought *)(void *)f->chosen;
    type_vectors_dot_fn *dot = type_vectors_dot_bytes();
    uint32_t k = 0, rest = 0, copies = 0, others[TYPE_VECTORS_LINKS_MAX];
    for (uint32_t i = 0; i < n && k < want; i++) {
        struct view v;
        bool good = true;
        copies = i > 0 && type_vectors_are_copies(s, &found[i - 1], &found[i]) ? copies + 1 : 0;
        if (copies >= COPIES(want) || !view_number(s, found[i].number, &v))
            continue;
        for (uint32_t j = 0; j < k && j < COMPARED && good; j++)
            good = near_view(s, dot, &chosen[j], &v) <= found[i].near;
        if (good) {
            if (k < COMPARED)
                type_vectors_seek_view(s, &v, &chosen[k]);
            out[k++] = found[i].number;
        } else if (rest < TYPE_VECTORS_LINKS_MAX) {
            others[rest++] = found[i].number;
        }
    }
    for (uint32_t i = 0; i < rest && k < least; i++)
        out[k++] = others[i];
    return k;
}

bool
type_vectors_plan(struct type_vectors_plan *p, struct type_vectors_search *f,
    const struct type_vectors *s, const struct type_vectors_sought *q, uint32_t effort,
    struct rand *r)
{
    uint32_t m = s->words.m, room = m * (LEVELS_MAX + 1);
    uint32_t best = effort < m ? m : effort < SORTED_MAX ? effort : SORTED_MAX;
    if (room > p->room) {
        free(p->to);
        p->to = malloc(room * sizeof *p->to);
        p->room = p->to ? room : 0;
    }
    if (!p->to || !make_chosen(f))
        return false;
    memset(p->n, 0, sizeof p->n);
    for (p->level = 0; p->level < LEVELS_MAX && rand_below(r, m) == 0;)
        p->level++;
    for (uint32_t l = 0; l <= p->level && l <= s->words.levels; l++) {
        if (s->words.entry == TYPE_VECTORS_NOBODY)
            break;
        if (!type_vectors_search_level(f, s, q, best, l))
            return false;
        p->n[l] = choose(f, s, f->found, f->n, m, m, p->to + l * m);
    }
    return true;
}

/* ---- lists ----------------------------------------------------------------------------------- */

/* Leaves a running snapshot the member as it is; *v shows it afterwards. A snapshot takes a
 * member in one piece, so a large member gets a new entry and the snapshot the old one. */
static bool
before_change(struct type_vectors *s, uint32_t number, struct view *v)
{
    struct shm_tree t = type_vectors_tree(s);
    struct shm_entry_sh *e = (struct shm_entry_sh *)(uintptr_t)type_vectors_member(s, number);
    xassert(view_entry(s, e, v));
    uint64_t position = shm_table_entry_field_position(s->region, e);
    if (!v->blob)
        return type_keep_before_change(s->at->tx, &t, position, e);
    if (!shm_keep_needs(&t, position, e))
        return true;
    struct string_view text = type_vectors_attributes(s, e);
    if (!type_vectors_set_attributes(s, e, text.bytes, text.len))
        return false;
    xassert(view_number(s, number, v));
    return true;
}

/* Gives a member a list of n links, of which those from `from` on are others than before. Earlier
 * views of this member are no longer valid. */
static bool
put_links(struct type_vectors *s, uint32_t number, uint32_t level, const uint32_t *link,
    uint32_t from, uint32_t n)
{
    struct shm_tx *tx = s->at->tx;
    struct type_vectors_links_sh links;
    struct view v;
    if (!before_change(s, number, &v))
        return false;
    uint32_t at = links_at(&v, level, &links);
    char *to = (char *)(uintptr_t)v.at + at;
    xassert(at && n <= links.room);
    size_t bytes = n > from ? (n - from) * sizeof *link : 0,
           begin = sizeof links + from * sizeof *link;
    if (bytes && !shm_tx_note_value(tx, to + begin, bytes))
        return false;
    memcpy(to + begin, link + from, bytes);
    if (links.n == n)
        return true;
    links.n = (uint16_t)n;
    if (!shm_tx_note_value(tx, to, sizeof links))
        return false;
    memcpy(to, &links, sizeof links);
    return true;
}

static uint32_t
index_of(const uint32_t *link, uint32_t n, uint32_t number)
{
    uint32_t i = 0;
    while (i < n && link[i] != number)
        i++;
    return i;
}

/* The last one takes the place of the one that goes. */
static bool
unlink_from(struct type_vectors *s, uint32_t from, uint32_t number, uint32_t level)
{
    uint32_t link[TYPE_VECTORS_LINKS_MAX];
    struct view v;
    if (!view_number(s, from, &v))
        return true;
    uint32_t n = links_of(&v, level, link), i = index_of(link, n, number);
    if (i >= n)
        return true;
    link[i] = link[n - 1];
    return put_links(s, from, level, link, i < n - 1 ? i : n - 1, n - 1);
}

/* All of a full member's neighbours and a new one, the nearest first. */
static uint32_t
order_neighbours(const struct type_vectors *s, const struct type_vectors_sought *q,
    const uint32_t *link, uint32_t n, struct type_vectors_found *found)
{
    type_vectors_dot_fn *dot = type_vectors_dot_bytes();
    uint32_t k = 0;
    for (uint32_t i = 0; i < n; i++) {
        struct view v;
        if (!view_number(s, link[i], &v))
            continue;
        float near = near_view(s, dot, q, &v);
        uint32_t at = k++;
        for (; at > 0 && found[at - 1].near < near; at--)
            found[at] = found[at - 1];
        found[at] = (struct type_vectors_found){.near = near, .number = link[i] & INT32_MAX};
    }
    return k;
}

/* A full member takes the new one if that is a better neighbour than one of its own. */
static bool
link_full(struct type_vectors *s, struct type_vectors_search *f, const struct view *v,
    uint32_t level, uint32_t *link, uint32_t n, uint32_t number, bool *took)
{
    struct type_vectors_found found[TYPE_VECTORS_LINKS_MAX];
    uint32_t out[TYPE_VECTORS_LINKS_MAX], same = 0;
    struct type_vectors_sought q;
    type_vectors_seek_view(s, v, &q);
    link[n] = number;
    uint32_t all = order_neighbours(s, &q, link, n + 1, found);
    uint32_t k = choose(f, s, found, all, n, FULL_KEEPS(n), out);
    *took = index_of(out, k, number) < k;
    if (!*took)
        return true;
    while (same < n && same < k && out[same] == link[same])
        same++;
    if (!put_links(s, v->node.number, level, out, same, k))
        return false;
    for (uint32_t i = same; i < n; i++)
        if (index_of(out, k, link[i]) == k && !unlink_from(s, link[i], v->node.number, level))
            return false;
    return true;
}

static bool
link_back(struct type_vectors *s, struct type_vectors_search *f, uint32_t to, uint32_t number,
    uint32_t level, bool *took)
{
    uint32_t link[TYPE_VECTORS_LINKS_MAX + 1];
    struct type_vectors_links_sh links;
    struct view v;
    *took = false;
    if (to == number || !view_number(s, to, &v) || !links_at(&v, level, &links))
        return true;
    uint32_t n = links_of(&v, level, link);
    if (index_of(link, n, number) < n)
        return true;
    if (n == links.room)
        return link_full(s, f, &v, level, link, n, number, took);
    *took = true;
    link[n] = number;
    return put_links(s, to, level, link, n, n + 1);
}

static bool
link_to(struct type_vectors *s, uint32_t from, uint32_t to, uint32_t level)
{
    uint32_t link[TYPE_VECTORS_LINKS_MAX];
    struct type_vectors_links_sh links;
    struct view v;
    if (!view_number(s, from, &v) || !links_at(&v, level, &links) || links.n == links.room)
        return false;
    const uint32_t n = links_of(&v, level, link);
    link[n] = to;
    return index_of(link, n, to) == n && put_links(s, from, level, link, n, n + 1);
}

bool
type_vectors_link(struct type_vectors *s, uint32_t a, uint32_t b, uint32_t level)
{
    return a != b && link_to(s, a, b, level) && link_to(s, b, a, level);
}

/* ---- coming ---------------------------------------------------------------------------------- */

/* Writes empty lists for the levels up to *level, and returns their bytes. Levels for which a
 * member has no room are left out. */
static size_t
make_links(const struct type_vectors *s, uint32_t *level, char to[NODE_AND_LINKS_MAX])
{
    size_t n = 0;
    for (uint32_t l = 0; l <= *level; l++) {
        struct type_vectors_links_sh links = {.room = (uint16_t)(s->words.m * (l == 0 ? 2 : 1))};
        size_t bytes = LINKS_BYTES(links.room);
        if (sizeof(struct type_vectors_node_sh) + n + bytes > NODE_AND_LINKS_MAX) {
            xassert(l > 0);
            *level = l - 1;
            break;
        }
        memset(to + n, 0, bytes);
        memcpy(to + n, &links, sizeof links);
        n += bytes;
    }
    return n;
}

/* Hangs the member in, without links. */
static bool
insert(struct type_vectors *s, const char *name, size_t len, const struct type_vectors_sought *q,
    const char *attributes, size_t n, uint32_t *level, uint32_t *number)
{
    char links[NODE_AND_LINKS_MAX];
    struct shm_place place;
    struct shm_tree t = type_vectors_tree(s);
    size_t links_len = make_links(s, level, links);
    if (!type_vectors_new_number(s, number))
        return false;
    const struct member_parts parts = {
        .node = {.range = q->range, .norm = q->norm, .number = *number, .level = (uint8_t)*level},
        .code = q->code,
        .links = links,
        .links_len = links_len,
        .attributes = attributes,
        .attributes_len = n};
    shm_off off = type_vectors_new_member(s, name, len, &parts);
    return off && type_vectors_place(s, *number, off) &&
        shm_table_insert(
            s->at->tx, &t, shm_table_field_position(s->region, name, len), off, &place);
}

/* Those who will have it are its neighbours. */
static bool
link_level(struct type_vectors *s, struct type_vectors_search *f, uint32_t number, uint32_t level,
    const uint32_t *to, uint32_t n)
{
    uint32_t link[TYPE_VECTORS_LINKS_MAX], k = 0;
    for (uint32_t i = 0; i < n; i++) {
        bool took;
        if (!link_back(s, f, to[i], number, level, &took))
            return false;
        if (took)
            link[k++] = to[i];
    }
    return k == 0 || put_links(s, number, level, link, 0, k);
}

bool
type_vectors_add(struct type_vectors *s, struct type_vectors_search *f, const char *name,
    size_t len, const struct type_vectors_sought *q, const char *attributes, size_t n,
    const struct type_vectors_plan *p)
{
    uint32_t level = p->level, number;
    if (!make_chosen(f)) {
        s->at->tx->want = SHM_WANT_HEAP;
        return false;
    }
    if (!insert(s, name, len, q, attributes, n, &level, &number))
        return false;
    for (uint32_t l = 0; l <= level; l++)
        if (!link_level(s, f, number, l, p->to + l * s->words.m, p->n[l]))
            return false;
    if (s->words.entry == TYPE_VECTORS_NOBODY || level > s->words.levels) {
        s->words.entry = number;
        s->words.levels = (uint8_t)level;
    }
    s->words.attributes += n > 0;
    return type_vectors_store(s);
}

/* ---- going ----------------------------------------------------------------------------------- */

/* One who has lost a neighbour, and has room, gets the nearest of the next JOINED who have lost the same one and
 * have room. Behind the last of the list comes the first. */
static bool
join(struct type_vectors *s, const uint32_t *left, uint32_t n, uint32_t i, uint32_t level)
{
    uint32_t its[TYPE_VECTORS_LINKS_MAX], back[TYPE_VECTORS_LINKS_MAX], who = TYPE_VECTORS_NOBODY;
    struct type_vectors_links_sh links;
    struct type_vectors_sought q;
    struct view v, other;
    float best = -INFINITY;
    if (!view_number(s, left[i], &v) || !links_at(&v, level, &links) || links.n == links.room)
        return true;
    uint32_t k = links_of(&v, level, its);
    type_vectors_seek_view(s, &v, &q);
    for (uint32_t d = 1; d < n && d <= JOINED; d++) {
        uint32_t number = left[(i + d) % n];
        if (!view_number(s, number, &other) || !links_at(&other, level, &links) ||
            links.n == links.room)
            continue;
        float near = near_view(s, type_vectors_dot_bytes(), &q, &other);
        if (near > best && index_of(its, k, number) == k) {
            best = near;
            who = number;
        }
    }
    if (who == TYPE_VECTORS_NOBODY)
        return true;
    xassert(view_number(s, who, &other));
    uint32_t kb = links_of(&other, level, back);
    its[k] = who;
    back[kb] = left[i];
    return put_links(s, left[i], level, its, k, k + 1) &&
        put_links(s, who, level, back, kb, kb + 1);
}

/* Where searches begin once the old entry has gone: its neighbour of the highest level, else whoever is
 * found. */
static void
find_entry(struct type_vectors *s, const struct view *gone)
{
    uint32_t link[TYPE_VECTORS_LINKS_MAX], best = TYPE_VECTORS_NOBODY, level = 0;
    struct view v;
    for (uint32_t l = gone->node.level + 1u; l-- > 0 && best == TYPE_VECTORS_NOBODY;) {
        uint32_t n = links_of(gone, l, link);
        for (uint32_t i = 0; i < n; i++)
            if (view_number(s, link[i], &v) &&
                (best == TYPE_VECTORS_NOBODY || v.node.level > level)) {
                best = link[i];
                level = v.node.level;
            }
    }
    for (uint32_t i = 0; best == TYPE_VECTORS_NOBODY && i < s->words.used; i++)
        if (view_number(s, i, &v)) {
            best = i;
            level = v.node.level;
        }
    s->words.entry = best;
    s->words.levels = (uint8_t)level;
}

static bool
unlink_all(struct type_vectors *s, const struct view *v)
{
    uint32_t link[TYPE_VECTORS_LINKS_MAX];
    for (uint32_t l = 0; l <= v->node.level; l++) {
        uint32_t n = links_of(v, l, link);
        for (uint32_t i = 0; i < n; i++)
            if (!unlink_from(s, link[i], v->node.number, l))
                return false;
        for (uint32_t i = 0; i < n; i++)
            if (!join(s, link, n, i, l))
                return false;
    }
    return true;
}

bool
type_vectors_remove(struct type_vectors *s, const struct shm_entry_sh *e)
{
    struct shm_tx *tx = s->at->tx;
    struct shm_tree t = type_vectors_tree(s);
    struct shm_entry_sh *old = (struct shm_entry_sh *)(uintptr_t)e;
    uint64_t position = shm_table_entry_field_position(s->region, e);
    struct shm_place place;
    struct view v;
    xassert(view_entry(s, e, &v) && shm_table_find_entry(&t, position, e, &place));
    if (!type_vectors_free_number(s, v.node.number) ||
        !shm_table_remove(tx, &t, position, &place) || !unlink_all(s, &v))
        return false;
    if (s->words.entry == v.node.number)
        find_entry(s, &v);
    s->words.attributes -= v.len > v.attributes;
    return shm_keep_release(tx, &t, position, old) && type_vectors_store(s);
}
