/* test_record.c - see test_record.h. */
#include "lib/base/test_record.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define LINE_BYTES 256
#define LINES 16384
#define NAME_BYTES 100
#define STACK_BYTES 65536

struct record {
    char seed[LINE_BYTES - sizeof(uint64_t)];
    _Atomic uint64_t draws;
    char crashes[LINES - 1][LINE_BYTES];
};

static struct record *record;
static const char *expected;

static void
append_to_line(char line[LINE_BYTES], const char *text, size_t most)
{
    size_t n = strlen(line);
    for (; most > 0 && *text && *text != '\n' && n < LINE_BYTES - 2; most--)
        line[n++] = *text++;
}

void
test_record_crash(pid_t pid, const char *name, const char *cause)
{
    char line[LINE_BYTES] = "", digits[16] = "", *first = digits + sizeof digits - 1;
    if (!record || (expected && strstr(cause, expected)))
        return;
    for (*--first = ' '; pid > 0; pid /= 10)
        *--first = (char)('0' + pid % 10);
    append_to_line(line, first, sizeof digits);
    append_to_line(line, name, NAME_BYTES);
    append_to_line(line, ": ", 2);
    append_to_line(line, cause, LINE_BYTES);
    line[strlen(line)] = '\n';
    for (unsigned i = 0; i < LINES - 1; i++) {
        char empty = '\0'; /* the first byte claims a line */
        if (atomic_compare_exchange_strong((_Atomic char *)record->crashes[i], &empty, line[0])) {
            memcpy(record->crashes[i] + 1, line + 1, LINE_BYTES - 1);
            return;
        }
    }
}

void
test_record_expect(const char *text)
{
    expected = text;
}

void
test_record_assertion(const char *text)
{
    /* The name points to argv[0], where title_set writes the role of the process. */
    test_record_crash(getpid(), program_invocation_name, text);
}

void
test_record_signal(int number, const siginfo_t *info)
{
    char cause[LINE_BYTES] = "SIG";
    const char *name = sigabbrev_np(number);
    append_to_line(cause, name ? name : "?", NAME_BYTES);
    if (info && info->si_code <= 0 && info->si_pid != getpid())
        append_to_line(cause, " from outside", NAME_BYTES);
    test_record_crash(getpid(), program_invocation_name, cause);
}

#if defined KVSTASH_DEBUG || defined KVSTASH_CRASH_POINTS
static struct sigaction previous[NSIG];

/* Hands the signal on to the default action or to a sanitizer. A fault repeats itself. */
static void
record_and_die(int number, siginfo_t *info, void *context)
{
    (void)context;
    test_record_signal(number, info);
    sigaction(number, &previous[number], NULL);
    if (info->si_code <= 0)
        raise(number);
}

/* Handlers that replace this one (panic.c, handover.c) record the signal themselves. */
static void
catch_fatal_signals(void)
{
    static const int fatal[] = {SIGSEGV, SIGBUS, SIGABRT, SIGILL, SIGFPE};
    static _Alignas(16) char stack[STACK_BYTES];
    struct sigaction a = {.sa_sigaction = record_and_die, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    stack_t now;
    if (sigaltstack(NULL, &now) == 0 && now.ss_flags & SS_DISABLE)
        sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
    for (size_t i = 0; i < sizeof fatal / sizeof fatal[0]; i++)
        sigaction(fatal[i], &a, &previous[fatal[i]]);
}

/* A constructor, so that no program that can fail an assertion is left out. */
__attribute__((constructor)) static void
map_record(void)
{
    const char *path = secure_getenv("KVTEST_RECORD");
    int fd = path ? open(path, O_RDWR | O_CLOEXEC) : -1;
    void *map = MAP_FAILED;
    struct stat file;
    if (fd < 0)
        return;
    if (fstat(fd, &file) == 0 && file.st_size == sizeof *record)
        map = mmap(NULL, sizeof *record, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    close(fd);
    if (map == MAP_FAILED)
        return;
    record = map;
    /* During an upgrade, debian/upgrade takes a handler of SIGSEGV for the sign of success. */
    if (!getenv("KVSTASH_HANDOVER"))
        catch_fatal_signals();
}
#endif

#ifdef KVSTASH_DEBUG
static unsigned moves_one_in;

__attribute__((constructor)) static void
read_moves(void)
{
    const char *text = secure_getenv("KVTEST_MOVES");
    moves_one_in = text ? (unsigned)strtoul(text, NULL, 10) : 0;
}

unsigned
test_record_moves(void)
{
    return moves_one_in;
}
#endif

/* A bijection that spreads each bit: the finalizer of SplitMix64 (Steele, Lea, Flood 2014). */
static uint64_t
scramble(uint64_t x)
{
    x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9;
    x = (x ^ x >> 27) * 0x94d049bb133111eb;
    return x ^ x >> 31;
}

uint64_t
test_record_seed(void)
{
    uint64_t seed = 0;
#ifdef KVSTASH_DEBUG
    for (size_t i = 0; record && i < sizeof record->seed && record->seed[i]; i++)
        seed = scramble(seed + (unsigned char)record->seed[i]);
#endif
    return seed;
}

bool
test_record_draw(uint64_t *number)
{
    uint64_t seed = test_record_seed();
    if (seed == 0)
        return false;
    *number = scramble(seed + atomic_fetch_add(&record->draws, 1));
    return true;
}
