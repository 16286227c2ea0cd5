/* test_shm_next_owner.c - a transaction over two shards dies at each of its points. Whoever then
 * looks at one of these shards alone, with or without its lock, sees what the recovery will leave.
 * The shard also names the record of what he sees, for which `appendfsync always` makes him wait. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fixture.h"
#include "shm/log/shm_ring.h"
#include "shm/shm_crash.h"
#include "shm/tx/shm_recover.h"

#ifdef KVSTASH_CRASH_POINTS

enum { LOW, HIGH, KEYS };

static struct fixture f;
static char key[KEYS][16];
static uint16_t shard[KEYS];

static void
set_up(void)
{
    struct shm_error e;
    fixture_open(&f, 8);
    cr_assert(shm_ring_switch(&f.region, 0, SHM_RING_FILE, true, &e), "%s", e.text);
    for (unsigned i = 0, tried = 0; i < KEYS; tried++) {
        snprintf(key[i], sizeof key[i], "k%u", tried);
        shard[i] = fixture_shard(&f.region, key[i]);
        i += shard[i] == i;
    }
}

static void
tear_down(void)
{
    fixture_check(&f);
    fixture_close(&f);
}

TestSuite(next_owner, .init = set_up, .fini = tear_down, .timeout = 600);

static bool
write_both(struct shm_tx *tx, bool in_rank, const char *value)
{
    const struct shm_effect_arg effect[] = {{"PING", 4}};
    if (!shm_tx_begin(tx))
        return false;
    shm_tx_enter(tx, in_rank ? shard : &shard[HIGH], in_rank ? KEYS : 1);
    if (!in_rank && !shm_tx_try_enter(tx, shard[LOW]))
        return false;
    for (unsigned i = 0; i < KEYS; i++)
        if (!fixture_put(tx, key[i], value, 3))
            return false;
    shm_tx_effect(tx, 0, 1, effect);
    return shm_tx_commit(tx);
}

/* False: the transaction has fewer points. */
static bool
die_at(uint64_t point, bool in_rank)
{
    int status;
    const pid_t pid = fork();
    if (pid == 0) {
        struct shm_tx tx;
        if (!shm_tx_open(&tx, &f.region, 1))
            _exit(3);
        shm_crash_arm(point);
        _exit(write_both(&tx, in_rank, "new") ? 0 : 2);
    }
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    cr_assert(status == 0 || (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL), "%x", status);
    return status != 0;
}

static bool
is_new(unsigned i)
{
    struct fixture_value v;
    struct string_view value;
    fixture_value(&f.tx, key[i], SHM_TYPE_STRING, &v);
    type_string_view(&value, &f.region, v.at.entry);
    return type_string_compare(&value, "new", 3) == 0;
}

static bool
is_new_under_lock(unsigned i)
{
    shm_tx_enter_read(&f.tx, &shard[i], 1);
    cr_assert_eq(f.tx.want, SHM_WANT_NOTHING);
    const bool seen = is_new(i);
    shm_tx_leave_read(&f.tx);
    return seen;
}

/* Returns whether the dead process has committed. */
static bool
look_after_death(unsigned i, unsigned point, uint64_t ticket)
{
    const struct shm_lock_sh *lock = &f.region.locks[shard[i]];
    const bool needs_lock = atomic_load(&lock->seq) & 1;
    const bool unlocked = !needs_lock && is_new(i);
    const bool locked = is_new_under_lock(i);
    const uint64_t last_ticket = atomic_load(&lock->last_ticket);
    cr_assert(shm_recover_slot(&f.region, 1, 0));
    const bool committed = is_new_under_lock(LOW);
    cr_assert_eq(is_new_under_lock(HIGH), committed, "point %u: half a transaction", point);
    cr_assert_eq(locked, committed, "point %u: the next owner saw another value", point);
    cr_assert(needs_lock || unlocked == committed, "point %u: so did a reader", point);
    cr_assert_eq(last_ticket == ticket, committed, "point %u: the shard's ticket", point);
    return committed;
}

static void
die_everywhere(bool in_rank)
{
    for (unsigned i = 0; i < KEYS; i++) {
        unsigned deaths[2] = {0};
        for (unsigned point = 1;; point++) {
            cr_assert(write_both(&f.tx, true, "old"));
            const uint64_t ticket = atomic_load(&f.region.header->ticket);
            const bool died = die_at(point, in_rank);
            const bool committed = look_after_death(i, point, ticket);
            if (!died)
                break;
            deaths[committed]++;
        }
        cr_assert(deaths[false] > 0 && deaths[true] > 0, "deaths on one side of the commit only");
    }
}

Test(next_owner, of_shards_that_were_taken_in_rank)
{
    die_everywhere(true);
}

Test(next_owner, of_a_shard_that_was_taken_out_of_rank)
{
    die_everywhere(false);
}

#endif
