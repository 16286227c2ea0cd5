/* expire_fields.c - see expire_fields.h.
 *
 * Process: workers, housekeeper. Crash: the transaction's.
 */
#include "runtime/memory/expire_fields.h"

#include <stdlib.h>

#include "runtime/exec/change_events.h"
#include "runtime/exec/field_events.h"
#include "runtime/server/moving.h"
#include "shm/index/shm_timed.h"

/* How a removal is logged and published. */
static const struct removal_words {
    const char *command, *event, *detail;
    enum keyspace_class class;
} hash_words = {"HDEL", "hexpired", "fields", KEYSPACE_HASH},
  set_words = {"SREM", "sexpired", "members", KEYSPACE_SET};

/* The names of removed fields, one after the other, until they are logged. */
struct removed_fields {
    const struct removal_words *words;
    struct buf names;
    struct buf lengths; /* size_t each */
};

static void
note_removed(void *arg, const struct string_view *field)
{
    struct removed_fields *g = arg;
    buf_append(&g->lengths, &field->len, sizeof field->len);
    if (!buf_reserve(&g->names, field->len))
        return;
    type_string_copy(field, 0, g->names.data + g->names.len, field->len);
    g->names.len += field->len;
}

static size_t
count_of(const struct removed_fields *g)
{
    return g->lengths.len / sizeof(size_t);
}

/* HDEL key field ..., or SREM. False: no private memory. */
static bool
log_removed(struct cmd *c, const struct key_ref *ref, const struct removed_fields *g)
{
    size_t n = count_of(g);
    struct shm_effect_arg *args = malloc((n + 2) * sizeof *args);
    const char *name = g->names.data;
    if (!args || buf_failed(&g->names) || buf_failed(&g->lengths)) {
        free(args);
        c->tx->want = SHM_WANT_HEAP;
        return false;
    }
    args[0] = (struct shm_effect_arg){g->words->command, strlen(g->words->command)};
    args[1] = (struct shm_effect_arg){ref->name, ref->name_len};
    for (size_t i = 0; i < n; i++) {
        memcpy(&args[i + 2].len, g->lengths.data + i * sizeof(size_t), sizeof(size_t));
        args[i + 2].data = name;
        name += args[i + 2].len;
    }
    shm_tx_effect(c->tx, ref->db, (int)n + 2, args);
    free(args);
    return true;
}

/* The names as a list of field_events.h, which the caller frees. */
static struct buf
list_removed(const struct removed_fields *g)
{
    struct buf fields = {0};
    for (size_t i = 0, at = 0, len; i < count_of(g); i++, at += len) {
        memcpy(&len, g->lengths.data + i * sizeof len, sizeof len);
        field_events_add(&fields, len ? g->names.data + at : "", len);
    }
    return fields;
}

static void
publish_removed(struct cmd *c, const struct key_ref *ref, const struct removed_fields *g)
{
    struct buf fields = list_removed(g);
    field_events_publish(c, ref, g->words->event, &fields);
}

/* Change streams get the names in the field `fields` or `members`. */
static void
stream_removed(struct cmd *c, const struct key_ref *ref, const struct removed_fields *g)
{
    struct buf fields = list_removed(g), detail = {.failed = buf_failed(&fields)};
    struct string_view word;
    type_string_view_bytes(&word, "", 0);
    change_events_add_word(&detail, g->words->detail, &word);
    type_string_view_bytes(&word, fields.data, fields.len);
    change_events_add_word(&detail, "", &word);
    change_events_note(c, ref, g->words->class | KEYSPACE_EXPIRED, g->words->event, &detail);
    buf_destroy(&detail);
    buf_destroy(&fields);
}

/* Deletes a hash that has become empty, and reports the change. False: tx->want. */
static bool
report_removed(
    struct cmd *c, struct key_ref *ref, struct type_at *h, const struct removed_fields *g)
{
    bool emptied = type_hash_length(h) == 0;
    if (emptied && !keyspace_delete(c, ref))
        return false;
    keyspace_changed(c, ref, g->words->class, NULL, 0);
    if (c->tx->want == SHM_WANT_NOTHING) /* an index may lack the memory to note the change */
        c->engine->exec.expired_fields += count_of(g);
    keyspace_event(
        c, ref, (enum keyspace_class)(g->words->class | KEYSPACE_EXPIRED), g->words->event);
    if (field_events_are_on(c, g->words->class))
        publish_removed(c, ref, g);
    if (change_events_are_on(c->engine))
        stream_removed(c, ref, g);
    if (emptied) {
        h->entry = NULL;
        keyspace_event(c, ref, KEYSPACE_GENERIC, "del");
    }
    return true;
}

/* Logs and reports the removal, unless it has failed. Frees the names in any case. */
static bool
finish_removal(struct cmd *c, struct key_ref *ref, struct type_at *h, struct removed_fields *g)
{
    g->words = h->type == SHM_TYPE_SET ? &set_words : &hash_words;
    bool ok = c->tx->want == SHM_WANT_NOTHING &&
        (count_of(g) == 0 || (log_removed(c, ref, g) && report_removed(c, ref, h, g)));
    buf_destroy(&g->names);
    buf_destroy(&g->lengths);
    return ok;
}

bool
expire_fields_step(struct cmd *c, struct key_ref *ref, struct type_hash_sweep *s, bool *more)
{
    struct type_at h;
    struct removed_fields g = {0};
    struct type_hash_sweep before = *s;
    keyspace_value(c, ref, shm_entry_type(ref->place.entry), &h);
    bool swept = type_hash_sweep(&h, s, cmd_now(c), note_removed, &g, more);
    bool ok = finish_removal(c, ref, &h, &g) && swept;
    *more &= h.entry != NULL;
    if (!ok)
        *s = before;
    return ok;
}

static void
expire_source(struct cmd *c, unsigned k)
{
    struct key_ref ref;
    struct type_at set;
    struct type_hash_sweep sweep = {.in_command = true};
    if (!c->tx->active || c->engine->exec.follows || c->tx->want != SHM_WANT_NOTHING ||
        !keyspace_peek(c, k, &ref) || !shm_entry_is(ref.place.entry, SHM_TYPE_SET))
        return;
    keyspace_value(c, &ref, SHM_TYPE_SET, &set);
    bool more = type_hash_hides(&set) && keyspace_write(c, k, &ref);
    while (more && expire_fields_step(c, &ref, &sweep, &more))
        cmd_progress(c);
}

void
expire_fields_of_sources(struct cmd *c, unsigned target)
{
    for (unsigned k = 0; k < c->nkeys; k++)
        if (k != target && shm_timed_sets(c->engine->region, c->keys[k].shard, c->db) > 0)
            expire_source(c, k);
}

/* Removes the field if it is there and has expired. False: tx->want. */
static bool
remove_expired(struct type_at *h, const char *name, size_t len, struct removed_fields *g)
{
    struct string_view field;
    int64_t now_ms = h->now_ms;
    h->now_ms = 0; /* shows expired fields too */
    int64_t expiry_ms = type_hash_expiry(h, name, len);
    h->now_ms = now_ms;
    if (expiry_ms < 0 || expiry_ms >= now_ms)
        return true;
    type_string_view_bytes(&field, name, len);
    note_removed(g, &field);
    return type_hash_delete(h, name, len) == 1;
}

bool
expire_fields_named_slowly(
    struct cmd *c, struct key_ref *ref, struct type_at *h, int first, int step, int n)
{
    struct removed_fields g = {0};
    bool ok = true;
    for (int i = first; n > 0 && ok; n--, i += step)
        ok = remove_expired(h, cmd_arg(c, i), cmd_arg_len(c, i), &g);
    return finish_removal(c, ref, h, &g) && ok;
}

bool
expire_field_read(
    struct cmd *c, struct key_ref *ref, struct type_at *h, const char *name, size_t len)
{
    struct removed_fields g = {0};
    bool stores = c->tx->active && !c->reads_only && !c->engine->exec.follows &&
        !moving_is_on(c->engine->control);
    if (!stores || !type_hash_hides(h))
        return true;
    if (!keyspace_find(c, ref->db, ref->name, ref->name_len, true, ref)) /* to change it */
        return false;
    keyspace_value(c, ref, SHM_TYPE_HASH, h);
    bool ok = remove_expired(h, name, len, &g);
    return finish_removal(c, ref, h, &g) && ok;
}

void
expire_fields_log_kept(struct cmd *c, const struct key_ref *ref, const struct type_at *hash,
    const struct resp_arg *field)
{
    if (!type_hash_is_timed(hash->entry))
        return;
    int64_t when_ms = type_hash_expiry(hash, field->data, field->len);
    if (when_ms >= 0)
        cmd_effectf(c, "HPEXPIREAT %b %l FIELDS 1 %b", ref->name, ref->name_len, when_ms,
            field->data, field->len);
}
