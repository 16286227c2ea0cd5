/* aof_retention_task.c - logs how to undo each flush, and schedules the pruning of replaced logs.
 *
 * This is the main thread's part of aof_retention.h; the file thread does the pruning. See
 * aof_parts.h.
 */
#include <errno.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/time_text.h"
#include "persist/aof_parts.h"
#include "runtime/server/restoring.h"

#define PRUNE_EVERY_NS 1000000000LL
#define FLUSH_LINES_MAX 16u /* lines for the flushes of one group, which would all be the same */

struct aof_retention_rules
aof_retention_task_rules(const struct aof *a)
{
    const struct engine *e = &a->p->engine;
    uint32_t error = atomic_load(&a->p->shared->aof_errno);
    const bool keeps = !atomic_load(&a->p->shared->default_log.is_on_disk);
    return (struct aof_retention_rules){.keep_s = config_number(e, PARAM_AOF_KEEP_HOURS) * 3600,
        .max_bytes = keeps ? (uint64_t)config_number(e, PARAM_AOF_KEEP_MAX_SIZE) : 0,
        .forever = keeps && config_yes(e, PARAM_AOF_DISABLE_AUTO_GC),
        .disk_full = error == ENOSPC || error == EDQUOT};
}

void
aof_retention_task_log_flushes(const struct aof *a, const struct log_group *g)
{
    char when[TIME_TEXT_MAX];
    if (g->flushes == 0 || aof_is_default(a)) /* a shutdown deletes the default log */
        return;
    if (restoring_is_on(a->p->engine.control)) { /* the mark precedes that flush */
        log_notice("a restore has deleted the data; to undo this, run kvstash-cli restore with the "
                   "file that has kept the former data");
        return;
    }
    const struct aof_retention_rules rules = aof_retention_task_rules(a);
    bool stays = rules.forever || atomic_load(&a->p->shared->aof_current_size) < rules.max_bytes;
    for (unsigned i = 0; i < g->flushes && i < FLUSH_LINES_MAX; i++)
        log_notice(
            "data were flushed; to undo this, stop the server and start it with --restore-from %s "
            "--restore-until last-flush (if you have used that before, or after further flushes: "
            "--restore-until flush@%s) %s",
            a->p->dir_path, time_text_utc(a->merge.second, when),
            stays ? "within an hour"
                  : "before the next rewrite: the append-only file exceeds aof-keep-max-size");
}

static int
work_prune(struct aof *a)
{
    aof_dir_prune(&a->dir);
    return 0;
}

static void
on_pruned(struct aof *a, int error)
{
    (void)a;
    (void)error;
}

/* The snapshot point of a first base begins a task of its own, and cannot wait for this one. */
static bool
may_prune(const struct aof *a)
{
    if (a->task.runs || a->closing || a->p->draining || a->dir.fd < 0)
        return false;
    return a->phase == AOF_RUNNING || a->phase == AOF_WRITE_FAILED || a->phase == AOF_SYNC_FAILED ||
        (a->phase == AOF_NEEDS_BASE && !a->base_runs);
}

void
aof_retention_task_turn(struct aof *a)
{
    if (!may_prune(a) || !a->dir.keep.any)
        return;
    /* A restore counts on the room of replaced logs, and fills a small disk within a second. */
    const int64_t earlier_ns = restoring_is_marked(a->p->engine.control)
        ? PRUNE_EVERY_NS - PRUNE_EVERY_NS / 50
        : 0;
    if (clock_ns() + earlier_ns < a->prune_ns)
        return;
    a->prune_ns = clock_ns() + PRUNE_EVERY_NS;
    aof_begin_task(a, a->phase, work_prune, on_pruned);
}
