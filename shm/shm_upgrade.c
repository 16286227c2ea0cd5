/* shm_upgrade.c - see shm_upgrade.h. */
#include "shm/shm_upgrade.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/xassert.h"
#include "shm/shm_crash.h"

/* This bit of core_version is set while the new header is complete after the old end, and has to be
 * copied to the front. Only a program that can do that accepts such a region. */
#define UPGRADING (1u << 31)
#define HEADER_ROOM 4096u

static uint64_t
page_up(uint64_t n)
{
    return (n + 4095) & ~4095ull;
}

uint64_t
shm_upgrade_place(struct shm_header_sh *h, uint64_t shared_bytes)
{
    uint64_t trees = shm_trees(h->shards, h->databases) + SHM_COMMON_TREES;
    h->off_shards = h->made_bytes + HEADER_ROOM;
    h->off_dbroots = page_up(h->off_shards + (h->shards + 1) * sizeof(struct shm_shard_sh));
    h->off_shared = page_up(h->off_dbroots + trees * sizeof(struct shm_dbroot_sh));
    h->shared_bytes = shared_bytes;
    return h->off_shared + shared_bytes;
}

void
shm_upgrade_finish(int fd, struct shm_header_sh *h, uint64_t file_bytes)
{
    struct shm_header_sh new;
    const uint32_t version = h->core_version & ~UPGRADING;
    if (version == h->core_version || version < SHM_CORE_COMMON || version > SHM_CORE_CONVERTED ||
        h->made_bytes + HEADER_ROOM > file_bytes ||
        pread(fd, &new, sizeof new, (off_t)h->made_bytes) != (ssize_t)sizeof new)
        return; /* the version is refused then */
    new.core_version = version | UPGRADING;
    if (pwrite(fd, &new, sizeof new, 0) != (ssize_t)sizeof new ||
        pwrite(fd, &version, sizeof version, offsetof(struct shm_header_sh, core_version)) !=
            (ssize_t)sizeof version)
        return;
    new.core_version = version;
    *h = new;
}

/* Lengthens the file to what the new header says, with memory after the old end, and maps it
 * all. */
static bool
extend_file(struct shm_region *r, const struct shm_header_sh *new, struct shm_error *e)
{
    uint64_t old = r->bytes;
    if (ftruncate(r->fd, (off_t) new->bytes) != 0 ||
        fallocate(r->fd, 0, (off_t)old, (off_t)(new->bytes - old)) != 0) {
        int why = errno;
        /* if that fails too, the file stays longer, which does no harm */
        int back = ftruncate(r->fd, (off_t)old);
        (void)back;
        snprintf(e->text, sizeof e->text,
            "the region %s was made by an older version and needs %lu MB more to be served by this "
            "one: %s; free space in its file system, or start the older version and let it save",
            r->path, (unsigned long)(new->bytes - old) >> 20, strerror(why));
        return false;
    }
    munmap(r->base, old);
    r->base = NULL;
    r->bytes = new->bytes;
    return shm_region_map(r, e);
}

bool
shm_upgrade(struct shm_region *r, uint64_t shared_bytes, shm_upgrade_fn *fill, struct shm_error *e)
{
    struct shm_header_sh new = *r->header;
    uint32_t from = r->header->core_version;
    new.core_version = SHM_CORE_CONVERTED;
    new.made_bytes = new.bytes;
    new.made_shared_bytes = new.shared_bytes;
    new.bytes = (shm_upgrade_place(&new, shared_bytes) + SHM_EXTENT_BYTES - 1) &
        ~(SHM_EXTENT_BYTES - 1ull);
    new.layout_crc = shm_region_geometry_crc(&new);
    SHM_POINT();
    if (!extend_file(r, &new, e))
        return false;
    SHM_POINT();
    struct shm_header_sh *h = r->header = (struct shm_header_sh *)(void *)r->base;
    memset(
        r->base + new.made_bytes, 0, new.bytes - new.made_bytes); /* left by a crashed conversion */
    memcpy(
        r->base + new.off_shards, r->base + h->off_shards, h->shards * sizeof(struct shm_shard_sh));
    for (uint64_t shard = 0; shard < h->shards; shard++)
        memcpy(r->base + new.off_dbroots +
                shm_trees((uint32_t)shard, h->databases) * sizeof(struct shm_dbroot_sh),
            r->base + h->off_dbroots + shard * h->databases * sizeof(struct shm_dbroot_sh),
            h->databases * sizeof(struct shm_dbroot_sh));
    fill(r->base + h->off_shared, r->base + new.off_shared, from);
    SHM_POINT();
    memcpy(r->base + new.made_bytes, &new, sizeof new);
    h->made_bytes = new.made_bytes; /* the older version ignores it */
    SHM_POINT();
    __atomic_store_n(&h->core_version, SHM_CORE_CONVERTED | UPGRADING, __ATOMIC_SEQ_CST);
    SHM_POINT();
    new.core_version = SHM_CORE_CONVERTED | UPGRADING;
    memcpy(h, &new, sizeof new / 2);
    SHM_POINT();
    memcpy((char *)h + sizeof new / 2, (char *)&new + sizeof new / 2, sizeof new / 2);
    SHM_POINT();
    __atomic_store_n(&h->core_version, SHM_CORE_CONVERTED, __ATOMIC_SEQ_CST);
    SHM_POINT();
    shm_region_bind(r);
    return true;
}

/* Workers and the master raise the number at the same time, and it must never fall. */
static void
raise_core_version(struct shm_region *r, uint32_t version)
{
    uint32_t *at = &r->header->core_version, now = __atomic_load_n(at, __ATOMIC_SEQ_CST);
    xassert(now >= SHM_CORE_CONVERTED);
    while (now < version &&
        !__atomic_compare_exchange_n(at, &now, version, false, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST))
        ;
}

void
shm_upgrade_make_final(struct shm_region *r)
{
    raise_core_version(r, SHM_CORE_VERSION);
}

void
shm_upgrade_allow_cold(struct shm_region *r)
{
    raise_core_version(r, SHM_CORE_COLD);
}

void
shm_upgrade_allow_timed_sets(struct shm_region *r)
{
    raise_core_version(r, SHM_CORE_TIMED_SETS);
}

void
shm_upgrade_allow_arrays(struct shm_region *r)
{
    raise_core_version(r, SHM_CORE_ARRAYS);
}
