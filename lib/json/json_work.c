/* json_work.c - counts the work of one command (see json_work.h).
 */
#include "lib/json/json_work.h"

#include "lib/base/xassert.h"

#define STEPS_ANY_COMMAND (1u << 27)  /* about half a second */
#define STEPS_PER_TOKEN 256u          /* enough for a filter with some twenty conditions */
#define STEPS_PER_BYTE 4u             /* enough to copy a document several times */
#define STEPS_PER_SEARCHED_BYTE 1024u /* enough for an alternation of a hundred words */
#define STEPS_PER_REPORT (1u << 16)

void
json_work_begin(struct json_work *w, json_work_report_fn *report, void *arg)
{
    *w = (struct json_work){
        .limit = STEPS_ANY_COMMAND, .next_report = STEPS_PER_REPORT, .report = report, .arg = arg};
}

void
json_work_allow(struct json_work *w, uint64_t tokens, uint64_t bytes)
{
    w->limit += tokens * STEPS_PER_TOKEN + bytes * STEPS_PER_BYTE;
    w->unsearched += bytes;
}

void
json_work_allow_search(struct json_work *w, uint64_t bytes)
{
    bytes = bytes < w->unsearched ? bytes : w->unsearched;
    w->unsearched -= bytes;
    w->limit += bytes * STEPS_PER_SEARCHED_BYTE;
}

bool
json_work_stop(struct json_work *w, enum json_stop why)
{
    xassert(why != JSON_STOP_NONE);
    if (!w->stop)
        w->stop = why;
    w->next_report = 0;
    return false;
}

bool
json_work_report(struct json_work *w)
{
    uint64_t steps = w->done - w->reported;
    if (w->stop)
        return false;
    if (w->done > w->limit)
        return json_work_stop(w, JSON_STOP_STEPS);
    w->reported = w->done;
    w->next_report = w->done + STEPS_PER_REPORT;
    return !w->report || w->report(w->arg, steps) || json_work_stop(w, JSON_STOP_OWNER);
}
