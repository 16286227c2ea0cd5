/* sink_rdb.c - export into an RDB, and into a log of Redis 7 (see sink.h).
 *
 * Values are copied as their source had them. Version 10 is written, Redis 7.0's: forms that it does not know are refused, and
 * hashes lose the times of their fields. Where a server says that it has such times, it is version 12, which knows them.
 *
 * A log is a directory with a base (all keys) and, if the source has commands, an increment behind it. It is made under another name
 * and gets its own when it is whole.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "cli/transfer/field_times.h"
#include "cli/out_file.h"
#include "cli/transfer/sink.h"
#include "lib/base/file_mode.h"
#include "lib/format/aof_manifest.h"
#include "lib/format/rdb_form.h"
#include "lib/format/rdb_out.h"

#define LARGE_BYTES 65536u
#define PREFIX "appendonly.aof"

/* ---- an RDB ----------------------------------------------------------------------------------------------------------------------- */

struct rdb {
    struct sink sink; /* first */
    struct out_file out;
    int64_t db;       /* -1: none yet */
    struct field_times times;
    bool timed;       /* version 12 */
    bool has_arrays;
};

static void
put_db(struct buf *out, struct rdb *r, uint64_t db)
{
    if (r->db == (int64_t)db)
        return;
    r->db = (int64_t)db;
    rdb_out_byte(out, RDB_OP_SELECTDB);
    rdb_out_length(out, db);
}

static void
put_key(struct rdb *r, const struct item *item)
{
    struct buf *out = &r->out.buf;
    put_db(out, r, item->db);
    if (item->expires_ms >= 0)
        rdb_out_expiry(out, item->expires_ms);
    rdb_out_byte(out, item->form);
    rdb_out_string(out, item->key.data, item->key.len, false);
    if (item->value.len < LARGE_BYTES)
        buf_append(out, item->value.data, item->value.len);
    else if (out_file_flush(&r->out, true))
        out_file_write(&r->out, item->value.data, item->value.len);
}

/* Redis 7.0 and 7.4 know the forms up to these. Arrays have no older form, and go as the sets of put_timed do. */
static bool
form_is_written(const struct rdb *r, unsigned form)
{
    return form == RDB_FORM_ARRAY || form <= (r->timed ? RDB_FORM_HASH_LISTPACK_EX : RDB_FORM_STREAM_LISTPACKS_2);
}

/* A hash or set whose members may expire. The file's version is written before the first such set
 * is known, and stays 12: readers go by a value's type, and those that lack it refuse the file. */
static enum sink_result
put_timed(struct rdb *r, const struct item *item)
{
    struct item plain;
    char told[FIELD_TIMES_TOLD_MAX];
    if (!field_times_make(&r->times, item, r->timed ? FIELD_TIMES_REDIS : FIELD_TIMES_UNKNOWN, &plain, told)) {
        snprintf(r->sink.error, SINK_ERROR_MAX, "%s", told);
        return SINK_REFUSED;
    }
    put_key(r, &plain);
    snprintf(r->sink.error, SINK_ERROR_MAX, "field expiry times, which RDB version 10 cannot store (use json or resp): %s", told);
    return told[0] == '\0' || r->timed ? SINK_TAKEN : SINK_LESSENED;
}

static enum sink_result
rdb_put(struct sink *s, const struct item *item)
{
    struct rdb *r = (struct rdb *)s;
    enum sink_result result = SINK_TAKEN;
    if (item->kind == ITEM_COMMAND) {
        snprintf(s->error, SINK_ERROR_MAX, "an append-only file's commands cannot be written as RDB: load the file into a server and export from there");
        return SINK_REFUSED;
    }
    if (item->kind == ITEM_KEY && rdb_dragonfly_is_sketch(item->form)) {
        snprintf(s->error, SINK_ERROR_MAX, "no other server reads a %s: add its items again", rdb_form(item->form)->name);
        return SINK_REFUSED;
    }
    if (item->kind == ITEM_KEY && item->form == RDB_FORM_ARRAY && !r->has_arrays) {
        fputs("kvstash-cli: the file has arrays, which need Redis 8.8 or kv-stash 0.10.0; --no-type array leaves them out\n", stderr);
        r->has_arrays = true;
    }
    if (item->kind == ITEM_KEY && field_times_in(item->form)) {
        result = put_timed(r, item);
    } else if (item->kind == ITEM_KEY && !form_is_written(r, item->form)) {
        snprintf(s->error, SINK_ERROR_MAX, "its encoding (%u) is newer than RDB version 10, the output format: use json or resp", item->form);
        return SINK_REFUSED;
    } else if (item->kind == ITEM_KEY) {
        put_key(r, item);
    } else {
        rdb_out_byte(&r->out.buf, RDB_OP_FUNCTION2);
        rdb_out_string(&r->out.buf, item->value.data, item->value.len, true);
    }
    if (out_file_flush(&r->out, false))
        return result;
    snprintf(s->error, SINK_ERROR_MAX, "%s", r->out.error);
    return SINK_FAILED;
}

static bool
rdb_finish(struct sink *s)
{
    struct rdb *r = (struct rdb *)s;
    rdb_out_end(&r->out.buf);
    bool ok = out_file_flush(&r->out, true);
    rdb_out_sum(&r->out.buf, r->out.crc);
    ok = out_file_commit(&r->out) && ok;
    if (!ok)
        snprintf(s->error, SINK_ERROR_MAX, "%s", r->out.error);
    field_times_free(&r->times);
    free(r);
    return ok;
}

static void
rdb_abandon(struct sink *s)
{
    struct rdb *r = (struct rdb *)s;
    out_file_abandon(&r->out);
    field_times_free(&r->times);
    free(r);
}

struct sink *
sink_rdb_open(const char *path, bool aof_base, bool timed, char *error)
{
    struct rdb *r = calloc(1, sizeof *r);
    if (r == NULL) {
        snprintf(error, SINK_ERROR_MAX, "out of memory");
        return NULL;
    }
    r->sink = (struct sink){ .put = rdb_put, .finish = rdb_finish, .abandon = rdb_abandon, .error = error };
    r->db = -1;
    if (!out_file_open(&r->out, path)) {
        snprintf(error, SINK_ERROR_MAX, "%s", r->out.error);
        rdb_abandon(&r->sink);
        return NULL;
    }
    r->out.sum = true;
    r->timed = timed;
    if (timed)
        rdb_out_header_timed(&r->out.buf, RDB_DIALECT_REDIS);
    else
        rdb_out_header(&r->out.buf);
    rdb_out_aux(&r->out.buf, "redis-ver", "7.0.15");
    rdb_out_aux_int(&r->out.buf, "redis-bits", 64);
    rdb_out_aux_int(&r->out.buf, "ctime", (int64_t)time(NULL));
    rdb_out_aux_int(&r->out.buf, "aof-base", aof_base);
    /* no used-mem: a start tells an export from a server's snapshot by that (persist/survey.h) */
    return &r->sink;
}

/* ---- a log ------------------------------------------------------------------------------------------------------------------------ */

struct log {
    struct sink sink; /* first */
    char path[PATH_MAX], aside[PATH_MAX];
    struct sink *base, *increment; /* increment: NULL until a command comes */
};

static void
name_file(char path[PATH_MAX], const struct log *l, const char *rest)
{
    snprintf(path, PATH_MAX, "%.*s/" PREFIX "%s", PATH_MAX - 64, l->aside, rest);
}

static enum sink_result
log_put(struct sink *s, const struct item *item)
{
    struct log *l = (struct log *)s;
    char path[PATH_MAX];
    if (item->kind != ITEM_COMMAND && l->increment == NULL)
        return l->base->put(l->base, item);
    if (l->increment == NULL) {
        name_file(path, l, ".1.incr.aof");
        l->increment = sink_resp_open(path, s->error);
    }
    return l->increment == NULL ? SINK_FAILED : l->increment->put(l->increment, item);
}

static bool
write_manifest(const struct log *l, bool increment, char *error)
{
    struct aof_manifest m;
    struct buf text;
    char path[PATH_MAX];
    aof_manifest_init(&m);
    buf_init(&text);
    bool ok = aof_manifest_add(&m, PREFIX ".1.base.rdb", 1, AOF_FILE_BASE) &&
              (!increment || aof_manifest_add(&m, PREFIX ".1.incr.aof", 1, AOF_FILE_INCREMENT));
    aof_manifest_format(&m, &text);
    ok = ok && !buf_failed(&text);
    if (!ok)
        snprintf(error, SINK_ERROR_MAX, "out of memory for the manifest");
    name_file(path, l, ".manifest");
    ok = ok && file_create(path, FILE_MODE, buf_head(&text), buf_pending(&text), error);
    buf_destroy(&text);
    aof_manifest_destroy(&m);
    return ok;
}

/* Takes what was made away again. */
static void
remove_files(const struct log *l)
{
    static const char *const rest[] = { ".1.base.rdb", ".1.incr.aof", ".manifest" };
    char path[PATH_MAX];
    for (size_t i = 0; i < sizeof rest / sizeof rest[0]; i++) {
        name_file(path, l, rest[i]);
        unlink(path);
    }
    rmdir(l->aside);
}

static void
log_abandon(struct sink *s)
{
    struct log *l = (struct log *)s;
    if (l->base != NULL)
        l->base->abandon(l->base);
    if (l->increment != NULL)
        l->increment->abandon(l->increment);
    remove_files(l);
    free(l);
}

static bool
log_finish(struct sink *s)
{
    struct log *l = (struct log *)s;
    bool increment = l->increment != NULL;
    bool ok = l->base->finish(l->base);
    l->base = NULL;
    if (increment)
        ok = l->increment->finish(l->increment) && ok;
    l->increment = NULL;
    ok = ok && write_manifest(l, increment, s->error);
    if (ok && (rename(l->aside, l->path) != 0 || !fd_sync_parent(l->path))) {
        snprintf(s->error, SINK_ERROR_MAX, "%.300s: cannot be renamed into place: %s", l->path, strerror(errno));
        ok = false;
    }
    if (!ok) {
        log_abandon(s);
        return false;
    }
    free(l);
    return true;
}

struct sink *
sink_aof_open(const char *path, bool timed, char *error)
{
    char base[PATH_MAX];
    if (strcmp(path, "-") == 0) {
        snprintf(error, SINK_ERROR_MAX, "--format aof writes a directory and cannot use standard output: specify a directory, or use --format resp");
        return NULL;
    }
    struct log *l = calloc(1, sizeof *l);
    if (l == NULL) {
        snprintf(error, SINK_ERROR_MAX, "out of memory");
        return NULL;
    }
    l->sink = (struct sink){ .put = log_put, .finish = log_finish, .abandon = log_abandon, .error = error };
    snprintf(l->path, sizeof l->path, "%s", path);
    snprintf(l->aside, sizeof l->aside, "%.*s.new-%d", PATH_MAX - 32, path, (int)getpid());
    if (access(path, F_OK) == 0 || mkdir(l->aside, FILE_MODE_FOLDER) != 0) {
        snprintf(error, SINK_ERROR_MAX, "%.300s: %s", path, access(path, F_OK) == 0 ? "already exists: --format aof needs a new directory"
                                                                                    : strerror(errno));
        free(l);
        return NULL;
    }
    name_file(base, l, ".1.base.rdb");
    l->base = sink_rdb_open(base, true, timed, error);
    if (l->base != NULL)
        return &l->sink;
    log_abandon(&l->sink);
    return NULL;
}
