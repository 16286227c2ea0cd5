/* trace_main.c - kvstash-trace: shows where a running server spends its time, as histograms in the
 * terminal.
 *
 * A program in the kernel (times.bpf.c) counts for some seconds what the server's probes say, and
 * when the scheduler takes cores from its workers and gives them back; then the tool prints
 * everything once. The server knows nothing of it, and is not affected, however the tool exits.
 *
 * Process: a tool of its own, with the privilege to load such programs. Fails: says what is missing.
 */
#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "telemetry/probes/times.h"

#define SECONDS 10
#define COMMANDS_SHOWN 10u
#define SHARDS_SHOWN 5u
#define FOUND_MAX 8192u
#define BAR 40u

extern const char times_program[], times_program_end[]; /* program.S */

struct found {
    struct times_key key;
    struct times times;
    uint64_t count;
};

static struct found found[FOUND_MAX];
static size_t found_count;

/* ---- missing capabilities and kernel features ------------------------------------------------ */

enum { CAP_SYS_ADMIN_BIT = 21, CAP_PERFMON_BIT = 38, CAP_BPF_BIT = 39 };

static uint64_t
own_capabilities(void)
{
    char line[256];
    uint64_t caps = 0;
    FILE *f = fopen("/proc/self/status", "r");
    while (f && fgets(line, sizeof line, f))
        if (strncmp(line, "CapEff:", 7) == 0)
            caps = strtoull(line + 7, NULL, 16);
    if (f)
        fclose(f);
    return caps;
}

/* Since July 2025 Linux takes such probes only from a process with CAP_SYS_ADMIN (CVE-2025-38466).
 * Distributions have put that into older versions too, so only an attempt shows whether it
 * applies. */
static void
print_missing_capability(const char *name, const char *what_for)
{
    fprintf(stderr, "missing: the capability %s, %s; run it as root\n", name, what_for);
}

/* Prints all that is missing; returns whether anything is. */
static bool
print_missing(void)
{
    uint64_t caps = own_capabilities();
    bool admin = caps >> CAP_SYS_ADMIN_BIT & 1, missing = false;
    static const struct {
        unsigned bit;
        const char *name, *what_for;
    } rights[] = {
        {CAP_BPF_BIT, "CAP_BPF", "to load a program into the kernel"},
        {CAP_PERFMON_BIT, "CAP_PERFMON", "to trace other processes"},
    };
    static const struct {
        const char *path, *what;
    } needed[] = {
        {"/sys/kernel/btf/vmlinux", "a kernel with BTF type information (CONFIG_DEBUG_INFO_BTF)"},
        {"/sys/bus/event_source/devices/uprobe", "a kernel with probes (CONFIG_UPROBE_EVENTS)"},
    };
    for (size_t i = 0; i < sizeof rights / sizeof rights[0]; i++)
        if (!admin && !(caps >> rights[i].bit & 1)) {
            print_missing_capability(rights[i].name, rights[i].what_for);
            missing = true;
        }
    if (missing)
        print_missing_capability("CAP_SYS_ADMIN",
            "which Linux requires since July 2025, and which is sufficient on its own");
    for (size_t i = 0; i < sizeof needed / sizeof needed[0]; i++)
        if (access(needed[i].path, F_OK) != 0) {
            fprintf(stderr, "missing: %s\n", needed[i].what);
            missing = true;
        }
    return missing;
}

/* The kernel has refused a probe. If a capability is the reason, this prints that and returns
 * true. */
static bool
explain_refusal(int error)
{
    bool right = (error == EPERM || error == EACCES) &&
        !(own_capabilities() >> CAP_SYS_ADMIN_BIT & 1);
    if (right)
        print_missing_capability(
            "CAP_SYS_ADMIN", "which Linux requires for attaching probes since July 2025");
    return right;
}

/* ---- tracing --------------------------------------------------------------------------------- */

static int
say_nothing(enum libbpf_print_level level, const char *format, va_list args)
{
    (void)level;
    (void)format;
    (void)args;
    return 0;
}

/* Attaches the BPF programs to the server's probes. False: the server has none. */
static bool
attach_probes(struct bpf_object *o, const char *server)
{
    struct bpf_program *p;
    bpf_object__for_each_program(p, o)
    {
        const char *name = bpf_program__name(p);
        struct bpf_link *l = strcmp(name, "on_switch") == 0
            ? bpf_program__attach(p)
            : bpf_program__attach_usdt(p, -1, server, "kvstash", name, NULL);
        if (!l) {
            int error = errno;
            if (!explain_refusal(error))
                fprintf(stderr, "cannot trace %s: %s%s\n", name, strerror(error),
                    error == ENOENT
                        ? "; was the server built with probes (see the output of configure)?"
                        : "");
            return false;
        }
    }
    return true;
}

static void
read_histograms(struct bpf_object *o)
{
    int map = bpf_object__find_map_fd_by_name(o, "all_times");
    struct times_key key, *last = NULL;
    while (found_count < FOUND_MAX && bpf_map_get_next_key(map, last, &key) == 0) {
        struct found *f = &found[found_count];
        f->key = key;
        last = &f->key;
        if (bpf_map_lookup_elem(map, &key, &f->times) != 0)
            continue;
        for (unsigned i = 0; i < TIMES_STEPS; i++)
            f->count += f->times.count[i];
        found_count++;
    }
}

/* ---- showing --------------------------------------------------------------------------------- */

static int
by_count(const void *a, const void *b)
{
    const struct found *x = a, *y = b;
    return (x->count < y->count) - (x->count > y->count);
}

static void
put_time(char text[16], double ns)
{
    static const char *const units[] = {"ns", "us", "ms", "s"};
    unsigned unit = 0;
    for (; ns >= 1000 && unit < 3; unit++)
        ns /= 1000;
    snprintf(text, 16, ns < 10 ? "%.1f %s" : "%.0f %s", ns, units[unit]);
}

static void
show_histogram(const struct times *t)
{
    unsigned first = TIMES_STEPS, last = 0;
    uint64_t most = 1;
    for (unsigned i = 0; i < TIMES_STEPS; i++) {
        if (t->count[i] == 0)
            continue;
        first = first == TIMES_STEPS ? i : first;
        last = i;
        most = t->count[i] > most ? t->count[i] : most;
    }
    for (unsigned i = first; i <= last && i < TIMES_STEPS; i++) {
        char from[16];
        unsigned bar = (unsigned)((t->count[i] * BAR + most - 1) / most);
        put_time(from, (double)(1ull << i));
        printf("  from %7s |%.*s%*s| %llu\n", from, (int)bar,
            "########################################", (int)(BAR - bar), "", t->count[i]);
    }
}

static void
show_head(const char *title, const struct found *f)
{
    char mean[16], sum[16];
    put_time(mean, (double)f->times.ns / (double)f->count);
    put_time(sum, (double)f->times.ns);
    printf("%s: %" PRIu64 ", mean %s, total %s\n", title, f->count, mean, sum);
}

/* Prints the most frequent entries of a kind, each with its histogram. title is a format for the
 * entry's number. */
static void
show_kind(enum times_what what, const char *title, size_t most)
{
    char line[128];
    for (size_t i = 0; i < found_count && most > 0; i++) {
        if (found[i].key.what != what)
            continue;
        most--;
        snprintf(line, sizeof line, title, found[i].key.number);
        show_head(line, &found[i]);
        show_histogram(&found[i].times);
    }
}

static void
show_commands(void)
{
    static const struct {
        enum times_what what;
        const char *title;
    } phases[] = {{TIMES_LOCK, "  of which lock waits"}, {TIMES_COMMIT, "  of which commits"}};
    unsigned shown = 0;
    for (size_t i = 0; i < found_count && shown < COMMANDS_SHOWN; i++) {
        if (found[i].key.what != TIMES_COMMAND)
            continue;
        shown++;
        show_head(found[i].key.name, &found[i]);
        show_histogram(&found[i].times);
        for (size_t p = 0; p < 2; p++)
            for (size_t j = 0; j < found_count; j++)
                if (found[j].key.what == phases[p].what &&
                    strcmp(found[j].key.name, found[i].key.name) == 0)
                    show_head(phases[p].title, &found[j]);
    }
    if (shown == 0)
        printf("no client sent a command\n");
}

static void
show_all(void)
{
    qsort(found, found_count, sizeof found[0], by_count);
    show_commands();
    show_kind(TIMES_SHARD, "waits for lock %u", SHARDS_SHOWN);
    show_kind(TIMES_READY, "worker %u waited for a CPU", SIZE_MAX);
    show_kind(TIMES_INSIDE, "worker %u slept during a command", SIZE_MAX);
    show_kind(TIMES_IDLE, "worker %u was idle", SIZE_MAX);
    show_kind(TIMES_SYNC, "syncs of the append-only file", 1);
    show_kind(TIMES_SNAPSHOT, "snapshots", 1);
}

/* ---- the tool -------------------------------------------------------------------------------- */

static void
on_signal(int sig)
{
    (void)sig; /* ends the sleep, so that the results are printed */
}

static int
trace_server(const char *server, unsigned seconds)
{
    size_t bytes = (size_t)(times_program_end - times_program);
    libbpf_set_print(say_nothing);
    struct bpf_object *o = bpf_object__open_mem(times_program, bytes, NULL);
    if (!o || bpf_object__load(o) != 0) {
        int error = errno;
        if (!print_missing())
            fprintf(stderr, "the kernel rejected the BPF program: %s\n", strerror(error));
        return 1;
    }
    if (!attach_probes(o, server))
        return 1;
    signal(SIGINT, on_signal);
    fprintf(stderr, "tracing for %u seconds; press Ctrl-C to stop early and show the results\n",
        seconds);
    sleep(seconds);
    read_histograms(o);
    bpf_object__close(o);
    show_all();
    return 0;
}

int
main(int argc, char **argv)
{
    char server[64];
    char *end = NULL;
    long pid = argc > 1 ? strtol(argv[1], &end, 10) : 0;
    unsigned long seconds = argc > 2 ? strtoul(argv[2], &end, 10) : SECONDS;
    if (argc < 2 || argc > 3 || *end || pid <= 0 || seconds == 0 || seconds > 86400) {
        printf(
            "kvstash-trace PID [SECONDS]: show where a server spends its time: commands and their\n"
            "phases, lock waits, CPU waits, disk syncs and snapshots.\n"
            "Traces all processes that run the same executable as PID.\n"
            "It needs root, or CAP_BPF, CAP_PERFMON and, since 2025, CAP_SYS_ADMIN\n");
        return argc == 2 && strcmp(argv[1], "--help") == 0 ? 0 : 2;
    }
    snprintf(server, sizeof server, "/proc/%ld/exe", pid);
    if (access(server, R_OK) != 0) {
        fprintf(stderr, "cannot trace process %ld: %s\n", pid, strerror(errno));
        print_missing();
        return 1;
    }
    return trace_server(server, (unsigned)seconds);
}
