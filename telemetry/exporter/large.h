/* large.h - finds the clients whose buffers take most memory.
 *
 * The exporter reads all clients' records, some hundred at a time and only while somebody views the
 * page. So ten thousand clients cost as much per step as ten, but their result comes later.
 *
 * Process: exporter; private memory. Locks: none.
 */
#ifndef KVSTASH_EXPORTER_LARGE_H
#define KVSTASH_EXPORTER_LARGE_H

#include <jansson.h>

#include "runtime/clients/clients.h"

#define LARGE_TOLD 10u

struct large_list {
    unsigned n;
    struct client_sh client[LARGE_TOLD]; /* the largest first */
};

struct large {
    int64_t asked_ns; /* 0: never */
    struct clients_place place;
    struct large_list found, last; /* of the running walk, and of the last whole one */
};

/* Does a step of the walk, if somebody views the page. Call it several times a second. */
void large_step(struct large *l, struct engine *e);
/* [{"client", "db", "library", "name", "user", "command", "idle_s", "bytes"}], the largest first.
 * NULL: no memory. */
json_t *large_tell(struct large *l);

#endif
