/* check_times.c - kvstash-cli check: the times and flushes to which --restore-until can go back (see
 * check.h).
 */
#include <stdio.h>

#include "cli/check/check.h"
#include "cli/progress.h"
#include "lib/base/time_text.h"
#include "lib/format/aof_logs.h"
#include "lib/format/aof_times.h"

static void
on_progress(void *arg, uint64_t bytes)
{
    progress_at(arg, bytes, NULL);
}

/* *before_s is the second of the flush that was listed last. */
static void
say_flush(const char *path, const struct aof_flush *f, int64_t *before_s)
{
    char what[48] = "FLUSHALL", when[TIME_TEXT_MAX];
    if (f->db >= 0)
        snprintf(what, sizeof what, "FLUSHDB of database %lld", (long long)f->db);
    time_text_utc(f->second, when);
    if (f->second == 0)
        check_say(path, "%s at an unknown time", what);
    else if (f->second == *before_s)
        check_say(path, "%s at %s, again", what, when);
    else
        check_say(path, "%s at %s: --restore-until flush@%s", what, when, when);
    *before_s = f->second;
}

/* False: memory is short. */
static bool
say_flushes(
    const struct check *c, const char *path, const struct aof_logs *logs, struct aof_times *t)
{
    struct progress *p = t->arg;
    int64_t before_s = 0;
    for (size_t i = 0; i < logs->count; i++) {
        size_t count;
        progress_begin(p, logs->manifest[i], PROGRESS_BYTES, t->bytes, 0, c->o->quiet);
        bool ok = aof_times_scan(t, logs->manifest[i]);
        progress_end(p);
        if (!ok)
            return false;
        const struct aof_flush *flushes = aof_times_flushes(t, &count);
        for (size_t k = 0; k < count; k++)
            say_flush(path, &flushes[k], &before_s);
    }
    return true;
}

void
check_times(struct check *c, const char *path)
{
    struct aof_logs logs;
    struct progress progress;
    struct aof_times times = {.progress = on_progress, .arg = &progress};
    struct buf ranges;
    buf_init(&ranges);
    if (!aof_logs_find(&logs, path) || !say_flushes(c, path, &logs, &times))
        check_unreadable(c, "out of memory for the timestamps of the append-only file");
    else if (aof_times_print(&times, &ranges))
        check_say(path, "--restore-until reaches %s", buf_head(&ranges));
    else
        check_say(path,
            "--restore-until cannot be used: the append-only file has no timestamped commands");
    if (times.damage[0] && c->status == CHECK_WHOLE) /* else it was told already */
        check_say(path,
            "an earlier append-only file, not needed at startup, is damaged or incomplete: %s",
            times.damage);
    buf_destroy(&ranges);
    aof_times_destroy(&times);
    aof_logs_destroy(&logs);
}
