/* wait_event.h - the reasons for which the server holds a request or its reply.
 *
 * Each reason is a row of tbl_waits.h. Code that holds a request back names the row in
 * exec_state.wait, unless exec.c can tell it from the transaction. The worker then parks the
 * request or holds the reply, and counts that (worker/wait_clock.h). So a request that does not
 * wait meets none of this. BLPOP and WAIT are not wait events, because their clients asked to wait.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_SERVER_WAIT_EVENT_H
#define KVSTASH_SERVER_WAIT_EVENT_H

#define WAIT(id, name, limit_ms, sentence) WAIT_##id,
enum wait_event {
    WAIT_NONE,
#include "runtime/server/tbl_waits.h"
    WAIT_EVENTS
};
#undef WAIT
#define WAIT_FIRST (WAIT_NONE + 1)

#define WAIT(id, name, limit_ms, sentence) WAIT_##id##_LIMIT_MS = (limit_ms),
enum {
#include "runtime/server/tbl_waits.h"
};
#undef WAIT

/* The columns of a row; the texts are static. */
const char *wait_event_name(enum wait_event event);
const char *wait_event_sentence(enum wait_event event);

#endif
