/* take_slots.c - see take_slots.h. */
#include "cli/transfer/take_slots.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "cli/transfer/command_filter.h"
#include "cli/transfer/import_pipe.h"
#include "cli/interrupt.h"
#include "cli/nameless.h"
#include "cli/plain.h"
#include "cli/transfer/slot_source.h"
#include "cli/transfer/source.h"

#define QUIET_MS 10
#define LOOK_NS 100000000LL    /* from one look at how far this node is behind to the next */
#define ACKS_NS 10000000LL     /* likewise at what its replicas have */
#define LAST_ACKS_MS 20        /* clients wait for so long for the replicas, */
#define LAST_LOOK_US 500       /* with this time between two looks */
#define NEAR_BYTES (1u << 20)  /* so little is left when clients are to wait for the rest */
#define STUCK_NS 10000000000LL /* without a key less */
#define SILENCE_MS 15000       /* then the other machine is lost: others can begin to move slots */
#define WHY_MAX 1024u
#define OFFSET_TEXT 24u

enum { EXIT_USAGE = 2 };

struct take {
    struct tool_options o;
    struct slot_set slots;
    char ranges[64 * 1024]; /* the same as text, which is never longer */
    struct nameless copy, changes, progress, rejects;
    char host[LINK_HOST_MAX];
    char id[64];               /* this node's */
    struct link_address node;  /* that has the slots */
    struct link there, here;   /* for questions */
    struct slot_source source; /* its keys, and what changes */
    struct filter filter;
    struct command_filter places;
    struct import_state state;
    struct import_pipe pipe;
    int64_t flushes; /* count_flushes, before the first key */
    char why[WHY_MAX];
};

__attribute__((format(printf, 2, 3))) static bool
fail(struct take *t, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    vsnprintf(t->why, sizeof t->why, format, ap);
    va_end(ap);
    return false;
}

static void
tell(const char *what, uint64_t number)
{
    printf("%s %" PRIu64 "\n", what, number);
    fflush(stdout);
}

/* ---- files ----------------------------------------------------------------------------------- */

static bool
create(struct take *t, struct nameless *f)
{
    return nameless_create(f) ||
        fail(t, "cannot create a temporary file for the slot data: %s", strerror(errno));
}

/* ---- questions ------------------------------------------------------------------------------- */

/* For questions to this node: one connection alone fills slots. */
static struct link_address
own_address(const struct take *t)
{
    struct link_address address = cli_address(&t->o.at);
    address.first = NULL;
    return address;
}

/* A node with `timeout` may have closed a connection that was idle during the copy. */
static bool
reopen(struct take *t, struct link *l, const struct link_address *address)
{
    link_close(l);
    return link_open(l, address) || fail(t, "%s", l->error);
}

/* KVSTASH WORD slots last. Its number, 0 of another answer; -1 with t->why. slots, last: NULL: without. */
static int64_t
say(struct take *t, struct link *to, const char *word, const char *slots, const char *last)
{
    int argc = last ? 4 : slots ? 3 : 2;
    struct resp_value *v = link_command(to, argc,
        (struct resp_arg[]){{.data = "KVSTASH", .len = 7}, {.data = word, .len = strlen(word)},
            {.data = slots, .len = slots ? strlen(slots) : 0},
            {.data = last, .len = last ? strlen(last) : 0}});
    int64_t n = -1;
    if (!v)
        fail(t, "%s", to->error);
    else if (v->type == RESP_ERROR)
        fail(t, "KVSTASH %s: %.500s", word, v->text);
    else
        n = v->type == RESP_INT ? v->integer : 0;
    resp_value_destroy(v);
    return n;
}

/* Deletes what this node has in the slots, though they are not its own. From now on nothing that is late
 * writes there, or deletes (cluster/handover.h). */
static bool
clear(struct take *t)
{
    int64_t left, least = INT64_MAX, since_ns = clock_ns(), fills;
    char number[24];
    if ((fills = say(t, &t->here, "FILL", "NOWAIT", NULL)) < 0)
        return false;
    snprintf(number, sizeof number, "%" PRId64, fills);
    while ((left = say(t, &t->here, "CLEAR", t->ranges, number)) > 0) {
        if (left < least) {
            least = left;
            since_ns = clock_ns();
        } else if (clock_ns() - since_ns > STUCK_NS) {
            return fail(t, "%" PRId64 " keys of these slots cannot be deleted", left);
        }
    }
    return left == 0;
}

/* -1: it has failed. */
static int64_t
count_flushes(struct take *t)
{
    return say(t, &t->here, "FILL", "FLUSHES", NULL);
}

static bool
ask_id(struct take *t)
{
    struct resp_value *v = link_command(&t->here, 2,
        (struct resp_arg[]){{.data = "CLUSTER", .len = 7}, {.data = "MYID", .len = 4}});
    bool good = v && v->type == RESP_BULK && v->len < sizeof t->id;
    snprintf(t->id, sizeof t->id, "%s", good ? v->text : "");
    if (!good)
        fail(t, "%s", v && v->text ? v->text : t->here.error);
    resp_value_destroy(v);
    return good;
}

/* Where the other node's stream ends now. */
static bool
ask_end(struct take *t, uint64_t *end)
{
    static const char field[] = "\noffset:";
    struct resp_value *v = link_command(&t->there, 2,
        (struct resp_arg[]){{.data = "KVSTASH", .len = 7}, {.data = "STATE", .len = 5}});
    const char *at = v && v->type == RESP_BULK ? strstr(v->text, field) : NULL;
    if (at)
        *end = strtoull(at + strlen(field), NULL, 10);
    else
        fail(t, "%s", v && v->text ? v->text : t->there.error);
    resp_value_destroy(v);
    return at != NULL;
}

/* ---- keys ------------------------------------------------------------------------------------ */

/* All that was sent is there. */
static bool
settle(struct take *t)
{
    char line[512] = "";
    if (!import_pipe_drain(&t->pipe))
        return fail(t, "%s", t->pipe.error);
    if (t->pipe.counts.rejected == 0)
        return true;
    FILE *f = fopen(t->rejects.path, "re");
    if (f && !fgets(line, sizeof line, f))
        line[0] = '\0';
    if (f)
        fclose(f);
    return fail(t, "the server rejected %" PRIu64 " of the migrated items; the first: %s",
        t->pipe.counts.rejected, line);
}

static bool
take_copy(struct take *t)
{
    char error[SOURCE_ERROR_MAX];
    struct item item;
    enum source_result got;
    struct source *s = source_open(t->copy.path, false, error);
    if (!s)
        return fail(t, "%s", error);
    while ((got = s->next(s, &item)) == SOURCE_ITEM && !interrupt_seen())
        if (!slot_source_lives(&t->source) || !import_pipe_put(&t->pipe, &item))
            break;
    if (got == SOURCE_FAILED || got == SOURCE_SKIPPED)
        fail(t, "%s", s->error);
    else if (!slot_source_lives(&t->source))
        fail(t, "%s", t->source.error);
    bool whole = settle(t) && got == SOURCE_END;
    source_close(s);
    if (!whole && !t->why[0])
        fail(t, "%s", t->pipe.error[0] ? t->pipe.error : "interrupted");
    return whole;
}

/* Does it touch no key of a slot, and may it be left out here? */
static bool
is_the_nodes_own(const struct item *item)
{
    static const char *const names[] = {"ping", "replconf", "select", "publish", "spublish",
        "function", "script",
        /* each node gets these from its own agent */
        "ft.create", "ft.alter", "ft.synupdate", "ft.dropindex", "ft.aliasadd", "ft.aliasupdate",
        "ft.aliasdel"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (item_word_is(&item->argv[0], names[i]))
            return true;
    return false;
}

/* A command that ran at the other node. */
static bool
take_command(struct take *t, struct item *item)
{
    const struct link_address address = own_address(t);
    if (is_the_nodes_own(item))
        return true;
    if (filter_is_bracket(item))
        return import_pipe_put(&t->pipe, item) || fail(t, "%s", t->pipe.error);
    switch (command_filter_match(&t->places, &address, &t->filter, item)) {
    case COMMAND_FILTER_TAKEN:
        return import_pipe_put(&t->pipe, item) || fail(t, "%s", t->pipe.error);
    case COMMAND_FILTER_LEFT:
        return true;
    case COMMAND_FILTER_BETWEEN:
        return fail(t, "the source node ran %.*s, which affects more than the migrating slots",
            (int)(item->argv[0].len < 32 ? item->argv[0].len : 32), item->argv[0].data);
    case COMMAND_FILTER_LOST:
        break;
    }
    return fail(t, "%s", t->places.error);
}

/* Until all up to this offset is here, but no longer than to this time. */
static bool
follow(struct take *t, uint64_t end, int64_t until_ns)
{
    struct slot_source *s = &t->source;
    while (s->offset < end && clock_ns() < until_ns) {
        struct item item;
        enum slot_source_result got = slot_source_next(s, &item, QUIET_MS);
        if (got == SLOT_SOURCE_LOST)
            return fail(t, "%s", s->error);
        if (got == SLOT_SOURCE_COMMAND && !take_command(t, &item))
            return false;
        if (got == SLOT_SOURCE_QUIET && !settle(t))
            return false;
    }
    return settle(t);
}

/* Until little is left. */
static bool
catch_up(struct take *t)
{
    for (;;) {
        uint64_t end;
        if (!ask_end(t, &end))
            return false;
        uint64_t left = end > t->source.offset ? end - t->source.offset : 0;
        if (left < NEAR_BYTES)
            return true;
        tell("behind", left);
        if (interrupt_seen())
            return fail(t, "interrupted");
        if (!follow(t, end, clock_ns() + LOOK_NS))
            return false;
    }
}

/* With NOWAIT this node leaves it to the tool to wait for its replicas. */
static bool
needs_replicas(const struct take *t)
{
    return t->pipe.counts.keys + t->pipe.counts.commands > 0;
}

/* The offset of this node's stream after all keys so far. A connection gets only one, and must not
 * have written (cluster/shard_acks.h). */
static bool
ask_offset(struct take *t, char offset[OFFSET_TEXT])
{
    const struct link_address own = own_address(t);
    const int64_t answer = reopen(t, &t->here, &own) ? say(t, &t->here, "REPLICATED", NULL, NULL)
                                                     : -1;
    snprintf(offset, OFFSET_TEXT, "%" PRId64, answer);
    return answer >= 0;
}

/* Until all replicas that may take over here have the keys so far. Clients do not wait for this. */
static bool
await_replicas(struct take *t)
{
    const int64_t since_ms = clock_ms();
    char offset[OFFSET_TEXT], waited[24];
    uint64_t end;
    int64_t answer;
    if (!needs_replicas(t))
        return true;
    if (!ask_offset(t, offset))
        return false;
    for (;;) {
        snprintf(waited, sizeof waited, "%" PRId64, clock_ms() - since_ms);
        if ((answer = say(t, &t->here, "REPLICATED", offset, waited)) != 0)
            return answer > 0;
        if (interrupt_seen())
            return fail(t, "interrupted");
        /* the question keeps that connection from being idle */
        if (!ask_end(t, &end) || !follow(t, UINT64_MAX, clock_ns() + ACKS_NS))
            return false;
    }
}

/* ---- the hand-over --------------------------------------------------------------------------- */

enum answer { GO_ON, STOP, NOBODY };

/* Says how far the move is, and waits until this node's agent has answered: with this word it goes on. */
static enum answer
ask_agent(const char *how, const char *word)
{
    char line[16];
    puts(how);
    fflush(stdout);
    if (!fgets(line, sizeof line, stdin))
        return NOBODY;
    line[strcspn(line, "\n")] = '\0';
    return strcmp(line, word) == 0 ? GO_ON : STOP;
}

/* Clients wait now, so the replicas get only a moment for the last writes. For a replica that lags
 * more, these are as safe as any others that its primary has just got. */
static bool
confirm_last_writes(struct take *t)
{
    char offset[OFFSET_TEXT];
    int64_t answer;
    if (!needs_replicas(t))
        return true;
    if (!ask_offset(t, offset))
        return false;
    const int64_t end_ms = clock_ms() + LAST_ACKS_MS;
    while ((answer = say(t, &t->here, "REPLICATED", offset, "0")) == 0 && clock_ms() < end_ms)
        usleep(LAST_LOOK_US);
    return answer >= 0;
}

/* The agent says whose the slots are. */
static bool
hand_over(struct take *t)
{
    if (ask_agent("near", "go") != GO_ON)
        return fail(t, "migration cancelled: the slots stay where they are");
    int64_t end = say(t, &t->there, "HAND", t->ranges, t->id);
    if (end < 0 || !follow(t, (uint64_t)end, INT64_MAX) || !confirm_last_writes(t))
        return false;
    /* Without keys there is nothing to lose. With them, the connection is new (ask_offset). */
    if (needs_replicas(t) && count_flushes(t) != t->flushes)
        return fail(t, "the target was flushed during the move, or did not answer");
    enum answer answer = ask_agent("ready", "done");
    if (answer == STOP)
        return fail(t, "migration cancelled: the slots stay where they are");
    if (answer == NOBODY) /* somebody else finds out what has become of it */
        return fail(t, "the agent exited before confirming which node owns the slots");
    return say(t, &t->there, "HANDED", t->ranges, t->id) >= 0;
}

static bool
take(struct take *t)
{
    if (!create(t, &t->copy) || !create(t, &t->changes))
        return false;
    const struct slot_source_wish wish = {.slots = &t->slots};
    if (!slot_source_open(&t->source, &t->node, &wish, t->copy.fd, t->changes.fd))
        return fail(t, "%s", t->source.error);
    if (!take_copy(t))
        return false;
    nameless_drop(&t->copy);
    tell("copied", t->pipe.counts.keys);
    return reopen(t, &t->there, &t->node) && catch_up(t) && await_replicas(t) && catch_up(t) &&
        hand_over(t);
}

/* ---- beginning and end ----------------------------------------------------------------------- */

static bool
open_all(struct take *t)
{
    const struct link_address own = own_address(t);
    char error[FILE_MAP_ERROR_MAX];
    t->o.replace = true;
    t->o.keeps_expired = true; /* what follows may give them more time, or deletes them */
    if (!link_open(&t->there, &t->node))
        return fail(t, "%s", t->there.error);
    if (!link_open(&t->here, &own))
        return fail(t, "%s", t->here.error);
    if (!ask_id(t))
        return false;
    if (!create(t, &t->progress) || !create(t, &t->rejects))
        return false;
    if (!import_state_open(&t->state, t->progress.path, 1, false, error))
        return fail(t, "%s", error);
    if (!clear(t))
        return false;
    static const char *const fill[] = {"KVSTASH", "FILL", "NOWAIT", NULL};
    t->o.at.first = fill;
    t->flushes = count_flushes(t);
    return import_pipe_begin(&t->pipe, &t->o, &t->state, t->rejects.path) ||
        fail(t, "%s", t->pipe.error);
}

/* After a failed handover the source's agent resumes the slots, once this connection has closed. */
static void
close_all(struct take *t)
{
    import_pipe_end(&t->pipe);
    import_state_close(&t->state, false);
    command_filter_close(&t->places);
    if (t->source.link.reader)
        slot_source_close(&t->source);
    if (t->there.reader)
        link_close(&t->there);
    if (t->here.reader)
        link_close(&t->here);
    nameless_drop(&t->copy);
    nameless_drop(&t->changes);
    nameless_drop(&t->progress);
    nameless_drop(&t->rejects);
}

/* "host:port"; the host may be an IPv6 address in brackets, or bare. */
static bool
read_node(struct take *t)
{
    t->node = cli_address(&t->o.at);
    t->node.path = NULL;
    t->node.silence_ms = SILENCE_MS;
    return link_address_read(&t->node, t->o.from ? t->o.from : "", t->host) ||
        fail(t, "--from must be the host:port of the node that owns the slots");
}

int
take_slots_main(const struct tool_options *o, int count, char **ranges)
{
    static struct take t; /* the process's only one; large */
    struct buf text;
    (void)count;
    t.o = *o;
    t.there.fd = t.here.fd = t.source.link.fd = t.state.fd = -1;
    t.copy.fd = t.changes.fd = t.progress.fd = t.rejects.fd = -1;
    t.filter.slots = &t.slots;
    buf_init(&text);
    if (!slot_set_read(&t.slots, ranges[0], strlen(ranges[0])) || !read_node(&t)) {
        plain_printf(stderr, "kvstash-cli take-slots: %s\n",
            t.why[0] ? t.why : "slots must be numbers and ranges, such as 0-5460,7000");
        return EXIT_USAGE;
    }
    slot_set_write(&t.slots, &text);
    snprintf(t.ranges, sizeof t.ranges, "%.*s", (int)buf_pending(&text), buf_head(&text));
    buf_destroy(&text);
    link_read_own_login();
    interrupt_catch();
    signal(SIGPIPE, SIG_IGN); /* OpenSSL writes without MSG_NOSIGNAL, also when it closes */
    bool taken = open_all(&t) && take(&t);
    if (!taken)
        plain_printf(stderr, "kvstash-cli: %s\n", t.why);
    close_all(&t);
    return taken ? EXIT_SUCCESS : EXIT_FAILURE;
}
