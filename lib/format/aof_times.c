/* aof_times.c - see aof_times.h. */
#include "lib/format/aof_times.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/decimal.h"
#include "lib/base/mapped_file.h"
#include "lib/base/time_text.h"
#include "lib/format/aof_in.h"
#include "lib/format/aof_replaced.h"
#include "lib/format/rdb_envelope.h"
#include "lib/format/rdb_in.h"

#define PROGRESS_EVERY 4096u      /* commands */
#define SECOND_MAX 253402300799LL /* the end of the year 9999; a later time is no time */

struct range {
    int64_t from_s, to_s; /* both are reached */
};

struct scan {
    struct aof_times *t;
    bool empty;     /* the log has no base, and no command was read yet */
    bool damaged;   /* it has more, which cannot be read; a torn end is no damage */
    int64_t last_s; /* of the last command, or of the base; 0: unknown */
    int64_t base_s; /* of the base, until a command with a time or one of ours follows it; else 0 */
    uint64_t begin; /* place of the current file */
    uint64_t end;   /* of what was read whole */
};

/* ---- seconds --------------------------------------------------------------------------------- */

static struct range *
ranges_of(const struct aof_times *t, size_t *count)
{
    *count = t->ranges.len / sizeof(struct range);
    return (struct range *)(void *)t->ranges.data;
}

/* Records that the commands before `place` give the data at these seconds. */
static void
add_reached_range(struct aof_times *t, int64_t from_s, int64_t to_s, uint64_t place)
{
    size_t count;
    struct range *ranges = ranges_of(t, &count);
    if (from_s > to_s)
        return;
    if (from_s <= t->wanted_s && t->wanted_s <= to_s) {
        t->found++;
        t->place = place;
    }
    if (count > 0 && ranges[count - 1].to_s + 1 == from_s)
        ranges[count - 1].to_s = to_s;
    else
        buf_append(&t->ranges, &(struct range){from_s, to_s}, sizeof(struct range));
}

static int64_t
valid_second(int64_t second)
{
    return second > 0 && second <= SECOND_MAX ? second : 0;
}

/* Commands of this second begin at the place. With 0 their time is unknown, so they may
 * belong to the last second. */
static void
note_second(struct scan *s, int64_t second, uint64_t place)
{
    if (second != 0 && s->last_s != 0)
        add_reached_range(s->t, s->last_s + 1, second, place);
    else if (second != 0 && (s->empty || (s->base_s != 0 && second > s->base_s)))
        add_reached_range(s->t, second, second, place);
    if (second != 0)
        s->base_s = 0;
    s->empty = false;
    s->last_s = second;
}

/* ---- one file -------------------------------------------------------------------------------- */

static bool
fail_damaged(struct scan *s, const char *path, const char *why)
{
    s->damaged = true;
    if (!s->t->damage[0])
        snprintf(s->t->damage, sizeof s->t->damage, "%.*s: %.200s", PATH_MAX, path, why);
    return false;
}

static bool
is_word(const struct resp_arg *arg, const char *word)
{
    return arg->len == strlen(word) && strncasecmp(arg->data, word, arg->len) == 0;
}

/* `transaction` has the time and place of the current transaction, and the selected database. */
static void
note_select_or_flush(struct scan *s, const struct aof_in *in, struct aof_flush *transaction)
{
    /* a PING with the usual name follows a flush that rename-command has renamed */
    const struct resp_arg *name = &in->argv[in->argc == 2 && is_word(in->argv, "ping") ? 1 : 0];
    if (in->argc == 2 && is_word(in->argv, "select")) {
        decimal_read(in->argv[1].data, in->argv[1].len, &transaction->db);
    } else if (is_word(name, "flushall") || is_word(name, "flushdb")) {
        struct aof_flush flush = *transaction;
        flush.db = is_word(name, "flushall") ? -1 : flush.db;
        buf_append(&s->t->flushes, &flush, sizeof flush);
    }
}

static bool
scan_commands(struct scan *s, const char *path, struct aof_in *in)
{
    struct aof_flush transaction = {0};
    enum aof_in_result result;
    /* our last timestamp does not apply to commands that Redis has appended */
    int64_t outdated_s = 0;
    while ((result = aof_in_next(in)) == AOF_IN_COMMAND) {
        if (in->grouped) {
            outdated_s = in->stamp;
            s->base_s = 0;
        }
        if (!in->multi || is_word(in->argv, "multi")) {
            transaction.second = !in->grouped && in->stamp == outdated_s ? 0
                                                                         : valid_second(in->stamp);
            transaction.place = s->begin + in->offset;
            note_second(s, transaction.second, transaction.place);
        }
        note_select_or_flush(s, in, &transaction);
        if (s->t->progress && in->commands % PROGRESS_EVERY == 0)
            s->t->progress(s->t->arg, s->t->bytes + in->end);
    }
    s->end = s->begin + in->whole;
    if (result == AOF_IN_NO_MEMORY)
        return fail_damaged(s, path, strerror(ENOMEM));
    return result == AOF_IN_END || (result == AOF_IN_BAD && fail_damaged(s, path, in->error.text));
}

/* Reads the time of a snapshot. *end is where commands may follow it. To find that, it reads the
 * snapshot to its end, unless the file's name says that it is `alone`. */
static bool
scan_snapshot(struct scan *s, const char *bytes, size_t n, bool alone, size_t *end)
{
    struct rdb_in in;
    int64_t second = 0;
    enum rdb_in_item item = rdb_in_open(&in, bytes, n) ? rdb_in_next(&in) : RDB_IN_WRONG;
    while (item == RDB_IN_AUX || (!alone && item != RDB_IN_END && item != RDB_IN_WRONG)) {
        if (item == RDB_IN_AUX && rdb_in_aux_is(&in, "ctime"))
            rdb_string_int(&in.value, &second);
        item = rdb_in_next(&in);
    }
    *end = alone ? n : in.r.at;
    rdb_in_close(&in);
    s->empty = false;
    s->last_s = item == RDB_IN_WRONG ? 0 : valid_second(second);
    return item != RDB_IN_WRONG;
}

static bool
scan_image(struct scan *s, const char *path, const char *bytes, size_t n)
{
    struct aof_in in;
    size_t from = 0;
    const char *ending = strrchr(path, '.');
    bool alone = ending && strcmp(ending, ".rdb") == 0;
    if (aof_in_is_rdb(bytes, n) && !scan_snapshot(s, bytes, n, alone, &from))
        return fail_damaged(s, path, "the snapshot in it is damaged");
    aof_in_open(&in, bytes, n, from, 0);
    bool whole = scan_commands(s, path, &in);
    aof_in_close(&in);
    s->begin += n;
    s->t->bytes += n;
    return whole;
}

/* False: the log ends in this file. */
static bool
scan_file(struct scan *s, const char *manifest, const char *name)
{
    char path[PATH_MAX + AOF_NAME_MAX + 1];
    struct stat st;
    const char *slash = strrchr(manifest, '/');
    snprintf(path, sizeof path, "%.*s%s", slash ? (int)(slash + 1 - manifest) : 0, manifest, name);
    if (!s->t->first[0])
        snprintf(s->t->first, sizeof s->t->first, "%s", name);
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return fail_damaged(s, path, strerror(errno));
    struct mapped_file image;
    char why[RDB_ENVELOPE_WHY_MAX];
    const bool is_mapped = fstat(fd, &st) == 0 && mapped_file_open(&image, fd, (size_t)st.st_size);
    int error = errno;
    close(fd);
    if (!is_mapped || image.n == 0)
        return is_mapped || fail_damaged(s, path, strerror(error));
    if (!rdb_envelope_unpack(&image, path, why))
        return fail_damaged(s, path, why);
    madvise((void *)(uintptr_t)image.bytes, image.n, MADV_SEQUENTIAL);
    bool whole = scan_image(s, path, image.bytes, image.n);
    if (!mapped_file_is_whole(&image)) {
        snprintf(why, sizeof why, MAPPED_FILE_ERROR_FORMAT, image.readable);
        s->t->damage[0] = '\0'; /* the scan may have reported the zeros as damage */
        whole = fail_damaged(s, path, why);
    }
    mapped_file_close(&image);
    return whole;
}

/* ---- one log --------------------------------------------------------------------------------- */

static void
scan_log(struct scan *s, const char *manifest, const struct aof_log *log)
{
    const struct aof_manifest *m = &log->files;
    const struct aof_file *base = aof_manifest_base(m);
    s->empty = !base;
    bool whole = !base || scan_file(s, manifest, base->name);
    s->base_s = s->last_s;
    for (size_t i = 0; i < m->files && whole; i++)
        if (m->file[i].type == AOF_FILE_INCREMENT)
            whole = scan_file(s, manifest, m->file[i].name);
    if (s->damaged) /* the last second may have had more writes */
        return;
    if (whole && valid_second(log->followed_s) != 0)
        note_second(s, log->followed_s, s->end);
    else if (s->last_s != 0)
        note_second(s, s->last_s + 1, s->end);
}

bool
aof_times_scan(struct aof_times *t, const char *manifest)
{
    struct scan s = {.t = t};
    struct aof_log log;
    t->found = 0;
    t->first[0] = '\0';
    buf_clear(&t->flushes, SIZE_MAX);
    int error = aof_replaced_read(&log, AT_FDCWD, manifest);
    if (error)
        fail_damaged(&s, manifest,
            error == EBADMSG ? "it is damaged, or is not a manifest" : strerror(error));
    else
        scan_log(&s, manifest, &log);
    aof_manifest_destroy(&log.files);
    return !buf_failed(&t->flushes) && !buf_failed(&t->ranges);
}

const struct aof_flush *
aof_times_flushes(const struct aof_times *t, size_t *count)
{
    *count = t->flushes.len / sizeof(struct aof_flush);
    return (const struct aof_flush *)(const void *)t->flushes.data;
}

static int
compare_range_starts(const void *a, const void *b)
{
    const struct range *x = a, *y = b;
    return (x->from_s > y->from_s) - (x->from_s < y->from_s);
}

bool
aof_times_print(struct aof_times *t, struct buf *text)
{
    char from[TIME_TEXT_MAX], to[TIME_TEXT_MAX];
    size_t count;
    struct range *ranges = ranges_of(t, &count);
    if (count == 0)
        return false;
    qsort(ranges, count, sizeof *ranges, compare_range_starts);
    for (size_t i = 0; i < count;) {
        const char *separator = i > 0 ? ", and " : "";
        struct range joined = ranges[i];
        for (i++; i < count && ranges[i].from_s <= joined.to_s + 1; i++)
            joined.to_s = ranges[i].to_s > joined.to_s ? ranges[i].to_s : joined.to_s;
        buf_printf(text, "%s%s to %s", separator, time_text_utc(joined.from_s, from),
            time_text_utc(joined.to_s, to));
    }
    buf_append(text, "", 1);
    return !buf_failed(text);
}

void
aof_times_destroy(struct aof_times *t)
{
    buf_destroy(&t->flushes);
    buf_destroy(&t->ranges);
}
