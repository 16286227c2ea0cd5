/* judge.h - what must never happen, and how often it did. */
#ifndef KVSTASH_PLAY_JUDGE_H
#define KVSTASH_PLAY_JUDGE_H

#include <stdbool.h>
#include <stdint.h>

#include "tests/play/history.h"

struct tally {
    uint64_t faults, primaries;
    uint64_t on_no_disk, forced; /* elections without confirmed writes, as the manual allows */
    uint64_t restores, resumed, refused; /* ended; begun at a mark; arguments without effect */
    uint64_t on_broken_network, without_member;  /* restores that began so */
    uint64_t two_answer, lost, nobody, restless; /* what is wrong */
    int64_t longest_us;                          /* without a leader, after the last fault */
};
extern struct tally tally;
/* Something went wrong in this group. */
extern bool judge_has_failed;
extern char judge_verdict[200]; /* the first such thing */

void judge_begin(void);
/* It has told clients of so many of its writes. */
void judge_confirms(int i, int64_t end);
/* A primary has put this list in force. */
void judge_lists(unsigned list);
/* It was elected, and its log says whether confirmed writes may be missing. */
void judge_elected(int i, bool may_lack);
/* It answers its first client. */
void judge_answers(int i);
/* Its lease goes on. */
void judge_renews(int i);
/* One member has these data from before the group. */
void judge_begins_with(struct history log);
/* Has a client been told of the last write of these data? */
bool judge_is_confirmed(struct history write);
/* The one of these servers that has most confirmed writes. */
int judge_best(unsigned among);
/* Are these data in what clients were told? */
bool judge_has(struct history log);
__attribute__((format(printf, 2, 3))) void judge_fail(uint64_t *count, const char *format, ...);

#endif
