/* synced.c - see synced.h. */
#include "replication/replicator/synced.h"

#include <string.h>

void
synced_begin(struct synced *s)
{
    *s = (struct synced){0};
}

/* When there is no room the newest mark moves on: the older ones are on the disk sooner. */
void
synced_note(struct synced *s, uint64_t ticket, uint64_t offset)
{
    uint64_t last = s->marks ? s->mark[s->marks - 1].offset : s->offset;
    if (offset <= last)
        return;
    if (s->marks < SYNCED_MARKS)
        s->marks++;
    s->mark[s->marks - 1] = (struct synced_mark){.ticket = ticket, .offset = offset};
}

bool
synced_look(struct synced *s, uint64_t ticket)
{
    unsigned n = 0;
    while (n < s->marks && s->mark[n].ticket < ticket)
        n++;
    if (n == 0)
        return false;
    s->offset = s->mark[n - 1].offset;
    s->next = s->mark[n - 1].ticket + 1;
    s->marks -= n;
    memmove(s->mark, s->mark + n, s->marks * sizeof s->mark[0]);
    return true;
}
