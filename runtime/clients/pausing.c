/* pausing.c - CLIENT PAUSE: which requests it holds back until its end.
 *
 * With WRITE these are, as in Redis, those that change data or tell others something: PUBLISH,
 * PFCOUNT, which may note its result, and scripts that do not promise to write nothing. EXEC is
 * held back for any of its commands.
 *
 * Process: workers. Locks: none.
 */
#include "runtime/exec/multi.h"
#include "runtime/server/check.h"
#include "runtime/server/control.h"

static bool
may_replicate(
    struct engine *e, const struct command_row *row, int argc, const struct resp_arg *argv)
{
    return (row->flags & (CMD_WRITE | CMD_MAY_REPLICATE)) &&
        !(row->only_reads && row->only_reads(e, argc, argv));
}

bool
pausing_holds(const struct check_request *q)
{
    const struct multi *m = q->session->multi;
    if (atomic_load(&q->engine->control->pause_all))
        return true;
    if (q->row->in_multi != IN_MULTI_EXEC || !m)
        return may_replicate(q->engine, q->row, q->argc, q->argv);
    for (int i = 0; i < m->count; i++)
        if (may_replicate(q->engine, m->command[i].row, m->command[i].argc, m->command[i].argv))
            return true;
    return false;
}
