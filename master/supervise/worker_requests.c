/* worker_requests.c - see worker_requests.h. */
#include "master/supervise/worker_requests.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "master/supervise/lookup.h"
#include "master/settings/carried.h"
#include "master/settings/carried_users.h"
#include "master/settings/rewrite.h"
#include "master/settings/rewrite_password.h"
#include "master/settings/rewrite_users.h"
#include "master/settings/users.h"
#include "runtime/server/master_request.h"
#include "runtime/server/order.h"

#define FILE_MAX (1u << 30)

/* It refuses other kinds of files, because a pipe could block the master for ever. */
int
worker_requests_read_file(const char *path, struct buf *text)
{
    struct stat st;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return errno;
    int error = fstat(fd, &st) != 0 ? errno
        : S_ISDIR(st.st_mode)       ? EISDIR
        : !S_ISREG(st.st_mode)      ? EINVAL
                                    : 0;
    if (!error && st.st_size > FILE_MAX)
        error = EFBIG;
    if (!error && !buf_reserve(text, (size_t)st.st_size + 1))
        error = ENOMEM;
    while (!error && text->len < (size_t)st.st_size) {
        ssize_t n = read(fd, text->data + text->len, (size_t)st.st_size - text->len);
        if (n == 0)
            break;
        if (n < 0 && errno != EINTR)
            error = errno;
        text->len += n > 0 ? (size_t)n : 0;
    }
    close(fd);
    return error;
}

/* Removes the count of changes from the front of the users' lines. False: the file has later
 * changes already, so there is nothing to write. */
static bool
is_newest(struct buf *text)
{
    static uint64_t written; /* by this master */
    uint64_t changes;
    if (buf_pending(text) < sizeof changes)
        return true;
    memcpy(&changes, buf_head(text), sizeof changes);
    buf_consume(text, sizeof changes);
    if (changes < written)
        return false;
    written = changes;
    return true;
}

static int
rewrite_config(struct control_sh *control, const struct options *o, const struct settings *asked,
    struct buf *users, bool all)
{
    bool has_users = buf_pending(users) > 0;
    const bool may_leave_out = has_users &&
        config_value(&control->config.live, PARAM_ACL_REPLICATE);
    /* The next start would find such a user twice. */
    int error = may_leave_out && asked->has_outside_users
        ? EOPNOTSUPP
        : rewrite_file(o, asked, &control->config, users, all);
    if ((error == EOPNOTSUPP || error == EINVAL) && may_leave_out) {
        log_warning("CONFIG REWRITE leaves the replicated users out; back up kvstash.users");
        has_users = false;
        error = rewrite_file(o, asked, &control->config, &(struct buf){0}, all);
    }
    if (!error)
        carried_rewritten(o, control, has_users ? users : NULL);
    return error;
}

static int
save_users(const char *path, const struct settings *asked, const struct buf *text)
{
    int error = rewrite_users_are_readable(text) ? rewrite_replace(path, text) : EINVAL;
    if (!error)
        carried_users_note(text, users_all_channels(asked));
    return error;
}

static int
run_file_request(struct control_sh *control, unsigned slot, enum master_request_kind kind,
    const struct options *o, const struct settings *asked)
{
    struct buf text;
    char path[USERS_PATH_MAX];
    int error = 0;
    buf_init(&text);
    users_path(asked, path);
    if (!master_request_take_text(slot, &text))
        error = errno;
    else if (kind <= MASTER_REQUEST_REWRITE_ALL && settings_text(asked, PARAM_ACLFILE)[0])
        error = rewrite_config(
                    control, o, asked, &(struct buf){0}, kind == MASTER_REQUEST_REWRITE_ALL)
            ?: rewrite_password(asked, &text);
    else if (kind != MASTER_REQUEST_LOAD_USERS && !is_newest(&text))
        error = 0;
    else if (kind == MASTER_REQUEST_REWRITE || kind == MASTER_REQUEST_REWRITE_ALL)
        error = rewrite_config(control, o, asked, &text, kind == MASTER_REQUEST_REWRITE_ALL);
    else if (kind == MASTER_REQUEST_SAVE_USERS)
        error = save_users(path, asked, &text);
    else if ((error = worker_requests_read_file(path, &text)) == 0) {
        users_decode_file(path, &text);
        carried_users_note(&text, users_all_channels(asked));
        if (users_file_warning()[0])
            log_warning("%s", users_file_warning());
        error = master_request_put_text(slot, buf_head(&text), buf_pending(&text)) ? 0 : errno;
    }
    buf_destroy(&text);
    return error;
}

/* -1: the disk has no limit, or does not report it. */
static long long
free_bytes(const char *path, uint64_t more)
{
    struct statvfs disk;
    return statvfs(path, &disk) != 0 || disk.f_blocks == 0
        ? -1
        : (long long)(disk.f_bavail * disk.f_frsize + more);
}

/* The server never deletes a kept file, or an operator's copy such as *.aof.bak. */
static bool
has_log_suffix(const char *name)
{
    const char *suffix = strrchr(name, '.');
    return suffix && (strcmp(suffix, ".aof") == 0 || strcmp(suffix, ".rdb") == 0);
}

/* The size of the logs that a rewrite has replaced, which the server deletes when the disk gets
 * full. */
static uint64_t
replaced_bytes(const struct control_sh *control, const struct settings *asked, const char *log)
{
    const char *prefix = settings_text(asked, PARAM_APPENDFILENAME);
    const uint64_t current = atomic_load(&control->persist.aof_current_size);
    const bool deletes = config_requires_log(&control->config.live) &&
        !config_value(&control->config.live, PARAM_AOF_DISABLE_AUTO_GC);
    DIR *dir = deletes ? opendir(log) : NULL;
    uint64_t bytes = 0;
    struct stat st;
    if (!dir)
        return 0;
    for (const struct dirent *file; (file = readdir(dir));)
        if (strncmp(file->d_name, prefix, strlen(prefix)) == 0 && has_log_suffix(file->d_name) &&
            fstatat(dirfd(dir), file->d_name, &st, 0) == 0)
            bytes += (uint64_t)st.st_size;
    closedir(dir);
    return bytes > current ? bytes - current : 0;
}

/* The log's directory may be another mount. */
static int
answer_free_disk(const struct control_sh *control, unsigned slot, const struct settings *asked)
{
    struct stat folder, log_folder;
    const char *dir = settings_text(asked, PARAM_DIR);
    char text[48], log[2 * PARAM_TEXT_MAX];
    snprintf(log, sizeof log, "%s/%s", dir, settings_text(asked, PARAM_APPENDDIRNAME));
    if (stat(dir, &folder) != 0)
        return errno;
    const uint64_t replaced = replaced_bytes(control, asked, log);
    const int n = stat(log, &log_folder) == 0 && log_folder.st_dev != folder.st_dev
        ? snprintf(text, sizeof text, "%lld %lld", free_bytes(dir, 0), free_bytes(log, replaced))
        : snprintf(text, sizeof text, "%lld", free_bytes(dir, replaced));
    return master_request_put_text(slot, text, (size_t)n) ? 0 : errno;
}

static void
log_file_request(enum master_request_kind kind, int error, const char *path)
{
    static const char *const names[] = {[MASTER_REQUEST_REWRITE] = "CONFIG REWRITE",
        [MASTER_REQUEST_REWRITE_ALL] = "CONFIG REWRITE (all settings)",
        [MASTER_REQUEST_SAVE_USERS] = "ACL SAVE",
        [MASTER_REQUEST_LOAD_USERS] = "ACL LOAD"};
    if (error)
        log_warning("%s failed: %s: %s%s", names[kind], path, master_request_error_text(error),
            error == EBUSY
                ? "; the file is a mount point and cannot be replaced: mount its directory instead"
                : "");
    else
        log_notice("%s: the file was %s", names[kind],
            kind == MASTER_REQUEST_LOAD_USERS ? "read" : "written");
}

void
worker_requests_serve(
    struct control_sh *control, const struct options *o, const struct settings *asked)
{
    for (unsigned slot = 0; slot < control->workers; slot++) {
        struct order_sh *order = order_of_worker(control, slot);
        struct order_last last = order_last(order);
        enum master_request_kind kind = (enum master_request_kind)last.what;
        char path[USERS_PATH_MAX];
        if (!order_is_open(order))
            continue;
        if (kind == MASTER_REQUEST_FIND_HOST) {
            lookup_host(order, slot);
            continue;
        }
        if (kind == MASTER_REQUEST_FREE_DISK) {
            order_answer(order, last.number, (unsigned)answer_free_disk(control, slot, asked));
            continue;
        }
        int error = run_file_request(control, slot, kind, o, asked);
        carried_note(control);
        users_path(asked, path);
        log_file_request(
            kind, error, kind <= MASTER_REQUEST_REWRITE_ALL ? control->config_file : path);
        order_answer(order, last.number, (unsigned)error);
    }
}
