/* stored_map.c - see stored_map.h. */
#include "sentinel/node/stored_map.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sentinel/names.h"
#include "sentinel/need.h"

/* ---- as a whole ------------------------------------------------------------------------------ */

void
stored_map_clear(struct stored_map *r)
{
    free(r->nodes);
    free(r->marks);
    free(r->leftovers);
    free(r->unsaved);
    names_clear(&r->groups);
    names_clear(&r->forgotten);
    *r = (struct stored_map){0};
}

static void *
copied(const void *from, size_t n)
{
    void *to = n ? need(n) : NULL;
    if (n)
        memcpy(to, from, n);
    return to;
}

static char **
copied_names(char *const *from)
{
    char **to = NULL;
    for (; from && *from; from++)
        names_add(&to, *from);
    return to;
}

void
stored_map_copy(struct stored_map *to, const struct stored_map *from)
{
    struct stored_map next = *from;
    next.nodes = copied(from->nodes, from->count * sizeof *from->nodes);
    next.marks = copied(from->marks, from->marked * sizeof *from->marks);
    next.leftovers = copied(from->leftovers, from->left * sizeof *from->leftovers);
    next.unsaved = copied(from->unsaved, from->unsaved_count * sizeof *from->unsaved);
    next.groups = copied_names(from->groups);
    next.forgotten = copied_names(from->forgotten);
    stored_map_clear(to);
    *to = next;
}

bool
stored_map_is_same(const struct stored_map *a, const struct stored_map *b)
{
    json_t *x = stored_map_json(a), *y = stored_map_json(b);
    bool same = json_equal(x, y);
    json_decref(x);
    json_decref(y);
    return same;
}

/* ---- nodes ----------------------------------------------------------------------------------- */

struct stored_node *
stored_map_find(const struct stored_map *r, const char *id)
{
    for (unsigned i = 0; i < r->count; i++)
        if (strcmp(r->nodes[i].id, id) == 0)
            return &r->nodes[i];
    return NULL;
}

void
stored_map_put(struct stored_map *r, const struct stored_node *n)
{
    struct stored_node *place = stored_map_find(r, n->id);
    if (!place) {
        r->nodes = need_more(r->nodes, (r->count + 1) * sizeof *r->nodes);
        place = &r->nodes[r->count++];
    }
    *place = *n;
}

unsigned
stored_map_shard_size(const struct stored_map *r, const char *group)
{
    unsigned n = 0;
    for (unsigned i = 0; i < r->count; i++)
        n += strcmp(r->nodes[i].group, group) == 0;
    return n;
}

void
stored_map_remove(struct stored_map *r, const char *id)
{
    char group[SENTINEL_ID + 1];
    struct stored_node *n = stored_map_find(r, id);
    if (!n)
        return;
    memcpy(group, n->group, sizeof group);
    size_t after = (size_t)(r->nodes + r->count - n - 1);
    memmove(n, n + 1, after * sizeof *n);
    r->count--;
    if (stored_map_shard_size(r, group) > 0)
        return;
    stored_map_unmark(r, -1, group);
    for (int slot = 0; slot < STORED_MAP_SLOTS; slot++) {
        if (stored_map_is_owner(r, slot, group))
            stored_map_assign(r, slot, NULL);
        stored_map_drop_leftover(r, group, (unsigned)slot);
    }
}

void
stored_map_move(struct stored_map *r, const char *id, const char *group)
{
    struct stored_node n = *stored_map_find(r, id);
    snprintf(n.group, sizeof n.group, "%s", group);
    n.former_ip[0] = '\0';
    stored_map_remove(r, id); /* this also removes a shard that becomes empty */
    stored_map_put(r, &n);
    stored_map_claim_address(r, &n);
}

void
stored_map_claim_address(struct stored_map *r, const struct stored_node *by)
{
    for (struct stored_node *n = r->nodes; n < r->nodes + r->count; n++) {
        bool has_port = !n->ip[0] || (n->port == by->port && n->tls_port == by->tls_port);
        if (has_port && strcmp(n->group, by->group) == 0 && strcmp(n->former_ip, by->ip) == 0)
            n->former_ip[0] = '\0';
    }
}

void
stored_map_forget(struct stored_map *r, const char *id)
{
    names_drop(&r->forgotten, id);
    names_add(&r->forgotten, id);
    while (names_count(r->forgotten) > STORED_MAP_FORGOTTEN_MAX)
        names_drop(&r->forgotten, r->forgotten[0]);
}

/* ---- slots ----------------------------------------------------------------------------------- */

/* The shard's index in r->groups plus 1; 0: it is not there. */
static unsigned
group_index(const struct stored_map *r, const char *group)
{
    for (unsigned i = 0; r->groups && r->groups[i]; i++)
        if (strcmp(r->groups[i], group) == 0)
            return i + 1;
    return 0;
}

/* The same, but adds a shard that is missing. */
static unsigned
ensure_group_index(struct stored_map *r, const char *group)
{
    unsigned place = group_index(r, group);
    if (place)
        return place;
    names_add(&r->groups, group);
    return names_count(r->groups);
}

const char *
stored_map_owner(const struct stored_map *r, int slot)
{
    return r->owner[slot] ? r->groups[r->owner[slot] - 1] : NULL;
}

bool
stored_map_is_owner(const struct stored_map *r, int slot, const char *group)
{
    const char *owner = stored_map_owner(r, slot);
    return owner && strcmp(owner, group) == 0;
}

void
stored_map_slots(const struct stored_map *r, const char *group, struct slot_set *slots)
{
    unsigned place = group_index(r, group);
    *slots = (struct slot_set){{0}};
    for (unsigned slot = 0; slot < STORED_MAP_SLOTS && place; slot++)
        if (r->owner[slot] == place)
            slot_set_add(slots, slot);
}

unsigned
stored_map_count_slots(const struct stored_map *r, const char *group)
{
    struct slot_set slots;
    stored_map_slots(r, group, &slots);
    return slot_set_count(&slots);
}

bool
stored_map_has_slots(const struct stored_map *r)
{
    for (unsigned slot = 0; slot < STORED_MAP_SLOTS; slot++)
        if (r->owner[slot])
            return true;
    return false;
}

static struct stored_map_unsaved *
find_unsaved(const struct stored_map *r, unsigned slot)
{
    for (unsigned i = 0; i < r->unsaved_count; i++)
        if (slot_set_has(&r->unsaved[i].slots, slot))
            return &r->unsaved[i];
    return NULL;
}

static void
drop_unsaved(struct stored_map *r, unsigned slot)
{
    struct stored_map_unsaved *move = find_unsaved(r, slot);
    if (!move)
        return;
    slot_set_remove(&move->slots, slot);
    if (slot_set_next(&move->slots, -1) < 0)
        *move = r->unsaved[--r->unsaved_count];
}

/* The slot's owner has lost its keys, so no former owner may delete its copy. */
static void
spare_copies(struct stored_map *r, unsigned slot)
{
    for (unsigned left = r->left; left-- > 0;)
        stored_map_drop_leftover(r, r->leftovers[left].group, slot);
}

void
stored_map_assign(struct stored_map *r, int slot, const char *group)
{
    if (!group && stored_map_is_unsaved(r, (unsigned)slot))
        spare_copies(r, (unsigned)slot);
    drop_unsaved(r, (unsigned)slot);
    r->owner[slot] = group ? (uint16_t)ensure_group_index(r, group) : 0;
    stored_map_unmark(r, slot, NULL);
    if (group)
        stored_map_drop_leftover(r, group, (unsigned)slot);
}

const struct stored_map_mark *
stored_map_find_mark(const struct stored_map *r, int slot, const char *group)
{
    for (unsigned i = 0; i < r->marked; i++)
        if (r->marks[i].slot == slot && strcmp(r->marks[i].group, group) == 0)
            return &r->marks[i];
    return NULL;
}

const char *
stored_map_migrates_to(const struct stored_map *r, int slot)
{
    const char *owner = stored_map_owner(r, slot);
    const struct stored_map_mark *m = owner ? stored_map_find_mark(r, slot, owner) : NULL;
    return m && !m->imports ? m->other : NULL;
}

void
stored_map_mark(struct stored_map *r, int slot, const char *group, const char *other, bool imports)
{
    struct stored_map_mark *m = (struct stored_map_mark *)stored_map_find_mark(r, slot, group);
    if (!m) {
        r->marks = need_more(r->marks, (r->marked + 1) * sizeof *r->marks);
        m = &r->marks[r->marked++];
    }
    *m = (struct stored_map_mark){.slot = slot, .imports = imports};
    snprintf(m->group, sizeof m->group, "%s", group);
    snprintf(m->other, sizeof m->other, "%s", other);
}

void
stored_map_open_slot(struct stored_map *r, int slot, const char *to)
{
    const char *owner = stored_map_owner(r, slot);
    stored_map_unmark(r, slot, owner);
    if (strcmp(to, owner) == 0)
        return;
    stored_map_mark(r, slot, owner, to, false);
    if (!stored_map_has_leftover(r, to, slot))
        stored_map_mark(r, slot, to, owner, true);
}

void
stored_map_unmark(struct stored_map *r, int slot, const char *group)
{
    unsigned left = 0;
    for (unsigned i = 0; i < r->marked; i++) {
        const struct stored_map_mark *m = &r->marks[i];
        bool ends = !group || strcmp(m->group, group) == 0 ||
            (!m->imports && strcmp(m->other, group) == 0);
        if ((slot >= 0 && m->slot != slot) || !ends)
            r->marks[left++] = *m;
    }
    r->marked = left;
}

static struct stored_map_leftover *
find_leftover(const struct stored_map *r, const char *group)
{
    for (unsigned i = 0; i < r->left; i++)
        if (strcmp(r->leftovers[i].group, group) == 0)
            return &r->leftovers[i];
    return NULL;
}

const struct slot_set *
stored_map_leftovers(const struct stored_map *r, const char *group)
{
    const struct stored_map_leftover *l = find_leftover(r, group);
    return l ? &l->slots : NULL;
}

bool
stored_map_has_leftover(const struct stored_map *r, const char *group, int slot)
{
    const struct slot_set *slots = stored_map_leftovers(r, group);
    return slots && slot_set_has(slots, (unsigned)slot);
}

void
stored_map_add_leftover(struct stored_map *r, const char *group, unsigned slot)
{
    struct stored_map_leftover *l = find_leftover(r, group);
    if (!l) {
        r->leftovers = need_more(r->leftovers, (r->left + 1) * sizeof *l);
        l = &r->leftovers[r->left++];
        memset(l, 0, sizeof *l);
        snprintf(l->group, sizeof l->group, "%s", group);
    }
    slot_set_add(&l->slots, slot);
}

void
stored_map_drop_leftover(struct stored_map *r, const char *group, unsigned slot)
{
    struct stored_map_leftover *l = find_leftover(r, group);
    if (!l || !slot_set_has(&l->slots, slot))
        return;
    slot_set_remove(&l->slots, slot);
    if (slot_set_count(&l->slots) == 0)
        *l = r->leftovers[--r->left];
}

void
stored_map_add_unsaved(struct stored_map *r, const struct stored_map_unsaved *move)
{
    if (slot_set_next(&move->slots, -1) < 0)
        return;
    r->unsaved = need_more(r->unsaved, (r->unsaved_count + 1) * sizeof *move);
    r->unsaved[r->unsaved_count++] = *move;
}

bool
stored_map_is_unsaved(const struct stored_map *r, unsigned slot)
{
    return find_unsaved(r, slot) != NULL;
}

void
stored_map_end_unsaved(struct stored_map *r, const char *id, bool is_lost)
{
    for (unsigned i = 0; i < r->unsaved_count; i++) {
        struct stored_map_unsaved *move = &r->unsaved[i];
        if (strcmp(move->id, id) != 0)
            continue;
        for (int slot = -1; is_lost && (slot = slot_set_next(&move->slots, slot)) >= 0;)
            spare_copies(r, (unsigned)slot);
        *move = r->unsaved[--r->unsaved_count];
        return;
    }
}

void
stored_map_write_slots(const struct stored_map *r, const char *group, struct buf *to)
{
    struct slot_set slots;
    stored_map_slots(r, group, &slots);
    buf_append_str(to, slot_set_next(&slots, -1) >= 0 ? " " : "");
    slot_set_write(&slots, to);
}

bool
stored_map_read_range(const char *word, int *first, int *last)
{
    char *end, *more;
    if (*word < '0' || *word > '9')
        return false;
    long a = strtol(word, &end, 10), b = a;
    if (*end == '-' && end[1] >= '0' && end[1] <= '9') {
        b = strtol(end + 1, &more, 10);
        end = more;
    }
    *first = (int)a;
    *last = (int)b;
    return *end == '\0' && a >= 0 && a <= b && b < STORED_MAP_SLOTS;
}

/* ---- JSON ------------------------------------------------------------------------------------ */

static json_t *
text_of(const struct slot_set *slots)
{
    struct buf b;
    buf_init(&b);
    slot_set_write(slots, &b);
    json_t *text = needed(json_stringn(buf_head(&b), buf_pending(&b)));
    buf_destroy(&b);
    return text;
}

static json_t *
slots_of(const struct stored_map *r)
{
    json_t *all = needed(json_object());
    for (char **g = r->groups; g && *g; g++) {
        struct slot_set slots;
        stored_map_slots(r, *g, &slots);
        if (slot_set_next(&slots, -1) >= 0)
            json_object_set_new(all, *g, text_of(&slots));
    }
    return all;
}

static json_t *
leftovers_of(const struct stored_map *r)
{
    json_t *all = needed(json_object());
    for (unsigned i = 0; i < r->left; i++)
        json_object_set_new(all, r->leftovers[i].group, text_of(&r->leftovers[i].slots));
    return all;
}

/* NULL: there is no such move. */
static json_t *
unsaved_of(const struct stored_map *r)
{
    json_t *all = r->unsaved_count ? needed(json_object()) : NULL;
    for (unsigned i = 0; i < r->unsaved_count; i++) {
        const struct stored_map_unsaved *move = &r->unsaved[i];
        json_object_set_new(all, move->id,
            needed(
                json_pack("{s:s, s:o}", "receipt", move->receipt, "slots", text_of(&move->slots))));
    }
    return all;
}

json_t *
stored_map_json(const struct stored_map *r)
{
    json_t *nodes = needed(json_object()), *marks = needed(json_object());
    for (unsigned i = 0; i < r->count; i++) {
        const struct stored_node *n = &r->nodes[i];
        json_object_set_new(nodes, n->id,
            needed(json_pack("{s:s, s:s, s:s, s:i, s:i, s:i, s:b, s:b, s:s*}", "group", n->group,
                "ip", n->ip, "host", n->host, "port", n->port, "tls", n->tls_port, "bus", n->bus,
                "no-failover", n->no_failover, "copies", n->copies, "former-ip",
                n->former_ip[0] ? n->former_ip : NULL)));
    }
    for (unsigned i = 0; i < r->marked; i++) {
        const struct stored_map_mark *m = &r->marks[i];
        char key[SENTINEL_ID + 16];
        snprintf(key, sizeof key, "%d %s", m->slot, m->group);
        json_object_set_new(
            marks, key, needed(json_pack("{s:b, s:s}", "imports", m->imports, "other", m->other)));
    }
    return needed(json_pack("{s:o, s:o, s:o, s:o, s:o, s:I, s:o*}", "nodes", nodes, "slots",
        slots_of(r), "marks", marks, "leftovers", leftovers_of(r), "forgotten",
        names_json(r->forgotten), "strikes", (json_int_t)r->fence, "unsaved", unsaved_of(r)));
}

static bool
take_node(struct stored_map *r, const char *id, const json_t *value)
{
    struct stored_node n = {0};
    const char *group, *ip, *host;
    if (!is_sentinel_id(id) || r->count == STORED_MAP_NODES_MAX ||
        json_unpack((json_t *)value, "{s:s, s:s, s:s, s:i, s:i, s:i}", "group", &group, "ip", &ip,
            "host", &host, "port", &n.port, "tls", &n.tls_port, "bus", &n.bus) != 0 ||
        !is_sentinel_id(group))
        return false;
    snprintf(n.id, sizeof n.id, "%s", id);
    snprintf(n.group, sizeof n.group, "%s", group);
    snprintf(n.ip, sizeof n.ip, "%s", ip);
    snprintf(n.host, sizeof n.host, "%s", host);
    snprintf(n.former_ip, sizeof n.former_ip, "%s",
        json_string_value(json_object_get(value, "former-ip")) ?: "");
    n.no_failover = json_is_true(json_object_get(value, "no-failover"));
    n.copies = json_is_true(json_object_get(value, "copies"));
    stored_map_put(r, &n);
    return true;
}

/* Assigns the slots to the shard, or with `left` records them as its leftovers. */
static bool
take_slots(struct stored_map *r, const char *group, const json_t *text, bool left)
{
    struct slot_set slots;
    if (!is_sentinel_id(group) || !json_is_string(text) ||
        !slot_set_read(&slots, json_string_value(text), json_string_length(text)))
        return false;
    unsigned place = left ? 0 : ensure_group_index(r, group);
    for (int slot = -1; (slot = slot_set_next(&slots, slot)) >= 0;)
        if (left)
            stored_map_add_leftover(r, group, (unsigned)slot);
        else
            r->owner[slot] = (uint16_t)place;
    return true;
}

static bool
take_mark(struct stored_map *r, const char *key, const json_t *value)
{
    char group[SENTINEL_ID + 1];
    const char *other = json_string_value(json_object_get(value, "other"));
    int slot;
    if (sscanf(key, "%d %40s", &slot, group) != 2 || slot < 0 || slot >= STORED_MAP_SLOTS ||
        !is_sentinel_id(group) || !is_sentinel_id(other))
        return false;
    stored_map_mark(r, slot, group, other, json_is_true(json_object_get(value, "imports")));
    return true;
}

static bool
take_unsaved(struct stored_map *r, const char *id, json_t *value)
{
    struct stored_map_unsaved move = {0};
    const char *receipt, *slots;
    if (json_unpack(value, "{s:s, s:s}", "receipt", &receipt, "slots", &slots) != 0 ||
        !is_sentinel_id(id) || strlen(receipt) >= sizeof move.receipt ||
        !slot_set_read(&move.slots, slots, strlen(slots)))
        return false;
    snprintf(move.id, sizeof move.id, "%s", id);
    snprintf(move.receipt, sizeof move.receipt, "%s", receipt);
    stored_map_add_unsaved(r, &move);
    return true;
}

bool
stored_map_parse(struct stored_map *r, const json_t *value, int64_t revision)
{
    struct stored_map next = {
        .revision = revision, .fence = json_integer_value(json_object_get(value, "strikes"))};
    const char *key;
    json_t *v;
    size_t i;
    bool good = json_is_object(json_object_get(value, "nodes"));
    json_object_foreach(json_object_get(value, "nodes"), key, v)
        good = good && take_node(&next, key, v);
    json_object_foreach(json_object_get(value, "slots"), key, v)
        good = good && take_slots(&next, key, v, false);
    json_object_foreach(json_object_get(value, "marks"), key, v)
        good = good && take_mark(&next, key, v);
    json_object_foreach(json_object_get(value, "leftovers"), key, v)
        good = good && take_slots(&next, key, v, true);
    json_object_foreach(json_object_get(value, "unsaved"), key, v)
        good = good && take_unsaved(&next, key, v);
    json_array_foreach(
        json_object_get(value, "forgotten"), i, v) if (is_sentinel_id(json_string_value(v)))
        names_add(&next.forgotten, json_string_value(v));
    if (!good) {
        stored_map_clear(&next);
        return false;
    }
    stored_map_clear(r);
    *r = next;
    return true;
}
