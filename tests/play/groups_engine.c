/* groups_engine.c - the engines in which sentinels agree, in the place of sentinel/engine (see groups.h).
 *
 * An engine has up to three members, each on the disk of a sentinel. It answers a sentinel that reaches
 * most of them, and forgets everything when most are lost. Sentinels without one join the others', or
 * found one; of two engines that meet the one that has servers stays. One that has been silent for long is
 * no engine to join, and is left for one that answers.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/engine/engine.h"
#include "sentinel/engine/grow.h"
#include "sentinel/engine/others.h"
#include "sentinel/engine/part.h"
#include "sentinel/groups/agree.h"
#include "sentinel/groups/owner.h"
#include "sentinel/need.h"
#include "tests/play/etcd.h"
#include "tests/play/groups.h"

#define ENGINES 4096u
#define QUIET_MS 3000 /* a sentinel listens so long for others before it founds */
#define GROWS_MS 1000
#define BROKEN_MS 10000 /* an engine that has been silent for so long may be lost */
#define PLACES 3u       /* an engine's members */

struct place {
    int sentinel;
    unsigned disk; /* which one of that sentinel */
};

struct played {
    struct place place[PLACES];
    unsigned places;
    struct etcd *etcd;
};

bool engine_given;
static struct played *engines[ENGINES];
static unsigned founded;
static unsigned disk[SENTINELS], life[SENTINELS];
static struct store store[SENTINELS];
static int64_t worked[SENTINELS];     /* when the engine of this sentinel last did */
static struct engine file[SENTINELS]; /* what engine.json has of owner.c's */

void
engines_begin(void)
{
    founded = 0;
}

void
engine_lose(int sentinel)
{
    disk[sentinel]++;
    file[sentinel] = (struct engine){0};
}

void
engine_remember(struct engine *e)
{
    for (int i = 0; i < SENTINELS; i++)
        if (sentinels[i].engine == e) {
            memcpy(file[i].left, e->left, sizeof e->left);
            memcpy(file[i].lost, e->identity[0] ? e->identity : e->lost, sizeof e->lost);
        }
}

static bool
is_there(const struct place *p)
{
    return sentinel_runs[p->sentinel] && p->disk == disk[p->sentinel];
}

static bool
works(const struct played *e, int from)
{
    unsigned n = 0;
    for (unsigned i = 0; i < e->places; i++)
        n += is_there(&e->place[i]) && play_reaches(from, e->place[i].sentinel);
    return n > e->places / 2 || e->places == 0;
}

bool
engine_works(int sentinel)
{
    const struct engine *e = sentinels[sentinel].engine;
    return e && e->store && works(engines[e->store->which], sentinel);
}

int64_t
store_delay(const struct store *s)
{
    (void)s;
    return play_between(MS / 2, 6 * MS);
}

bool
store_works(const struct store *s)
{
    return works(engines[s->which], s->from);
}

bool
store_is_used(const struct store *s)
{
    return s->life == life[s->from];
}

/* ---- who has which engine (sentinel/engine/engine.h) ------------------------------------------ */

struct engine *
engine_of(const struct sentinel *s)
{
    return s->engine;
}

struct store *
engine_store(const struct sentinel *s)
{
    return s->engine->store;
}

static int
number(const struct sentinel *s)
{
    return (int)(s - sentinels);
}

/* The one that the sentinel's disk has a member of, as after a restart; ENGINES: none. */
static unsigned
own_engine(int sentinel)
{
    for (unsigned e = founded; e-- > 0;)
        for (unsigned i = 0; i < engines[e]->places; i++)
            if (engines[e]->place[i].sentinel == sentinel &&
                engines[e]->place[i].disk == disk[sentinel])
                return e;
    return ENGINES;
}

static void
use(struct sentinel *s, unsigned which)
{
    int i = number(s);
    store[i] = (struct store){
        .etcd = engines[which]->etcd, .from = i, .life = life[i], .which = which};
    s->engine->store = &store[i];
}

/* Returns which one. */
static unsigned
begin_engine(unsigned places)
{
    if (founded == ENGINES)
        abort();
    struct played *e = engines[founded] = need(sizeof *e);
    e->etcd = etcd_create();
    e->places = places;
    return founded++;
}

void
engine_open(struct sentinel *s)
{
    life[number(s)]++;
    s->engine = need(sizeof *s->engine);
    *s->engine = file[number(s)];
    s->engine->since_ms = clock_ms();
    s->engine->given = engine_given;
    worked[number(s)] = play_now;
    if (engine_given)
        use(s, founded ? 0 : begin_engine(0));
    else if (own_engine(number(s)) != ENGINES)
        use(s, own_engine(number(s)));
}

void
engine_close(struct sentinel *s)
{
    life[number(s)]++;
    json_decref(s->engine->record);
    free(s->engine);
    s->engine = NULL;
}

static void
found(struct sentinel *s)
{
    unsigned which = begin_engine(1);
    engines[which]->place[0] = (struct place){number(s), disk[number(s)]};
    use(s, which);
}

/* Has the engine of this sentinel no majority without it? */
static bool
ends_with(int sentinel)
{
    unsigned which = sentinels[sentinel].engine->store->which;
    return own_engine(sentinel) == which && engines[which]->places <= 2;
}

/* Has the engine of this sentinel been silent for long? */
static bool
is_broken(int sentinel)
{
    return play_now - worked[sentinel] > BROKEN_MS * MS;
}

/* Does a sentinel tell others of its engine? One that has no member of it, and gets no answer either, would
 * hand on a lost one for ever. */
static bool
tells(int sentinel)
{
    const struct engine *e = sentinels[sentinel].engine;
    return e->store && !is_broken(sentinel) &&
        (engine_works(sentinel) || own_engine(sentinel) == e->store->which);
}

/* Is that one to be kept, of two that meet? */
static bool
is_better(const struct engine *other, const struct engine *own)
{
    const struct played *a = engines[other->store->which], *b = engines[own->store->which];
    if (other->owns != own->owns)
        return other->owns;
    return a->places != b->places ? a->places > b->places : other->store->which < own->store->which;
}

static void
leave(struct sentinel *s)
{
    owner_leave(s, ends_with(number(s)));
    engine_lose(number(s));
    engine_remember(s->engine);
    agree_restart(s);
}

/* Leaves the own engine for a better one, or joins the first. Returns whether others may have one. */
static bool
look_at_others(struct sentinel *s)
{
    bool waits = false;
    for (int i = 0; i < SENTINELS; i++) {
        const struct engine *other = sentinels[i].engine;
        if (!sentinel_runs[i] || i == number(s) || !play_reaches(number(s), i))
            continue;
        waits |= i < number(s);
        if (!tells(i) || (s->engine->store && other->store->which == s->engine->store->which))
            continue;
        if (s->engine->store && !is_broken(number(s)) && !is_better(other, s->engine))
            continue;
        if (s->engine->store)
            leave(s);
        use(s, other->store->which);
        worked[number(s)] = play_now;
    }
    return waits;
}

/* Has another sentinel none? */
static bool
is_wanted(int from)
{
    for (int i = 0; i < SENTINELS; i++)
        if (sentinel_runs[i] && !sentinels[i].engine->store && play_reaches(from, i))
            return true;
    return false;
}

/* An engine that has been silent for long is given up by those who have no member of it; and by the others
 * as soon as somebody needs one. */
static void
give_up(struct sentinel *s)
{
    int i = number(s);
    if (!s->engine->store || !is_broken(i) || (own_engine(i) == store[i].which && !is_wanted(i)))
        return;
    leave(s);
    s->engine->store = NULL;
    s->engine->since_ms = clock_ms();
}

/* Three members, as soon as there are three sentinels. Who has lost its disk takes its old place; a new
 * sentinel takes that of one that is away. */
static void
grow(struct sentinel *s)
{
    struct played *e = engines[s->engine->store->which];
    struct place own = {number(s), disk[number(s)]};
    unsigned i = 0;
    if (!works(e, own.sentinel) || clock_ms() - s->engine->since_ms < GROWS_MS)
        return;
    while (i < e->places && e->place[i].sentinel != own.sentinel)
        i++;
    if (i == PLACES)
        for (i = 0; i < PLACES && is_there(&e->place[i]); i++)
            ;
    if (i == PLACES)
        return;
    e->place[i] = own;
    e->places += i == e->places;
}

/* What the engine's key `engine` says of its members. */
static void
tell_members(struct engine *x)
{
    const struct played *e = engines[x->store->which];
    json_t *list = needed(json_array());
    for (unsigned i = 0; i < e->places; i++)
        json_array_append_new(
            list, needed(json_pack("{s:s}", "id", sentinels[e->place[i].sentinel].id)));
    json_decref(x->record);
    x->record = needed(json_pack("{s:o}", "members", list));
}

void
engine_turn(struct sentinel *s)
{
    if (engine_given)
        return;
    bool waits = look_at_others(s);
    if (!s->engine->store || engine_works(number(s)))
        worked[number(s)] = play_now;
    give_up(s);
    if (!s->engine->store && !waits && clock_ms() - s->engine->since_ms > QUIET_MS)
        found(s);
    if (!s->engine->store)
        return;
    grow(s);
    tell_members(s->engine);
}

void
others_meet(struct sentinel *s, const char *id, const char *ip, int port)
{
    (void)s;
    (void)id;
    (void)ip;
    (void)port; /* each sees the others without being told */
}

void
grow_take(struct sentinel *s, const json_t *value, int64_t revision)
{
    (void)s;
    (void)value;
    (void)revision; /* nobody writes it here */
}

json_t *
part_tell(const struct sentinel *s)
{
    return needed(json_pack("{s:b}", "relays", !sentinel_old[s - sentinels]));
}

void
part_hear(struct other *o, const json_t *value)
{
    o->relays = json_is_true(json_object_get(json_object_get(value, "engine"), "relays"));
}

void
part_hear_own(const struct sentinel *s, const json_t *value)
{
    (void)s;
    (void)value;
}

void
part_hear_twin(const struct sentinel *s, const char *ip, int port)
{
    (void)s;
    (void)ip;
    (void)port;
}
