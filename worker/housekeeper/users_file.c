/* users_file.c - writes and renames kvstash.users (see users_file.h). */
#include "worker/housekeeper/users_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "runtime/acl/acl_list.h"

#define AGAIN_MS 5000
#define FORMER_FILE USER_LIST_FILE ".old"
#define EARLIER_FILE USER_LIST_FILE ".older"

/* Returns an errno, or 0. */
static int
users_file_replace(const char *dir, const char *name, const struct buf *list)
{
    char path[PATH_MAX], aside[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    snprintf(aside, sizeof aside, "%s/" USER_LIST_FILE ".new", dir);
    const int fd = open(aside, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return errno;
    const bool ok = fd_write_all(fd, list->data, list->len) && fsync(fd) == 0 &&
        rename(aside, path) == 0 && fd_sync_directory(dir);
    const int error = ok ? 0 : errno;
    close(fd);
    if (!ok)
        unlink(aside);
    return error;
}

static void *
users_file_write(void *file)
{
    struct users_file *f = file;
    struct acl_sh *a = acl_shared(f->engine->control);
    if (f->former.len > 0 && users_file_replace(f->dir, FORMER_FILE, &f->former) == 0)
        buf_destroy(&f->former);
    f->error = users_file_replace(f->dir, USER_LIST_FILE, &f->list);
    atomic_store(&a->file_errno, f->error);
    atomic_store(&a->filed, f->changes);
    return NULL;
}

static void
users_file_note_result(struct users_file *f)
{
    if (f->error != 0 && f->failed_ms == 0)
        log_warning("cannot write %s/" USER_LIST_FILE ": %s; check permissions and free disk "
                    "space. Until then a start may begin with outdated users",
            f->dir, strerror(f->error));
    f->failed_ms = f->error != 0 ? clock_ms() : 0;
    f->has_thread = false;
    if (f->error == 0 && f->former.len > 0)
        log_warning("cannot write the former users to %s/" FORMER_FILE ": check permissions and "
                    "free disk space; the next change of users tries again",
            f->dir);
}

/* Makes `list` the one last seen, and takes ownership of its bytes. */
static void
users_file_adopt_list(struct users_file *f, const struct buf *list, bool replaces)
{
    struct buf difference = {0};
    if (replaces && f->list.len > 0)
        user_list_subtract(user_text_of(&f->list), user_text_of(list), &difference);
    if (difference.len > 0 || buf_failed(&difference)) {
        log_warning("acl-replicate: another list has replaced this server's users; keeping the "
                    "former ones as %s/" FORMER_FILE,
            f->dir);
        buf_destroy(&f->former);
        f->former = f->list;
    } else {
        buf_destroy(&f->list);
    }
    f->list = *list;
    buf_destroy(&difference);
}

static void
users_file_begin(struct users_file *f, struct engine *e)
{
    struct acl_sh *a = acl_shared(e->control);
    struct acl_lines users;
    const bool is_due = atomic_load(&a->filed) != acl_store_changes(e) ||
        (f->failed_ms != 0 && clock_ms() - f->failed_ms > AGAIN_MS);
    if ((!is_due && f->list.len > 0) || !acl_store_list(e, &users))
        return;
    const uint64_t replaced = *(const volatile uint64_t *)&a->replaced;
    struct buf list = {0};
    const bool is_list = acl_list_write(&users, users.version, &list);
    config_read_text(e, PARAM_DIR, f->dir);
    if (is_list)
        users_file_adopt_list(f, &list, replaced > f->changes && replaced <= users.changes);
    else
        buf_destroy(&list);
    f->engine = e;
    f->changes = users.changes;
    if (users.version == 0) {
        atomic_store(&a->filed, users.changes); /* no list exists yet */
    } else if (is_due && is_list) {
        f->has_thread = pthread_create(&f->thread, NULL, users_file_write, f) == 0;
        if (!f->has_thread) {
            users_file_write(f);
            users_file_note_result(f);
        }
    }
    acl_lines_close(&users);
}

static void
users_file_retire(struct users_file *f, struct engine *e)
{
    char path[PATH_MAX], old[PATH_MAX], older[PATH_MAX];
    config_read_text(e, PARAM_DIR, f->dir);
    snprintf(path, sizeof path, "%s/" USER_LIST_FILE, f->dir);
    snprintf(old, sizeof old, "%s/" FORMER_FILE, f->dir);
    snprintf(older, sizeof older, "%s/" EARLIER_FILE, f->dir);
    buf_destroy(&f->list);
    buf_destroy(&f->former);
    atomic_store(&acl_shared(e->control)->filed, 0); /* the setting may be on again next turn */
    if (access(path, F_OK) != 0)
        return;
    if (rename(old, older) == 0) /* after a lock-out, only it has this server's users */
        log_notice("acl-replicate is off: renamed the users before the last list to %s", older);
    if (rename(path, old) == 0)
        log_notice("acl-replicate is off: renamed the replicated users to %s", old);
    else
        log_warning("acl-replicate is off, but %s cannot be renamed: %s; delete it, or its users "
                    "come back when you turn the setting on",
            path, strerror(errno));
}

static void
users_file_join(struct users_file *f, bool waits)
{
    if (f->has_thread && (waits ? pthread_join : pthread_tryjoin_np)(f->thread, NULL) == 0)
        users_file_note_result(f);
}

void
users_file_turn(struct users_file *f, struct engine *e)
{
    const bool is_on = acl_list_is_on(e);
    users_file_join(f, false);
    if (f->has_thread)
        return;
    if (is_on)
        users_file_begin(f, e);
    else if (!f->is_retired)
        users_file_retire(f, e);
    f->is_retired = !is_on;
}

void
users_file_close(struct users_file *f, struct engine *e)
{
    users_file_join(f, true);
    users_file_turn(f, e);
    users_file_join(f, true);
    buf_destroy(&f->list);
    buf_destroy(&f->former);
}
