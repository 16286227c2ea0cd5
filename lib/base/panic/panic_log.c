/* panic_log.c - see panic_log.h. */
#include "lib/base/panic/panic_log.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/build_id.h"
#include "lib/base/log/log.h"
#include "lib/base/panic/symbols.h"
#include "lib/base/printable.h"
#include "lib/base/version.h"

#define OWN_REPORT_S 10u /* a process has so long to log its own crash */

void
panic_log_signal_name(int number, char text[PANIC_SIGNAL_NAME])
{
    const char *name = sigabbrev_np(number);
    snprintf(text, PANIC_SIGNAL_NAME, name ? "SIG%s" : "%s", name ? name : "no name");
}

/* The innermost frames are the handler's own, up to the instruction that failed. */
static uint32_t
first_frame(const struct panic_report *r, uint32_t frames)
{
    for (uint32_t i = 0; r->pc != 0 && i < frames; i++)
        if (r->frame[i] == r->pc)
            return i;
    return 0;
}

static void
log_frame(const struct symbols *s, pid_t pid, unsigned number, uintptr_t address)
{
    char name[320];
    struct log_record line;
    symbols_name(s, address, name, sizeof name);
    log_begin(&line, LOG_LEVEL_WARNING, "stack of process %d: #%u %s", (int)pid, number, name);
    log_put_said(&line, "died", "%d", (int)pid);
    log_put_said(&line, "frame", "%u", number);
    log_put_said(&line, "at", "%s", name);
    log_end(&line);
}

static void
log_stack(const struct panic_report *r, pid_t pid)
{
    struct symbols s;
    uint32_t frames = r->frames < PANIC_FRAMES ? r->frames : PANIC_FRAMES,
             first = first_frame(r, frames);
    unsigned number = 0;
    symbols_open(&s);
    if (r->pc != 0 && (frames == 0 || r->frame[first] != r->pc))
        log_frame(&s, pid, number++, r->pc);
    for (uint32_t i = first; i < frames;
         i++) /* a return address lies after the call, maybe in the next function */
        log_frame(&s, pid, number++, r->frame[i] == r->pc ? r->frame[i] : r->frame[i] - 1);
    symbols_close(&s);
}

/* Describes the cause: "at address 0x0", "sent by process 12", or the assertion. */
static void
put_cause(const struct panic_report *r, pid_t pid, char text[PANIC_WORDS * 4])
{
    char words[PANIC_WORDS * 4 - 16];
    size_t n = strnlen(r->words, sizeof r->words);
    while (n > 0 && r->words[n - 1] == '\n')
        n--;
    printable(words, sizeof words, r->words, n);
    if (n > 0)
        snprintf(text, PANIC_WORDS * 4, ", %s", words);
    else if (r->sender == pid)
        snprintf(text, PANIC_WORDS * 4, ", raised by itself");
    else if (r->sender != 0)
        snprintf(text, PANIC_WORDS * 4, ", sent by process %d", (int)r->sender);
    else
        snprintf(text, PANIC_WORDS * 4, " at address 0x%lx", (unsigned long)r->address);
}

void
panic_log(const struct panic_report *r, const char *who, const char *doing)
{
    const pid_t pid = r->pid;
    char cause[PANIC_WORDS * 4], name[PANIC_SIGNAL_NAME];
    struct log_record line;
    panic_log_signal_name(r->signal, name);
    put_cause(r, pid, cause);
    log_begin(&line, LOG_LEVEL_WARNING,
        "kv-stash " KVSTASH_VERSION " crashed by signal: %d (%s)%.1500s; process %d, %s", r->signal,
        name, cause, (int)pid, who);
    log_put_said(&line, "died", "%d", (int)pid);
    log_put_said(&line, "role", "%s", who);
    log_put_said(&line, "signal", "%d", r->signal);
    if (doing[0])
        log_put_said(&line, "command", "%s", doing);
    log_end(&line);
    log_warning("build of process %d: commit %s, build id " BUILD_ID_FORMAT, (int)pid,
        build_commit(), build_id_shown());
    log_stack(r, pid);
    log_warning(
        "Please report this crash, and include the log from the line \"crashed by signal\" onward");
}

/* ---- a process's own crash ------------------------------------------------------------------- */

static struct {
    struct panic_report report;
    pid_t pid;
    const char *who;
    panic_log_fn *log;
} own;

/* The first process of a container ignores each signal that it has no handler for, even its own
 * SIGKILL. So it exits with the status that a shell would show. */
static void
die_of_own_signal(int unused)
{
    (void)unused;
    raise(own.report.signal);
    _exit(128 + own.report.signal);
}

/* The log is not async-signal-safe, so an alarm kills the process if it hangs. */
static void
log_and_die(void)
{
    const int number = own.report.signal;
    const bool is_fork = getpid() != own.pid;
    char who[96];
    sigset_t fatal;
    signal(SIGALRM, die_of_own_signal);
    signal(number, SIG_DFL);
    sigfillset(&fatal); /* no other handler runs in a broken process */
    sigdelset(&fatal, SIGALRM);
    sigdelset(&fatal, number);
    pthread_sigmask(SIG_SETMASK, &fatal, NULL);
    alarm(OWN_REPORT_S);
    snprintf(who, sizeof who, "%s%s", is_fork ? "a helper process of " : "", own.who);
    if (own.log)
        own.log(&own.report, who, is_fork);
    else
        panic_log(&own.report, who, "");
    die_of_own_signal(0);
}

void
panic_log_watch(const char *who, panic_log_fn *log)
{
    own.pid = getpid();
    own.who = who;
    own.log = log;
    panic_install(&own.report, log_and_die);
}

void
panic_log_to_stderr(const struct panic_report *r, const char *who, bool is_fork)
{
    (void)is_fork;
    if (dup2(STDERR_FILENO, STDOUT_FILENO) >= 0)
        panic_log(r, who, "");
}
