/* sync_file.c - see sync_file.h. */
#include "replication/replicator/sync_file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/decimal.h"
#include "lib/base/fd.h"
#include "replication/replicator/helper.h"
#include "runtime/config/config.h"

#define MARK SYNC_FILE_MARK

bool
sync_file_begin(
    struct sync_file *c, struct replicator *r, const char *length, char why[UPSTREAM_FAULT])
{
    char dir[PARAM_TEXT_MAX];
    int64_t n = 0;
    c->marked = strncmp(length, "EOF:", 4) == 0 && strlen(length) == 4 + MARK;
    if (!c->marked && (!decimal_read(length, strlen(length), &n) || n < 0)) {
        snprintf(why, UPSTREAM_FAULT, "invalid full sync size '%.60s'", length);
        return false;
    }
    memcpy(c->mark, length + 4 * c->marked, c->marked ? MARK : 0);
    c->fd = helper_open_sync_file(r->helper);
    if (c->fd < 0) {
        int error = errno;
        config_read_text(&r->engine, PARAM_DIR, dir);
        snprintf(why, UPSTREAM_FAULT, "cannot create the full sync file in %.300s: %s", dir,
            strerror(error));
        return false;
    }
    c->left = (uint64_t)n;
    c->error = 0;
    atomic_store(&r->sh->upstream.copy_bytes, (uint64_t)n);
    atomic_store(&r->sh->upstream.copy_read, 0);
    return true;
}

/* Backup snapshots are deleted only if the new snapshot then fits (kept_replaced.h). So if the
 * disk is full and the size unknown, this function counts the remaining bytes. False: see errno. */
static bool
write_or_count(struct sync_file *c, struct replicator *r, const char *bytes, size_t n)
{
    if (c->error != 0 || fd_write_all(c->fd, bytes, n))
        return true;
    if (!c->marked || !fd_is_disk_full(errno) ||
        atomic_load(&r->engine.control->persist.replaced.files) == 0)
        return false;
    c->error = errno;
    close(helper_open_sync_file(r->helper)); /* which empties it */
    return true;
}

/* If an end mark was announced, the last bytes stay in `in`, because they may be a part of it. */
enum sync_file_got
sync_file_take(struct sync_file *c, struct replicator *r, struct buf *in)
{
    size_t n = buf_pending(in), held = c->marked ? MARK : 0;
    if (n < held)
        return SYNC_FILE_MORE;
    n -= held;
    if (!c->marked && n > c->left)
        n = (size_t)c->left;
    bool ends = c->marked ? memcmp(buf_head(in) + n, c->mark, MARK) == 0 : n == c->left;
    if (n > 0 && !write_or_count(c, r, buf_head(in), n))
        return SYNC_FILE_FAILS;
    atomic_fetch_add(&r->sh->upstream.copy_read, n);
    buf_consume(in, ends ? n + held : n);
    c->left -= c->marked ? 0 : n;
    if (!ends)
        return SYNC_FILE_MORE;
    close(c->fd);
    c->fd = -1;
    errno = c->error;
    return c->error != 0 ? SYNC_FILE_FAILS : SYNC_FILE_WHOLE;
}

void
sync_file_drop(struct sync_file *c, struct replicator *r)
{
    if (c->fd < 0)
        return;
    close(c->fd);
    close(helper_open_sync_file(r->helper)); /* which empties it */
    c->fd = -1;
}
