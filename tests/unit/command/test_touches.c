/* test_touches.c - a command that takes some elements of a large value counts these, not all, and a copy
 * of the value is made only if half of them go or more. */
#include "types/common/touches.h"

#include <criterion/criterion.h>
#include <string.h>

#include "runtime/call/command_table.h"
#include "runtime/exec/own_write.h"
#include "tests/lib/rig.h"

#define MEMBERS 120000u

static struct rig k;

static void
expect(const char *name, const char *count, uint64_t touched, bool copied)
{
    struct cmd c;
    struct resp_arg argv[] = {{.data = name, .len = strlen(name)}, {.data = "s", .len = 1},
        {.data = count, .len = strlen(count)}};
    struct cmd_key key = {
        .arg = 1, .position = shm_table_position(&k.region, "s", 1, k.engine.cluster)};
    key.shard = (uint16_t)shm_region_shard(&k.region, key.position);
    cr_assert(own_write_begin(&c, &k.engine, &key.shard, 1, SHM_LOCK_PATIENT));
    c.row = command_find(name, strlen(name));
    c.argc = 3;
    c.argv = argv;
    c.keys = &key;
    c.nkeys = 1;
    uint64_t n = c.row->touches(&c);
    cr_expect_eq(n, touched, "%s %s touches %lu", name, count, (unsigned long)n);
    if (c.row->stores)
        cr_expect_eq(c.row->stores(&c, n) == 0, copied, "%s %s", name, count);
    cr_assert(own_write_commit(&c));
}

Test(touches, what_goes_counts)
{
    rig_open(&k, 32);
    rig_do(&k, "SADD s @names:a:0:30000 @names:b:0:30000; SADD s @names:c:0:30000 @names:d:0:30000",
        NULL);
    expect("spop", "9999", 9999, false);
    expect("spop", "10000", 10000, false);
    expect("spop", "59999", 59999, false);
    expect("spop", "60000", 60000, true);
    expect("spop", "1000000", MEMBERS, true);
    expect("srandmember", "10000", 10000, false);
    expect("srandmember", "-1000000", 1000000, false);
    rig_close(&k);
}
