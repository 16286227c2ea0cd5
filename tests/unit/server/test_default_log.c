/* test_default_log.c - how long writes wait for the default log, and which settings have one. */
#include <criterion/criterion.h>

#include "runtime/server/default_log.h"

#define MS 1000000LL

/* A writer tries each `step_ms` for `stall_ms`, and then runs freely for `free_ms`. Returns the
 * milliseconds that it has waited when the log pauses; -1: it does not within an hour. */
static int64_t
waited_until_pause(int64_t step_ms, int64_t stall_ms, int64_t free_ms, bool others_commit)
{
    struct default_log_patience p = {0};
    uint64_t commits = 0;
    int64_t waited_ms = 0;
    for (int64_t now_ms = 1; now_ms < 3600000; now_ms += free_ms, commits++)
        for (int64_t at_ms = 0; at_ms < stall_ms; at_ms += step_ms) {
            if (!default_log_may_wait(&p, now_ms * MS, commits))
                return waited_ms;
            now_ms += step_ms;
            waited_ms += step_ms;
            commits += others_commit;
        }
    return -1;
}

Test(default_log, one_stall_is_bounded)
{
    for (int64_t step_ms = 1; step_ms <= 64; step_ms *= 2) {
        const int64_t ms = waited_until_pause(step_ms, 100000, 0, false);
        cr_assert(ms >= DEFAULT_LOG_WAIT_MS && ms <= DEFAULT_LOG_WAIT_MS * 5 / 4 + step_ms,
            "steps of %ld ms: %ld", step_ms, ms);
    }
    const int64_t ms = waited_until_pause(1, 100000, 0, true);
    cr_assert(ms > 0 && ms <= DEFAULT_LOG_WAIT_MS * 5 / 4, "%ld", ms);
}

Test(default_log, many_short_stalls_add_up)
{
    cr_assert_gt(waited_until_pause(1, 20, 20, false), 0);
    cr_assert_gt(waited_until_pause(1, 20, 100, false), 0);
}

Test(default_log, rare_stalls_are_forgotten)
{
    cr_assert_eq(waited_until_pause(1, 20, 300, false), -1);
    cr_assert_eq(waited_until_pause(1, 150, 10000, false), -1);
}

Test(default_log, settings_say_whether_the_data_may_go)
{
    static struct config_sh c;
    const struct param *policies = &params[PARAM_MAXMEMORY_POLICY];
    config_defaults(&c);
    cr_assert(config_has_default_log(&c) && !config_requires_log(&c));
    for (int i = 0; policies->words[i]; i++) {
        c.number[PARAM_MAXMEMORY_POLICY] = i;
        cr_assert_eq(config_wants_log(&c), !strstr(policies->words[i], "allkeys"));
    }
    static const struct {
        enum param_id id;
        int64_t value;
    } without[] = {{PARAM_SAVE, 0}, {PARAM_APPENDONLY, 0}, {PARAM_CLUSTER_ENABLED, 1},
        {PARAM_QUORUM_MEMBERS, 9}};
    for (size_t i = 0; i < sizeof without / sizeof without[0]; i++) {
        config_defaults(&c);
        c.number[without[i].id] = without[i].value;
        cr_assert_not(config_wants_log(&c), "%s", params[without[i].id].name);
        c.number[PARAM_APPENDONLY] = 1;
        cr_assert(config_wants_log(&c) && !config_has_default_log(&c));
    }
}
