/* judge.c - see judge.h. */
#include "tests/play/judge.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "tests/play/voter.h"

struct tally tally;
bool judge_has_failed;
char judge_verdict[200];
static struct history confirmed;
static unsigned members; /* the list of the last primary that confirmed a write */

void
judge_begin(void)
{
    confirmed = (struct history){0};
    members = 0;
    judge_has_failed = false;
}

void
judge_fail(uint64_t *count, const char *format, ...)
{
    char text[sizeof judge_verdict];
    va_list ap;
    va_start(ap, format);
    vsnprintf(text, sizeof text, format, ap);
    va_end(ap);
    ++*count;
    if (!judge_has_failed)
        memcpy(judge_verdict, text, sizeof text);
    judge_has_failed = true;
    voter_trace_all();
    trace("WRONG: %s", text);
}

void
judge_confirms(int i, int64_t end)
{
    struct history log = group.server[i].log;
    members = voter_members(i);
    history_confirm((struct history){.term = log.term, .end = end});
    if (end > confirmed.end || log.term != confirmed.term)
        confirmed = history_truncate(log, end);
}

void
judge_lists(unsigned list)
{
    members &= list | group.members;
}

void
judge_begins_with(struct history log)
{
    confirmed = log;
    history_confirm(log);
}

bool
judge_is_confirmed(struct history write)
{
    return history_shared(write, confirmed) == write.end;
}

bool
judge_has(struct history log)
{
    return history_shared(log, confirmed) == confirmed.end;
}

/* Returns a server in `among`, running or not, that has more confirmed writes; -1: none. */
static int
who_has_more(int64_t than, unsigned among)
{
    for (int k = 0; k < group.n; k++) {
        const struct voter *x = &group.server[k];
        if ((among >> k & 1) && !(x->dead && x->comes == WITH_NOTHING) &&
            history_confirmed(history_truncate(confirmed, history_shared(x->log, confirmed))) >
                than)
            return k;
    }
    return -1;
}

int
judge_best(unsigned among)
{
    int best = __builtin_ctz(among), other;
    while ((other = who_has_more(history_shared(group.server[best].log, confirmed), among)) >= 0)
        best = other;
    return best;
}

static bool
is_overtaken(const struct voter *x, unsigned voters)
{
    for (int k = 0; k < group.n; k++)
        if ((voters >> k & 1) && group.server[k].file.promised > x->file.promised)
            return true;
    return false;
}

void
judge_elected(int i, bool may_lack)
{
    const struct voter *x = &group.server[i];
    int64_t has = history_shared(x->log, confirmed), lacks = confirmed.end - has;
    /* If it claims to lack nothing, a later primary may have overtaken it. judge_answers checks
     * that. */
    if (lacks == 0 || (!may_lack && x->v.data != 0))
        return;
    unsigned voters = voter_nodes(x->asked, x->elector.vote.elected.here);
    /* docs/details/group.md: an election does not wait for a server that a primary has removed */
    int other = who_has_more(has, x->asked | members);
    if (other >= 0 && (!x->elector.forced || who_has_more(has, voters) >= 0)) {
        if (!is_overtaken(x, voters)) /* else judge_answers checks it */
            judge_fail(&tally.lost, "%d leads without confirmed writes that %d has", i, other);
        return;
    }
    ++*(other < 0 ? &tally.on_no_disk : &tally.forced);
    trace("%" PRId64 " writes are %s", lacks, other < 0 ? "on no member's disk" : "given up");
    confirmed = history_truncate(confirmed, has);
}

void
judge_answers(int i)
{
    struct history log = group.server[i].log;
    tally.primaries++;
    trace("%d answers clients under %" PRIu64, i, group.server[i].v.primary_token);
    if (!judge_has(log)) {
        judge_fail(&tally.lost, "%" PRId64 " confirmed writes are gone%s",
            confirmed.end - history_shared(log, confirmed),
            who_has_more(history_shared(log, confirmed), members) < 0 ? "" : ", which a disk has");
        confirmed = history_truncate(confirmed, history_shared(log, confirmed));
    }
}

void
judge_renews(int i)
{
    for (int k = 0; k < group.n; k++)
        if (k != i && voter_answers(k))
            judge_fail(&tally.two_answer, "%d and %d both answer", i, k);
}
