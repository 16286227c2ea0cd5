/* shm_region.c - creating, opening and growing the file that all processes map.
 *
 * The idea: one sparse file at one address; the geometry is computed once at creation, stands in the header, and is
 * checked by everybody who opens the file. Memory is committed extent by extent, before anybody may touch it.
 *
 * Not its job: who may attach when (master), what lies in the extents (shm_span, shm_tx).
 * Process: master creates; housekeeper commits; all map. Locks: none.
 * Crash: a death in create leaves a file in state CREATING, which nobody attaches; in commit, an extent that has memory
 * but whose spans are still UNCOMMITTED: committed again by the next.
 * Fails: returned with a message.
 */
#include "shm/shm_region.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "lib/base/test_record.h"
#include "shm/alloc/shm_back.h"
#include "shm/shm_crash.h"
#include "shm/alloc/shm_hollow.h"
#include "shm/alloc/shm_span.h"
#include "shm/shm_page.h"
#include "shm/shm_upgrade.h"

#ifndef MADV_COLLAPSE
#define MADV_COLLAPSE 25
#endif

#define META_BYTES_PER_EXTENT (SHM_SPANS_PER_EXTENT * sizeof(struct shm_span_meta_sh))
#define WORD_BYTES_PER_EXTENT (SHM_SPANS_PER_EXTENT * sizeof(uint64_t) + sizeof(uint32_t)) /* span words and the hint */
#define ALL_BYTES_PER_EXTENT (SHM_EXTENT_BYTES + META_BYTES_PER_EXTENT + WORD_BYTES_PER_EXTENT)
#define LEAST_EXTENTS 4u
_Static_assert(SHM_SPANS_PER_EXTENT * sizeof(struct shm_span_meta_sh) % 4096 == 0, "metas commit by pages");

__attribute__((format(printf, 2, 3))) static bool
fail(struct shm_error *e, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    vsnprintf(e->text, sizeof e->text, format, ap);
    va_end(ap);
    return false;
}

static bool
is_unnamed(const char *path)
{
    return strncmp(path, SHM_UNNAMED, sizeof SHM_UNNAMED - 1) == 0;
}

bool
shm_region_is_unnamed(const struct shm_region *r)
{
    return is_unnamed(r->path);
}

bool
shm_region_was_removed(const struct shm_region *r)
{
    struct stat st;
    return !is_unnamed(r->path) && fstat(r->fd, &st) == 0 && st.st_nlink == 0;
}

const char *
shm_region_fate(const struct shm_region *r)
{
    static char text[sizeof r->path + 64];
    if (is_unnamed(r->path))
        return "data not saved to disk are lost, because the region has no file";
    snprintf(text, sizeof text, "the region %s stays, and the next start uses its data", r->path);
    return text;
}

static uint64_t
align_up(uint64_t v, uint64_t to)
{
    return (v + to - 1) / to * to;
}

/* ---- geometry ------------------------------------------------------------------------------------- */

static uint64_t
place(uint64_t *end, uint64_t bytes, uint64_t alignment)
{
    uint64_t off = align_up(*end, alignment);
    *end = off + bytes;
    return off;
}

/* What the file's length has beyond the memory that it may take: addresses for the log's rings. */
static uint64_t
ring_room(const struct shm_header_sh *h)
{
    return h->slots * sizeof(struct shm_ring_sh) + SHM_EXTENT_BYTES;
}

/* Extents that so much memory has room for, behind the front. */
static uint64_t
extents_within(const struct shm_header_sh *h, uint64_t bytes)
{
    uint64_t n = bytes > h->off_extent_hints ? (bytes - h->off_extent_hints) / ALL_BYTES_PER_EXTENT : 0;
    return n < h->extents ? n : h->extents;
}

uint64_t
shm_region_extents(const struct shm_region *r, uint64_t bytes)
{
    return extents_within(r->header, bytes);
}

uint64_t
shm_region_bytes(const struct shm_region *r, uint64_t extents)
{
    return r->header->off_extent_hints + extents * ALL_BYTES_PER_EXTENT;
}

uint64_t
shm_region_room(const struct shm_region *r)
{
    return shm_region_bytes(r, atomic_load(&r->header->allowed_extents));
}

/* Lays the parts out behind the header. `common`: there is a common shard. False if not even one extent fits. */
static bool
lay_out(struct shm_header_sh *h, uint64_t bytes, uint64_t shared_bytes, bool common)
{
    uint64_t end = sizeof *h;
    uint64_t room = bytes / SHM_EXTENT_BYTES; /* upper bound of extents */
    h->shared_bytes = shared_bytes;
    h->off_shards = place(&end, (h->shards + common) * sizeof(struct shm_shard_sh), 4096);
    h->off_dbroots = place(&end, (common ? shm_trees(h->shards, h->databases) + SHM_COMMON_TREES : (uint64_t)h->shards * h->databases) * sizeof(struct shm_dbroot_sh), 64);
    h->off_locks = place(&end, (h->shards + SHM_REGISTRIES) * sizeof(struct shm_lock_sh), 128);
    h->off_keyslots = place(&end, SHM_KEYSLOTS * sizeof(uint32_t), 64);
    h->off_slots = place(&end, h->slots * sizeof(struct shm_slot_sh), 4096);
    h->off_journals = place(&end, (uint64_t)h->slots * SHM_JOURNAL_BYTES, 4096);
    h->off_mailboxes = place(&end, h->slots * sizeof(struct shm_mailbox_sh), 4096);
    h->off_shared = place(&end, shared_bytes, 4096);
    h->off_extent_hints = place(&end, room * sizeof(uint32_t), 4096);
    h->off_span_words = place(&end, room * SHM_SPANS_PER_EXTENT * sizeof(uint64_t), 4096);
    /* from here on committed only when used */
    h->off_rings = place(&end, h->slots * sizeof(struct shm_ring_sh), 4096);
    h->off_span_metas = place(&end, room * META_BYTES_PER_EXTENT, 4096);
    h->off_extents = place(&end, 0, SHM_EXTENT_BYTES);
    if (h->off_extents + SHM_EXTENT_BYTES > bytes)
        return false;
    h->extents = (bytes - h->off_extents) / SHM_EXTENT_BYTES;
    h->spans = h->extents * SHM_SPANS_PER_EXTENT;
    return true;
}

/* Lays all parts out, from the numbers of shards, databases and slots and the sizes. A region that an older version made keeps its parts
 * where they are, but for those that have grown, which stand behind what was its end (shm_upgrade.h). */
static bool
geometry(struct shm_header_sh *h, uint64_t shared_bytes)
{
    if (h->core_version < SHM_CORE_COMMON)
        return lay_out(h, h->bytes, shared_bytes, false);
    if (h->made_bytes == 0)
        return lay_out(h, h->bytes, shared_bytes, true);
    return lay_out(h, h->made_bytes, h->made_shared_bytes, false) && shm_upgrade_place(h, shared_bytes) <= h->bytes;
}

uint64_t
shm_region_geometry_crc(const struct shm_header_sh *h)
{
    const char *from = (const char *)&h->shards;
    return crc64(0, from, (size_t)((const char *)&h->hash_seed - from));
}

void
shm_region_bind(struct shm_region *r)
{
    struct shm_header_sh *h = r->header = (struct shm_header_sh *)(void *)r->base;
    r->shards = (struct shm_shard_sh *)(void *)(r->base + h->off_shards);
    r->dbroots = (struct shm_dbroot_sh *)(void *)(r->base + h->off_dbroots);
    r->locks = (struct shm_lock_sh *)(void *)(r->base + h->off_locks);
    r->keyslots = (uint32_t *)(void *)(r->base + h->off_keyslots);
    r->slots = (struct shm_slot_sh *)(void *)(r->base + h->off_slots);
    r->journals = r->base + h->off_journals;
    r->rings = (struct shm_ring_sh *)(void *)(r->base + h->off_rings);
    r->mailboxes = (struct shm_mailbox_sh *)(void *)(r->base + h->off_mailboxes);
    r->shared = r->base + shm_page_place(h).off;
    r->extent_hints = (_Atomic uint32_t *)(void *)(r->base + h->off_extent_hints);
    r->span_words = (_Atomic uint64_t *)(void *)(r->base + h->off_span_words);
    r->span_metas = (struct shm_span_meta_sh *)(void *)(r->base + h->off_span_metas);
    r->nshards = h->shards;
    r->shard_bits = h->shard_bits;
    r->databases = h->databases;
    r->trees = h->core_version < SHM_CORE_COMMON ? h->databases : h->databases + 1; /* older ones have no functions */
    r->nslots = h->slots;
    r->hash_seed = h->hash_seed;
    r->run = (uint64_t)clock_ns();
    r->cluster = h->magic == SHM_MAGIC_CLUSTER;
}

/* ---- mapping --------------------------------------------------------------------------------------- */

bool
shm_region_map(struct shm_region *r, struct shm_error *e)
{
    void *at = (void *)SHM_BASE_ADDRESS;
    void *p = mmap(at, r->bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED_NOREPLACE | MAP_NORESERVE, r->fd, 0);
    if (p == MAP_FAILED || p != at)
        return fail(e, "cannot map %zu bytes of %s at %p: %s%s", r->bytes, r->path, at, strerror(errno),
            errno == ENOMEM ? "; raise the limit on address space (ulimit -v), or choose a smaller --region-size for a new region" : "");
    r->base = p;
    /* a dump of gigabytes would keep the dead process's locks held meanwhile */
    madvise(p, r->bytes, MADV_DONTDUMP);
    return true;
}

void
shm_region_boot_id(char out[40])
{
    memset(out, 0, 40);
    int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    ssize_t n = read(fd, out, 36);
    (void)n;
    close(fd);
}

void
shm_region_init_mutex(pthread_mutex_t *m)
{
    pthread_mutexattr_t a;
    xassert(pthread_mutexattr_init(&a) == 0);
    xassert(pthread_mutexattr_setpshared(&a, PTHREAD_PROCESS_SHARED) == 0);
    xassert(pthread_mutexattr_setrobust(&a, PTHREAD_MUTEX_ROBUST) == 0);
    xassert(pthread_mutex_init(m, &a) == 0);
    pthread_mutexattr_destroy(&a);
}

void
shm_region_reset_locks(struct shm_region *r)
{
    for (unsigned i = 0; i < r->nshards + SHM_REGISTRIES; i++) {
        struct shm_lock_sh *l = &r->locks[i];
        shm_region_init_mutex(&l->mutex);
        atomic_store(&l->parked, 0);
        atomic_store(&l->seq, shm_lock_seq_behind(atomic_load(&l->seq), true));
    }
    for (unsigned i = 0; i < r->nslots; i++) {
        shm_region_init_mutex(&r->slots[i].life);
        shm_region_init_mutex(&shm_region_journal(r, i)->recover);
        atomic_store(&r->slots[i].epoch, SHM_EPOCH_QUIESCENT);
    }
    shm_region_init_mutex(&r->header->master_life);
}

/* ---- create ----------------------------------------------------------------------------------------- */

static bool
check_options(const struct shm_region_options *o, struct shm_error *e)
{
    if (o->shards < 1 || o->shards > SHM_SHARDS_MAX || (o->shards & (o->shards - 1)))
        return fail(e, "shards is %u: must be a power of two from 1 to %u", o->shards, SHM_SHARDS_MAX);
    if (o->databases < 1 || o->databases > SHM_DATABASES_MAX)
        return fail(e, "databases is %u: must be from 1 to %u", o->databases, SHM_DATABASES_MAX);
    if (o->slots < 1 || o->slots > SHM_SLOTS_MAX)
        return fail(e, "process slots: %u asked for, must be from 1 to %u", o->slots, SHM_SLOTS_MAX);
    if (strlen(o->path) >= sizeof((struct shm_region *)0)->path)
        return fail(e, "region path %s is too long", o->path);
    return true;
}

/* Memory for the file's front, which must be there before anybody touches it. */
static bool
commit_front(struct shm_region *r, uint64_t bytes, struct shm_error *e)
{
    if (fallocate(r->fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)bytes) == 0) /* with the flag that shm_back needs later */
        return true;
    if (errno == EOPNOTSUPP || errno == ENOSYS)
        return fail(e, "cannot reserve memory for the region %s: fallocate with FALLOC_FL_KEEP_SIZE: %s; choose a path on a tmpfs with --region, "
            "and run on Linux itself, not in gVisor", r->path, strerror(errno));
    return fail(e, "cannot get %lu bytes for the fixed part of the region %s: %s; enlarge its file system, use fewer workers, or choose another path with "
        "--region", (unsigned long)bytes, r->path, strerror(errno));
}

static int
new_file(char path[256])
{
    if (!is_unnamed(path))
        return open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    int fd = memfd_create("kvstash-region", MFD_CLOEXEC);
    if (fd >= 0)
        fchmod(fd, 0600);
    snprintf(path, 256, SHM_UNNAMED "%d", fd);
    return fd;
}

/* Makes and maps the file, with the fixed parts committed. The header comes first: by it a later start knows a file whose creation was cut
 * off for one of ours, and removes it. */
static bool
create_file(struct shm_region *r, const struct shm_header_sh *h, struct shm_error *e)
{
    r->fd = new_file(r->path);
    if (r->fd < 0)
        return fail(e, "cannot create the region file %s: %s; let user %u write there, or choose another path on a memory file system with --region", r->path,
            strerror(errno), (unsigned)geteuid());
    if (ftruncate(r->fd, (off_t)h->bytes) != 0)
        return fail(e, "cannot make the region file %s %lu bytes long: %s; choose a smaller --region-size, or another place with --region", r->path,
            (unsigned long)h->bytes, errno == EFBIG ? "the file size limit is too low (ulimit -f)" : strerror(errno));
    if (!commit_front(r, SHM_EXTENT_BYTES, e) || !shm_region_map(r, e))
        return false;
    memcpy(r->base, h, sizeof *h);
    return commit_front(r, h->off_extent_hints, e); /* hints and span words come with their extents */
}

static void
init_parts(struct shm_region *r)
{
    for (unsigned i = 0; i < r->nslots; i++) {
        struct shm_journal_sh *j = shm_region_journal(r, i);
        atomic_store(&j->commit_pos, UINT64_MAX);
        atomic_store(&j->floor, SHM_FLOOR_NONE);
    }
    shm_region_reset_locks(r);
    for (unsigned i = 0; i < r->nslots; i++)
        shm_back_slot_later(r, i);
}

const char *
shm_region_pages(const struct shm_region *r)
{
    static const char *const words[] = {[SHM_PAGES_4K] = "4k", [SHM_PAGES_THP] = "thp", [SHM_PAGES_HUGETLB] = "hugetlb"};
    bool small = r->header->page_kind > SHM_PAGES_HUGETLB || atomic_load(&r->header->huge_refused);
    return words[small ? SHM_PAGES_4K : r->header->page_kind];
}

static bool
is_hugetlbfs(int fd)
{
    struct statfs fs;
    return fstatfs(fd, &fs) == 0 && fs.f_type == HUGETLBFS_MAGIC;
}

/* A file of hugetlbfs has huge pages. Others are asked for; whether there are any shows when the first extent is
 * committed. */
static void
advise_pages(struct shm_region *r, enum shm_hugepages wanted)
{
    r->header->page_kind = is_hugetlbfs(r->fd) ? SHM_PAGES_HUGETLB : SHM_PAGES_4K;
    if (sysconf(_SC_PAGESIZE) > 4096) /* a transparent huge page then has 32 or 512 MiB, far more than an extent */
        return;
    if (r->header->page_kind == SHM_PAGES_HUGETLB || wanted == SHM_HUGEPAGES_NEVER || madvise(r->base, r->bytes, MADV_HUGEPAGE) != 0)
        return;
    r->header->page_kind = SHM_PAGES_THP;
}

bool
shm_region_create(struct shm_region *r, const struct shm_region_options *o, struct shm_error *e)
{
    struct shm_header_sh h = {.magic = o->cluster ? SHM_MAGIC_CLUSTER : SHM_MAGIC, .core_version = SHM_CORE_VERSION};
    memset(r, 0, sizeof *r);
    r->fd = -1;
    if (!check_options(o, e))
        return false;
    h.shards = o->shards;
    h.shard_bits = (uint32_t)__builtin_ctz(o->shards);
    h.databases = o->databases;
    h.slots = o->slots;
    h.bytes = align_up((o->room > o->bytes ? o->room : o->bytes) + ring_room(&h), SHM_EXTENT_BYTES);
    if (!geometry(&h, o->shared_bytes) || extents_within(&h, o->bytes) < LEAST_EXTENTS)
        return fail(e, "there are %lu MB for the region, and it needs at least %lu MB for %u process slots and %u shards; enlarge /dev/shm, raise the "
            "cgroup memory limit, or use fewer --workers or --shards%s", (unsigned long)(o->bytes >> 20),
            (unsigned long)((h.off_extent_hints + LEAST_EXTENTS * ALL_BYTES_PER_EXTENT) >> 20) + 1, h.slots, h.shards,
            shm_trees(h.shards, h.databases) * sizeof(struct shm_dbroot_sh) > SHM_EXTENT_BYTES ? ", or fewer --databases" : "");
    h.layout_crc = shm_region_geometry_crc(&h);
    if (getrandom(&h.hash_seed, sizeof h.hash_seed, 0) != sizeof h.hash_seed ||
        getrandom(h.lineage, sizeof h.lineage, 0) != sizeof h.lineage)
        return fail(e, "cannot get random bytes from the kernel: %s", strerror(errno));
    test_record_draw(&h.hash_seed); /* it also identifies the region, so each gets its own */
    if (o->lineage)
        memcpy(h.lineage, o->lineage, sizeof h.lineage);
    shm_region_boot_id(h.boot_id);
    snprintf(r->path, sizeof r->path, "%s", o->path);
    r->bytes = h.bytes;
    if (!create_file(r, &h, e)) {
        shm_region_close(r, r->fd >= 0);
        return false;
    }
    shm_region_bind(r);
    atomic_store(&r->header->ticket, 1);
    atomic_store(&r->header->epoch, 1);
    shm_region_limit(r, extents_within(&h, o->bytes));
    advise_pages(r, o->hugepages);
    init_parts(r);
    return true;
}

/* ---- attach ----------------------------------------------------------------------------------------- */

static bool
check_file(int fd, const char *path, struct stat *st, struct shm_error *e)
{
    if (fstat(fd, st) != 0)
        return fail(e, "cannot examine %s: %s", path, strerror(errno));
    if (!S_ISREG(st->st_mode) || st->st_uid != geteuid() || (st->st_mode & 0777) != 0600 || st->st_nlink != !is_unnamed(path))
        return fail(e, "%s is not a region of this user: it must be a regular file of uid %u, mode 0600, with one link; choose another with --region, "
            "or move this one away", path, (unsigned)geteuid());
    return true;
}

static bool
check_header(const struct shm_header_sh *h, uint64_t bytes, const char *path, struct shm_error *e)
{
    struct shm_header_sh expected = *h;
    if (h->magic != SHM_MAGIC && h->magic != SHM_MAGIC_CLUSTER)
        return fail(e, "%s exists but is not a kv-stash region; choose another file with --region, or move this one away", path);
    if (h->core_version < SHM_CORE_OLDEST || h->core_version > SHM_CORE_ARRAYS)
        return fail(e, "%s has region format %u, this program reads %u to %u; start the program that wrote it, or remove "
                       "the file to start from the data directory", path, h->core_version, SHM_CORE_OLDEST, SHM_CORE_ARRAYS);
    /* the file may be longer: by the shared page's new place, also when an upgrade died before it counted */
    if (shm_page_end(h) > bytes || h->shards < 1 || h->shards > SHM_SHARDS_MAX || h->databases < 1 ||
        h->databases > SHM_DATABASES_MAX || h->slots < 1 || h->slots > SHM_SLOTS_MAX ||
        h->shards != 1u << h->shard_bits || h->shared_bytes > bytes || !geometry(&expected, h->shared_bytes) ||
        shm_region_geometry_crc(&expected) != h->layout_crc || shm_region_geometry_crc(h) != h->layout_crc)
        return fail(e, "%s has a damaged header: its geometry does not match its size of %lu bytes; remove the file to start from the data directory", path, (unsigned long)bytes);
    uint64_t committed = atomic_load(&h->committed_extents), allowed = atomic_load(&h->allowed_extents);
    if (atomic_load(&h->state) > SHM_REGION_GATED || committed > allowed || allowed > h->extents || atomic_load(&h->ring_slots) > h->slots)
        return fail(e, "%s has a damaged header: state %u, %lu of %lu extents in use (%lu allowed), log rings for %u of %u slots; remove the file to "
                       "start from the data directory", path, atomic_load(&h->state), (unsigned long)committed, (unsigned long)h->extents,
            (unsigned long)allowed, atomic_load(&h->ring_slots), h->slots);
    return true;
}

bool
shm_region_attach(struct shm_region *r, const char *path, struct shm_error *e)
{
    struct stat st;
    struct shm_header_sh h;
    memset(r, 0, sizeof *r);
    if (strlen(path) >= sizeof r->path)
        return fail(e, "region path %s is too long", path);
    snprintf(r->path, sizeof r->path, "%s", path);
    r->fd = open(path, O_RDWR | O_CLOEXEC | (is_unnamed(path) ? 0 : O_NOFOLLOW));
    if (r->fd < 0)
        return fail(e, "cannot open the region %s: %s", path, strerror(errno));
    if (is_unnamed(path))
        snprintf(r->path, sizeof r->path, SHM_UNNAMED "%d", r->fd);
    if (!check_file(r->fd, path, &st, e))
        goto close_it;
    if (pread(r->fd, &h, sizeof h, 0) != (ssize_t)sizeof h) {
        fail(e, "%s exists but is too short for a kv-stash region; choose another file with --region, or move this one away", path);
        goto close_it;
    }
    shm_upgrade_finish(r->fd, &h, (uint64_t)st.st_size);
    if (!check_header(&h, (uint64_t)st.st_size, path, e))
        goto close_it;
    r->bytes = shm_page_end(&h);
    if (!shm_region_map(r, e))
        goto close_it;
    shm_region_bind(r);
    return true;
close_it:
    close(r->fd);
    r->fd = -1;
    return false;
}

void
shm_region_close(struct shm_region *r, bool unlink_file)
{
    if (unlink_file)
        unlink(r->path);
    if (r->base)
        munmap(r->base, r->bytes);
    if (r->fd >= 0)
        close(r->fd);
    r->base = NULL;
    r->progress = NULL;
    r->fd = -1;
}

/* ---- committing memory -------------------------------------------------------------------------------- */

bool
shm_region_has_room(const struct shm_region *r)
{
    struct statvfs v;
    if (r->header->page_kind == SHM_PAGES_HUGETLB) /* hugetlbfs tells no free blocks */
        return true;
    if (fstatvfs(r->fd, &v) != 0)
        return false;
    return v.f_blocks == 0 || (uint64_t)v.f_bavail * v.f_frsize >= 2ull * SHM_EXTENT_BYTES; /* 0: it has no limit */
}

static void
uncommit(struct shm_region *r, uint64_t off, uint64_t bytes)
{
    int saved = errno;
    fallocate(r->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)off, (off_t)bytes);
    errno = saved;
}

/* Memory for [off, off + bytes). Only fallocate tells a full file system (ENOSPC) from a broken one. */
static bool
commit_range(struct shm_region *r, uint64_t off, uint64_t bytes)
{
    if (fallocate(r->fd, 0, (off_t)off, (off_t)bytes) != 0) {
        uncommit(r, off, bytes);
        return false;
    }
    return true;
}

/* Makes one huge page of an extent that has no memory yet, where the kernel has one to give; a failure leaves at most one
 * small page, and the caller commits in small ones. The first page comes by fallocate, because touching a hole of a full
 * file system is SIGBUS. Measured on Linux 6.18 with shmem_enabled=never: one page and MADV_COLLAPSE 0.58 ms, fallocate of
 * all and MADV_COLLAPSE 0.93, MADV_POPULATE_WRITE and MADV_COLLAPSE 1.6. */
static void
collapse(struct shm_region *r, uint64_t off)
{
    if (r->header->page_kind != SHM_PAGES_THP || fallocate(r->fd, 0, (off_t)off, 4096) != 0)
        return;
    bool refused = madvise(r->base + off, SHM_EXTENT_BYTES, MADV_COLLAPSE) != 0;
    atomic_store(&r->header->huge_refused, refused);
    if (refused && errno == EINVAL)
        r->header->page_kind = SHM_PAGES_4K; /* this kernel or file system has none */
}

/* Is a span free, or somebody's, although its extent is only being committed? A housekeeper died here half-way, and a worker that had begun
 * to look before may have found one. What a housekeeper had claimed to give the extent back is nobody's. */
static bool
is_given_out(const struct shm_region *r, uint64_t word)
{
    enum shm_span_state state = shm_span_word_state(word);
    unsigned owner = shm_span_word_owner(word);
    if (state == SHM_SPAN_CLAIMED)
        return owner < r->nslots && atomic_load(&r->slots[owner].kind) != SHM_PROC_HOUSEKEEPER;
    return state != SHM_SPAN_UNCOMMITTED;
}

static bool
commit_extent(struct shm_region *r, uint64_t extent)
{
    struct shm_header_sh *h = r->header;
    uint64_t first = extent * SHM_SPANS_PER_EXTENT, off = h->off_extents + extent * SHM_EXTENT_BYTES;
    if (SHM_FAILS() || !shm_region_has_room(r)) {
        errno = ENOSPC;
        return false;
    }
    if (!shm_back(r, &r->extent_hints[extent], sizeof *r->extent_hints) ||
        !shm_back(r, &r->span_words[first], SHM_SPANS_PER_EXTENT * sizeof *r->span_words) ||
        !commit_range(r, h->off_span_metas + extent * META_BYTES_PER_EXTENT, META_BYTES_PER_EXTENT))
        return false;
    collapse(r, off);
    if (!commit_range(r, off, SHM_EXTENT_BYTES))
        return false;
    SHM_POINT();
    atomic_store(&r->extent_hints[extent], SHM_SPANS_PER_EXTENT);
    for (uint64_t s = first; s < first + SHM_SPANS_PER_EXTENT; s++) {
        uint64_t word = atomic_load(&r->span_words[s]);
        if (is_given_out(r, word))
            continue;
        SHM_POINT();
        atomic_store(&r->span_words[s], shm_span_word(shm_span_word_generation(word) + 1, 0, 0, SHM_SPAN_FREE));
    }
    SHM_POINT();
    atomic_store(&h->committed_extents, extent + 1);
    shm_span_add_extent(r, extent);
    SHM_POINT();
    return true;
}

unsigned
shm_region_commit(struct shm_region *r, unsigned n)
{
    struct shm_header_sh *h = r->header;
    for (unsigned i = 0; i < n; i++) {
        uint64_t extent = atomic_load(&h->committed_extents);
        if (extent >= h->extents || extent >= atomic_load(&h->allowed_extents)) {
            errno = ENOSPC;
            return i;
        }
        if (!commit_extent(r, extent))
            return i;
    }
    return n;
}

/* ---- memory in use --------------------------------------------------------------------------------------- */

uint64_t
shm_region_fixed(const struct shm_region *r)
{
    struct stat st;
    uint64_t extents = shm_hollow_backed_bytes(r->header);
    /* fstat() makes another system call of it, which sealed workers may not make */
    uint64_t has = syscall(SYS_fstat, r->fd, &st) == 0 ? (uint64_t)st.st_blocks * 512 : 0;
    return has > extents ? has - extents : 0;
}

uint64_t
shm_region_used(const struct shm_region *r)
{
    uint64_t used = 0;
    for (unsigned i = 0; i <= shm_region_common(r); i++)
        used += *(volatile const uint64_t *)&r->shards[i].used_bytes;
    for (unsigned i = 0; i < r->nslots; i++)
        used += atomic_load_explicit(&r->header->private_bytes[i], memory_order_relaxed);
    return used;
}
