/* history_file.c - see history_file.h. */
#include "persist/history_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "replication/replica/votes.h"
#include "runtime/server/received.h"

#define NAME "kvstash.history"

static uint64_t
lineage_of(const struct shm_region *r)
{
    return crc64(0, r->header->lineage, sizeof r->header->lineage);
}

/* The list is empty if the file is missing, or is about other data. */
static struct history_list
read_file(const struct shm_region *r, const char *dir, uint64_t *next)
{
    char path[PATH_MAX], line[HISTORY_FILE_LINE] = "", *at;
    snprintf(path, sizeof path, "%s/" NAME, dir);
    const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    const ssize_t n = fd < 0 ? 0 : read(fd, line, sizeof line - 1);
    if (fd >= 0)
        close(fd);
    if (n <= 0 || line[n - 1] != '\n' || strtoull(line, &at, 16) != lineage_of(r))
        return (struct history_list){0};
    *next = strtoull(at, &at, 16);
    return history_read(at);
}

void
history_file_load(const struct shm_region *r, const char *dir)
{
    const struct control_sh *c = r->shared;
    const struct loading_stream *stream = &c->loading.stream;
    const bool is_snapshot = atomic_load(&c->loading.source) == LOADING_RDB;
    struct history_sh *sh = &replica_shared(c)->history;
    uint64_t next = 0;
    const struct history_list filed = read_file(r, dir, &next);
    struct history_list h = {0};
    if (filed.count > 0 && next == atomic_load(&c->loading.ticket) + 1)
        h = filed;
    else if (is_snapshot && stream->id[0] && stream->has_offset)
        history_add(&h, history_make_end(stream->id, stream->offset, true));
    else if (!is_snapshot && filed.count > 0)
        history_add(&h, history_make_end(filed.end[0].id, votes_shared(c)->loaded.offset, false));
    else
        return;
    history_set(sh, &h);
    sh->loaded = h.end[0];
    atomic_store(&sh->loaded_changes, control_changes(c) + 1);
}

int
history_file_write(const char *dir, const char *line)
{
    char path[PATH_MAX], aside[PATH_MAX];
    snprintf(path, sizeof path, "%s/" NAME, dir);
    snprintf(aside, sizeof aside, "%s/" NAME ".new", dir);
    const int fd = open(aside, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    const bool ok = fd >= 0 && fd_write_all(fd, line, strlen(line)) && fsync(fd) == 0 &&
        rename(aside, path) == 0 && fd_sync_directory(dir);
    const int error = ok ? 0 : errno;
    if (fd >= 0)
        close(fd);
    if (!ok) {
        unlink(aside);
        unlink(path);
    }
    return error;
}

void
history_file_log_failure(int error)
{
    log_notice("cannot write " NAME ": %s; after a restart, a full sync may keep a needless "
               "snapshot of the data that it replaces",
        strerror(error));
}

static void
put_line(const struct shm_region *r, const struct history_list *h, uint64_t next,
    char line[HISTORY_FILE_LINE])
{
    char text[HISTORY_TEXT];
    snprintf(line, HISTORY_FILE_LINE, "%" PRIx64 " %" PRIx64 "%s\n", lineage_of(r), next,
        history_write(h, text));
}

static bool
has_replicated(const struct replica_sh *replica)
{
    return replica_has_backlog(replica) || atomic_load(&replica->history.now) != 0;
}

bool
history_file_render(const struct shm_region *r, char line[HISTORY_FILE_LINE])
{
    const struct control_sh *c = r->shared;
    const struct replica_sh *replica = replica_shared(c);
    const bool has_log = config_requires_log(&c->config.live) ||
        atomic_load(&c->persist.aof_state) == PERSIST_AOF_ON;
    if (!has_log || !has_replicated(replica) || !replica_has_data(replica) ||
        history_loaded(&replica->history, control_changes(c)))
        return false;
    const struct history_end now = replica_end(replica);
    const struct history_list h = {.count = 1, .end = {history_make_end(now.id, 0, false)}};
    put_line(r, &h, 0, line);
    return true;
}

void
history_file_end(const struct shm_region *r, const char *dir, uint64_t next)
{
    const struct control_sh *c = r->shared;
    const struct replica_sh *replica = replica_shared(c);
    const struct history_end *loaded = history_loaded(&replica->history, control_changes(c));
    const bool is_needed = /* a node's history also serves replication/cluster/slot_saves.h */
        has_replicated(replica) || config_value(&c->config.live, PARAM_CLUSTER_ENABLED);
    if (next == 0 || !received_has_files(c) || !is_needed || !(loaded || replica_has_data(replica)))
        return;
    struct history_list h = history_get(&replica->history);
    if (replica_has_data(replica))
        history_add(&h, replica_end(replica));
    if (loaded) /* no other server may know the present ID */
        history_add(&h, *loaded);
    char line[HISTORY_FILE_LINE];
    put_line(r, &h, next, line);
    const int error = history_file_write(dir, line);
    if (error)
        history_file_log_failure(error);
}
