/* cmd_ft_search.c - FT.SEARCH, FT.EXPLAIN and FT.TAGVALS.
 *
 * FT.SEARCH finds its rows in a view, without locks. Then it locks the rows' shards, all at once,
 * and reads the keys. If an indexed value of one of them has changed since the view, the row may no
 * longer match, so the query runs again (search_call.h).
 *
 * Process: workers. Locks: as told. Crash: nothing is changed.
 */
#include "search/commands/cmd_ft.h"
#include "search/commands/search_call.h"
#include "search/commands/search_fanout.h"
#include "search/query/ft_pack.h"
#include "search/query/ft_property.h"
#include "search/query/ft_search.h"
#include "search/query/ft_search_parts.h"
#include "search/store/search_key.h"

static const struct search_target to_query = {.arg = 1, .missing = SEARCH_NO_SUCH_INDEX};

struct row {
    struct ft_hit *hit;
    uint64_t position;
};

static bool
read_request(struct search_call *call, struct ft_request *request)
{
    return ft_request_read(request, call->index->schema, call->words, call->word_count,
        search_call_settings(call), &call->work);
}

/* ---- the rows' keys ---- */

/* Has the search read the rows' sort values from their keys? */
static bool
sorts_by_keys(const struct ft_request *request)
{
    return request->sorted && !ft_property_is_indexed(&request->sort);
}

/* Sets keys_changed if the key is not the document that the search has found and sorted. */
static bool
check_unchanged(struct search_call *call, const struct ft_request *request,
    const struct ft_hit *hit, const struct search_key *key)
{
    const struct ft_view *view = &call->view.ft;
    const bool is_current = (key->expiry_ms == 0 || view->now_ms <= key->expiry_ms) &&
        ft_match_is_current(view, &hit->rank.match, &key->source, &call->work) &&
        (!sorts_by_keys(request) ||
            ft_property_is_current(&request->sort, &key->source, request->dialect >= 3,
                &hit->rank.sort_value, &call->work));
    call->keys_changed = !is_current && call->work.stop == FT_STOP_NONE;
    return is_current;
}

/* `unlocked`: others may have written since the view was taken. */
static bool
read_row(struct search_call *call, const struct ft_request *request, struct row *row, bool unlocked)
{
    const struct engine *e = call->cmd->engine;
    const bool behind = unlocked &&
        search_view_is_behind(&call->view, shm_region_shard(e->region, row->position));
    struct search_key key;
    if (!search_key_open(&key, e, call->index, row->hit->key, row->position, call->view.ft.now_ms,
            &call->work)) {
        call->keys_changed = behind;
        return ft_fail(&call->work,
            "ERR the index has a key that the database lacks: create the index again, and please "
            "report this");
    }
    const bool ok = (!behind || check_unchanged(call, request, row->hit, &key)) &&
        (request->no_content ||
            ft_search_content(request, row->hit, &key.source, &row->hit->pairs,
                &row->hit->pair_count, &call->work));
    search_key_close(&key);
    return ok && call->work.stop == FT_STOP_NONE;
}

static bool
read_rows(struct search_call *call, const struct ft_request *request, struct row *rows, size_t n)
{
    const struct engine *e = call->cmd->engine;
    struct search_shards shards = {0};
    bool taken, ok = true;
    for (size_t i = 0; i < n; i++) {
        rows[i].position = search_key_position(e, rows[i].hit->key);
        search_shards_add(&shards, shm_region_shard(e->region, rows[i].position));
    }
    if (!search_call_lock(call, &shards, &taken))
        return false;
    for (size_t i = 0; ok && i < n; i++)
        ok = read_row(call, request, &rows[i], taken);
    search_call_unlock(call, taken);
    return ok;
}

/* ---- the reply ---- */

static void
reply_name(struct resp_out *out, const char *name)
{
    if (out->version == 3)
        resp_out_simple(out, name);
}

static void
reply_text_or_nil(struct resp_out *out, struct ft_text text)
{
    if (text.bytes)
        resp_out_bulk(out, text.bytes, text.len);
    else
        resp_out_null(out);
}

static size_t
items_of_row(const struct ft_request *request)
{
    return 1u + request->with_scores + request->with_sort_keys + !request->no_content;
}

static void
reply_row(struct resp_out *out, const struct ft_request *request, const struct ft_hit *hit)
{
    if (out->version == 3)
        resp_out_map(out, items_of_row(request) + 1);
    reply_name(out, "id");
    resp_out_bulk(out, hit->key.bytes, hit->key.len);
    if (request->with_scores) {
        reply_name(out, "score");
        resp_out_double(out, hit->score);
    }
    if (request->with_sort_keys) {
        reply_name(out, "sortkey");
        reply_text_or_nil(out, hit->sort_key);
    }
    if (!request->no_content) {
        reply_name(out, "extra_attributes");
        resp_out_map(out, hit->pair_count);
        for (const struct ft_pair *p = hit->pairs; p < hit->pairs + hit->pair_count; p++) {
            resp_out_bulk(out, p->name.bytes, p->name.len);
            reply_text_or_nil(out, p->value);
        }
    }
    if (out->version == 3) {
        resp_out_simple(out, "values");
        resp_out_array(out, 0);
    }
}

/* In the call's view, with their content. */
static bool
find_hits(struct search_call *call, const struct ft_request *request, struct ft_result *result)
{
    if (!ft_search_run(request, &call->view.ft, result, &call->work) ||
        !cmd_step(call->cmd, result->count))
        return false;
    const bool shows_keys = !request->no_content ||
        (request->with_sort_keys && sorts_by_keys(request));
    if (!shows_keys || result->count == 0)
        return true;
    struct row *rows = ft_alloc(&call->work, result->count, sizeof *rows);
    for (size_t i = 0; rows && i < result->count; i++)
        rows[i].hit = &result->hits[i];
    return rows && read_rows(call, request, rows, result->count);
}

static bool
pack_hits(struct search_call *call, struct ft_request *request)
{
    struct ft_result result;
    if (!search_call_view(call, request, request->timeout_ms))
        return false;
    if (call->asked.only_counts)
        return search_fanout_count(call, request->query);
    ft_search_parts_widen(request);
    return find_hits(call, request, &result) &&
        ft_search_parts_pack(request, &call->view.ft, &result, &call->part->out, &call->work);
}

static bool
compute_result(struct search_call *call, const struct ft_request *request, struct ft_result *result)
{
    const struct fanout_request all = {.timeout_ms = request->timeout_ms};
    struct fanout_parts parts;
    if (!search_fanout_coordinates(call))
        return search_call_view(call, request, request->timeout_ms) &&
            find_hits(call, request, result);
    return search_fanout_gather(call, all, ft_search_needs_scores(request), &parts) &&
        ft_search_parts_merge(request, parts.all, parts.count, result, &call->work);
}

bool
cmd_ft_search_answer(struct search_call *call)
{
    struct cmd *c = call->cmd;
    struct ft_request request;
    struct ft_result result;
    if (!read_request(call, &request))
        return false;
    if (call->part)
        return pack_hits(call, &request);
    if (!compute_result(call, &request, &result))
        return false;
    search_call_reply_head(
        c->out, result.total, result.count, result.count * items_of_row(&request));
    for (size_t i = 0; i < result.count; i++)
        reply_row(c->out, &request, &result.hits[i]);
    search_call_reply_tail(c->out, result.total);
    return true;
}

void
cmd_ft_search(struct cmd *c)
{
    search_call_run(c, &to_query, cmd_ft_search_answer);
}

/* ---- FT.EXPLAIN and FT.TAGVALS ---- */

static bool
explain_request(struct search_call *call, struct ft_text *text)
{
    struct ft_request request;
    return read_request(call, &request) && ft_request_explain(&request, text, &call->work);
}

static bool
explain(struct search_call *call)
{
    struct ft_text text;
    if (!explain_request(call, &text))
        return false;
    resp_out_bulk(call->cmd->out, text.bytes, text.len);
    return true;
}

static bool
explain_in_lines(struct search_call *call)
{
    struct resp_out *out = call->cmd->out;
    struct ft_text text;
    size_t lines = 0;
    if (!explain_request(call, &text))
        return false;
    const struct resp_deferred array = resp_out_deferred_begin(out);
    for (size_t at = 0, len; at < text.len; at += len + 1, lines++) {
        const char *end = memchr(text.bytes + at, '\n', text.len - at);
        len = end ? (size_t)(end - text.bytes) - at : text.len - at;
        search_call_reply_word(out, (struct ft_text){text.bytes + at, len});
    }
    resp_out_deferred_array(out, array, lines);
    return true;
}

static bool
find_tags(struct search_call *call, struct ft_text **tags, size_t *count)
{
    struct fanout_parts parts;
    if (search_fanout_coordinates(call))
        return search_fanout_gather(
                   call, (struct fanout_request){.timeout_ms = -1}, false, &parts) &&
            ft_search_parts_unite(parts.all, parts.count, tags, count, &call->work);
    return search_call_view(call, NULL, -1) &&
        ft_view_tags(&call->view.ft, search_text(&call->words[0]), tags, count, &call->work);
}

static bool
list_tags(struct search_call *call)
{
    struct ft_text *tags;
    size_t count;
    if (!find_tags(call, &tags, &count))
        return false;
    resp_out_set(call->cmd->out, count);
    for (size_t i = 0; i < count; i++) {
        if (call->part)
            ft_pack_text(&call->part->out, tags[i]);
        else
            resp_out_bulk(call->cmd->out, tags[i].bytes, tags[i].len);
    }
    return true;
}

void
cmd_ft_explain(struct cmd *c)
{
    search_call_run(c, &to_query, explain);
}

void
cmd_ft_explaincli(struct cmd *c)
{
    search_call_run(c, &to_query, explain_in_lines);
}

void
cmd_ft_tagvals(struct cmd *c)
{
    search_call_run(
        c, &(struct search_target){.arg = 1, .missing = SEARCH_UNKNOWN_INDEX}, list_tags);
}
