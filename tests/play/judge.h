/* judge.h - checks the invariants of simulated voting servers (one primary at most, no confirmed
 * write lost), and counts violations.
 */
#ifndef KVSTASH_PLAY_JUDGE_H
#define KVSTASH_PLAY_JUDGE_H

#include <stdbool.h>
#include <stdint.h>

#include "tests/play/history.h"

struct tally {
    uint64_t faults, primaries;
    uint64_t on_no_disk, forced; /* elections that lost confirmed writes, as the manual allows */
    uint64_t restores, resumed, refused; /* finished; restarted at a mark; ignored arguments */
    uint64_t on_broken_network, without_member;  /* restores that began with such a fault */
    uint64_t two_answer, lost, nobody, restless; /* violations */
    int64_t longest_us;                          /* without a primary, after the last fault */
};
extern struct tally tally;
/* This group has violated an invariant. */
extern bool judge_has_failed;
extern char judge_verdict[200]; /* describes the first violation */

void judge_begin(void);
/* Server i has confirmed its writes up to `end` to clients. */
void judge_confirms(int i, int64_t end);
/* A primary has put this list in force. */
void judge_lists(unsigned list);
/* Server i was elected. may_lack: it logs that confirmed writes may be missing. */
void judge_elected(int i, bool may_lack);
/* Server i serves its first client as the primary. */
void judge_answers(int i);
/* Server i has got a lease after it had none. No other server may have one. */
void judge_renews(int i);
/* One member had these data before the group was formed. */
void judge_begins_with(struct history log);
/* Was the last write of these data confirmed to a client? */
bool judge_is_confirmed(struct history write);
/* Returns the server in `among` that has the most confirmed writes. */
int judge_best(unsigned among);
/* Do these data contain all confirmed writes? */
bool judge_has(struct history log);
__attribute__((format(printf, 2, 3))) void judge_fail(uint64_t *count, const char *format, ...);

#endif
