/* move_snapshots.c - see move_snapshots.h. */
#include "cli/move/move_snapshots.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "lib/base/keyslot.h"

struct pass {
    struct source source; /* first */
    struct move_snapshots *all;
    struct source *part; /* of the file that is being read; NULL: the next one is due */
    unsigned shard;
    uint64_t before; /* bytes of the earlier files */
};

bool
move_snapshots_receive(struct move_snapshots *s, struct move_follow *f)
{
    const unsigned count = move_side_count(f->from);
    *s = (struct move_snapshots){.follow = f,
        .file = calloc(count, sizeof *s->file),
        .keys = calloc(count, sizeof *s->keys)};
    if (!s->file || !s->keys)
        return move_fail_for_memory(f->fault);
    while (s->count < count) {
        struct nameless *file = &s->file[s->count++];
        if (!nameless_create(file))
            return move_fail(f->fault, MOVE_FAULT_FINAL, MOVE_NO_FILE, strerror(errno));
        if (!move_follow_sync(f, s->count - 1, file->fd))
            return false;
        f->has_snapshot = true;
    }
    return true;
}

void
move_snapshots_drop(struct move_snapshots *s)
{
    for (unsigned i = 0; i < s->count; i++)
        nameless_drop(&s->file[i]);
    free(s->file);
    free(s->keys);
    *s = (struct move_snapshots){0};
}

/* All shards of a cluster have the same search indexes. The mark of an unfinished restore stays, so
 * that the check refuses the snapshot. */
static bool
is_wanted(struct pass *p, const struct item *item)
{
    struct move_follow *f = p->all->follow;
    if (item->kind == ITEM_INDEX)
        return p->shard == 0;
    if (item->kind != ITEM_KEY)
        return !reserved_is(item_reserved(item), RESERVED_HIDDEN);
    p->all->keys[p->shard]++;
    const unsigned slot = keyslot_of(item->key.data, item->key.len);
    if (move_slots_is_by_value(&f->slots, p->shard, slot))
        key_set_add(&f->unread, item->db, item->key);
    /* The target serves before the unread keys are read, and the source may be lost by then. */
    return p->shard == f->slots.owner[slot];
}

static void
end_part(struct pass *p)
{
    struct buf *dictionary = &p->part->dictionary;
    if (p->source.dictionary.len == 0 && dictionary->len > 0)
        buf_append(&p->source.dictionary, buf_head(dictionary), buf_pending(dictionary));
    p->before += p->part->total;
    source_close(p->part);
    p->part = NULL;
    p->shard++;
}

static enum source_result
pass_next(struct source *s, struct item *item)
{
    struct pass *p = (struct pass *)s;
    while (p->shard < p->all->count) {
        if (!p->part) {
            p->all->keys[p->shard] = 0;
            if (!(p->part = source_open(p->all->file[p->shard].path, false, s->error)))
                return SOURCE_FAILED;
        }
        const enum source_result got = p->part->next(p->part, item);
        if (got == SOURCE_END) {
            end_part(p);
        } else if (got != SOURCE_ITEM) {
            snprintf(s->error, sizeof s->error, "the snapshot of %.200s cannot be read: %.700s",
                p->all->follow->from->servers.all[p->shard].name, p->part->error);
            return SOURCE_FAILED;
        } else if (is_wanted(p, item)) {
            item->place += p->before;
            return SOURCE_ITEM;
        }
    }
    return SOURCE_END;
}

static void
pass_close(struct source *s)
{
    source_close(((struct pass *)s)->part);
    buf_destroy(&s->dictionary);
    free(s);
}

struct source *
move_snapshots_open(struct move_snapshots *s)
{
    struct pass *p = calloc(1, sizeof *p);
    struct stat file;
    if (!p) {
        move_fail_for_memory(s->follow->fault);
        return NULL;
    }
    p->all = s;
    p->source = (struct source){.next = pass_next,
        .close = pass_close,
        .unit = PROGRESS_BYTES,
        .fingerprint = s->follow->record.run,
        .is_rdb = true,
        .writer = SOURCE_BY_ALL};
    for (unsigned i = 0; i < s->count; i++)
        p->source.total += fstat(s->file[i].fd, &file) == 0 ? (uint64_t)file.st_size : 0;
    return &p->source;
}
