/* region_find.c - see region_find.h. */
#include "master/start/region_find.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "lib/base/log/log.h"
#include "master/handover.h"
#include "master/start/hugetlb.h"
#include "master/start/limits.h"
#include "master/start/region_open.h"

#define NAMES_MAX 100 /* directories with the same path, in containers that share /dev/shm */

/* ---- the path of a new region ---------------------------------------------------------------- */

/* May the region be an anonymous file, because /dev/shm is small? */
static bool
is_unnamed(const struct region_wish *w)
{
    struct statvfs v;
    if (w->bytes || w->keep)
        return false;
    return statvfs("/dev/shm", &v) != 0 ||
        (v.f_blocks > 0 && (uint64_t)v.f_blocks * v.f_frsize <= LIMITS_UNASKED_SHM_BYTES);
}

/* The region lies in hugetlbfs if the free pages there cover all of it and the settings allow huge
 * pages, else in /dev/shm. A new one may be an anonymous file instead. */
static void
default_region_path(char path[256], const struct region_wish *w, const char *dir)
{
    char mount[200], huge[256];
    struct stat st;
    unsigned long hash = XXH3_64bits(dir, strlen(dir));
    snprintf(path, 256, "/dev/shm/kvstash-%u-%016lx", (unsigned)geteuid(), hash);
    if (is_unnamed(w) && lstat(path, &st) != 0)
        snprintf(path, 256, SHM_UNNAMED "new");
    if (!hugetlb_mount(mount, sizeof mount))
        return;
    snprintf(huge, sizeof huge, "%s/kvstash-%u-%016lx", mount, (unsigned)geteuid(), hash);
    uint64_t bytes = w->bytes ? w->bytes : limits_region_bytes("/dev/shm");
    bool fits = w->hugepages != SHM_HUGEPAGES_NEVER &&
        limits_hugetlb_bytes(0) >= bytes + SHM_EXTENT_BYTES;
    if (lstat(huge, &st) == 0 || (fits && lstat(path, &st) != 0))
        snprintf(path, 256, "%s", huge);
}

bool
region_find_name(
    char path[256], const struct region_place *p, const struct region_wish *w, unsigned n)
{
    if (n == 0) {
        snprintf(path, 256, "%s", p->path);
        return true;
    }
    return !w->path && n < NAMES_MAX && snprintf(path, 256, "%s-%u", p->path, n + 1) < 256;
}

/* ---- the directory of this start ------------------------------------------------------------- */

static bool
describe_seeker(
    struct region_seeker *s, char place[256], const struct region_wish *w, struct shm_error *e)
{
    char dir[PATH_MAX];
    if (!identity_read(&s->id, w->dir, e))
        return false;
    bool known = realpath(w->dir, dir) != NULL;
    if (!known)
        dir[0] = '\0'; /* --check-region of a named region needs no directory */
    if (!known && !w->path) {
        snprintf(e->text, sizeof e->text, "cannot resolve the data directory %.300s: %s", w->dir,
            strerror(errno));
        return false;
    }
    if (w->path && strlen(w->path) >= 256) {
        snprintf(e->text, sizeof e->text,
            "the path of the region, %.64s.., is longer than 255 bytes; choose another --region",
            w->path);
        return false;
    }
    if (w->path)
        snprintf(place, 256, "%s", w->path);
    else
        default_region_path(place, w, dir);
    dir_location_record(&s->home, dir, w->port);
    s->place = place;
    s->is_named = w->path != NULL;
    s->nameless = w->nameless;
    return true;
}

void
region_find_note(struct shm_header_sh *h, const struct region_wish *w)
{
    char dir[PATH_MAX];
    if (!realpath(w->dir, dir))
        dir[0] = '\0'; /* then later checks find the case unclear */
    dir_location_record(shm_dir_location(h), dir, w->port);
    shm_dir_location(h)->nameless = w->nameless;
}

/* ---- the search -------------------------------------------------------------------------------- */

struct search {
    const struct region_seeker *seeker;
    struct region_file best;
    enum boot_whose whose; /* best's; OTHERS: none was found */
    struct region_file
        original; /* the region of the directory of which this one is a copy; path "": none */
};

static void
consider_region(void *arg, const struct region_file *f)
{
    struct search *s = arg;
    if (f->user != geteuid())
        return;
    enum boot_whose whose = regions_whose(f, s->seeker);
    if (whose == BOOT_OTHERS && regions_is_of_original(f, s->seeker))
        s->original = *f;
    if (whose >= s->whose || whose == BOOT_NOBODYS)
        return;
    s->best = *f;
    s->whose = whose;
}

static void
use_best_region(struct region_place *p, const struct search *s)
{
    snprintf(p->path, sizeof p->path, "%s", s->best.path);
    p->there = true;
    p->whose = s->whose;
    p->at_home = dir_location_is_same(&s->best.home, &s->seeker->home);
    p->home = regions_home(&s->best, s->seeker);
}

/* A parameter names the region. The code that opens it checks any file at that path closely. */
static void
find_named(struct region_place *p, struct search *s)
{
    struct stat st;
    struct region_file f;
    p->there = lstat(p->path, &st) == 0;
    if (p->there && regions_read(&f, p->path) && f.user == geteuid()) {
        p->whose = regions_whose(&f, s->seeker);
        p->there = p->whose != BOOT_NOBODYS;
        p->at_home = true;
        if (p->whose == BOOT_OTHERS && regions_is_of_original(&f, s->seeker)) {
            p->whose = BOOT_OWN; /* the operator wants the copy to continue with it */
            p->at_home = false;
        }
        return;
    }
    if (!p->there && s->whose == BOOT_OWN)
        snprintf(p->elsewhere, sizeof p->elsewhere, "%s", s->best.path);
}

/* Finds an anonymous region, which the previous program has passed as a descriptor. */
static bool
find_unnamed(struct region_place *p, const struct region_wish *w)
{
    int fd = w->path ? -1 : handover_region();
    if (fd < 0)
        return false;
    snprintf(p->path, sizeof p->path, SHM_UNNAMED "%d", fd);
    p->there = p->at_home = true;
    p->whose = BOOT_OWN;
    p->home = BOOT_HOME_HERE;
    return true;
}

/* A copied directory neither takes its original's region away, nor silently ignores the newer data
 * there. While a server runs on that region, the copy starts from its own files. */
static void
note_original_region(struct region_place *p, const struct region_file *f)
{
    if (p->there || p->elsewhere[0] || !f->path[0] || f->served)
        return;
    snprintf(p->elsewhere, sizeof p->elsewhere, "%s", f->path);
    snprintf(p->copy_of, sizeof p->copy_of, "%s", f->home.dir);
}

bool
region_find(struct region_place *p, const struct region_wish *w, struct shm_error *e)
{
    static struct region_seeker seeker;
    struct search s = {.seeker = &seeker, .whose = BOOT_OTHERS};
    struct stat st;
    memset(p, 0, sizeof *p);
    p->whose = BOOT_OTHERS;
    if (!describe_seeker(&seeker, p->path, w, e))
        return false;
    if (find_unnamed(p, w))
        return true;
    regions_each(seeker.id.path[0] ? seeker.id.path : NULL, consider_region, &s);
    if (w->path)
        find_named(p, &s);
    else if (s.whose != BOOT_OTHERS)
        use_best_region(p, &s);
    note_original_region(p, &s.original);
    bool known = seeker.id.path[0] && lstat(seeker.id.path, &st) == 0;
    if (!p->there && known && st.st_uid != geteuid())
        snprintf(p->elsewhere, sizeof p->elsewhere, "%s",
            seeker.id.path); /* only its owner can read it */
    p->ended = !seeker.id.served[0];
    if (!p->ended && s.whose != BOOT_OWN && !p->elsewhere[0] && !s.original.path[0])
        snprintf(p->lost, sizeof p->lost, "%s", seeker.id.path[0] ? seeker.id.path : "in memory");
    return true;
}

/* ---- orphaned regions ------------------------------------------------------------------------ */

/* Takes the region's lock first, because its server may have started again since it was read. */
static bool
remove_region(const struct region_file *f)
{
    struct stat st;
    int fd = open(f->path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    bool ok = fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0 && fstat(fd, &st) == 0 &&
        st.st_nlink > 0 && unlink(f->path) == 0;
    if (fd >= 0)
        close(fd);
    return ok;
}

static void
remove_if_orphaned(void *arg, const struct region_file *f)
{
    if (f->user != geteuid() || f->served || regions_whose(f, arg) != BOOT_NOBODYS ||
        !remove_region(f))
        return;
    log_notice("the region %s of the data directory %s was removed, freeing %lu MB: %s", f->path,
        f->home.dir[0] ? f->home.dir : "(not known)", (unsigned long)(f->bytes >> 20),
        !regions_is_of_this_boot(&f->header)                       ? "it predates the last reboot"
            : atomic_load(&f->header.state) == SHM_REGION_CREATING ? "its creation was interrupted"
                                                                   : "that directory is gone");
}

void
region_find_sweep(const struct region_wish *w)
{
    static struct region_seeker seeker;
    char place[256];
    struct shm_error e;
    if (describe_seeker(&seeker, place, w, &e))
        regions_each(w->path, remove_if_orphaned, &seeker);
    else
        log_notice("abandoned regions are not removed: %s", e.text);
}
