/* sync_files.c - see sync_files.h. */
#include "persist/sync_files.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/kept_replaced.h"
#include "persist/history_file.h"
#include "persist/persister.h"
#include "replication/replica/replica.h"
#include "runtime/server/default_log.h"

#define COUNT_MS 1000
#define LOG_ROOM_BYTES (1u << 20)

struct sync_files {
    struct file_job job;
    struct persister *p;
    struct file_thread *thread;
    int64_t counted_ms;
    bool is_busy;     /* the thread has the job */
    bool is_outdated; /* the count that the thread makes may lack the newest file */
    /* The thread owns these fields during a job. */
    char line[HISTORY_FILE_LINE];
    char name[PARAM_TEXT_MAX];
    struct kept_replaced_usage usage;
};

/* ---- kvstash.history ------------------------------------------------------------------------- */

static int
write_history(struct file_job *job)
{
    const struct sync_files *f = (struct sync_files *)job;
    return history_file_write(f->p->dir_path, f->line);
}

static void
on_history_written(struct file_job *job)
{
    ((struct sync_files *)job)->is_busy = false;
    if (job->error)
        history_file_log_failure(job->error);
}

/* ---- snapshots of replaced data -------------------------------------------------------------- */

static void
publish_usage(const struct sync_files *f, struct kept_replaced_usage usage)
{
    atomic_store(&f->p->shared->replaced.files, usage.files);
    atomic_store(&f->p->shared->replaced.bytes, usage.bytes);
}

void
sync_files_count(struct sync_files *f)
{
    char name[PARAM_TEXT_MAX];
    config_read_text(&f->p->engine, PARAM_DBFILENAME, name);
    publish_usage(f, kept_replaced_measure(f->p->dir, name));
    atomic_store(&f->p->shared->replaced.wants_room, 0);
    f->is_outdated = true;
}

static int
measure_replaced(struct file_job *job)
{
    struct sync_files *f = (struct sync_files *)job;
    f->usage = kept_replaced_measure(f->p->dir, f->name);
    return 0;
}

/* A full disk stops the log's writers, so the room must be there a moment before. During a full
 * sync, the received file takes some of it. */
static bool
log_lacks_room(const struct sync_files *f)
{
    const struct control_sh *c = f->p->engine.control;
    return config_requires_log(&c->config.live) &&
        atomic_load(&replica_shared(c)->upstream.state) != UPSTREAM_SYNC &&
        (fd_is_disk_full((int)atomic_load(&c->persist.aof_errno)) ||
            (f->usage.free_bytes < LOG_ROOM_BYTES && !snapshot_runs(f->p->snapshot)));
}

static void
on_replaced_measured(struct file_job *job)
{
    struct sync_files *f = (struct sync_files *)job;
    f->is_busy = false;
    if (f->is_outdated)
        return;
    publish_usage(f, f->usage);
    /* The failed work has stored how many bytes it needs, or 1 if it does not know. */
    const uint64_t wanted = atomic_exchange(&f->p->shared->replaced.wants_room, 0);
    if (wanted > 0 && default_log_frees_enough(f->p->engine.control, f->usage.free_bytes, wanted))
        atomic_store(&f->p->shared->default_log.takes_room, 1);
    else if (wanted > 0)
        kept_replaced_make_room(
            f->p->dir, f->name, KEPT_LAST_COPY, wanted, "a full sync or a rewrite");
    else if (log_lacks_room(f))
        kept_replaced_make_room(
            f->p->dir, f->name, KEPT_LAST_COPY, LOG_ROOM_BYTES, "the append-only file");
}

/* ---- both ------------------------------------------------------------------------------------ */

void
sync_files_check(struct sync_files *f)
{
    char line[HISTORY_FILE_LINE];
    if (f->is_busy)
        return;
    if (history_file_render(f->p->engine.region, line) && strcmp(line, f->line) != 0) {
        memcpy(f->line, line, strlen(line) + 1);
        f->job = (struct file_job){.work = write_history, .done = on_history_written};
        f->is_busy = true;
        file_thread_add(f->thread, &f->job);
    } else if ((atomic_load(&f->p->shared->replaced.files) > 0 ||
                   atomic_load(&f->p->shared->replaced.wants_room) > 0) &&
        clock_ms() - f->counted_ms >= COUNT_MS) {
        f->counted_ms = clock_ms();
        f->is_outdated = false;
        config_read_text(&f->p->engine, PARAM_DBFILENAME, f->name);
        f->job = (struct file_job){.work = measure_replaced, .done = on_replaced_measured};
        f->is_busy = true;
        file_thread_add(f->thread, &f->job);
    }
}

struct sync_files *
sync_files_open(struct persister *p, struct file_thread *thread)
{
    struct sync_files *f = calloc(1, sizeof *f);
    if (!f)
        return NULL;
    f->p = p;
    f->thread = thread;
    sync_files_count(f);
    return f;
}

void
sync_files_close(struct sync_files *f)
{
    free(f);
}
