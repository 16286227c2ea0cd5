/* test_exec_shards.c - commands and their shards: those that are read-only or switched off give a clear error, and the others
 * serve; what a command reads from several without a lock is of one moment. */
#include <criterion/criterion.h>
#include <criterion/logging.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/server/control.h"
#include "shm/index/shm_table.h"
#include "tests/lib/rig.h"

#define READS 20000

static struct rig k;
static unsigned shard; /* of the key a */
static char other[16]; /* a key of another shard */

static unsigned
shard_of(const char *key)
{
    return shm_region_shard(&k.region, shm_table_position(&k.region, key, strlen(key), false));
}

static void
set_up(void)
{
    rig_open(&k, 16);
    shard = shard_of("a");
    for (int i = 0; other[0] == '\0' || shard_of(other) == shard; i++)
        snprintf(other, sizeof other, "b%d", i);
    rig_do(&k, "SET a 1; HSET h f v", NULL);
}

static void
tear_down(void)
{
    rig_close(&k);
}

static void
switch_to(enum shm_shard_state state)
{
    atomic_store(&k.region.locks[shard].state, state);
}

/* Does the answer begin so? */
static bool
answers(const char *line, const char *begin)
{
    struct buf reply;
    buf_init(&reply);
    rig_do(&k, line, &reply);
    bool ok = reply.len >= strlen(begin) && memcmp(reply.data, begin, strlen(begin)) == 0;
    if (!ok)
        cr_log_info("%s answers %.*s", line, (int)reply.len, reply.data);
    buf_destroy(&reply);
    return ok;
}

static void
others_serve(void)
{
    char line[64];
    snprintf(line, sizeof line, "SET %s 2", other);
    cr_assert(answers(line, "+OK"));
    snprintf(line, sizeof line, "GET %s", other);
    cr_assert(answers(line, "$1\r\n2"));
}

TestSuite(exec_shards, .init = set_up, .fini = tear_down);

Test(exec_shards, read_only)
{
    switch_to(SHM_SHARD_READONLY);
    cr_assert(answers("GET a", "$1\r\n1"));
    cr_assert(answers("STRLEN a", ":1"));
    cr_assert(answers("SET a 2", "-ERR shard "));
    cr_assert(answers("DEL a", "-ERR shard "));
    cr_assert(answers("MSET a 2 b 3 c 4 d 5", "-ERR shard "));
    cr_assert(answers("FLUSHALL", "-ERR shard "));
    cr_assert(answers("GET a", "$1\r\n1"));
    others_serve();
}

Test(exec_shards, switched_off)
{
    switch_to(SHM_SHARD_OFF);
    shm_region_dbroot(&k.region, shard, 0)->tree.root = 0x123456789ABCull; /* who follows it dies */
    cr_assert(answers("GET a", "-ERR shard "));
    cr_assert(answers("EXISTS a", "-ERR shard "));
    cr_assert(answers("MGET a b c d", "-ERR shard "));
    cr_assert(answers("SET a 2", "-ERR shard "));
    cr_assert(answers("EXPIRE a 10", "-ERR shard "));
    cr_assert(answers("RENAME a z", "-ERR shard "));
    cr_assert(answers("FLUSHDB", "-ERR shard "));
    cr_assert(answers("KEYS *", "-ERR shard "));
    cr_assert(answers("DEBUG CHECK-REGION", "-ERR "));
    rig_do(&k, "!expire; !reclaim", NULL);
    others_serve();
}

/* Another process gives all keys a new value at once: in place, as a longer entry, after a deletion, as one that does not fit
 * into a block. */
static void
write_all_along(pid_t reader)
{
    static const char *const lines[] = {"MSET a 1 b 1 c 1 d 1", "MSET a 2 b 2 c 2 d 2",
        "MSET a @bytes:x:300 b @bytes:x:300 c @bytes:x:300 d @bytes:x:300", "DEL a b c d",
        "MSET a 3 b 3 c 3 d 3",
        "MSET a @bytes:y:9000 b @bytes:y:9000 c @bytes:y:9000 d @bytes:y:9000"};
    rig_child(&k, RIG_BYSTANDER);
    for (unsigned i = 0; !atomic_load(&k.page->stop) && getppid() == reader;
         i++) /* which may fail */
        rig_do(&k, lines[i % (sizeof lines / sizeof lines[0])], NULL);
    _exit(0);
}

Test(exec_shards, several_keys_are_of_one_moment, .timeout = 600)
{
    unsigned copied = 0, changes = 0;
    char last[64] = "";
    int status;
    rig_do(&k, "MSET a 1 b 1 c 1 d 1", NULL);
    pid_t reader = getpid(), writer = fork();
    if (writer == 0)
        write_all_along(reader);
    for (unsigned i = 0; i < READS; i++) {
        struct buf reply;
        buf_init(&reply);
        memset(k.engine.copies, 0, sizeof k.engine.copies);
        rig_do(&k, "MGET a b c d", &reply);
        size_t each = (reply.len - 4) / 4;
        for (unsigned j = 1; j < 4; j++)
            cr_assert(memcmp(reply.data + 4, reply.data + 4 + j * each, each) == 0, "%.*s",
                (int)reply.len, reply.data);
        copied += k.engine.copies[0] != NULL;
        changes += strncmp(last, reply.data, sizeof last - 1) != 0;
        snprintf(last, sizeof last, "%.*s",
            (int)(reply.len < sizeof last ? reply.len : sizeof last - 1), reply.data);
        buf_destroy(&reply);
    }
    atomic_store(&k.page->stop, 1);
    cr_assert(waitpid(writer, &status, 0) == writer && status == 0);
    cr_assert(
        copied > 0 && changes > 0, "%u reads without locks, %u changes seen", copied, changes);
}

Test(exec_clock, the_last_millisecond_is_current_until_a_command_uses_a_later_one)
{
    static struct control_sh control;
    static struct engine own = {.control = &control};
    struct cmd c = {.engine = &own};
    bool current;
    do { /* until the clock has not ticked during the question */
        c.time_ms = clock_wall_ms() - 1;
        current = exec_tx_clock_is_current(&c);
    } while (clock_wall_ms() != c.time_ms + 1);
    cr_assert(current);
    c.time_ms = clock_wall_ms() - 2;
    cr_assert_not(exec_tx_clock_is_current(&c));
    c.time_ms = cmd_read_clock(&own) - 1;
    cr_assert_not(exec_tx_clock_is_current(&c));
}
