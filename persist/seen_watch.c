/* seen_watch.c - see seen_watch.h. */
#include "persist/seen_watch.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "persist/file_thread.h"
#include "persist/persister.h"
#include "persist/seen.h"
#include "persist/survey.h"

#define LOOK_S 0.1

struct seen_watch {
    struct file_job job;
    struct persister *p;
    struct file_thread *thread;
    ev_timer timer;
    ev_io looked;
    char name[PARAM_TEXT_MAX];
    uint64_t logged; /* the fingerprint of the last file that the log has named */
    /* The thread owns these fields during a look. */
    int64_t began_ms;
    struct seen_file file;
    struct kept_file read; /* the file of that fingerprint */
    bool is_unchanged;     /* since the look before */
    bool is_swapped;
};

static bool
is_other(int own, int dir)
{
    struct stat a, b;
    return fstat(own, &a) == 0 && fstat(dir, &b) == 0 &&
        (a.st_dev != b.st_dev || a.st_ino != b.st_ino);
}

/* If somebody has only renamed the data directory, the next start will look there too. */
static int
seen_watch_look(struct file_job *job)
{
    struct seen_watch *w = (struct seen_watch *)job;
    w->began_ms = clock_wall_ms();
    const int by_path = open(w->p->dir_path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    const int dir = by_path >= 0 ? by_path : w->p->dir;
    const struct kept_file there = kept_look(dir, w->name);
    w->is_unchanged = kept_is_same(&there, &w->read) && w->file.fingerprint != 0;
    if (!w->is_unchanged || w->file.fingerprint == seen_of_length(w->file.bytes))
        w->file = there.inode != 0 ? survey_look(dir, w->name) : (struct seen_file){0};
    w->read = there;
    w->is_swapped = is_other(w->p->dir, dir);
    if (by_path >= 0)
        close(by_path);
    return 0;
}

static void
note_directory(const struct seen_watch *w, struct persist_seen_sh *s)
{
    if (w->is_swapped == (s->swapped_ms != 0))
        return;
    s->swapped_ms = w->is_swapped ? w->began_ms : 0;
    if (w->is_swapped)
        log_warning("the data directory %s was replaced, but the server still writes to the former "
                    "one, so a start after a shutdown would lack its data. Move the former "
                    "directory back, or back the data up with kvstash-cli snapshot",
            w->p->dir_path);
}

/* It waits until the file has stopped growing. */
static void
log_other_file(struct seen_watch *w, const struct persist_seen_sh *s)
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
seen_watch_note(struct file_job *job)
{
    struct seen_watch *w = (struct seen_watch *)job;
    struct persist_seen_sh *s = &w->p->shared->seen;
    note_directory(w, s);
    if (w->began_ms <= s->looked_ms && s->looked_ms <= clock_wall_ms())
        return; /* a save has ended meanwhile, so the look may have found the file before it */
    seen_recognize(s, &w->file);
    seen_look(s, &w->file, w->began_ms);
    log_other_file(w, s);
}

static void
seen_watch_on_timer(struct ev_loop *loop, ev_timer *timer, int events)
{
    struct seen_watch *w = timer->data;
    (void)loop;
    (void)events;
    if (file_thread_jobs(w->thread) == 0)
        file_thread_add(w->thread, &w->job);
}

static void
seen_watch_on_looked(struct ev_loop *loop, ev_io *io, int events)
{
    (void)loop;
    (void)events;
    file_thread_collect(io->data);
}

struct seen_watch *
seen_watch_open(struct persister *p)
{
    const struct persist_seen_sh *s = &p->shared->seen;
    struct seen_watch *w = calloc(1, sizeof *w);
    if (!w)
        return NULL;
    w->thread = file_thread_start("file-watch");
    if (!w->thread) {
        free(w);
        return NULL;
    }
    w->job = (struct file_job){.work = seen_watch_look, .done = seen_watch_note};
    w->p = p;
    w->logged = s->arrived != 0 ? s->arrived : s->outdated;
    snprintf(w->name, sizeof w->name, "%.*s", (int)sizeof s->name, s->name);
    ev_timer_init(&w->timer, seen_watch_on_timer, 0., LOOK_S);
    ev_io_init(&w->looked, seen_watch_on_looked, file_thread_event(w->thread), EV_READ);
    w->timer.data = w;
    w->looked.data = w->thread;
    ev_timer_start(p->loop, &w->timer);
    ev_io_start(p->loop, &w->looked);
    return w;
}

struct file_thread *
seen_watch_thread(const struct seen_watch *w)
{
    return w->thread;
}

void
seen_watch_close(struct seen_watch *w)
{
    ev_timer_stop(w->p->loop, &w->timer);
    ev_io_stop(w->p->loop, &w->looked);
    file_thread_stop(w->thread);
    free(w);
}
