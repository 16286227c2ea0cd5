/* survey.c - heads and ends of the files in a data directory (see survey.h).
 *
 * The idea: lineage and ticket stand at the front of an RDB file and of an increment, and the newest ticket of a log in its last whole
 * group. Groups carry checks of their own and can be found from anywhere, so the end is looked at in pieces that grow until one has a
 * group in it. Of a log's files each is looked at in order, and a later one's word counts. What a load would find wrong elsewhere is
 * the load's to tell.
 */
#include "persist/survey.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/base/file_mode.h"
#include "lib/base/log/log.h"
#include "lib/format/aof_in.h"
#include "lib/format/aof_manifest.h"
#include "lib/format/rdb_envelope.h"
#include "lib/format/rdb_in.h"
#include "persist/last_save.h"
#include "persist/load_file.h"
#include "persist/loader.h"
#include "replication/replica/votes.h"

#define TAIL_BYTES (1u << 20) /* of an increment, looked at first for its last group; then eight times as much, and so on */

__attribute__((format(printf, 2, 3))) static bool
cannot(struct survey_file *f, const char *format, ...)
{
    va_list ap;
    if (f->why[0])
        return false; /* the first thing counts */
    va_start(ap, format);
    vsnprintf(f->why, sizeof f->why, format, ap);
    va_end(ap);
    return false;
}

static void
saw(struct survey_file *f, const uint8_t lineage[16], uint64_t ticket)
{
    f->continued = false;
    if (f->ours && memcmp(f->lineage, lineage, 16) == 0) {
        f->ticket = ticket > f->ticket ? ticket : f->ticket;
        return;
    }
    f->ours = true; /* what stands later in a log counts */
    memcpy(f->lineage, lineage, 16);
    f->ticket = ticket;
}

/* ---- RDB ----------------------------------------------------------------------------------------------------------------------- */

#define RDB_TAIL (1 + sizeof(uint64_t)) /* RDB_OP_EOF and the checksum */

/* A member states its position in the last field of its snapshot: the name, a byte with the length, and the group's ID first. */
static uint64_t
stated_group(const struct load_file *file)
{
    char tail[sizeof VOTES_POSITION_AUX + VOTES_POSITION_TEXT + RDB_TAIL + 1] = "";
    const size_t n = file->n < sizeof tail ? file->n : sizeof tail - 1;
    memcpy(tail, file->bytes + file->n - n, n);
    const char *name = memmem(tail, n, VOTES_POSITION_AUX, strlen(VOTES_POSITION_AUX));
    return name && name + sizeof VOTES_POSITION_AUX < tail + n ? strtoull(name + sizeof VOTES_POSITION_AUX, NULL, 16) : 0;
}

static void
look_at_rdb(struct survey_file *f, const struct load_file *file)
{
    struct rdb_in in;
    uint8_t lineage[16];
    uint64_t ticket = 0;
    bool has_lineage = false, has_memory = false;
    enum rdb_in_item item = rdb_in_open(&in, file->bytes, file->n) ? RDB_IN_AUX : RDB_IN_WRONG;
    while (item != RDB_IN_WRONG && (item = rdb_in_next(&in)) == RDB_IN_AUX) {
        f->has_ticket |= rdb_in_aux_is(&in, "kvstash-ticket");
        if (rdb_in_aux_is(&in, "kvstash-ticket"))
            ticket = loader_read_number(rdb_string_bytes(&in.value), in.value.len);
        else if (rdb_in_aux_is(&in, "kvstash-log-ticket"))
            f->log_ticket = loader_read_number(rdb_string_bytes(&in.value), in.value.len);
        else if (rdb_in_aux_is(&in, "kvstash-unlogged"))
            f->unlogged = true;
        else if (rdb_in_aux_is(&in, "used-mem"))
            has_memory = true;
        else if (rdb_in_aux_is(&in, "kvstash-lineage") && in.value.len == 32)
            has_lineage = loader_read_lineage(rdb_string_bytes(&in.value), lineage);
    }
    rdb_in_close(&in);
    f->looks_whole = item != RDB_IN_WRONG && file->n > RDB_TAIL && (uint8_t)file->bytes[file->n - RDB_TAIL] == RDB_OP_EOF;
    f->is_empty = item == RDB_IN_END;
    f->group = f->looks_whole ? stated_group(file) : 0;
    f->unpacked |= file->unpacked;
    f->exported = !has_lineage && !has_memory;
    if (has_lineage)
        saw(f, lineage, ticket);
}

static int64_t
ns_of(struct timespec t)
{
    return t.tv_sec * 1000000000LL + t.tv_nsec;
}

static int64_t
earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t
later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* A file that gets a name changes the directory too, and a new owner the file alone. So the name is no younger than either. */
static int64_t
put_in_ns(const struct stat *file, const struct stat *dir)
{
    int64_t content = S_ISDIR(file->st_mode) ? 0 : ns_of(file->st_mtim);
    return later(content, earlier(ns_of(file->st_ctim), ns_of(dir->st_mtim)));
}

static int64_t
put_ns(const char *path)
{
    char folder[LOADING_PATH_MAX];
    struct stat st, above;
    snprintf(folder, sizeof folder, "%s", path);
    char *slash = strrchr(folder, '/');
    if (slash)
        slash[slash == folder] = '\0';
    return stat(path, &st) == 0 && stat(slash ? folder : ".", &above) == 0 ? put_in_ns(&st, &above) : 0;
}

struct dbfile_seen_file
survey_look(int dir, const char *name)
{
    struct stat st, above;
    const uint64_t fingerprint = dbfile_seen_fingerprint(dir, name);
    if (fstatat(dir, name, &st, 0) != 0 || fstat(dir, &above) != 0)
        return (struct dbfile_seen_file){0};
    return (struct dbfile_seen_file){.fingerprint = fingerprint != 0 ? fingerprint : dbfile_seen_of_length((uint64_t)st.st_size),
        .put_ns = put_in_ns(&st, &above), .changed_ns = ns_of(st.st_ctim), .bytes = (uint64_t)st.st_size, .inode = st.st_ino};
}

static bool
is_there(struct survey_file *f, mode_t *mode)
{
    struct stat st;
    if (stat(f->path, &st) == 0) {
        f->changed_ns = ns_of(st.st_ctim);
        f->put_ns = put_ns(f->path);
        f->written_ns = ns_of(st.st_mtim);
        *mode = st.st_mode;
        f->there = true;
        f->bytes = S_ISREG(st.st_mode) ? (uint64_t)st.st_size : 0;
        return true;
    }
    if (errno != ENOENT && errno != ENOTDIR)
        cannot(f, "%s: %s; make it accessible to the server's user", f->path, strerror(errno));
    return false;
}

/* Only Valkey writes such files, so they have none of our fields. */
static bool
has_envelope(const char *path)
{
    char head[8];
    const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    const ssize_t n = fd >= 0 ? pread(fd, head, sizeof head, 0) : -1;
    if (fd >= 0)
        close(fd);
    return n > 0 && rdb_envelope_is(&(struct mapped_file){.bytes = head, .n = (size_t)n});
}

static void
survey_rdb(struct survey_file *f)
{
    struct load_file file;
    mode_t mode;
    if (!is_there(f, &mode))
        return;
    f->file = kept_stat(AT_FDCWD, f->path);
    f->fingerprint = dbfile_seen_fingerprint(AT_FDCWD, f->path);
    kept_name(AT_FDCWD, f->path, f->kept, sizeof f->kept);
    if (S_ISDIR(mode)) {
        cannot(f, "%s is a directory, but dbfilename must be a file; move it away, or change dbfilename", f->path);
    } else if (has_envelope(f->path)) { /* to unpack it would stop clients in each upgrade; a load reports its damage */
        f->unpacked = f->looks_whole = true;
    } else if (load_file_open(&file, f->path, f->why, sizeof f->why)) {
        look_at_rdb(f, &file);
        f->bytes = file.n;
        load_file_close(&file);
    }
}

/* ---- logs ------------------------------------------------------------------------------------------------------------------------ */

/* Does a whole command stand where a group would begin? Nothing else tells for certain that another program has gone on with the file: a torn
 * write of ours begins as a group's line does. */
static bool
is_continued(const struct load_file *file, size_t end)
{
    struct aof_in in;
    if (end >= file->n)
        return false;
    aof_in_open(&in, file->bytes, file->n, end, 0);
    bool found = aof_in_next(&in) == AOF_IN_COMMAND;
    aof_in_close(&in);
    return found;
}

/* The last group that says a ticket, looked for from the end, and what stands behind it. */
static void
look_at_groups(struct survey_file *f, const struct load_file *file, const struct aof_head *head)
{
    struct aof_group group = {0}, last = {.last = head->first_ticket - 1};
    size_t tail = TAIL_BYTES, end = AOF_HEAD_LINE;
    for (bool found = false; !found; tail *= 8) {
        size_t from = file->n > tail ? file->n - tail : 0;
        for (size_t at = from; at < file->n; at++) {
            at += aof_group_find(file->bytes + at, file->n - at, head, &group);
            if (at >= file->n)
                break;
            last = group;
            end = at + AOF_GROUP_LINE + group.bytes;
            found = true;
        }
        found |= from == 0;
    }
    saw(f, head->lineage, last.last);
    f->continued = is_continued(file, end);
}

static void
look_at_aof(struct survey_file *f, const struct load_file *file)
{
    struct aof_line line;
    f->continued = true; /* unless it tells a lineage */
    if (aof_in_is_rdb(file->bytes, file->n)) {
        look_at_rdb(f, file);
        return;
    }
    aof_line_read(&line, file->bytes, file->n, NULL);
    if (line.kind == AOF_LINE_HEAD)
        look_at_groups(f, file, &line.head);
}

static void
look_at_part(struct survey_file *f, const char *name)
{
    struct load_file file;
    struct stat st;
    char path[LOADING_PATH_MAX];
    if (!load_file_beside(f->path, name, path)) {
        cannot(f, "%s: its path is too long", name);
    } else if (load_file_open(&file, path, f->why, sizeof f->why)) {
        f->bytes += file.n;
        if (stat(path, &st) == 0)
            f->written_ns = later(f->written_ns, ns_of(st.st_mtim));
        look_at_aof(f, &file);
        load_file_close(&file);
    }
}

/* Did an upgrade (survey_upgrade, or Redis's) end between the manifest and the move of the old file? Then the manifest names that alone, and
 * it still stands outside. */
static bool
is_half_upgraded(const struct survey_file *log, const struct aof_manifest *m, const char *old)
{
    char inside[LOADING_PATH_MAX];
    struct stat st;
    const char *name = strrchr(old, '/') + 1;
    int dir = (int)(strrchr(log->path, '/') - log->path);
    if (m->files != 1 || m->file[0].type != AOF_FILE_BASE || strcmp(m->file[0].name, name) != 0)
        return false;
    int n = snprintf(inside, sizeof inside, "%.*s/%s", dir, log->path, name);
    return n < (int)sizeof inside && stat(inside, &st) != 0 && errno == ENOENT && stat(old, &st) == 0;
}

/* old: path of the log of the old form that may belong to it; NULL: of none. */
static void
survey_log(struct survey_file *f, const char *old)
{
    struct load_file file;
    struct aof_manifest m;
    struct aof_error error;
    mode_t mode;
    if (!is_there(f, &mode) || !load_file_open(&file, f->path, f->why, sizeof f->why))
        return;
    aof_manifest_init(&m);
    f->bytes = 0;
    if (aof_manifest_parse(&m, file.bytes, file.n, &error) != AOF_MANIFEST_OK)
        cannot(f, "%s: line %u: %s; correct the manifest (kvstash-cli check), or move the directory away", f->path, error.line, error.text);
    if (old && is_half_upgraded(f, &m, old))
        f->there = false; /* the old log is all there is, and its upgrade begins anew */
    for (size_t i = 0; f->there && i < m.files && !f->why[0]; i++)
        if (m.file[i].type != AOF_FILE_HISTORY)
            look_at_part(f, m.file[i].name);
    aof_manifest_destroy(&m);
    load_file_close(&file);
}

static void
survey_log_old(struct survey_file *f)
{
    struct load_file file;
    mode_t mode;
    if (!is_there(f, &mode))
        return;
    if (!S_ISREG(mode)) {
        f->there = false; /* appendfilename is only the beginning of names */
    } else if (load_file_open(&file, f->path, f->why, sizeof f->why)) {
        look_at_aof(f, &file);
        load_file_close(&file);
    }
}

/* ---- the directory ----------------------------------------------------------------------------------------------------------------- */

/* Has the directory files that the manifest of a log names? */
static bool
has_log_files(const char *path, const char *prefix)
{
    bool found = false;
    size_t n = strlen(prefix);
    DIR *dir = opendir(path);
    for (const struct dirent *d; dir && !found && (d = readdir(dir)) != NULL;)
        found = strncmp(d->d_name, prefix, n) == 0 && (strstr(d->d_name + n, ".incr.") || strstr(d->d_name + n, ".base."));
    if (dir)
        closedir(dir);
    return found;
}

/* Names the files. False: a path is too long. */
static bool
name_files(struct survey *s, const struct survey_names *n)
{
    int a = snprintf(s->rdb.path, sizeof s->rdb.path, "%s/%s", n->dir, n->dbfilename);
    int b = snprintf(s->log.path, sizeof s->log.path, "%s/%s/%s.manifest", n->dir, n->appenddirname, n->appendfilename);
    int c = snprintf(s->log_old.path, sizeof s->log_old.path, "%s/%s", n->dir, n->appendfilename);
    return a < (int)LOADING_PATH_MAX && b < (int)LOADING_PATH_MAX && c < (int)LOADING_PATH_MAX;
}

/* False: the directory does not tell which snapshot was written last. */
static bool
look_for_saved(struct survey_file *rdb, const char *dir)
{
    struct kept_file saved = {0}, former = {0};
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 && errno != ENOENT && errno != EACCES) /* a server that saves nothing needs no directory */
        log_notice("cannot open the data directory %s: %s", dir, strerror(errno));
    bool told = fd >= 0 && last_save_read(fd, LAST_SAVE_LATEST, &saved);
    bool has_former = told && last_save_read(fd, LAST_SAVE_FORMER, &former);
    saved.device = former.device = rdb->file.device;
    rdb->former = has_former && kept_is_same(&rdb->file, &former);
    rdb->saved = told && kept_is_same(&rdb->file, &saved);
    if (fd >= 0)
        close(fd);
    return told;
}

static void
read_note_on_log(struct survey *s, const char *dir)
{
    const int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return;
    const struct last_save_log_note note = last_save_read_log(fd);
    close(fd);
    const uint64_t found = s->rdb.fingerprint;
    s->log_kind = note.log;
    s->log_fits_snapshot = note.log != LAST_SAVE_NO_LOG && (!s->rdb.there || (found != 0 && (found == note.snapshots[0] || found == note.snapshots[1])));
}

/* A log only grows, so its length and its last ticket stand for its content. */
static uint64_t
log_fingerprint(const struct survey_file *log)
{
    const uint64_t end[] = {log->bytes, log->ticket};
    return log->there ? crc64(crc64(0, end, sizeof end), log->lineage, sizeof log->lineage) | 1 : 0;
}

void
survey_take(struct survey *s, const struct survey_names *names)
{
    struct stat st;
    char dir[LOADING_PATH_MAX];
    memset(s, 0, sizeof *s);
    if (!name_files(s, names)) {
        cannot(&s->rdb, "the path of the data directory %.64s... is too long", names->dir);
        return;
    }
    snprintf(dir, sizeof dir, "%s/%s", names->dir, names->appenddirname);
    if (stat(dir, &st) == 0 && !S_ISDIR(st.st_mode))
        cannot(&s->log, "%s is not a directory, but appenddirname must be one; move it away, or change appenddirname", dir);
    survey_rdb(&s->rdb);
    s->tells_saved = look_for_saved(&s->rdb, names->dir);
    read_note_on_log(s, names->dir);
    if (!s->log.why[0])
        survey_log(&s->log, s->log_old.path);
    if (s->log.there) /* or the whole directory was put there */
        s->log.put_ns = later(s->log.put_ns, put_ns(dir));
    s->log_loose = access(s->log.path, F_OK) != 0 && has_log_files(dir, names->appendfilename);
    survey_log_old(&s->log_old);
    s->log.fingerprint = log_fingerprint(&s->log);
    s->log_old.fingerprint = log_fingerprint(&s->log_old);
}

static bool
ends_with(const char *text, const char *end)
{
    size_t n = strlen(text), k = strlen(end);
    return n >= k && strcmp(text + n - k, end) == 0;
}

static bool
lacks_manifest(struct survey_file *f, const char *path)
{
    return cannot(f, "%s is missing; kvstash-cli check --fix %.*s recreates it", path, (int)(strrchr(path, '/') - path), path);
}

/* The default log stands beside each snapshot. A copy of a running server's may lack a file, and then has a `why`. */
static bool
is_default_log_newer(const struct survey *s)
{
    return s->log.there && s->log.ours && !s->log.why[0] && s->log_fits_snapshot && !survey_snapshot_has_log(s);
}

/* Names the file that the directory stands for. Where several may be meant, the newest may be any of them. */
static bool
find_inside(struct survey_file *f, const char *dir, const struct survey_names *names)
{
    struct survey inside;
    struct survey_names its = *names;
    its.dir = dir;
    int n = snprintf(f->path, sizeof f->path, "%s/%s.manifest", dir, names->appendfilename);
    if (n >= (int)sizeof f->path || !name_files(&inside, &its))
        return cannot(f, "%.64s...: the path is too long", dir);
    if (access(f->path, F_OK) == 0)
        return true;
    if (has_log_files(dir, names->appendfilename))
        return lacks_manifest(f, f->path);
    survey_take(&inside, &its);
    if (inside.log_kind == LAST_SAVE_DEFAULT_LOG && inside.rdb.there) {
        memcpy(f->path, is_default_log_newer(&inside) ? inside.log.path : inside.rdb.path, sizeof f->path);
        return true;
    }
    if (inside.log_loose)
        return lacks_manifest(f, inside.log.path);
    const struct survey_file *all[] = {&inside.log, &inside.log_old, &inside.rdb}, *one = NULL;
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        if (one && all[i]->there)
            return cannot(f, "%s has more than one file with data: specify %s or %s", dir, one->path, all[i]->path);
        else if (all[i]->there)
            one = all[i];
    if (!one)
        return cannot(f, "%s has neither an append-only file nor a snapshot %s: specify the file to load", dir, names->dbfilename);
    memcpy(f->path, one->path, sizeof f->path);
    return true;
}

enum loading_source
survey_named(struct survey_file *f, const char *path, const struct survey_names *names)
{
    struct load_file file;
    struct stat st;
    memset(f, 0, sizeof *f);
    if (stat(path, &st) == 0 && S_ISDIR(st.st_mode))
        find_inside(f, path, names);
    else if (snprintf(f->path, sizeof f->path, "%s", path) >= (int)sizeof f->path)
        cannot(f, "%.64s...: the path is too long", path);
    if (f->why[0] || !load_file_open(&file, f->path, f->why, sizeof f->why))
        return LOADING_NOTHING;
    f->there = true;
    f->file = kept_stat(AT_FDCWD, f->path);
    bool rdb = rdb_in_is_rdb(file.bytes, file.n);
    if (rdb && !ends_with(f->path, ".aof"))
        look_at_rdb(f, &file);
    f->bytes = file.n;
    if (!load_file_close(&file))
        return LOADING_NOTHING;
    if (ends_with(f->path, ".manifest")) {
        survey_log(f, NULL);
        return f->why[0] ? LOADING_NOTHING : LOADING_AOF;
    }
    return rdb && !ends_with(f->path, ".aof") ? LOADING_RDB : LOADING_AOF_OLD;
}

enum loading_source
survey_manifest(struct survey_file *f, const char *path)
{
    memset(f, 0, sizeof *f);
    snprintf(f->path, sizeof f->path, "%s", path);
    survey_log(f, NULL);
    if (!f->there)
        cannot(f, "%s is gone: its server has just deleted it", path);
    return f->why[0] ? LOADING_NOTHING : LOADING_AOF;
}

/* ---- the old form becomes the new one ------------------------------------------------------------------------------------------------ */

/* Writes the manifest aside and puts it in its place. */
static bool
write_manifest(const char *path, const char *base)
{
    struct aof_manifest m;
    struct buf text;
    char aside[LOADING_PATH_MAX + 8];
    aof_manifest_init(&m);
    buf_init(&text);
    snprintf(aside, sizeof aside, "%s.new", path);
    bool ok = aof_manifest_add(&m, base, 1, AOF_FILE_BASE);
    aof_manifest_format(&m, &text);
    int fd = ok && !buf_failed(&text) ? open(aside, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, FILE_MODE) : -1;
    ok = fd >= 0 && fd_write_all(fd, buf_head(&text), buf_pending(&text)) && fsync(fd) == 0;
    if (fd >= 0)
        close(fd);
    ok = ok && rename(aside, path) == 0;
    aof_manifest_destroy(&m);
    buf_destroy(&text);
    return ok;
}

/* Other files there, which no manifest names, would be written over. */
static bool
keep_loose(const char *dir)
{
    char kept[LOADING_PATH_MAX + 32];
    errno = EEXIST;
    if (!kept_new_name(AT_FDCWD, dir, KEPT_LOG, time(NULL), NULL, kept, sizeof kept) || rename(dir, kept) != 0)
        return false;
    log_warning("%s has append-only files without a manifest, which are NOT loaded: they are kept in %s; to load them, stop the server, run "
        "kvstash-cli check --fix on that directory, and start once with --restore-from that directory", dir, kept);
    return true;
}

bool
survey_upgrade(struct survey *s, const struct survey_names *names, char why[SURVEY_WHY_MAX])
{
    char dir[LOADING_PATH_MAX + 8], to[2 * LOADING_PATH_MAX];
    snprintf(dir, sizeof dir, "%s/%s", names->dir, names->appenddirname);
    snprintf(to, sizeof to, "%s/%s", dir, names->appendfilename);
    errno = 0;
    bool ok = (!s->log_loose && access(to, F_OK) != 0) || keep_loose(dir);
    ok = ok && (mkdir(dir, FILE_MODE_FOLDER) == 0 || errno == EEXIST);
    ok = ok && write_manifest(s->log.path, names->appendfilename) && fd_sync_directory(dir);
    ok = ok && rename(s->log_old.path, to) == 0 && fd_sync_directory(dir) && fd_sync_directory(names->dir);
    if (!ok)
        snprintf(why, SURVEY_WHY_MAX, "%s cannot become the base of an append-only file in %s: %s; check permissions and free disk space", s->log_old.path, dir,
            strerror(errno));
    s->log.there |= ok;
    return ok;
}
