/* cmd_ft_info.c - FT.INFO, FT._LIST, FT.ALIASLIST and FT.SYNDUMP.
 *
 * Client libraries read FT.INFO by position, so its items have the order and the kinds of strings
 * of RediSearch 8.0. Sizes of structures that kv-stash does not have are 0.
 *
 * Process: workers. Locks: those of a view. Crash: nothing is changed.
 */
#include <stdlib.h>

#include "runtime/exec/cmd_enter.h"
#include "search/commands/cmd_ft.h"
#include "search/commands/search_cluster.h"
#include "search/commands/search_call.h"
#include "search/commands/search_totals.h"
#include "search/store/search_changes.h"
#include "search/store/search_cursors.h"
#include "search/store/search_graph.h"

#define MIB 1048576.0

/* A map whose size is known at its end. */
struct map {
    struct resp_out *out;
    struct resp_deferred place;
    size_t pairs;
};

static struct map
map_begin(struct resp_out *out)
{
    return (struct map){out, resp_out_deferred_begin(out), 0};
}

static void
map_end(const struct map *m)
{
    resp_out_deferred_map(m->out, m->place, m->pairs);
}

/* Writes a name; the caller writes its value to the result. */
static struct resp_out *
item(struct map *m, const char *name)
{
    m->pairs++;
    resp_out_simple(m->out, name);
    return m->out;
}

static void
item_int(struct map *m, const char *name, uint64_t value)
{
    resp_out_int(item(m, name), (int64_t)value);
}

/* Leaves an absent text out. */
static void
item_text(struct map *m, const char *name, struct ft_text text)
{
    if (text.bytes)
        search_call_reply_word(item(m, name), text);
}

struct flag {
    bool set;
    const char *name;
};

static size_t
reply_flags(struct resp_out *out, const struct flag *flags, size_t n)
{
    size_t count = 0;
    for (size_t i = 0; i < n; i++) {
        if (flags[i].set)
            resp_out_simple(out, flags[i].name);
        count += flags[i].set;
    }
    return count;
}

/* ---- the definition ---- */

static void
reply_options(struct resp_out *out, const struct ft_schema *s)
{
    const struct flag flags[] = {{s->no_freqs, "NOFREQS"}, {s->no_fields, "NOFIELDS"},
        {s->no_offsets, "NOOFFSETS"}, {s->no_highlight || s->no_offsets, "NOHL"},
        {s->max_text_fields, "MAXTEXTFIELDS"}, {s->unicode_words, "UNICODEWORDS"}};
    const struct resp_deferred array = resp_out_deferred_begin(out);
    resp_out_deferred_array(out, array, reply_flags(out, flags, sizeof flags / sizeof flags[0]));
}

static void
reply_definition(struct resp_out *out, const struct ft_schema *s)
{
    struct map m = map_begin(out);
    resp_out_simple(item(&m, "key_type"), s->on_json ? "JSON" : "HASH");
    resp_out_array(item(&m, "prefixes"), s->prefix_count);
    for (uint32_t i = 0; i < s->prefix_count; i++)
        search_call_reply_word(out, s->prefixes[i]);
    item_text(&m, "filter", s->filter_text);
    if (s->has_language)
        resp_out_simple(item(&m, "default_language"), ft_schema_language(s));
    item_text(&m, "language_field", s->language_field.identifier);
    resp_out_double(item(&m, "default_score"), s->score);
    item_text(&m, "score_field", s->score_field.identifier);
    resp_out_simple(item(&m, "indexes_all"), s->index_all ? "true" : "false");
    map_end(&m);
}

static void
add_vector_format(struct map *m, const struct ft_vector_format *v)
{
    resp_out_simple(item(m, "algorithm"), ft_algorithm_names[v->algorithm]);
    resp_out_simple(item(m, "data_type"), ft_element_names[v->element]);
    item_int(m, "dim", v->dim);
    resp_out_simple(item(m, "distance_metric"), ft_metric_names[v->metric]);
    if (v->algorithm != FT_HNSW)
        return;
    item_int(m, "M", v->m);
    item_int(m, "ef_construction", v->ef_construction);
}

/* In RESP2 the flags follow the pairs in one array; in RESP3 they are an item. */
static void
reply_field(struct resp_out *out, const struct ft_field *f)
{
    const struct flag flags[] = {{f->case_sensitive, "CASESENSITIVE"}, {f->sortable, "SORTABLE"},
        {f->unf || (f->sortable && f->type == FT_TYPE_NUMERIC), "UNF"}, {f->nostem, "NOSTEM"},
        {f->noindex, "NOINDEX"}, {f->suffix_trie, "WITHSUFFIXTRIE"}, {f->index_empty, "INDEXEMPTY"},
        {f->index_missing, "INDEXMISSING"}};
    const size_t n = sizeof flags / sizeof flags[0];
    struct map m = map_begin(out);
    item_text(&m, "identifier", f->locator.identifier);
    item_text(&m, "attribute", f->name);
    resp_out_simple(item(&m, "type"), ft_type_names[f->type]);
    if (f->type == FT_TYPE_TEXT)
        resp_out_double(item(&m, "WEIGHT"), f->weight);
    if (f->type == FT_TYPE_TAG)
        item_text(&m, "SEPARATOR", (struct ft_text){&f->separator, f->separator != 0});
    if (f->type == FT_TYPE_SHAPE)
        resp_out_simple(item(&m, "coord_system"), f->spherical ? "SPHERICAL" : "FLAT");
    if (f->type == FT_TYPE_VECTOR)
        add_vector_format(&m, &f->vector);
    if (out->version == 2) {
        resp_out_deferred_array(out, m.place, 2 * m.pairs + reply_flags(out, flags, n));
        return;
    }
    const struct resp_deferred array = resp_out_deferred_begin(item(&m, "flags"));
    resp_out_deferred_array(out, array, reply_flags(out, flags, n));
    map_end(&m);
}

/* ---- figures ---- */

static void
add_zeros(struct map *m, const char *const *names)
{
    for (; *names; names++)
        resp_out_double(item(m, *names), 0);
}

static void
add_sizes(struct map *m, const uint64_t *sums)
{
    const uint64_t documents = sums[SEARCH_STORED], records = sums[SEARCH_RECORDS];
    const uint64_t bytes = sums[SEARCH_BYTES], graph_bytes = sums[SEARCH_GRAPH_BYTES];
    item_int(m, "max_doc_id", documents);
    item_int(m, "num_terms", sums[SEARCH_TERMS]);
    item_int(m, "num_records", records);
    resp_out_double(item(m, "inverted_sz_mb"), (double)bytes / MIB);
    resp_out_double(item(m, "vector_index_sz_mb"), (double)graph_bytes / MIB);
    item_int(m, "total_inverted_index_blocks", sums[SEARCH_SEGMENTS]);
    add_zeros(m,
        (const char *const[]){"offset_vectors_sz_mb", "doc_table_size_mb",
            "sortable_values_size_mb", "key_table_size_mb", "tag_overhead_sz_mb",
            "text_overhead_sz_mb", NULL});
    resp_out_double(item(m, "total_index_memory_sz_mb"), (double)(bytes + graph_bytes) / MIB);
    resp_out_double(item(m, "geoshapes_sz_mb"), 0);
    resp_out_double(
        item(m, "records_per_doc_avg"), documents ? (double)records / (double)documents : 0);
    resp_out_double(item(m, "bytes_per_record_avg"), records ? (double)bytes / (double)records : 0);
    add_zeros(m, (const char *const[]){"offsets_per_term_avg", "offset_bits_per_record_avg", NULL});
}

static void
add_progress(struct map *m, const struct search_totals *f)
{
    item_int(m, "hash_indexing_failures", f->sums[SEARCH_FAILURES]);
    resp_out_double(item(m, "total_indexing_time"), 0);
    item_int(m, "indexing", f->sums[SEARCH_WALKING] > 0);
    resp_out_double(item(m, "percent_indexed"), f->progress);
    item_int(m, "number_of_uses", 0);
    item_int(m, "cleaning", 0);
    struct map collector = map_begin(item(m, "gc_stats"));
    add_zeros(&collector,
        (const char *const[]){"bytes_collected", "total_ms_run", "total_cycles",
            "average_cycle_time_ms", "last_run_time_ms", "gc_numeric_trees_missed",
            "gc_blocks_denied", NULL});
    map_end(&collector);
}

static void
reply_cursors(struct resp_out *out, const struct search_totals *f)
{
    struct map m = map_begin(out);
    item_int(&m, "global_idle", f->sums[SEARCH_ALL_CURSORS]);
    item_int(&m, "global_total", f->sums[SEARCH_ALL_CURSORS]);
    item_int(&m, "index_capacity", SEARCH_CURSORS_MAX);
    item_int(&m, "index_total", f->sums[SEARCH_CURSORS]);
    map_end(&m);
}

static void
reply_errors(struct resp_out *out, const struct search_totals *f)
{
    const struct shm_search_failure_sh *last = &f->last_failure;
    const char *reason = f->sums[SEARCH_FAILURES] ? last->reason : "N/A";
    struct map m = map_begin(out);
    item_int(&m, "indexing failures", f->sums[SEARCH_FAILURES]);
    item_text(&m, "last indexing error", (struct ft_text){reason, strlen(reason)});
    resp_out_bulk_str(
        item(&m, "last indexing error key"), f->sums[SEARCH_FAILURES] ? last->key : "N/A");
    resp_out_simple(item(&m, "background indexing status"), "OK");
    map_end(&m);
}

static bool
tell_info(struct search_call *call)
{
    const struct ft_schema *s = call->index->schema;
    struct resp_out *out = call->cmd->out;
    struct search_totals figures;
    if (!search_totals_read(call, &figures))
        return false;
    if (call->part)
        return true;
    struct map m = map_begin(out);
    item_text(&m, "index_name", call->index->name);
    reply_options(item(&m, "index_options"), s);
    reply_definition(item(&m, "index_definition"), s);
    resp_out_array(item(&m, "attributes"), s->field_count);
    for (uint32_t i = 0; i < s->field_count; i++)
        reply_field(out, &s->fields[i]);
    item_int(&m, "num_docs", figures.sums[SEARCH_DOCUMENTS]);
    add_sizes(&m, figures.sums);
    add_progress(&m, &figures);
    reply_cursors(item(&m, "cursor_stats"), &figures);
    item_int(&m, "unlinked_vectors", figures.sums[SEARCH_UNLINKED]);
    if (s->has_stopwords) {
        resp_out_array(item(&m, "stopwords_list"), s->stopword_count);
        for (uint32_t i = 0; i < s->stopword_count; i++)
            resp_out_bulk(out, s->stopwords[i].bytes, s->stopwords[i].len);
    }
    reply_errors(item(&m, "Index Errors"), &figures);
    map_end(&m);
    return true;
}

static const struct search_target to_tell = {.arg = 1, .missing = SEARCH_UNKNOWN_INDEX};

void
cmd_ft_info(struct cmd *c)
{
    search_call_run(c, &to_tell, tell_info);
}

/* ---- FT.SYNDUMP, FT.ALIASLIST and FT._LIST ---- */

static bool
tell_synonyms(struct search_call *call)
{
    const struct ft_schema *s = call->index->schema;
    const struct ft_synonym *end = s->synonyms + s->synonym_count;
    struct map m = map_begin(call->cmd->out);
    for (const struct ft_synonym *at = s->synonyms, *next; at < end; m.pairs++) {
        for (next = at; next < end && ft_text_equal(next->word, at->word);)
            next++;
        resp_out_bulk(m.out, at->word.bytes, at->word.len);
        resp_out_array(m.out, (size_t)(next - at));
        for (; at < next; at++)
            resp_out_bulk(m.out, at->group.bytes, at->group.len);
    }
    map_end(&m);
    return true;
}

void
cmd_ft_syndump(struct cmd *c)
{
    search_call_run(c, &to_tell, tell_synonyms);
}

/* As in Redis, an alias does not stand for its index here. */
static bool
tell_aliases(struct search_call *call)
{
    const struct search_index *index = call->index;
    const struct ft_text name = search_text(&call->cmd->argv[1]);
    if (!ft_text_equal(index->name, name))
        return ft_fail(&call->work, SEARCH_NOT_FOUND_TEXT, FT_SHOW(name));
    resp_out_set(call->cmd->out, index->alias_count);
    for (size_t i = 0; i < index->alias_count; i++)
        resp_out_bulk(call->cmd->out, index->aliases[i].bytes, index->aliases[i].len);
    return true;
}

void
cmd_ft_aliaslist(struct cmd *c)
{
    static const struct search_target by_name = {.arg = 1, .missing = SEARCH_NOT_FOUND};
    search_call_run(c, &by_name, tell_aliases);
}

void
cmd_ft_list(struct cmd *c)
{
    struct engine *e = c->engine;
    size_t count = 0;
    if (!cmd_enter_read(c, SHM_SEARCH_HOME))
        return;
    const bool ok = c->tx->want == SHM_WANT_NOTHING && search_catalog_refresh(e, SHM_SEARCH_HOME);
    cmd_leave_read(c);
    if (!ok)
        return;
    if (e->search->count == 0 && search_cluster_is_joining(c)) {
        cmd_error(c, SEARCH_JOINING);
        return;
    }
    const struct resp_deferred set = resp_out_deferred_begin(c->out);
    for (size_t i = 0; i < e->search->count; i++) {
        const struct search_index *index = e->search->indexes[i];
        if (index->db != c->db || !search_call_is_permitted(c, index->schema, 0))
            continue;
        search_call_reply_word(c->out, index->name);
        count++;
    }
    resp_out_deferred_set(c->out, set, count);
}
