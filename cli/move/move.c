/* move.c - see move.h. */
#include "cli/move/move.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>
#include <unistd.h>

#include "cli/interrupt.h"
#include "cli/move/move_check.h"
#include "cli/move/move_copy.h"
#include "cli/move/move_fence.h"
#include "cli/move/move_switch.h"
#include "cli/plain.h"
#include "lib/base/clock.h"
#include "lib/base/crc.h"

#define FIRST_WAIT_MS 100 /* before another attempt; it doubles */
#define LAST_WAIT_MS 2000
#define LAST_COPY_WAIT_MS 60000 /* after copies in vain, for which the source may have forked */
#define REVIEW_MS 5000
#define SHOW_MS 60000 /* from one line of progress to the next */
#define SHOW_BEHIND_MS 5000
#define SHOW_TERMINAL_MS 1000
#define PATIENCE_MS 60000 /* of a switch, from its first fault on */
#define DECIDED_NOTE                                                                               \
    "kvstash-cli: the source refuses writes, and the target may too, until this command "          \
    "completes the switch. If a side is lost, stop the command, and let the other accept writes "  \
    "with --to THAT-SIDE --switch --force\n"

enum { EXIT_USAGE = 2, EXIT_NOT_REACHED = 3 };

struct move {
    const struct tool_options *o;
    struct move_fault fault;
    struct move_side from, to;
    struct move_follow follow;
    uint64_t number;   /* random; for a move that it begins, and for a fence that it sets */
    uint64_t run;      /* in its records; 0: it has stored none */
    bool has_begun;    /* the checks have passed, so a passing fault causes another attempt */
    bool has_copied;   /* a copy has changed the target, so --replace is spent */
    bool is_stale;     /* the next attempt must copy */
    bool is_decided;   /* it has begun to store `switching` */
    bool has_warned;   /* of the fence that an interrupted switch has left */
    bool has_followed; /* in this attempt */
    int64_t failed_ms; /* when the minute of a switch began; 0: no attempt has failed */
    int64_t shown_ms;
    char stale[sizeof((struct move_fault *)0)->text]; /* why it must copy */
};

/* ---- following ------------------------------------------------------------------------------- */

static void
show_progress(struct move *m, bool is_first)
{
    const struct move_follow *f = &m->follow;
    const bool is_terminal = isatty(STDERR_FILENO);
    const bool is_behind = !f->is_caught_up || !f->slots.is_at_rest;
    const int64_t every_ms = is_terminal ? SHOW_TERMINAL_MS : is_behind ? SHOW_BEHIND_MS : SHOW_MS;
    if (!is_first && (m->o->quiet || clock_ms() - m->shown_ms < every_ms))
        return;
    const int64_t lag_ms = f->is_caught_up ? f->lag_ms : clock_wall_ms() - f->record.time_ms;
    m->shown_ms = clock_ms();
    fprintf(stderr, "%s: %" PRId64 " ms behind, %" PRIu64 " writes applied%s%s",
        m->has_followed ? "following" : "catching up", lag_ms, f->writes,
        f->slots.is_at_rest ? "" : "; slots are moving at the source",
        is_terminal && !is_first ? "\033[K\r" : "\n");
}

/* After another move has switched the source, its stream stays quiet, and the copy would seem
 * current for ever. */
static bool
review_sides(struct move *m)
{
    const char *why = NULL;
    if (!move_side_note_servers(&m->to) || !move_side_read(&m->from))
        return false;
    for (unsigned i = 0; i < move_side_count(&m->from) && m->follow.is_caught_up && !why; i++)
        why = move_rules_refusal_for_source(&m->from.shard[i], m->follow.record.move);
    return !why || move_fail(&m->fault, MOVE_FAULT_FINAL, "%s", why);
}

/* True: the time for the switch has come. */
static bool
follow(struct move *m)
{
    struct move_follow *f = &m->follow;
    int64_t reviewed_ms = m->shown_ms = clock_ms();
    for (;; move_follow_rest(f)) {
        if (!move_follow_round(f))
            return false;
        if (clock_ms() - reviewed_ms >= REVIEW_MS) {
            if (!review_sides(m))
                return false;
            reviewed_ms = clock_ms();
        }
        const bool is_first = f->is_caught_up && !m->has_followed;
        m->has_followed |= is_first;
        show_progress(m, is_first);
        if (m->o->switches && f->is_caught_up && f->slots.is_at_rest && !f->lacks_rules)
            return true;
    }
}

/* ---- beginning ------------------------------------------------------------------------------- */

static uint64_t
source_checksum(const struct move *m)
{
    return crc64(0, m->o->from, strlen(m->o->from)) & INT64_MAX;
}

static bool
target_has(const struct move *m, enum move_state state)
{
    return move_rules_any(m->to.shard, move_side_count(&m->to), state);
}

static struct move_facts
facts_of(const struct move *m)
{
    return (struct move_facts){.from = m->from.shard,
        .to = m->to.shard,
        .sources = move_side_count(&m->from),
        .targets = move_side_count(&m->to),
        .run = m->run,
        .number = m->number,
        .source = source_checksum(m),
        .map = m->follow.record.map,
        .replaces = m->o->replace && !m->has_copied,
        .is_stale = m->is_stale};
}

static bool
decide(struct move *m, struct move_verdict *v)
{
    const struct move_facts facts = facts_of(m);
    if (target_has(m, MOVE_SWITCHING))
        return move_fail(&m->fault, MOVE_FAULT_PASSING, "another tool is switching the target");
    if (!m->has_warned && move_rules_count_fences(&facts) > 0) {
        fputs("kvstash-cli: warning: a switch has not finished. " MOVE_STILL_FENCED "\n", stderr);
        m->has_warned = true;
    }
    *v = move_rules_decide(&facts);
    return v->step != MOVE_STEP_REFUSE || move_fail(&m->fault, MOVE_FAULT_FINAL, "%s", v->why);
}

static bool
check(struct move *m)
{
    return m->has_begun ||
        ((m->o->ignore_users || move_check_users(&m->from, &m->to)) &&
            (!m->o->switches || move_fence_is_possible(&m->from)));
}

/* Names this run and its move for the records. */
static bool
name_run(struct move *m, const struct move_verdict *v)
{
    struct move_record *r = &m->follow.record;
    r->run = m->run ? m->run : (uint64_t)clock_wall_ms();
    r->time_ms = INT64_MAX;
    for (const struct move_shard *s = m->to.shard; s < m->to.shard + move_side_count(&m->to); s++) {
        r->run = m->run ? m->run : MAX(r->run, s->record.run + 1) & INT64_MAX;
        r->time_ms = MIN(r->time_ms, s->record.time_ms);
    }
    m->run = r->run;
    r->source = source_checksum(m);
    if (m->number == 0 && getrandom(&m->number, sizeof m->number, 0) != sizeof m->number)
        return move_fail(&m->fault, MOVE_FAULT_FINAL, "cannot get random bytes from the kernel");
    m->number = MAX(m->number & INT64_MAX, 1);
    r->move = v->move != 0 ? v->move : m->number;
    return true;
}

/* Stores the run before anything slow, so that an earlier tool does not take the target back. */
static bool
claim_records(struct move *m)
{
    for (unsigned i = 0; i < move_side_count(&m->to); i++) {
        struct move_record *r = &m->to.shard[i].record;
        if (r->state != MOVE_COPYING && r->state != MOVE_FOLLOWING)
            continue;
        r->run = m->run;
        r->move = m->follow.record.move;
        if (!move_side_put_record(&m->to, i, r))
            return false;
    }
    return true;
}

static bool
copy_or_resume(struct move *m, const struct move_verdict *v)
{
    bool has_changed = false;
    m->has_begun |= v->move != 0;
    if (!move_side_is_one(&m->from) || !move_side_is_one(&m->to))
        return false;
    if (v->step == MOVE_STEP_RESUME) {
        if (!move_follow_resume(&m->follow))
            return false;
        fputs("resuming where the target is\n", stderr);
        return true;
    }
    if (!v->why)
        plain_printf(stderr, "copying %s to %s\n", m->o->from, m->o->to);
    else
        plain_printf(stderr, "copying again: %s\n", m->is_stale ? m->stale : v->why);
    const bool ok = move_copy(&m->follow, v, &has_changed);
    m->has_begun |= has_changed;
    m->has_copied |= has_changed;
    m->is_stale &= !has_changed;
    return ok;
}

/* It decides twice. A refusal at the first time leaves a running tool alone. The second decision
 * counts, because the records can change until the target is taken. The source is read after them, so
 * that its offsets are no older than their positions. */
static bool
begin(struct move *m)
{
    struct move_verdict v;
    if (!move_side_open(&m->from))
        return false;
    m->to.gets_redis_stream = m->from.product != MOVE_KVSTASH;
    return move_follow_open(&m->follow, &m->from, &m->to) && decide(m, &v) && check(m) &&
        move_side_take(&m->to) && move_side_read(&m->to) && move_side_read(&m->from) &&
        decide(m, &v) && name_run(m, &v) && claim_records(m) && copy_or_resume(m, &v);
}

/* ---- attempts -------------------------------------------------------------------------------- */

/* Clears is_decided if the switch no longer holds. */
static bool
review_decision(struct move *m)
{
    if (!move_side_take(&m->to) || !move_side_read(&m->to) || !move_side_open(&m->from))
        return false;
    const struct move_facts facts = facts_of(m);
    m->is_decided = move_rules_switch_holds(&facts, m->to.product == MOVE_KVSTASH);
    return true;
}

/* True: the target has been switched. */
static bool
attempt(struct move *m)
{
    if (!move_side_open(&m->to))
        return false;
    if (m->o->force)
        return move_side_is_one(&m->to) && move_switch_force(&m->to);
    if (target_has(m, MOVE_SWITCHING) || (m->is_decided && target_has(m, MOVE_SWITCHED))) {
        m->has_begun = m->is_decided = true;
        if (!review_decision(m))
            return false;
        if (m->is_decided)
            return move_switch_finish(&m->from, &m->to);
        move_side_close(&m->from);
        if (!move_switch_take_back(&m->to))
            return false;
    }
    return begin(m) && follow(m) && move_switch(&m->follow, m->number, &m->is_decided);
}

/* A switch must not fence the source hours later, when nobody is there to point the clients. After
 * its decision the source refuses writes, so the minute begins again. */
static bool
is_patient(struct move *m)
{
    if (m->failed_ms == 0 || (m->has_followed && m->is_decided))
        m->failed_ms = clock_ms();
    return !m->o->switches || clock_ms() - m->failed_ms < PATIENCE_MS ||
        move_fail(&m->fault, MOVE_FAULT_FINAL,
            "%s. A switch gives up a minute after its first fault: run the same command again",
            m->fault.text);
}

static bool
attempt_until_final(struct move *m)
{
    char said[sizeof m->fault.text] = "";
    int copy_wait_ms = FIRST_WAIT_MS;
    for (int wait_ms = FIRST_WAIT_MS;; wait_ms = MIN(2 * wait_ms, LAST_WAIT_MS)) {
        m->has_followed = false;
        const bool is_switched = attempt(m),
                   is_in_vain = m->follow.has_snapshot && !m->has_followed;
        move_follow_close(&m->follow);
        move_side_close(&m->from);
        move_side_close(&m->to);
        if (is_switched || m->fault.kind == MOVE_FAULT_FINAL || !m->has_begun || interrupt_seen() ||
            !is_patient(m))
            return is_switched;
        if (m->fault.kind == MOVE_FAULT_STALE) {
            m->is_stale = true;
            memcpy(m->stale, m->fault.text, sizeof m->stale);
        } else if (m->has_followed || is_in_vain || strcmp(said, m->fault.text) != 0) {
            plain_printf(stderr, "kvstash-cli: %s; trying again\n%s", m->fault.text,
                m->is_decided ? DECIDED_NOTE : "");
            memcpy(said, m->fault.text, sizeof said);
        }
        if (m->has_followed)
            wait_ms = copy_wait_ms = FIRST_WAIT_MS;
        if (is_in_vain && !m->o->switches) /* a switch has only a minute */
            wait_ms = copy_wait_ms = MIN(2 * copy_wait_ms, LAST_COPY_WAIT_MS);
        poll(NULL, 0, wait_ms);
    }
}

/* NULL: they are right. */
static const char *
mistake_in_options(struct move *m)
{
    const struct tool_options *o = m->o;
    if (!o->to || (!o->from && !o->force))
        return "name the source with --from and the target with --to";
    if (o->force && (!o->switches || o->from))
        return "--force needs --switch, and no --from: it does not ask the source";
    if (o->database != 0)
        return "it moves all databases, so leave out -n";
    if ((o->from && !move_side_init(&m->from, o, &o->from_login, "KVSTASHCLI_FROM_AUTH")) ||
        !move_side_init(&m->to, o, &o->to_login, "KVSTASHCLI_TO_AUTH"))
        return "--from and --to take HOST:PORT, or several with commas between them";
    return NULL;
}

static int
run(struct move *m)
{
    const char *mistake = mistake_in_options(m);
    if (mistake) {
        fprintf(stderr, "kvstash-cli move: %s\n", mistake);
        return EXIT_USAGE;
    }
    if (m->o->dir && !nameless_set_directory(m->o->dir)) {
        plain_printf(stderr, "kvstash-cli move: --dir %s: %s\n", m->o->dir, strerror(errno));
        return EXIT_USAGE;
    }
    signal(SIGPIPE, SIG_IGN); /* OpenSSL writes without MSG_NOSIGNAL */
    interrupt_catch();
    if (attempt_until_final(m))
        return EXIT_SUCCESS;
    if (interrupt_seen() && !m->o->switches) {
        fputs("stopped; the same command goes on\n", stderr);
        return EXIT_SUCCESS;
    }
    plain_printf(stderr, "kvstash-cli: %s\n", m->fault.text);
    if (m->is_decided)
        fputs(DECIDED_NOTE, stderr);
    else if (!m->has_begun && !m->o->force)
        fputs("kvstash-cli: nothing was changed\n", stderr);
    return m->fault.kind == MOVE_FAULT_PASSING && !m->has_begun ? EXIT_NOT_REACHED : EXIT_FAILURE;
}

int
move_main(const struct tool_options *o, int count, char **operands)
{
    static struct move m; /* the process's only one; large */
    (void)count;
    (void)operands;
    m.o = o;
    m.from = (struct move_side){.role = "source", .named = o->from, .fault = &m.fault};
    m.to = (struct move_side){.role = "target", .named = o->to, .fault = &m.fault};
    const int status = run(&m);
    move_side_destroy(&m.from);
    move_side_destroy(&m.to);
    return status;
}
