/* leader_sync.c - a full sync: the snapshot goes into a file, and the persister loads it.
 *
 * Process: replicator. Locks: none. Crash: the successor waits for a load that runs, and adopts its
 * data. Fails: ends the link with a reason (leader_link.h).
 */
#include "replication/replicator/leader_link.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>

#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "replication/replica/managed.h"
#include "replication/replicator/clerk.h"
#include "replication/replicator/follower.h"
#include "replication/replicator/hold.h"
#include "runtime/config/config.h"
#include "runtime/server/loading.h"
#include "runtime/server/order.h"
#include "shm/tx/shm_gate.h"

void
leader_sync_begin(struct leader *l, const char *length)
{
    char why[LEADER_FAULT];
    if (copy_file_begin(&l->file, l->r, length, why))
        l->line = LINE_COPY;
    else
        leader_refuse(l, "%s", why);
}

/* By default the spool leaves room on the disk for the append-only file's new base. Without a disk
 * it takes no more memory than the snapshot. */
static void
open_spool(struct leader *l)
{
    const int64_t limit = config_number(&l->r->engine, PARAM_REPLICA_FULL_SYNC_BUFFER_LIMIT);
    uint64_t free_bytes;
    int fd = clerk_open_spool(l->r->clerk, &free_bytes);
    const uint64_t usual = fd >= 0 ? free_bytes / 2 : atomic_load(&l->sh->copy_read);
    if (fd < 0)
        fd = memfd_create("kvstash-stream", MFD_CLOEXEC);
    if (fd >= 0)
        spool_open(&l->spool, fd, limit > 0 ? (uint64_t)limit : usual);
}

/* The persister checks the file before it gives up the old data. */
static void
load_copy(struct leader *l)
{
    l->copy.token = l->terms.token;
    if (votes_on(&l->r->engine)) { /* the sender may fail during the load */
        l->copy.whole = l->copy.offset >= l->terms.whole &&
            (!l->copies || data_token_stays_whole(votes_shared(l->r->engine.control)));
        hold_note_copy(l->r);
    }
    l->sh->copy = l->copy;
    follower_forget_absent(l->r);
    static const unsigned options[] = {[LOST_NOTHING] = LOADING_RELOAD_NOSAVE,
        [LOST_WANTED] = LOADING_RELOAD_ANYWAY,
        [LOST_REQUIRED] = 0};
    l->loads = order_ask(&l->r->engine, ORDER_RELOAD, LOADING_RELOAD_COPY | options[l->keeps]) != 0;
    if (!l->loads) {
        leader_fail(l, "cannot load the full sync while other data is loading"); /* DEBUG RELOAD */
        return;
    }
    open_spool(l);
    log_notice("full sync from %s:%u: received %lu bytes; loading them", l->link.to.host,
        l->link.to.port, (unsigned long)atomic_load(&l->sh->copy_read));
}

/* The data are those of the copy that was loaded. A death in between has all of it done again. */
static void
adopt_copy(struct leader *l)
{
    const struct leader_copy *copy = &l->sh->copy;
    l->sh->applied_db = l->r->engine.control->loading.stream.db;
    l->sh->applied = copy->offset;
    shm_stream_reset(&l->r->stream, copy->offset, 0);
    replica_set_ids(l->r->sh, &copy->ids);
    if (votes_needs_lease(&l->r->engine)) {
        const struct votes_store s = hold_store(l->r);
        data_token_set(&s, copy->token, copy->whole || data_token_is_restored(s.file, copy->token));
    }
    atomic_store(&l->sh->data, LEADER_DATA_APPLIED);
    atomic_store(&l->sh->begins_anew, 0);
    follower_close_all(l->r, "a full sync replaced this server's data");
}

bool
leader_settle(struct leader *l)
{
    const struct control_sh *c = l->r->engine.control;
    const struct order_sh *o = order_of(c, ORDER_RELOAD);
    if (!shm_gate_is_open(l->r->engine.region) ||
        (order_is_open(o) && (order_last(o).what & LOADING_RELOAD_COPY)))
        return false;
    bool awaited = l->loads, copied = atomic_load(&l->sh->data) == LEADER_DATA_COPIED;
    l->loads = false;
    if (copied)
        adopt_copy(l);
    if (awaited && copied) {
        history_set(&l->r->sh->history, &l->history);
        if (!votes_needs_lease(&l->r->engine))
            hold_leave_backup(l->r);
        leader_stream_begin(l);
    } else if (awaited) {
        atomic_store(&l->sh->begins_anew, 0); /* it would say the same again */
        leader_refuse(l, "the full sync cannot be loaded: %s", c->loading.error);
    }
    return true;
}

static void
fail_write(struct leader *l, int error)
{
    const uint64_t bytes = atomic_load(l->file.marked ? &l->sh->copy_read : &l->sh->copy_bytes);
    if (fd_is_disk_full(error))
        atomic_store(&l->r->engine.control->persist.replaced.wants_room, 1 + bytes);
    leader_refuse(l, "the full sync file cannot be written: %s", strerror(error));
}

void
leader_sync_take(struct leader *l)
{
    switch (copy_file_take(&l->file, l->r, &l->link.in)) {
    case COPY_FILE_MORE:
        break;
    case COPY_FILE_WHOLE:
        load_copy(l);
        break;
    case COPY_FILE_FAILS:
        fail_write(l, errno);
        break;
    }
}
