/* load_rdb.c - keys out of an RDB image (see load_rdb.h).
 *
 * Every loader steps over all records, which costs little, and takes the keys of its own shards. These are gathered in batches,
 * and put in by shard, so that a shard's lists and the top of its index are still in the cache for its next key, and entries are
 * written side by side. A few keys' places in the index are fetched at a time, each while the others are on the way. One
 * transaction does for a shard's keys of a batch.
 *
 * Of several things that are wrong the first of the file is told, whichever was met first: of a batch, whose order is another, by
 * looking at all that stands before what was found; of several loaders, by waiting until the others have come so far.
 */
#include "persist/load_rdb.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "lib/base/log/log.h"
#include "lib/format/rdb_dragonfly.h"
#include "lib/format/rdb_in.h"
#include "lib/format/rdb_search.h"
#include "replication/replica/votes.h"
#include "runtime/config/database_limit.h"
#include "runtime/lua/function_engine.h"
#include "runtime/lua/function_store.h"
#include "runtime/exec/load_foreign.h"
#include "persist/load_key.h"
#include "persist/load_search.h"
#include "runtime/memory/cold_share.h"
#include "runtime/server/control.h"
#include "runtime/server/moving.h"
#include "search/store/search_files.h"
#include "shm/alloc/shm_account.h"

/* Keys of a batch: the more, the more of them are of one shard; but they and their records should stay in the second cache. */
#define BATCH 1024u
#define BATCH_BYTES (4u << 20) /* of the file; a larger value is a batch of its own, so that it can report its progress */
/* Keys of a batch that are fetched at once. With fewer, memory is waited for; with more, what is fetched is driven out again: the
 * headers of segments all fall into one set of the first cache, which holds a dozen. */
#define ROOM_BYTES 16384u /* of the file between two looks at the free memory */
#define GROUP 16u
#define BYTES_A_KEY 16u  /* of a file, at least, where the index is made for all of them */
#define KEY_FRAME_BYTES 2u /* of a file: the type of a key, and the length of its name */
#define EXPIRY_BYTES 9u
#define PRESIZE_MIN 64u  /* keys of a shard that the index is made for at once */
#define TOLD_EVERY 1024u /* records between two looks at the others */
#define SUM_BYTES (256u << 10) /* of the file are added to the checksum at a time */
#define NAMED_MAX 20u    /* of what a loader leaves out, the log names so many, and counts the rest */

struct load {
    struct loader *l;
    const struct load_file *f;
    bool in_aof, skip_foreign;
    char skip_modules[PARAM_TEXT_MAX];
    struct functions *functions; /* those of the file, and what was there if it stays; NULL: none came yet */
    int64_t now_ms;
    struct rdb_in in;
    struct load_keys keys;
    struct load_key batch[BATCH];
    unsigned n;
    uint16_t order[BATCH]; /* of the batch, by shard */
    uint64_t records, skipped, empty;
    uint64_t stored; /* bytes of the file that this part has turned into keys */
    uint64_t sized; /* keys that the index was made for */
    bool checks_sum; /* only the last part does */
    uint64_t sum;    /* of the file's first `summed` bytes */
    size_t summed;
    uint8_t lineage[16]; /* as the file says */
    bool has_lineage;
    uint64_t ticket;
    enum load_result translated; /* what became of the last index of RediSearch */
    size_t wrong_at; /* the lowest place where something is wrong; SIZE_MAX: nothing is */
    struct buf wrong;
    char remedy[LOADER_REMEDY_MAX];
};

/* ---- errors ------------------------------------------------------------------------------------------------------------------- */

/* Notes what is wrong at a place, unless something before it is; `text` is taken over. */
static enum load_result
fail(struct load *d, size_t at, struct buf *text, const char *remedy)
{
    if (at < d->wrong_at) {
        struct buf behind = d->wrong;
        d->wrong = *text;
        d->wrong_at = at;
        snprintf(d->remedy, sizeof d->remedy, "%s", remedy);
        *text = behind;
    }
    buf_destroy(text);
    return LOAD_FAILED;
}

/* Tells what was noted, if no other part finds something before it. */
static enum load_result
tell_wrong(struct load *d)
{
    struct loader *l = d->l;
    loader_at(l, d->wrong_at);
    for (unsigned part = 0; part < l->parts; part++)
        if (part != l->own && !loader_await(l, part, l->base + d->wrong_at))
            return LOAD_ANEW;
    buf_append(&d->wrong, "", 1);
    loading_fail(l->sh, "%s: %s; %s", d->f->path, buf_failed(&d->wrong) ? "damaged (out of memory for the details)" : buf_head(&d->wrong), d->remedy);
    return LOAD_FAILED;
}

static enum load_result
fail_reading(struct load *d)
{
    struct buf text;
    buf_init(&text);
    rdb_in_complain(&d->in, &text);
    return fail(d, d->in.r.wrong_at, &text, d->in.r.wrong == rdb_dragonfly_dfs ? "see dragonfly.md" : LOADER_REMEDY_CHECK);
}

static enum load_result
fail_key(struct load *d, const struct load_key *key, size_t at, const char *what, const char *remedy)
{
    struct buf text;
    buf_init(&text);
    buf_printf(&text, "byte %lu: %s (", (unsigned long)at, what);
    load_key_print(key, &text);
    buf_printf(&text, ", type %s)", rdb_form(key->form)->name);
    return fail(d, key->from, &text, remedy);
}

/* Leaves out what was just read if the settings allow it, and fails if not. key NULL: it is no key. */
static enum load_result
take_foreign(struct load *d, const struct load_foreign *f, const struct load_key *key)
{
    struct buf text;
    char remedy[sizeof d->remedy];
    bool skips = d->skip_foreign || load_foreign_is_named(f, d->skip_modules);
    if (skips && (++d->skipped > NAMED_MAX || d->l->checks))
        return LOAD_DONE;
    buf_init(&text);
    buf_printf(&text, "byte %lu: %s (", (unsigned long)d->in.from, f->why);
    if (key)
        load_key_print(key, &text);
    buf_printf(&text, "%stype %s)", key ? ", " : "", f->type);
    if (skips) {
        log_warning("%s: left out: %.*s", d->f->path, (int)buf_pending(&text), buf_failed(&text) ? "" : buf_head(&text));
        buf_destroy(&text);
        return LOAD_DONE;
    }
    snprintf(remedy, sizeof remedy, LOAD_FOREIGN_REMEDY, f->module);
    return fail(d, d->in.from, &text, remedy);
}

/* ---- keys --------------------------------------------------------------------------------------------------------------------- */

/* A kv-stash has noted its memory in the file. Otherwise the keys so far tell how much a byte of the file takes. more: bytes of the file
 * that this part has read for a value that it could not finish. */
static const char *
memory_remedy(const struct load *d, uint64_t more)
{
    const struct loader *l = d->l;
    const uint64_t noted = atomic_load(&l->sh->used_memory), used = loader_used_bytes(l), stored = d->stored + MIN(more, used);
    if (d->has_lineage && noted > shm_region_used(l->engine->region))
        return loader_memory_remedy(l, (double)noted);
    return loader_memory_remedy(l, (double)d->f->n * (stored > 0 ? (double)used / (double)stored : 1));
}

static enum load_result
took(struct load *d, const struct load_key *key, enum load_key_result got)
{
    switch (got) {
    case LOAD_KEY_DONE:
        d->l->keys++;
        d->stored += KEY_FRAME_BYTES + (key->expires_ms != -1 ? EXPIRY_BYTES : 0) + key->name.len + (key->to - key->from);
        return LOAD_DONE;
    case LOAD_KEY_EMPTY:
        d->empty++;
        return LOAD_DONE;
    case LOAD_KEY_THERE:
        return fail_key(d, key, key->from, "duplicate key", LOADER_REMEDY_CHECK);
    case LOAD_KEY_DAMAGED:
        return fail_key(d, key, d->keys.wrong_at, d->keys.wrong, LOADER_REMEDY_CHECK);
    case LOAD_KEY_MEMORY:
        break;
    }
    return fail_key(d, key, key->from, "out of memory", memory_remedy(d, d->keys.read_bytes));
}

/* Lists the batch by shard; keys of one shard stay in the order of the file. */
static void
sort_batch(struct load *d)
{
    unsigned from[SHM_SHARDS_MAX + 1] = {0}; /* where a shard's keys begin */
    for (unsigned i = 0; i < d->n; i++)
        from[d->batch[i].shard + 1]++;
    for (unsigned i = 0; i < d->l->engine->region->nshards; i++)
        from[i + 1] += from[i];
    for (unsigned i = 0; i < d->n; i++)
        d->order[from[d->batch[i].shard]++] = (uint16_t)i;
}

/* Brings what the next n keys, listed in `order`, will read in the index. */
static void
fetch(struct load *d, const uint16_t *order, unsigned n)
{
    struct shm_tree tree[GROUP];
    const struct shm_bucket_sh *home[GROUP];
    for (unsigned i = 0; i < n; i++) {
        const struct load_key *key = &d->batch[order[i]];
        tree[i] = shm_tree_of_db(d->l->engine->region, key->shard, key->db);
        shm_table_fetch_node(&tree[i], key->position);
    }
    for (unsigned i = 0; i < n; i++)
        home[i] = shm_table_fetch_home(&tree[i], d->batch[order[i]].position);
    for (unsigned i = 0; i < n; i++)
        if (home[i])
            shm_table_fetch_behind(home[i]);
}

static void
empty_batch(struct load *d)
{
    for (unsigned i = 0; i < d->n; i++)
        free(d->batch[i].owned);
    d->n = 0;
}

/* Ends the transaction, if there is one. `result` is that of the batch so far. */
static enum load_result
leave_shard(struct load *d, enum load_result result)
{
    struct shm_tx *tx = &d->l->engine->tx;
    if (!tx->active)
        return result;
    if (result == LOAD_DONE)
        return shm_tx_commit(tx) ? LOAD_DONE : took(d, &d->batch[0], LOAD_KEY_MEMORY);
    shm_tx_abort(tx);
    return result;
}

/* One shard at a time, because the accounts look at all shards of the transaction for each key. */
static void
enter_shard(struct shm_tx *tx, unsigned shard)
{
    if (tx->active)
        return;
    shm_tx_begin(tx);
    shm_tx_enter(tx, &(uint16_t){(uint16_t)shard}, 1);
}

/* Puts the batch in, by shard; once something is wrong, only what stands before that. */
static enum load_result
put_batch(struct load *d)
{
    enum load_result result = LOAD_DONE;
    struct shm_tx *tx = &d->l->engine->tx;
    size_t unchecked = ROOM_BYTES;
    for (unsigned i = 0; i < d->n; i++) {
        const struct load_key *key = &d->batch[d->order[i]];
        if (i % GROUP == 0)
            fetch(d, d->order + i, d->n - i < GROUP ? d->n - i : GROUP);
        if (key->from >= d->wrong_at)
            continue;
        unchecked += key->to - key->from;
        bool looks = unchecked >= ROOM_BYTES && result == LOAD_DONE;
        if ((looks || !shm_tx_holds(tx, key->shard)) && leave_shard(d, result) != result)
            return LOAD_FAILED;
        if (looks) {
            unchecked = 0;
            if (!loader_make_room(d->l, false, key->to - key->from))
                return took(d, key, LOAD_KEY_MEMORY);
        }
        enter_shard(tx, key->shard);
        enum load_key_result got = load_key(&d->keys, key);
        if (took(d, key, got) != LOAD_DONE)
            result = LOAD_FAILED;
        if (got == LOAD_KEY_MEMORY)
            break;
    }
    return result;
}

/* A batch loads its keys by shard. So all before the offset is done only if it has a single key. */
static void
report_progress(void *arg, size_t offset)
{
    struct load *d = arg;
    if (d->n == 1)
        loader_at(d->l, offset);
}

static enum load_result
flush(struct load *d)
{
    const uint64_t before = d->l->keys + d->empty;
    loader_at(d->l, d->batch[0].from);
    loader_rest(d->l, d->n);
    sort_batch(d);
    enum load_result result = leave_shard(d, put_batch(d));
    xassert_debug(d->wrong_at != SIZE_MAX || d->l->keys + d->empty == before + d->n); /* no key is dropped without an error */
    empty_batch(d);
    return result;
}

/* The name stays good after the reader went on: a decompressed one is copied. False: no memory. */
static bool
keep_name(const struct load *d, struct load_key *key)
{
    const char *image = d->f->bytes, *p = d->in.key.bytes;
    if (!p || (p >= image && p < image + d->f->n) || d->in.key.len == 0)
        return true;
    key->owned = malloc(d->in.key.len);
    if (!key->owned)
        return false;
    memcpy(key->owned, p, d->in.key.len);
    key->name.bytes = key->owned;
    return true;
}

static enum load_result
take_key(struct load *d)
{
    struct loader *l = d->l;
    struct shm_region *r = l->engine->region;
    uint64_t position = shm_table_position(r, rdb_string_bytes(&d->in.key), d->in.key.len, l->engine->cluster);
    unsigned shard = shm_region_shard(r, position);
    if (!loader_owns(l, shard))
        return LOAD_DONE;
    if (!d->in_aof && !d->l->expires_nothing && d->in.expires_ms != -1 && d->in.expires_ms < d->now_ms &&
        config_number(l->engine, PARAM_CHANGE_STREAM) == 0) { /* else the sweep deletes it, with an entry */
        l->expired++;
        return LOAD_DONE;
    }
    if (d->n > 0 && d->in.to - d->batch[0].from > BATCH_BYTES && flush(d) != LOAD_DONE)
        return LOAD_FAILED;
    struct load_key *key = &d->batch[d->n];
    *key = (struct load_key){.name = d->in.key, .position = position, .shard = shard, .db = (unsigned)d->in.db, .form = d->in.type, .module = d->in.module,
        .expires_ms = d->in.expires_ms, .idle_s = d->in.idle_s, .freq = d->in.freq, .from = d->in.from, .to = d->in.to};
    struct load_foreign foreign;
    if (key->form != RDB_FORM_STRING && load_foreign_key(&d->in, &foreign)) /* told at once: in the order of the file */
        return take_foreign(d, &foreign, key);
    if (l->checks)
        return took(d, key, load_key_check(&d->keys, key));
    if (!keep_name(d, key))
        return took(d, key, LOAD_KEY_MEMORY);
    return ++d->n == BATCH ? flush(d) : LOAD_DONE;
}

/* ---- what else stands in an image ------------------------------------------------------------------------------------------------ */

static bool
is_named(const struct rdb_string *s, const char *name)
{
    return s->len == strlen(name) && memcmp(rdb_string_bytes(s), name, s->len) == 0;
}

/* As Redis 7 writes it. */
static void
take_stream(struct load *d, struct loading_stream *s)
{
    const struct rdb_string *value = &d->in.value;
    if (is_named(&d->in.key, "repl-id") && value->len < sizeof s->id) {
        memcpy(s->id, rdb_string_bytes(value), value->len);
    } else if (is_named(&d->in.key, "repl-offset")) {
        s->offset = loader_read_number(rdb_string_bytes(value), value->len);
        s->has_offset = true;
    } else if (is_named(&d->in.key, "repl-stream-db")) {
        s->db = loader_read_number(rdb_string_bytes(value), value->len);
    }
}

static void
take_aux(struct load *d)
{
    const struct rdb_string *value = &d->in.value;
    if (d->l->own == 0 && !d->in_aof) /* a log goes on behind its base, and does not say how far */
        take_stream(d, &d->l->sh->stream);
    /* Replicas have expired keys until they are told otherwise, and the source of a move may have extended their time. */
    if (is_named(&d->in.key, "repl-id") || is_named(&d->in.key, MOVING_AUX))
        d->l->expires_nothing = true;
    if (d->l->own == 0 && is_named(&d->in.key, VOTES_POSITION_AUX))
        votes_load_position(d->l->engine->control, rdb_string_bytes(value), value->len);
    if (is_named(&d->in.key, "used-mem"))
        atomic_store(&d->l->sh->used_memory, loader_read_number(rdb_string_bytes(value), value->len));
    else if (is_named(&d->in.key, "kvstash-ticket"))
        d->ticket = loader_read_number(rdb_string_bytes(value), value->len);
    else if (is_named(&d->in.key, "kvstash-lineage") && value->len == 32)
        d->has_lineage = loader_read_lineage(rdb_string_bytes(value), d->lineage);
}

static enum load_result
take_database(struct load *d)
{
    struct buf text;
    if (d->in.db < d->l->engine->region->databases)
        return LOAD_DONE;
    buf_init(&text);
    buf_printf(&text, "byte %lu: database %lu, but there are %u", (unsigned long)d->in.r.at, (unsigned long)d->in.db, d->l->engine->region->databases);
    return fail(d, d->in.r.at, &text, "start with --databases larger than that");
}

static enum load_result
fail_memory(struct load *d)
{
    struct buf text;
    buf_init(&text);
    buf_printf(&text, "byte %lu: out of memory", (unsigned long)d->in.r.at);
    return fail(d, d->in.r.at, &text, memory_remedy(d, 0));
}

/* How many keys a database has stands in front of them: the index is made for so many at once. The numbers are believed only as far as the
 * file's bytes allow, and keys that might have expired meanwhile are left out; in a cluster keys need not spread evenly. */
static enum load_result
take_sizes(struct load *d)
{
    struct loader *l = d->l;
    struct shm_region *r = l->engine->region;
    struct shm_tx *tx = &l->engine->tx;
    uint64_t most = d->in.r.n / BYTES_A_KEY - d->sized, keys = d->in.keys - (d->in.expires < d->in.keys ? d->in.expires : d->in.keys);
    uint64_t each = (keys < most ? keys : most) / r->nshards;
    if (l->checks || l->engine->cluster || each < PRESIZE_MIN || d->in.db >= r->databases)
        return LOAD_DONE;
    d->sized += each * r->nshards;
    for (unsigned i = l->own; i < r->nshards; i += l->parts) {
        struct shm_tree t = shm_tree_of_db(r, i, (unsigned)d->in.db);
        uint16_t id = (uint16_t)i;
        if (t.sh->root != 0)
            continue;
        shm_tx_begin(tx);
        shm_tx_enter(tx, &id, 1);
        shm_account_pay(tx, shm_payer_of_db((unsigned)d->in.db));
        if (!shm_table_presize(tx, &t, each)) {
            shm_tx_abort(tx);
            return fail_memory(d);
        }
        if (!shm_tx_commit(tx))
            return fail_memory(d);
    }
    return LOAD_DONE;
}

/* Every loader meets the definition of a search index; the first one answers for it. */
static enum load_result
take_index(struct load *d, const char *commands, size_t n, size_t at)
{
    struct load_foreign foreign = {.module = "search", .type = SEARCH_FILES_AUX};
    char why[REPLAY_ERROR_MAX];
    if (!load_search_check(d->l, commands, n, why)) {
        snprintf(foreign.why, sizeof foreign.why, "%.127s", why);
        return d->l->own == 0 ? take_foreign(d, &foreign, NULL) : LOAD_DONE;
    }
    if (d->n && flush(d) != LOAD_DONE) /* to meet is to say that all keys before this place are loaded */
        return LOAD_FAILED;
    enum load_result result = d->l->checks ? LOAD_DONE : load_search_run(d->l, commands, n, at);
    return result == LOAD_FAILED ? fail_memory(d) : result;
}

static enum load_result
take_dictionary(struct load *d)
{
    const struct resp_arg bytes = {.data = rdb_string_bytes(&d->in.value), .len = d->in.value.len};
    if (d->n && flush(d) != LOAD_DONE)
        return LOAD_FAILED;
    return load_cold_take(d->l, bytes, d->in.r.at - 1, false) ? LOAD_DONE : LOAD_ANEW;
}

static bool
take_translated(void *arg, const char *commands, size_t n, size_t at)
{
    struct load *d = arg;
    d->translated = take_index(d, commands, n, at);
    return d->translated == LOAD_DONE;
}

/* Every loader meets the record; the first one answers for it. */
static enum load_result
take_module_aux(struct load *d)
{
    struct load_foreign foreign;
    const struct rdb_read record = rdb_read_of(d->in.r.bytes, d->in.from, d->in.to);
    d->translated = LOAD_DONE;
    if (rdb_search_each(record, NULL, NULL))
        return rdb_search_each(record, take_translated, d) || d->translated != LOAD_DONE ? d->translated : fail_memory(d);
    return d->l->own == 0 && load_foreign_aux(&d->in, &foreign) ? take_foreign(d, &foreign, NULL) : LOAD_DONE;
}

/* ---- libraries of functions ------------------------------------------------------------------------------------------------------- */

static enum load_result
refuse_library(struct load *d, const struct buf *why)
{
    struct buf text;
    d->skipped++;
    if (d->skip_foreign)
        return LOAD_DONE;
    buf_init(&text);
    buf_printf(&text, "byte %lu: a library of functions cannot be loaded: %.*s", (unsigned long)d->in.r.at, (int)buf_pending(why), buf_head(why));
    return fail(d, d->in.r.at, &text, "load the file with redis-server, or skip the library with rdb-skip-unknown yes");
}

/* In the shard of its name, which is this loader's. */
static enum load_result
put_library(struct load *d, const struct function_library *library)
{
    struct engine *e = d->l->engine;
    size_t len = strlen(library->name);
    uint64_t position = shm_table_position(e->region, library->name, len, e->cluster);
    uint16_t shard = (uint16_t)shm_region_shard(e->region, position);
    if (d->l->checks || !loader_owns(d->l, shard))
        return LOAD_DONE;
    shm_tx_begin(&e->tx);
    shm_tx_enter(&e->tx, &shard, 1);
    if (function_store_put(&d->keys.cmd, library->name, len, library->code, library->len))
        return shm_tx_commit(&e->tx) ? LOAD_DONE : fail_memory(d);
    shm_tx_abort(&e->tx);
    return fail_memory(d);
}

/* Each loader compiles all libraries, so that all find the same errors at the same places. */
static enum load_result
take_library(struct load *d)
{
    struct loader *l = d->l;
    struct buf error;
    const struct function_library *library = NULL;
    buf_init(&error);
    if (!d->functions) {
        d->functions = functions_open(l->engine, !l->keeps, &error);
        if (d->functions && !l->keeps)
            function_set_clear(&d->functions->set);
    }
    if (d->functions) {
        const struct function_loader with = functions_loader(l->engine, 0);
        library = function_set_load(&d->functions->set, &with, rdb_string_bytes(&d->in.value), d->in.value.len, l->replace, &error);
        d->functions->version = 0;
        buf_clear(&d->functions->script.log, 0);
    }
    enum load_result result = library ? put_library(d, library) : refuse_library(d, &error);
    buf_destroy(&error);
    return result;
}

static enum load_result
take(struct load *d, enum rdb_in_item item)
{
    switch (item) {
    case RDB_IN_KEY:
        return take_key(d);
    case RDB_IN_AUX:
        if (is_named(&d->in.key, SEARCH_FILES_AUX)) /* the loaders meet at the record's last byte */
            return take_index(d, rdb_string_bytes(&d->in.value), d->in.value.len, d->in.r.at - 1);
        if (is_named(&d->in.key, COLD_SHARE_AUX))
            return take_dictionary(d);
        take_aux(d);
        return LOAD_DONE;
    case RDB_IN_DATABASE:
        return take_database(d);
    case RDB_IN_SIZES:
        return take_sizes(d);
    case RDB_IN_FUNCTION:
        return take_library(d);
    case RDB_IN_MODULE_AUX:
        return take_module_aux(d);
    case RDB_IN_WRONG:
        return fail_reading(d);
    default:
        return LOAD_DONE;
    }
}

/* ---- the image -------------------------------------------------------------------------------------------------------------------- */

/* Follows the reader, because a container's page cache has no room to keep the file for a second pass. */
static void
extend_sum(struct load *d, size_t end)
{
    xassert(end >= d->summed);
    d->sum = crc64(d->sum, d->f->bytes + d->summed, end - d->summed);
    d->summed = end;
}

static enum load_result
check_sum(struct load *d)
{
    struct buf text;
    if (!d->checks_sum || d->in.sum == 0)
        return LOAD_DONE;
    extend_sum(d, d->in.summed);
    if (d->sum == d->in.sum)
        return LOAD_DONE;
    buf_init(&text);
    buf_printf(&text, "byte %lu: the checksum does not match: the file is damaged", (unsigned long)d->in.summed);
    return fail(d, d->in.summed, &text, LOADER_REMEDY_CHECK);
}

static enum load_result
each(struct load *d)
{
    struct loader *l = d->l;
    enum load_result result = LOAD_DONE;
    enum rdb_in_item item;
    while (result == LOAD_DONE && (item = rdb_in_next(&d->in)) != RDB_IN_END) {
        result = take(d, item);
        if (result == LOAD_DONE && d->checks_sum && d->in.r.at >= d->summed + SUM_BYTES)
            extend_sum(d, d->in.r.at);
        if (result != LOAD_DONE || ++d->records % TOLD_EVERY)
            continue;
        loader_at(l, d->n ? d->batch[0].from : d->in.r.at);
        shm_region_progress(l->engine->region);
        if (loader_given_up(l) || (l->stopped && l->stopped(l->arg)))
            result = LOAD_ANEW;
    }
    if (result != LOAD_ANEW && d->n && flush(d) != LOAD_DONE) /* what waits stands before what is wrong */
        result = LOAD_FAILED;
    return result;
}

static void
tell(const struct load *d)
{
    if (d->skipped)
        log_warning("%s: %lu items that this version does not support were left out, because of %s", d->f->path, (unsigned long)d->skipped,
            d->skip_foreign ? "rdb-skip-unknown" : "rdb-skip-modules");
    if (d->in.protected_keys && d->l->own == 0 && strcmp(database_limit_policy_name((unsigned)config_number(d->l->engine, PARAM_MAXMEMORY_POLICY)), "noeviction") != 0)
        log_warning("%s: %lu keys were protected from eviction by BLESS or STICK, and may be evicted here: move them to a database "
            "whose database-limit has the policy noeviction", d->f->path, (unsigned long)d->in.protected_keys);
    if (d->empty)
        log_warning("%s: %lu keys with empty values were skipped", d->f->path, (unsigned long)d->empty);
}

enum load_result
load_rdb(struct loader *l, const struct load_file *f, bool in_aof, size_t *end)
{
    static struct load d; /* the process's only one; too large for the stack */
    d = (struct load){.l = l, .f = f, .in_aof = in_aof, .now_ms = clock_wall_ms(), .wrong_at = SIZE_MAX,
        .checks_sum = config_yes(l->engine, PARAM_RDBCHECKSUM) && l->own == l->parts - 1,
        .skip_foreign = config_yes(l->engine, PARAM_RDB_SKIP_UNKNOWN)};
    config_read_text(l->engine, PARAM_RDB_SKIP_MODULES, d.skip_modules);
    load_keys_init(&d.keys, l->engine, &l->session, f->bytes, f->n);
    d.keys.templates = &d.in.templates;
    d.keys.progress = report_progress;
    d.keys.progress_arg = &d;
    d.keys.replace = l->replace;
    d.keys.absent = l->keeps && !l->replace;
    bool open = rdb_in_open(&d.in, f->bytes, f->n);
    enum load_result result = open ? each(&d) : fail_reading(&d);
    if (result == LOAD_DONE)
        result = check_sum(&d);
    if (result == LOAD_FAILED)
        result = tell_wrong(&d);
    if (result == LOAD_DONE) {
        xassert_debug(d.n == 0 && d.wrong_at == SIZE_MAX);
        *end = d.in.r.at;
        loader_at(l, *end);
        if (!l->checks)
            tell(&d);
        if (d.has_lineage)
            loader_saw_ticket(l, d.lineage, d.ticket);
    }
    empty_batch(&d);
    buf_destroy(&d.wrong);
    rdb_in_close(&d.in);
    load_keys_free(&d.keys);
    return result;
}
