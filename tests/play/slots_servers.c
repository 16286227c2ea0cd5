/* slots_servers.c - simulated data servers that handle cluster maps, slot handovers and CLUSTER
 * SETSLOT, as cluster/ does (see slots.h).
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/topology/slot_rules.h"
#include "sentinel/need.h"
#include "tests/play/slots.h"

#define TASKS 8            /* pending on one server, at most */
#define TASK_MS 10000      /* CLUSTER_TASK_MS */
#define FIRST_SLOT_FIELD 8 /* the field at which the slots begin in a node's line */

struct server servers[SERVERS];
int primary[GROUPS];

/* A client's command that the agent carries out. */
struct task {
    struct question *client; /* NULL: the entry is free */
    unsigned id, given_to;   /* the agent's process; 0: nobody */
    int64_t since;
    char words[160];
};
static struct task tasks[SERVERS][TASKS];

void
servers_begin(void)
{
    memset(servers, 0, sizeof servers);
    memset(tasks, 0, sizeof tasks);
    for (int g = 0; g < GROUPS; g++)
        primary[g] = g;
}

bool
server_is_primary(int i)
{
    return !servers[i].dead && primary[group_of(i)] == i;
}

bool
server_reaches(int from, int to)
{
    return from == to ||
        !((from < SERVERS && servers[from].cut) || (to < SERVERS && servers[to].cut));
}

void
server_end(int i)
{
    servers[i].dead = true;
    for (struct task *t = tasks[i]; t < tasks[i] + TASKS; t++) {
        if (t->client)
            question_fail(t->client);
        *t = (struct task){0};
    }
}

void
server_start(int i)
{
    servers[i] = (struct server){.life = servers[i].life + 1, .began = servers[i].began};
}

/* ---- the map --------------------------------------------------------------------------------- */

static void
take_slots(struct server *s, int node, const char *word)
{
    char id[64];
    int first, last;
    bool goes = sscanf(word, "[%d->-%40s", &first, id) == 2;
    if (goes || sscanf(word, "[%d-<-%40s", &first, id) == 2) {
        s->other[first] = node_of(id);
        return;
    }
    if (sscanf(word, "%d-%d", &first, &last) < 2)
        last = first;
    for (int slot = first; slot <= last && slot < SLOTS; slot++)
        s->owner[slot] = node;
}

static void
take_line(struct server *s, char *line)
{
    char *rest = NULL, *word = strtok_r(line, " ", &rest);
    int node = word && strlen(word) == SENTINEL_ID ? node_of(word) : NOBODY;
    for (int i = 1; node != NOBODY && (word = strtok_r(NULL, " ", &rest)); i++) {
        if (i == 2)
            s->is_master[node] = strstr(word, "master") != NULL;
        if (i == 3 && node == s - servers)
            s->master = word[0] == '-' ? NOBODY : node_of(word);
        if (i == 6 && node == s - servers)
            s->token = strtoull(word, NULL, 10);
        if (i >= FIRST_SLOT_FIELD)
            take_slots(s, node, word);
    }
}

static void
take_map(int i, struct question *q)
{
    struct server *s = &servers[i];
    uint64_t generation = strtoull(q->argv[2], NULL, 10);
    char *rest = NULL;
    if (s->mapped && generation <= s->generation) {
        resp_out_errorf(&q->out, "STALE %lu", (unsigned long)s->generation);
        return;
    }
    for (int slot = 0; slot < SLOTS; slot++)
        s->owner[slot] = s->other[slot] = NOBODY;
    for (char *l = strtok_r(q->argv[3], "\n", &rest); l; l = strtok_r(NULL, "\n", &rest))
        take_line(s, l);
    s->generation = generation;
    s->mapped = true;
    for (int slot = 0; slot < SLOTS; slot++)
        s->hands[slot] &= s->owner[slot] == i;
    for (int slot = 0; slot < SLOTS && play_traces; slot++)
        printf("%9.3f server %d: slot %d is %d's, and moves: %d\n", play_seconds(), i, slot,
            s->owner[slot], s->other[slot]);
    resp_out_ok(&q->out);
}

/* ---- slots that are handed over -------------------------------------------------------------- */

static bool
any_hands(const struct server *s)
{
    bool some = false;
    for (int slot = 0; slot < SLOTS; slot++)
        some |= s->hands[slot];
    return some;
}

static void
begin_handover(int i, struct question *q)
{
    struct server *s = &servers[i];
    int slot = atoi(q->argv[2]);
    if (!s->mapped || s->owner[slot] != i || s->hands[slot]) {
        resp_out_error(&q->out, "ERR This node does not have the slot for itself");
        return;
    }
    if (!any_hands(s))
        s->hands_ms = play_now / MS;
    s->hands[slot] = true;
    s->handed_by = question_life(q);
    resp_out_int(&q->out, keys_count(group_of(i), slot));
}

static void
cancel_handover(int i, struct question *q)
{
    int first, last;
    if (sscanf(q->argv[2], "%d-%d", &first, &last) < 2)
        last = first;
    for (int slot = first; slot <= last; slot++)
        servers[i].hands[slot] = false;
    resp_out_ok(&q->out);
}

static void
report_stuck(int i, struct question *q)
{
    const struct server *s = &servers[i];
    char text[SLOTS * 8] = "";
    bool late = play_now / MS - s->hands_ms > SLOT_HANDOVER_MS || s->handed_by != agent_life(i);
    for (int slot = 0; slot < SLOTS && late; slot++)
        if (s->hands[slot])
            snprintf(
                text + strlen(text), sizeof text - strlen(text), "%s%d", text[0] ? " " : "", slot);
    resp_out_bulk_str(&q->out, text);
}

/* ---- clients' commands for the agent --------------------------------------------------------- */

static void
give_up(void *arg)
{
    struct task *t = arg;
    if (!t->client || play_now - t->since < TASK_MS * MS)
        return; /* the task is done, or its entry was reused */
    resp_out_error(&t->client->out, "ERR It takes too long");
    question_answer(t->client);
    t->client = NULL;
}

static void
order(int i, struct question *q, const char *words)
{
    static unsigned last;
    struct task *t = tasks[i];
    while (t->client)
        t++;
    if (t - tasks[i] >= TASKS)
        abort();
    *t = (struct task){.client = q, .id = ++last, .since = play_now};
    snprintf(t->words, sizeof t->words, "%s", words);
    play_at(play_now + TASK_MS * MS, give_up, t);
}

/* Runs CLUSTER SETSLOT as cmd_cluster_change.c does. Returns true if the reply is ready. */
static bool
set_slot(int i, struct question *q)
{
    const struct server *s = &servers[i];
    const char *how = q->argv[3];
    int slot = atoi(q->argv[2]), to = q->argc > 4 ? node_of(q->argv[4]) : NOBODY;
    int keys = keys_count(group_of(i), slot);
    bool own = s->owner[slot] == i, gives = strcmp(how, "NODE") == 0;
    bool goes = strcmp(how, "MIGRATING") == 0, comes = strcmp(how, "IMPORTING") == 0;
    char words[160];
    const char *more = comes && keys                                   ? " KEYS"
        : goes && !keys && s->other[slot] == NOBODY && !s->hands[slot] ? " EMPTY"
                                                                       : "";
    if (!s->mapped || s->master != NOBODY || (to != NOBODY && !s->is_master[to]) ||
        (goes && !own) || (comes && own) || (gives && own && to != i && keys))
        resp_out_error(&q->out, "ERR It cannot be so");
    else if (gives && s->owner[slot] == to && s->other[slot] == NOBODY)
        resp_out_ok(&q->out);
    else {
        snprintf(words, sizeof words, "SETSLOT %d %s%s%s%s", slot, how, to == NOBODY ? "" : " ",
            to == NOBODY ? "" : node_id(to), more);
        order(i, q, words);
        return false;
    }
    return true;
}

static void
give_task(int i, struct question *q)
{
    struct task *next = NULL;
    unsigned life = question_life(q), n = 1;
    for (struct task *t = tasks[i]; t < tasks[i] + TASKS; t++)
        if (t->client && t->given_to != life && (!next || t->id < next->id))
            next = t;
    if (!next) {
        resp_out_null(&q->out);
        return;
    }
    next->given_to = life;
    for (const char *c = next->words; *c; c++)
        n += *c == ' ';
    char words[sizeof next->words], *rest = NULL;
    memcpy(words, next->words, sizeof words);
    resp_out_array(&q->out, n + 1);
    resp_out_int(&q->out, next->id);
    for (char *w = strtok_r(words, " ", &rest); w; w = strtok_r(NULL, " ", &rest))
        resp_out_bulk_str(&q->out, w);
}

static void
end_task(int i, struct question *q)
{
    for (struct task *t = tasks[i]; t < tasks[i] + TASKS; t++) {
        if (!t->client || t->id != (unsigned)atoi(q->argv[2]))
            continue;
        if (strcmp(q->argv[3], "done") == 0)
            resp_out_ok(&t->client->out);
        else
            resp_out_error(&t->client->out, q->argc > 4 ? q->argv[4] : "ERR");
        question_answer(t->client);
        t->client = NULL;
    }
    resp_out_ok(&q->out);
}

/* ---- all commands ---------------------------------------------------------------------------- */

static void
run_kvstash(int i, struct question *q)
{
    const char *what = q->argv[1];
    if (strcmp(what, "MAP") == 0)
        take_map(i, q);
    else if (strcmp(what, "TASK") == 0)
        (q->argc > 2 ? end_task : give_task)(i, q);
    else if (strcmp(what, "HAND") == 0)
        report_stuck(i, q);
    else if (strcmp(what, "RELEASE") == 0)
        begin_handover(i, q);
    else if (strcmp(what, "KEEP") == 0)
        cancel_handover(i, q);
    else /* STATE */
        resp_out_bulkf(&q->out, "managed:1\r\ngroup:%s\r\n", node_id(group_of(i)));
}

void
server_run_command(int i, struct question *q)
{
    const char *what = q->argc > 1 ? q->argv[1] : "";
    if (strcmp(q->argv[0], "KVSTASH") == 0) {
        run_kvstash(i, q);
    } else if (strcmp(q->argv[0], "MIGRATE") == 0) {
        keys_migrate(i, q);
        return;
    } else if (strcmp(what, "COUNTKEYSINSLOT") == 0) {
        resp_out_int(&q->out, keys_count(group_of(i), atoi(q->argv[2])));
    } else if (strcmp(what, "GETKEYSINSLOT") == 0) {
        keys_list(group_of(i), atoi(q->argv[2]), atoi(q->argv[3]), &q->out);
    } else if (strcmp(what, "SETSLOT") == 0) {
        if (!set_slot(i, q))
            return;
    } else {
        resp_out_ok(&q->out); /* CLIENT SETNAME */
    }
    question_answer(q);
}
