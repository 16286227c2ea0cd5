/* regions.c - see regions.h. */
#include "master/start/regions.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "master/start/hugetlb.h"

#define BLOCK_BYTES 512   /* of st_blocks */
#define CREATION_MS 60000 /* creating a region takes less */

/* ---- files ------------------------------------------------------------------------------------- */

static bool
is_region(const struct region_file *f)
{
    return (f->header.magic == SHM_MAGIC || f->header.magic == SHM_MAGIC_CLUSTER) &&
        dir_location_is_sound(&f->home);
}

bool
regions_read(struct region_file *f, const char *path)
{
    struct stat st;
    struct statx born = {0};
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool ok = fstat(fd, &st) == 0 && S_ISREG(st.st_mode) &&
        pread(fd, &f->header, sizeof f->header, 0) == (ssize_t)sizeof f->header &&
        pread(fd, &f->home, sizeof f->home, SHM_DIR_LOCATION_AT) == (ssize_t)sizeof f->home &&
        is_region(f) && strlen(path) < sizeof f->path;
    if (ok) {
        snprintf(f->path, sizeof f->path, "%s", path);
        f->user = st.st_uid;
        f->bytes = (uint64_t)st.st_blocks * BLOCK_BYTES;
        statx(fd, "", AT_EMPTY_PATH, STATX_BTIME, &born);
        f->made_ms = (born.stx_btime.tv_sec ? born.stx_btime.tv_sec : st.st_mtim.tv_sec) * 1000;
        f->served = flock(fd, LOCK_SH | LOCK_NB) != 0;
    }
    close(fd);
    return ok;
}

static void
visit_folder(const char *folder, regions_visit *visit, void *arg)
{
    char path[512];
    struct region_file f;
    struct dirent *e;
    DIR *d = opendir(folder);
    while (d && (e = readdir(d)))
        if (snprintf(path, sizeof path, "%s/%s", folder, e->d_name) < (int)sizeof path &&
            regions_read(&f, path))
            visit(arg, &f);
    if (d)
        closedir(d);
}

void
regions_each(const char *beside, regions_visit *visit, void *arg)
{
    char folder[256] = "", mount[200] = "";
    visit_folder("/dev/shm", visit, arg);
    if (hugetlb_mount(mount, sizeof mount))
        visit_folder(mount, visit, arg);
    const char *slash = beside ? strrchr(beside, '/') : NULL;
    if (slash)
        snprintf(folder, sizeof folder, "%.*s", (int)(slash - beside), beside);
    if (folder[0] && strcmp(folder, "/dev/shm") != 0 && strcmp(folder, mount) != 0)
        visit_folder(folder, visit, arg);
}

/* ---- ownership ------------------------------------------------------------------------------- */

bool
regions_is_of_this_boot(const struct shm_header_sh *h)
{
    char boot_id[40];
    shm_region_boot_id(boot_id);
    return !boot_id[0] || memcmp(boot_id, h->boot_id, sizeof boot_id) == 0;
}

/* Did its server die before it recorded the data directory? Then the region holds nothing. */
static bool
is_unfinished(const struct region_file *f)
{
    return !f->served && !f->home.dir[0] && atomic_load(&f->header.state) == SHM_REGION_CREATING &&
        clock_wall_ms() - f->made_ms > CREATION_MS;
}

/* Does the directory at the region's recorded path still have the identity of its data? An
 * unreadable identity counts as yes. A directory without it may have been emptied a moment ago, to
 * put a backup there: its own next start finds the region, and keeps the data. */
static enum boot_home
check_recorded_dir(const struct region_file *f)
{
    struct identity id;
    struct shm_error e;
    if (!identity_read(&id, f->home.dir, &e) ||
        identity_compare(&id, &f->header) != IDENTITY_STRANGE)
        return BOOT_HOME_THERE;
    return access(f->home.dir, F_OK) == 0 ? BOOT_HOME_EMPTIED : BOOT_HOME_GONE;
}

/* Somebody has moved the directory to another disk, and left a link at its former path. */
static bool
links_to_seeker(const struct region_file *f, const struct region_seeker *s)
{
    return fd_is_same_file(f->home.dir, s->home.dir);
}

enum boot_home
regions_home(const struct region_file *f, const struct region_seeker *s)
{
    if (!f->home.dir[0])
        return BOOT_HOME_UNTOLD;
    switch (dir_location_check(&f->home)) {
    case DIR_LOCATION_UNSEEN:
        return BOOT_HOME_UNSEEN;
    case DIR_LOCATION_COVERED:
        if (!dir_location_is_successor(&f->home, &s->home))
            return BOOT_HOME_UNSEEN;
        return dir_location_went_with_container(&f->home, &s->home) ? BOOT_HOME_REPLACED
                                                                    : BOOT_HOME_COVERED;
    case DIR_LOCATION_THERE:
        if (dir_location_is_same(&f->home, &s->home))
            return BOOT_HOME_HERE;
        return f->home.nameless ? BOOT_HOME_THERE : check_recorded_dir(f);
    case DIR_LOCATION_GONE: /* a copy of it may stand in its place */
        if (dir_location_is_same(&f->home, &s->home) || links_to_seeker(f, s))
            return BOOT_HOME_HERE;
        return f->home.nameless ? BOOT_HOME_GONE : check_recorded_dir(f);
    }
    never_reached("all states are above");
}

/* If a directory cannot store an identity, the region's path decides the owner. */
static bool
is_known_by_place(const struct region_file *f, const struct region_seeker *s, enum boot_home home)
{
    if (!s->nameless && !f->home.nameless)
        return false;
    bool in_place = strcmp(f->path, s->place) == 0;
    return home == BOOT_HOME_HERE || home == BOOT_HOME_REPLACED || home == BOOT_HOME_COVERED ||
        (in_place && (home == BOOT_HOME_UNTOLD || (home == BOOT_HOME_UNSEEN && s->is_named)));
}

static enum boot_identity
identity_of(const struct region_file *f, const struct region_seeker *s, enum boot_home home)
{
    if (is_known_by_place(f, s, home))
        return BOOT_IDENTITY_REGION;
    if (!s->id.lineage[0])
        return BOOT_IDENTITY_NEW;
    switch (identity_compare(&s->id, &f->header)) {
    case IDENTITY_KNOWN:
        return BOOT_IDENTITY_REGION;
    case IDENTITY_LEFT_BEHIND:
        return BOOT_IDENTITY_DATA;
    case IDENTITY_STRANGE:
        break;
    }
    return BOOT_IDENTITY_OTHER;
}

/* Does a server run on it with data that this directory does not know? Then the start need not read
 * the region's directory, which may lie on a disk that does not answer. */
static bool
is_served_for_others(const struct region_file *f, const struct region_seeker *s)
{
    return f->served && !dir_location_is_same(&f->home, &s->home) &&
        strcmp(f->path, s->place) != 0 && identity_compare(&s->id, &f->header) == IDENTITY_STRANGE;
}

bool
regions_is_of_original(const struct region_file *f, const struct region_seeker *s)
{
    return regions_is_of_this_boot(&f->header) && !f->home.nameless && !s->nameless &&
        s->id.region[0] && /* else it does not say which region had its data last */
        identity_compare(&s->id, &f->header) == IDENTITY_KNOWN &&
        regions_home(f, s) == BOOT_HOME_THERE;
}

enum boot_whose
regions_whose(const struct region_file *f, const struct region_seeker *s)
{
    if (!regions_is_of_this_boot(&f->header) || is_unfinished(f))
        return BOOT_NOBODYS;
    if (is_served_for_others(f, s))
        return BOOT_OTHERS;
    enum boot_home home = regions_home(f, s);
    return boot_whose(identity_of(f, s, home), home, strcmp(f->path, s->place) == 0);
}

bool
regions_is_orphaned(const struct region_file *f)
{
    static const struct region_seeker somebody = {.place = ""};
    return regions_whose(f, &somebody) == BOOT_NOBODYS;
}
