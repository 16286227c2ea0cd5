/* cmd_tracking.c - CLIENT TRACKING, CACHING, GETREDIR, TRACKINGINFO: the commands of client-side
 * caching (see tracking.h).
 *
 * Process: workers. Locks: none.
 */
#include "runtime/clients/cmd_tracking.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/call/cmd.h"
#include "runtime/clients/clients.h"
#include "runtime/clients/moving_clients.h"
#include "runtime/clients/tracking.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/events.h"

#define PREFIXES(c) (&(c)->engine->tracking->prefixes)
#define FEW 8 /* prefixes, which are compared one by one */

/* The options after ON or OFF. */
struct options {
    uint32_t flags;
    int64_t redirect;
    int prefixes; /* how many; they are read from the arguments */
};

/* False: an error was replied. */
static bool
read_redirect(struct cmd *c, int i, struct options *o)
{
    if (o->redirect != 0)
        cmd_error(c, "ERR A client can only redirect to a single other client");
    else if (!cmd_arg_int(c, i, &o->redirect))
        return false;
    else if (o->redirect <= 0 || !moving_clients_exists(c->engine, (uint64_t)o->redirect))
        cmd_error(c, "ERR The client ID you want redirect to does not exist");
    else
        return true;
    return false;
}

/* False: an error was replied. */
static bool
read_options(struct cmd *c, struct options *o)
{
    for (int i = 3; i < c->argc; i++) {
        bool more = i + 1 < c->argc;
        if (cmd_arg_is(c, i, "redirect") && more) {
            if (!read_redirect(c, ++i, o))
                return false;
        } else if (cmd_arg_is(c, i, "prefix") && more) {
            o->prefixes++;
            i++;
        } else if (cmd_arg_is(c, i, "bcast")) {
            o->flags |= SESSION_BCAST;
        } else if (cmd_arg_is(c, i, "optin")) {
            o->flags |= SESSION_OPTIN;
        } else if (cmd_arg_is(c, i, "optout")) {
            o->flags |= SESSION_OPTOUT;
        } else if (cmd_arg_is(c, i, "noloop")) {
            o->flags |= SESSION_NOLOOP;
        } else {
            cmd_error_syntax(c);
            return false;
        }
    }
    return true;
}

/* Returns the error if the options conflict with each other or with the client's current mode; else
 * NULL. */
static const char *
find_conflict(const struct session *s, const struct options *o)
{
    const uint32_t modes = SESSION_OPTIN | SESSION_OPTOUT;
    bool tracks = s->flags & SESSION_TRACKING;
    if (o->prefixes > 0 && !(o->flags & SESSION_BCAST))
        return "ERR PREFIX option requires BCAST mode to be enabled";
    if (tracks && ((s->flags ^ o->flags) & SESSION_BCAST))
        return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, "
               "and then re-enabling it with a different mode.";
    if ((o->flags & SESSION_BCAST) && (o->flags & modes))
        return "ERR OPTIN and OPTOUT are not compatible with BCAST";
    if ((o->flags & modes) == modes)
        return "ERR You can't specify both OPTIN mode and OPTOUT mode";
    if ((o->flags & modes) && ((s->flags | o->flags) & modes) == modes)
        return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, "
               "and then re-enabling it with a different mode.";
    return NULL;
}

/* ---- prefixes -------------------------------------------------------------------------------- */

/* The next PREFIX after argument i, or argc. */
static int
next_prefix(const struct cmd *c, int i)
{
    for (i++; i < c->argc; i++) {
        if (cmd_arg_is(c, i, "prefix"))
            return i + 1;
        i += cmd_arg_is(c, i, "redirect");
    }
    return c->argc;
}

static bool
do_overlap(const struct resp_arg *a, const struct resp_arg *b)
{
    return memcmp(a->data, b->data, a->len < b->len ? a->len : b->len) == 0;
}

static int
printed_length(const struct resp_arg *a)
{
    return (int)strnlen(a->data, a->len);
}

struct prefixes {
    struct resp_arg *text;
    size_t n;
};

static void
gather_prefix(void *arg, const struct resp_arg *text)
{
    struct prefixes *p = arg;
    p->text[p->n++] = *text;
}

static int
by_bytes(const void *a, const void *b)
{
    const struct resp_arg *x = a, *y = b;
    int order = memcmp(x->data, y->data, x->len < y->len ? x->len : y->len);
    return order ? order : (x->len > y->len) - (x->len < y->len);
}

/* The `given` prefixes of the command, and the client's own as well if asked for, in order. text
 * NULL: no private memory. */
static struct prefixes
sorted_prefixes(const struct cmd *c, int given, bool own)
{
    size_t room = (size_t)given + (own ? c->session->prefixes : 0);
    struct prefixes p = {.text = malloc(room * sizeof *p.text)};
    if (!p.text)
        return p;
    if (own)
        tracking_prefix_each(PREFIXES(c), c->session, gather_prefix, &p);
    for (int i = next_prefix(c, 2); i < c->argc; i = next_prefix(c, i))
        gather_prefix(&p, &c->argv[i]);
    qsort(p.text, p.n, sizeof *p.text, by_bytes);
    return p;
}

/* In sorted order, a prefix that overlaps others is followed by one of them. False: they may
 * overlap. */
static bool
many_are_apart(const struct cmd *c, int given)
{
    struct prefixes p = sorted_prefixes(c, given, true);
    bool apart = p.text != NULL;
    for (size_t i = 1; i < p.n && apart; i++)
        apart = !do_overlap(&p.text[i - 1], &p.text[i]);
    free(p.text);
    return apart;
}

/* False: an error was replied. */
static bool
are_apart(struct cmd *c, int given)
{
    if (given > FEW && many_are_apart(c, given))
        return true;
    for (int i = next_prefix(c, 2); i < c->argc; i = next_prefix(c, i)) {
        const struct resp_arg *a = &c->argv[i];
        const struct resp_arg *old = tracking_prefix_overlap(PREFIXES(c), c->session, a);
        if (old) {
            cmd_error(c,
                "ERR Prefix '%.*s' overlaps with an existing prefix '%.*s'. Prefixes for a single "
                "client must not overlap.",
                printed_length(a), a->data, printed_length(old), old->data);
            return false;
        }
        for (int j = next_prefix(c, i); j < c->argc; j = next_prefix(c, j)) {
            const struct resp_arg *b = &c->argv[j];
            if (!do_overlap(a, b))
                continue;
            cmd_error(c,
                "ERR Prefix '%.*s' overlaps with another provided prefix '%.*s'. Prefixes for a "
                "single client must not overlap.",
                printed_length(a), a->data, printed_length(b), b->data);
            return false;
        }
    }
    return true;
}

/* False: no private memory. */
static bool
add_prefixes(struct cmd *c, int n)
{
    if (n == 0)
        return tracking_prefix_add(PREFIXES(c), c->session, "", 0);
    struct prefixes p = sorted_prefixes(c, n, false);
    bool ok = p.text != NULL;
    for (size_t i = 0; i < p.n && ok; i++)
        ok = tracking_prefix_add(PREFIXES(c), c->session, p.text[i].data, p.text[i].len);
    free(p.text);
    return ok;
}

/* ---- CLIENT TRACKING ------------------------------------------------------------------------- */

/* The client may rely on tracking once all processes have seen that it tracks. */
static void
await_others(struct cmd *c)
{
    if (!cmd_await_others(c))
        return;
    /* Other workers see it at their next batch; this one is in the middle of a batch. */
    events_refresh(c->engine);
    resp_out_ok(c->out);
}

static void
turn_on(struct cmd *c, const struct options *o)
{
    struct session *s = c->session;
    const char *wrong = find_conflict(s, o);
    if (wrong) {
        cmd_error(c, "%s", wrong);
        return;
    }
    if (!cmd_others_answer(c))
        return;
    bool ok = tracking_open(c->engine);
    if (ok && (o->flags & SESSION_BCAST) && !are_apart(c, o->prefixes))
        return;
    ok = ok && (!(o->flags & SESSION_BCAST) || add_prefixes(c, o->prefixes));
    if (!ok || !tracking_begin(c->engine, s, o->flags)) {
        cmd_error(c, "ERR out of process memory for tracking");
        return;
    }
    s->redirect = 0;
    if (o->redirect && !tracking_redirect_to(c->engine, s, (uint64_t)o->redirect))
        s->redirect = (uint64_t)
                          o->redirect; /* it has just left; the first invalidation reports that */
    clients_update(c->engine, s);
    await_others(c);
}

void
cmd_client_tracking(struct cmd *c)
{
    struct options o = {.flags = 0};
    if (c->session->awaits) {
        await_others(c);
    } else if (!read_options(c, &o)) {
        return;
    } else if (cmd_arg_is(c, 2, "on")) {
        turn_on(c, &o);
    } else if (cmd_arg_is(c, 2, "off")) {
        tracking_end(c->engine, c->session);
        clients_update(c->engine, c->session);
        resp_out_ok(c->out);
    } else {
        cmd_error_syntax(c);
    }
}

/* ---- the rest -------------------------------------------------------------------------------- */

void
cmd_client_caching(struct cmd *c)
{
    uint64_t *flags = &c->session->flags;
    bool yes = cmd_arg_is(c, 2, "yes"), no = cmd_arg_is(c, 2, "no");
    if (!(*flags & SESSION_TRACKING)) {
        cmd_error(c,
            "ERR CLIENT CACHING can be called only when the client is in tracking mode "
            "with OPTIN or OPTOUT mode enabled");
    } else if (!yes && !no) {
        cmd_error_syntax(c);
    } else if (yes && !(*flags & SESSION_OPTIN)) {
        cmd_error(
            c, "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
    } else if (no && !(*flags & SESSION_OPTOUT)) {
        cmd_error(
            c, "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
    } else {
        *flags |= SESSION_CACHING;
        resp_out_ok(c->out);
    }
}

static int64_t
redirect_of(const struct session *s)
{
    return s->flags & SESSION_TRACKING ? (int64_t)s->redirect : -1;
}

void
cmd_client_getredir(struct cmd *c)
{
    resp_out_int(c->out, redirect_of(c->session));
}

struct listing {
    struct resp_out *out;
    size_t n;
};

static void
list_prefix(void *arg, const struct resp_arg *text)
{
    struct listing *l = arg;
    resp_out_bulk(l->out, text->data, text->len);
    l->n++;
}

void
cmd_client_trackinginfo(struct cmd *c)
{
    static const struct {
        uint32_t flags; /* all of these */
        const char *word;
    } words[] = {{SESSION_BCAST, "bcast"}, {SESSION_OPTIN, "optin"},
        {SESSION_OPTIN | SESSION_CACHING, "caching-yes"}, {SESSION_OPTOUT, "optout"},
        {SESSION_OPTOUT | SESSION_CACHING, "caching-no"}, {SESSION_NOLOOP, "noloop"},
        {SESSION_REDIRECT_BROKEN, "broken_redirect"}};
    const struct session *s = c->session;
    struct listing l = {.out = c->out, .n = 1};
    resp_out_map(c->out, 3);
    resp_out_bulk_str(c->out, "flags");
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    resp_out_bulk_str(c->out, s->flags & SESSION_TRACKING ? "on" : "off");
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if ((s->flags & words[i].flags) == words[i].flags)
            list_prefix(
                &l, &(struct resp_arg){.data = words[i].word, .len = strlen(words[i].word)});
    resp_out_deferred_set(c->out, place, l.n);
    resp_out_bulk_str(c->out, "redirect");
    resp_out_int(c->out, redirect_of(s));
    resp_out_bulk_str(c->out, "prefixes");
    place = resp_out_deferred_begin(c->out);
    l.n = 0;
    if (c->engine->tracking)
        tracking_prefix_each(PREFIXES(c), s, list_prefix, &l);
    resp_out_deferred_array(c->out, place, l.n);
}
