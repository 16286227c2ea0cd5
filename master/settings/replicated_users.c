/* replicated_users.c - see replicated_users.h. */
#include "master/settings/replicated_users.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log/log.h"
#include "runtime/acl/acl_list.h"
#include "runtime/acl/acl_start.h"

#define READ_BYTES 65536

static uint64_t filed_version; /* 0: no file was read */

/* Returns an errno, or 0. */
static int
replicated_users_load(const char *path, struct buf *list)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t got = 0;
    if (fd < 0)
        return errno;
    while (
        buf_reserve(list, READ_BYTES) && (got = read(fd, list->data + list->len, READ_BYTES)) > 0)
        list->len += (size_t)got;
    const int error = buf_failed(list) ? ENOMEM : got < 0 ? errno : 0;
    close(fd);
    return error;
}

/* False: no memory. */
static bool
replicated_users_put(struct user_text list)
{
    acl_start_clear();
    for (struct user_line line; user_list_next(&list, &line);) {
        struct acl_user *u = acl_list_make_user(&line);
        if (!u || !acl_start_put(u))
            return false;
    }
    return true;
}

bool
replicated_users_read(const struct settings *s, char error[SETTINGS_ERROR_MAX])
{
    char path[PATH_MAX];
    struct buf list = {0};
    if (!settings_number(s, PARAM_ACL_REPLICATE))
        return true;
    snprintf(path, sizeof path, "%s/" USER_LIST_FILE, settings_text(s, PARAM_DIR));
    const int failure = replicated_users_load(path, &list);
    const char *why = NULL;
    if (failure != 0)
        why = failure == ENOENT ? NULL : strerror(failure);
    else if (!user_list_check(user_text_of(&list), &filed_version) || filed_version == 0)
        why = "it is damaged";
    else if (!replicated_users_put(user_text_of(&list)))
        why = strerror(ENOMEM);
    else
        log_notice("acl-replicate: starting with the %u users of %s; requirepass, aclfile and "
                   "`user` lines change none of them",
            acl_start_count(), path);
    buf_destroy(&list);
    return !why ||
        settings_fail(error,
            "cannot read the users in %s: %s. Repair the file, or delete it: the server then has "
            "the configured users until its data or its primary bring others",
            path, why);
}

bool
replicated_users_are_from_file(void)
{
    return filed_version != 0;
}

void
replicated_users_begin(struct control_sh *c, const struct settings *s, bool is_restore, bool is_own)
{
    struct acl_sh *a = acl_shared(c);
    a->version = filed_version;
    if (settings_number(s, PARAM_ACL_REPLICATE) && !is_restore)
        a->loaded = is_own || filed_version == 0 ? ACL_LOADED_IF_NEWER : ACL_LOADED_IF_SAME;
}
