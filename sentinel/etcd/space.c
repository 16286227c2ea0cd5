/* space.c - see space.h. */
#include "sentinel/etcd/space.h"

#include <inttypes.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/groups/consensus.h"

#define CHECK_MS 10000
#define TROUBLE_CHECK_MS 1000 /* while heartbeats fail */
#define ASK_MS 3000
#define WORK_MS 120000
#define LARGE_BYTES (INT64_C(1) << 30)
#define STATUS_OK 200

static void
space_finish(struct sentinel *s)
{
    etcd_of(s)->frees_space = false;
    etcd_of(s)->space_checked_ms = clock_ms();
}

static void
space_fail(struct sentinel *s, const char *step, const char *why)
{
    log_warning("cannot %s etcd: %s; trying again. Check the free space in %s", step, why,
        etcd_of(s)->process.dir);
    space_finish(s);
}

static void
space_disarmed(void *s, long status, const json_t *answer, const char *why)
{
    (void)answer;
    if (status == STATUS_OK)
        log_notice("cleared a NOSPACE alarm of etcd");
    else
        space_fail(s, "clear the alarm of", why);
}

/* It clears the alarms of all members, because some may be gone. A member that is still full raises
 * its alarm again. */
static void
space_alarms_listed(void *s, long status, const json_t *answer, const char *why)
{
    const json_t *alarms = json_object_get(answer, "alarms");
    if (status != STATUS_OK) {
        space_fail(s, "list the alarms of", why);
        return;
    }
    for (size_t i = 0; i < json_array_size(alarms); i++) {
        const json_t *alarm = json_array_get(alarms, i);
        if (strcmp(json_string_value(json_object_get(alarm, "alarm")) ?: "", "NOSPACE") == 0)
            etcd_cluster_call_local(s, "/v3/maintenance/alarm",
                json_pack("{s:s, s:s, s:O*}", "action", "DEACTIVATE", "alarm", "NOSPACE",
                    "memberID", json_object_get(alarm, "memberID")),
                ASK_MS, space_disarmed);
    }
    space_finish(s);
}

static void
space_defragmented(void *s, long status, const json_t *answer, const char *why)
{
    (void)answer;
    if (status == STATUS_OK)
        etcd_cluster_call_local(s, "/v3/maintenance/alarm", json_pack("{s:s}", "action", "GET"),
            ASK_MS, space_alarms_listed);
    else
        space_fail(s, "defragment", why);
}

static void
space_compacted(void *s, long status, const json_t *answer, const char *why)
{
    (void)answer;
    if (status == STATUS_OK || strstr(why, "has been compacted")) /* by another sentinel */
        etcd_cluster_call_local(
            s, "/v3/maintenance/defragment", json_object(), WORK_MS, space_defragmented);
    else
        space_fail(s, "compact", why);
}

static bool
has_alarm(const json_t *status)
{
    const json_t *errors = json_object_get(status, "errors");
    for (size_t i = 0; i < json_array_size(errors); i++)
        if (strstr(json_string_value(json_array_get(errors, i)) ?: "", "NOSPACE"))
            return true;
    return false;
}

/* A member answers nothing while it defragments, and all reach the size together. So each lets as
 * many checks pass as there are members before it in the record. */
static bool
has_turn(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    const json_t *all = etcd_members_recorded(e);
    unsigned before = 0;
    while (before < json_array_size(all) &&
        strcmp(etcd_members_text(json_array_get(all, before), "id"), s->id) != 0)
        before++;
    return e->space_waits++ >= before;
}

static void
space_checked(void *s, long status, const json_t *answer, const char *why)
{
    const int64_t bytes = store_number(answer, "dbSize");
    const json_int_t revision = store_number(json_object_get(answer, "header"), "revision");
    (void)why;
    if (status != STATUS_OK || !store_number(answer, "leader") ||
        (!has_alarm(answer) && (bytes < LARGE_BYTES || !has_turn(s)))) {
        space_finish(s);
        return;
    }
    etcd_of(s)->space_waits = 0;
    log_warning("etcd %s, with %" PRId64 " MB of data: compacting and defragmenting it",
        has_alarm(answer) ? "has a NOSPACE alarm" : "is half full", bytes >> 20);
    etcd_cluster_call_local(s, "/v3/kv/compaction",
        json_pack("{s:I, s:b}", "revision", revision, "physical", 1), WORK_MS, space_compacted);
}

void
space_turn(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    const bool has_trouble = consensus_silent_ms(s) > consensus_period_ms(s) * 3 / 2;
    if (!e->member || e->frees_space || e->learner[0] ||
        clock_ms() - e->space_checked_ms < (has_trouble ? TROUBLE_CHECK_MS : CHECK_MS))
        return;
    e->frees_space = true;
    etcd_cluster_call_local(s, "/v3/maintenance/status", json_object(), ASK_MS, space_checked);
}
