/* slots_keys.c - simulates the keys of a cluster, the clients that use them, and MIGRATE (see
 * slots.h).
 *
 * topology/key_rules.h decides which node serves a key. Values are increasing numbers.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sentinel/need.h"
#include "tests/play/slots.h"
#include "lib/topology/key_rules.h"
#include "lib/topology/slot_rules.h"

#define HOPS 6       /* the most nodes that a client tries */
#define BACK_MS 1000 /* DEPARTURE_BACK_MS */
#define ASKING_MS 5  /* the longest time until a redirected client arrives */

static int value[GROUPS][SLOTS][KEYS]; /* 0: the key does not exist */
static int departs[GROUPS][SLOTS][KEYS];
static bool broken[SLOTS][KEYS];              /* a MIGRATE of the key was interrupted */
static int64_t returned[GROUPS][SLOTS][KEYS]; /* when it last went back to the owner */
static int written[SLOTS][KEYS], last;

/* A client that got ASK from the slot's owner, and has not reached the target yet. */
static struct {
    int node, slot, key;
    int64_t comes; /* when it arrives; 0: there is no such client */
} sent;

void
keys_begin(void)
{
    memset(value, 0, sizeof value);
    memset(departs, 0, sizeof departs);
    memset(broken, 0, sizeof broken);
    memset(written, 0, sizeof written);
    memset(returned, 0, sizeof returned);
    sent.comes = last = 0;
}

/* A key whose copy is in transit counts, even if a client has deleted it. */
static bool
is_here(int group, int slot, int key)
{
    return key_is_here(value[group][slot][key] != 0, departs[group][slot][key] > 0);
}

int
keys_count(int group, int slot)
{
    int n = 0;
    for (int k = 0; k < KEYS; k++)
        n += is_here(group, slot, k);
    return n;
}

void
keys_list(int group, int slot, int most, struct resp_out *out)
{
    int n = 0;
    for (int k = 0; k < KEYS; k++)
        n += value[group][slot][k] != 0;
    n = n < most ? n : most;
    resp_out_array(out, (size_t)n);
    for (int k = 0; n > 0; k++)
        if (value[group][slot][k]) {
            resp_out_bulkf(out, "%d:%d", slot, k);
            n--;
        }
}

bool
keys_are_duplicated(int slot, int key)
{
    int n = 0;
    for (int g = 0; g < GROUPS; g++)
        n += value[g][slot][key] != 0;
    broken[slot][key] &= n > 1;
    return n > 1 || broken[slot][key];
}

/* ---- clients --------------------------------------------------------------------------------- */

static enum key_place
place_of(int i, int slot, int key, bool asking)
{
    const struct server *s = &servers[i];
    int group = group_of(i);
    bool own = s->owner[slot] == i;
    if (s->dead || !s->mapped || s->owner[slot] == NOBODY)
        return KEY_LATER;
    if (!server_is_primary(i))
        return own ? KEY_LATER : KEY_OWNED;
    if (s->owner[slot] == s->master || (own && s->hands[slot]) ||
        !slot_map_counts(s->token, s->began))
        return KEY_LATER;
    if (s->other[slot] == NOBODY)
        return own ? KEY_HERE : asking ? KEY_LATER : KEY_OWNED;
    bool here = is_here(group, slot, key);
    return key_place(&(struct key_request_facts){.own = own,
        .asking = asking,
        .departs = departs[group][slot][key] > 0,
        .returned = !here && play_now - returned[group][slot][key] < BACK_MS * MS,
        .here = here,
        .gone = !here});
}

int
keys_find(int slot, int key)
{
    int i = (int)play_between(0, SERVERS);
    bool asking = false;
    for (int hops = 0; hops < HOPS; hops++) {
        if (servers[i].cut)
            return NOBODY;
        enum key_place place = place_of(i, slot, key, asking);
        if (place == KEY_HERE)
            return i;
        if (place == KEY_LATER)
            return NOBODY;
        asking = place == KEY_THERE;
        if (asking && !sent.comes && odds(10)) {
            sent.node = servers[i].other[slot];
            sent.slot = slot;
            sent.key = key;
            sent.comes = play_now + play_between(0, ASKING_MS * MS);
            return NOBODY;
        }
        i = asking ? servers[i].other[slot] : servers[i].owner[slot];
    }
    return NOBODY;
}

void
keys_misplace(int slot, int key, int owner, int other)
{
    value[other][slot][key] = value[owner][slot][key];
    value[owner][slot][key] = 0;
}

void
keys_copy(int slot, int key, int owner, int other)
{
    value[other][slot][key] = value[owner][slot][key] = written[slot][key] = ++last;
}

bool
keys_have_two_writers(void)
{
    for (int slot = 0; slot < SLOTS; slot++)
        for (int key = 0; key < KEYS; key++) {
            int n = 0;
            for (int i = 0; i < SERVERS; i++)
                n += !servers[i].cut && place_of(i, slot, key, false) == KEY_HERE;
            if (n > 1)
                return true;
        }
    return false;
}

const char *
keys_use(int slot, int key, bool may_delete)
{
    static char wrong[120];
    int i = NOBODY;
    if (sent.comes && play_now >= sent.comes) {
        slot = sent.slot;
        key = sent.key;
        sent.comes = 0;
        if (!servers[sent.node].cut && place_of(sent.node, slot, key, true) == KEY_HERE)
            i = sent.node;
        may_delete = false;
    } else {
        i = keys_find(slot, key);
    }
    if (i == NOBODY)
        return NULL;
    int *here = &value[group_of(i)][slot][key];
    if (*here != written[slot][key]) {
        snprintf(wrong, sizeof wrong, "node %d has %d in key %d:%d, and clients were told %d", i,
            *here, slot, key, written[slot][key]);
        return wrong;
    }
    *here = written[slot][key] = may_delete ? 0 : ++last;
    if (play_traces)
        printf("%9.3f key %d:%d is %d at %d\n", play_seconds(), slot, key, *here, i);
    return NULL;
}

/* ---- MIGRATE --------------------------------------------------------------------------------- */

struct migration {
    struct question *client;
    int from, to, next; /* next: the index of the next key in argv */
    enum { SETS_OUT, ARRIVES, ANSWERED, DELETED } step;
    int slot, key, sent, before; /* before: the value sent earlier, if it has changed since */
    bool replace;
};

static void go_on(void *arg);

static void
wait(struct migration *m)
{
    play_at(play_now + (odds(1) ? play_between(MS, 500 * MS) : play_between(MS / 20, 3 * MS)),
        go_on, m);
}

/* If a client has deleted the key meanwhile, this deletes the copy, too. A real server whose
 * MIGRATE is interrupted leaves the copy, so the old value reappears; that is not simulated
 * (test_slots.c). */
static void
end_copy(struct migration *m, bool breaks)
{
    int from = group_of(m->from);
    if (m->step > SETS_OUT) {
        departs[from][m->slot][m->key]--;
        if (breaks && !value[from][m->slot][m->key])
            value[group_of(m->to)][m->slot][m->key] = 0;
        broken[m->slot][m->key] |= breaks;
    }
    m->step = SETS_OUT;
    m->before = 0;
}

static void
end(struct migration *m, const char *error)
{
    end_copy(m, error != NULL);
    if (error)
        resp_out_error(&m->client->out, error);
    else
        resp_out_ok(&m->client->out);
    question_answer(m->client);
    free(m);
}

/* Runs RESTORE-ASKING on the target. */
static const char *
arrive(struct migration *m)
{
    const struct server *s = &servers[m->to];
    int group = group_of(m->to), *there = &value[group][m->slot][m->key];
    bool own = s->owner[m->slot] == m->to, moves = s->other[m->slot] != NOBODY;
    if (s->dead || !server_reaches(m->from, m->to) || !server_is_primary(m->to) || !s->mapped)
        return "IOERR error or timeout";
    if (own && s->hands[m->slot])
        return "TRYAGAIN The slot is on its way";
    if (!own && !moves)
        return "MOVED 0 10.0.0.1:7000"; /* an agent looks at the first word alone */
    if (!key_may_arrive(departs[group][m->slot][m->key] > 0))
        return "TRYAGAIN This key is on its way";
    if (own && moves && key_is_outdated(*there != 0))
        return NULL;
    /* redis-cli compares the values first; the owner's agent knows that its value is the valid
     * one */
    bool may = m->replace && (*there == m->sent || question_life(m->client) != 0);
    if (*there && !may && *there != m->before)
        return "BUSYKEY";
    *there = m->sent;
    if (play_traces)
        printf(
            "%9.3f key %d:%d arrives at %d: %d\n", play_seconds(), m->slot, m->key, m->to, *there);
    return NULL;
}

/* Runs DEL on the target. Returns false if the target refuses it. */
static bool
delete_there(const struct migration *m)
{
    const struct server *s = &servers[m->to];
    int group = group_of(m->to);
    bool takes = server_is_primary(m->to) &&
        (s->owner[m->slot] == m->to || s->other[m->slot] != NOBODY);
    bool done = takes && departs[group][m->slot][m->key] == 0;
    if (done)
        value[group][m->slot][m->key] = 0;
    return done;
}

/* Deletes the key on the source after its copy has arrived, or updates the target if the key has
 * changed. Returns an error if the key must stay. */
static const char *
finish_key(struct migration *m)
{
    const struct server *s = &servers[m->from];
    int *here = &value[group_of(m->from)][m->slot][m->key];
    bool settled = s->owner[m->slot] == m->from && s->other[m->slot] != m->to;
    if (!*here && m->step == ANSWERED && key_is_here(false, true)) {
        if (delete_there(m))
            m->step = DELETED;
        return NULL;
    }
    if (*here && !key_may_delete(settled)) {
        delete_there(m);
        return "ERR The slot stays at this node";
    }
    if (*here && (*here != m->sent || m->step == DELETED)) {
        m->before = m->step == DELETED ? 0 : m->sent;
        m->sent = *here;
        m->step = ARRIVES;
        return NULL;
    }
    *here = 0;
    if (s->owner[m->slot] != m->from)
        returned[group_of(m->from)][m->slot][m->key] = play_now;
    end_copy(m, false);
    m->next++;
    return NULL;
}

/* Sends the next key, if it exists and no other MIGRATE is sending it. Returns true if no key is
 * left. */
static bool
send_next_key(struct migration *m)
{
    int group = group_of(m->from);
    if (m->next == m->client->argc)
        return true;
    if (sscanf(m->client->argv[m->next], "%d:%d", &m->slot, &m->key) != 2)
        abort();
    m->sent = value[group][m->slot][m->key];
    if (!m->sent) {
        m->next++;
    } else if (key_may_migrate(departs[group][m->slot][m->key] > 0)) {
        departs[group][m->slot][m->key]++;
        m->step = ARRIVES;
    }
    return false;
}

static void
go_on(void *arg)
{
    struct migration *m = arg;
    if (!server_is_primary(m->from) || !question_waits(m->client)) {
        end_copy(m, true);
        question_fail(m->client);
        free(m);
        return;
    }
    if (m->step == SETS_OUT) {
        if (send_next_key(m)) {
            end(m, NULL);
            return;
        }
    } else {
        bool arrives = m->step == ARRIVES;
        const char *error = (arrives ? arrive : finish_key)(m);
        if (error) {
            end(m, error);
            return;
        }
        if (arrives)
            m->step = ANSWERED;
    }
    wait(m);
}

void
keys_migrate(int i, struct question *q)
{
    struct migration *m = need(sizeof *m);
    int keys = 0;
    while (strcmp(q->argv[keys], "KEYS") != 0)
        m->replace |= strcmp(q->argv[keys++], "REPLACE") == 0;
    m->client = q;
    m->from = i;
    m->to = atoi(q->argv[2]) - SERVER_PORT;
    m->next = keys + 1;
    wait(m);
}
