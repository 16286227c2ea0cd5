/* primaries.h - the primaries of a cluster and their slots, as one node says with CLUSTER SLOTS.
 *
 * Process: kvstash-cli, for export and import with --cluster. Fails: a sentence in `error`.
 */
#ifndef KVSTASH_CLI_PRIMARIES_H
#define KVSTASH_CLI_PRIMARIES_H

#include "cli/link.h"
#include "lib/base/slot_set.h"

struct primary {
    char host[LINK_HOST_MAX];
    int64_t port;
};

struct primaries {
    struct link_address asked; /* its login and TLS count for all */
    unsigned count;            /* at least 1 */
    uint16_t of_slot[SLOT_SET_SLOTS];
    struct primary all[]; /* in the order of their first slots */
};

/* Asks the node at `address`. The caller frees the result. NULL, with a sentence in error
 * (LINK_ERROR_MAX bytes), if that is no node of a cluster or a slot has no primary. */
struct primaries *primaries_ask(const struct link_address *address, char *error);
/* How to connect to one of them; it borrows from p. */
struct link_address primaries_address(const struct primaries *p, unsigned primary);
/* Asks one of them whether it has keys of others' slots that no migration has left there. If so,
 * `what` (LINK_ERROR_MAX bytes) gets their number and the remedy. False also if it does not say. */
bool primaries_has_strays(const struct primaries *p, unsigned primary, char *what);
/* The same for the primaries without slots, which are not in `all`; `what` names the first. */
bool primaries_slotless_has_strays(const struct primaries *p, char *what);
/* Do both give each slot to the same address? */
bool primaries_are_same(const struct primaries *a, const struct primaries *b);

#endif
