/* channels.c - SUBSCRIBE, PSUBSCRIBE, UNSUBSCRIBE and PUNSUBSCRIBE (see channels.h). */
#include "sentinel/front/channels.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/glob.h"
#include "sentinel/front/audit.h"
#include "sentinel/front/client.h"
#include "sentinel/front/cmd.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/front/users.h"

#define NAMES_MAX 1000u /* there are some 50 types of events */

static void
push_message(struct client *c, const char *pattern, const char *channel, const char *text)
{
    resp_out_push(&c->out, pattern ? 4 : 3);
    resp_out_bulk_str(&c->out, pattern ? "pmessage" : "message");
    if (pattern)
        resp_out_bulk_str(&c->out, pattern);
    resp_out_bulk_str(&c->out, channel);
    resp_out_bulk_str(&c->out, text);
}

void
channels_publish(struct sentinel *s, const char *channel, const char *text)
{
    for (struct client *c = s->clients ? s->clients->first : NULL, *next; c; c = next) {
        size_t before = buf_pending(&c->wire.out);
        next = c->next;
        if (names_have(c->channels, channel))
            push_message(c, NULL, channel, text);
        for (char **p = c->patterns; p && *p; p++)
            if (glob_match(*p, strlen(*p), channel, strlen(channel)))
                push_message(c, *p, channel, text);
        if (buf_pending(&c->wire.out) == before || c->closed)
            continue;
        wire_flush(&c->wire);
        if (buf_pending(&c->wire.out) > CLIENT_UNREAD_MAX)
            client_close(c);
    }
}

void
channels_count(const struct sentinel *s, unsigned *channels, unsigned *patterns)
{
    char **all[2] = {NULL, NULL};
    for (const struct client *c = s->clients->first; c; c = c->next) {
        char **const lists[2] = {c->channels, c->patterns};
        for (unsigned i = 0; i < 2; i++)
            for (char **n = lists[i]; n && *n; n++)
                if (!names_have(all[i], *n))
                    names_add(&all[i], *n);
    }
    *channels = names_count(all[0]);
    *patterns = names_count(all[1]);
    names_clear(&all[0]);
    names_clear(&all[1]);
}

/* ---- commands -------------------------------------------------------------------------------- */

/* `name` is NULL if the client had no subscription. */
static void
confirm(struct client *c, const char *what, const char *name)
{
    resp_out_push(&c->out, 3);
    resp_out_bulk_str(&c->out, what);
    if (name)
        resp_out_bulk_str(&c->out, name);
    else
        resp_out_null(&c->out);
    resp_out_int(&c->out, names_count(c->channels) + names_count(c->patterns));
}

static void
subscribe(struct client *c, const struct request *q, char ***list, bool patterns)
{
    if ((unsigned)q->argc + names_count(*list) > NAMES_MAX) {
        resp_out_errorf(&c->out, "ERR a client may subscribe to at most %u channels", NAMES_MAX);
        return;
    }
    const int refused = user_refused_channel(c->user, c->last, q, patterns);
    if (refused) {
        users_log_denial(c->sentinel, c->user->name, "channel", q->argv[refused], c);
        audit_client(c, "refused channel", NULL, q->argv[refused]);
        resp_out_error(&c->out,
            "NOPERM this user has no permissions to access one of the channels used as arguments");
        return;
    }
    for (int i = 1; i < q->argc; i++) {
        if (!names_have(*list, q->argv[i]))
            names_add(list, q->argv[i]);
        confirm(c, patterns ? "psubscribe" : "subscribe", q->argv[i]);
    }
}

static void
unsubscribe(struct client *c, const struct request *q, char ***list, const char *what)
{
    for (int i = 1; i < q->argc; i++) {
        names_drop(list, q->argv[i]);
        confirm(c, what, q->argv[i]);
    }
    if (q->argc > 1)
        return;
    if (names_count(*list) == 0)
        confirm(c, what, NULL);
    while (names_count(*list) > 0) {
        char *name = need_copy((*list)[0]);
        names_drop(list, name);
        confirm(c, what, name);
        free(name);
    }
}

void
cmd_subscribe(struct client *c, const struct request *q)
{
    subscribe(c, q, &c->channels, false);
}

void
cmd_psubscribe(struct client *c, const struct request *q)
{
    subscribe(c, q, &c->patterns, true);
}

void
cmd_unsubscribe(struct client *c, const struct request *q)
{
    unsubscribe(c, q, &c->channels, "unsubscribe");
}

void
cmd_punsubscribe(struct client *c, const struct request *q)
{
    unsubscribe(c, q, &c->patterns, "punsubscribe");
}
