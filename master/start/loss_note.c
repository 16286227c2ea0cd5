/* loss_note.c - see loss_note.h. */
#include "master/start/loss_note.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/file_mode.h"
#include "lib/base/log/log.h"
#include "replication/replica/remedy.h"
#include "replication/replica/replica.h"
#include "runtime/server/data_loss.h"

#define NOTE_NAME "kvstash.salvaged"
#define LOOK_MS 1000

/* The master's only note. */
static struct {
    bool is_open, restores;
    char path[PATH_MAX], file[PATH_MAX];
    int64_t looked_ms;
} note;

void
loss_note_write(const char *dir, const char *name, const struct region_saved *saved)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/" NOTE_NAME, dir);
    const int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, FILE_MODE);
    const unsigned long keys = saved->keys, counted = saved->counted;
    if (fd < 0 || dprintf(fd, "%lu %lu %s\n", keys, counted, name) < 0 || fsync(fd) != 0 ||
        !fd_sync_directory(dir))
        log_warning("cannot write %s: %s; INFO will not name %s", path, strerror(errno), name);
    if (fd >= 0)
        close(fd);
}

/* Also fills in note.file. False: there is no valid note. */
static bool
read_note(const char *dir, struct region_saved *saved)
{
    char line[NAME_MAX + 64] = "", *at;
    const int fd = open(note.path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return false;
    const ssize_t n = read(fd, line, sizeof line - 1);
    close(fd);
    if (n < 1 || line[n - 1] != '\n')
        return false;
    line[n - 1] = '\0';
    saved->keys = strtoull(line, &at, 10);
    saved->counted = strtoull(at, &at, 10);
    return at[0] == ' ' && at[1] && snprintf(note.file, PATH_MAX, "%s/%s", dir, at + 1) < PATH_MAX;
}

static bool
is_file_gone(void)
{
    return access(note.file, F_OK) != 0 && errno == ENOENT;
}

void
loss_note_open(const char *dir, bool restores)
{
    struct region_saved saved = {0};
    char text[PATH_MAX + 320];
    snprintf(note.path, sizeof note.path, "%s/" NOTE_NAME, dir);
    note.is_open = read_note(dir, &saved);
    note.restores = restores;
    if (!note.is_open || restores || is_file_gone())
        return;
    snprintf(text, sizeof text,
        "after damage in memory this server went back to its files, and lacks the writes that "
        "they did not have. %lu of the %lu keys that were in memory are in %s. Restore that file "
        "or take keys from it; this notice ends when you move or delete it",
        (unsigned long)saved.keys, (unsigned long)saved.counted, note.file);
    log_warning("%s", text);
    data_loss_announce(text);
}

void
loss_note_turn(const struct control_sh *c)
{
    if (!note.is_open || loading_is_partial(&c->loading))
        return;
    const bool asks_disk = clock_ms() - note.looked_ms >= LOOK_MS;
    if (asks_disk)
        note.looked_ms = clock_ms();
    const bool follows = atomic_load(&replica_shared(c)->upstream.state) == UPSTREAM_CONNECTED;
    const bool is_restored = note.restores &&
        (!config_requires_log(&c->config.live) || remedy_has_log(c));
    if (!is_restored && !follows && !(asks_disk && is_file_gone()))
        return;
    unlink(note.path);
    note.is_open = false;
    data_loss_withdraw();
}
