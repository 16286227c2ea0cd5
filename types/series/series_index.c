/* series_index.c - see series_index.h. */
#include "types/series/series_index.h"

#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/fanout.h"
#include "runtime/server/part.h"
#include "shm/alloc/shm_account.h"
#include "shm/index/shm_labels.h"
#include "shm/index/shm_records.h"

#define FEW_RECORDS 2u /* to visit them costs no more than to count those of another filter */

enum { WORD_LABEL, WORD_POSITION, WORD_NAME, WORDS };

static uint64_t
hash_of(const struct shm_region *r, struct series_text text)
{
    return shm_table_field_position(r, text.bytes, text.len);
}

/* The odd factor keeps a=b apart from b=a. */
static uint64_t
hash_label(const struct shm_region *r, struct series_label label)
{
    return hash_of(r, label.name) * UINT64_C(0x9e3779b97f4a7c15) + hash_of(r, label.value);
}

static struct shm_records
open_index(struct cmd *c, unsigned shard, struct shm_seq_sh *sh)
{
    return (struct shm_records){
        .seq = {.region = c->engine->region, .tx = c->tx, .shard = shard, .sh = sh, .words = WORDS},
        .width = WORDS};
}

/* ---- changing -------------------------------------------------------------------------------- */

static bool
set_records(struct cmd *c, struct shm_seq_sh *sh, const struct key_ref *key,
    struct series_text labels, bool wanted)
{
    const struct shm_region *r = c->engine->region;
    struct shm_records index = open_index(c, key->shard, sh);
    uint64_t record[WORDS] = {
        [WORD_POSITION] = key->position, [WORD_NAME] = hash_of(r, series_key_name(key))};
    for (struct series_label label; series_next_label(&labels, &label);) {
        struct shm_record_place place;
        record[WORD_LABEL] = hash_label(r, label);
        if (shm_records_find(&index, record, NULL, &place) != wanted &&
            !(wanted ? shm_records_insert(&index, &place, record)
                     : shm_records_remove(&index, &place)))
            return false;
    }
    return true;
}

bool
series_index_add(struct cmd *c, const struct key_ref *key, struct series_text labels)
{
    if (labels.len == 0)
        return true;
    unsigned payer = shm_account_pay(c->tx, SHM_PAYER_NONE);
    struct shm_seq_sh *sh = shm_labels_make(c->tx, key->shard, key->db);
    bool ok = sh && set_records(c, sh, key, labels, true);
    shm_account_pay(c->tx, payer);
    return ok;
}

bool
series_index_remove(struct cmd *c, const struct key_ref *key, struct series_text labels)
{
    struct shm_seq_sh *sh = shm_labels_of(c->engine->region, key->shard, key->db);
    if (!sh)
        return true;
    unsigned payer = shm_account_pay(c->tx, SHM_PAYER_NONE);
    bool ok = set_records(c, sh, key, labels, false) &&
        (sh->count > 0 || shm_labels_drop(c->tx, key->shard, key->db));
    shm_account_pay(c->tx, payer);
    return ok;
}

/* ---- the part -------------------------------------------------------------------------------- */

static APART bool
index_key_loaded(struct cmd *c, const struct key_ref *key)
{
    struct key_ref now;
    keyspace_find_at(c, key->db, key->position, key->name, key->name_len, &now);
    return keyspace_type(&now) != SHM_TYPE_SERIES ||
        series_index_add(c, key, series_labels_of(now.place.entry));
}

static APART bool
index_key_leaves(struct cmd *c, const struct key_ref *key, const struct shm_entry_sh *leaving)
{
    return series_index_remove(c, key, series_labels_of(leaving));
}

/* The commands on series keep the index themselves, and whole series come through key_loaded. */
static bool
index_key_changed(struct cmd *c, const struct key_ref *key, const struct shm_entry_sh *leaving)
{
    return !leaving || !shm_entry_is(leaving, SHM_TYPE_SERIES) || index_key_leaves(c, key, leaving);
}

static bool
index_db_flushed(struct engine *e, unsigned shard, unsigned db)
{
    return shard == PART_ALL || shm_labels_drop(&e->tx, shard, db);
}

static bool
index_dbs_swapped(struct cmd *c, unsigned shard, unsigned a, unsigned b)
{
    return shm_labels_swap(c->tx, shard, a, b);
}

const struct part part_series_index = {.name = "series index",
    .key_changed = index_key_changed,
    .is_index = true,
    .key_loaded = index_key_loaded,
    .db_flushed = index_db_flushed,
    .dbs_swapped = index_dbs_swapped};

/* ---- searching ------------------------------------------------------------------------------- */

struct search {
    struct cmd *c;
    const struct series_filters *filters;
    const struct series_filter *matcher; /* whose records are visited; NULL: all are */
    series_index_fn *fn;
    void *arg;
    struct shm_records index; /* of the shard that is being searched */
    const uint64_t *record;   /* whose key is being looked for */
    struct buf name;          /* for a key that does not lie in one piece */
    bool stopped;
};

/* Without filters all records are visited, and only that of its first label selects a series. */
static bool
is_selected(const struct search *s, struct series_text labels)
{
    struct series_label first;
    if (s->filters->count > 0)
        return series_filters_pass(s->filters, labels);
    return series_next_label(&labels, &first) &&
        hash_label(s->c->engine->region, first) == s->record[WORD_LABEL];
}

/* A shm_scan_fn. */
static void
visit_entry(void *arg, uint64_t position, struct shm_place *place)
{
    struct search *s = arg;
    struct cmd *c = s->c;
    struct string_view view;
    struct series_key key;
    (void)position;
    if (s->stopped || !shm_entry_is(place->entry, SHM_TYPE_SERIES) ||
        !is_selected(s, series_labels_of(place->entry)))
        return;
    type_string_view_key(&view, c->engine->region, place->entry);
    const char *name = type_string_whole(&view, &s->name);
    if (!series_has_memory(c, &s->name))
        s->stopped = true;
    else if (keyspace_find(c, c->db, name, view.len, false, &key.ref)) /* it may have expired */
        s->stopped = !series_key_attach(c, &key) || !s->fn(s->arg, &key);
}

/* Visits the keys of n records, from an index on. */
static void
visit_records(struct search *s, uint64_t from, uint64_t n)
{
    struct shm_tree keys = shm_tree_of_db(s->c->engine->region, s->index.seq.shard, s->c->db);
    struct shm_record_place place;
    if (n > 0)
        shm_records_at(&s->index, from, &place);
    for (; n > 0 && !s->stopped; n--) {
        s->record = place.record;
        shm_table_scan_at(&keys, place.record[WORD_POSITION], visit_entry, s);
        s->stopped |= !cmd_step(s->c, 1 + s->filters->count / 16);
        shm_records_next(&s->index, &place);
    }
}

/* Counts the records of the matcher's value number i, and tells where they begin. */
static uint64_t
find_records(struct search *s, const struct series_filter *matcher, size_t i, uint64_t *from)
{
    struct series_label label = {matcher->name, matcher->values[i]};
    uint64_t hash = hash_label(s->c->engine->region, label);
    struct shm_record_place place;
    s->stopped |= !cmd_step(s->c, 1);
    shm_records_find(&s->index, (uint64_t[WORDS]){hash}, NULL, &place);
    if (!place.record || place.record[WORD_LABEL] != hash)
        return *from = 0;
    *from = shm_records_rank(&s->index, &place);
    shm_records_find(&s->index, (uint64_t[WORDS]){hash, UINT64_MAX, UINT64_MAX}, NULL, &place);
    return shm_records_rank(&s->index, &place) - *from;
}

/* Sets s->matcher to one with few records in the shard, or else with the fewest. It begins with
 * that of the previous shard, as shards are alike. False: no series can match. */
static bool
choose_matcher(struct search *s)
{
    const size_t n = s->filters->count,
                 first = s->matcher ? (size_t)(s->matcher - s->filters->all) : 0;
    uint64_t fewest = UINT64_MAX, from;
    for (size_t i = 0; i < n && fewest > FEW_RECORDS; i++) {
        const struct series_filter *f = &s->filters->all[first + i < n ? first + i : first + i - n];
        uint64_t records = n == 1; /* a single filter needs no count */
        if (!series_filter_is_matcher(f))
            continue;
        for (size_t v = 0; v < f->count && n > 1 && !s->stopped; v++)
            records += find_records(s, f, v, &from);
        if (records < fewest) {
            fewest = records;
            s->matcher = f;
        }
    }
    return fewest > 0;
}

static void
search_shard(struct search *s)
{
    if (!choose_matcher(s))
        return;
    const struct series_filter *matcher = s->matcher;
    if (!matcher)
        visit_records(s, 0, s->index.seq.sh->count);
    for (size_t v = 0; matcher && v < matcher->count && !s->stopped; v++) {
        uint64_t from, n = find_records(s, matcher, v, &from);
        visit_records(s, from, n);
    }
}

bool
series_index_search(
    struct cmd *c, const struct series_filters *filters, series_index_fn *fn, void *arg)
{
    struct search s = {.c = c, .filters = filters, .fn = fn, .arg = arg};
    const struct shm_region *r = c->engine->region;
    if (!cmd_enter_all_read(c))
        return false;
    for (unsigned shard = 0; shard < r->nshards && !s.stopped && !series_failed(c); shard++) {
        s.index = open_index(c, shard, shm_labels_of(r, shard, c->db));
        if (s.index.seq.sh)
            search_shard(&s);
    }
    if (fanout_part(c) && !series_failed(c))
        fanout_of(c)->list_leaving(c, fanout_part(c));
    cmd_leave_read(c);
    buf_destroy(&s.name);
    return !s.stopped && !series_failed(c);
}
