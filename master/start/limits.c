/* limits.c - the machine's limits (see limits.h). Sources: cgroups(7), proc(5).
 *
 * A region that is too large is answered by the kernel much later and with SIGKILL, so its size is found by asking everything
 * that may limit it and taking the least. Nothing here fails: what cannot be read limits nothing.
 * Process: master.
 */
#include "master/start/limits.h"

#include <errno.h>
#include <libgen.h>
#include <linux/magic.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "lib/base/syscall_probe.h"
#include "lib/base/clock.h"
#include "lib/base/fallback.h"
#include "lib/base/log/log.h"
#include "master/start/budget.h"
#include "master/start/hugetlb.h"
#include "runtime/server/control.h"
#include "runtime/config/param_doubt.h"
#include "shm/alloc/shm_back.h"
#include "shm/alloc/shm_hollow.h"

#define FOLLOW_NS 1000000000
#define DESCRIPTORS_FEW 48
#define DESCRIPTORS_WORKER 10u /* beside its listeners: an eventfd, its waiting clients, two ends of its pair and of its orders', and its own */
#define DESCRIPTORS_APART 5u   /* the same where each has a table of its own */
#define DESCRIPTORS_MAX 65536 /* taken where they are allowed, so that maxclients can be raised */
#define TABLES_NOTABLE (64ull << 20) /* page tables deserve a warning from this size, */
#define TABLES_NOTABLE_PART 32u      /* and this part of the region */

static struct budget budget; /* its memory is read again whenever a region is sized */
static int64_t lowered_clients; /* the maxclients that the open file limit has forced */

static uint64_t
least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Set when a file could not be opened for want of resources, so that a limit may have been missed. */
static bool has_missed;

static FILE *
open_limits(const char *path)
{
    FILE *f = fopen(path, "re");
    has_missed |= !f && (errno == EMFILE || errno == ENFILE || errno == ENOMEM);
    return f;
}

/* The number in a file of a directory; UINT64_MAX if there is none ("max", -1, or no such file). *second: another behind it, or as it was. */
static uint64_t
read_numbers(const char *dir, const char *file, uint64_t *second)
{
    char path[600];
    long long v = -1, w = -1;
    snprintf(path, sizeof path, "%s/%s", dir, file);
    FILE *f = open_limits(path);
    if (!f)
        return UINT64_MAX;
    if (fscanf(f, "%lld", &v) == 1 && fscanf(f, "%lld", &w) == 1 && w > 0 && second)
        *second = (uint64_t)w;
    fclose(f);
    return v < 0 ? UINT64_MAX : (uint64_t)v;
}

static uint64_t
hard_memory_v2(const char *dir)
{
    return read_numbers(dir, "memory.max", NULL);
}

/* Above memory.high the kernel throttles all processes, and without swap it cannot reclaim the region. */
static uint64_t
memory_v2(const char *dir)
{
    return least(hard_memory_v2(dir), read_numbers(dir, "memory.high", NULL));
}

/* A container cannot see the groups above its own, but memory.stat has the least of their limits. */
static uint64_t
inherited_memory_v1(const char *dir)
{
    static const char name[] = "hierarchical_memory_limit ";
    char path[600], line[128];
    uint64_t limit = UINT64_MAX;
    snprintf(path, sizeof path, "%s/memory.stat", dir);
    FILE *f = open_limits(path);
    if (!f)
        return UINT64_MAX;
    while (fgets(line, sizeof line, f))
        if (strncmp(line, name, sizeof name - 1) == 0)
            limit = strtoull(line + sizeof name - 1, NULL, 10);
    fclose(f);
    return limit > 0 ? limit : UINT64_MAX;
}

static uint64_t
memory_v1(const char *dir)
{
    return least(read_numbers(dir, "memory.limit_in_bytes", NULL), inherited_memory_v1(dir));
}

static uint64_t
hugetlb_v2(const char *dir)
{
    return least(read_numbers(dir, "hugetlb.2MB.max", NULL), read_numbers(dir, "hugetlb.2MB.rsvd.max", NULL));
}

static uint64_t
hugetlb_v1(const char *dir)
{
    return least(read_numbers(dir, "hugetlb.2MB.limit_in_bytes", NULL), read_numbers(dir, "hugetlb.2MB.rsvd.limit_in_bytes", NULL));
}

/* Time that the group may have in a period, as cores; a part of one counts as one. */
static uint64_t
cores_of(uint64_t quota, uint64_t period)
{
    return quota == UINT64_MAX || period == 0 ? UINT64_MAX : (quota + period - 1) / period;
}

static uint64_t
cores_v2(const char *dir)
{
    uint64_t period = 100000, quota = read_numbers(dir, "cpu.max", &period);
    return cores_of(quota, period);
}

static uint64_t
cores_v1(const char *dir)
{
    uint64_t period = read_numbers(dir, "cpu.cfs_period_us", NULL);
    return cores_of(read_numbers(dir, "cpu.cfs_quota_us", NULL), period);
}

/* The least limit of a group and its ancestors. group begins with '/'; it is cut up in place. In a container the file system has its own
 * group at the top, whatever the group's name is outside. */
static uint64_t
chain_limit(const char *mount, char *group, uint64_t (*read)(const char *dir))
{
    char path[512];
    uint64_t limit = UINT64_MAX;
    for (;;) {
        snprintf(path, sizeof path, "%s%s", mount, group);
        limit = least(limit, read(path));
        char *slash = strrchr(group, '/');
        if (!slash)
            return limit;
        *slash = '\0';
    }
}

/* Is the controller among the names of /proc/self/cgroup's second field? */
static bool
has_name(const char *names, const char *controller)
{
    size_t n = strlen(controller);
    for (const char *at = names; (at = strstr(at, controller)); at += n)
        if ((at == names || at[-1] == ',' || at[-1] == ':') && (at[n] == ',' || at[n] == '\0'))
            return true;
    return false;
}

/* What the control groups leave of something, by both versions of them. */
static uint64_t
group_limit(const char *controller, uint64_t (*v2)(const char *dir), uint64_t (*v1)(const char *dir))
{
    char line[512], mount[64];
    uint64_t limit = UINT64_MAX;
    FILE *f = open_limits("/proc/self/cgroup");
    if (!f && (errno == ENOENT || errno == EACCES))
        fallback_use(FALLBACK_CONTROL_GROUPS, "%s", strerror(errno));
    snprintf(mount, sizeof mount, "/sys/fs/cgroup/%s", controller);
    while (f && fgets(line, sizeof line, f)) {
        line[strcspn(line, "\n")] = '\0';
        char *names = strchr(line, ':'), *group = names ? strchr(names + 1, ':') : NULL;
        if (!group)
            continue;
        *group++ = '\0';
        if (strcmp(names, ":") == 0)
            limit = least(limit, chain_limit("/sys/fs/cgroup", group, v2));
        else if (has_name(names, controller))
            limit = least(limit, chain_limit(mount, group, v1));
    }
    if (f)
        fclose(f);
    return limit;
}

unsigned
limits_cores(void)
{
    cpu_set_t allowed;
    long n = sched_getaffinity(0, sizeof allowed, &allowed) == 0 ? CPU_COUNT(&allowed) : sysconf(_SC_NPROCESSORS_ONLN);
    return (unsigned)least(n < 1 ? 1 : (uint64_t)n, group_limit("cpu", cores_v2, cores_v1));
}

uint64_t
limits_machine_bytes(void)
{
    return (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
}

uint64_t
limits_memory_bytes(void)
{
    return least(limits_machine_bytes(), group_limit("memory", memory_v2, memory_v1));
}

uint64_t
limits_expected_bytes(const struct settings *s)
{
    char path[PARAM_TEXT_MAX];
    struct statvfs v;
    const uint64_t given = (uint64_t)settings_number(s, PARAM_REGION_SIZE);
    const uint64_t memory = least(limits_memory_bytes(), given ? given : UINT64_MAX);
    snprintf(path, sizeof path, "%s", settings_text(s, PARAM_REGION));
    const bool needs_file = path[0] || given || settings_number(s, PARAM_REGION_KEEP);
    if (given && limits_hugetlb_bytes(0) > given) /* reserved pages count for neither */
        return given;
    if (statvfs(path[0] ? dirname(path) : "/dev/shm", &v) != 0 || v.f_blocks == 0)
        return memory;
    const uint64_t file_system = (uint64_t)v.f_blocks * v.f_frsize;
    return needs_file || file_system > LIMITS_UNASKED_SHM_BYTES ? least(memory, file_system) : memory;
}

static unsigned
page_order(void)
{
    return (unsigned)__builtin_ctzl((unsigned long)sysconf(_SC_PAGESIZE) / 4096);
}

unsigned
limits_page_table_workers(const struct settings *s)
{
    struct budget b = {.memory = limits_memory_bytes(), .workers = SHM_SLOTS_MAX, .page_order = page_order()};
    const uint64_t region = least(budget_region(&b), limits_expected_bytes(s));
    if (b.memory == limits_machine_bytes())
        return b.workers;
    b.small_pages = settings_number(s, PARAM_HUGEPAGES) == SHM_HUGEPAGES_NEVER || (!shm_back_knows_huge() && limits_hugetlb_bytes(0) <= region);
    while (b.workers > 1 && budget_region(&b) < region)
        b.workers--;
    return b.workers;
}

void
limits_expect_processes(const struct settings *s)
{
    budget.memory = limits_memory_bytes();
    budget.workers = (unsigned)settings_number(s, PARAM_WORKERS);
}

void
limits_expect_pages(const struct shm_region *r)
{
    budget.small_pages = strcmp(shm_region_pages(r), "4k") == 0;
    budget.page_order = page_order();
}

void
limits_warn_of_page_tables(uint64_t bytes)
{
    const uint64_t tables = budget_page_tables(&budget, bytes);
    if (tables >= TABLES_NOTABLE && tables >= bytes / TABLES_NOTABLE_PART)
        log_warning("the region has no huge pages, so with %u workers page tables take up to %lu MB for %lu MB of data; to save them, set hugepages "
            "auto on Linux 6.1 or later, or reserve huge pages (vm.nr_hugepages and a mounted hugetlbfs)", budget.workers,
            (unsigned long)(tables >> 20), (unsigned long)(bytes >> 20));
}

/* Reserved huge pages are set aside already. Only a control group may count them, by a mount option. */
static bool
counts_huge_pages(void)
{
    return budget.memory < limits_machine_bytes() && hugetlb_is_accounted("/proc/self/mounts");
}

static bool
counts_region(const struct shm_region *r)
{
    return r->header->page_kind != SHM_PAGES_HUGETLB || counts_huge_pages();
}

void
limits_publish(const struct shm_region *r, struct control_sh *c)
{
    budget.memory = limits_memory_bytes();
    c->private_limit = budget_reserve(&budget);
    atomic_store(&c->budget.counts_region, counts_region(r));
    atomic_store(&c->budget.spare, (int64_t)budget_reserve(&budget)); /* until the housekeeper has measured */
    atomic_store(&c->budget.limit, budget.memory);
}

/* Tools lower memory.high for moments to reclaim pages, so that is left to the next start. Some do the
 * same with the hard limit, so it has to be lower at two looks in a row. */
enum limits_change
limits_follow(const struct shm_region *r, struct control_sh *c)
{
    static int64_t due_ns;
    static bool was_lower;
    const int64_t now_ns = clock_ns();
    if (now_ns < due_ns)
        return LIMITS_SAME;
    due_ns = now_ns + FOLLOW_NS;
    has_missed = false;
    const uint64_t known = atomic_load(&c->budget.limit);
    const bool is_lower = group_limit("memory", hard_memory_v2, memory_v1) < known;
    const bool is_higher = known < limits_machine_bytes() && limits_memory_bytes() > known && !has_missed;
    const bool follows = is_higher || (is_lower && was_lower);
    was_lower = is_lower && !follows;
    if (!follows)
        return LIMITS_SAME;
    limits_publish(r, c);
    return is_higher ? LIMITS_RAISED : LIMITS_LOWERED;
}

uint64_t
limits_hugetlb_bytes(uint64_t has)
{
    return least(hugetlb_free_bytes() + has, group_limit("hugetlb", hugetlb_v2, hugetlb_v1));
}

static struct limits_room
lesser(struct limits_room a, struct limits_room b)
{
    return a.bytes < b.bytes ? a : b;
}

/* has: what the region takes of the file system already. */
static struct limits_room
room_in(const char *dir, uint64_t has)
{
    struct statfs fs;
    struct statvfs v;
    budget.memory = limits_memory_bytes();
    const struct limits_room memory = {budget_region(&budget), budget.memory < limits_machine_bytes() ? LIMITS_CONTROL_GROUP : LIMITS_MACHINE};
    if (statfs(dir, &fs) == 0 && fs.f_type == HUGETLBFS_MAGIC) {
        const struct limits_room pool = {limits_hugetlb_bytes(has), LIMITS_HUGE_PAGES};
        return counts_huge_pages() ? lesser(pool, memory) : pool;
    }
    if (statvfs(dir, &v) == 0 && v.f_blocks > 0) /* 0: it has no limit */
        return lesser((struct limits_room){(uint64_t)v.f_bavail * v.f_frsize + has, LIMITS_FILE_SYSTEM}, memory);
    return memory;
}

uint64_t
limits_region_bytes(const char *dir)
{
    return room_in(dir, 0).bytes;
}

struct limits_room
limits_room(const struct shm_region *r)
{
    char dir[sizeof r->path];
    struct stat st;
    snprintf(dir, sizeof dir, "%s", r->path);
    char *slash = strrchr(dir, '/');
    if (slash)
        *slash = '\0';
    return room_in(slash ? dir : ".", fstat(r->fd, &st) == 0 ? (uint64_t)st.st_blocks * 512 : 0);
}

uint64_t
limits_memory_room(const struct shm_region *r)
{
    budget.memory = limits_memory_bytes();
    return counts_region(r) ? budget_region(&budget) : UINT64_MAX;
}

/* The region's front does not count: most of it has no memory, and the housekeeper measures the rest. */
uint64_t
limits_load_extents(const struct shm_region *r)
{
    const uint64_t pool = r->header->page_kind == SHM_PAGES_HUGETLB
        ? shm_region_extents(r, limits_hugetlb_bytes(shm_region_fixed(r) + shm_hollow_backed_bytes(r->header))) : r->header->extents;
    return counts_region(r) ? least(pool, budget_load(&budget) / SHM_EXTENT_BYTES) : pool;
}

/* ---- descriptors --------------------------------------------------------------------------------------------------------- */

static uint32_t
own_descriptors(const struct settings *s, uint32_t workers, uint32_t each_worker)
{
    uint32_t addresses = 1;
    for (const char *p = settings_text(s, PARAM_BIND); *p; p++)
        addresses += *p == ' ';
    if (settings_number(s, PARAM_TLS_PORT) || s->extra_port)
        addresses *= 2;
    return DESCRIPTORS_FEW + workers * (addresses + each_worker) + (uint32_t)settings_number(s, PARAM_OFFLOAD_WORKERS) * each_worker;
}

unsigned
limits_sharing_workers(const struct settings *s)
{
    struct rlimit l = {.rlim_max = RLIM_INFINITY};
    unsigned workers = SHM_SLOTS_MAX;
    getrlimit(RLIMIT_NOFILE, &l);
    while (workers > 0 && own_descriptors(s, workers, DESCRIPTORS_WORKER) > l.rlim_max / 2)
        workers--;
    return workers;
}

bool
limits_let_share(const struct settings *s)
{
    return settings_number(s, PARAM_WORKERS) <= limits_sharing_workers(s);
}

uint32_t
limits_own_descriptors(const struct settings *s)
{
    return own_descriptors(s, (uint32_t)settings_number(s, PARAM_WORKERS), limits_let_share(s) ? DESCRIPTORS_WORKER : DESCRIPTORS_APART);
}

static void
fit_descriptors(struct settings *s, uint32_t own)
{
    struct rlimit l;
    rlim_t clients = (rlim_t)settings_number(s, PARAM_MAXCLIENTS);
    if (getrlimit(RLIMIT_NOFILE, &l) != 0)
        return;
    rlim_t want = clients + own > DESCRIPTORS_MAX ? clients + own : DESCRIPTORS_MAX;
    l.rlim_cur = l.rlim_max < want ? l.rlim_max : want;
    if (!syscall_probe_allows(SYSCALL_PROBE_SETRLIMIT) || setrlimit(RLIMIT_NOFILE, &l) != 0)
        fallback_use(FALLBACK_SETRLIMIT, "%s", syscall_probe_allows(SYSCALL_PROBE_SETRLIMIT) ? strerror(errno) : SYSCALL_PROBE_FORBIDDEN);
    if (getrlimit(RLIMIT_NOFILE, &l) != 0 || l.rlim_cur >= clients + own) {
        fallback_end(FALLBACK_MAXCLIENTS);
        return;
    }
    clients = l.rlim_cur > own ? l.rlim_cur - own : 1;
    fallback_use(FALLBACK_MAXCLIENTS, "only %lu file descriptors are allowed: maxclients is %lu", (unsigned long)l.rlim_cur,
        (unsigned long)clients);
    lowered_clients = (int64_t)clients;
    settings_set_number(s, PARAM_MAXCLIENTS, lowered_clients);
}

void
limits_follow_clients(int64_t maxclients)
{
    static int64_t before; /* a reload lowers the number before that is in force */
    if (maxclients != before && maxclients != lowered_clients)
        fallback_end(FALLBACK_MAXCLIENTS);
    before = maxclients;
}

void
limits_fit_clients(struct settings *s, uint32_t own)
{
    fit_descriptors(s, own);
    const char *doubt = param_doubt_reserved(&s->values);
    if (doubt)
        log_warning("%s", doubt);
}
