/* load_verify.c - see load_verify.h. */
#include "persist/load_verify.h"

#include <stdio.h>
#include <sys/param.h>

#include "lib/format/aof_check.h"
#include "lib/format/aof_manifest.h"
#include "lib/format/rdb_in.h"
#include "lib/format/rdb_verify.h"
#include "persist/load_file.h"

struct verification {
    char *why;
    size_t room;
    uint64_t *ticket; /* may be NULL */
};

static bool
fail_file(const struct verification *p, const char *path, const char *what)
{
    snprintf(p->why, p->room,
        "%s: %s; use an intact file (kvstash-cli check shows what can be recovered from this one)",
        path, what);
    return false;
}

/* Checks every record and value, then the checksum. */
static bool
is_rdb_intact(struct rdb_in *in)
{
    struct rdb_value v = {.depth = RDB_DEEP};
    enum rdb_in_item item;
    bool ok = true;
    while (ok && (item = rdb_in_next(in)) != RDB_IN_END) {
        struct rdb_read r = rdb_in_value(in);
        ok = item != RDB_IN_WRONG &&
            (item != RDB_IN_KEY || rdb_verdict_loads(rdb_verify(&v, in->type, &r)));
    }
    rdb_value_free(&v);
    return ok && rdb_in_sum_fits(in);
}

static bool
verify_rdb(const struct verification *p, const struct load_file *f, size_t *end)
{
    struct rdb_in in;
    bool ok = rdb_in_open(&in, f->bytes, f->n) && is_rdb_intact(&in);
    *end = in.r.at;
    rdb_in_close(&in);
    return ok || fail_file(p, f->path, "the snapshot in it is damaged");
}

static bool
verify_file(const struct verification *p, enum loading_source source, const char *path, bool last)
{
    struct load_file f;
    struct aof_check check = {.result = AOF_IN_END};
    size_t end = 0;
    if (!load_file_open(&f, path, p->why, p->room))
        return false;
    load_file_all(&f);
    const bool has_snapshot = source == LOADING_RDB || rdb_in_is_rdb(f.bytes, f.n);
    bool ok = !has_snapshot || verify_rdb(p, &f, &end);
    if (ok && source != LOADING_RDB)
        aof_check_run(&check, f.bytes, f.n, end, NULL, NULL);
    if (!load_file_close(&f))
        return false;
    if (p->ticket && last && check.annotated)
        *p->ticket = MAX(check.last_ticket, check.head.first_ticket - 1);
    if (check.result == AOF_IN_END || (last && check.result == AOF_IN_TORN))
        return ok;
    return fail_file(p, path,
        check.result == AOF_IN_NO_MEMORY ? "out of memory while reading it" : check.error.text);
}

static bool
verify_manifest(const struct verification *p, const char *path)
{
    struct load_file f;
    struct aof_manifest m;
    struct aof_error error;
    char part[LOADING_PATH_MAX];
    size_t last = 0;
    if (!load_file_open(&f, path, p->why, p->room))
        return false;
    aof_manifest_init(&m);
    bool ok = aof_manifest_parse(&m, f.bytes, f.n, &error) == AOF_MANIFEST_OK ||
        fail_file(p, path, error.text);
    ok = load_file_close(&f) && ok;
    for (size_t i = 0; ok && i < m.files; i++)
        if (m.file[i].type == AOF_FILE_INCREMENT)
            last = i;
    for (size_t i = 0; ok && i < m.files; i++)
        if (m.file[i].type != AOF_FILE_HISTORY)
            ok = load_file_beside(path, m.file[i].name, part)
                ? verify_file(p, LOADING_AOF_OLD, part, i == last)
                : fail_file(p, path, "a path in it is too long");
    aof_manifest_destroy(&m);
    return ok;
}

bool
load_verify_files(enum loading_source source, const char *path, char *why, size_t room)
{
    const struct verification p = {why, room, NULL};
    return source == LOADING_AOF ? verify_manifest(&p, path) : verify_file(&p, source, path, true);
}

bool
load_verify_log(const char *path, uint64_t *ticket, char *why, size_t room)
{
    return verify_manifest(&(struct verification){why, room, ticket}, path);
}
