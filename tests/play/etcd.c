/* etcd.c - see etcd.h. */
#include "tests/play/etcd.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sentinel/need.h"
#include "tests/play/events.h"

#define ITEMS 64u
#define OPS 8u
#define KEY 300

struct item {
    char key[KEY];
    json_t *value; /* NULL: it was deleted */
    int64_t revision;
};

struct etcd {
    struct item item[ITEMS];
    unsigned items;
    int64_t revision;
};

struct op {
    char kind; /* i: if, p: put, d: drop, r: read */
    char key[KEY];
    json_t *value;
    int64_t revision;
};

struct store_txn {
    struct store from;
    struct op op[OPS];
    unsigned ops;
    store_done *done;
    void *arg;
    int64_t until;
    struct store_item found[ITEMS];
    struct store_answer answer;
    bool late;     /* give_up is scheduled, and has not run yet */
    bool given_up; /* nobody waits for the answer any more */
};

unsigned etcd_repeats;
bool etcd_is_full;

struct store_txn *
store_begin(struct store *s)
{
    struct store_txn *t = need(sizeof *t);
    t->from = *s;
    return t;
}

static void
add(struct store_txn *t, char kind, const char *key, json_t *value, int64_t revision)
{
    if (t->ops == OPS)
        abort();
    struct op *o = &t->op[t->ops++];
    *o = (struct op){.kind = kind, .value = value, .revision = revision};
    snprintf(o->key, sizeof o->key, "%s", key);
}

void
store_if(struct store_txn *t, const char *key, int64_t revision)
{
    add(t, 'i', key, NULL, revision);
}

void
store_put(struct store_txn *t, const char *key, json_t *value)
{
    add(t, 'p', key, value, 0);
}

void
store_drop(struct store_txn *t, const char *key)
{
    add(t, 'd', key, NULL, 0);
}

void
store_read(struct store_txn *t, const char *begin, int64_t from)
{
    add(t, 'r', begin, NULL, from);
}

static struct item *
find(struct etcd *e, const char *key)
{
    for (unsigned i = 0; i < e->items; i++)
        if (strcmp(e->item[i].key, key) == 0)
            return &e->item[i];
    return NULL;
}

static struct item *
make(struct etcd *e, const char *key)
{
    struct item *x = find(e, key);
    for (unsigned i = 0; i < e->items && !x; i++)
        if (!e->item[i].value)
            x = &e->item[i];
    if (!x && e->items == ITEMS)
        abort();
    x = x ? x : &e->item[e->items++];
    snprintf(x->key, sizeof x->key, "%s", key);
    return x;
}

static bool
is_allowed(struct etcd *e, const struct store_txn *t)
{
    for (unsigned i = 0; i < t->ops; i++) {
        const struct item *x = find(e, t->op[i].key);
        if (t->op[i].kind == 'i' && (x && x->value ? x->revision : 0) != t->op[i].revision)
            return false;
    }
    return true;
}

static bool
is_repeated(struct etcd *e, const struct store_txn *t)
{
    for (const struct op *o = t->op; o < t->op + t->ops; o++) {
        const struct item *x = o->kind == 'p' ? find(e, o->key) : NULL;
        if (x)
            return json_equal(x->value, o->value);
    }
    return false;
}

static void
put(struct etcd *e, const char *key, json_t *value)
{
    struct item *x = make(e, key);
    json_decref(x->value);
    x->value = value;
    x->revision = e->revision;
}

static void
read_range(const struct etcd *e, struct store_txn *t, const struct op *o)
{
    struct store_answer *a = &t->answer;
    for (const struct item *x = e->item; x < e->item + e->items; x++)
        if (x->value && strncmp(x->key, o->key, strlen(o->key)) == 0 &&
            x->revision >= o->revision && a->count < ITEMS)
            t->found[a->count++] = (struct store_item){
                need_copy(x->key), json_incref(x->value), x->revision};
}

/* Runs the operations in order, so a read before a write gets the previous value. */
static void
run_ops(struct etcd *e, struct store_txn *t)
{
    bool writes = false;
    for (const struct op *o = t->op; o < t->op + t->ops; o++) {
        if (o->kind == 'r')
            read_range(e, t, o);
        if ((o->kind != 'p' && o->kind != 'd') || t->answer.result != STORE_DONE)
            continue;
        e->revision += !writes; /* one for the whole transaction */
        writes = true;
        put(e, o->key, o->kind == 'p' ? json_incref(o->value) : NULL);
    }
}

static void
deliver_reply(struct store_txn *t)
{
    if (t->given_up || !store_is_used(&t->from))
        return;
    play_actor = t->from.from;
    if (!store_works(&t->from))
        t->answer = (struct store_answer){.result = STORE_UNKNOWN, .why = "no answer"};
    if (t->done)
        t->done(t->arg, &t->answer);
    play_settle(t->from.from);
}

static void
finish(void *arg)
{
    struct store_txn *t = arg;
    if (play_defers(t->from.from, finish, t))
        return;
    if (t->late) { /* the sender was hung, and must time out first */
        play_at(play_now + MS, finish, t);
        return;
    }
    deliver_reply(t);
    for (unsigned i = 0; i < ITEMS && t->found[i].key; i++) {
        free(t->found[i].key);
        json_decref(t->found[i].value);
    }
    for (unsigned i = 0; i < t->ops; i++)
        json_decref(t->op[i].value);
    free(t);
}

static void
give_up(void *arg)
{
    struct store_txn *t = arg;
    if (play_defers(t->from.from, give_up, t))
        return;
    t->answer = (struct store_answer){.result = STORE_UNKNOWN, .why = "no answer"};
    deliver_reply(t);
    t->late = false;
    t->given_up = true;
}

static bool
needs_space(const struct store_txn *t)
{
    for (const struct op *o = t->op; o < t->op + t->ops; o++)
        if (o->kind == 'p')
            return true;
    return false;
}

static void
transact(void *arg)
{
    struct store_txn *t = arg;
    struct etcd *e = t->from.etcd;
    struct store_answer *a = &t->answer;
    if (!store_works(&t->from) || (etcd_is_full && needs_space(t))) {
        *a = (struct store_answer){.result = STORE_UNKNOWN, .why = "no answer"};
        play_at(t->until > play_now ? t->until : play_now, finish, t);
        return;
    }
    *a = (struct store_answer){.cluster = t->from.which + 1, .items = t->found};
    a->result = is_allowed(e, t) ? STORE_DONE : STORE_REFUSED;
    etcd_repeats += a->result == STORE_REFUSED && is_repeated(e, t);
    run_ops(e, t);
    a->revision = e->revision;
    play_at(play_now + play_between(MS / 2, 6 * MS), finish, t);
}

void
store_send(struct store_txn *t, long timeout_ms, store_done *done, void *arg)
{
    int64_t delay = store_delay(&t->from);
    t->done = done;
    t->arg = arg;
    t->until = play_now + timeout_ms * MS;
    t->late = play_now + delay > t->until;
    if (t->late)
        play_at(t->until, give_up, t);
    play_at(play_now + delay, transact, t);
}

/* ---- direct access for tests ----------------------------------------------------------------- */

struct etcd *
etcd_create(void)
{
    struct etcd *e = need(sizeof *e);
    e->revision = 1;
    return e;
}

void
etcd_destroy(struct etcd *e)
{
    for (unsigned i = 0; e && i < e->items; i++)
        json_decref(e->item[i].value);
    free(e);
}

void
etcd_copy(struct etcd *to, const struct etcd *from, int64_t bump)
{
    for (unsigned i = 0; i < to->items; i++)
        json_decref(to->item[i].value);
    *to = *from;
    to->revision += bump;
    for (unsigned i = 0; i < to->items; i++)
        json_incref(to->item[i].value);
}

void
etcd_put(struct etcd *e, const char *key, json_t *value)
{
    e->revision++;
    put(e, key, value);
}

json_t *
etcd_get(struct etcd *e, const char *key, int64_t *revision)
{
    struct item *x = find(e, key);
    *revision = x ? x->revision : 0;
    return x ? x->value : NULL;
}
