/* test_exec_role.c - writes of clients at the moment in which the server begins to follow. */
#include <criterion/criterion.h>
#include <string.h>

#include "runtime/exec/exec_ahead.h"
#include "shm/alloc/shm_epoch.h"
#include "shm/tx/shm_mode.h"
#include "tests/lib/rig.h"

static struct rig k;

/* Without a new look at the role, as of a worker that stood still behind the last one. */
static enum exec_result
run_late(const char *text, struct buf *reply)
{
    struct rig_line l;
    struct resp_out out = {.buf = reply, .version = 2};
    rig_line_parse(&k, &l, text);
    shm_epoch_enter(&k.region, k.engine.slot);
    enum exec_result result = exec_run(&k.engine, &k.session, l.argc, l.argv, &out);
    shm_epoch_leave(&k.region, k.engine.slot);
    rig_line_free(&l);
    return result;
}

Test(role, what_was_let_through_before_changes_nothing)
{
    static const char *const writes[] = {"SET a 2", "MSET a 2 b 2", "RENAME a b", "FLUSHALL",
        "EVAL redis.call('SET',KEYS[1],2) 1 a", "EXEC"};
    struct buf reply;
    buf_init(&reply);
    rig_open(&k, 16);
    rig_do(&k, "SET a 1", NULL);
    uint64_t digest = rig_digest(&k);
    exec_ahead_begin(&k.engine);
    shm_mode_set_role(&k.region, RIG_OWN, SHM_ROLE_REPLICA);
    for (size_t i = 0; i < sizeof writes / sizeof writes[0]; i++) {
        if (strcmp(writes[i], "EXEC") == 0) {
            cr_assert_eq(run_late("MULTI", &reply), EXEC_DONE);
            cr_assert_eq(run_late("INCR a", &reply), EXEC_DONE);
        }
        buf_truncate(&reply, 0);
        cr_assert_eq(run_late(writes[i], &reply), EXEC_AGAIN, "%s", writes[i]);
        cr_assert_eq(reply.len, 0);
        cr_assert_eq(rig_digest(&k), digest, "%s", writes[i]);
    }
    exec_ahead_begin(&k.engine);
    cr_assert_eq(run_late("EXEC", &reply), EXEC_DONE);
    cr_assert(reply.len > 10 && strstr(reply.data, "READONLY"));
    cr_assert_eq(rig_digest(&k), digest);
    buf_destroy(&reply);
    rig_close(&k);
}
