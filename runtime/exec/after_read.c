/* after_read.c - see after_read.h. */
#include "runtime/exec/after_read.h"

#include <string.h>

#include "runtime/exec/events.h"
#include "runtime/exec/exec_cluster.h"
#include "runtime/exec/write_hold.h"
#include "runtime/exec/keyspace.h"
#include "runtime/exec/own_write.h"
#include "runtime/memory/cold.h"

#define NOTES_KEPT 4096u
#define NOTES_MAX (1u << 20) /* bytes of notes; further ones are dropped */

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
after_read_note(
    struct engine *e, enum after_read_kind kind, unsigned db, const char *key, size_t klen)
{
    const struct note note = {.kind = kind, .db = db, .klen = klen};
    if (e->after_read.len > NOTES_MAX || !buf_reserve(&e->after_read, sizeof note + pad8(klen)))
        return;
    buf_append(&e->after_read, &note, sizeof note);
    buf_append(&e->after_read, key, klen);
    e->after_read.len += pad8(klen) - klen;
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
    events_publish(e, note->db, (const char *)(note + 1), note->klen, "keymiss");
    return own_write_commit(&c);
}

/* It leaves an expired key to the sweep if it cannot delete it now. Events wait for room in
 * mailboxes, and keep their order. */
void
after_read_run(struct engine *e)
{
    struct buf notes = e->after_read;
    bool expires = !exec_keeps_keys(e); /* as in Redis, nothing changes in a pause */
    size_t at = notes.off;
    while (at < notes.len) {
        const struct note *note = (const struct note *)(const void *)(notes.data + at);
        if (note->kind == AFTER_READ_EXPIRED && expires)
            delete_expired(e, note);
        if (note->kind == AFTER_READ_COLD)
            cold_warm(e, note->db, (const char *)(note + 1), note->klen);
        if (note->kind == AFTER_READ_MISSED && !publish_miss(e, note) &&
            e->tx.want == SHM_WANT_MAIL)
            break;
        at += sizeof *note + pad8(note->klen);
    }
    buf_consume(&notes, at - notes.off);
    if (buf_pending(&notes) == 0)
        buf_clear(&notes, NOTES_KEPT);
    e->after_read = notes;
}
