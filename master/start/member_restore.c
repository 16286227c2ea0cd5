/* member_restore.c - see member_restore.h. */
#include "master/start/member_restore.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/own_address.h"
#include "lib/base/xassert.h"
#include "lib/format/restore_receipts.h"
#include "lib/topology/lease_state.h"
#include "lib/resp/sentinel_login.h"
#include "master/handover.h"
#include "replication/replica/replica.h"
#include "replication/replica/votes.h"
#include "runtime/acl/acl_builtin.h"
#include "runtime/server/order.h"
#include "runtime/server/restoring.h"

#define KEPT_NAME "kvstash.backup.kept"
#define WORDS_MAX 32
#define AGAIN_MS 2000
#define ANNOUNCED_S 5 /* the member that has announced a restore may be gone */
#define WRONG_USAGE 2 /* exit statuses */
#define NO_PROGRAM 127
#define SECOND_NS 1000000000LL

static struct control_sh *
control_of(const struct member_restore *m)
{
    return m->load->heritage->region->shared;
}

/* ---- the tool's process ---------------------------------------------------------------------- */

struct tool_args {
    const char *all[WORDS_MAX];
    unsigned count;
};

/* Leaves out a flag whose value is empty. value NULL: the flag has none. */
static void
add_flag(struct tool_args *w, const char *flag, const char *value)
{
    xassert(w->count + 2 < WORDS_MAX);
    if (value && !value[0])
        return;
    w->all[w->count++] = flag;
    if (value)
        w->all[w->count++] = value;
}

static void
set_secret(const char *variable, const char *value)
{
    if (value[0])
        setenv(variable, value, 1);
    else
        unsetenv(variable);
}

/* Sets the tool's login at other members. The default user comes first, because masteruser often
 * may only replicate. */
static void
add_login(struct tool_args *w, const struct settings *s)
{
    const char *required = settings_text(s, PARAM_REQUIREPASS);
    const char *user = settings_text(s, PARAM_MASTERUSER);
    const char *password = settings_text(s, PARAM_MASTERAUTH);
    const bool as_default = !password[0] || (user[0] && required[0]);
    unsetenv("REDISCLI_AUTH");
    set_secret("KVSTASHCLI_AUTH", as_default ? required : password);
    add_flag(w, "--user", as_default ? "" : user);
}

/* The tool reaches its own member at the first address of `bind`, as the member's sentinel does. */
static void
set_own_login(const struct member_restore *m)
{
    const struct settings *s = m->settings;
    const struct acl_login *login = acl_builtin_login(ACL_BUILTIN_RESTORE);
    const bool tls = settings_number(s, PARAM_TLS_REPLICATION);
    char ip[PARAM_TEXT_MAX], text[2 * PARAM_TEXT_MAX];
    own_address_of(settings_text(s, PARAM_BIND), ip, sizeof ip);
    snprintf(text, sizeof text, "%s %ld %s %s", ip,
        (long)settings_number(s, tls ? PARAM_TLS_PORT : PARAM_PORT), login->name, login->password);
    set_secret(TOOL_OWN_LOGIN_VARIABLE, text);
}

static void
add_tls(struct tool_args *w, const struct settings *s)
{
    const bool own = settings_text(s, PARAM_TLS_CLIENT_CERT_FILE)[0];
    add_flag(w, "--tls", NULL);
    add_flag(w, "--cert", settings_text(s, own ? PARAM_TLS_CLIENT_CERT_FILE : PARAM_TLS_CERT_FILE));
    add_flag(w, "--key", settings_text(s, own ? PARAM_TLS_CLIENT_KEY_FILE : PARAM_TLS_KEY_FILE));
    add_flag(w, "--cacert", settings_text(s, PARAM_TLS_CA_CERT_FILE));
    add_flag(w, "--cacertdir", settings_text(s, PARAM_TLS_CA_CERT_DIR));
    add_flag(w, "--tls-ciphers", settings_text(s, PARAM_TLS_CIPHERS));
    add_flag(w, "--tls-ciphersuites", settings_text(s, PARAM_TLS_CIPHERSUITES));
    set_secret(RESTORE_KEY_PASS_VARIABLE,
        settings_text(s, own ? PARAM_TLS_CLIENT_KEY_FILE_PASS : PARAM_TLS_KEY_FILE_PASS));
}

static _Noreturn void
exec_tool(const struct member_restore *m, int output, pid_t master)
{
    const struct member_backup *b = m->backup;
    const struct settings *s = m->settings;
    struct tool_args w = {.all = {"kvstash-cli", "restore-member"}, .count = 2};
    char order[64];
    sigset_t none;
    snprintf(order, sizeof order, "%" PRIx64 ",%" PRIx64 ",%" PRIx64, b->order.argument,
        b->order.file, b->order.released);
    add_flag(&w, "--order", order);
    add_flag(&w, "--members", settings_text(s, PARAM_QUORUM_MEMBERS));
    add_flag(&w, "--keep", m->load->dir);
    if (b->order.spent)
        add_flag(&w, "--spent", NULL);
    if (b->order.is_new_disk)
        add_flag(&w, "--new-disk", NULL);
    if (b->order.is_new_file)
        add_flag(&w, "--new-file", NULL);
    if (settings_number(s, PARAM_COLD_COMPRESSION))
        add_flag(&w, "--ignore-memory", NULL);
    if (settings_number(s, PARAM_TLS_REPLICATION))
        add_tls(&w, s);
    add_login(&w, s);
    set_own_login(m);
    add_flag(&w, "--", b->order.file ? b->path : "/dev/null");
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != master)
        _exit(NO_PROGRAM);
    dup2(output, STDOUT_FILENO);
    dup2(output, STDERR_FILENO);
    close_range(STDERR_FILENO + 1, ~0U, 0); /* the region, and clients' sockets */
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    execv(b->tool, (char *const *)w.all);
    _exit(NO_PROGRAM);
}

static void
start_tool(struct member_restore *m)
{
    int ends[2];
    const pid_t master = getpid();
    xassert(m->is_open && m->output < 0);
    m->again_ms = clock_ms() + AGAIN_MS;
    if (pipe2(ends, O_CLOEXEC) != 0) {
        log_warning("--restore-from: cannot start kvstash-cli: %s; trying again", strerror(errno));
        return;
    }
    const pid_t pid = fork();
    if (pid == 0)
        exec_tool(m, ends[1], master);
    close(ends[1]);
    if (pid < 0) {
        log_warning("--restore-from: cannot start kvstash-cli: %s; trying again", strerror(errno));
        close(ends[0]);
        return;
    }
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    m->output = ends[0];
    m->len = 0;
    m->children->tool = pid;
}

static void
log_output(struct member_restore *m)
{
    for (char c; read(m->output, &c, 1) == 1;) {
        if (c != '\n')
            m->line[m->len++] = c;
        if (c != '\n' && m->len < sizeof m->line)
            continue;
        log_warning("--restore-from: %.*s", (int)m->len, m->line);
        m->len = 0;
    }
}

/* ---- the decision ---------------------------------------------------------------------------- */

/* A snapshot that was made for an argument may be the only copy of that backup. */
static void
keep_staged(const struct member_restore *m, const char *staged)
{
    char kept[LOADING_PATH_MAX];
    snprintf(kept, sizeof kept, "%s/" KEPT_NAME, m->load->dir);
    if (rename(staged, kept) != 0)
        return; /* the next start tries again */
    log_notice("a backup that this member has not restored is kept as %s", kept);
    unlink(staged); /* rename leaves both names of one file */
}

static void
keep_abandoned(const struct member_restore *m)
{
    char pattern[LOADING_PATH_MAX];
    glob_t found;
    const char *own = strrchr(m->backup->staged, '/');
    snprintf(pattern, sizeof pattern, "%s/" MEMBER_BACKUP_PREFIX "*", m->load->dir);
    if (glob(pattern, 0, NULL, &found) != 0)
        return;
    for (size_t i = 0; i < found.gl_pathc; i++)
        if (!own || strcmp(strrchr(found.gl_pathv[i], '/'), own) != 0)
            keep_staged(m, found.gl_pathv[i]);
    globfree(&found);
}

/* A file that has come while the tool waited may be the group's own backup from before its first
 * receipt. If the note named the former file, the next start would take it for a new order. */
static bool
is_file_unchanged(const struct member_backup *b)
{
    const struct kept_file now = kept_stat(AT_FDCWD, b->found_at);
    return kept_is_same(&now, &b->found);
}

static void
note_decision(struct member_restore *m, bool has_receipt)
{
    const struct member_backup *b = m->backup;
    const char *dir = m->load->dir;
    const struct restored_argument was = restored_read(dir).argument;
    struct restored_argument now = {.checksum = b->order.argument,
        .file = has_receipt && is_file_unchanged(b) ? b->order.file : 0};
    m->load->undecided = false;
    atomic_store(&restoring_shared(control_of(m))->spent, b->order.argument);
    m->load->noted = (struct restored_argument){0};
    if (b->order.spent && (b->order.file == 0 || b->order.file == was.file))
        return;
    now.replicated = b->order.spent && was.replicated;
    if (!restored_note(dir, &(struct restored){.checksum = b->order.file}) ||
        !restored_note_argument(dir, &now))
        log_warning("%s/" RESTORED_NAME " cannot be written: %s; remove --restore-from before the "
                    "next start",
            dir, strerror(errno));
}

static void
give_up_restore(struct member_restore *m)
{
    log_warning("--restore-from has failed, so this server shuts down. Correct the cause, or start "
                "without that option. If the group then answers LOADING, run kvstash-cli restore "
                "with the file that has kept the former data");
    m->has_failed = true;
    order_give(control_of(m), ORDER_SHUTDOWN, 0);
}

static void
handle_tool_exit(struct member_restore *m)
{
    const int status = m->children->tool_status;
    log_output(m);
    close(m->output);
    m->output = -1;
    m->is_open = false;
    if (status == EXIT_SUCCESS || status == RESTORE_EXIT_NO_EFFECT) {
        note_decision(m, true);
        if (status == EXIT_SUCCESS)
            unlink(m->backup->staged);
        keep_staged(m, m->backup->staged);
        atomic_store(&restoring_shared(control_of(m))->awaited, 0);
        log_notice("--restore-from has finished");
    } else if (status == EXIT_FAILURE) {
        give_up_restore(m);
    } else if (status == NO_PROGRAM || status == WRONG_USAGE) {
        log_warning("--restore-from has no effect, because %s is missing or of another version: "
                    "install it, or remove that option",
            m->backup->tool);
    } else {
        log_warning("--restore-from: kvstash-cli has ended early; running it again");
        m->is_open = true;
    }
}

/* ---- each round ------------------------------------------------------------------------------ */

/* A server without a group may become a member while it runs. */
static bool
is_in_service(const struct control_sh *c, bool ready)
{
    if (atomic_load(&c->members) == 0)
        return ready;
    return lease_state_lasts(votes_shared(c), clock_boot_ns()) ||
        atomic_load(&replica_shared(c)->upstream.state) == UPSTREAM_CONNECTED;
}

/* Only a primary confirms writes that an announced restore would replace. A candidate that copies
 * missing writes has a link too, but no primary. */
static void
end_announcement(const struct control_sh *c)
{
    _Atomic uint32_t *awaited = &restoring_shared(c)->awaited;
    if (!(atomic_load(awaited) & RESTORING_ANNOUNCED))
        return;
    const struct replica_role role = replica_role(replica_shared(c));
    const bool follows = role.host[0] && !votes_is_alone(&role) &&
        atomic_load(&replica_shared(c)->upstream.state) == UPSTREAM_CONNECTED;
    if (follows || atomic_load(&c->members) == 0 || restoring_served_s(c) >= ANNOUNCED_S)
        atomic_fetch_and(awaited, ~RESTORING_ANNOUNCED);
}

void
member_restore_begin(struct member_restore *m)
{
    const struct member_backup *b = m->backup;
    struct restoring_sh *r = restoring_shared(control_of(m));
    m->output = -1;
    m->is_open = b->order.argument != 0;
    if (m->is_open && !acl_builtin_create(ACL_BUILTIN_RESTORE))
        log_warning("--restore-from: cannot make a login for kvstash-cli, so it uses masterauth");
    m->load->undecided = m->is_open && !b->order.spent;
    atomic_store(&r->awaited, b->is_awaited ? RESTORING_OWN : 0);
    atomic_store(&r->spent, b->order.spent ? b->order.argument : 0);
    if (handover_is_resumed()) /* the previous program may have served for years */
        atomic_store(&r->served_ns, (clock_boot_ns() - (RESTORE_WINDOW_S + 2) * SECOND_NS) | 1);
    if (!handover_is_resumed() && !m->load->nameless)
        keep_abandoned(m);
    if (m->is_open && !b->order.spent && b->order.file == 0)
        log_warning("--restore-from has no effect here: there is no %s, or it is empty. "
                    "This member gets the backup's data if another one has the file",
            m->named);
    else if (m->is_open && !b->order.spent)
        log_notice("--restore-from: %s replaces the group's data when there is a primary, unless "
                   "the group has used this argument, or has served for more than a minute",
            m->named);
    else if (m->is_open && b->order.file == 0 && !handover_is_resumed())
        log_warning("--restore-from has no effect: this member has run with %s before", m->named);
}

void
member_restore_watch(struct member_restore *m, bool ready)
{
    struct control_sh *c = control_of(m);
    struct restoring_sh *r = restoring_shared(c);
    if (atomic_load(&r->served_ns) == 0 && is_in_service(c, ready))
        atomic_store(&r->served_ns, clock_boot_ns());
    end_announcement(c);
    if (m->output >= 0 && m->children->tool == 0)
        handle_tool_exit(m);
    else if (m->output >= 0)
        log_output(m);
    else if (m->is_open && clock_ms() >= m->again_ms && (ready || !handover_may_roll_back()))
        start_tool(m);
    const bool is_late = (m->load->undecided || restoring_is_awaited(c)) && !m->has_failed &&
        restoring_served_s(c) > RESTORE_WINDOW_S;
    if (!is_late || restoring_runs(c) || restoring_is_marked(c))
        return;
    atomic_store(&r->awaited, 0);
    /* The tool may still keep the former data on another member, or wait for the disks. */
    if (m->load->undecided && m->backup->order.file != 0)
        log_warning("--restore-from: the group has served for a minute, so no restore begins any "
                    "more. One that has begun goes on, and this log then says that the file is "
                    "restored. Otherwise run kvstash-cli restore");
    if (m->load->undecided)
        note_decision(m, false);
}
