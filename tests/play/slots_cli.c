/* slots_cli.c - simulates redis-cli --cluster reshard and fix (see slots.h).
 *
 * Each reads the cluster's state once, plans its commands, and sends them one by one, however stale
 * that state is by then.
 */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/play/slots.h"

#define TOOLS 2 /* reshard, fix */
#define PLAN 24
#define PIPELINE 2 /* keys in one MIGRATE */

enum what { STABLE, IMPORTING, MIGRATING, MOVE, NODE };
static const char *const how[] = {[STABLE] = "STABLE",
    [IMPORTING] = "IMPORTING",
    [MIGRATING] = "MIGRATING",
    [MOVE] = "",
    [NODE] = "NODE"};

static struct tool {
    struct order {
        enum what what;
        int slot, at, other; /* nodes */
    } plan[PLAN];
    int orders, next;
    struct peer *peer;      /* for the running command; NULL: there is none */
    char busy[PIPELINE][8]; /* the keys of the current MIGRATE */
    int keys;
    bool replace;
} tools[TOOLS];

void
redis_cli_begin(void)
{
    memset(tools, 0, sizeof tools);
}

static void
stop(struct tool *t)
{
    peer_close(t->peer);
    *t = (struct tool){0};
}

void
redis_cli_stop(int one_in)
{
    for (int i = 0; i < TOOLS; i++)
        if (play_between(0, one_in) == 0)
            stop(&tools[i]);
}

bool
redis_cli_is_fixing(void)
{
    return tools[1].orders > 0;
}

/* ---- plans ----------------------------------------------------------------------------------- */

static void
plan(struct tool *t, enum what what, int slot, int at, int other)
{
    if (t->orders == PLAN)
        abort();
    t->plan[t->orders++] = (struct order){what, slot, at, other};
}

static void
plan_move(struct tool *t, int slot, int from, int to)
{
    plan(t, IMPORTING, slot, to, from);
    plan(t, MIGRATING, slot, from, to);
    plan(t, MOVE, slot, from, to);
    plan(t, NODE, slot, to, to);
    plan(t, NODE, slot, from, to);
}

static int
owner_of(int slot)
{
    for (int g = 0; g < GROUPS; g++)
        if (primary[g] != NOBODY && servers[primary[g]].owner[slot] == primary[g])
            return g;
    return NOBODY;
}

static bool
is_open(int slot)
{
    for (int g = 0; g < GROUPS; g++)
        if (servers[primary[g]].other[slot] != NOBODY)
            return true;
    return false;
}

bool
redis_cli_see_open_slots(void)
{
    bool some = false;
    for (int slot = 0; slot < SLOTS; slot++)
        some |= is_open(slot);
    return some;
}

/* Several primaries have keys. The one with the most gets the slot, and the others migrate theirs
 * to it. */
static void
plan_claim(struct tool *t, int slot, int owner)
{
    int most = 0;
    for (int g = 1; g < GROUPS; g++)
        most = keys_count(g, slot) > keys_count(most, slot) ? g : most;
    plan(t, STABLE, slot, primary[most], NOBODY);
    plan(t, NODE, slot, primary[most], primary[most]);
    for (int g = 0; g < GROUPS; g++) {
        if (g == most || (g != owner && !keys_count(g, slot)))
            continue;
        plan(t, IMPORTING, slot, primary[g], primary[most]);
        plan(t, MOVE, slot, primary[g], primary[most]);
        plan(t, STABLE, slot, primary[g], NOBODY);
    }
}

static void
plan_fix(struct tool *t, int slot, int owner)
{
    const struct server *s = &servers[primary[owner]];
    int with_keys = 0;
    for (int g = 0; g < GROUPS; g++)
        with_keys += g != owner && keys_count(g, slot) > 0;
    if (!is_open(slot))
        return;
    if (with_keys > 0)
        plan_claim(t, slot, owner);
    else if (s->other[slot] != NOBODY && odds(70))
        plan_move(t, slot, primary[owner], s->other[slot]);
    else /* fix saw no importing node, or no migrating one */
        for (int g = 0; g < GROUPS; g++)
            if (servers[primary[g]].other[slot] != NOBODY)
                plan(t, STABLE, slot, primary[g], NOBODY);
}

static void
begin(struct tool *t, bool only_fix)
{
    int slot = (int)play_between(0, SLOTS), owner = owner_of(slot),
        to = (int)play_between(0, GROUPS);
    for (int g = 0; g < GROUPS; g++)
        if (primary[g] == NOBODY || servers[primary[g]].cut || !servers[primary[g]].mapped)
            return; /* redis-cli reports an error and exits */
    if (owner == NOBODY)
        return;
    if (only_fix)
        plan_fix(t, slot, owner);
    else if (!is_open(slot) && to != owner && !keys_count(GROUPS - to - owner, slot))
        plan_move(t, slot, primary[owner], primary[to]);
}

/* ---- commands -------------------------------------------------------------------------------- */

static void
lose(void *arg, const char *why)
{
    (void)why;
    stop(arg);
}

static void
done(struct tool *t)
{
    peer_close(t->peer);
    t->peer = NULL;
    t->keys = 0;
    if (++t->next == t->orders)
        stop(t);
}

static void
set(void *arg, const struct resp_value *v)
{
    struct tool *t = arg;
    const struct order *o = &t->plan[t->next];
    if (play_traces)
        printf("%9.3f redis-cli %d: order %d for slot %d to %d, %d: %s\n", play_seconds(),
            (int)(t - tools), (int)o->what, o->slot, o->at, o->other, v->text ? v->text : "");
    /* redis-cli does not retry, so the node itself must wait */
    cr_assert(
        v->type != RESP_ERROR || !v->text || strncmp(v->text, "TRYAGAIN", 8) != 0, "%s", v->text);
    if (v->type == RESP_ERROR)
        stop(t);
    else
        done(t);
}

static void migrate(struct tool *t);
static void ask_keys(struct tool *t);

static void
moved(void *arg, const struct resp_value *v)
{
    struct tool *t = arg;
    bool busy = v->type == RESP_ERROR && strncmp(v->text, "BUSYKEY", 7) == 0;
    if (play_traces)
        printf("%9.3f redis-cli %d: moves keys: %s\n", play_seconds(), (int)(t - tools), v->text);
    if (busy && !t->replace) { /* fix compares the values, and retries with REPLACE */
        t->replace = true;
        migrate(t);
    } else if (v->type == RESP_ERROR) {
        stop(t);
    } else {
        ask_keys(t);
    }
}

static void
migrate(struct tool *t)
{
    const char *words[8 + PIPELINE] = {"MIGRATE", "10.0.0.1", NULL, "", "0", "60000"};
    size_t len[8 + PIPELINE];
    unsigned n = 6;
    char port[12];
    snprintf(port, sizeof port, "%d", SERVER_PORT + t->plan[t->next].other);
    words[2] = port;
    if (t->replace)
        words[n++] = "REPLACE";
    words[n++] = "KEYS";
    for (int i = 0; i < t->keys; i++)
        words[n++] = t->busy[i];
    for (unsigned i = 0; i < n; i++)
        len[i] = strlen(words[i]);
    peer_ask_words(t->peer, moved, t, n, words, len);
}

static void
listed(void *arg, const struct resp_value *v)
{
    struct tool *t = arg;
    t->keys = (int)v->count;
    t->replace = false;
    for (int i = 0; i < t->keys; i++)
        snprintf(t->busy[i], sizeof t->busy[i], "%.7s", v->child[i].text);
    if (t->keys)
        migrate(t);
    else
        done(t);
}

static void
ask_keys(struct tool *t)
{
    char slot[12], most[12];
    snprintf(slot, sizeof slot, "%d", t->plan[t->next].slot);
    snprintf(most, sizeof most, "%d", PIPELINE);
    peer_ask(t->peer, listed, t, "CLUSTER", "GETKEYSINSLOT", slot, most, NULL);
}

static void
go_on(struct tool *t)
{
    const struct order *o = &t->plan[t->next];
    char slot[12];
    snprintf(slot, sizeof slot, "%d", o->slot);
    t->peer = tool_peer(o->at, &(struct peer_callbacks){.lost = lose, .arg = t});
    if (o->what == MOVE)
        ask_keys(t);
    else
        peer_ask(t->peer, set, t, "CLUSTER", "SETSLOT", slot, how[o->what],
            o->other == NOBODY ? NULL : node_id(o->other), NULL);
}

static void
do_one(enum what what, int slot, int at, int other)
{
    plan(&tools[0], what, slot, at, other);
    go_on(&tools[0]);
    while (tools[0].orders)
        play_run_ms(1);
}

void
redis_cli_import(int slot, int at, int from)
{
    do_one(IMPORTING, slot, at, from);
}

void
redis_cli_move(int slot, int from, int to)
{
    do_one(MOVE, slot, from, to);
}

void
redis_cli_cross(int slot, int one, int other)
{
    plan(&tools[0], MOVE, slot, one, other);
    plan(&tools[1], MOVE, slot, other, one);
    go_on(&tools[0]);
    go_on(&tools[1]);
    while (tools[0].orders || tools[1].orders)
        play_run_ms(1);
}

void
redis_cli_setslot(const char *word, int slot, int at, int other)
{
    enum what what = STABLE;
    while (what < NODE && strcmp(how[what], word) != 0)
        what++;
    plan(&tools[0], what, slot, at, other);
    go_on(&tools[0]);
}

bool
redis_cli_waits(void)
{
    return tools[0].orders > 0;
}

void
redis_cli_turn(bool only_fix)
{
    for (int i = only_fix ? 1 : 0; i < TOOLS; i++) {
        struct tool *t = &tools[i];
        if (t->orders == 0 && (only_fix || odds(5)))
            begin(t, i > 0);
        else if (t->orders > 0 && !t->peer)
            go_on(t);
    }
}
