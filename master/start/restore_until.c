/* restore_until.c - see restore_until.h. */
#include "master/start/restore_until.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/supervise.h"
#include "lib/base/time_text.h"
#include "lib/format/aof_logs.h"
#include "lib/format/aof_times.h"

#define FLUSH_AT "flush@"
#define TELL_NS 1000000000LL

__attribute__((format(printf, 2, 3))) static bool
set_error(struct restore_until *u, const char *format, ...)
{
    va_list ap;
    int n = snprintf(u->why, sizeof u->why, "--restore-until: ");
    va_start(ap, format);
    vsnprintf(u->why + n, sizeof u->why - (size_t)n, format, ap);
    va_end(ap);
    return false;
}

bool
restore_until_read(struct restore_until *u, const char *text)
{
    char zone[TIME_TEXT_MAX];
    memset(u, 0, sizeof *u);
    if (strcasecmp(text, "last-flush") == 0) {
        u->kind = RESTORE_UNTIL_LAST_FLUSH;
        return true;
    }
    bool flush = strncasecmp(text, FLUSH_AT, strlen(FLUSH_AT)) == 0;
    u->kind = flush ? RESTORE_UNTIL_FLUSH_AT : RESTORE_UNTIL_TIME;
    enum time_text_result result = time_text_read(
        text + (flush ? strlen(FLUSH_AT) : 0), &u->second);
    if (result == TIME_TEXT_BAD)
        return set_error(u,
            "'%.100s' is not a valid time; use last-flush, seconds (not milliseconds) since 1970, "
            "or a date and time such as 2026-12-26T14:05:00, with Z or +01:00 appended if it is "
            "not local time",
            text);
    if (result == TIME_TEXT_UNCLEAR)
        return set_error(u,
            "daylight saving time skips or repeats '%.100s' in the local zone; add the offset from "
            "UTC, such as +01:00",
            text);
    if (result == TIME_TEXT_LOCAL)
        snprintf(u->zone, sizeof u->zone, " (no zone was given, so the local one is assumed: %s)",
            time_text_zone(u->second, zone));
    return true;
}

/* ---- the search ------------------------------------------------------------------------------ */

static bool
find_manifest(struct restore_until *u, const char *from, const struct survey_names *names)
{
    struct stat st;
    size_t room = sizeof u->manifest;
    const char *ending = strrchr(from, '.');
    int n;
    if (stat(from, &st) != 0 || access(from, R_OK) != 0)
        return set_error(
            u, "%s: %s; specify the data directory with --restore-from", from, strerror(errno));
    if (S_ISDIR(st.st_mode)) {
        n = snprintf(u->manifest, room, "%s/%s.manifest", from, names->appendfilename);
        if (access(u->manifest, F_OK) != 0)
            n = snprintf(u->manifest, room, "%s/%s/%s.manifest", from, names->appenddirname,
                names->appendfilename);
    } else if (ending && strcmp(ending, ".manifest") == 0) {
        n = snprintf(u->manifest, room, "%s", from);
    } else {
        return set_error(u,
            "%s is a single file; specify a data directory with an append-only file, or restore "
            "the whole file without --restore-until",
            from);
    }
    return (size_t)n < room || set_error(u, "%.64s...: the path is too long", from);
}

static void
on_progress(void *arg, uint64_t bytes)
{
    int64_t *told_ns = arg;
    if (clock_ns() - *told_ns < TELL_NS)
        return;
    *told_ns = clock_ns();
    supervise_extend("Looking for the time to restore");
    log_notice("looking for the time to restore: %lu MB read", (unsigned long)(bytes >> 20));
}

/* Finds the wanted flush in the log that was just scanned. False: it has none. */
static bool
find_flush(const struct restore_until *u, const struct aof_times *t, struct aof_flush *flush)
{
    size_t count;
    const struct aof_flush *flushes = aof_times_flushes(t, &count);
    for (size_t i = 0; i < count; i++) {
        *flush = flushes[i];
        if (u->kind == RESTORE_UNTIL_LAST_FLUSH ? i + 1 == count : flush->second == u->second)
            return true;
    }
    return false;
}

/* Does the log that was just scanned have the wanted point? Then this stores it in `u`. */
static bool
find_point(struct restore_until *u, const struct aof_times *t)
{
    struct aof_flush flush;
    if (u->kind == RESTORE_UNTIL_TIME) {
        u->load.bytes = t->place;
        u->found_s = u->second;
        u->ambiguous = t->found > 1;
        return t->found > 0;
    }
    if (!find_flush(u, t, &flush))
        return false;
    u->load.bytes = flush.place;
    u->found_s = flush.second;
    return true;
}

static bool
fail_not_found(struct restore_until *u, const char *from, struct aof_times *t)
{
    char when[TIME_TEXT_MAX], what[256] = "has no flush";
    struct buf ranges;
    buf_init(&ranges);
    if (u->kind != RESTORE_UNTIL_LAST_FLUSH)
        snprintf(what, sizeof what, "%s %s%s",
            u->kind == RESTORE_UNTIL_TIME ? "does not reach" : "has no flush at",
            time_text_utc(u->second, when), u->zone);
    bool any = aof_times_print(t, &ranges);
    set_error(u,
        "the append-only file in %s %s; %s%s%s%s. kvstash-cli check %s lists times and flushes",
        from, what, any ? "it reaches " : "it has no timestamped commands",
        any ? buf_head(&ranges) : "", t->damage[0] ? "; a part cannot be read: " : "", t->damage,
        from);
    buf_destroy(&ranges);
    return false;
}

/* The first flush of a second lies in the oldest log that has one. Else the newest log counts. */
static bool
search_logs(
    struct restore_until *u, const char *from, const struct aof_logs *logs, struct aof_times *t)
{
    for (size_t i = 0; i < logs->count; i++) {
        const char *log =
            logs->manifest[u->kind == RESTORE_UNTIL_FLUSH_AT ? i : logs->count - 1 - i];
        if (!aof_times_scan(t, log))
            return set_error(u, "out of memory while reading %s", log);
        if (u->kind == RESTORE_UNTIL_LAST_FLUSH && t->damage[0])
            return set_error(u,
                "the last flush may be in a part that cannot be read: %s; specify a time, or "
                "flush@TIME, as kvstash-cli check %s lists them",
                t->damage, from);
        if (!find_point(u, t))
            continue;
        u->load.stops = true;
        snprintf(u->load.first, sizeof u->load.first, "%s", t->first);
        return (size_t)snprintf(u->manifest, sizeof u->manifest, "%s", log) < sizeof u->manifest ||
            set_error(u, "%.64s...: the path is too long", log);
    }
    return fail_not_found(u, from, t);
}

bool
restore_until_find(struct restore_until *u, const char *from, const struct survey_names *names)
{
    struct aof_logs logs;
    int64_t told_ns = clock_ns();
    struct aof_times times = {.wanted_s = u->second, .progress = on_progress, .arg = &told_ns};
    if (!find_manifest(u, from, names))
        return false;
    bool found = aof_logs_find(&logs, u->manifest) ||
        set_error(u, "out of memory while listing the append-only files in %s", from);
    if (found && logs.count == 0)
        found = set_error(u,
            "%s is missing, and point-in-time restore needs an append-only file; restore a "
            "snapshot without --restore-until",
            u->manifest);
    found = found && search_logs(u, from, &logs, &times);
    aof_times_destroy(&times);
    aof_logs_destroy(&logs);
    return found;
}

void
restore_until_log(const struct restore_until *u)
{
    char when[TIME_TEXT_MAX] = "an unknown time";
    if (u->found_s != 0)
        time_text_utc(u->found_s, when);
    log_notice("restoring the data as they were just before %s%s%s; keys whose time to live has "
               "run out since then expire now",
        u->kind == RESTORE_UNTIL_TIME ? "" : "the flush at ", when, u->zone);
    if (u->ambiguous)
        log_warning("the clock was set back, so the append-only file has %s more than once: using "
                    "the last occurrence",
            when);
}
