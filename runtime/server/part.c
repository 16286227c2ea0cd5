/* part.c - lays out the parts' memory and calls their callbacks (see part.h).
 *
 * The rows are found by their names alone: the files that hold them lie in higher folders, which
 * this one does not include.
 */
#include "runtime/server/part.h"

#include <stdlib.h>

#include "runtime/call/cmd.h"
#include "runtime/call/session.h"
#include "runtime/config/event_class.h"
#include "runtime/server/control.h"
#include "runtime/server/engine.h"
#include "shm/alloc/shm_account.h"
#include "shm/alloc/shm_back.h"

#define PIECE 64u /* pieces begin at cache lines */

#define PART(name) extern const struct part part_##name;
#include "runtime/server/tbl_parts.h"
#undef PART

#define PART(name) [PART_##name] = &part_##name,
static const struct part *const parts[PARTS] = {
#include "runtime/server/tbl_parts.h"
};
#undef PART

struct part_places part_places;

static size_t in_session[PARTS], session_bytes; /* where a part's bytes lie in session->parts */
/* parts with session_memory, which runs whenever a client is served */
static const struct part *with_memory[PARTS + 1];
static const struct part *with_keys[PARTS + 1];   /* parts with a function under "keys" */
static const struct part *with_events[PARTS + 1]; /* parts with one under "events of keys" */

/* Each request pays for these calls, so they do not read the parts themselves. */
static void (*turn_functions[PARTS + 1])(struct engine *e);

static size_t
padded(size_t n)
{
    return (n + PIECE - 1) / PIECE * PIECE;
}

/* Every program that reads a control page needs the offsets, tools and tests too. */
static __attribute__((constructor)) void
lay_out_parts(void)
{
    size_t at = padded(sizeof(struct control_sh));
    unsigned n = 0, k = 0, v = 0, turns = 0;
    for (unsigned i = 0; i < PARTS; i++) {
        part_places.shared[i] = at;
        at += padded(parts[i]->shared);
        part_places.each[i] = part_places.worker;
        part_places.worker += padded(parts[i]->each);
        in_session[i] = session_bytes;
        session_bytes += (parts[i]->session + 7) / 8 * 8;
        if (parts[i]->turn)
            turn_functions[turns++] = parts[i]->turn;
        if (parts[i]->session_memory)
            with_memory[n++] = parts[i];
        if (parts[i]->key_changed || parts[i]->key_loaded || parts[i]->db_flushed ||
            parts[i]->dbs_swapped)
            with_keys[k++] = parts[i];
        if (parts[i]->key_expires || parts[i]->before_commit)
            with_events[v++] = parts[i];
    }
    part_places.workers = at;
}

static void
defer_backing(const struct shm_region *r, char *piece, const struct part_later *later)
{
    if (later->bytes > 0)
        shm_back_later(r, piece + later->at, later->bytes);
}

void
parts_later(const struct shm_region *r, unsigned workers)
{
    for (unsigned i = 0; i < PARTS; i++) {
        defer_backing(r, part_shared(r->shared, i), &parts[i]->later);
        for (unsigned w = 0; w < workers; w++)
            defer_backing(r, part_of_worker(r->shared, i, w), &parts[i]->each_later);
    }
}

bool
parts_carryover(unsigned i, struct control_carryover_value_sh *last)
{
    for (unsigned p = 0; p < PARTS; p++)
        for (const struct part_carryover *l = parts[p]->carryover; l && l->number != 0; l++)
            if (i-- == 0) {
                *last = (struct control_carryover_value_sh){.number = l->number,
                    .words = 1,
                    .bytes = (uint32_t)l->bytes,
                    .at = part_places.shared[p] + l->at};
                return true;
            }
    return false;
}

/* ---- a process ------------------------------------------------------------------------------- */

void
parts_start(struct control_sh *c)
{
    for (unsigned i = 0; i < PARTS; i++)
        if (parts[i]->start)
            parts[i]->start(c);
}

static void
close_first_parts(struct engine *e, unsigned n)
{
    while (n-- > 0)
        if (parts[n]->close)
            parts[n]->close(e);
}

bool
parts_open(struct engine *e)
{
    for (const struct part *const *p = with_keys; *p; p++)
        if ((*p)->key_changed && !(*p)->is_index)
            e->exec.events = e->exec.events_always = EVENTS_FOLLOWED;
    for (unsigned i = 0; i < PARTS; i++) {
        if (!parts[i]->open || parts[i]->open(e))
            continue;
        close_first_parts(e, i);
        return false;
    }
    return true;
}

#define EACH(name)                                                                                 \
    void parts_##name(struct engine *e)                                                            \
    {                                                                                              \
        for (unsigned i = 0; i < PARTS; i++)                                                       \
            if (parts[i]->name)                                                                    \
                parts[i]->name(e);                                                                 \
    }
EACH(inherit)
EACH(regular)
#undef EACH

void
parts_turn(struct engine *e)
{
    for (unsigned i = 0; turn_functions[i]; i++)
        turn_functions[i](e);
}

void
parts_close(struct engine *e)
{
    close_first_parts(e, PARTS);
}

void
parts_undone(struct cmd *c)
{
    for (unsigned i = 0; i < PARTS; i++)
        if (parts[i]->undone)
            parts[i]->undone(c);
}

void
parts_rolled_back(struct engine *e)
{
    for (unsigned i = 0; i < PARTS; i++)
        if (parts[i]->rolled_back)
            parts[i]->rolled_back(e);
}

void
parts_request_end(struct engine *e, struct session *s)
{
    for (unsigned i = 0; i < PARTS; i++)
        if (parts[i]->request_end)
            parts[i]->request_end(e, s);
}

/* ---- keys ------------------------------------------------------------------------------------ */

bool
parts_key_changed(struct cmd *c, const struct key_ref *key, const struct shm_entry_sh *leaving)
{
    unsigned payer = shm_account_pay(c->tx, SHM_PAYER_NONE);
    bool ok = true;
    for (const struct part *const *p = with_keys; *p && ok; p++)
        ok = !(*p)->key_changed || (*p)->key_changed(c, key, leaving);
    shm_account_pay(c->tx, payer);
    return ok;
}

bool
parts_key_loaded(struct cmd *c, const struct key_ref *key)
{
    unsigned payer = shm_account_pay(c->tx, SHM_PAYER_NONE);
    bool ok = true;
    for (const struct part *const *p = with_keys; *p && ok; p++)
        ok = !(*p)->key_loaded || (*p)->key_loaded(c, key);
    shm_account_pay(c->tx, payer);
    return ok;
}

bool
parts_db_flushed(struct engine *e, unsigned shard, unsigned db)
{
    unsigned payer = shm_account_pay(&e->tx, SHM_PAYER_NONE);
    bool ok = true;
    for (const struct part *const *p = with_keys; *p && ok; p++)
        ok = !(*p)->db_flushed || (*p)->db_flushed(e, shard, db);
    shm_account_pay(&e->tx, payer);
    return ok;
}

bool
parts_dbs_swapped(struct cmd *c, unsigned shard, unsigned a, unsigned b)
{
    unsigned payer = shm_account_pay(c->tx, SHM_PAYER_NONE);
    bool ok = true;
    for (const struct part *const *p = with_keys; *p && ok; p++)
        ok = !(*p)->dbs_swapped || (*p)->dbs_swapped(c, shard, a, b);
    shm_account_pay(c->tx, payer);
    return ok;
}

void
parts_key_expires(struct cmd *c, const struct key_ref *key)
{
    for (const struct part *const *p = with_events; *p; p++)
        if ((*p)->key_expires)
            (*p)->key_expires(c, key);
}

void
parts_before_commit(struct cmd *c)
{
    for (const struct part *const *p = with_events; *p; p++)
        if ((*p)->before_commit)
            (*p)->before_commit(c);
}

/* ---- a client -------------------------------------------------------------------------------- */

void *
part_session(struct session *s, enum part_id id)
{
    if (!s->parts)
        s->parts = calloc(1, session_bytes);
    return part_session_peek(s, id);
}

void *
part_session_peek(const struct session *s, enum part_id id)
{
    return s->parts ? s->parts + in_session[id] : NULL;
}

size_t
parts_session_memory(const struct session *s)
{
    size_t n = s->parts ? session_bytes : 0;
    for (const struct part *const *p = with_memory; *p; p++)
        n += (*p)->session_memory(s);
    return n;
}

void
parts_session_describe(const struct session *s, char *to, size_t room)
{
    size_t n = 0;
    for (unsigned i = 0; i < PARTS; i++)
        if (parts[i]->session_describe)
            n += parts[i]->session_describe(s, to + n, room - 1 - n);
    to[n] = '\0';
}

void
parts_session_reset(struct engine *e, struct session *s)
{
    for (unsigned i = 0; i < PARTS; i++)
        if (parts[i]->session_reset)
            parts[i]->session_reset(e, s);
}

bool
parts_session_permitted(const struct session *s, const struct acl_user *u)
{
    for (unsigned i = 0; i < PARTS; i++)
        if (parts[i]->session_permitted && !parts[i]->session_permitted(s, u))
            return false;
    return true;
}

void
parts_session_end(struct engine *e, struct session *s)
{
    for (unsigned i = 0; i < PARTS; i++)
        if (parts[i]->session_end)
            parts[i]->session_end(e, s);
    free(s->parts);
    s->parts = NULL;
}
