/* search_totals.c - see search_totals.h. */
#include "search/commands/search_totals.h"

#include <math.h>
#include <stdio.h>

#include "search/commands/search_fanout.h"
#include "search/query/ft_pack.h"
#include "search/store/search_changes.h"
#include "search/store/search_cursors.h"
#include "search/store/search_graph.h"

static void
add_view(const struct search_view *v, struct search_totals *f)
{
    const bool is_rebuilt = v->manifest.format != v->ft.schema->format;
    for (uint32_t i = 0; i < v->ft.segment_count; i++) {
        const struct ft_head *head = &v->ft.segments[i].head;
        f->sums[SEARCH_STORED] += head->documents;
        f->sums[SEARCH_TERMS] += head->terms;
        f->sums[SEARCH_RECORDS] += head->records;
        f->sums[SEARCH_BYTES] += head->size;
    }
    f->sums[SEARCH_SEGMENTS] = v->ft.segment_count;
    f->sums[SEARCH_FAILURES] = v->manifest.failures;
    f->sums[SEARCH_WALKING] = v->manifest.walking || is_rebuilt;
    f->progress = is_rebuilt ? 0 : search_walk_progress(&v->manifest);
    f->last_failure = v->manifest.last_failure;
}

static bool
read_own_figures(struct search_call *call, struct search_totals *f)
{
    const struct engine *e = call->cmd->engine;
    bool taken;
    if (!search_call_view_now(call) ||
        !ft_view_count(&call->view.ft, &f->sums[SEARCH_DOCUMENTS], &call->work) ||
        !search_call_lock(call, SEARCH_HOME_ONLY, &taken))
        return false;
    f->sums[SEARCH_CURSORS] = search_cursors_count(e->region, call->index->sh);
    f->sums[SEARCH_GRAPH_BYTES] = search_graph_bytes(e->region, call->index->sh);
    f->sums[SEARCH_UNLINKED] = search_graph_unlinked(e->region, call->index);
    for (size_t i = 0; i < e->search->count; i++)
        f->sums[SEARCH_ALL_CURSORS] += search_cursors_count(e->region, e->search->indexes[i]->sh);
    search_call_unlock(call, taken);
    add_view(&call->view, f);
    return true;
}

static void
pack_figures(struct search_call *call, const struct search_totals *f)
{
    struct buf *out = &call->part->out;
    for (unsigned i = 0; i < SEARCH_SUMS; i++)
        pack_number(out, i == SEARCH_DOCUMENTS || call->part->is_first ? f->sums[i] : 0);
    pack_double(out, f->progress);
    pack_string(out, f->last_failure.key, strlen(f->last_failure.key));
    pack_string(out, f->last_failure.reason, strlen(f->last_failure.reason));
}

static bool
add_part(struct unpack *in, struct search_totals *f, struct ft_work *w)
{
    struct shm_search_failure_sh *last = &f->last_failure;
    for (unsigned i = 0; i < SEARCH_SUMS; i++)
        f->sums[i] += unpack_number(in);
    f->progress = fmin(f->progress, unpack_double(in));
    const struct ft_text key = ft_unpack_text(in), reason = ft_unpack_text(in);
    if (reason.len > 0) {
        snprintf(last->key, sizeof last->key, "%.*s", (int)key.len, key.bytes);
        snprintf(last->reason, sizeof last->reason, "%.*s", (int)reason.len, reason.bytes);
    }
    return ft_unpack_end(in, w);
}

bool
search_totals_read(struct search_call *call, struct search_totals *f)
{
    struct fanout_parts parts;
    *f = (struct search_totals){.progress = 1};
    if (!search_fanout_coordinates(call)) {
        const bool done = read_own_figures(call, f);
        if (done && call->part)
            pack_figures(call, f);
        return done;
    }
    if (!search_fanout_gather(call, (struct fanout_request){.timeout_ms = -1}, false, &parts))
        return false;
    for (size_t i = 0; i < parts.count; i++)
        if (!add_part(&parts.all[i], f, &call->work))
            return false;
    return true;
}
