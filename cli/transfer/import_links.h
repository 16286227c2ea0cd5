/* import_links.h - the connections of an import: one for each database.
 *
 * A SELECT that fails leaves a connection in the database where it was, and what was sent behind it runs there. So nothing is sent behind
 * a SELECT before it is answered, and then the connection stays in its database: a log that changes databases with each command goes over
 * several connections side by side and waits for nothing. Within a database the order is kept; between databases it is the caller's to keep,
 * by waiting for replies. Databases beyond IMPORT_LINKS_MAX take turns.
 *
 * With --cluster there is one connection for each primary instead, and a key's slot selects it.
 *
 * Process: kvstash-cli. Fails: a sentence in error.
 */
#ifndef KVSTASH_CLI_IMPORT_LINKS_H
#define KVSTASH_CLI_IMPORT_LINKS_H

#include "cli/link.h"
#include "cli/transfer/primaries.h"

#define IMPORT_LINKS_MAX 16u /* as many as a server has databases, if nothing else is configured */

struct import_link {
    struct link link;
    struct buf out; /* requests that were not sent yet */
    int64_t db;     /* where it is, or its primary; -1: not known */
    size_t open;    /* requests that are written and not answered */
};

struct import_links {
    struct link_address address;
    struct primaries *primaries; /* NULL: one server */
    struct import_link *link;
    unsigned count;     /* IMPORT_LINKS_MAX, or one for each primary */
    unsigned open;      /* so many are connected */
    uint64_t databases; /* the server has at least so many */
    char error[2 * LINK_ERROR_MAX];
};

/* Makes room for the connections, and opens none. cluster: to the primaries of the cluster at l->address. False with l->error. */
bool import_links_begin(struct import_links *l, bool cluster);
/* In the next two functions `db` is the number of a primary, if there are primaries. */
/* The connection that is in the database; NULL: none, or the server has closed it because it was idle. */
struct import_link *import_links_find(struct import_links *l, uint64_t db);
/* Brings a connection there, and waits for that; no request may be open on any. NULL with l->error. */
struct import_link *import_links_select(struct import_links *l, uint64_t db);
/* Does the server have this database? False with l->error. */
bool import_links_has(struct import_links *l, uint64_t db);
void import_links_close(struct import_links *l);

#endif
