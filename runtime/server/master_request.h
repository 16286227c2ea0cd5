/* master_request.h - a worker asks the master to read or write a configuration file or to look up a
 * host name, because a worker may not open files.
 *
 * A request is an order to the master (order.h), which answers with an errno. Its text goes through
 * an anonymous file that all processes have inherited, at a separate offset for each worker: texts
 * may be long, and the master follows no offset in the region. A worker has one request at a time;
 * its other clients wait with theirs.
 *
 * Process: workers ask, and the master answers. Locks: none. Crash: the master still carries out a
 * dead worker's request, and nobody reads the answer.
 */
#ifndef KVSTASH_SERVER_MASTER_REQUEST_H
#define KVSTASH_SERVER_MASTER_REQUEST_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"

enum master_request_kind {
    MASTER_REQUEST_REWRITE = 1, /* CONFIG REWRITE; the text has the users' lines, or is empty */
    MASTER_REQUEST_REWRITE_ALL, /* the same with all parameters, also those that nobody has set */
    MASTER_REQUEST_SAVE_USERS,  /* writes the text, the users' lines, to aclfile */
    MASTER_REQUEST_LOAD_USERS,  /* reads aclfile into the text */
    MASTER_REQUEST_FIND_HOST,   /* a name becomes its numeric addresses; all end with a NUL */
    MASTER_REQUEST_FREE_DISK,   /* returns the numbers of KVSTASH PRECHECK DISK as text */
};

/* The users' lines follow 8 bytes with the number of changes of users so far. The master needs it
 * because workers read the lines before they ask, and it serves requests in the order of the
 * slots. */

struct cmd;

/* Has the master carry out the request. False: it has not finished, and the command runs again.
 * True: *error is 0 or an errno, and *text has what the master has read in place of what it was
 * sent. */
bool master_request_run(struct cmd *c, enum master_request_kind kind, struct buf *text, int *error);
/* Returns that errno as a sentence for clients and the log. EMEDIUMTYPE means that the file is
 * YAML. */
const char *master_request_error_text(int error);

/* ---- the master's side ---- */
/* Creates the file for all slots' texts; call it before the first fork. False: errno. */
bool master_request_open(void);
/* Write and read a slot's text. False: errno. */
bool master_request_put_text(unsigned slot, const char *text, size_t n);
bool master_request_take_text(unsigned slot, struct buf *text);

#endif
