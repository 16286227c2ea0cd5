/* acl_store.c - reads and writes the records of users (see acl_store.h). */
#include "runtime/acl/acl_store.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/xassert.h"
#include "lib/acl/acl_commands.h"
#include "lib/acl/acl_rules.h"
#include "runtime/acl/acl_start.h"
#include "lib/acl/acl_text.h"
#include "runtime/config/redis_version.h"
#include "runtime/pubsub/channels.h"
#include "runtime/server/control.h"
#include "runtime/value/type_field.h"
#include "shm/tx/shm_recover.h"

static const struct part_carryover carryover[] = {
    {CARRYOVER_USERS, 0, offsetof(struct acl_sh, swept)}, {0}};

const struct part part_acl = {.name = "acl",
    .shared = sizeof(struct acl_sh),
    .carryover = carryover};

void
acl_store_begin(struct control_sh *c, bool upgraded, unsigned edits)
{
    struct acl_sh *a = acl_shared(c);
    const uint64_t changes = upgraded ? a->changes : 0;
    /* a program that failed may have noted the new requirepass, and not applied it */
    edits |= a->edits & ACL_EDITED_PASSWORD;
    memset(a, 0, sizeof *a);
    a->changes = changes;
    a->edits = changes > 0 ? edits : 0;
    acl_commands_count(); /* makes the table, which all children inherit */
}

unsigned
acl_store_edits(const struct control_sh *c)
{
    return (unsigned)*(const volatile uint64_t *)&acl_shared(c)->edits;
}

#define TREE (CHANNELS_KINDS + 1) /* after the channels' and the scripts' */
_Static_assert(TREE < SHM_COMMON_TREES, "the common shard has a tree for users");
_Static_assert(TREE == SHM_RECOVER_USERS_TREE, "a start keeps that tree");

/* In front of the rules. */
struct record_head {
    uint64_t id, unused, changed; /* the second word keeps the layout of 0.8.0 */
};

static struct shm_tree
users_tree(const struct engine *e)
{
    return shm_tree_of_common(e->region, TREE);
}

acl_text_fn *
acl_store_style(const struct engine *e)
{
    return redis_is(e, REDIS_7_2) ? acl_text_commands_given : acl_text_commands_summary;
}

uint64_t
acl_store_changes(const struct engine *e)
{
    return *(const volatile uint64_t *)&acl_shared(e->control)->changes;
}

static bool
find_record(const struct engine *e, const char *name, size_t len, struct shm_place *place)
{
    struct shm_tree t = users_tree(e);
    return shm_table_find(&t, shm_table_field_position(e->region, name, len), name, len, place);
}

/* ---- reading --------------------------------------------------------------------------------- */

/* Adds the record's bytes. */
static void
copy_value(const struct engine *e, const struct shm_entry_sh *entry, struct buf *to)
{
    struct string_view v;
    type_string_view(&v, e->region, entry);
    if (!buf_reserve(to, v.len))
        return;
    type_string_copy(&v, 0, to->data + to->len, v.len);
    to->len += v.len;
}

/* acl_text.c wrote the rules, so they can fail only for lack of memory, or for a name that a later
 * version of the server knew. Such a rule may forbid something, so its user is switched off. */
struct acl_user *
acl_store_make_user(const char *name, size_t len, const char *rules, size_t rules_len)
{
    struct acl_user *u = acl_user_new(name, len, false);
    if (!u)
        return NULL;
    enum acl_wrong wrong = acl_rules_apply_text(u, rules, rules_len);
    if (wrong == ACL_WRONG_NAME)
        acl_rules_apply(u, "reset", strlen("reset"), false);
    if (wrong == ACL_WRONG_MEMORY)
        u->failed = true;
    if (!u->failed)
        return u;
    acl_user_free(u);
    return NULL;
}

static struct acl_user *
user_from_record(const char *name, size_t len, const struct buf *record)
{
    struct record_head head;
    struct acl_user *u = acl_store_make_user(
        name, len, record->data + sizeof head, record->len - sizeof head);
    if (!u)
        return NULL;
    memcpy(&head, record->data, sizeof head);
    u->id = head.id;
    u->changed = head.changed;
    return u;
}

enum acl_found
acl_store_read(struct engine *e, const char *name, size_t len, struct acl_user **u, uint64_t *seen)
{
    struct shm_place place;
    struct buf record;
    buf_init(&record);
    *u = NULL;
    channels_lock(e);
    bool found = find_record(e, name, len, &place);
    if (found)
        copy_value(e, place.entry, &record);
    *seen = acl_shared(e->control)->changes;
    channels_unlock(e);
    if (found && !buf_failed(&record))
        *u = user_from_record(name, len, &record);
    if (*u)
        (*u)->seen = *seen;
    buf_destroy(&record);
    return !found ? ACL_ABSENT : *u ? ACL_FOUND : ACL_NO_MEMORY;
}

/* ---- listing ---- */

struct gathering {
    const struct engine *e;
    struct acl_lines *l;
    size_t room;
};

/* It stores offsets instead of pointers, because the buffer may still move. */
static void
gather_line(void *arg, uint64_t position, struct shm_place *p)
{
    struct gathering *g = arg;
    struct string_view name;
    struct buf *b = &g->l->bytes;
    (void)position;
    if (g->l->n == g->room || buf_failed(b))
        return;
    struct acl_line *line = &g->l->line[g->l->n++];
    type_string_view_key(&name, g->e->region, p->entry);
    line->name = (const char *)b->len;
    line->name_len = name.len;
    if (buf_reserve(b, name.len)) {
        type_string_copy(&name, 0, b->data + b->len, name.len);
        b->len += name.len;
    }
    size_t begin = b->len + sizeof(struct record_head);
    copy_value(g->e, p->entry, b);
    line->rules = (const char *)begin;
    line->rules_len = b->len - begin;
}

static int
by_name(const void *a, const void *b)
{
    const struct acl_line *x = a, *y = b;
    size_t n = x->name_len < y->name_len ? x->name_len : y->name_len;
    int order = n ? memcmp(x->name, y->name, n) : 0;
    return order ? order : (x->name_len > y->name_len) - (x->name_len < y->name_len);
}

static void
gather_stored(struct engine *e, struct acl_lines *l)
{
    struct shm_tree t = users_tree(e);
    struct gathering g = {e, l, t.sh->count};
    uint64_t cursor = 0;
    l->line = calloc(g.room + 1, sizeof *l->line);
    while (l->line && shm_table_scan(&t, &cursor, gather_line, &g))
        shm_region_progress(e->region);
}

/* Lists the configuration's users. */
static void
gather_start_users(const struct engine *e, struct acl_lines *l)
{
    l->line = calloc(acl_start_count(), sizeof *l->line);
    for (; l->line && l->n < acl_start_count(); l->n++) {
        const struct acl_user *u = acl_start_at((unsigned)l->n);
        struct acl_line *line = &l->line[l->n];
        *line = (struct acl_line){.name = (const char *)l->bytes.len, .name_len = u->name_len};
        buf_append(&l->bytes, u->name, u->name_len);
        line->rules = (const char *)l->bytes.len;
        acl_text_user(&l->bytes, u, acl_store_style(e));
        line->rules_len = l->bytes.len - (size_t)line->rules;
    }
}

bool
acl_store_list(struct engine *e, struct acl_lines *l)
{
    *l = (struct acl_lines){0};
    buf_init(&l->bytes);
    channels_lock(e);
    l->changes = acl_shared(e->control)->changes;
    l->version = acl_shared(e->control)->version;
    if (l->changes > 0)
        gather_stored(e, l);
    else
        gather_start_users(e, l);
    channels_unlock(e);
    if (!l->line || buf_failed(&l->bytes)) {
        acl_lines_close(l);
        return false;
    }
    for (size_t i = 0; i < l->n; i++) {
        l->line[i].name = l->bytes.data + (uintptr_t)l->line[i].name;
        l->line[i].rules = l->bytes.data + (uintptr_t)l->line[i].rules;
    }
    qsort(l->line, l->n, sizeof *l->line, by_name);
    return true;
}

void
acl_lines_close(struct acl_lines *l)
{
    free(l->line);
    buf_destroy(&l->bytes);
    *l = (struct acl_lines){0};
}

/* ---- changing -------------------------------------------------------------------------------- */

/* The stored user, or NULL. False: tx->want. */
static bool
read_stored(struct engine *e, const char *name, size_t len, struct acl_user **u)
{
    uint64_t seen;
    if (acl_store_read(e, name, len, u, &seen) != ACL_NO_MEMORY)
        return true;
    e->tx.want = SHM_WANT_HEAP;
    return false;
}

/* The default user gets the passwords of the start, and keeps its other rules. */
static bool
apply_edited_password(struct engine *e)
{
    const struct acl_user *start = acl_start_find(ACL_DEFAULT, strlen(ACL_DEFAULT));
    const char *rule = start->flags & ACL_USER_NOPASS ? "nopass" : "resetpass";
    struct acl_user *u;
    if (!read_stored(e, ACL_DEFAULT, strlen(ACL_DEFAULT), &u))
        return false;
    xassert(u); /* this user cannot be removed */
    acl_rules_apply(u, rule, strlen(rule), false);
    for (unsigned i = 0; i < start->passwords.n; i++)
        u->failed |= !acl_items_add(
            &u->passwords, 0, start->passwords.at[i]->text, ACL_HASH_DIGITS);
    bool ok = acl_store_put(e, u);
    acl_user_free(u);
    return ok;
}

/* The user becomes what the configuration says. It keeps its id, so its clients stay. */
static bool
apply_edited_user(struct engine *e, const struct acl_item *name)
{
    const struct acl_user *start = acl_start_find(name->text, name->len);
    struct acl_user *stored;
    bool removed;
    if (!start)
        return acl_store_remove(e, name->text, name->len, &removed);
    if (!read_stored(e, name->text, name->len, &stored))
        return false;
    struct acl_user edited = *start; /* borrows the rules */
    edited.id = stored ? stored->id : acl_store_changes(e);
    acl_user_free(stored);
    return acl_store_put(e, &edited);
}

static bool
apply_edits(struct engine *e)
{
    uint64_t *edits = &acl_shared(e->control)->edits;
    const struct acl_items *names = acl_start_edited();
    bool ok = !(*edits & ACL_EDITED_PASSWORD) || apply_edited_password(e);
    for (unsigned i = 0; ok && i < names->n; i++) {
        ok = apply_edited_user(e, names->at[i]);
        shm_region_progress(e->region);
    }
    return ok && shm_tx_set64(&e->tx, edits, 0);
}

/* The first change since the start stores the configuration's users. They replace those that a kept
 * region has from the server's previous run. */
bool
acl_store_enter(struct engine *e)
{
    uint64_t *changes = &acl_shared(e->control)->changes;
    if (!channels_enter(e))
        return false;
    bool first = *changes == 0,
         ok = shm_tx_set64(&e->tx, changes, *changes + 1) &&
        shm_tx_set64(&e->tx, &acl_shared(e->control)->version, 0);
    if (first && ok)
        ok = acl_store_clear(e);
    for (unsigned i = 0; first && ok && i < acl_start_count(); i++)
        ok = acl_store_put(e, acl_start_at(i));
    return ok && (acl_store_edits(e->control) == 0 || apply_edits(e));
}

bool
acl_store_remove(struct engine *e, const char *name, size_t len, bool *removed)
{
    struct shm_tree t = users_tree(e);
    struct shm_place place;
    *removed = find_record(e, name, len, &place);
    if (!*removed)
        return true;
    struct shm_entry_sh *old = place.entry;
    return shm_table_remove(&e->tx, &t, shm_table_field_position(e->region, name, len), &place) &&
        shm_entry_free(&e->tx, t.shard, old);
}

bool
acl_store_put(struct engine *e, const struct acl_user *u)
{
    struct shm_tree t = users_tree(e);
    struct shm_place place;
    struct string_plan plan;
    struct buf record;
    bool removed;
    struct record_head head = {u->id, 0, acl_shared(e->control)->changes};
    buf_init(&record);
    buf_append(&record, &head, sizeof head);
    acl_text_user(&record, u, acl_store_style(e));
    bool ok = !buf_failed(&record) && !u->failed;
    if (!ok)
        e->tx.want = SHM_WANT_HEAP;
    if (ok && acl_store_remove(e, u->name, u->name_len, &removed)) {
        type_string_plan_raw(&plan, record.data, record.len, u->name_len);
        shm_off entry = type_field_new(&e->tx, t.shard, u->name, u->name_len, &plan);
        ok = entry &&
            shm_table_insert(&e->tx, &t, shm_table_field_position(e->region, u->name, u->name_len),
                entry, &place);
    }
    buf_destroy(&record);
    return ok && e->tx.want == SHM_WANT_NOTHING;
}

bool
acl_store_clear(struct engine *e)
{
    struct shm_tree t = users_tree(e);
    uint64_t root = t.sh->root;
    return !root ||
        (shm_tx_set64(&e->tx, &t.sh->root, 0) && shm_tx_set64(&e->tx, &t.sh->count, 0) &&
            shm_reclaim_push(&e->tx, t.shard, shm_table_off(root)));
}
