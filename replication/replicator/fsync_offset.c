/* fsync_offset.c - see fsync_offset.h. */
#include "replication/replicator/fsync_offset.h"

#include <string.h>

void
fsync_offset_begin(struct fsync_offset *s)
{
    *s = (struct fsync_offset){0};
}

/* If the array is full, the new mark replaces the newest one, because the older ones reach the disk
 * sooner. */
void
fsync_offset_note(struct fsync_offset *s, uint64_t ticket, uint64_t offset, uint64_t db)
{
    uint64_t last = s->marks ? s->mark[s->marks - 1].offset : s->offset;
    if (offset <= last)
        return;
    if (s->marks < FSYNC_OFFSET_MARKS)
        s->marks++;
    s->mark[s->marks - 1] = (struct fsync_offset_mark){
        .ticket = ticket, .offset = offset, .db = db};
}

bool
fsync_offset_advance(struct fsync_offset *s, uint64_t ticket)
{
    unsigned n = 0;
    while (n < s->marks && s->mark[n].ticket < ticket)
        n++;
    if (n == 0)
        return false;
    s->offset = s->mark[n - 1].offset;
    s->db = s->mark[n - 1].db;
    s->next = s->mark[n - 1].ticket + 1;
    s->marks -= n;
    memmove(s->mark, s->mark + n, s->marks * sizeof s->mark[0]);
    return true;
}
