/* restore_watch.c - see restore_watch.h. */
#include "cli/restore/restore_watch.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "cli/plain.h"
#include "lib/base/xassert.h"
#include "lib/base/version.h"

#define SILENCE_MS 3000
#define QUICK_MS 20     /* clients wait from the first lease on */
#define SLOW_MS 200     /* the member is down, or has served already */
#define REFUSED_MS 5000 /* each refusal goes into the member's ACL LOG */
#define REPLY_FIELDS 7

/* The form for replicas comes first, because the user may have only their rights. */
struct resp_value *
restore_watch_ask(struct restore_servers *s, struct restore_server *member, bool announces)
{
    struct resp_value *reply = restore_servers_ask(
        s, member, RESTORE_WORDS("REPLCONF", "kvstash-receipts", announces ? "ANNOUNCE" : "ASK"));
    if (!reply || reply->type == RESP_ARRAY)
        return reply;
    resp_value_destroy(reply);
    return restore_servers_ask(
        s, member, RESTORE_WORDS("KVSTASH", "RECEIPTS", announces ? "ANNOUNCE" : NULL));
}

bool
restore_watch_read(
    const struct resp_value *reply, struct restore_report *report, struct backup_group *group)
{
    if (!reply || reply->type != RESP_ARRAY || reply->count != REPLY_FIELDS ||
        reply->child[5].type != RESP_BULK)
        return false;
    const struct resp_value *field = reply->child;
    report->serves = field[0].integer != 0;
    report->served_s = field[1].integer;
    report->spent = (uint64_t)field[2].integer;
    group->runs = field[3].integer != 0;
    group->marked = field[4].integer != 0;
    restore_receipts_read(&group->receipts, field[5].text, field[5].len);
    group->ancestry = (uint64_t)field[6].integer;
    return true;
}

pid_t
restore_watch_fork(void)
{
    const pid_t parent = getpid(), pid = fork();
    if (pid == 0 && (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent))
        _exit(EXIT_FAILURE);
    return pid;
}

/* ---- one member's child ---------------------------------------------------------------------- */

static void
complain_once(const char *why)
{
    static bool has_complained;
    if (!has_complained)
        plain_printf(stderr, "waiting, because %s\n", why);
    has_complained = true;
}

/* Returns the next pause; 0: the connection is lost. */
static int
ask_member(struct restore_server *member, bool announces, struct restore_report *report)
{
    struct restore_servers s;
    struct backup_group group;
    struct resp_value *reply = restore_watch_ask(&s, member, announces);
    const char *error = reply && reply->type == RESP_ERROR ? reply->text : "";
    int pause_ms = reply ? SLOW_MS : 0;
    if (restore_watch_read(reply, report, &group) && report->served_s < 0) {
        pause_ms = QUICK_MS;
    } else if (strncmp(error, "ERR unknown", strlen("ERR unknown")) == 0) {
        complain_once("a member " VERSION_TOO_OLD);
        pause_ms = REFUSED_MS;
    } else if (strncmp(error, "NO", strlen("NO")) == 0) { /* NOAUTH, NOPERM */
        complain_once(s.error);
        pause_ms = REFUSED_MS;
    }
    resp_value_destroy(reply);
    return pause_ms;
}

static void
send_report(int to, const struct restore_report *report, int pause_ms)
{
    if (write(to, report, sizeof *report) != sizeof *report)
        _exit(EXIT_FAILURE);
    poll(NULL, 0, pause_ms);
}

static _Noreturn void
watch_member(const struct restore_watch *w, unsigned number, int to)
{
    const struct link_address *address = &w->address[number];
    const struct restore_report silent = {.member = number, .served_s = -1};
    for (;;) {
        struct restore_server member = {0};
        link_name(address, member.name, sizeof member.name);
        const bool is_open = link_open(&member.link, address);
        const bool refuses = !is_open && strstr(member.link.error, "AUTH");
        for (int pause_ms = is_open; pause_ms != 0;) {
            struct restore_report report = silent;
            pause_ms = ask_member(&member, w->announces, &report);
            send_report(to, &report, pause_ms);
        }
        if (refuses || (!is_open && strstr(member.link.error, "TLS")))
            complain_once(member.link.error);
        link_close(&member.link);
        send_report(to, &silent, refuses ? REFUSED_MS : SLOW_MS / 2);
    }
}

/* ---- the parent ------------------------------------------------------------------------------ */

static bool
read_members(struct restore_watch *w, const char *members, const struct link_address *login)
{
    char word[LINK_HOST_MAX + 8];
    for (int n; sscanf(members, "%263s%n", word, &n) == 1; members += n, w->count++) {
        if (w->count == RESTORE_WATCH_MEMBERS)
            return false;
        w->address[w->count] = *login;
        w->address[w->count].silence_ms = SILENCE_MS;
        w->report[w->count].served_s = -1;
        if (!link_address_read(&w->address[w->count], word, w->host[w->count]))
            return false;
    }
    return w->count > 0;
}

bool
restore_watch_begin(struct restore_watch *w, const char *members, const struct link_address *login)
{
    int ends[2];
    if (!read_members(w, members, login)) {
        plain_printf(stderr, "--members needs 1 to %u addresses as host:port, not '%.700s'\n",
            RESTORE_WATCH_MEMBERS, members);
        return false;
    }
    pid_t pid = pipe(ends) == 0 ? 1 : -1;
    for (unsigned i = 0; i < w->count && pid > 0; i++)
        if ((pid = restore_watch_fork()) == 0)
            watch_member(w, i, ends[1]);
    if (pid < 0) {
        plain_printf(stderr, "cannot start a process: %s\n", strerror(errno));
        return false;
    }
    w->pipe = ends[0];
    return true;
}

int
restore_watch_look(struct restore_watch *w, int last)
{
    struct pollfd ready = {.fd = w->pipe, .events = POLLIN};
    struct restore_report report;
    for (int wait_ms = QUICK_MS; poll(&ready, 1, wait_ms) == 1; wait_ms = 0) {
        if (read(w->pipe, &report, sizeof report) != sizeof report)
            break;
        xassert(report.member < w->count);
        w->report[report.member] = report;
        w->heard |= 1u << report.member;
        last = report.serves ? (int)report.member : last;
    }
    return last >= 0 && w->report[last].serves ? last : -1;
}
