/* worker_count.c - see worker_count.h. A task is a process or a thread: limits count both. */
#include "master/start/worker_count.h"

#include <errno.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/fallback.h"
#include "lib/base/xassert.h"
#include "master/start/limits.h"
#include "runtime/connections/descriptors.h"

#define WORKER_WORTH_BYTES (64ull << 20) /* a worker takes 2 % of this from the region */
#define WORKERS_LEAST 2u                 /* one serves while the other runs a long command */
/* The housekeeper, the persister and its four threads, the replicator and its helper, the standby,
 * and a loader. */
#define BASIC_TASKS 10u
#define OPTIONAL_TASKS 2u /* a server serves and saves without the last two */
#define SPARE_TASKS 14u   /* for loaders, offload workers, indexers, the exporter and the like */
#define GROUP_TASKS 32u   /* for the built-in sentinel and etcd */
#define TASKS_MAX (2 * SHM_SLOTS_MAX + BASIC_TASKS + SPARE_TASKS + GROUP_TASKS)

static unsigned default_workers; /* 0: not chosen yet */
static const char *bound;        /* the limit that has lowered it; NULL: none */
static unsigned free_tasks = TASKS_MAX;
static bool has_counted;
static unsigned sharing_workers; /* the most that can share their descriptors */

/* The child exits at once, and counts until it is reaped. -1: errno. */
__attribute__((noinline)) static pid_t
make_zombie(void)
{
    /* NOLINTNEXTLINE(clang-analyzer-security.insecureAPI.vfork): it copies no page tables */
    const pid_t pid = vfork();
    if (pid == 0)
        _exit(0);
    return pid;
}

/* Counts how many further tasks can start, up to `most`. */
static unsigned
count_free_tasks(unsigned most)
{
    pid_t children[TASKS_MAX];
    unsigned n = 0;
    xassert(most <= TASKS_MAX);
    while (n < most && (children[n] = make_zombie()) > 0)
        n++;
    const bool is_limited = n < most && errno == EAGAIN;
    for (unsigned i = 0; i < n; i++)
        waitpid(children[i], NULL, 0);
    return is_limited ? n : most;
}

static unsigned
workers_by_memory(const struct settings *s)
{
    return (unsigned)MAX(limits_expected_bytes(s) / WORKER_WORTH_BYTES, WORKERS_LEAST);
}

static void
lower_default(unsigned most, const char *limit)
{
    if (most >= default_workers)
        return;
    default_workers = most;
    bound = limit;
}

unsigned
worker_count_default(const struct settings *s)
{
    if (default_workers != 0)
        return default_workers;
    default_workers = MIN(limits_cores(), (unsigned)params[PARAM_WORKERS].max);
    lower_default(workers_by_memory(s), "the memory limit, /dev/shm or region-size");
    lower_default(limits_page_table_workers(s), "a memory limit without huge pages");
    lower_default(MAX(limits_sharing_workers(s), WORKERS_LEAST), "the open file limit");
    return default_workers;
}

static bool
uses_default(const struct settings *s)
{
    return s->source[PARAM_WORKERS] == SETTINGS_DEFAULT;
}

void
worker_count_inherit(struct settings *s, unsigned workers)
{
    if (!uses_default(s) || workers == 0)
        return;
    if (workers != default_workers)
        bound = workers < limits_cores() ? "a limit at the server's start" : NULL;
    default_workers = MIN(workers, (unsigned)params[PARAM_WORKERS].max);
    settings_set_number(s, PARAM_WORKERS, default_workers);
}

/* Workers leave half of the rest to others, such as a health check in the same container. */
void
worker_count_fit_processes(struct settings *s)
{
    const bool has_etcd = settings_number(s, PARAM_CLUSTER_ENABLED) ||
        settings_number(s, PARAM_GROUP);
    const unsigned others = BASIC_TASKS + SPARE_TASKS + (has_etcd ? GROUP_TASKS : 0);
    const unsigned wanted = others + 2 * (unsigned)settings_number(s, PARAM_WORKERS);
    const unsigned found = count_free_tasks(wanted);
    has_counted = true;
    if (found == wanted)
        return;
    free_tasks = found;
    if (!uses_default(s))
        return;
    lower_default(found > others + 2 ? (found - others) / 2 : 1, "the limit on processes");
    settings_set_number(s, PARAM_WORKERS, default_workers);
}

static unsigned
needed_tasks(const struct settings *s, const struct heritage *h)
{
    return (unsigned)settings_number(s, PARAM_WORKERS) + BASIC_TASKS + h->count[SHM_PROC_AGENT] +
        h->count[SHM_PROC_EXPORTER] + h->count[SHM_PROC_TRACER];
}

bool
worker_count_check(const struct settings *s, const struct heritage *h, char *error)
{
    /* A refused upgrade leaves the server running, so it may ask for more than a start. */
    const unsigned needed = needed_tasks(s, h) - (has_counted ? OPTIONAL_TASKS : 0);
    const unsigned found = has_counted ? free_tasks : count_free_tasks(needed);
    return needed <= found ||
        settings_fail(error,
            "with workers %ld the server needs %u processes and threads, but can have only %u; "
            "raise the limit (pids.max, TasksMax, ulimit -u), or use fewer workers",
            (long)settings_number(s, PARAM_WORKERS), needed + 1, found + 1);
}

/* Loaders leave half of the spare tasks, too. */
unsigned
worker_count_loaders(const struct settings *s, const struct heritage *h)
{
    const unsigned spare = free_tasks - MIN(needed_tasks(s, h), free_tasks);
    if (limits_memory_bytes() < WORKERS_LEAST * WORKER_WORTH_BYTES)
        return 1; /* each unpacks a string of up to 16 MB in its own memory */
    return MIN(uses_default(s) ? default_workers : workers_by_memory(s), 1 + spare / 2);
}

void
worker_count_begin(const struct settings *s)
{
    sharing_workers = limits_sharing_workers(s);
    if (uses_default(s) && bound)
        fallback_use(FALLBACK_WORKERS, "%u for %u cores, because of %s", default_workers,
            limits_cores(), bound);
}

void
worker_count_apply_config(const struct config_sh *live)
{
    if (config_value(live, PARAM_WORKERS) != default_workers)
        fallback_end(FALLBACK_WORKERS);
}

const char *
worker_count_refusal(unsigned now, unsigned wanted)
{
    if (wanted <= now)
        return NULL;
    if (count_free_tasks(wanted - now + 1) <= wanted - now) /* one stays free for a loader */
        return "the limit on processes is too low: raise it (pids.max, TasksMax, ulimit -u)";
    if (descriptors_are_shared() && wanted > sharing_workers)
        return "the open file limit is too low, so clients would be disconnected: raise it "
               "(ulimit -n) and restart the server";
    return NULL;
}
