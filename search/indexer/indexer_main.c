/* indexer_main.c - the indexer's process: the work on search indexes that no writer does.
 *
 * It walks over the keys that were there before an index, indexes what writers have left in the
 * lists, merges large segments, links vectors, and frees retired segments and idle cursors. The
 * master starts it when there is an index (master/supervise/vacant.h), and it ends when there has been none
 * for a while.
 *
 * With `search-indexers` above 1, each index belongs to one of the indexers (search_indexer_slot).
 * So an index's walk, large merges and graphs always have a single writer.
 *
 * It has no log ring, because it changes no key. It stays outside of the region's epochs, because
 * CONFIG SET and the end of the server wait for those.
 *
 * Process: indexers. Locks: the home shard and a few others, briefly. Crash: each step is
 * one transaction, and the successor goes on from the region's state.
 */
#include <poll.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/slice.h"
#include "runtime/memory/room.h"
#include "runtime/server/process.h"
#include "runtime/server/sealed.h"
#include "runtime/server/usage.h"
#include "search/index/ft_graph.h"
#include "search/store/search_changes.h"
#include "search/store/search_cursors.h"
#include "search/store/search_graph.h"
#include "search/store/search_merge.h"
#include "search/store/search_ready.h"
#include "search/store/search_upkeep.h"
#include "search/store/search_view.h"
#include "shm/tx/shm_gate.h"
#include "shm/alloc/shm_headroom.h"

#define SECOND_NS 1000000000LL
#define REST_NS (10 * SECOND_NS) /* without writes, an index is merged further; without an index, */
#define UNUSED_NS (10 * SECOND_NS) /* the process ends */
#define REGULAR_NS (SECOND_NS / 100)
#define COMPLAINT_NS (60 * SECOND_NS)
#define IDLE_SLEEP_MS 100
#define RETRY_SLEEP_MS 2
#define PATIENCE_US 2000u
#define WALK_STEPS 16u /* between two batches, unless they find a batch of keys before */

struct indexer {
    struct engine engine;
    const struct heritage *heritage;
    bool ends;
    bool blocked; /* work was left in this turn, because a lock or a claim was another's */
    bool merges;  /* its work is a merge, which delays the walks */
    int64_t regular_ns, used_ns, complained_ns;
};

/* What the manifest says is to be done. */
struct chores {
    bool other_format, walking, has_cursors;
    unsigned walk_shard;
    uint64_t noted, generation;
};

/* Also in the middle of long work. False: the work is to stop. */
static bool
indexer_report(void *arg, uint64_t steps)
{
    struct indexer *x = arg;
    struct engine *e = &x->engine;
    (void)steps;
    if (x->merges)
        search_ready_note_progress(e);
    process_turned(&e->region->slots[e->slot]);
    if (e->tx.nlocked == 0 && clock_ns() - x->regular_ns > REGULAR_NS) {
        x->regular_ns = clock_ns();
        x->ends |= process_orders(x->heritage) != PROCESS_GO_ON;
    }
    return !x->ends && shm_gate_is_open(e->region);
}

static void
begin_work(struct indexer *x, struct ft_work *work)
{
    ft_work_begin(work, indexer_report, x);
    work->memory_max = SIZE_MAX;
    x->engine.exec.patience_us = PATIENCE_US;
}

static void
end_work(struct indexer *x, const struct search_index *index, struct ft_work *work)
{
    const bool full = x->engine.tx.want == SHM_WANT_LIMIT;
    const bool failed = full || work->stop == FT_STOP_ERROR || work->stop == FT_STOP_MEMORY;
    if (full)
        room_ask(&x->engine, 0);
    if (failed && (x->complained_ns == 0 || clock_ns() - x->complained_ns > COMPLAINT_NS)) {
        x->complained_ns = clock_ns();
        log_warning("search index number %lu of database %u cannot be kept up to date: %s",
            (unsigned long)index->id, index->db, full ? "the region is full" : work->error);
    }
    ft_work_end(work);
}

static bool
find_chores(struct engine *e, const struct search_index *index, struct chores *chores)
{
    e->exec.patience_us = PATIENCE_US;
    if (!search_lock(e, SEARCH_HOME_ONLY))
        return false;
    const bool there = search_catalog_has(e, index);
    if (there)
        *chores = (struct chores){.other_format = index->sh->format != index->schema->format,
            .walking = index->sh->walking,
            .has_cursors = index->sh->cursors != 0,
            .walk_shard = search_walk_shard(e, index),
            .noted = search_changes_total(e->region, index->sh),
            .generation = index->sh->generation};
    search_unlock(e);
    return there;
}

static bool
retire_outdated_segments(struct engine *e, const struct search_index *index)
{
    search_report_promise_rebuild(e, index);
    return search_segments_retire_all(e, index->sh);
}

/* Graphs do not depend on words, so they outlast a change of libraries. */
static bool
drop_outdated_graphs(struct engine *e, struct shm_search_index_sh *sh)
{
    return (uint32_t)sh->format == FT_SEGMENT_FORMAT ||
        (search_graph_free_all(e, sh) && shm_tx_set64(&e->tx, &sh->graphs, 0));
}

/* Another version of the program, or of its libraries, has written the segments. */
static bool
begin_anew(struct engine *e, const struct search_index *index)
{
    struct shm_tx *tx = &e->tx;
    return search_begin(e, SEARCH_HOME_ONLY, true) &&
        search_end(e,
            search_catalog_has(e, index) && retire_outdated_segments(e, index) &&
                drop_outdated_graphs(e, index->sh) && shm_tx_set64(tx, &index->sh->failures, 0) &&
                shm_tx_set64(tx, &index->sh->format, index->schema->format) &&
                shm_tx_set64(tx, &index->sh->documents, 0) &&
                shm_tx_set64(tx, &index->sh->length_sum, 0) &&
                shm_tx_set64(tx, &index->sh->whole_fields, 0) && search_walk_restart(e, index));
}

/* Updates *chores. */
static bool
walk_on(struct engine *e, const struct search_index *index, struct chores *chores)
{
    unsigned steps = 0;
    while (chores->walking && chores->noted < SEARCH_BATCH_KEYS && steps < WALK_STEPS) {
        struct search_shards locks = *SEARCH_HOME_ONLY;
        search_shards_add(&locks, chores->walk_shard);
        if (!search_begin(e, &locks, false) ||
            !search_end(e,
                search_catalog_has(e, index) && index->sh->walking &&
                    search_walk_shard(e, index) == chores->walk_shard &&
                    search_walk_step(e, index)) ||
            !find_chores(e, index, chores))
            break;
        search_ready_note_progress(e);
        steps++;
    }
    return steps > 0;
}

/* Removes the idle ones, or all if keys will soon need their memory. */
static void
expire_cursors(struct engine *e, const struct search_index *index)
{
    if (!search_begin(e, SEARCH_HOME_ONLY, true))
        return;
    const int64_t before_ms = search_cursors_fit_region(e, 0) ? search_cursors_now_ms() : INT64_MAX;
    search_end(e, search_catalog_has(e, index) && search_cursors_expire(e, index->sh, before_ms));
}

/* Only after a change, and once more after a rest: looking costs a transaction. */
static bool
merge_if_due(struct indexer *x, struct search_index *index, uint64_t generation)
{
    const int64_t now_ns = clock_ns();
    const bool changed = index->seen_generation != generation;
    const bool rested = !changed && index->seen_ns != 0 && now_ns - index->seen_ns > REST_NS;
    struct ft_work work;
    if (!changed && !rested)
        return false;
    begin_work(x, &work);
    x->merges = true;
    const bool merged = search_merge(
        &x->engine, index, rested ? SEARCH_MERGE_RESTED : SEARCH_MERGE_ANY, &work);
    x->merges = false;
    if (!merged) { /* after a failure, too: it would be as costly at the next turn */
        index->seen_generation = generation;
        index->seen_ns = rested ? 0 : now_ns;
    }
    end_work(x, index, &work);
    return merged;
}

static bool
tend_graphs(struct indexer *x, struct search_index *index)
{
    const struct ft_schema *s = index->schema;
    bool done = false;
    for (const struct ft_field *f = s->fields; f < s->fields + s->field_count; f++) {
        struct ft_work work;
        if (!ft_field_has_graph(f))
            continue;
        begin_work(x, &work);
        done |= search_graph_tend(&x->engine, index, f, &work);
        x->blocked |= x->engine.tx.want == SHM_WANT_LOCK;
        end_work(x, index, &work);
    }
    return done;
}

/* True: it has done something, so there may be more to do. */
static bool
tend_index(struct indexer *x, struct search_index *index)
{
    struct engine *e = &x->engine;
    struct chores chores;
    if (!find_chores(e, index, &chores))
        return false;
    if (chores.other_format)
        return begin_anew(e, index);
    bool done = walk_on(e, index, &chores);
    if (chores.noted > 0) {
        struct ft_work work;
        begin_work(x, &work);
        const bool published = search_catch_up(e, index, SIZE_MAX, &work);
        x->blocked |= !published && work.stop != FT_STOP_ERROR && chores.noted >= SEARCH_LIST_FULL;
        /* Fewer records are a trickle: they wait for the next turn, and make larger segments. */
        done |= published && chores.noted >= SEARCH_NOTED_DUE;
        if (work.stop == FT_STOP_ERROR || work.stop == FT_STOP_MEMORY)
            search_set_starved(e, true); /* or writers would wait without end */
        end_work(x, index, &work);
    }
    x->blocked |= chores.walking && !done;
    if (chores.has_cursors)
        expire_cursors(e, index);
    if (!chores.walking && chores.noted < SEARCH_BATCH_KEYS * 4) /* clients wait for those */
        done |= tend_graphs(x, index);
    return merge_if_due(x, index, chores.generation) || done;
}

/* What concerns all indexes. */
static bool
begin_turn(struct indexer *x)
{
    struct engine *e = &x->engine;
    if (!search_begin(e, SEARCH_HOME_ONLY, true))
        return false;
    const bool ok = search_catalog_refresh(e, SHM_SEARCH_HOME) &&
        (!search_root(e) || search_segments_free_retired(e));
    search_cursors_recount(e);
    if (ok) {
        search_report_write(e);
        search_ready_update(e);
    }
    return search_end(e, ok);
}

static bool
indexer_turn(struct indexer *x)
{
    struct engine *e = &x->engine;
    bool done = false;
    x->blocked = !begin_turn(x);
    if (x->blocked)
        return false;
    for (size_t i = 0; i < e->search->count && indexer_report(x, 0); i++) {
        struct search_index *index = e->search->indexes[i];
        if (search_indexer_slot(e, index->ordinal) != e->slot)
            continue;
        search_index_retain(index);
        done |= tend_index(x, index);
        search_index_release(index);
    }
    return done;
}

static void
indexer_sleep(struct indexer *x)
{
    struct engine *e = &x->engine;
    struct pollfd wait_for[] = {{.fd = x->heritage->wake[e->slot], .events = POLLIN},
        {.fd = x->heritage->orders, .events = POLLIN}};
    const bool soon = x->blocked && shm_gate_is_open(e->region) && !search_is_starved(e);
    uint64_t count;
    engine_publish(e);
    usage_publish(e);
    sealed_log_blocked();
    poll(wait_for, 2, soon ? RETRY_SLEEP_MS : IDLE_SLEEP_MS);
    ssize_t n = read(wait_for[0].fd, &count, sizeof count);
    (void)n; /* the region tells what is to be done */
    x->ends |= process_orders(x->heritage) != PROCESS_GO_ON;
}

bool
indexer_main(const struct heritage *h, unsigned slot)
{
    static struct indexer x; /* the process's only one; too large for the stack */
    if (!process_take(h, slot))
        return false;
    if (!engine_open(&x.engine, h->region, slot))
        never_reached("out of memory for the command context of a new process");
    x.heritage = h;
    shm_headroom_set_rank(SHM_RANK_INDEX);
    x.engine.tx.gate = SHM_TX_TURNS_BACK;
    x.used_ns = shm_search_is_used(h->region) ? clock_ns() : clock_ns() - UNUSED_NS;
    slice_set(SLICE_LONG); /* makes way at once for a worker that wakes on its core */
    sealed_start(&x.engine);
    process_up(h, slot);
    while (!x.ends && clock_ns() - x.used_ns < UNUSED_NS) {
        if (!indexer_report(&x, 0) || !indexer_turn(&x))
            indexer_sleep(&x);
        if (shm_search_is_used(h->region))
            x.used_ns = clock_ns();
    }
    engine_close(&x.engine);
    process_end(h, slot);
}
