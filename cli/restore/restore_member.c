/* restore_member.c - see restore_member.h. */
#include "cli/restore/restore_member.h"

#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/plain.h"
#include "cli/restore/restore.h"
#include "cli/restore/restore_watch.h"
#include "cli/transfer/source.h"
#include "lib/base/clock.h"
#include "lib/base/xassert.h"

#define ANSWER_MS 1000 /* for the first answer of each member */
#define AGAIN_MS 200
#define FAILED_MS 1000 /* the reports then show whether the primary was the cause */
#define FAILURES_MAX 3
#define UNABLE_MS 5000   /* each refusal goes into the primary's ACL LOG */
#define PROMOTIONS_MAX 3 /* members with a damaged file must not take turns for ever */
#define YIELD_MS 1000    /* the primary's own tool may be about to begin */
#define REPLY_MS 10000

/* EXIT_UNABLE: the primary has not told what the decision needs, or has not taken the receipt.
 * EXIT_PROMOTE: the restore is due, and the login at this primary lacks a right for it. */
enum { EXIT_USAGE = 2, EXIT_AGAIN = 4, EXIT_UNABLE = 5, EXIT_PROMOTE = 6 };

struct member {
    const struct tool_options *o;
    const char *path;
    struct backup_order order;
    struct restore_receipts stated; /* in a new file */
    struct restore_watch watch;
    unsigned unable; /* attempts in a row that have ended with EXIT_UNABLE */
    unsigned promotions;
    struct link_address own; /* this member and the login there; port 0: the server gave none */
    /* ---- of one attempt ---- */
    uint64_t id;
    struct backup_group group;
    enum backup_verdict verdict;
    struct restore_condition condition;
};

/* A file that cannot be read to its end may be a backup that is still being written. */
static void
read_stated_receipts(struct member *m)
{
    char error[SOURCE_ERROR_MAX];
    struct source *file = source_open(m->path, false, error);
    struct restore_receipts receipts = {0};
    struct item item = {0};
    enum source_result got = SOURCE_FAILED;
    while (file && receipts.count == 0 && (got = file->next(file, &item)) == SOURCE_ITEM)
        if (item.kind == ITEM_FUNCTION)
            restore_receipts_read(&receipts, item.value.data, item.value.len);
    m->order.is_new_file = got == SOURCE_ITEM || got == SOURCE_END;
    m->stated = receipts;
    source_close(file);
}

/* ---- the own member -------------------------------------------------------------------------- */

/* Is this member the primary? Then `group` has its answer. */
static bool
ask_if_primary(const struct link_address *address, struct backup_group *group)
{
    struct restore_servers s = {0};
    struct restore_server member = {0};
    struct restore_report report;
    struct resp_value *reply = link_open(&member.link, address)
        ? restore_watch_ask(&s, &member, false)
        : NULL;
    const bool serves = restore_watch_read(reply, &report, group) && report.serves;
    resp_value_destroy(reply);
    link_close(&member.link);
    return serves;
}

/* An election by order loses no confirmed write. Returns the status that the attempt counts as. */
static int
promote_own_member(struct member *m)
{
    struct restore_servers s = {0};
    struct restore_server own = {.name = "this member"};
    if (m->promotions == PROMOTIONS_MAX)
        return EXIT_FAILURE;
    m->promotions++;
    plain_printf(stderr, "masteruser may not restore, so this member asks to be the primary\n");
    if (!link_open(&own.link, &m->own))
        plain_printf(stderr, "%s\n", own.link.error);
    else if (!restore_servers_tell(&s, &own, RESTORE_WORDS("REPLICAOF", "NO", "ONE")))
        plain_printf(stderr, "%s\n", s.error);
    link_close(&own.link);
    return EXIT_AGAIN;
}

/* ---- one attempt ----------------------------------------------------------------------------- */

static void
apply_rule(struct member *m)
{
    const struct backup_decision d = backup_decide(&(struct backup_facts){
        .order = &m->order, .stated = &m->stated, .group = &m->group, .new_id = m->id});
    m->verdict = d.verdict;
    m->condition.receipt = d.receipt;
}

/* own_run: this connection has begun a run, which is no reason to wait. */
static void
decide(struct member *m, struct restore_servers *s, bool own_run)
{
    struct restore_report primary;
    struct resp_value *reply = restore_servers_ask(s, s->all, RESTORE_WORDS("KVSTASH", "RECEIPTS"));
    struct resp_value *info = restore_servers_ask(s, s->all, RESTORE_WORDS("INFO", "keyspace"));
    m->verdict = BACKUP_WAIT;
    if (restore_watch_read(reply, &primary, &m->group) && primary.serves && info &&
        info->type == RESP_BULK) {
        m->group.runs &= !own_run;
        m->group.has_keys = strstr(info->text, "\ndb") != NULL;
        if (primary.served_s > m->group.served_s)
            m->group.served_s = primary.served_s;
        apply_rule(m);
    }
    resp_value_destroy(reply);
    resp_value_destroy(info);
}

/* Another member may have restored since this one decided. */
static bool
is_still_due(void *arg, struct restore_servers *s)
{
    struct member *m = arg;
    decide(m, s, true);
    m->condition.keeps = m->group.has_keys;
    return m->verdict == BACKUP_COUNTS;
}

static void
tell_verdict(const struct member *m)
{
    if (m->order.file == 0)
        return; /* the server has logged that */
    plain_printf(stderr, "no effect: %s. To restore the file now, run kvstash-cli restore\n",
        m->verdict == BACKUP_LATE ? "the group has served clients for more than a minute"
                                  : "the group has used this argument or this file already");
}

/* Decides with the rights of a replica, which can neither count keys nor write a receipt: the
 * member's own note must do then. The members pause for different times, so that one of them begins
 * first. */
static int
decide_without_rights(struct member *m, const struct link_address *primary)
{
    poll(NULL, 0, YIELD_MS + (int)(m->id % YIELD_MS));
    m->group.has_keys = m->verdict != BACKUP_COUNTS || m->group.has_keys;
    if (!ask_if_primary(primary, &m->group))
        return EXIT_UNABLE;
    apply_rule(m);
    /* A young group may have lost all its keys. As its primary this member can count them. */
    if (m->verdict == BACKUP_SPENT && m->order.is_new_disk && m->order.file != 0 &&
        m->group.receipts.count == 0 && m->group.served_s <= RESTORE_WINDOW_S &&
        m->promotions < PROMOTIONS_MAX)
        return EXIT_PROMOTE;
    if (m->verdict == BACKUP_SPENT || m->verdict == BACKUP_LATE) {
        tell_verdict(m);
        return RESTORE_EXIT_NO_EFFECT;
    }
    return m->verdict == BACKUP_COUNTS ? EXIT_PROMOTE : EXIT_UNABLE;
}

static int
attempt(struct member *m, int primary)
{
    struct tool_options there = *m->o;
    struct restore_servers s = {0};
    const bool leads = m->own.port != 0 && ask_if_primary(&m->own, &m->group);
    const bool may_promote = m->own.port != 0 && !leads;
    const struct link_address *address = leads ? &m->own : &m->watch.address[primary];
    there.at.host = address->host;
    there.at.port = address->port;
    m->group.served_s = -1;
    for (unsigned i = 0; i < m->watch.count; i++) {
        const struct restore_report *report = &m->watch.report[i];
        m->group.spent |= report->spent == m->order.argument;
        if (report->served_s > m->group.served_s)
            m->group.served_s = report->served_s;
    }
    if (getrandom(&m->id, sizeof m->id, 0) != sizeof m->id)
        return EXIT_AGAIN;
    m->id |= 1;
    m->verdict = BACKUP_WAIT;
    if (restore_servers_open(&s, &there))
        decide(m, &s, false);
    const bool is_over = (m->verdict == BACKUP_SPENT || m->verdict == BACKUP_LATE) &&
        restore_servers_tell_receipt(&s, "RECEIPT", &m->condition.receipt);
    restore_servers_close(&s);
    if (is_over) {
        tell_verdict(m);
        return RESTORE_EXIT_NO_EFFECT;
    }
    if (s.error[0] && m->unable + 1 == FAILURES_MAX) /* a failover explains one or two */
        plain_printf(stderr, "waiting, because %s\n", s.error);
    if (may_promote && m->verdict != BACKUP_COUNTS && strstr(s.error, "NOPERM"))
        return decide_without_rights(m, address);
    if (m->verdict != BACKUP_COUNTS)
        return s.error[0] ? EXIT_UNABLE : EXIT_AGAIN;
    const bool restored = restore_if(&there, m->path, &m->condition);
    if (may_promote && m->condition.is_denied)
        return decide_without_rights(m, address);
    return restored ? EXIT_SUCCESS : m->condition.is_void ? EXIT_AGAIN : EXIT_FAILURE;
}

/* Returns the attempt's exit status. One that waits for a deposed primary might wait for good. */
static int
supervise_attempt(struct member *m, int *primary)
{
    const int asked = *primary;
    int status = 0;
    const pid_t pid = restore_watch_fork();
    if (pid == 0)
        _exit(attempt(m, asked));
    while (pid > 0 && waitpid(pid, &status, WNOHANG) == 0) {
        *primary = restore_watch_look(&m->watch, *primary);
        if (*primary >= 0 && *primary != asked)
            kill(pid, SIGKILL);
    }
    if (pid > 0 && WIFEXITED(status))
        return WEXITSTATUS(status);
    return pid < 0 || WTERMSIG(status) == SIGKILL ? EXIT_AGAIN : EXIT_FAILURE;
}

/* ---- all attempts ---------------------------------------------------------------------------- */

static int
attempt_until_decided(struct member *m)
{
    const int64_t began_ms = clock_ms();
    int64_t again_ms = 0;
    int primary = -1, failures = 0;
    for (;;) {
        const int last = primary;
        primary = restore_watch_look(&m->watch, last);
        failures = primary == last ? failures : 0;
        const bool has_heard_all = m->watch.heard + 1 == 1u << m->watch.count ||
            clock_ms() - began_ms > ANSWER_MS;
        if (primary < 0 || !has_heard_all || clock_ms() < again_ms)
            continue;
        if (failures == FAILURES_MAX)
            return EXIT_FAILURE;
        const int asked = primary;
        int status = supervise_attempt(m, &primary);
        if (status == EXIT_PROMOTE)
            status = promote_own_member(m);
        if (status == EXIT_SUCCESS || status == RESTORE_EXIT_NO_EFFECT)
            return status;
        failures = primary == asked ? failures + (status == EXIT_FAILURE) : 0;
        m->unable = status == EXIT_UNABLE ? m->unable + 1 : 0;
        const int pause_ms = status == EXIT_FAILURE ? FAILED_MS : AGAIN_MS;
        again_ms = clock_ms() + (m->unable >= FAILURES_MAX ? UNABLE_MS : pause_ms);
    }
}

static bool
read_order(struct backup_order *order, const struct tool_options *o)
{
    order->spent = o->spent;
    order->is_new_file = o->new_file;
    order->is_new_disk = o->new_disk;
    return o->order && o->members && o->keep &&
        sscanf(o->order, "%" SCNx64 ",%" SCNx64 ",%" SCNx64, &order->argument, &order->file,
            &order->released) == 3 &&
        order->argument != 0 && (o->spent ? order->released == 0 : !o->new_file) &&
        (order->file != 0 || !o->new_file);
}

int
restore_member_main(const struct tool_options *o, int count, char **paths)
{
    static struct member m;
    static struct tool_options options;
    xassert(count == 1);
    options = *o;
    options.at.tls.key_pass = getenv(RESTORE_KEY_PASS_VARIABLE);
    m = (struct member){.o = &options,
        .path = paths[0],
        .condition = {.holds = is_still_due, .arg = &m, .keep_in = o->keep}};
    options.keep = NULL;
    if (!read_order(&m.order, o)) {
        plain_printf(stderr,
            "kvstash-cli restore-member: only a server runs this tool; use kvstash-cli restore\n");
        return EXIT_USAGE;
    }
    signal(SIGPIPE, SIG_IGN); /* OpenSSL writes without MSG_NOSIGNAL */
    if (m.order.is_new_file)
        read_stated_receipts(&m);
    m.watch.announces = m.order.file != 0 &&
        (!m.order.spent || m.order.is_new_disk || m.order.is_new_file);
    const struct link_address login = cli_address(&options.at);
    m.own = link_read_own_login();
    m.own.reply_ms = REPLY_MS;
    m.own.tls = login.tls;
    return restore_watch_begin(&m.watch, o->members, &login) ? attempt_until_decided(&m)
                                                             : EXIT_AGAIN;
}
