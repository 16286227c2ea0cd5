/* conn_mark.h - the request that runs now, as far as another worker may have to know: the commit of its
 * command notes it (exec/exec_way.c), in the terms of conn_table.h.
 *
 * There is one of the process, as there is one table of connections. Private memory. Process: workers.
 */
#ifndef KVSTASH_SERVER_CONN_MARK_H
#define KVSTASH_SERVER_CONN_MARK_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct conn_sh;
struct resp_arg;

struct conn_mark {
    const struct buf *out; /* its connection's replies; NULL: nobody could go on with that */
    struct conn_sh *conn;
    uint32_t fd;
    uint32_t done;                   /* where the request ends */
    uint32_t base;                   /* position of the first byte in `out` */
    unsigned note;                   /* which of the journal's two was written last */
    bool quiet;                      /* CLIENT REPLY: what the command says is taken back */
    bool changed;                    /* it may have changed the session, */
    bool renamed;                    /* or what CLIENT LIST shows of it in words; */
    const struct resp_arg *listened; /* or to what it listens, as these words say; NULL: not */
};
extern struct conn_mark conn_mark;

#endif
