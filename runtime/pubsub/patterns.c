/* patterns.c - copies the patterns, and matches channels against them (see patterns.h).
 *
 * The copy is a sequence of the records themselves, each padded to 8 bytes. Their parts name the
 * subscribers' workers, as in the region. The pattern's text follows each record, because a record
 * cannot hold a long one.
 */
#include "runtime/pubsub/patterns.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/buf.h"
#include "lib/base/glob.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"
#include "runtime/value/type_string.h"

const struct part part_patterns = {.name = "patterns", .close = patterns_close};

struct patterns {
    uint64_t changes; /* the count with which they were read */
    bool read;
    struct buf bytes;               /* of struct pattern */
    uint64_t owners[SHM_SLOTS_MAX]; /* of slots and mailboxes, when patterns_count last looked */
    bool all_heard;                 /* with these owners, each record has listeners */
};

struct pattern {
    size_t size; /* of all of it */
    size_t len;  /* of the text, which follows the entry */
    uint64_t entry[];
};

static size_t
pad8(size_t n)
{
    return (n + 7) / 8 * 8;
}

static void
copy_record(void *arg, const struct shm_entry_sh *entry)
{
    struct engine *e = arg;
    struct buf *b = &e->patterns->bytes;
    struct string_view name;
    type_string_view_key(&name, e->region, entry);
    size_t record = pad8(shm_entry_bytes(entry));
    struct pattern p = {.size = sizeof p + record + pad8(name.len), .len = name.len};
    if (!buf_reserve(b, p.size))
        return;
    char *to = b->data + b->len;
    memcpy(to, &p, sizeof p);
    memcpy(to + sizeof p, entry, shm_entry_bytes(entry));
    type_string_copy(&name, 0, to + sizeof p + record, name.len);
    b->len += p.size;
}

/* NULL: no private memory. */
static struct patterns *
own_patterns(struct engine *e)
{
    if (!e->patterns)
        e->patterns = calloc(1, sizeof *e->patterns);
    return e->patterns;
}

/* Brings the copy up to date. False: no private memory. */
static bool
refresh_copy(struct engine *e)
{
    struct patterns *p = own_patterns(e);
    if (!p)
        return false;
    const volatile uint64_t *changes = &e->control->pattern_changes;
    if (p->read && p->changes == *changes)
        return true;
    buf_clear(&p->bytes, SIZE_MAX);
    channels_lock(e);
    p->changes =
        *changes; /* under the lock: an uncommitted change may be undone, and its number reused */
    channels_each(e, CHANNELS_PATTERNS, copy_record, e);
    channels_unlock(e);
    p->read = !buf_failed(&p->bytes);
    return p->read;
}

bool
patterns_add_matching(
    struct engine *e, const char *channel, size_t len, struct channels_audience *a)
{
    const struct pattern *p;
    if (!refresh_copy(e))
        return false;
    const struct buf *b = &e->patterns->bytes;
    for (size_t at = 0; at < b->len; at += p->size) {
        p = (const struct pattern *)(const void *)(b->data + at);
        const struct shm_entry_sh *entry = (const struct shm_entry_sh *)(const void *)p->entry;
        const char *text = (const char *)p->entry + pad8(shm_entry_bytes(entry));
        if (glob_match(text, p->len, channel, len))
            channels_add_entry(e, entry, a);
    }
    return true;
}

static void
notice_new_owners(const struct shm_region *r, struct patterns *p)
{
    for (unsigned slot = 0; slot < r->nslots; slot++) {
        uint64_t owner = (uint64_t)atomic_load(&r->slots[slot].generation) << 32 |
            shm_mail_address(r, slot).generation;
        p->all_heard &= p->owners[slot] == owner;
        p->owners[slot] = owner;
    }
}

static void
count_record(void *count, const struct shm_entry_sh *entry)
{
    (void)entry;
    ++*(uint64_t *)count;
}

/* The last subscriber that leaves removes the record. A record stays without subscribers only if a
 * mailbox was shut (channels.h), and then a slot's owner has changed. */
uint64_t
patterns_count(struct engine *e)
{
    struct patterns *p = own_patterns(e);
    channels_lock(e);
    uint64_t records = channels_count(e, CHANNELS_PATTERNS), heard = 0;
    if (p)
        notice_new_owners(e->region, p);
    if (p && p->all_heard)
        heard = records;
    else
        channels_each(e, CHANNELS_PATTERNS, count_record, &heard);
    if (p)
        p->all_heard = heard == records;
    channels_unlock(e);
    return heard;
}

void
patterns_close(struct engine *e)
{
    if (e->patterns)
        buf_destroy(&e->patterns->bytes);
    free(e->patterns);
    e->patterns = NULL;
}
