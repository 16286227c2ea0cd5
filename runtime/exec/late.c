/* late.c - see late.h. */
#include "runtime/exec/late.h"

#include <string.h>

#include "runtime/exec/events.h"
#include "runtime/exec/exec_cluster.h"
#include "runtime/exec/write_hold.h"
#include "runtime/exec/keyspace.h"
#include "runtime/exec/own_write.h"
#include "runtime/memory/cold.h"

#define LATE_KEPT 4096u
#define LATE_MAX (1u << 20) /* bytes of notes; further ones are dropped */

struct note {
    uint32_t kind, db;
    size_t klen; /* the key follows, padded to 8 */
};

static size_t
pad8(size_t n)
{
    return (n + 7) / 8 * 8;
}

void
late_note(struct engine *e, enum late_kind kind, unsigned db, const char *key, size_t klen)
{
    const struct note note = {.kind = kind, .db = db, .klen = klen};
    if (e->late.len > LATE_MAX || !buf_reserve(&e->late, sizeof note + pad8(klen)))
        return;
    buf_append(&e->late, &note, sizeof note);
    buf_append(&e->late, key, klen);
    e->late.len += pad8(klen) - klen;
}

/* A lookup for writing deletes an expired key. False: not now. */
static bool
delete_expired(struct engine *e, const struct note *note)
{
    const char *key = (const char *)(note + 1);
    uint64_t position = shm_table_position(e->region, key, note->klen, e->cluster);
    uint16_t shard = (uint16_t)shm_region_shard(e->region, position);
    struct key_ref ref;
    struct cmd c;
    if (!own_write_begin(&c, e, &shard, 1, 0))
        return false;
    /* again: the role may have changed since */
    if (!exec_keeps_keys(e) && !exec_cluster_is_elsewhere(e, position))
        keyspace_find(&c, note->db, key, note->klen, true, &ref);
    return own_write_commit(&c);
}

/* False: not now. */
static bool
publish_miss(struct engine *e, const struct note *note)
{
    struct cmd c;
    if (!own_write_begin(&c, e, NULL, 0, 0))
        return false;
    events_tell(e, note->db, (const char *)(note + 1), note->klen, "keymiss");
    return own_write_commit(&c);
}

/* It leaves an expired key to the sweep if it cannot delete it now. Events wait for room in
 * mailboxes, and keep their order. */
void
late_do(struct engine *e)
{
    struct buf notes = e->late;
    bool expires = !exec_keeps_keys(e); /* as in Redis, nothing changes in a pause */
    size_t at = notes.off;
    while (at < notes.len) {
        const struct note *note = (const struct note *)(const void *)(notes.data + at);
        if (note->kind == LATE_EXPIRED && expires)
            delete_expired(e, note);
        if (note->kind == LATE_COLD)
            cold_warm(e, note->db, (const char *)(note + 1), note->klen);
        if (note->kind == LATE_MISSED && !publish_miss(e, note) && e->tx.want == SHM_WANT_MAIL)
            break;
        at += sizeof *note + pad8(note->klen);
    }
    buf_consume(&notes, at - notes.off);
    if (buf_pending(&notes) == 0)
        buf_clear(&notes, LATE_KEPT);
    e->late = notes;
}
