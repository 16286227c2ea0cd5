/* verdict.c - see verdict.h. */
#include "lib/topology/verdict.h"

#include "lib/base/xassert.h"

#define ELECTION_MS 5000 /* etcd may need this long to elect its Raft leader */
#define MISSED_HEARTBEATS 3
#define DETOUR_MS 6000 /* with one broken link, an agent may ask two members of etcd in vain */
#define WITNESSES_MIN 2u

static bool
is_majority(unsigned count, unsigned witnesses)
{
    xassert(count <= witnesses);
    return count >= WITNESSES_MIN && 2 * count > witnesses;
}

bool
verdict_is_missed(const struct verdict_reports *r)
{
    return is_majority(r->missing, r->witnesses);
}

/* Heartbeats also stop when etcd has trouble. The agent gets the time to overcome that, unless the
 * witnesses confirm that the server is gone too. */
static bool
lacks_heartbeat(const struct verdict_facts *f)
{
    int64_t grace_ms = MISSED_HEARTBEATS * f->period_ms;
    if (grace_ms < ELECTION_MS)
        grace_ms = ELECTION_MS;
    if (f->reports.witnesses >= WITNESSES_MIN)
        grace_ms += DETOUR_MS;
    return f->silent_ms > f->timeout_ms &&
        (verdict_is_missed(&f->reports) || (f->silent_ms > grace_ms && f->listened_ms > grace_ms));
}

enum verdict
verdict_decide(const struct verdict_facts *f)
{
    if (lacks_heartbeat(f))
        return VERDICT_SILENT;
    if (f->reports_itself)
        return VERDICT_REPORTED;
    return is_majority(f->reports.timed_out, f->reports.witnesses) ? VERDICT_UNREACHABLE
                                                                   : VERDICT_UP;
}

bool
verdict_is_failure(enum verdict v)
{
    return v == VERDICT_SILENT || v == VERDICT_REPORTED;
}
