/* test_long_read.c - a long command lets others have its shards: who changes what it reads turns
 * back, all others go on, and a dead reader holds up nobody. */
#include <criterion/criterion.h>
#include <criterion/logging.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "runtime/exec/keyspace.h"
#include "runtime/long/long_queue.h"
#include "runtime/long/long_read.h"
#include "runtime/server/part.h"
#include "shm/shm_crash.h"
#include "shm/tx/shm_lock.h"
#include "shm/index/shm_read.h"
#include "shm/alloc/shm_span.h"
#include "tests/lib/rig.h"

extern const struct part part_long_read, part_long_queue;

static struct rig k;
static struct rig_line reading;
static struct cmd reader;
static struct buf reply;

/* The wall clock moves on by so much, once, when a long command has found a key. */
static int64_t passes_ms;
static uint64_t hits_before;

int64_t __real_clock_ns(void);
int64_t __wrap_clock_ns(void);

int64_t
__wrap_clock_ns(void)
{
    if (passes_ms && k.engine.exec.long_reads && k.engine.exec.hits > hits_before) {
        atomic_fetch_add(&k.page->clock_ms, passes_ms);
        passes_ms = 0;
    }
    return __real_clock_ns();
}

static void
let_time_pass(int64_t ms)
{
    hits_before = k.engine.exec.hits;
    passes_ms = ms;
}

static void (*behind_abort)(void); /* runs once, when the next transaction has been undone */

void __real_shm_tx_abort(struct shm_tx *tx);
void __wrap_shm_tx_abort(struct shm_tx *tx);

void
__wrap_shm_tx_abort(struct shm_tx *tx)
{
    void (*once)(void) = behind_abort;
    behind_abort = NULL;
    __real_shm_tx_abort(tx);
    if (once)
        once();
}

static void
set_up(void)
{
    rig_open(&k, 24);
    rig_do(&k, "SADD set @names:m:0:20000; SADD few a b; SET string x; SET brief x PX 1000", NULL);
    k.engine.exec.reads_long = true;
    rig_tries = 20; /* a refused one is to end */
    buf_init(&reply);
}

static void
tear_down(void)
{
    rig_close(&k);
}

static void
enter(void)
{
    static const uint16_t all[] = {0, 1, 2, 3};
    shm_tx_enter_read(&k.engine.tx, all, k.region.nshards);
    cr_assert(k.engine.tx.want == SHM_WANT_NOTHING);
}

/* The shards are held for this command. */
static void
enter_for(const char *line)
{
    static struct resp_out out;
    out = (struct resp_out){.buf = &reply, .version = 2};
    rig_line_free(&reading);
    rig_line_parse(&k, &reading, line);
    cr_assert(exec_replay_open(&reader, &k.engine, &k.session, reading.argc, reading.argv, &out) ==
        EXEC_REPLAY_READY);
    enter();
}

/* A command looks at the keys of this line, and others have the locks. */
static void
begin(const char *line)
{
    enter_for(line);
    cr_assert(long_read_begin(&reader));
    shm_tx_leave_read(&k.engine.tx);
}

static void
end(void)
{
    long_read_end(&k.engine);
    long_queue_leave(&k.engine, &k.session);
}

/* A successor takes the slot of a process that has ended. */
static void
inherit_tickets(unsigned slot)
{
    const unsigned own = k.engine.slot;
    k.engine.slot = slot;
    part_long_queue.inherit(&k.engine);
    k.engine.slot = own;
}

/* Does another process get it done now? If not, its ticket stays until the next call. */
static bool
goes_on(const char *line)
{
    struct rig_line l = {0};
    int status;
    rig_line_parse(&k, &l, line);
    inherit_tickets(RIG_BYSTANDER);
    struct long_ticket *own = k.session.ticket;
    k.session.ticket = NULL; /* the child's request is another one */
    pid_t pid = rig_start(&k, RIG_BYSTANDER, false, 0, &l);
    k.session.ticket = own;
    cr_assert(waitpid(pid, &status, 0) == pid);
    cr_assert(WIFEXITED(status) && (WEXITSTATUS(status) == 0 || WEXITSTATUS(status) == 2),
        "%s: status %x", line, status);
    rig_line_free(&l);
    return WEXITSTATUS(status) == 0;
}

TestSuite(long_read, .init = set_up, .fini = tear_down);

Test(long_read, changes_wait)
{
    static const char *const changes[] = {"SADD set x", "SREM set m1", "DEL set", "SET set x",
        "EXPIRE set 10", "RENAME set other", "RENAME few set", "SMOVE few set a", "SPOP set",
        "SUNIONSTORE set few", "MOVE set 1", "FLUSHDB", "FLUSHALL", "SWAPDB 0 1",
        "EVAL return(redis.call('DEL',KEYS[1])) 1 set",
        "!talk MULTI | SET string y | DEL set | EXEC"};
    static const char *const others[] = {"SADD few x", "SET string y", "SET new x", "SCARD set",
        "SISMEMBER set m1", "SMEMBERS set", "DEL string", "SUNIONSTORE other set few"};
    uint64_t before = rig_digest(&k);
    begin("SMEMBERS set");
    for (unsigned i = 0; i < sizeof changes / sizeof changes[0]; i++)
        cr_expect(!goes_on(changes[i]), "%s went on", changes[i]);
    cr_expect(rig_digest(&k) == before);
    for (unsigned i = 0; i < sizeof others / sizeof others[0]; i++)
        cr_expect(goes_on(others[i]), "%s waited", others[i]);
    end();
    cr_expect(goes_on("SREM set m1"));
    rig_check(&k, "afterwards");
}

/* A command also reads the keys whose names begin so. */
Test(long_read, changes_of_names_wait)
{
    static const char *const changes[] = {"SET key:1 x", "SET key:new x", "DEL key:1",
        "EXPIRE key:1 10", "RENAME few key:2", "SUNIONSTORE key:3 few", "FLUSHDB"};
    static const char *const others[] = {"SET key x", "SET keys:1 x", "GET key:1", "SADD few x"};
    const struct resp_arg prefix = {.data = "key:", .len = 4};
    const struct resp_arg longer = {.data = "a name that is longer than others:", .len = 34};
    rig_do(&k, "DEL brief; SET key:1 x; SET key:brief x PX 1000", NULL);
    begin("SMEMBERS set");
    enter();
    cr_assert(long_read_add_names(&reader, &prefix));
    cr_assert(long_read_add_names(&reader, &longer));
    shm_tx_leave_read(&k.engine.tx);
    for (unsigned i = 0; i < sizeof changes / sizeof changes[0]; i++)
        cr_expect(!goes_on(changes[i]), "%s went on", changes[i]);
    for (unsigned i = 0; i < sizeof others / sizeof others[0]; i++)
        cr_expect(goes_on(others[i]), "%s waited", others[i]);
    uint64_t before = rig_digest(&k);
    cr_expect(goes_on("!clock 2000"));
    cr_expect(goes_on("!expire"));
    cr_expect(rig_digest(&k) == before);
    end();
    cr_expect(goes_on("SET key:1 y"));
    begin("SMEMBERS set");
    cr_expect(goes_on("SET key:1 z"));
    end();
}

/* May the command of this line begin now? If not, it has a ticket. */
static bool
has_turn(const char *line)
{
    enter_for(line);
    bool began = long_read_begin(&reader);
    shm_tx_leave_read(&k.engine.tx);
    long_read_end(&k.engine);
    return began;
}

/* The same for a new request, which leaves at once. */
static bool
may_begin(const char *line)
{
    bool began = has_turn(line);
    end();
    return began;
}

/* Else the value would be made again and again, as long as somebody reads keys of such names. */
Test(long_read, a_key_that_is_made_is_not_kept_out)
{
    const struct resp_arg prefix = {.data = "key:", .len = 4};
    for (unsigned turn = 0; turn < 2; turn++) {
        enter_for("SMEMBERS string");
        cr_assert(long_read_begin(&reader));
        cr_expect(long_read_add_names(&reader, &prefix) == (turn == 0));
        shm_tx_leave_read(&k.engine.tx);
        cr_expect(goes_on("SUNIONSTORE key:3 set") == (turn == 1));
        end();
    }
}

Test(long_read, nothing_moves)
{
    struct key_ref ref;
    begin("SMEMBERS brief");
    enter();
    cr_assert(keyspace_peek(&reader, 0, &ref));
    const struct shm_entry_sh *entry = ref.place.entry;
    shm_tx_leave_read(&k.engine.tx);
    cr_expect(goes_on("!clock 2000"));
    cr_expect(goes_on("!expire"));
    cr_expect(goes_on("!gather 1"));
    enter();
    cr_expect(keyspace_find_at(&reader, 0, reader.keys[0].position, "brief", 5, &ref));
    cr_expect(ref.place.entry == entry);
    shm_tx_leave_read(&k.engine.tx);
    end();
    cr_expect(goes_on("!expire"));
    enter();
    cr_expect(!keyspace_find_at(&reader, 0, reader.keys[0].position, "brief", 5, &ref));
    shm_tx_leave_read(&k.engine.tx);
}

/* The place of all its keys' entries, added up. */
static uint64_t
places(void)
{
    struct key_ref ref;
    uint64_t sum = 0;
    enter();
    for (unsigned i = 0; i < reader.nkeys; i++) {
        cr_assert(keyspace_peek(&reader, i, &ref));
        sum += shm_off_of(&k.region, ref.place.entry) * (i + 1);
    }
    shm_tx_leave_read(&k.engine.tx);
    return sum;
}

/* The index has large values and small ones that are read side by side. */
Test(long_read, nothing_moves_behind_a_large_value)
{
    char line[512] = "SUNION", add[80];
    rig_do(&k, "SET first @bytes:x:4000000", NULL);
    for (unsigned i = 0; i < 100; i++) {
        snprintf(
            add, sizeof add, "SADD s%u a b c; SADD large%u @bytes:x:4000 @names:m:0:600", i, i);
        rig_do(&k, add, NULL);
        snprintf(line + strlen(line), sizeof line - strlen(line), " s%u", i);
    }
    rig_do(&k, "DEL first; !reclaim-all", NULL);
    begin(line);
    uint64_t before = places();
    cr_expect(goes_on("!gather 1"));
    cr_expect(places() == before);
    cr_expect(!goes_on("SADD s99 x"));
    cr_expect(!goes_on("SADD s10 x"));
    end();
    cr_expect(goes_on("!gather 1"));
    cr_expect(places() != before);
}

/* A writer who has turned back comes before the next reader. */
Test(long_read, writers_come_first)
{
    begin("SMEMBERS set");
    cr_expect(!goes_on("SADD set x"));
    end();
    enter();
    cr_expect(!long_read_begin(&reader));
    cr_expect(k.engine.tx.want == SHM_WANT_LOCK);
    shm_tx_leave_read(&k.engine.tx);
    cr_expect(goes_on("SADD set x"));
    begin("SMEMBERS set");
    end();
}

/* So it is whatever the writer waits for. */
static void
comes_first(const char *writer, const char *line)
{
    begin(line);
    cr_expect(!goes_on(writer), "%s went on", writer);
    end();
    cr_expect(!may_begin(line), "%s came before %s", line, writer);
    cr_expect(goes_on(writer), "%s waited", writer);
}

Test(long_read, writers_come_first_whatever_is_read)
{
    comes_first("SADD set x", "SMEMBERS set");
    comes_first("MSET @pairs:new:0:5000", "KEYS *");
    comes_first("FLUSHALL", "KEYS *");
}

/* The writer turns back at one key, and its ticket names the other one too. */
Test(long_read, tickets_name_all_keys)
{
    static const char *const writers[] = {"SMOVE set few m1", "DEL set x y few",
        "!talk MULTI | DEL set | SADD few x | EXEC",
        "EVAL return(redis.call('DEL',KEYS[1])) 2 set few"};
    for (unsigned i = 0; i < sizeof writers / sizeof writers[0]; i++) {
        begin("SMEMBERS set");
        cr_assert(!goes_on(writers[i]), "%s went on", writers[i]);
        end();
        cr_expect(!may_begin("SMEMBERS few"), "a reader came before %s", writers[i]);
        cr_expect(may_begin("SMEMBERS string"), "%s held up another key", writers[i]);
        inherit_tickets(RIG_BYSTANDER);
        cr_expect(may_begin("SMEMBERS few"), "the ticket of %s has stayed", writers[i]);
    }
}

/* Readers share a key with older readers, and wait for older writers but not for younger ones. */
Test(long_read, only_older_conflicts_count)
{
    begin("SMEMBERS set");
    cr_assert(!goes_on("SUNIONSTORE set few"));
    long_read_end(&k.engine);
    cr_expect(has_turn("SMEMBERS set"));
    end();
    cr_expect(!may_begin("SMEMBERS set"));
    cr_expect(may_begin("SMEMBERS few"));
}

/* A process has more tickets than it can show. The reader waits for the last of them. */
Test(long_read, hidden_tickets_keep_their_turn)
{
    enum { WRITERS = 50 };
    static struct session writers[WRITERS];
    for (unsigned i = 0; i < WRITERS; i++) {
        enter_for("SADD set x");
        shm_tx_leave_read(&k.engine.tx);
        reader.session = &writers[i];
        cr_assert(long_queue_join(&reader, true));
    }
    for (unsigned i = 0; i < WRITERS; i++) {
        cr_assert(!has_turn("SMEMBERS set"), "it came before writer %u", i);
        long_queue_leave(&k.engine, &writers[i * 7 % WRITERS]);
    }
    cr_expect(may_begin("SMEMBERS set"));
    cr_expect(!long_queue_has_tickets(k.engine.control, k.engine.slot));
}

/* Runs the lines in this process. Do their replies end so? */
static bool
answers(const char *lines, const char *end)
{
    size_t n = strlen(end);
    buf_clear(&reply, SIZE_MAX);
    rig_do(&k, lines, &reply);
    return reply.len >= n && memcmp(reply.data + reply.len - n, end, n) == 0;
}

static void
let_few_expire(void)
{
    cr_assert(goes_on("PEXPIRE few 1"));
    atomic_fetch_add(&k.page->clock_ms, 10);
}

/* A source expires while a command has no locks, before it begins to build its value. Its deletion
 * is in the command's record of the log, not in one behind it. */
Test(long_read, the_log_is_told_of_expired_sources)
{
    rig_log_on(&k);
    behind_abort = let_few_expire;
    cr_expect(answers("SUNIONSTORE to set few", ":20000\r\n"));
    rig_drain_log(&k);
    cr_expect(k.records[RIG_BYSTANDER] == 1);
    cr_expect(k.records[RIG_OWN] == 1);
    cr_expect(k.engine.exec.expired == 1);
}

static void
take_key_away(void)
{
    cr_assert(goes_on("DEL k"));
}

/* Another client deletes the key between the look at its size and the command's run. */
Test(long_read, the_large_value_is_gone)
{
    static const char *const cases[][2] = {
        {"GETDEL k", "$-1\r\n"},
        {"GETEX k EX 100", "$-1\r\n"},
        {"GETSET k v; GET k", "$-1\r\n$1\r\nv\r\n"},
        {"SET k v GET; GET k", "$-1\r\n$1\r\nv\r\n"},
        {"SET k v XX GET; EXISTS k", "$-1\r\n:0\r\n"},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        rig_do(&k, "SETRANGE k 11000000 x", NULL);
        behind_abort = take_key_away;
        cr_expect(answers(cases[i][0], cases[i][1]), "%s", cases[i][0]);
        cr_assert(!behind_abort, "%s was not long", cases[i][0]);
    }
}

/* The key expires while the command reads it, and the command begins anew. */
Test(long_read, only_the_last_look_counts)
{
    rig_do(&k, "SETRANGE k 11000000 x; PEXPIRE k 1000", NULL);
    k.engine.exec.hits = k.engine.exec.misses = 0;
    let_time_pass(2000);
    cr_expect(answers("GETEX k PERSIST", "$-1\r\n"));
    cr_expect(k.engine.exec.hits == 0 && k.engine.exec.misses == 1);
}

/* A block may have a command whose number of keys is wrong, so that it has none. */
Test(long_read, commands_without_keys_are_refused)
{
    static const char *const blocks[] = {
        "!talk MULTI | ZMPOP 0 z MIN COUNT 60000 | EXEC",
        "!talk MULTI | BZMPOP 0 5 z MIN COUNT 60000 | EXEC",
        "!talk MULTI | LMPOP 0 l LEFT COUNT 60000 | EXEC",
        "!talk MULTI | BLMPOP 0 5 l LEFT COUNT 60000 | EXEC",
    };
    rig_do(&k, "MSET @pairs:key:0:60000", NULL);
    for (unsigned i = 0; i < sizeof blocks / sizeof blocks[0]; i++)
        cr_expect(answers(blocks[i], "\r\n") && memmem(reply.data, reply.len, "-ERR", 4), "%s",
            blocks[i]);
}

/* Another client deletes the large value, so the pop waits for data, and is served. */
static void
expect_pop_to_wait(const char *fill, const char *pop, const char *serve)
{
    rig_do(&k, fill, NULL);
    behind_abort = take_key_away;
    rig_do(&k, pop, NULL);
    cr_assert(!behind_abort, "it was not long");
    rig_do(&k, serve, NULL);
    cr_expect(answers("EXISTS k", ":0\r\n"), "it was not served");
}

Test(long_read, blmpop_waits_if_the_list_is_gone)
{
    expect_pop_to_wait(
        "RPUSH k @names:m:0:50000", "!wait BLMPOP 0 1 k LEFT COUNT 50000", "RPUSH k a");
}

Test(long_read, bzmpop_waits_if_the_sorted_set_is_gone)
{
    expect_pop_to_wait(
        "ZADD k @scored:m:0:50000", "!wait BZMPOP 0 1 k MIN COUNT 50000", "ZADD k 1 a");
}

/* A key expires while a block reads others. Somebody may have seen that, so the block does not find
 * the key in or behind its first change, whichever command that is. */
Test(long_read, changes_have_a_new_clock)
{
    static const char *const blocks[] = {
        "!talk MULTI | SINTERCARD 2 set set | PERSIST brief | EXEC",
        "!talk MULTI | SINTERCARD 2 set set | SET string y | PERSIST brief | EXEC",
        "!talk MULTI | SUNIONSTORE to set few | PERSIST brief | EXEC",
        "!talk MULTI | SINTERCARD 2 set set | SORT_RO few BY w* | PERSIST brief | EXEC"};
    for (unsigned i = 0; i < sizeof blocks / sizeof blocks[0]; i++) {
        rig_do(&k, "SET brief x PX 1000", NULL);
        let_time_pass(2000);
        cr_expect(answers(blocks[i], ":0\r\n"), "%s", blocks[i]);
        cr_expect(passes_ms == 0, "%s was not long", blocks[i]);
    }
}

/* Else it would build its value again and again while somebody renews a source that is brief. */
Test(long_read, an_outdated_value_is_made_in_place)
{
    rig_do(&k, "PEXPIRE few 1000", NULL);
    rig_tries = 1;
    let_time_pass(2000);
    cr_expect(answers("SUNIONSTORE to set few", ":20000\r\n"));
    cr_expect(passes_ms == 0);
}

/* Transactions and scripts let the writer come first, too. */
Test(long_read, writers_come_before_blocks)
{
    static const struct {
        const char *before, *line;
    } blocks[] = {{"MULTI; SINTERCARD 2 set set", "EXEC"},
        {"PING", "EVAL_RO return(redis.call('SINTERCARD',2,KEYS[1],KEYS[1])) 1 set"}};
    for (unsigned i = 0; i < sizeof blocks / sizeof blocks[0]; i++) {
        struct rig_line l = {0};
        rig_line_parse(&k, &l, blocks[i].line);
        begin("SMEMBERS set");
        cr_expect(!goes_on("SREM set x"));
        end();
        rig_do(&k, blocks[i].before, NULL);
        cr_assert(!rig_line_run(&k, &l, &reply), "%s came first", blocks[i].line);
        cr_expect(goes_on("SREM set x"));
        cr_expect(answers(blocks[i].line, ":20000\r\n"));
        rig_line_free(&l);
    }
}

/* A field has expired and is not removed yet. Then the hash expires, or another field, behind the
 * block's look at it. */
Test(long_read, expired_fields_hide_no_later_end)
{
    static const char *const ends[] = {"PEXPIRE hash 1000", "HPEXPIRE hash 1000 FIELDS 1 b"};
    for (unsigned i = 0; i < sizeof ends / sizeof ends[0]; i++) {
        rig_do(&k, "DEL hash; HSET hash a 1 b 1 c 1; HPEXPIRE hash 1 FIELDS 1 a", NULL);
        rig_do(&k, ends[i], NULL);
        rig_do(&k, "!clock 10", NULL);
        let_time_pass(2000);
        cr_expect(
            answers("!talk MULTI | HEXISTS hash b | SINTERCARD 2 set set | SET string y | EXEC",
                ":0\r\n:20000\r\n+OK\r\n") == (passes_ms == 0),
            "%s", ends[i]);
        passes_ms = 0;
    }
}

/* A block that only reads is of the moment of its start, whatever expires meanwhile. */
Test(long_read, reading_blocks_have_one_clock)
{
    static const char *const blocks[] = {"!talk MULTI | SINTERCARD 2 set set | PTTL brief | EXEC",
        "EVAL_RO redis.call('SINTERCARD',2,'set','set')return(redis.call('PTTL','brief')) 2 set "
        "brief"};
    for (unsigned i = 0; i < sizeof blocks / sizeof blocks[0]; i++) {
        rig_do(&k, "SET brief x PX 1000", NULL);
        let_time_pass(2000);
        cr_expect(answers(blocks[i], ":1000\r\n"), "%s", blocks[i]);
        cr_expect(passes_ms == 0, "%s was not long", blocks[i]);
    }
}

static const char *renewal; /* runs once, behind the next copy of an entry; then 2 s pass */

typeof(shm_read_entry) __real_shm_read_entry, __wrap_shm_read_entry;

enum shm_read_result
__wrap_shm_read_entry(const struct shm_tree *t, uint64_t position, const char *name, size_t len,
    void *room, size_t bytes, struct shm_clock *clock, const struct shm_ahead *ahead)
{
    enum shm_read_result got = __real_shm_read_entry(
        t, position, name, len, room, bytes, clock, ahead);
    const char *once = renewal;
    renewal = NULL;
    if (once) {
        cr_assert(goes_on(once));
        atomic_fetch_add(&k.page->clock_ms, 2000);
    }
    return got;
}

/* A reader without a lock stands still between its copy and its look at the clock. */
Test(long_read, what_is_renewed_does_not_expire)
{
    static const char *const cases[][3] = {{"GET brief", "PEXPIRE brief 9000", "x\r\n"},
        {"EXISTS brief", "PERSIST brief", ":1\r\n"},
        {"HGET hash f", "HPEXPIRE hash 9000 FIELDS 1 f", "v\r\n"}};
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        rig_do(&k, "SET brief x PX 1000; HSET hash f v; HPEXPIRE hash 1000 FIELDS 1 f", NULL);
        renewal = cases[i][1];
        cr_expect(answers(cases[i][0], cases[i][2]), "%s", cases[i][0]);
        cr_assert(!renewal, "%s took the lock at once", cases[i][0]);
    }
}

/* Others work under the lock for long. Then the reader has it for as long. */
Test(long_read, readers_have_half_of_the_time)
{
    const int64_t work_us = 20000;
    begin("SMEMBERS set");
    enter();
    atomic_store(&k.page->passed, 0);
    pid_t pid = fork();
    if (pid == 0) {
        rig_child(&k, RIG_BYSTANDER);
        shm_tx_enter_read(&k.engine.tx, &reader.keys[0].shard, 1);
        atomic_store(&k.page->passed, 1);
        usleep(work_us);
        shm_tx_leave_read(&k.engine.tx);
        _exit(0);
    }
    while (!atomic_load(&k.page->passed))
        shm_region_rest(&k.region);
    int64_t since_ns = k.engine.exec.long_since_ns;
    while (k.engine.exec.long_since_ns == since_ns)
        shm_region_rest(&k.region);
    cr_expect(k.engine.exec.long_since_ns - since_ns >= work_us * 1000);
    cr_assert(waitpid(pid, NULL, 0) == pid);
    shm_tx_leave_read(&k.engine.tx);
    end();
}

/* Runs the line as an offload worker does, and dies at its n-th point; 0: nowhere. False: it did
 * not. */
static bool
worker_dies(uint64_t n, const char *line)
{
    int status;
    struct rig_line l = {0};
    rig_line_parse(&k, &l, line);
    shm_span_sweep(&k.region, RIG_VICTIM); /* a worker that lived has left its journal's spans */
    pid_t pid = fork();
    if (pid == 0) {
        rig_child(&k, RIG_VICTIM);
        part_long_read.inherit(&k.engine);
        k.engine.exec.reads_long = true;
        shm_lock_take_plain(&k.region.slots[RIG_VICTIM].life, NULL);
        atomic_store(&k.region.slots[RIG_VICTIM].state, SHM_PROC_UP);
        shm_crash_arm(n);
        bool done = rig_line_run(&k, &l, &reply);
        done &= reply.len > reply.off && reply.data[reply.off] != '-';
        atomic_store(&k.page->passed, shm_crash_passed());
        shm_crash_arm(0);
        pthread_mutex_unlock(&k.region.slots[RIG_VICTIM].life);
        _exit(done && !k.engine.exec.long_reads && !long_read_any(&k.engine) ? 0 : 1);
    }
    cr_assert(waitpid(pid, &status, 0) == pid);
    rig_line_free(&l);
    cr_assert(WIFSIGNALED(status) || status == 0, "%s: status %x", line, status);
    return WIFSIGNALED(status);
}

static void
holds_up_nobody(const char *line)
{
    uint64_t n = 1;
    for (; worker_dies(n, line); n++) {
        cr_assert(goes_on("SADD set x"), "after a death at point %lu", (unsigned long)n);
        cr_assert(goes_on("SREM set x"));
        rig_recover(&k);
    }
    cr_log_info("%lu deaths", (unsigned long)n - 1);
#ifdef KVSTASH_CRASH_POINTS
    cr_expect(n > 5);
#endif
    rig_check(&k, "afterwards");
}

Test(long_read, the_dead_hold_up_nobody)
{
    holds_up_nobody("SUNION set few");
    holds_up_nobody(
        "EVAL_RO return(redis.call('SCARD',KEYS[1])+redis.call('SCARD',KEYS[2])) 2 set few");
}

/* A command that stores much does so whole or not at all, and leaves no block behind. It dies now
 * and then while it builds the value, and at every fifth point of its transaction. */
static void
stores_whole(const char *line, const char *undo)
{
    rig_do(&k, undo, NULL);
    uint64_t old = rig_check(&k, "before");
    cr_assert(!worker_dies(0, line));
    uint64_t new = rig_check(&k, line), points = atomic_load(&k.page->passed);
    uint64_t last = points > 150 ? points - 150 : 0, few = points / 10, deaths = 0;
    cr_assert(new != old);
    for (uint64_t n = 1; n <= points; n += n < last ? (last - n < few ? last - n : few) : 5) {
        rig_do(&k, undo, NULL);
        rig_do(&k, "!reclaim-all", NULL);
        if (!worker_dies(n, line)) { /* it rested less often */
            cr_assert(rig_check(&k, line) == new);
            continue;
        }
        deaths++;
        rig_recover(&k);
        shm_span_sweep(&k.region, RIG_VICTIM);
        uint64_t is = rig_check(&k, line);
        cr_assert(is == old || is == new, "%s: death at point %lu", line, (unsigned long)n);
    }
    cr_log_info("%s: %lu deaths", line, (unsigned long)deaths);
}

/* The check after each death reads all keys, so a large value goes when its case has ended. */
Test(long_read, stores_are_whole)
{
    stores_whole("JSON.CLEAR doc $..t", "JSON.SET doc $ @json:10000");
    rig_do(&k, "DEL doc", NULL);
    stores_whole("SUNIONSTORE to set few", "DEL to");
    rig_do(&k, "DEL to", NULL);
    stores_whole("ZRANGESTORE zset zset 0 10500", "ZADD zset @scored:m:0:11000");
    rig_do(&k, "DEL zset; RPUSH list @names:1:0:11000", NULL);
    stores_whole("SORT list STORE to", "DEL to");
    rig_do(&k, "DEL list to", NULL);
    stores_whole("SINTERSTORE string set set", "SET string x");
    rig_do(&k, "SET string x", NULL);
    stores_whole("GETSET huge x", "DEL huge; SETRANGE huge 10300000 x");
    rig_do(&k, "DEL huge", NULL);
    stores_whole(
        "EVAL return(redis.call('SCARD',KEYS[1])+redis.call('SADD','to','a')) 1 set", "DEL to");
    stores_whole(
        "EVAL return(redis.call('SUNIONSTORE',KEYS[1],'set')+redis.call('SADD','to','a')) 1 to",
        "DEL to");
    stores_whole("!talk MULTI | SUNIONSTORE to set few | SREM to a m1 | EXEC", "DEL to");
    stores_whole("!talk MULTI | SUNIONSTORE to set string | SADD to a | EXEC", "DEL to");
}
