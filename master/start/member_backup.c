/* member_backup.c - see member_backup.h. */
#include "master/start/member_backup.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "lib/base/sibling_program.h"
#include "lib/base/supervise.h"
#include "lib/base/xassert.h"
#include "master/handover.h"
#include "persist/load_verify.h"

#define WORK_NAME "kvstash.converting" /* the temporary server's directory */
#define LOOK_US 20000
#define LOOKS_A_SECOND 50

__attribute__((format(printf, 2, 3))) static enum member_backup_result
refuse_backup(struct member_backup *b, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    vsnprintf(b->why, sizeof b->why, format, ap);
    va_end(ap);
    return MEMBER_BACKUP_REFUSED;
}

/* ---- the temporary server -------------------------------------------------------------------- */

static void
remove_work_dir(const char *work)
{
    DIR *dir = opendir(work);
    if (!dir)
        return;
    for (const struct dirent *file; (file = readdir(dir));)
        unlinkat(dirfd(dir), file->d_name, 0);
    closedir(dir);
    rmdir(work);
}

/* All other settings stay, so the temporary server reads the log as this server would. */
static void
make_temporary_settings(struct settings *s, const char *work)
{
    static const enum param_id zero[] = {PARAM_PORT, PARAM_TLS_PORT, PARAM_LEADER_PORT,
        PARAM_DAEMONIZE, PARAM_APPENDONLY, PARAM_REGION_KEEP, PARAM_TLS_REPLICATION,
        PARAM_OTEL_TRACES_EXPORTER, PARAM_ACL_REPLICATE};
    static const enum param_id empty[] = {PARAM_UNIXSOCKET, PARAM_PIDFILE, PARAM_REGION,
        PARAM_REPLICAOF, PARAM_QUORUM_MEMBERS, PARAM_GROUP, PARAM_PROMETHEUS_LISTEN};
    for (size_t i = 0; i < sizeof zero / sizeof zero[0]; i++)
        settings_set_number(s, zero[i], 0);
    for (size_t i = 0; i < sizeof empty / sizeof empty[0]; i++)
        settings_set_text(s, empty[i], "");
    settings_set_number(s, PARAM_WRITE_QUORUM, 1);
    settings_set_number(s, PARAM_WORKERS, 1);
    settings_set_text(s, PARAM_DIR, work);
    s->extra_port = 0;
}

static bool
has_saved(pid_t pid)
{
    int status = -1;
    for (unsigned looks = 0; waitpid(pid, &status, WNOHANG) == 0; looks++) {
        if (looks % LOOKS_A_SECOND == 0)
            supervise_extend("Turning the backup into a snapshot");
        usleep(LOOK_US);
    }
    return status == 0;
}

static enum member_backup_result
convert_to_snapshot(struct member_backup *b, struct settings *s)
{
    char work[PARAM_TEXT_MAX], saved[2 * PARAM_TEXT_MAX];
    const char *dir = settings_text(s, PARAM_DIR);
    if (snprintf(work, sizeof work, "%s/" WORK_NAME, dir) >= (int)sizeof work)
        return refuse_backup(b, "--restore-from: the path of the data directory is too long");
    snprintf(saved, sizeof saved, "%s/%s", work, settings_text(s, PARAM_DBFILENAME));
    mkdir(dir, 0700); /* on a new disk; the temporary server reports a failure */
    remove_work_dir(work);
    fflush(NULL);
    const pid_t pid = fork();
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        make_temporary_settings(s, work);
        return MEMBER_BACKUP_CONVERTS;
    }
    supervise_begin(settings_number(s, PARAM_SUPERVISED));
    const bool ok = pid > 0 && has_saved(pid) && rename(saved, b->staged) == 0;
    remove_work_dir(work);
    if (!ok)
        return refuse_backup(b,
            "--restore-from: a temporary server could not turn the backup into a snapshot in %s; "
            "the log has its reason. Nothing is changed",
            dir);
    fd_sync_directory(dir); /* if this fails, the next start may have to convert again */
    return MEMBER_BACKUP_READY;
}

/* ---- the argument and its file --------------------------------------------------------------- */

/* May the member replace this file? It also reuses the names in its log's folder. */
static bool
is_own_file(const char *path, const struct survey *own, const struct survey_names *names)
{
    char folder[LOADING_PATH_MAX], log_folder[2 * PARAM_TEXT_MAX];
    const char *slash = strrchr(path, '/');
    snprintf(folder, sizeof folder, "%.*s.", slash ? (int)(slash - path + 1) : 0, path);
    snprintf(log_folder, sizeof log_folder, "%s/%s", names->dir, names->appenddirname);
    return fd_is_same_file(path, own->rdb.path) || fd_is_same_file(path, own->log.path) ||
        fd_is_same_file(folder, log_folder);
}

/* Later starts prefer the second name to a corrected file, so a damaged one must not get it. */
static enum member_backup_result
stage_snapshot(struct member_backup *b, struct settings *s, const char *path)
{
    char why[SURVEY_WHY_MAX];
    if (!load_verify_files(LOADING_RDB, path, why, sizeof why))
        return refuse_backup(b, "--restore-from: %s. Nothing is changed", why);
    const bool is_linked = linkat(AT_FDCWD, path, AT_FDCWD, b->staged, AT_SYMLINK_FOLLOW) == 0;
    return is_linked ? MEMBER_BACKUP_READY : convert_to_snapshot(b, s);
}

static bool
has_skip_setting(const struct settings *s)
{
    return settings_number(s, PARAM_RDB_SKIP_UNKNOWN) ||
        settings_text(s, PARAM_RDB_SKIP_MODULES)[0];
}

/* Gathers the facts for backup_rule.h that come from files. */
static void
gather_file_facts(struct backup_start *f, struct survey_file *named, const struct member_backup *b,
    const struct settings *s, const char *path)
{
    static struct survey own;
    const struct survey_names names = {.dir = settings_text(s, PARAM_DIR),
        .dbfilename = settings_text(s, PARAM_DBFILENAME),
        .appenddirname = settings_text(s, PARAM_APPENDDIRNAME),
        .appendfilename = settings_text(s, PARAM_APPENDFILENAME)};
    f->was_staged = access(b->staged, F_OK) == 0;
    if (!f->was_staged && !f->has_until && access(path, F_OK) != 0 && errno == ENOENT) {
        f->kind = BACKUP_ABSENT;
        return;
    }
    survey_take(&own, &names);
    f->kind = restored_kind(survey_named(named, path, &names));
    /* A failed download leaves an empty file, which would pass for a log without commands. */
    if (f->kind == BACKUP_LOG && named->bytes == 0 && !f->has_until) {
        f->kind = f->was_staged ? BACKUP_UNREADABLE : BACKUP_ABSENT;
        snprintf(named->why, sizeof named->why, "%.200s is empty: fetch the backup again", path);
    }
    f->may_be_own = restored_may_be_own(named, names.dir);
    f->has_files = own.rdb.there || own.log.there;
    f->is_own_file = f->kind != BACKUP_UNREADABLE && is_own_file(named->path, &own, &names);
    f->may_skip = f->kind == BACKUP_SNAPSHOT && !named->ours && has_skip_setting(s);
    f->has_tool = access(b->tool, X_OK) == 0;
}

static enum member_backup_result
stage_backup(struct member_backup *b, struct settings *s, enum backup_staging staging,
    const struct survey_file *named)
{
    const bool stays = staging == BACKUP_IN_PLACE || staging == BACKUP_TO_FILTER;
    snprintf(b->path, sizeof b->path, "%s", staging == BACKUP_IN_PLACE ? named->path : b->staged);
    snprintf(b->found_at, sizeof b->found_at, "%s", stays ? named->path : b->staged);
    b->found = named->file;
    if (staging == BACKUP_IN_PLACE || staging == BACKUP_STAGED)
        return MEMBER_BACKUP_READY;
    return staging == BACKUP_TO_LINK ? stage_snapshot(b, s, named->path)
                                     : convert_to_snapshot(b, s);
}

static enum member_backup_result
decide_backup(
    struct member_backup *b, struct settings *s, const struct options *o, uint64_t argument)
{
    static struct survey_file named;
    const char *dir = settings_text(s, PARAM_DIR);
    struct backup_start start = {.argument = argument,
        .has_until = o->restore_until != NULL,
        .note = restored_read(dir),
        .is_member = true,
        .is_upgrade = handover_is_resumed()};
    /* Clients wait during an upgrade, so it reads no file. A restore that is running continues. */
    if (!start.is_upgrade)
        gather_file_facts(&start, &named, b, s, o->restore_from);
    const struct backup_decision d = restored_decide(&start, &named);
    if (d.verdict == BACKUP_NO_NOTE) {
        restored_explain(b->why, sizeof b->why, dir, o->restore_from, start.note.error);
        return MEMBER_BACKUP_REFUSED;
    }
    if (d.verdict == BACKUP_NO_FILE)
        return refuse_backup(b, "--restore-from: %s", named.why);
    if (d.verdict == BACKUP_NO_TOOL)
        return refuse_backup(b,
            "--restore-from on a member of a group needs %s: install it, or start without that "
            "option. Nothing is changed",
            b->tool);
    xassert(d.verdict == BACKUP_ASK_GROUP);
    b->order = d.order;
    b->is_awaited = d.is_awaited;
    return stage_backup(b, s, d.staging, &named);
}

enum member_backup_result
member_backup_prepare(struct member_backup *b, struct settings *settings, const struct options *o)
{
    static struct restore_until until;
    const char *dir = settings_text(settings, PARAM_DIR);
    *b = (struct member_backup){0};
    if (!o->restore_from || !settings_text(settings, PARAM_QUORUM_MEMBERS)[0])
        return MEMBER_BACKUP_READY;
    if (o->restore_until && !restore_until_read(&until, o->restore_until))
        return refuse_backup(b, "%s. Nothing is changed", until.why);
    const uint64_t argument = o->restore_until ? restored_checksum_until(o->restore_from, &until)
                                               : restored_checksum_argument(o->restore_from);
    sibling_program_path(handover_program(), "kvstash-cli", b->tool, sizeof b->tool);
    snprintf(b->staged, sizeof b->staged, "%s/" MEMBER_BACKUP_PREFIX "%016" PRIx64, dir, argument);
    return decide_backup(b, settings, o, argument);
}
