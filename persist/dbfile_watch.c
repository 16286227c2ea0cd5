/* dbfile_watch.c - see dbfile_watch.h. */
#include "persist/dbfile_watch.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "persist/file_thread.h"
#include "persist/persister.h"
#include "persist/dbfile_seen.h"
#include "persist/survey.h"

#define IDLE_CHECK_MS 1100 /* three ticks of a doze */
/* After a change, one check finds the file, and the next one that it has stopped growing. */
#define SETTLING_CHECKS 2

enum { DATA_DIR, PARENT_DIR, WATCHED_DIRS };

struct dbfile_watch {
    struct file_job job;
    struct persister *p;
    struct file_thread *thread;
    ev_io looked;
    ev_signal changed;
    unsigned checks_due;
    bool gets_notices; /* is_armed of the last finished check */
    int64_t wrote_ms;  /* of the region, at the last tick */
    int64_t ticked_ms; /* when the last check began; monotonic */
    char name[PARAM_TEXT_MAX];
    uint64_t logged; /* the fingerprint of the last file that the log has named */
    /* The thread owns these fields during a check. */
    int64_t began_ms;
    struct dbfile_seen_file file;
    struct kept_file read; /* the file of that fingerprint */
    bool is_unchanged;     /* since the check before */
    bool is_swapped;
    bool wants_notice, is_armed; /* the next change should raise SIGIO, and will do so */
    /* -1: not open. The kernel cancels F_NOTIFY when any duplicate is closed, so nobody else uses
     * these descriptors. */
    int watched[WATCHED_DIRS];
};

static bool
is_other_directory(int own, int dir)
{
    struct stat a, b;
    return fstat(own, &a) == 0 && fstat(dir, &b) == 0 &&
        (a.st_dev != b.st_dev || a.st_ino != b.st_ino);
}

/* Does each change of the file pass through this directory, and through this machine's kernel? */
static bool
is_local_file(int dir, const char *name)
{
    struct statfs fs;
    struct statx st;
    if (fstatfs(dir, &fs) != 0 ||
        (fs.f_type != EXT4_SUPER_MAGIC && fs.f_type != XFS_SUPER_MAGIC &&
            fs.f_type != BTRFS_SUPER_MAGIC && fs.f_type != TMPFS_MAGIC))
        return false;
    if (statx(dir, name, AT_SYMLINK_NOFOLLOW, STATX_TYPE | STATX_NLINK, &st) != 0)
        return errno == ENOENT;
    return S_ISREG(st.stx_mode) && st.stx_nlink == 1 &&
        !(st.stx_attributes & STATX_ATTR_MOUNT_ROOT);
}

/* Asks for one SIGIO. It does not use inotify: closing that takes some 15 ms, for which a successor
 * and an upgrade would wait. */
static bool
ask_for_notice(struct dbfile_watch *w)
{
    static const char *const paths[] = {[DATA_DIR] = ".", [PARENT_DIR] = ".."};
    static const int events[] = {
        [DATA_DIR] = DN_CREATE | DN_DELETE | DN_MODIFY | DN_ATTRIB, [PARENT_DIR] = DN_DELETE};
    for (unsigned i = 0; i < WATCHED_DIRS; i++) {
        if (w->watched[i] < 0)
            w->watched[i] = openat(w->p->dir, paths[i], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (w->watched[i] < 0 || fcntl(w->watched[i], F_NOTIFY, events[i]) != 0)
            return false;
    }
    return true;
}

/* If somebody has only renamed the data directory, the next start will use it too. */
static int
dbfile_watch_check_file(struct file_job *job)
{
    struct dbfile_watch *w = (struct dbfile_watch *)job;
    w->is_armed = w->wants_notice && is_local_file(w->p->dir, w->name) && ask_for_notice(w);
    w->began_ms = clock_wall_ms();
    const int by_path = open(w->p->dir_path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    const int dir = by_path >= 0 ? by_path : w->p->dir;
    const struct kept_file there = kept_stat(dir, w->name);
    w->is_unchanged = kept_is_same(&there, &w->read) && w->file.fingerprint != 0;
    if (!w->is_unchanged || w->file.fingerprint == dbfile_seen_of_length(w->file.bytes))
        w->file = there.inode != 0 ? survey_look(dir, w->name) : (struct dbfile_seen_file){0};
    w->read = there;
    w->is_swapped = is_other_directory(w->p->dir, dir);
    w->is_armed &= by_path >= 0 && !w->is_swapped;
    if (by_path >= 0)
        close(by_path);
    return 0;
}

static void
note_directory(const struct dbfile_watch *w, struct persist_seen_sh *s)
{
    if (w->is_swapped == (s->swapped_ms != 0))
        return;
    /* If a write has just ended an idle time, a swap without a notice most likely came first. */
    const int64_t when_ms = dbfile_watch_is_idle(w) && !w->wants_notice ? w->wrote_ms : w->began_ms;
    s->swapped_ms = w->is_swapped ? when_ms : 0;
    if (w->is_swapped)
        log_warning("the data directory %s was replaced, but the server still writes to the former "
                    "one, so a start after a shutdown would lack its data. Move the former "
                    "directory back, or back the data up with kvstash-cli snapshot",
            w->p->dir_path);
}

/* It waits until the file has stopped growing. */
static void
log_other_file(struct dbfile_watch *w, const struct persist_seen_sh *s)
{
    if (!w->is_unchanged || s->saving || w->file.fingerprint == w->logged)
        return;
    w->logged = w->file.fingerprint;
    if (w->logged != s->own)
        log_notice("%s/%s was replaced by another program. The server does not load it; to "
                   "restore it, run kvstash-cli restore on a copy of it",
            w->p->dir_path, w->name);
}

static void
dbfile_watch_note_result(struct file_job *job)
{
    struct dbfile_watch *w = (struct dbfile_watch *)job;
    struct persist_seen_sh *s = &w->p->shared->seen;
    note_directory(w, s);
    w->gets_notices = w->is_armed;
    if (w->began_ms <= s->looked_ms && s->looked_ms <= clock_wall_ms())
        return; /* a save has finished meanwhile, so the check may have found the older file */
    dbfile_seen_recognize(s, &w->file);
    dbfile_seen_check(s, &w->file, w->began_ms);
    log_other_file(w, s);
}

bool
dbfile_watch_is_idle(const struct dbfile_watch *w)
{
    return w->gets_notices && w->checks_due == 0;
}

void
dbfile_watch_tick(struct dbfile_watch *w)
{
    const int64_t wrote_ms = w->p->shared->seen.wrote_ms, now_ms = clock_ms();
    if (file_thread_jobs(w->thread) > 0)
        return;
    w->wants_notice = wrote_ms == w->wrote_ms;
    w->wrote_ms = wrote_ms;
    if (w->wants_notice && dbfile_watch_is_idle(w) && now_ms - w->ticked_ms < IDLE_CHECK_MS)
        return;
    w->checks_due -= w->checks_due > 0;
    w->ticked_ms = now_ms;
    file_thread_add(w->thread, &w->job);
}

static void
dbfile_watch_on_changed(struct ev_loop *loop, ev_signal *signal, int events)
{
    struct dbfile_watch *w = signal->data;
    (void)loop;
    (void)events;
    w->checks_due = SETTLING_CHECKS;
}

static void
dbfile_watch_on_checked(struct ev_loop *loop, ev_io *io, int events)
{
    (void)loop;
    (void)events;
    file_thread_collect(io->data);
}

struct dbfile_watch *
dbfile_watch_open(struct persister *p)
{
    const struct persist_seen_sh *s = &p->shared->seen;
    struct dbfile_watch *w = calloc(1, sizeof *w);
    if (!w)
        return NULL;
    w->thread = file_thread_start("file-watch");
    if (!w->thread) {
        free(w);
        return NULL;
    }
    w->job = (struct file_job){.work = dbfile_watch_check_file, .done = dbfile_watch_note_result};
    w->p = p;
    w->logged = s->arrived != 0 ? s->arrived : s->outdated;
    snprintf(w->name, sizeof w->name, "%.*s", (int)sizeof s->name, s->name);
    w->watched[DATA_DIR] = w->watched[PARENT_DIR] = -1;
    w->checks_due = SETTLING_CHECKS;
    ev_signal_init(&w->changed, dbfile_watch_on_changed, SIGIO);
    ev_io_init(&w->looked, dbfile_watch_on_checked, file_thread_event(w->thread), EV_READ);
    w->changed.data = w;
    w->looked.data = w->thread;
    ev_signal_start(p->loop, &w->changed);
    ev_io_start(p->loop, &w->looked);
    dbfile_watch_tick(w);
    return w;
}

struct file_thread *
dbfile_watch_thread(const struct dbfile_watch *w)
{
    return w->thread;
}

void
dbfile_watch_close(struct dbfile_watch *w)
{
    ev_io_stop(w->p->loop, &w->looked);
    file_thread_stop(w->thread);
    for (unsigned i = 0; i < WATCHED_DIRS; i++)
        if (w->watched[i] >= 0)
            close(w->watched[i]);
    ev_signal_stop(w->p->loop, &w->changed); /* from here on SIGIO would kill the process */
    free(w);
}
