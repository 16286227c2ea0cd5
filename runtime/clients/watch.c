/* watch.c - WATCH and its observers (see watch.h). */
#include "runtime/clients/watch.h"

#include <stdlib.h>

#include "lib/base/decimal.h"
#include "runtime/clients/clients.h"
#include "runtime/clients/cmd_multi.h"
#include "runtime/connections/conn_mark.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"
#include "runtime/watch/watch_mark.h"

static size_t
memory_of(const struct session *s)
{
    return observing_bytes(s->watch);
}

const struct part part_watch = {.name = "watch",
    .db_flushed = watch_mark_flushed,
    .dbs_swapped = watch_mark_swapped,
    .session_memory = memory_of,
    .session_reset = watch_end,
    .session_end = watch_end};

static unsigned
watched_count(const struct session *s)
{
    return s->watch ? s->watch->count : 0;
}

/* Updates the statistics; `before` is the client's earlier number of keys. */
static void
count_keys(struct engine *e, const struct session *s, unsigned before)
{
    struct control_slot_sh *own = &e->control->slot[e->slot];
    unsigned now = watched_count(s);
    if (now == before)
        return;
    control_gauge_add(&own->watched_keys, (int64_t)now - before);
    control_gauge_add(&own->watching, (now > 0) - (before > 0));
}

/* ---- WATCH ------------------------------------------------------------------------------ */

/* The command may run again, and then finds some of its keys listed without their observers. */
static bool
watch_key(struct cmd *c, const struct cmd_key *k, uint32_t lasts)
{
    struct engine *e = c->engine;
    struct session *s = c->session;
    const struct observed_key key = {.position = k->position, .db = c->db};
    if (!observing_make_room(e, &s->watch, SHM_OBSERVER_WATCHES) ||
        !observing_note(s->watch, &key)) {
        c->tx->want = SHM_WANT_HEAP;
        return false;
    }
    if (observing_find(e, s->watch, &key))
        return true;
    /* Nobody knows what became of the key since a sweep or a load removed its observer. */
    const uint32_t state = observing_index(s->watch, &key) < s->watch->observed
        ? WATCH_CHANGED
        : watch_mark_state(c, k->shard, key.db, key.position) | lasts;
    return observing_add(e, s->watch, &key, state, NULL, 0);
}

void
cmd_watch(struct cmd *c)
{
    c->session_only = true; /* also if it fails: in MULTI only EXEC's commit may note its request */
    if (c->session->multi) {
        cmd_error(c, "ERR WATCH inside MULTI is not allowed");
        return;
    }
    /* A saved list must never lack a key: it is written again, or left out once it is too long. */
    conn_mark.changed = conn_mark.text_changed = true;
    unsigned i = 0, before = watched_count(c->session);
    const uint64_t request = c->session->record ? c->session->record->commands : 0;
    if (c->session->watch && c->session->watch->request != request) /* else it is running again */
        c->session->watch->observed = before;
    const uint32_t lasts = before + c->nkeys <= WATCH_LASTING_MAX ? SHM_OBSERVER_LASTS : 0;
    while (i < c->nkeys && watch_key(c, &c->keys[i], lasts))
        i++;
    count_keys(c->engine, c->session, before);
    if (c->session->watch)
        c->session->watch->request = request;
    if (i == c->nkeys)
        resp_out_ok(c->out);
}

void
cmd_unwatch(struct cmd *c)
{
    if (!c->inside) /* there EXEC has ended it */
        watch_end(c->engine, c->session);
    resp_out_ok(c->out);
}

bool
watch_lost(struct engine *e, struct session *s)
{
    static const struct observed_key unobserved;
    unsigned before = watched_count(s);
    bool ok = observing_make_room(e, &s->watch, SHM_OBSERVER_WATCHES) &&
        observing_note(s->watch, &unobserved);
    count_keys(e, s, before);
    return ok;
}

/* ---- EXEC ------------------------------------------------------------------------------- */

bool
watch_was_changed(struct cmd *c)
{
    struct engine *e = c->engine;
    const struct observing *w = c->session->watch;
    bool changed = false;
    for (unsigned i = 0; i < w->count && !changed; i++) {
        const struct observed_key *k = &w->key[i];
        const struct shm_observer_sh *o = observing_find(e, w, k);
        unsigned shard = shm_region_shard(e->region, k->position);
        changed = !o || /* it was swept, or the data were reloaded */
            (o->state & WATCH_CHANGED) ||
            ((o->state & WATCH_EXISTS) &&
                watch_mark_state(c, shard, k->db, k->position) == WATCH_STALE);
    }
    observing_remove(e, w);
    return changed;
}

void
watch_done(struct engine *e, struct session *s)
{
    unsigned before = watched_count(s);
    observing_free(s->watch);
    s->watch = NULL;
    count_keys(e, s, before);
}

void
watch_end(struct engine *e, struct session *s)
{
    struct observing *w = s->watch;
    unsigned before = watched_count(s);
    s->watch = NULL;
    count_keys(e, s, before);
    observing_end(e, w);
}

/* ---- moving to another worker ----------------------------------------------------------- */

/* The words of the saved request. Each key is a database and a position. */
enum { SAVED_SLOT = 1, SAVED_GENERATION, SAVED_ID, SAVED_KEYS };

bool
watch_began_here(const struct engine *e, const struct session *s)
{
    return s->watch && s->watch->slot == e->slot && s->watch->generation == e->tx.generation;
}

void
watch_keep_saved(struct session *s)
{
    s->watch->saved = true;
    conn_mark.text_changed = true;
}

void
watch_save(const struct session *s, bool has_room, struct resp_out *out)
{
    const struct observing *w = s->watch;
    if (!w || (!w->saved && (!has_room || w->count > WATCH_LASTING_MAX)))
        return;
    resp_out_array(out, SAVED_KEYS + 2 * (uint64_t)w->count);
    resp_out_bulk_str(out, WATCH_SAVED);
    resp_out_bulk_int(out, w->slot);
    resp_out_bulk_int(out, w->generation);
    resp_out_bulk_int(out, (int64_t)w->id);
    for (unsigned i = 0; i < w->count; i++) {
        resp_out_bulk_int(out, w->key[i].db);
        resp_out_bulk_int(out, (int64_t)w->key[i].position);
    }
}

static uint64_t
saved_number(const struct resp_arg *word)
{
    int64_t n = 0;
    decimal_read(word->data, word->len, &n);
    return (uint64_t)n;
}

bool
watch_resume(struct engine *e, struct session *s, int argc, const struct resp_arg *argv)
{
    if (s->watch || argc < SAVED_KEYS || saved_number(&argv[SAVED_SLOT]) >= e->region->nslots ||
        !observing_make_room(e, &s->watch, SHM_OBSERVER_WATCHES))
        return false;
    s->watch->slot = (uint16_t)saved_number(&argv[SAVED_SLOT]);
    s->watch->generation = (uint32_t)saved_number(&argv[SAVED_GENERATION]);
    s->watch->id = saved_number(&argv[SAVED_ID]);
    s->watch->saved = true;
    bool ok = true;
    for (int i = SAVED_KEYS; i + 1 < argc && ok; i += 2) {
        const struct observed_key key = {
            .db = (unsigned)saved_number(&argv[i]), .position = saved_number(&argv[i + 1])};
        ok = observing_make_room(e, &s->watch, SHM_OBSERVER_WATCHES) &&
            observing_note(s->watch, &key);
    }
    s->watch->observed = s->watch->count;
    count_keys(e, s, 0);
    return ok;
}
