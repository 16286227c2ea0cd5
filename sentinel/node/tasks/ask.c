/* ask.c - see ask.h. */
#include "sentinel/node/tasks/ask.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/node/home.h"
#include "sentinel/node/tasks/tasks.h"

#define ANSWER_MS 3000
#define AGAIN_MS 30 /* at most, from an answer to the next question */

static void
end(struct ask *a, enum asked result, const char *text)
{
    a->asked_ms = 0;
    a->answered_ms = clock_ms();
    a->result = result;
    snprintf(a->text, sizeof a->text, "%.150s", text);
}

static void
lose(void *arg, const char *why)
{
    struct ask *a = &((struct sentinel *)arg)->node->ask;
    if (a->asked_ms)
        end(a, ASKED_LOST, why); /* it may be the peer's */
    peer_close(a->peer);
    a->peer = NULL;
}

static void
answered(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct ask *a = &s->node->ask;
    bool waits = v->type == RESP_SIMPLE && strcmp(v->text, "WAIT") == 0;
    end(a,
        waits                       ? ASKED_WAITS
            : v->type == RESP_ERROR ? ASKED_REFUSED
                                    : ASKED_DONE,
        v->text ? v->text : "");
    if (!waits)
        tasks_turn(s);
}

static void
connect_to(struct sentinel *s, const struct roster_node *to)
{
    struct ask *a = &s->node->ask;
    struct endpoint at;
    endpoint_set(&at, to->ip, to->bus, false);
    snprintf(a->id, sizeof a->id, "%s", to->id);
    a->peer = home_connect(
        s, &at, s->settings.tls_port != 0, &(struct peer_callbacks){.lost = lose, .arg = s});
}

void
ask_anew(struct sentinel *s)
{
    struct ask *a = &s->node->ask;
    if (a->asked_ms)
        lose(s, "");
    a->result = ASKED_WAITS;
    a->begun_ms = a->answered_ms = clock_ms();
}

static bool
may_ask(const struct ask *a)
{
    int64_t took_ms = a->answered_ms - a->begun_ms;
    return !a->asked_ms &&
        clock_ms() - a->answered_ms >= (took_ms < AGAIN_MS ? took_ms / 2 : AGAIN_MS);
}

enum asked
ask_agent(struct sentinel *s, const struct roster_node *to, const char *what, int slot,
    const char *const more[3], const char **text)
{
    struct ask *a = &s->node->ask;
    char digits[16];
    bool other = strcmp(a->id, to->id) != 0;
    if (other || !a->what || strcmp(a->what, what) != 0)
        ask_anew(s);
    if (other)
        lose(s, "");
    a->what = what;
    if (a->asked_ms && clock_ms() - a->asked_ms > ANSWER_MS)
        lose(s, "it does not answer");
    enum asked result = a->result;
    *text = a->text;
    a->result = ASKED_WAITS;
    if (result != ASKED_WAITS || !may_ask(a))
        return result;
    if (!a->peer)
        connect_to(s, to);
    a->asked_ms = clock_ms();
    snprintf(digits, sizeof digits, "%d", slot);
    peer_ask(
        a->peer, answered, s, "SENTINEL", "NODE", what, digits, more[0], more[1], more[2], NULL);
    return ASKED_WAITS;
}
