/* panic.c - the handler of fatal signals (see panic.h).
 *
 * It runs on its own stack, so that an overflow of the ordinary one is reported too. It stores the
 * safe facts first, and walks the stack last. The unwinder is loaded when the handler is installed:
 * a sealed worker may open no file.
 */
#include "lib/base/panic/panic.h"

#include <execinfo.h>
#include <signal.h>
#include <string.h>
#include <ucontext.h>
#include <unistd.h>

#include "lib/base/test_record.h"
#include "lib/base/xassert.h"

#define STACK_BYTES (128u << 10) /* a line of the log alone takes 22 KB */
#define CAUSE_BYTES 48u          /* of the text about a signal */

/* The process's own report; global, for the signal handler. */
static struct panic_report *report;
static char *cause;
static size_t cause_room;
static _Atomic uint32_t *mark;
static void (*at_end)(void);
static _Alignas(16) char stack[STACK_BYTES];

static _Noreturn void
panic_die(void)
{
    if (mark)
        atomic_store(mark, 1);
    void (*end)(void) = at_end;
    at_end = NULL; /* a fault in there must not call it again */
    if (end)
        end();
    kill(getpid(), SIGKILL);
    for (;;)
        pause();
}

static void
record_stack(void)
{
    void *frame[PANIC_FRAMES];
    int n = backtrace(frame, PANIC_FRAMES);
    for (int i = 0; i < n; i++)
        report->frame[i] = (uintptr_t)frame[i];
    report->frames = n > 0 ? (uint32_t)n : 0;
}

static void
copy_text(char *to, size_t room, const char *words)
{
    size_t n = strnlen(words, room - 1);
    memcpy(to, words, n);
    to[n] = '\0';
}

static void
panic_on_assert(const char *last_words)
{
    *report = (struct panic_report){.pid = getpid()};
    if (cause && cause_room > 0)
        copy_text(cause, cause_room, last_words);
    copy_text(report->words, sizeof report->words, last_words);
    report->signal = SIGABRT;
    record_stack();
    panic_die();
}

/* Hexadecimal by hand: printf is not async-signal-safe. */
static char *
put_hex(char *to, uintptr_t v)
{
    for (int shift = sizeof v * 8 - 4; shift >= 0; shift -= 4)
        *to++ = "0123456789abcdef"[v >> shift & 15];
    return to;
}

static void
put_signal(int number, uintptr_t address)
{
    static const char words[] = "fatal signal ", at[] = " at address 0x";
    char *p = cause;
    if (*p != '\0')
        return;
    memcpy(p, words, sizeof words - 1);
    p += sizeof words - 1;
    *p++ = (char)('0' + number / 10);
    *p++ = (char)('0' + number % 10);
    memcpy(p, at, sizeof at - 1);
    p = put_hex(p + sizeof at - 1, address);
    *p = '\0';
}

static uintptr_t
fault_instruction(const ucontext_t *u)
{
#if defined(__x86_64__)
    return (uintptr_t)u->uc_mcontext.gregs[REG_RIP];
#elif defined(__aarch64__)
    return (uintptr_t)u->uc_mcontext.pc;
#else
    (void)u;
    return 0;
#endif
}

static void
panic_on_signal(int number, siginfo_t *info, void *context)
{
    bool sent = info->si_code <= 0; /* by kill(2) or the like; si_addr means nothing then */
    uintptr_t address = sent ? 0 : (uintptr_t)info->si_addr;
    if (report->signal != 0 && report->pid == getpid()) /* the first fault's report stays */
        panic_die();
    test_record_signal(number, info);
    *report = (struct panic_report){.pid = getpid()};
    if (cause && cause_room > 0)
        put_signal(number, address);
    report->address = address;
    report->pc = fault_instruction(context);
    report->sender = sent ? info->si_pid : 0;
    report->signal = number;
    record_stack();
    panic_die();
}

void
panic_install(struct panic_report *r, void (*end)(void))
{
    static const int fatal[] = {SIGSEGV, SIGBUS, SIGABRT, SIGILL, SIGFPE};
    struct sigaction a = {
        .sa_sigaction = panic_on_signal, .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_RESETHAND};
    void *first[1];
    report = r;
    cause = NULL;
    at_end = end;
    backtrace(first, 1); /* loads the unwinder */
    sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
    for (size_t i = 0; i < sizeof fatal / sizeof fatal[0]; i++)
        sigaction(fatal[i], &a, NULL);
    xassert_set_hook(panic_on_assert);
}

void
panic_copy_cause(char *text, size_t room)
{
    xassert(room >= CAUSE_BYTES);
    cause_room = room;
    cause = text;
}

void
panic_mark(_Atomic uint32_t *crashed)
{
    mark = crashed;
}
