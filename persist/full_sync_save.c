/* full_sync_save.c - see full_sync_save.h. */
#include "persist/full_sync_save.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/log/log.h"
#include "persist/feed.h"
#include "persist/snapshot.h"
#include "replication/replica/sync_handoff.h"
#include "runtime/server/process.h"
#include "shm/shm_proc.h"

#define COPY_NAME "kvstash-copy.rdb"

void
full_sync_save_open(struct persister *p)
{
    struct replica_copy_sh *c = &replica_shared(p->engine.control)->copy;
    if (faccessat(p->dir, COPY_NAME, F_OK, 0) == 0 && unlinkat(p->dir, COPY_NAME, 0) != 0)
        log_notice("cannot remove %s/" COPY_NAME ": %s", p->dir_path, strerror(errno));
    p->memory = -1;
    if (atomic_load(&c->ended) >> 1 != atomic_load(&c->asked))
        atomic_store(&c->cut, 0); /* the predecessor's snapshot point is useless */
}

static struct replica_copy_sh *
copy_state(const struct persister *p)
{
    return &replica_shared(p->engine.control)->copy;
}

/* Returns the snapshot's descriptor, and removes its name. */
static int
open_and_unlink_file(struct persister *p)
{
    int fd = p->memory;
    p->memory = -1;
    if (fd >= 0)
        return fd;
    fd = openat(p->dir, COPY_NAME, O_RDONLY | O_CLOEXEC);
    unlinkat(p->dir, COPY_NAME, 0);
    return fd;
}

static bool
send_to_replicator(struct persister *p)
{
    struct sync_handoff message = {.kind = SYNC_HANDOFF_SNAPSHOT,
        .number = atomic_load(&copy_state(p)->asked),
        .from = feed_place(p->feed)->offset};
    memcpy(message.id, feed_place(p->feed)->id, REPLICA_ID);
    int fd = open_and_unlink_file(p);
    bool ok = fd >= 0 && sync_handoff_send(p->heritage->passage.give, &message, fd);
    if (!ok)
        log_warning(
            "cannot pass the full sync snapshot to the replicator process: %s", strerror(errno));
    if (fd >= 0)
        close(fd);
    return ok;
}

/* If the directory refuses the file, the next attempt writes the snapshot into memory. */
static bool
moves_to_memory(struct persister *p, const struct snapshot_result *result)
{
    if (result->ok || result->error == 0 || p->memory >= 0)
        return false;
    p->memory = memfd_create("kvstash-copy", MFD_CLOEXEC);
    return p->memory >= 0;
}

/* The snapshot may belong to no replication stream, if the server has just changed its role. */
static void
on_snapshot_done(void *arg, const struct snapshot_result *result)
{
    struct persister *p = arg;
    struct replica_copy_sh *c = copy_state(p);
    p->copies = false;
    if (moves_to_memory(p, result))
        return;
    bool ok = result->ok && feed_place(p->feed)->id[0] && send_to_replicator(p);
    if (p->memory >= 0)
        close(open_and_unlink_file(p));
    atomic_store(&c->ended, atomic_load(&c->asked) << 1 | !ok);
    process_want(
        p->heritage, heritage_first(p->heritage, SHM_PROC_REPLICATOR), SHM_PROC_WANTED_LOOK);
}

static void
on_snapshot_point(void *arg, uint64_t ticket)
{
    struct persister *p = arg;
    (void)ticket;
    p->copies = true;
}

/* Publishes the offset from which the backlog must keep the stream for the waiting replicas. */
static void
publish_offset(struct persister *p)
{
    struct replica_copy_sh *c = copy_state(p);
    const struct loading_stream *place = feed_place(p->feed);
    if (!place || atomic_load(&c->cut) == atomic_load(&c->asked))
        return;
    atomic_store(&c->offset, place->offset);
    atomic_store(&c->cut, atomic_load(&c->asked));
}

void
full_sync_save_turn(struct persister *p)
{
    const struct replica_sh *r = replica_shared(p->engine.control);
    struct snapshot_order order = {.purpose = SNAPSHOT_COPY,
        .dir = p->memory >= 0 ? p->memory : p->dir,
        .name = p->memory >= 0 ? FILE_ASIDE_MEMORY : COPY_NAME,
        .slots = r->copy.some ? &r->copy.slots : NULL,
        .dialect = r->copy.dialect,
        .cut = on_snapshot_point,
        .done = on_snapshot_done,
        .arg = p};
    if (p->copies)
        publish_offset(p);
    else if (atomic_load(&r->copy.ended) >> 1 != atomic_load(&r->copy.asked) &&
        replica_has_backlog(r) && !snapshot_runs(p->snapshot))
        snapshot_begin(p->snapshot, &order);
}
