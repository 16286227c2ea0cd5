/* dbfile_seen.c - see dbfile_seen.h. */
#include "persist/dbfile_seen.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#define END_BYTES 4096 /* regions store fingerprints, so this and the hash never change */
#define TICK_MS 10     /* the kernel's time stamps of files may be so much behind the wall clock */
#define NS_PER_MS 1000000

static uint64_t
hash_ends(int fd, off_t bytes)
{
    char ends[2 * END_BYTES];
    const ssize_t n = bytes < END_BYTES ? bytes : END_BYTES;
    if (pread(fd, ends, (size_t)n, 0) != n || pread(fd, ends + n, (size_t)n, bytes - n) != n)
        return 0;
    return XXH64(ends, 2 * (size_t)n, (uint64_t)bytes) | 1;
}

uint64_t
dbfile_seen_fingerprint(int dir, const char *name)
{
    struct stat st;
    const int fd = openat(dir, name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return 0;
    const bool is_regular = fstat(fd, &st) == 0 && S_ISREG(st.st_mode);
    const uint64_t fingerprint = is_regular ? hash_ends(fd, st.st_size) : 0;
    close(fd);
    return fingerprint;
}

/* It is even, and the fingerprint of a content is odd. */
uint64_t
dbfile_seen_of_length(uint64_t bytes)
{
    return 2 * (bytes + 1);
}

void
dbfile_seen_recognize(struct persist_seen_sh *s, const struct dbfile_seen_file *f)
{
    if (f->fingerprint != 0 && s->arrived == dbfile_seen_of_length(f->bytes))
        s->arrived = f->fingerprint;
    if (f->fingerprint != 0 && s->outdated == dbfile_seen_of_length(f->bytes))
        s->outdated = f->fingerprint;
}

bool
dbfile_seen_is_superseded(const struct persist_seen_sh *s, uint64_t fingerprint)
{
    return fingerprint != 0 && (fingerprint == s->own || fingerprint == s->outdated);
}

void
dbfile_seen_saved(struct persist_seen_sh *s, uint64_t fingerprint, uint64_t inode, int64_t now_ms)
{
    s->own = fingerprint;
    s->inode = inode;
    s->arrived = 0;
    s->outdated = 0;
    s->looked_ms = now_ms;
    s->saving = fingerprint == 0;
}

void
dbfile_seen_start(struct persist_seen_sh *s, const char *name, uint64_t snapshot, uint64_t inode,
    uint64_t log, int64_t now_ms)
{
    if (strncmp(s->name, name, sizeof s->name) != 0 || (s->saving && snapshot != 0)) {
        dbfile_seen_saved(s, snapshot, inode, now_ms);
        s->saving = 0;
        snprintf(s->name, sizeof s->name, "%s", name);
    }
    /* A file that is absent now may come back, so the region keeps its fingerprint. */
    const uint64_t passed_over = snapshot != 0 ? snapshot : s->arrived;
    if (passed_over != 0 && passed_over != s->own)
        s->outdated = passed_over;
    s->arrived = 0;
    s->inode = inode;
    s->log = log;
    s->swapped_ms = 0;
    s->looked_ms = now_ms;
}

/* When did a file arrive that the last check did not find? INT64_MAX: its times are from before
 * that check, so they were copied with it, as in a restored volume. */
static int64_t
arrival_ms(const struct persist_seen_sh *s, const struct dbfile_seen_file *f)
{
    const int64_t put_ms = f->put_ns / NS_PER_MS, changed_ms = f->changed_ns / NS_PER_MS;
    const int64_t looked_ms = s->looked_ms;
    /* Overwriting a file adds no name, so the directory's time says nothing about it. */
    if (f->inode != s->inode && put_ms > looked_ms && put_ms < changed_ms)
        return put_ms;
    if (changed_ms < looked_ms - TICK_MS)
        return INT64_MAX;
    return changed_ms > looked_ms ? changed_ms : looked_ms;
}

static void
mark_arrived_outdated(struct persist_seen_sh *s)
{
    s->outdated = s->arrived;
    s->arrived = 0;
}

void
dbfile_seen_check(struct persist_seen_sh *s, const struct dbfile_seen_file *f, int64_t now_ms)
{
    const int64_t wrote_ms = s->wrote_ms, looked_ms = s->looked_ms;
    if (s->arrived != 0 && wrote_ms >= looked_ms)
        mark_arrived_outdated(s);
    if (dbfile_seen_is_superseded(s, f->fingerprint)) {
        s->arrived = 0;
    } else if (f->fingerprint != 0 && f->fingerprint != s->arrived) {
        s->arrived = f->fingerprint;
        if (wrote_ms >= arrival_ms(s, f))
            mark_arrived_outdated(s);
    }
    s->inode = f->inode;
    s->looked_ms = now_ms;
}
