/* conn_mark.h - describes the running request, so that its commit can note it for a successor
 * (exec/exec_dispatch.c). conn_table.h explains the positions.
 *
 * Each process has one, as it has one connection table. Private memory. Process: workers.
 */
#ifndef KVSTASH_SERVER_CONN_MARK_H
#define KVSTASH_SERVER_CONN_MARK_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct conn_sh;
struct resp_arg;

struct conn_mark {
    const struct buf *out; /* its connection's replies; NULL: no successor could continue it */
    struct conn_sh *conn;
    uint32_t fd;
    uint32_t done;                         /* where the request ends */
    uint32_t base;                         /* position of the first byte in `out` */
    unsigned note;                         /* which of the journal's two notes was written last */
    bool quiet;                            /* CLIENT REPLY: the reply will be discarded */
    bool changed;                          /* it may have changed the session, */
    bool text_changed;                     /* or the session's saved text, */
    const struct resp_arg *subscribe_argv; /* or its subscriptions, by these arguments; or NULL */
};
extern struct conn_mark conn_mark;

#endif
