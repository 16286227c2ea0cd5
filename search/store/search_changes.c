/* search_changes.c - see search_changes.h. */
#include "search/store/search_changes.h"

#include "lib/base/clock.h"
#include "runtime/server/wait_event.h"
#include "shm/tx/shm_gate.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_span.h"

/* A write's stamp is the monotonic clock with this bit. A walk's stamp comes from the position
 * and is lower, so a key that is both walked and written keeps the place of its write. */
#define STAMP_WRITTEN (1ull << 62)
#define WALK_STEP_KEYS 512u /* looked at in one step */

uint64_t
search_changes_total(const struct shm_region *r, const struct shm_search_index_sh *sh)
{
    uint64_t total = 0;
    for (unsigned shard = 0; shard < r->nshards; shard++)
        total += search_changes_count(shm_search_list(r, sh, shard));
    return total;
}

uint64_t
search_changes_stamp(void)
{
    return (uint64_t)clock_ns() | STAMP_WRITTEN;
}

static uint64_t
this_transaction(const struct shm_tx *tx)
{
    return tx->journal->transactions * SHM_SLOTS_MAX + tx->slot;
}

static bool
append_record(struct shm_tx *tx, struct shm_search_list_sh *list, unsigned shard,
    struct shm_search_record_sh record, const char *key)
{
    struct shm_search_list_sh grown = *list;
    struct shm_blob_sh *records = &grown.records;
    if (records->len + sizeof record + record.key_len > SHM_BLOB_MAX) {
        tx->want = SHM_WANT_LIMIT;
        tx->too_long = true;
        return false;
    }
    grown.noted++;
    grown.writer = this_transaction(tx);
    return shm_blob_write(tx, shard, records, records->len, (const char *)&record, sizeof record) &&
        (record.key_len == 0 ||
            shm_blob_write(tx, shard, records, records->len, key, record.key_len)) &&
        shm_tx_write(tx, list, &grown, offsetof(struct shm_search_list_sh, start));
}

/* ---- writes ---- */

/* While files are loaded, an index from them needs no records: its walk finds all keys. */
static bool
awaits_walk(const struct shm_region *r, const struct shm_search_index_sh *sh)
{
    return !shm_gate_is_open(r) && sh->walking && sh->walk_position == 0 && sh->generation == 0;
}

/* Back pressure. It never holds up a deletion, or a transaction that has passed it once. */
static bool
must_wait(const struct cmd *c, const struct shm_search_list_sh *list)
{
    return search_changes_count(list) >= SEARCH_LIST_FULL && (c->row->flags & CMD_DENYOOM) &&
        list->writer != this_transaction(c->tx) && !c->tx->final &&
        shm_gate_is_open(c->engine->region);
}

/* Records leave room for the journals of deletions: for a long one, all the headroom. */
static bool
has_room_for_record(const struct shm_tx *tx, const struct key_ref *key, bool leaves)
{
    const bool is_long = leaves && tx->undo_end > SHM_UNDO_FIXED;
    const uint64_t spans = shm_headroom_floor(
        tx->region, is_long ? SHM_RANK_CLIENT : SHM_RANK_INDEX);
    return shm_span_has_more_than(tx->region, spans + key->name_len / SHM_SPAN_BYTES);
}

/* `leaves`: the key loses its value. A new value gets a call of its own. */
static bool
note_in_index(struct cmd *c, struct search_index *index, const struct key_ref *key, bool leaves)
{
    struct engine *e = c->engine;
    struct shm_search_list_sh *list = shm_search_list(e->region, index->sh, key->shard);
    if (awaits_walk(e->region, index->sh))
        return true;
    const bool waits = must_wait(c, list);
    index->noted += waits ? SEARCH_NOTED_DUE : 1;
    e->search->owes |= index->noted >= SEARCH_NOTED_DUE;
    if (waits) { /* as for a full mailbox: it runs again when the list's reader has made room */
        c->tx->want = search_is_starved(e) ? SHM_WANT_LIMIT : SHM_WANT_MAIL;
        e->exec.wait = c->tx->want == SHM_WANT_MAIL ? WAIT_INDEXER : WAIT_NONE;
        return false;
    }
    const bool urgent = c->tx->urgent;
    const bool is_scarce = (leaves || urgent) && !has_room_for_record(c->tx, key, leaves);
    if (leaves && is_scarce)
        return shm_tx_set64(c->tx, &list->noted, list->noted + 1) &&
            shm_tx_set64(c->tx, &list->writer, this_transaction(c->tx)) &&
            shm_tx_set64(c->tx, &list->unrecorded, list->unrecorded + 1);
    const struct shm_search_record_sh record = {
        key->position, search_changes_stamp(), key->name_len};
    /* Any other change needs its record: it may bring a key into the index, and no sweep finds
     * that. So it gets no more of the reserve, and may fail like a write that needs memory. */
    c->tx->urgent = urgent && !is_scarce;
    const bool ok = append_record(c->tx, list, key->shard, record, key->name);
    c->tx->urgent = urgent;
    return ok;
}

static const struct shm_entry_sh *
find_entry(const struct engine *e, const struct key_ref *key)
{
    const struct shm_tree tree = shm_tree_of_db(e->region, key->shard, key->db);
    struct shm_place at;
    return shm_table_find(&tree, key->position, key->name, key->name_len, &at) ? at.entry : NULL;
}

bool
search_changes_note(struct cmd *c, const struct key_ref *key, const struct shm_entry_sh *leaving)
{
    struct engine *e = c->engine;
    const struct shm_entry_sh *entry = leaving;
    const struct shm_search_sh *root = shm_at(e->region, e->region->shards[key->shard].search);
    /* Each write on a server with an index comes here, so the usual case makes no call. */
    if ((!e->search || e->search->version != root->version) &&
        !search_catalog_refresh(e, key->shard))
        return false;
    for (size_t i = 0; i < e->search->count; i++) {
        struct search_index *index = e->search->indexes[i];
        if (index->db != key->db ||
            !ft_schema_covers(index->schema, (struct ft_text){key->name, key->name_len}))
            continue;
        if (!entry && !(entry = find_entry(e, key)))
            return true; /* it was noted when its value left */
        if (shm_entry_is(entry, search_index_type(index)) &&
            !note_in_index(c, index, key, leaving != NULL))
            return false;
    }
    return true;
}

/* ---- readers ---- */

bool
search_changes_read(const struct shm_region *r, const struct shm_search_list_sh *list, uint64_t *at,
    struct shm_search_record_sh *record, struct ft_text *key, struct ft_work *w)
{
    shm_blob_read(r, &list->records, *at, (char *)record, sizeof *record);
    char *bytes = ft_alloc_raw(w, record->key_len + 1, 1);
    if (!bytes)
        return false;
    shm_blob_read(r, &list->records, *at + sizeof *record, bytes, record->key_len);
    *key = (struct ft_text){bytes, record->key_len};
    *at += sizeof *record + record->key_len;
    return true;
}

bool
search_changes_may_have(
    const struct shm_region *r, const struct shm_search_list_sh *list, uint64_t position)
{
    struct shm_search_record_sh record;
    if (search_changes_count(list) >= SEARCH_LIST_FULL)
        return true;
    for (uint64_t at = list->start; at < list->records.len; at += sizeof record + record.key_len) {
        shm_blob_read(r, &list->records, at, (char *)&record, sizeof record);
        if (record.position == position)
            return true;
    }
    return false;
}

/* Copies the bytes from `start` on into a new blob. */
static bool
copy_rest(struct shm_tx *tx, unsigned shard, const struct shm_blob_sh *from, uint64_t start,
    struct shm_blob_sh *to)
{
    *to = (struct shm_blob_sh){0};
    while (start + to->len < from->len) {
        size_t n;
        const char *bytes = shm_blob_at(tx->region, from, start + to->len, &n);
        if (!shm_blob_write(tx, shard, to, to->len, bytes, n))
            return false;
    }
    return true;
}

bool
search_changes_remove(struct engine *e, struct shm_search_list_sh *list, unsigned shard,
    const struct search_seen *seen)
{
    struct shm_search_list_sh rest = *list;
    const uint64_t end = seen->end;
    xassert(seen->changes <= search_changes_count(list) && end <= list->records.len);
    rest.published += seen->changes;
    rest.unrecorded -= seen->unrecorded;
    rest.publishes++;
    rest.start = end;
    /* Only when most of it has gone, so that a long list is not copied for each batch. */
    if (list->records.len - end <= end / 4) {
        rest.start = 0;
        if (!copy_rest(&e->tx, shard, &list->records, end, &rest.records) ||
            !shm_blob_free(&e->tx, shard, &list->records))
            return false;
    }
    return shm_tx_write(&e->tx, list, &rest, sizeof rest);
}

bool
search_changes_create(struct engine *e, struct shm_search_index_sh *sh)
{
    const struct shm_region *r = e->region;
    sh->lists = shm_tx_alloc(&e->tx, SHM_SEARCH_HOME, r->nshards * sizeof(shm_off));
    shm_off *lists = shm_search_at(r, sh->lists);
    for (unsigned shard = 0; lists && shard < r->nshards; shard++) {
        lists[shard] = shm_tx_alloc(&e->tx, shard, sizeof(struct shm_search_list_sh));
        if (!lists[shard])
            return false;
        *shm_search_list(r, sh, shard) = (struct shm_search_list_sh){0};
    }
    return lists != NULL;
}

bool
search_changes_free(struct engine *e, const struct shm_search_index_sh *sh)
{
    for (unsigned shard = 0; shard < e->region->nshards; shard++) {
        const struct shm_search_list_sh *list = shm_search_list(e->region, sh, shard);
        if (!shm_blob_free(&e->tx, shard, &list->records))
            return false;
        shm_tx_free(&e->tx, shm_off_of(e->region, list));
    }
    shm_tx_free(&e->tx, sh->lists);
    return true;
}

/* ---- the walk ---- */

struct walk {
    struct shm_tx *tx;
    const struct search_index *index;
    unsigned shard, seen;
    struct buf long_key;
};

static void
walk_key(void *arg, uint64_t position, struct shm_place *place)
{
    struct walk *walk = arg;
    struct shm_tx *tx = walk->tx;
    struct string_view view;
    walk->seen++;
    if (tx->want != SHM_WANT_NOTHING || !shm_entry_is(place->entry, search_index_type(walk->index)))
        return;
    type_string_view_key(&view, tx->region, place->entry);
    const struct ft_text key = {type_string_whole(&view, &walk->long_key), view.len};
    if (!key.bytes)
        tx->want = SHM_WANT_HEAP;
    else if (ft_schema_covers(walk->index->schema, key))
        append_record(tx, shm_search_list(tx->region, walk->index->sh, walk->shard), walk->shard,
            (struct shm_search_record_sh){position, position >> 2, key.len}, key.bytes);
}

bool
search_walk_restart(struct engine *e, const struct search_index *index)
{
    return shm_tx_set64(&e->tx, &index->sh->walking, 1) &&
        shm_tx_set64(&e->tx, &index->sh->walk_position, 0);
}

unsigned
search_walk_shard(const struct engine *e, const struct search_index *index)
{
    return shm_region_shard(e->region, index->sh->walk_position);
}

bool
search_walk_end(struct engine *e, const struct search_index *index)
{
    return shm_tx_set64(&e->tx, &index->sh->walking, 0) &&
        shm_tx_set64(&e->tx, &index->sh->whole_fields, index->schema->field_count);
}

bool
search_walk_step(struct engine *e, const struct search_index *index)
{
    struct walk walk = {.tx = &e->tx, .index = index, .shard = search_walk_shard(e, index)};
    const struct shm_tree tree = shm_tree_of_db(e->region, walk.shard, index->db);
    uint64_t position = index->sh->walk_position;
    bool more = tree.sh->root != 0;
    xassert(index->sh->walking && shm_tx_holds(&e->tx, walk.shard));
    while (more && walk.seen < WALK_STEP_KEYS)
        more = shm_table_scan(&tree, &position, walk_key, &walk);
    buf_destroy(&walk.long_key);
    if (e->tx.want != SHM_WANT_NOTHING)
        return false;
    if (!more && walk.shard + 1 == e->region->nshards)
        return search_walk_end(e, index);
    if (!more)
        position = (uint64_t)(walk.shard + 1) << (64 - e->region->shard_bits);
    return shm_tx_set64(&e->tx, &index->sh->walk_position, position);
}

double
search_walk_progress(const struct shm_search_index_sh *sh)
{
    return sh->walking ? (double)(sh->walk_position >> 32) / 0x1p32 : 1;
}
