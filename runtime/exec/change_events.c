/* change_events.c - see change_events.h. */
#include "runtime/exec/change_events.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/glob.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/server/moving.h"
#include "runtime/server/part.h"
#include "runtime/server/restoring.h"
#include "runtime/watch/serve.h"
#include "shm/tx/shm_lock.h"
#include "shm/tx/shm_mode.h"

#define KEPT_BYTES (64u << 10)
/* Another writer holds a stream's shard for about a microsecond, so this saves most restarts. */
#define SPIN_NS 20000
#define FINAL_SPIN_NS 100000000 /* of a transaction that cannot run again */

bool
change_events_open(struct engine *e)
{
    e->exec.change_events = calloc(1, sizeof *e->exec.change_events);
    return e->exec.change_events != NULL;
}

void
change_events_close(struct engine *e)
{
    buf_destroy(&e->exec.change_events->list);
    buf_destroy(&e->exec.change_events->scratch);
    free(e->exec.change_events);
    e->exec.change_events = NULL;
}

/* ---- the rules ---- */

/* The index of the stream with this name; nstreams if there is none. */
static unsigned
find_stream(const struct change_events *all, unsigned db, const char *key, size_t len)
{
    unsigned i = 0;
    while (i < all->nstreams &&
        (all->streams[i].db != db || all->streams[i].name.len != len ||
            memcmp(all->streams[i].name.data, key, len) != 0))
        i++;
    return i;
}

static unsigned
add_stream(const struct shm_region *r, struct change_events *all, const struct change_rule *rule)
{
    const unsigned i = find_stream(all, rule->db, rule->stream.data, rule->stream.len);
    struct change_target *stream = &all->streams[i];
    if (i == all->nstreams) {
        const uint64_t position = shm_table_position(r, rule->stream.data, rule->stream.len, false);
        *stream = (struct change_target){.name = rule->stream,
            .position = position,
            .db = rule->db,
            .shard = (uint16_t)shm_region_shard(r, position)};
        all->nstreams++;
    }
    if (rule->max_length > stream->max_length)
        stream->max_length = rule->max_length;
    return i;
}

void
change_events_read_rules(struct engine *e)
{
    struct change_events *all = e->exec.change_events;
    const uint64_t seen = atomic_load(&e->control->config.generation) + 1;
    if (seen != all->seen && !e->tx.active && !e->tx.reading) {
        all->seen = seen;
        all->nstreams = 0;
        config_read_text(e, PARAM_CHANGE_STREAM, all->text);
        change_rule_read(all->text, &all->rules);
        for (unsigned i = 0; i < all->rules.n; i++)
            all->stream_of[i] = (uint8_t)add_stream(e->region, all, &all->rules.at[i]);
    }
    /* A reloaded file may have rules together with cluster-enabled no, which needs a restart. */
    if (all->rules.n > 0 && !e->cluster)
        e->exec.events |= EVENTS_STREAMED;
    else
        e->exec.events &= ~(uint32_t)EVENTS_STREAMED;
}

bool
change_events_is_stream(const struct engine *e, unsigned db, const char *key, size_t len)
{
    const struct change_events *all = e->exec.change_events;
    return find_stream(all, db, key, len) < all->nstreams;
}

struct change_cover
change_events_cover(
    const struct engine *e, unsigned db, const char *key, size_t len, uint32_t classes)
{
    const struct change_events *all = e->exec.change_events;
    struct change_cover cover = {0};
    for (unsigned i = 0; i < all->rules.n; i++) {
        const struct change_rule *rule = &all->rules.at[i];
        if (rule->db != db || !(rule->classes & classes) ||
            !glob_match(rule->pattern.data, rule->pattern.len, key, len))
            continue;
        cover.streams |= 1u << all->stream_of[i];
        cover.values |= (unsigned)rule->has_values << all->stream_of[i];
    }
    if (cover.streams && (db >= e->region->databases || change_events_is_stream(e, db, key, len)))
        return (struct change_cover){0};
    return cover;
}

/* A hint, which may be outdated at once. */
static bool
is_locked(const struct shm_region *r, unsigned shard)
{
    return *(const volatile int *)&shm_lock_at(r, shard)->mutex.__data.__lock != 0;
}

bool
change_events_must_wait(
    const struct engine *e, unsigned db, const struct shm_entry_sh *entry, uint32_t classes)
{
    struct change_events *all = e->exec.change_events;
    struct string_view view;
    unsigned busy = 0;
    for (unsigned i = 0; i < all->nstreams; i++) {
        struct change_target *stream = &all->streams[i];
        stream->was_busy = stream->was_busy && !shm_tx_holds(&e->tx, stream->shard) &&
            is_locked(e->region, stream->shard);
        busy |= (unsigned)stream->was_busy << i;
    }
    if (busy == 0)
        return false;
    type_string_view_key(&view, e->region, entry);
    const char *key = type_string_whole(&view, &all->scratch);
    const bool waits = !key || (change_events_cover(e, db, key, view.len, classes).streams & busy);
    buf_clear(&all->scratch, KEPT_BYTES);
    return waits;
}

/* ---- the list ---- */

bool
change_events_are_own(const struct engine *e)
{
    return !e->tx.bare && !e->exec.applies && shm_mode_role_of(e->tx.mode) != SHM_ROLE_REPLICA &&
        !restoring_is_marked(e->control) && !moving_is_on(e->control);
}

void
change_events_append(
    struct engine *e, const struct change_event *event, const char *key, const void *detail)
{
    struct buf *list = &e->exec.change_events->list;
    xassert(e->tx.active && e->tx.deferred_len <= list->len);
    if (e->tx.deferred_len == 0)
        buf_clear(list, KEPT_BYTES);
    list->len = e->tx.deferred_len; /* the rest was undone */
    buf_append(list, event, sizeof *event);
    buf_append(list, key, event->key_len);
    if (event->detail_len > 0)
        buf_append(list, detail, event->detail_len);
    if (buf_failed(list))
        e->tx.want = SHM_WANT_HEAP;
    else
        e->tx.deferred_len = list->len;
}

void
change_events_note(struct cmd *c, const struct key_ref *key, uint32_t classes, const char *name,
    const struct buf *detail)
{
    struct engine *e = c->engine;
    if (!change_events_are_own(e) || c->tx->want != SHM_WANT_NOTHING)
        return;
    const uint8_t streams =
        change_events_cover(e, key->db, key->name, key->name_len, classes).streams;
    const struct change_event event = {.name = name,
        .key_len = key->name_len,
        .detail_len = detail ? detail->len : 0,
        .streams = streams,
        .detailed = streams,
        .is_urgent = c->tx->urgent};
    if (streams && detail && buf_failed(detail))
        c->tx->want = SHM_WANT_HEAP;
    else if (streams)
        change_events_append(e, &event, key->name, detail ? detail->data : NULL);
}

void
change_events_add_word(struct buf *detail, const char *prefix, const struct string_view *word)
{
    const size_t len = strlen(prefix) + word->len;
    buf_append(detail, &len, sizeof len);
    buf_append_str(detail, prefix);
    if (word->len == 0 || !buf_reserve(detail, word->len))
        return;
    type_string_copy(word, 0, detail->data + detail->len, word->len);
    detail->len += word->len;
}

bool
change_events_next(const struct engine *e, size_t *at, struct change_event *event, const char **key)
{
    const char *list = e->exec.change_events->list.data;
    if (*at == e->tx.deferred_len)
        return false;
    memcpy(event, list + *at, sizeof *event);
    *key = list + *at + sizeof *event;
    *at += sizeof *event + event->key_len + event->detail_len;
    xassert(*at <= e->tx.deferred_len);
    return true;
}

/* ---- before the commit ---- */

/* The wait is bounded, so it cannot deadlock. */
static bool
spin_for_shard(struct shm_tx *tx, unsigned shard)
{
    const int64_t until_ns = clock_ns() + (tx->final ? FINAL_SPIN_NS : SPIN_NS);
    while (clock_ns() < until_ns)
        if (shm_tx_try_enter(tx, shard))
            return true;
    return false;
}

static void
take_stream_shards(struct cmd *c, bool restarts)
{
    struct change_events *all = c->engine->exec.change_events;
    struct shm_tx *tx = c->tx;
    struct change_event event;
    const char *key;
    unsigned streams = 0;
    for (size_t at = 0; change_events_next(c->engine, &at, &event, &key);)
        streams |= event.streams;
    for (; streams; streams &= streams - 1) {
        struct change_target *stream = &all->streams[__builtin_ctz(streams)];
        stream->was_busy = !shm_tx_holds(tx, stream->shard) &&
            !shm_tx_try_enter(tx, stream->shard) && !spin_for_shard(tx, stream->shard);
        if (stream->was_busy && restarts)
            exec_tx_need_shard(c->engine, stream->shard);
        else if (stream->was_busy)
            tx->want = SHM_WANT_LOCK;
    }
}

/* An entry serves a waiting XREADGROUP, which may cause events too. Each round ends a wait. */
void
change_events_write_noted(struct cmd *c, bool restarts)
{
    struct shm_tx *tx = c->tx;
    while (tx->active && tx->want == SHM_WANT_NOTHING && tx->deferred_len > 0) {
        take_stream_shards(c, restarts);
        if (tx->want == SHM_WANT_NOTHING)
            parts_before_commit(c);
        tx->deferred_len = 0;
        buf_clear(&c->engine->exec.change_events->list, KEPT_BYTES);
        if (tx->want == SHM_WANT_NOTHING)
            serve_waiting(c);
    }
}

void
change_events_count_dropped(struct engine *e, uint64_t n)
{
    struct change_events *all = e->exec.change_events;
    if (all->dropped_at != e->tx.commits)
        all->dropped = 0;
    all->dropped_at = e->tx.commits;
    all->dropped += n;
    e->exec.dropped_entries += n;
}

void
change_events_undone(struct cmd *c)
{
    struct engine *e = c->engine;
    struct change_events *all = e->exec.change_events;
    if (all->dropped_at == e->tx.commits)
        e->exec.dropped_entries -= all->dropped;
    all->dropped = 0;
}
