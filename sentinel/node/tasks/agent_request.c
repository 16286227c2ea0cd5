/* agent_request.c - see agent_request.h. */
#include "sentinel/node/tasks/agent_request.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/tasks/tasks.h"

#define ANSWER_MS 3000
#define AGAIN_MS 30 /* the longest delay from a reply to the next request */

static void
request_end(struct agent_request *a, enum request_result result, const char *text)
{
    a->asked_ms = 0;
    a->answered_ms = clock_ms();
    a->result = result;
    snprintf(a->text, sizeof a->text, "%.150s", text);
}

static void
request_lost(void *arg, const char *why)
{
    struct agent_request *a = &((struct sentinel *)arg)->node->ask;
    if (a->asked_ms)
        request_end(a, REQUEST_LOST, why); /* first, because the peer may own `why` */
    peer_close(a->peer);
    a->peer = NULL;
}

static void
request_answered(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct agent_request *a = &s->node->ask;
    bool waits = v->type == RESP_SIMPLE && strcmp(v->text, "WAIT") == 0;
    request_end(a,
        waits                       ? REQUEST_WAITS
            : v->type == RESP_ERROR ? REQUEST_REFUSED
                                    : REQUEST_DONE,
        v->text ? v->text : "");
    if (!waits)
        tasks_turn(s);
}

static void
connect_to(struct sentinel *s, const struct stored_node *to)
{
    struct agent_request *a = &s->node->ask;
    struct endpoint at;
    endpoint_set(&at, to->ip, to->bus, false);
    snprintf(a->id, sizeof a->id, "%s", to->id);
    a->peer = node_connect_agent(s, &at, &(struct peer_callbacks){.lost = request_lost, .arg = s});
}

void
agent_request_reset(struct sentinel *s)
{
    struct agent_request *a = &s->node->ask;
    if (a->asked_ms)
        request_lost(s, "");
    a->result = REQUEST_WAITS;
    a->begun_ms = a->answered_ms = clock_ms();
}

static bool
may_ask(const struct agent_request *a)
{
    int64_t took_ms = a->answered_ms - a->begun_ms;
    return !a->asked_ms &&
        clock_ms() - a->answered_ms >= (took_ms < AGAIN_MS ? took_ms / 2 : AGAIN_MS);
}

enum request_result
agent_request_send(struct sentinel *s, const struct stored_node *to, const char *what, int slot,
    const char *const more[3], const char **text)
{
    struct agent_request *a = &s->node->ask;
    char digits[16];
    bool other = strcmp(a->id, to->id) != 0;
    if (other || !a->what || strcmp(a->what, what) != 0)
        agent_request_reset(s);
    if (other)
        request_lost(s, "");
    a->what = what;
    if (a->asked_ms && clock_ms() - a->asked_ms > ANSWER_MS)
        request_lost(s, "it does not answer");
    enum request_result result = a->result;
    *text = a->text;
    a->result = REQUEST_WAITS;
    if (result != REQUEST_WAITS || !may_ask(a))
        return result;
    if (!a->peer)
        connect_to(s, to);
    a->asked_ms = clock_ms();
    snprintf(digits, sizeof digits, "%d", slot);
    peer_ask(a->peer, request_answered, s, "SENTINEL", "NODE", what, digits, more[0], more[1],
        more[2], NULL);
    return REQUEST_WAITS;
}
