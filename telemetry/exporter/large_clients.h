/* large_clients.h - finds the clients whose buffers take most memory.
 *
 * The exporter reads all clients' records, some hundred at a time and only while somebody views the
 * page. So ten thousand clients cost as much per step as ten, but their result comes later.
 *
 * Process: exporter; private memory. Locks: none.
 */
#ifndef KVSTASH_EXPORTER_LARGE_CLIENTS_H
#define KVSTASH_EXPORTER_LARGE_CLIENTS_H

#include <jansson.h>

#include "runtime/clients/clients.h"

#define LARGE_SHOWN 10u

struct large_list {
    unsigned n;
    struct client_sh client[LARGE_SHOWN]; /* the largest first */
};

struct large_clients {
    int64_t asked_ns; /* 0: never */
    struct clients_place place;
    struct large_list found, last; /* of the running walk, and of the last whole one */
};

/* Does a step of the walk, if somebody views the page. Call it several times a second. */
void large_clients_step(struct large_clients *l, struct engine *e);
/* [{"client", "db", "library", "name", "user", "command", "idle_s", "bytes"}], the largest first.
 * NULL: no memory. */
json_t *large_clients_json(struct large_clients *l);

#endif
