/* dir_location.c - see dir_location.h. */
#include "master/start/dir_location.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#define MOUNTED 1u /* in a mark: a file system is mounted there */
#define NOT_TO_BE_SEEN UINT64_MAX

struct path_step {
    uint64_t inode, device;
    uint32_t mark;
};

/* above: the device of the directory that it lies in. */
static struct path_step
stat_step(int dir, const char *name, uint64_t above)
{
    struct statx st;
    if (statx(dir, name, 0, STATX_INO | STATX_TYPE | STATX_BTIME, &st) != 0)
        return errno == ENOENT || errno == ENOTDIR
            ? (struct path_step){0}
            : (struct path_step){.inode = NOT_TO_BE_SEEN, .mark = MOUNTED};
    const uint64_t who[] = {makedev(st.stx_dev_major, st.stx_dev_minor), st.stx_ino,
        (uint64_t)st.stx_btime.tv_sec, st.stx_btime.tv_nsec};
    bool mounted = (st.stx_attributes & STATX_ATTR_MOUNT_ROOT) || who[0] != above;
    uint32_t mark = (uint32_t)XXH3_64bits(who, sizeof who) & ~MOUNTED;
    return (struct path_step){
        .inode = st.stx_ino, .device = who[0], .mark = mark | (mounted ? MOUNTED : 0)};
}

/* Copies the path's first `steps` directories: 1 gives "/". */
static void
path_prefix(char to[PATH_MAX], const char *path, unsigned steps)
{
    snprintf(to, PATH_MAX, "%s", path);
    char *end = to;
    for (unsigned i = 1; i < steps && end; i++)
        end = strchr(end + 1, '/');
    if (end)
        end[end == to] = '\0';
}

static unsigned
count_steps(const char *path)
{
    unsigned n = 1;
    for (const char *p = path; *p; p++)
        n += *p == '/' && p[1] && p[1] != '/';
    return n;
}

/* Records each directory along the path. */
static void
record_steps(struct shm_dir_location_sh *h)
{
    char path[PATH_MAX];
    uint64_t device = 0;
    unsigned steps = count_steps(h->dir);
    for (unsigned i = 0; i < steps; i++) {
        path_prefix(path, h->dir, i + 1);
        const struct path_step s = stat_step(AT_FDCWD, path, device);
        h->inode[i] = s.inode;
        h->mark[i] = s.mark;
        device = s.device;
        if (s.inode == 0)
            return;
    }
}

/* Identifies the network namespace; 0: it is the host's, or unclear. The kernel shows the second
 * setting only in the host's namespace. */
static uint64_t
network_namespace(void)
{
    struct stat st;
    bool own = access("/proc/sys/net/core/somaxconn", F_OK) == 0 &&
        access("/proc/sys/net/core/netdev_max_backlog", F_OK) != 0;
    return own && stat("/proc/self/ns/net", &st) == 0 ? st.st_ino : 0;
}

void
dir_location_record(struct shm_dir_location_sh *h, const char *dir, unsigned port)
{
    memset(h, 0, sizeof *h);
    if (dir[0] != '/' || strlen(dir) >= sizeof h->dir || count_steps(dir) > SHM_DIR_LOCATION_STEPS)
        return;
    snprintf(h->dir, sizeof h->dir, "%s", dir);
    gethostname(h->host, sizeof h->host - 1);
    h->port = port;
    h->network = network_namespace();
    record_steps(h);
}

bool
dir_location_is_sound(const struct shm_dir_location_sh *h)
{
    return memchr(h->dir, '\0', sizeof h->dir) && memchr(h->host, '\0', sizeof h->host) &&
        (!h->dir[0] || h->dir[0] == '/') && count_steps(h->dir) <= SHM_DIR_LOCATION_STEPS;
}

enum dir_location_state
dir_location_compare(
    const struct shm_dir_location_sh *then, const struct shm_dir_location_sh *now, unsigned *step)
{
    unsigned steps = count_steps(then->dir);
    if (!then->dir[0])
        return DIR_LOCATION_UNSEEN;
    for (*step = 0; *step < steps; ++*step) {
        unsigned i = *step;
        if (then->inode[i] == now->inode[i] && then->mark[i] == now->mark[i])
            continue;
        if (then->mark[i] & now->mark[i] & MOUNTED)
            return now->inode[i] == NOT_TO_BE_SEEN ? DIR_LOCATION_UNSEEN : DIR_LOCATION_COVERED;
        return (then->mark[i] | now->mark[i]) & MOUNTED ? DIR_LOCATION_UNSEEN : DIR_LOCATION_GONE;
    }
    return DIR_LOCATION_THERE;
}

/* Does that step's directory still lie in its parent, under another name? True also if the parent
 * cannot be read. */
static bool
was_renamed(
    const struct shm_dir_location_sh *then, const struct shm_dir_location_sh *now, unsigned step)
{
    char path[PATH_MAX];
    struct dirent *e;
    bool found = false;
    path_prefix(path, then->dir, step);
    DIR *d = opendir(path);
    if (!d)
        return true;
    struct stat st;
    uint64_t device = fstat(dirfd(d), &st) == 0 ? st.st_dev : 0;
    while (!found && (e = readdir(d)))
        found = e->d_ino == then->inode[step] && e->d_ino != now->inode[step] &&
            stat_step(dirfd(d), e->d_name, device).mark == then->mark[step];
    closedir(d);
    return found;
}

enum dir_location_state
dir_location_check(const struct shm_dir_location_sh *then)
{
    struct shm_dir_location_sh now;
    unsigned step;
    dir_location_record(&now, then->dir, 0);
    enum dir_location_state state = dir_location_compare(then, &now, &step);
    return state == DIR_LOCATION_GONE && was_renamed(then, &now, step) ? DIR_LOCATION_UNSEEN
                                                                       : state;
}

bool
dir_location_is_same(const struct shm_dir_location_sh *a, const struct shm_dir_location_sh *b)
{
    unsigned last_a = count_steps(a->dir) - 1, last_b = count_steps(b->dir) - 1;
    if (!a->dir[0] || !b->dir[0])
        return false;
    return strcmp(a->dir, b->dir) == 0 ||
        (a->inode[last_a] == b->inode[last_b] && a->mark[last_a] == b->mark[last_b]);
}

bool
dir_location_is_successor(
    const struct shm_dir_location_sh *then, const struct shm_dir_location_sh *now)
{
    return then->port != 0 && then->port == now->port && then->network == now->network &&
        strcmp(then->host, now->host) == 0 && strcmp(then->dir, now->dir) == 0;
}

bool
dir_location_went_with_container(
    const struct shm_dir_location_sh *then, const struct shm_dir_location_sh *now)
{
    bool same_root = then->inode[0] == now->inode[0] && then->mark[0] == now->mark[0];
    return !same_root && then->network != 0 && dir_location_is_successor(then, now);
}
