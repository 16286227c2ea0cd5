/* search_fanout.c - see search_fanout.h. */
#include "search/commands/search_fanout.h"

#include <stdlib.h>

#include "lib/base/keyslot.h"
#include "runtime/config/config.h"
#include "runtime/exec/replay.h"
#include "runtime/server/control.h"
#include "search/query/ft_pack.h"

#define CACHED_SEGMENTS 64u
#define CACHED_DOCUMENTS_MIN 1024u /* smaller segments are short-lived, and read each time */

/* ---- the coordinator ---- */

bool
search_fanout_coordinates(const struct search_call *call)
{
    return call->cmd->engine->cluster && !call->part && !replay_is(call->cmd);
}

/* `counts` is NULL in the round that asks for them. */
static bool
gather_round(struct search_call *call, struct fanout_request request,
    const struct ft_counts *counts, struct fanout_parts *parts)
{
    struct cmd *c = call->cmd;
    const struct ft_settings s = search_call_settings(call);
    const uint64_t numbers[] = {call->index->checksum, (uint64_t)request.timeout_ms, !counts,
        c->out->version == 3, s.dialect, s.scorer, s.prefix_min, s.expansions_max,
        s.search_rows_max, s.aggregate_rows_max};
    struct buf context = {0}, error = {0}, *reply = c->out->buf;
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        pack_number(&context, numbers[i]);
    ft_counts_pack(&context, counts ?: &(struct ft_counts){0});
    request.round = counts != NULL;
    request.context = &context;
    c->out->buf = &error; /* an error becomes the work's */
    const bool done = fanout_of(c)->gather(c, &request, parts);
    c->out->buf = reply;
    if (error.len >= 3)
        ft_fail(&call->work, "%.*s", (int)error.len - 3, error.data + 1);
    buf_destroy(&context);
    buf_destroy(&error);
    return done || ft_fail_owner(&call->work);
}

bool
search_fanout_gather(struct search_call *call, struct fanout_request request, bool with_scores,
    struct fanout_parts *parts)
{
    struct ft_counts counts = {0};
    if (request.timeout_ms < 0)
        request.timeout_ms = config_number(call->cmd->engine, PARAM_SEARCH_TIMEOUT);
    call->timeout_ms = request.timeout_ms;
    if (with_scores &&
        !(gather_round(call, request, NULL, parts) &&
            ft_counts_sum(parts->all, parts->count, &counts, &call->work)))
        return false;
    return gather_round(call, request, &counts, parts);
}

/* ---- a shard ---- */

static bool
read_context(struct search_call *call)
{
    struct unpack in = call->part->context;
    struct search_asked *a = &call->asked;
    const uint64_t checksum = unpack_number(&in);
    a->timeout_ms = (int64_t)unpack_number(&in);
    a->only_counts = unpack_number(&in);
    call->cmd->out->version = unpack_number(&in) ? 3 : 2;
    a->settings.dialect = (unsigned)unpack_number(&in);
    a->settings.scorer = (unsigned)unpack_number(&in);
    a->settings.prefix_min = unpack_number(&in);
    a->settings.expansions_max = unpack_number(&in);
    a->settings.search_rows_max = unpack_number(&in);
    a->settings.aggregate_rows_max = unpack_number(&in);
    if (a->timeout_ms < 0 || a->settings.dialect < 1 || a->settings.dialect > 4 ||
        a->settings.scorer > FT_DOCSCORE)
        unpack_fail(&in);
    if (!ft_counts_unpack(&in, &a->shard.counts, &call->work))
        return false;
    if (call->index && call->index->checksum == checksum)
        return true;
    call->part->refusal = "it has a different definition of the index, or none";
    return ft_fail_owner(&call->work);
}

static bool
list_leaving_keys(struct search_call *call, struct ft_text *list)
{
    struct search_shards all = {0};
    bool taken;
    for (unsigned shard = 0; shard < call->cmd->engine->region->nshards; shard++)
        search_shards_add(&all, shard);
    if (!search_call_lock(call, &all, &taken))
        return false;
    fanout_of(call->cmd)->list_leaving(call->cmd, call->part);
    search_call_unlock(call, taken);
    *list = (struct ft_text){call->part->leaving.data, call->part->leaving.len};
    return ft_step(&call->work, list->len / 4) && ft_keep(&call->work, list);
}

bool
search_fanout_answer(struct search_call *call, search_call_fn *fn)
{
    struct cmd *c = call->cmd;
    struct ft_text before, after;
    buf_clear(&call->part->out, SIZE_MAX);
    if (!read_context(call))
        return false;
    call->asked.had_other_keys = fanout_of(c)->has_other_keys(c->engine, call->part);
    if (!call->part->has_leaving)
        return fn(call);
    if (c->row->flags & CMD_WRITE)
        return fn(call) && list_leaving_keys(call, &after);
    if (!list_leaving_keys(call, &before) || !fn(call) || !list_leaving_keys(call, &after))
        return false;
    call->keys_changed = !ft_text_equal(before, after);
    return !call->keys_changed;
}

bool
search_fanout_count(struct search_call *call, const struct ft_query *query)
{
    struct ft_counts counts;
    if (!ft_counts_take(query, &call->view.ft, &counts, &call->work))
        return false;
    ft_counts_pack(&call->part->out, &counts);
    return true;
}

/* ---- documents of other slots ---- */

/* The slot of each document, kept while the node has keys that parts do not cover. A segment never
 * changes, and has a random seed. */
static struct cached_slots {
    const char *root;
    uint64_t seed;
    uint32_t documents, known;
    uint16_t *slots;
} cache[CACHED_SEGMENTS];

static void
forget_slots(struct cached_slots *entry)
{
    free(entry->slots);
    *entry = (struct cached_slots){0};
}

/* Valid until the next call. A new segment replaces the smallest one, which is cheapest to read. */
static const uint16_t *
slots_of(const struct ft_segment *s, struct ft_work *w)
{
    struct cached_slots *entry = NULL, *smallest = cache;
    for (struct cached_slots *at = cache; at < cache + CACHED_SEGMENTS; at++) {
        if (at->root == s->storage.root && at->seed == s->head.seed &&
            at->documents == s->head.documents && at->documents >= CACHED_DOCUMENTS_MIN)
            entry = at;
        if (at->documents < smallest->documents)
            smallest = at;
    }
    if (!entry) {
        uint16_t *slots = calloc((size_t)s->head.documents + 1, sizeof *slots);
        if (!slots) {
            ft_fail_memory(w);
            return NULL;
        }
        forget_slots(entry = smallest);
        *entry = (struct cached_slots){s->storage.root, s->head.seed, s->head.documents, 0, slots};
    }
    for (struct ft_text key; entry->known < entry->documents; entry->known++) {
        if (!ft_step(w, 4) || !ft_segment_key(s, entry->known, &key, w))
            return NULL;
        entry->slots[entry->known] = keyslot_of(key.bytes, key.len);
    }
    return entry->slots;
}

static bool
is_excluded(struct search_call *call, const struct ft_segment *s, uint32_t document)
{
    struct ft_text key;
    return call->part->excluded_count > 0 && ft_step(&call->work, 8) &&
        ft_segment_key(s, document, &key, &call->work) &&
        !fanout_of(call->cmd)->covers(call->part, key.bytes, key.len);
}

static bool
hide_uncovered(struct search_call *call, struct ft_segment *s)
{
    struct ft_view *view = &call->view.ft;
    const uint16_t *slots = slots_of(s, &call->work);
    uint32_t *hidden = ft_alloc_raw(&call->work, (size_t)s->head.documents + 1, sizeof *hidden);
    uint32_t count = 0, old = 0;
    if (!slots || !hidden || !ft_step(&call->work, s->head.documents / 4))
        return false;
    for (uint32_t d = 0; d < s->head.documents; d++) {
        if (old < s->hidden_count && s->hidden[old] == d) {
            hidden[count++] = s->hidden[old++];
        } else if ((!slot_set_has(&call->part->slots, slots[d]) || is_excluded(call, s, d)) &&
            ft_state_lives(ft_segment_state(s, d), view->generation)) {
            hidden[count++] = d;
            view->documents--;
            view->length_sum -= ft_state_length(ft_segment_state(s, d));
        }
    }
    s->hidden = hidden;
    s->hidden_count = count;
    return !call->work.stop;
}

bool
search_fanout_narrow(struct search_call *call)
{
    struct search_view *v = &call->view;
    v->ft.shard = &call->asked.shard;
    /* Asked before and after the view, since copies may arrive or be deleted meanwhile. */
    if (!call->asked.had_other_keys &&
        !fanout_of(call->cmd)->has_other_keys(v->engine, call->part)) {
        for (unsigned i = 0; i < CACHED_SEGMENTS; i++)
            if (cache[i].slots)
                forget_slots(&cache[i]);
        return true;
    }
    for (uint32_t i = 0; i < v->ft.segment_count; i++)
        if (!hide_uncovered(call, &v->segments[i]))
            return false;
    return true;
}
