/* search_catalog.c - see search_catalog.h.
 *
 * Versions and ids are epochs of the region. These never go back, so a process cannot mistake the
 * version of a transaction that was undone for that of a later one.
 */
#include "search/store/search_catalog.h"

#include <stdlib.h>

#include "lib/resp/definitions.h"
#include "lib/resp/resp_write.h"
#include "search/store/search_changes.h"
#include "search/store/search_cursors.h"
#include "search/store/search_graph.h"
#include "search/store/search_ready.h"
#include "search/store/search_segments.h"
#include "shm/alloc/shm_account.h"
#include "shm/alloc/shm_epoch.h"

#define SINCE "SINCE" /* its one argument is a stamp, in 8 bytes */

static bool
lack_memory(struct engine *e)
{
    e->tx.want = SHM_WANT_HEAP;
    return false;
}

/* ---- definitions as text ---- */

bool
search_commands_each(struct ft_text text, search_command_fn *fn, void *arg)
{
    static const struct resp_limits limits = {.bulk_max = INT64_MAX};
    struct buf rest = {0};
    struct resp_parser parser;
    struct resp_request request;
    resp_parser_init(&parser);
    buf_append(&rest, text.bytes, text.len);
    bool ok = !buf_failed(&rest);
    while (ok && buf_pending(&rest) > 0) {
        ok = resp_parse(&parser, &rest, &limits, &request) == RESP_PARSE_REQUEST &&
            fn(arg, request.argc, request.argv);
        if (ok)
            resp_parser_release(&parser, &rest);
    }
    resp_parser_destroy(&parser);
    buf_destroy(&rest);
    return ok;
}

static void
copy_definition(const struct shm_region *r, const struct shm_search_index_sh *sh, struct buf *out)
{
    if (!buf_reserve(out, sh->definition.len))
        return;
    shm_blob_read(r, &sh->definition, 0, out->data + out->len, sh->definition.len);
    out->len += sh->definition.len;
}

static bool
each_stored_command(const struct shm_region *r, const struct shm_search_index_sh *sh,
    search_command_fn *fn, void *arg)
{
    struct buf text = {0};
    copy_definition(r, sh, &text);
    bool ok = !buf_failed(&text) &&
        search_commands_each((struct ft_text){text.data, text.len}, fn, arg);
    buf_destroy(&text);
    return ok;
}

static void
write_command(struct buf *text, struct ft_text name, const struct resp_arg *words, size_t n)
{
    struct resp_out out = {.buf = text, .version = 2};
    resp_out_array(&out, n + 1);
    resp_out_bulk(&out, name.bytes, name.len);
    for (size_t i = 0; i < n; i++)
        resp_out_bulk(&out, words[i].data, words[i].len);
}

/* Stamps mean nothing in another region. */
static bool
copy_unless_stamp(void *out, int argc, const struct resp_arg *argv)
{
    const struct ft_text command = search_text(&argv[0]);
    if (!ft_text_is(command, SINCE))
        write_command(out, command, argv + 1, (size_t)argc - 1);
    return true;
}

bool
search_definition_export(
    const struct shm_region *r, const struct shm_search_index_sh *sh, struct buf *out)
{
    return each_stored_command(r, sh, copy_unless_stamp, out) && !buf_failed(out);
}

/* ---- the process's copy ---- */

void
search_index_retain(struct search_index *index)
{
    index->references++;
}

void
search_index_release(struct search_index *index)
{
    xassert(index->references > 0);
    if (--index->references > 0)
        return;
    if (index->schema)
        ft_schema_destroy(index->schema);
    ft_work_end(&index->memory);
    buf_destroy(&index->definition);
    free(index);
}

unsigned
search_index_type(const struct search_index *index)
{
    return index->schema->on_json ? SHM_TYPE_JSON : SHM_TYPE_HASH;
}

static bool
add_alias(struct search_index *index, struct ft_text alias)
{
    index->aliases = ft_grow(&index->memory, index->aliases, index->alias_count, sizeof alias);
    if (!index->aliases || !ft_keep(&index->memory, &alias))
        return false;
    index->aliases[index->alias_count++] = alias;
    return true;
}

static bool
add_to_digest(struct search_index *index, int argc, const struct resp_arg *argv)
{
    struct buf text = {0};
    copy_unless_stamp(&text, argc, argv);
    const uint64_t digest = definitions_digest(text.data, text.len);
    const bool ok = !buf_failed(&text);
    buf_destroy(&text);
    index->digest += digest;
    index->checksum += ft_text_is(search_text(&argv[0]), "FT.ALIASADD") ? 0 : digest;
    return ok;
}

/* Only commands that were accepted are stored, so only want of memory makes one fail here. */
static bool
apply_command(void *arg, int argc, const struct resp_arg *argv)
{
    struct search_index *index = arg;
    const struct ft_text command = search_text(&argv[0]);
    const size_t n = (size_t)argc - 2;
    struct ft_work work;
    bool ok;
    if (!add_to_digest(index, argc, argv))
        return false;
    if (ft_text_is(command, "FT.ALIASADD"))
        return add_alias(index, search_text(&argv[1]));
    if (ft_text_is(command, SINCE)) {
        ft_schema_set_synonyms_since(index->schema, bytes_load8(argv[1].data));
        return true;
    }
    ft_work_begin(&work, NULL, NULL);
    if (ft_text_is(command, "FT.CREATE")) {
        index->name = search_text(&argv[1]);
        index->schema = ft_schema_create(argv + 2, n, &work);
        ok = index->schema && ft_keep(&index->memory, &index->name);
    } else if (ft_text_is(command, "FT.ALTER")) {
        ok = ft_schema_alter(index->schema, argv + 2, n, &work);
    } else {
        ok = ft_schema_add_synonyms(index->schema, argv + 2, n, &work);
    }
    ft_work_end(&work);
    return ok;
}

/* Applies the commands that the region's definition has behind those of the copy. False: it does
 * not begin with these, or private memory is short; the copy is then only good for a release. */
static bool
follow_definition(const struct engine *e, struct search_index *index)
{
    const size_t known = index->definition.len;
    struct buf text = {0};
    copy_definition(e->region, index->sh, &text);
    const bool extends = !buf_failed(&text) && text.len >= known &&
        (known == 0 || memcmp(text.data, index->definition.data, known) == 0);
    buf_destroy(&index->definition);
    index->definition = text;
    index->revision = index->sh->revision;
    index->db = (unsigned)index->sh->db;
    return extends &&
        search_commands_each(
            (struct ft_text){text.data + known, text.len - known}, apply_command, index) &&
        ft_schema_sort_synonyms(index->schema);
}

struct search_index *
search_catalog_parse(const struct engine *e, struct shm_search_index_sh *sh)
{
    struct search_index *index = malloc(sizeof *index);
    if (!index)
        return NULL;
    *index = (struct search_index){.sh = sh, .id = sh->id, .ordinal = sh->ordinal, .references = 1};
    ft_work_begin(&index->memory, NULL, NULL);
    if (follow_definition(e, index))
        return index;
    search_index_release(index);
    return NULL;
}

/* Brings the copy up to date if it can. A copy that some caller has retained must not change. */
static bool
update_index(const struct engine *e, struct search_index *index)
{
    return index->revision == index->sh->revision ||
        (index->references == 1 && follow_definition(e, index));
}

static void
forget_index(struct search_index *index)
{
    index->sh = NULL;
    search_index_release(index);
}

/* Fills the catalog's empty array from the region, and takes from `old` what is still of use. Both
 * are in the order of ids. */
static bool
copy_indexes(struct engine *e, shm_off first, struct search_index **old, size_t old_count)
{
    struct search_catalog *catalog = e->search;
    size_t next = 0;
    bool ok = true;
    for (struct shm_search_index_sh *sh = shm_search_at(e->region, first); sh && ok;
         sh = shm_search_at(e->region, sh->next)) {
        while (next < old_count && old[next]->id < sh->id)
            forget_index(old[next++]);
        bool same = next < old_count && old[next]->id == sh->id && old[next]->sh == sh &&
            update_index(e, old[next]);
        struct search_index *index = same ? old[next++] : search_catalog_parse(e, sh);
        ok = index != NULL;
        if (ok)
            catalog->indexes[catalog->count++] = index;
    }
    while (next < old_count)
        forget_index(old[next++]);
    return ok;
}

bool
search_catalog_refresh(struct engine *e, unsigned shard)
{
    xassert(shm_tx_holds(&e->tx, shard));
    const struct shm_search_sh *root = shm_search_at(e->region, e->region->shards[shard].search);
    const uint64_t version = root ? root->version : 0;
    const shm_off first = root ? root->indexes : 0;
    shm_account_pay(&e->tx, SHM_PAYER_NONE);
    if (!e->search && !(e->search = calloc(1, sizeof *e->search)))
        return lack_memory(e);
    struct search_catalog *catalog = e->search;
    if (catalog->version == version)
        return true;
    size_t count = 0;
    for (const struct shm_search_index_sh *sh = shm_search_at(e->region, first); sh;
         sh = shm_search_at(e->region, sh->next))
        count++;
    const struct search_catalog old = *catalog;
    struct search_index **indexes = calloc(count + 1, sizeof(struct search_index *));
    if (!indexes)
        return lack_memory(e);
    catalog->indexes = indexes;
    catalog->count = 0;
    bool ok = copy_indexes(e, first, old.indexes, old.count);
    free(old.indexes);
    catalog->version = ok ? version : UINT64_MAX;
    return ok || lack_memory(e);
}

bool
search_catalog_has(struct engine *e, const struct search_index *index)
{
    return search_catalog_refresh(e, SHM_SEARCH_HOME) && index->sh;
}

void
search_catalog_close(struct engine *e)
{
    if (!e->search)
        return;
    for (size_t i = 0; i < e->search->count; i++)
        forget_index(e->search->indexes[i]);
    free(e->search->indexes);
    free(e->search);
    e->search = NULL;
}

struct search_index *
search_catalog_find(const struct engine *e, unsigned db, struct ft_text name)
{
    for (size_t i = 0; i < e->search->count; i++) {
        struct search_index *index = e->search->indexes[i];
        if (index->db == db && ft_text_equal(index->name, name))
            return index;
    }
    return NULL;
}

struct search_index *
search_catalog_find_alias(const struct engine *e, unsigned db, struct ft_text alias)
{
    for (size_t i = 0; i < e->search->count; i++) {
        struct search_index *index = e->search->indexes[i];
        for (size_t k = 0; index->db == db && k < index->alias_count; k++)
            if (ft_text_equal(index->aliases[k], alias))
                return index;
    }
    return NULL;
}

/* ---- changes ---- */

/* `changed` is NULL for an index that has gone. */
static bool
raise_version(struct engine *e, struct shm_search_index_sh *changed)
{
    xassert(e->tx.nlocked >= e->region->nshards);
    const uint64_t version = shm_epoch_raise(e->region);
    return shm_tx_set64(&e->tx, &search_root(e)->version, version) &&
        (!changed || shm_tx_set64(&e->tx, &changed->revision, version));
}

/* Sets the words by which writers in the other shards know that there are indexes. */
static bool
tell_shards(struct engine *e, shm_off root)
{
    for (unsigned shard = 0; shard < e->region->nshards; shard++)
        if (shard != SHM_SEARCH_HOME &&
            !shm_tx_set64(&e->tx, &e->region->shards[shard].search, root))
            return false;
    return true;
}

static bool
count_indexes(struct engine *e, int more)
{
    uint64_t *count = &e->region->shards[SHM_SEARCH_HOME].search_indexes;
    return shm_tx_set64(&e->tx, count, *count + (uint64_t)more);
}

/* Replaces the definition by `text`, which it destroys. */
static bool
store_definition(struct engine *e, struct shm_search_index_sh *sh, struct buf *text)
{
    struct shm_blob_sh blob;
    bool ok = (!buf_failed(text) && text->len <= SHM_BLOB_MAX) || lack_memory(e);
    ok = ok && shm_blob_create(&e->tx, SHM_SEARCH_HOME, &blob, text->data, text->len) &&
        shm_blob_free(&e->tx, SHM_SEARCH_HOME, &sh->definition) &&
        shm_tx_write(&e->tx, &sh->definition, &blob, sizeof blob) && raise_version(e, sh);
    buf_destroy(text);
    return ok;
}

static struct shm_search_sh *
make_root(struct engine *e)
{
    if (search_root(e))
        return search_root(e);
    struct shm_search_sh *root = search_block_create(e, sizeof *root);
    uint64_t *word = &e->region->shards[SHM_SEARCH_HOME].search;
    return root && shm_tx_set64(&e->tx, word, shm_off_of(e->region, root)) ? root : NULL;
}

/* The word that refers to this index; for NULL, the one at the list's end. */
static uint64_t *
link_to(const struct engine *e, const struct shm_search_index_sh *sh)
{
    uint64_t *link = &search_root(e)->indexes;
    for (struct shm_search_index_sh *at; (at = shm_search_at(e->region, *link)) != sh;)
        link = &at->next;
    return link;
}

/* Makes the filter anew, from the catalog's prefixes and those of one more schema. */
static bool
filter_prefixes(struct engine *e, const struct ft_schema *added)
{
    const size_t count = e->search->count;
    struct shm_prefixes_sh filter;
    shm_prefixes_init(&filter);
    for (size_t i = 0; i <= count; i++) {
        const struct ft_schema *s = i < count ? e->search->indexes[i]->schema : added;
        for (const struct ft_text *p = s->prefixes; p < s->prefixes + s->prefix_count; p++)
            shm_prefixes_measure(&filter, p->bytes, p->len);
    }
    for (size_t i = 0; i <= count; i++) {
        const struct ft_schema *s = i < count ? e->search->indexes[i]->schema : added;
        for (const struct ft_text *p = s->prefixes; p < s->prefixes + s->prefix_count; p++)
            shm_prefixes_add(&filter, p->bytes, p->len);
    }
    return shm_tx_write(&e->tx, &search_root(e)->prefixes, &filter, sizeof filter);
}

bool
search_catalog_create(struct engine *e, unsigned db, const struct ft_schema *schema,
    const struct resp_arg *words, size_t n)
{
    xassert(e->search->count == shm_search_count(e->region));
    search_ready_note_index(e);
    const struct shm_search_sh *root = make_root(e);
    struct shm_search_index_sh *sh = root ? search_block_create(e, sizeof *sh) : NULL;
    struct buf text = {0};
    if (!sh)
        return false;
    sh->id = shm_epoch_raise(e->region);
    sh->db = db;
    for (const struct shm_search_index_sh *at = shm_search_at(e->region, root->indexes); at;
         at = shm_search_at(e->region, at->next))
        sh->ordinal = at->ordinal + 1;
    sh->format = schema->format;
    sh->walking = 1;
    atomic_store(&search_shared(e)->flushed_ms, 0);
    write_command(&text, FT_TEXT("FT.CREATE"), words, n);
    return store_definition(e, sh, &text) && search_changes_create(e, sh) && count_indexes(e, 1) &&
        filter_prefixes(e, schema) &&
        (root->indexes || tell_shards(e, shm_off_of(e->region, root))) &&
        shm_tx_set64(&e->tx, link_to(e, NULL), shm_off_of(e->region, sh));
}

bool
search_catalog_extend(struct engine *e, const struct search_index *index, const char *command,
    const struct resp_arg *words, size_t n)
{
    struct buf text = {0};
    copy_definition(e->region, index->sh, &text);
    write_command(&text, (struct ft_text){command, strlen(command)}, words, n);
    return store_definition(e, index->sh, &text);
}

bool
search_catalog_mark_time(struct engine *e, const struct search_index *index)
{
    const uint64_t stamp = search_changes_stamp();
    const struct resp_arg word = {.data = (const char *)&stamp, .len = sizeof stamp};
    return search_catalog_extend(e, index, SINCE, &word, 1);
}

struct without_alias {
    struct ft_text alias;
    struct buf text;
};

static bool
copy_unless_alias(void *arg, int argc, const struct resp_arg *argv)
{
    struct without_alias *copy = arg;
    const struct ft_text command = search_text(&argv[0]);
    if (!ft_text_is(command, "FT.ALIASADD") || !ft_text_equal(search_text(&argv[1]), copy->alias))
        write_command(&copy->text, command, argv + 1, (size_t)argc - 1);
    return true;
}

bool
search_catalog_remove_alias(
    struct engine *e, const struct search_index *index, struct ft_text alias)
{
    struct without_alias copy = {.alias = alias};
    if (each_stored_command(e->region, index->sh, copy_unless_alias, &copy))
        return store_definition(e, index->sh, &copy.text);
    buf_destroy(&copy.text);
    return lack_memory(e);
}

static bool
drop_index(struct engine *e, struct shm_search_index_sh *sh)
{
    struct shm_tx *tx = &e->tx;
    if (!search_changes_free(e, sh) || !search_cursors_expire(e, sh, INT64_MAX) ||
        !search_segments_retire_all(e, sh) || !search_graph_free_all(e, sh) ||
        !shm_blob_free(tx, SHM_SEARCH_HOME, &sh->definition) ||
        !shm_tx_set64(tx, link_to(e, sh), sh->next) || !raise_version(e, NULL) ||
        !count_indexes(e, -1))
        return false;
    shm_tx_free(tx, shm_off_of(e->region, sh));
    return search_root(e)->indexes || tell_shards(e, 0);
}

bool
search_catalog_drop(struct engine *e, const struct search_index *index)
{
    return drop_index(e, index->sh) && search_segments_free_retired(e);
}

static struct shm_search_index_sh *
first_index(const struct engine *e)
{
    return search_root(e) ? shm_search_at(e->region, search_root(e)->indexes) : NULL;
}

bool
search_catalog_drop_database(struct engine *e, unsigned db)
{
    bool dropped = false;
    /* A freed block stays readable until the commit. */
    for (struct shm_search_index_sh *sh = first_index(e); sh;
         sh = shm_search_at(e->region, sh->next)) {
        if (sh->db == db && !drop_index(e, sh))
            return false;
        dropped |= sh->db == db;
    }
    return !dropped || search_segments_free_retired(e);
}

/* Appends an index without documents. */
static bool
copy_empty(struct engine *e, const struct shm_search_index_sh *old)
{
    struct shm_search_index_sh *sh = search_block_create(e, sizeof *sh);
    struct buf text = {0};
    if (!sh)
        return false;
    sh->id = shm_epoch_raise(e->region);
    sh->db = old->db;
    sh->ordinal = old->ordinal;
    sh->format = old->format;
    sh->walking = old->walking;
    sh->whole_fields = old->whole_fields;
    copy_definition(e->region, old, &text);
    return store_definition(e, sh, &text) && search_changes_create(e, sh) && count_indexes(e, 1) &&
        shm_tx_set64(&e->tx, link_to(e, NULL), shm_off_of(e->region, sh));
}

bool
search_catalog_empty_database(struct engine *e, unsigned db)
{
    struct shm_search_index_sh *sh = first_index(e);
    const unsigned payer = shm_account_pay(&e->tx, SHM_PAYER_NONE);
    bool ok = true, emptied = false;
    for (uint64_t left = shm_search_count(e->region); ok && sh && left > 0; left--) {
        emptied |= sh->db == db;
        ok = sh->db != db || (copy_empty(e, sh) && drop_index(e, sh));
        sh = shm_search_at(e->region, sh->next);
    }
    ok = ok && (!emptied || search_segments_free_retired(e));
    shm_account_pay(&e->tx, payer);
    return ok;
}

bool
search_catalog_swap_databases(struct engine *e, unsigned a, unsigned b)
{
    for (struct shm_search_index_sh *sh = first_index(e); sh;
         sh = shm_search_at(e->region, sh->next))
        if ((sh->db == a || sh->db == b) &&
            !(shm_tx_set64(&e->tx, &sh->db, sh->db == a ? b : a) && raise_version(e, sh)))
            return false;
    return true;
}
