/* groups_losses.h - the steps and checks of plays that follow each write, to find a lost one (see
 * groups.h). Server 0 is the first primary. Part of test_groups.
 */
#ifndef KVSTASH_TESTS_PLAY_GROUPS_LOSSES_H
#define KVSTASH_TESTS_PLAY_GROUPS_LOSSES_H

#include <criterion/criterion.h>

#include "tests/play/groups.h"

#define BACK_MS 60000
#define WAIT_MS 20000
#define IN_SYNC 0 /* a value of write_quorum */

#define EXPECT(condition, what) cr_assert(condition, "seed %lu: " what, (unsigned long)seed)
#define RUN_UNTIL(condition, most_ms)                                                              \
    for (int ms = 0; ms < (most_ms) && !(condition); ms++)                                         \
    play_run_ms(1)

extern uint64_t seed;

/* Begins the next play with two or three servers, and waits until all are in sync. write_quorum 1
 * stands for auto. False: the last seed is done. */
bool losses_next_seed(int count, bool is_cluster, struct durability durability);

/* Server i in the list of this sentinel. */
enum in_sync_state state_of(int i, int sentinel);
bool all_are_synced(void);
/* A primary replies again within BACK_MS, and has all acknowledged writes. */
void expect_writes(void);
/* The same, and all servers are in sync again. */
void expect_recovery(void);
/* No server is the primary for WAIT_MS, and this sentinel's advice has these words. */
void expect_wait(int sentinel, const char *words);

/* These act on a server and the sentinel of its machine. */
void stop(int i);
void start(int i, enum kept kept);
void shut_down(int i);
/* Cuts its link until it has left the list. */
void drop_replica(int i);
/* A server that becomes primary meanwhile must have all acknowledged writes. */
void lose_primary_for_a_while(int i);
/* Draws 30 faults, repairs all, and expects a recovery. */
void draw_faults(void);

#endif
