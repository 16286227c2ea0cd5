/* panic.c - the handler of fatal signals (see panic.h).
 *
 * It runs on its own stack, so that an overflow of the ordinary one is told too. What is sure comes first, the walk over the
 * stack last. The unwinder is loaded when the handler is installed: a sealed worker may open no file.
 */
#include "runtime/server/panic.h"

#include <execinfo.h>
#include <signal.h>
#include <string.h>
#include <ucontext.h>
#include <unistd.h>

#include "lib/base/test_record.h"

#define STACK_BYTES 65536

/* The process's own report and slot: a signal handler has no other way to them. */
static struct report *report;
static struct shm_slot_sh *own;
static _Atomic uint32_t *mark;
static void (*at_end)(void);
static _Alignas(16) char stack[STACK_BYTES];

static _Noreturn void
end_now(void)
{
    if (mark)
        atomic_store(mark, 1);
    void (*end)(void) = at_end;
    at_end = NULL; /* a fault in there does not begin it anew */
    if (end)
        end();
    kill(getpid(), SIGKILL);
    for (;;)
        pause();
}

static void
walk(void)
{
    void *frame[REPORT_FRAMES];
    int n = backtrace(frame, REPORT_FRAMES);
    for (int i = 0; i < n; i++)
        report->frame[i] = (uintptr_t)frame[i];
    report->frames = n > 0 ? (uint32_t)n : 0;
}

static void
put_words(char *to, size_t room, const char *words)
{
    size_t n = strnlen(words, room - 1);
    memcpy(to, words, n);
    to[n] = '\0';
}

static void
on_assert(const char *last_words)
{
    if (own)
        put_words(own->panic, sizeof own->panic, last_words);
    put_words(report->words, sizeof report->words, last_words);
    report->signal = SIGABRT;
    walk();
    end_now();
}

/* Hexadecimal by hand: printf is not async-signal-safe. */
static char *
put_hex(char *to, uintptr_t v)
{
    for (int shift = sizeof v * 8 - 4; shift >= 0; shift -= 4)
        *to++ = "0123456789abcdef"[v >> shift & 15];
    return to;
}

/* For the heir of the slot. */
static void
tell_slot(int number, uintptr_t address)
{
    static const char words[] = "fatal signal ", at[] = " at address 0x";
    char *p = own->panic;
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
instruction(const ucontext_t *u)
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
on_signal(int number, siginfo_t *info, void *context)
{
    bool sent = info->si_code <= 0; /* by kill and its like; si_addr tells nothing then */
    uintptr_t address = sent ? 0 : (uintptr_t)info->si_addr;
    if (report->signal != 0) /* a fault while the first one is written down, which stays */
        end_now();
    test_record_signal(number, info);
    if (own)
        tell_slot(number, address);
    report->address = address;
    report->pc = instruction(context);
    report->sender = sent ? info->si_pid : 0;
    report->signal = number;
    walk();
    end_now();
}

void
panic_install(struct report *r, void (*end)(void))
{
    static const int fatal[] = {SIGSEGV, SIGBUS, SIGABRT, SIGILL, SIGFPE};
    struct sigaction a = {
        .sa_sigaction = on_signal, .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_RESETHAND};
    void *first[1];
    report = r;
    own = NULL;
    at_end = end;
    backtrace(first, 1); /* loads the unwinder */
    sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
    for (size_t i = 0; i < sizeof fatal / sizeof fatal[0]; i++)
        sigaction(fatal[i], &a, NULL);
    xassert_set_hook(on_assert);
}

void
panic_take_slot(struct shm_slot_sh *slot)
{
    own = slot;
}

void
panic_mark(_Atomic uint32_t *crashed)
{
    mark = crashed;
}
