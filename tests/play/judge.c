/* judge.c - see judge.h. */
#include "tests/play/judge.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "tests/play/voter.h"

#define IN_TIME (8 * SECOND) /* the others have 10 s to come back, and clocks differ */

struct tally tally;
bool judge_is_bad;
char judge_verdict[200];
static struct history confirmed;
/* Confirmed writes up to here were given up last, down to so many, by servers without a leader since then. */
static struct {
    struct history all;
    int64_t has, since;
    unsigned members; /* those that were waited for */
} given_up;

void
judge_begin(void)
{
    confirmed = (struct history){0};
    given_up.since = 0;
    judge_is_bad = false;
}

void
judge_wrong(uint64_t *count, const char *format, ...)
{
    char text[sizeof judge_verdict];
    va_list ap;
    va_start(ap, format);
    vsnprintf(text, sizeof text, format, ap);
    va_end(ap);
    ++*count;
    if (!judge_is_bad)
        memcpy(judge_verdict, text, sizeof text);
    judge_is_bad = true;
    tell("WRONG: %s", text);
}

void
judge_confirms(struct history log, int64_t end)
{
    if (end > confirmed.end || log.term != confirmed.term)
        confirmed = history_cut(log, end);
}

void
judge_restored(struct history log)
{
    confirmed = log;
}

bool
judge_has(struct history log)
{
    return history_shared(log, confirmed) == confirmed.end;
}

/* Has a disk lost what lay behind so many writes, and nobody given it back? */
static bool
is_excused(int64_t end)
{
    for (int i = 0; i < group.n; i++)
        if (group.server[i].hurt <= end)
            return true;
    return false;
}

/* Has any server more of what clients were told? Only those that run, or all whose disks are good. */
static int
who_has_more(int64_t than, bool runs, unsigned members)
{
    for (int k = 0; k < group.n; k++) {
        const struct voter *x = &group.server[k];
        if (!(members >> k & 1) || (x->dead && (runs || x->comes == WITH_NOTHING)))
            continue;
        if (history_shared(x->log, confirmed) > than)
            return k;
    }
    return -1;
}

/* When was there a leader last, or a server that started, as those say that voted? 0: nobody was waited for,
 * because all did. */
static int64_t
alone_since(unsigned members, unsigned voted)
{
    int64_t last = 0;
    if (voted == members)
        return 0;
    for (int k = 0; k < group.n; k++) {
        int64_t since = world_now() - (world_own(k) - group.server[k].alone_since);
        last = (voted >> k & 1) && since > last ? since : last;
    }
    return last;
}

void
judge_elected(int i, bool may_lack)
{
    const struct voter *x = &group.server[i];
    int64_t has = history_shared(x->log, confirmed);
    if (has == confirmed.end)
        return;
    if (data_token_memory(&x->v) == ELECTION_EMPTY && who_has_more(has, false, x->asked) >= 0)
        judge_wrong(&tally.lost, "%d is empty and leads, though %d has the data", i,
            who_has_more(has, false, x->asked));
    if (!may_lack && x->log.end != 0) /* empty: everybody sees that */
        return;
    if (!is_excused(has)) {
        judge_wrong(&tally.lost, "%d lacks %" PRId64 " writes, and no disk lost them", i,
            confirmed.end - has);
        return;
    }
    tally.announced++;
    tell("%" PRId64 " writes are gone, and the log says so", confirmed.end - has);
    given_up.all = confirmed;
    given_up.has = has;
    given_up.members = x->asked;
    given_up.since = alone_since(x->asked, voter_nodes(x->asked, x->elector.vote.elected.here));
    confirmed = history_cut(confirmed, has);
}

void
judge_starts(int i)
{
    const struct voter *x = &group.server[i];
    if ((given_up.members >> i & 1) && given_up.since != 0 &&
        world_now() - given_up.since < IN_TIME &&
        history_shared(x->log, given_up.all) > given_up.has)
        judge_wrong(&tally.lost, "%d comes in time with what was given up", i);
}

void
judge_answers(int i)
{
    struct history log = group.server[i].log;
    tally.leaders++;
    tell("%d answers clients under %" PRIu64, i, group.server[i].v.leads);
    if (!judge_has(log)) {
        judge_wrong(&tally.lost, "%" PRId64 " confirmed writes are gone",
            confirmed.end - history_shared(log, confirmed));
        confirmed = history_cut(confirmed, history_shared(log, confirmed));
    }
}

void
judge_renews(int i)
{
    for (int k = 0; k < group.n; k++)
        if (k != i && voter_answers(k))
            judge_wrong(&tally.two_answer, "%d and %d both answer", i, k);
}
