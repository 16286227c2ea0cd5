/* slowlog.h - the logs of slow commands, large requests and large replies (SLOWLOG, COMMANDLOG):
 * for all workers, in the control page.
 *
 * Entries follow each other in a ring of bytes, the oldest at its tail. The oldest are dropped when
 * a new one does not fit, or exceeds the configured length. A worker writes an entry past the head,
 * and then publishes it by moving the head, so a death leaves no half entry.
 *
 * Process: workers. Locks: registry SLOWLOG, taken here; the caller may hold nothing. Crash: see
 * above.
 */
#ifndef KVSTASH_OBSERVE_SLOWLOG_H
#define KVSTASH_OBSERVE_SLOWLOG_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/traceparent.h"
#include "lib/resp/resp_parse.h"
#include "runtime/server/part.h"

/* In the order of COMMANDLOG's words. */
enum slowlog_kind { SLOWLOG_SLOW, SLOWLOG_LARGE_REQUEST, SLOWLOG_LARGE_REPLY, SLOWLOG_KINDS };

#define SLOWLOG_BYTES (512u << 10) /* of each */
#define SLOWLOG_ARGS_MAX 32        /* arguments kept, as in Redis */
#define SLOWLOG_ARG_MAX 128u       /* bytes of each */
#define SLOWLOG_NOTE_MAX 40u       /* "... (n more bytes)" */

/* Under the lock. */
struct slowlog_sh {
    uint64_t head, tail; /* positions; modulo SLOWLOG_BYTES */
    uint64_t count;      /* entries between them */
    uint64_t next_id;
};
struct slowlogs_sh {
    struct slowlog_sh log[SLOWLOG_KINDS];
    char ring[SLOWLOG_KINDS][SLOWLOG_BYTES]; /* without memory before the first entry */
};
static inline struct slowlog_sh *
slowlog_shared(const struct control_sh *c, enum slowlog_kind kind)
{
    struct slowlogs_sh *all = part_shared(c, PART_slowlog);
    return &all->log[kind];
}

struct engine;
struct session;
struct command_row;

/* Adds a command: how many us it took, or bytes its request or reply has. Secrets among the
 * arguments are hidden. */
void slowlog_add(struct engine *e, enum slowlog_kind kind, const struct session *s,
    const struct command_row *row, int argc, const struct resp_arg *argv, uint64_t amount);

/* An entry in the ring, and in copies. Address, name and arguments follow it, each argument as a
 * length and bytes. */
struct slowlog_entry {
    uint32_t bytes; /* of all */
    uint32_t argc;
    uint64_t id;
    int64_t time_s;
    int64_t amount; /* us or bytes */
    uint32_t peer_len, name_len;
    uint64_t request;         /* its number in the log (request.h) */
    struct traceparent trace; /* the trace that it belongs to */
};

uint64_t slowlog_length(struct engine *e, enum slowlog_kind kind);
/* The time of the newest entry of slow commands; 0: there is none. */
int64_t slowlog_last_us(struct engine *e);
void slowlog_reset(struct engine *e, enum slowlog_kind kind);
/* Copies all entries into one block, the oldest first; *n: their number. The caller frees it; NULL:
 * no memory. */
char *slowlog_copy(struct engine *e, enum slowlog_kind kind, size_t *n);

#endif
