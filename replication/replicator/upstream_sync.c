/* upstream_sync.c - a replica's side of a full sync: the snapshot goes into a file, and the
 * persister loads it.
 *
 * Process: replicator. Locks: none. Crash: the next replicator waits for a running load, and adopts
 * its data. Fails: ends the link with a reason (upstream_link.h).
 */
#include "replication/replicator/upstream_link.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>

#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "replication/replica/managed.h"
#include "replication/replicator/helper.h"
#include "replication/replicator/downstream.h"
#include "replication/replicator/token_store.h"
#include "runtime/config/config.h"
#include "runtime/server/loading.h"
#include "runtime/server/order.h"
#include "shm/tx/shm_gate.h"

void
upstream_sync_begin(struct upstream *l, const char *length)
{
    char why[UPSTREAM_FAULT];
    if (sync_file_begin(&l->file, l->r, length, why))
        l->line = LINE_COPY;
    else
        upstream_back_off(l, "%s", why);
}

/* By default the spool leaves room on the disk for the append-only file's new base. Without a disk
 * it takes no more memory than the snapshot. */
static void
open_spool(struct upstream *l)
{
    const int64_t limit = config_number(&l->r->engine, PARAM_REPLICA_FULL_SYNC_BUFFER_LIMIT);
    uint64_t free_bytes;
    int fd = helper_open_spool(l->r->helper, &free_bytes);
    const uint64_t usual = fd >= 0 ? free_bytes / 2 : atomic_load(&l->sh->copy_read);
    if (fd < 0)
        fd = memfd_create("kvstash-stream", MFD_CLOEXEC);
    if (fd >= 0)
        spool_open(&l->spool, fd, limit > 0 ? (uint64_t)limit : usual);
}

/* The persister checks the file before it gives up the old data. */
static void
load_copy(struct upstream *l)
{
    l->copy.token = l->check.token;
    if (votes_on(&l->r->engine)) { /* the sender may fail during the load */
        l->copy.whole = l->copy.offset >= l->check.whole &&
            (!l->copies || data_token_stays_whole(votes_shared(l->r->engine.control)));
        token_store_note_full_sync(l->r);
    }
    l->sh->copy = l->copy;
    downstream_forget_absent(l->r);
    static const unsigned options[] = {[LOST_NO_SNAPSHOT] = LOADING_RELOAD_NOSAVE,
        [LOST_SNAPSHOT_WANTED] = LOADING_RELOAD_ANYWAY,
        [LOST_SNAPSHOT_OF_TAIL] = LOADING_RELOAD_ANYWAY | LOADING_RELOAD_TAIL,
        [LOST_SNAPSHOT_REQUIRED] = 0};
    l->loads = order_ask(&l->r->engine, ORDER_RELOAD, LOADING_RELOAD_COPY | options[l->keeps]) != 0;
    if (!l->loads) {
        /* DEBUG RELOAD */
        upstream_fail(l, "cannot load the full sync while other data is loading");
        return;
    }
    open_spool(l);
    log_notice("full sync from %s:%u: received %lu bytes; loading them", l->link.to.host,
        l->link.to.port, (unsigned long)atomic_load(&l->sh->copy_read));
}

/* Adopts the offset, IDs and token of the loaded snapshot. After a crash in here, the next
 * replicator repeats all steps. */
static void
adopt_copy(struct upstream *l)
{
    const struct upstream_copy *copy = &l->sh->copy;
    l->sh->applied_db = l->r->engine.control->loading.stream.db;
    l->sh->applied = copy->offset;
    shm_stream_reset(&l->r->stream, copy->offset, 0);
    replica_set_ids(l->r->sh, &copy->ids);
    if (votes_needs_lease(&l->r->engine)) {
        const struct votes_store s = token_store_handle(l->r);
        data_token_set(&s, copy->token, copy->whole || data_token_is_restored(s.file, copy->token));
    }
    atomic_store(&l->sh->data, UPSTREAM_DATA_APPLIED);
    atomic_store(&l->sh->needs_full_sync, 0);
    downstream_close_all(l->r, "a full sync replaced this server's data");
}

bool
upstream_settle(struct upstream *l)
{
    const struct control_sh *c = l->r->engine.control;
    const struct order_sh *o = order_of(c, ORDER_RELOAD);
    if (!shm_gate_is_open(l->r->engine.region) ||
        (order_is_open(o) && (order_last(o).what & LOADING_RELOAD_COPY)))
        return false;
    bool awaited = l->loads, copied = atomic_load(&l->sh->data) == UPSTREAM_DATA_COPIED;
    l->loads = false;
    if (copied)
        adopt_copy(l);
    if (awaited && copied) {
        l->applier.has_full_sync = true;
        history_set(&l->r->sh->history, &l->history);
        if (!votes_needs_lease(&l->r->engine))
            token_store_drop_backup(l->r);
        upstream_stream_begin(l);
    } else if (awaited) {
        atomic_store(&l->sh->needs_full_sync, 0); /* another full sync would fail in the same way */
        upstream_back_off(l, "the full sync cannot be loaded: %s", c->loading.error);
    }
    return true;
}

static void
fail_write(struct upstream *l, int error)
{
    const uint64_t bytes = atomic_load(l->file.marked ? &l->sh->copy_read : &l->sh->copy_bytes);
    if (fd_is_disk_full(error))
        atomic_store(&l->r->engine.control->persist.replaced.wants_room, 1 + bytes);
    upstream_back_off(l, "the full sync file cannot be written: %s", strerror(error));
}

void
upstream_sync_take(struct upstream *l)
{
    switch (sync_file_take(&l->file, l->r, &l->link.in)) {
    case SYNC_FILE_MORE:
        break;
    case SYNC_FILE_WHOLE:
        load_copy(l);
        break;
    case SYNC_FILE_FAILS:
        fail_write(l, errno);
        break;
    }
}
