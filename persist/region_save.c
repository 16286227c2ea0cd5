/* region_save.c - see region_save.h.
 *
 * It uses the same walk as a server's snapshots. No other process runs, so it never pauses, writes
 * the file itself, and does the housekeeper's work: it frees what an earlier snapshot left, and
 * commits memory. The walk cannot read a damaged region; salvage.h does that, without a snapshot
 * point.
 */
#include "persist/region_save.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/base/file_mode.h"
#include "lib/base/log/log.h"
#include "persist/rdb_write.h"
#include "runtime/memory/cold_share.h"
#include "persist/salvage.h"
#include "search/store/search_files.h"
#include "shm/shm_cut_abort.h"
#include "shm/shm_damage.h"
#include "shm/alloc/shm_epoch.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_hollow.h"
#include "shm/log/shm_ring.h"
#include "shm/tx/shm_lock.h"

#define SLOT 0u                        /* any slot will do: all are free */
#define CHUNK_BYTES (1u << 20)         /* written at once */
#define CLEAN_BLOCKS 1000u             /* freed at once */
#define CUT_TRIES 1000u                /* each with more memory */
#define PROGRESS_EVERY_NS 5000000000LL /* between two progress lines in the log */

struct saver {
    struct shm_region *region;
    struct shm_tx tx;
    struct shm_cut cut;
    struct type_walk walk;
    struct rdb_write write;
    /* of a region at its limit: the free memory that it had returned to the system */
    struct shm_hollow hollow;
    struct buf out;
    int fd;
    bool is_damaged;
    uint64_t crc, bytes;
    int64_t logged_ns;
};

/* Takes the snapshot point. */
static bool
take_snapshot_point(struct saver *s)
{
    enum shm_cut_result got = SHM_CUT_BUSY;
    shm_cut_abort_any(s->region);
    for (unsigned i = 0; i < CUT_TRIES && got == SHM_CUT_BUSY; i++) {
        for (unsigned shard = 0; shard < s->region->nshards; shard++)
            while (shm_cut_clean_step(&s->tx, (uint16_t)shard, CLEAN_BLOCKS))
                ;
        got = shm_cut_begin(&s->tx, SHM_LOCK_PATIENT, &s->cut);
        if (got == SHM_CUT_BUSY && !shm_hollow_fill(s->region, &s->hollow))
            shm_region_commit(s->region, 1);
    }
    return got == SHM_CUT_DONE;
}

static void
put_header(struct saver *s)
{
    const struct shm_header_sh *h = s->region->header;
    char lineage[2 * sizeof h->lineage + 1];
    for (size_t i = 0; i < sizeof h->lineage; i++)
        snprintf(lineage + 2 * i, 3, "%02x", h->lineage[i]);
    rdb_write_version(&s->out, &s->cut, RDB_DIALECT_REDIS);
    rdb_out_aux(&s->out, "redis-ver", "7.0.15");
    rdb_out_aux_int(&s->out, "redis-bits", 64);
    rdb_out_aux_int(&s->out, "ctime", clock_wall_ms() / 1000);
    rdb_out_aux_int(&s->out, "aof-base", 0);
    rdb_out_aux(&s->out, "kvstash-lineage", lineage);
    rdb_out_aux_int(&s->out, "kvstash-ticket", (int64_t)s->cut.ticket - 1);
    struct buf indexes = {0};
    if (s->is_damaged) {
        if (!shm_ring_used_for(s->region, SHM_RING_FILE)) /* as in snapshot.c */
            rdb_out_aux_int(&s->out, "kvstash-unlogged", 1);
        salvage_indexes(s->region, &indexes);
    } else {
        search_files_write(s->region, &indexes); /* nobody else uses the region */
        cold_share_write_aux(s->region, &indexes);
    }
    buf_append(&s->out, indexes.data, indexes.len);
    s->out.failed |= buf_failed(&indexes);
    buf_destroy(&indexes);
}

static bool
write_chunk(struct saver *s)
{
    s->crc = crc64(s->crc, buf_head(&s->out), buf_pending(&s->out));
    s->bytes += buf_pending(&s->out);
    bool ok = !buf_failed(&s->out) && fd_write_all(s->fd, buf_head(&s->out), buf_pending(&s->out));
    buf_clear(&s->out, SIZE_MAX);
    return ok;
}

static void
log_progress(struct saver *s)
{
    int64_t now = clock_ns();
    if (now - s->logged_ns < PROGRESS_EVERY_NS)
        return;
    s->logged_ns = now;
    log_notice("saving the region's data: %lu keys, %lu MB", (unsigned long)s->walk.keys,
        (unsigned long)(s->bytes >> 20));
}

/* After some keys were rendered. False with errno. */
static bool
write_chunk_if_due(struct saver *s)
{
    if (rdb_write_failed(&s->write))
        errno = ENOMEM;
    if (rdb_write_failed(&s->write) || (buf_pending(&s->out) >= CHUNK_BYTES && !write_chunk(s)))
        return false;
    log_progress(s);
    return true;
}

static bool
on_salvaged(void *arg)
{
    struct saver *s = arg;
    s->walk.keys++;
    return write_chunk_if_due(s);
}

/* Writes every key. False with errno, which is 0 if the region's data cannot be read. */
static bool
write_keys(struct saver *s)
{
    const struct type_walk_sink sink = rdb_write_sink(&s->write);
    enum type_walk_result got;
    errno = 0;
    while ((got = type_walk_step(&s->walk, &sink, TYPE_WALK_BUDGET)) == TYPE_WALK_MORE) {
        rdb_write_settle(&s->write);
        if (!write_chunk_if_due(s))
            return false;
    }
    return got == TYPE_WALK_DONE;
}

static bool
write_snapshot(struct saver *s)
{
    put_header(s);
    rdb_write_begin(&s->write, &s->out, s->region, &s->cut, RDB_COMPRESS_FAST);
    type_walk_begin(&s->walk, &s->tx, &s->cut);
    bool ok = s->is_damaged ? salvage_keys(s->region, &s->write, on_salvaged, s) : write_keys(s);
    if (ok) {
        rdb_out_end(&s->out);
        ok = write_chunk(s);
        rdb_out_sum(&s->out, s->crc);
        ok = ok && fd_write_all(s->fd, buf_head(&s->out), buf_pending(&s->out)) &&
            fsync(s->fd) == 0;
    }
    int error = errno;
    rdb_write_end(&s->write);
    errno = error;
    return ok;
}

/* The file has a temporary name until it is complete. */
static bool
write_file(struct saver *s, int dir, const char *name, mode_t mode)
{
    char temp[64];
    snprintf(temp, sizeof temp, "temp-%d.rdb", (int)getpid());
    s->fd = file_mode_create(dir, temp, O_WRONLY | O_TRUNC | O_NOFOLLOW, mode);
    if (s->fd < 0)
        return false;
    bool ok = write_snapshot(s);
    int error = errno;
    close(s->fd);
    if (ok && renameat(dir, temp, dir, name) == 0 && fd_sync_names(dir))
        return true;
    error = ok ? errno : error;
    unlinkat(dir, temp, 0);
    errno = error;
    return false;
}

static uint64_t
counted_keys(const struct shm_region *r)
{
    uint64_t keys = 0;
    for (unsigned shard = 0; shard < r->nshards; shard++)
        for (unsigned tree = 0; tree < r->trees; tree++)
            keys += shm_region_dbroot(r, shard, tree)->tree.count;
    return keys;
}

bool
region_save(struct shm_region *r, int dir, const char *name, mode_t mode,
    struct region_saved *saved, char *why, size_t room)
{
    static struct saver s; /* too large for the stack */
    s = (struct saver){.region = r, .logged_ns = clock_ns()};
    buf_init(&s.out);
    if (!shm_tx_open(&s.tx, r, SLOT)) {
        snprintf(why, room, "out of process memory");
        return false;
    }
    shm_headroom_set_rank(SHM_RANK_SERVER);
    s.tx.urgent = true; /* a full region can be saved, too */
    /* The last server may have stopped while its gate was closed. */
    s.tx.gate = SHM_TX_INSIDE;
    shm_epoch_enter(r, SLOT);
    s.is_damaged = shm_damage_is_known(r);
    if (s.is_damaged)
        salvage_begin(r, &s.cut);
    bool made = s.is_damaged || take_snapshot_point(&s);
    bool ok = made && write_file(&s, dir, name, mode);
    *saved = (struct region_saved){.keys = s.walk.keys, .counted = counted_keys(r)};
    saved->is_whole = ok && s.is_damaged && saved->keys == saved->counted && salvage_is_faithful(r);
    if (!ok)
        snprintf(why, room, "%s",
            !made       ? "the region has no free memory for a snapshot"
                : errno ? strerror(errno)
                        : "the data are damaged");
    if (s.walk.check.result.faults > 0) /* the next try salvages */
        shm_damage_switch_off(r, s.walk.check.shard, SHM_DAMAGE_CHECK);
    shm_cut_abort_any(r);
    shm_epoch_leave(r, SLOT);
    shm_tx_close(&s.tx);
    buf_destroy(&s.out);
    return ok;
}
