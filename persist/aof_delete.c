/* aof_delete.c - see aof_delete.h. */
#include "persist/aof_delete.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "lib/format/aof_manifest.h"
#include "persist/aof_dir.h"
#include "persist/file_aside.h"
#include "persist/last_save.h"

static bool
is_part_of_log(const char *name, const char *prefix)
{
    const size_t n = strlen(prefix), temp = strlen(AOF_DIR_TEMP);
    if (strncmp(name, AOF_DIR_TEMP, temp) == 0 && strncmp(name + temp, prefix, n) == 0)
        return strcmp(name + temp + n, ".manifest") == 0; /* a crash has left it */
    return strncmp(name, prefix, n) == 0 &&
        fnmatch(".+([0-9]).@(base.rdb|base.aof|incr.aof|flushed|replaced)", name + n,
            FNM_EXTMATCH) == 0;
}

static int
delete_parts(DIR *log, const char *prefix)
{
    char manifest[AOF_NAME_MAX + 1];
    if (!aof_name_manifest(manifest, prefix))
        return 0;
    if ((unlinkat(dirfd(log), manifest, 0) != 0 && errno != ENOENT) || !fd_sync_names(dirfd(log)))
        return errno;
    for (const struct dirent *e; (e = readdir(log)) != NULL;)
        if (is_part_of_log(e->d_name, prefix) && unlinkat(dirfd(log), e->d_name, 0) != 0)
            return errno;
    file_aside_sweep(dirfd(log));
    return 0;
}

int
aof_delete(const char *dir, const char *append_dir, const char *prefix,
    const struct persist_manifest_sh *manifest)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", dir, append_dir);
    const bool is_other = aof_dir_has_other_manifest(AT_FDCWD, path, prefix, manifest);
    DIR *log = is_other ? NULL : opendir(path);
    const int error = log ? delete_parts(log, prefix) : is_other || errno == ENOENT ? 0 : errno;
    if (log)
        closedir(log);
    if (error) {
        log_warning("cannot delete the append-only file in %s, which is no longer needed: %s", path,
            strerror(error));
        return error;
    }
    rmdir(path); /* fails for a link, a mount point, or a directory with other files */
    const int data_dir = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (data_dir >= 0) {
        last_save_set_log(data_dir, LAST_SAVE_NO_LOG);
        close(data_dir);
    }
    return 0;
}
