/* move_fault.h - why a step of a move has failed, and what the tool does next.
 *
 * Process: kvstash-cli.
 */
#ifndef KVSTASH_CLI_MOVE_FAULT_H
#define KVSTASH_CLI_MOVE_FAULT_H

#include <stdbool.h>

enum move_fault_kind {
    MOVE_FAULT_PASSING, /* a lost connection or a failover: begin again from the records */
    MOVE_FAULT_STALE,   /* the stream cannot bring the target up to date: copy again */
    MOVE_FAULT_FINAL,   /* the operator must act: exit */
};

struct move_fault {
    enum move_fault_kind kind;
    char text[4096];
};

/* These three return false. The arguments may include f->text. */
__attribute__((format(printf, 3, 4))) bool move_fail(
    struct move_fault *f, enum move_fault_kind kind, const char *format, ...);
/* For a sentence of a link, or one that quotes a server's error: its words decide the kind. */
bool move_fail_as(struct move_fault *f, const char *sentence);
bool move_fail_for_memory(struct move_fault *f);
/* False: a signal has asked the tool to end. */
bool move_may_go_on(struct move_fault *f);

#endif
