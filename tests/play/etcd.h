/* etcd.h - a simulated etcd with keys and transactions; it stands in for sentinel/etcd/store.c.
 *
 * Each play decides when its etcd clusters answer, and how long that takes. A transaction may be
 * committed after its sender has timed out.
 */
#ifndef KVSTASH_TESTS_PLAY_ETCD_H
#define KVSTASH_TESTS_PLAY_ETCD_H

#include <stdbool.h>

#include "sentinel/etcd/store.h"

struct etcd; /* keys, with a revision each */
struct etcd *etcd_create(void);
void etcd_destroy(struct etcd *e);
/* Takes or restores a backup. `bump` is added to the revision. */
void etcd_copy(struct etcd *to, const struct etcd *from, int64_t bump);
/* Direct access for the test, without delays or faults. NULL: there is no such key. */
void etcd_put(struct etcd *e, const char *key, json_t *value);
json_t *etcd_get(struct etcd *e, const char *key, int64_t *revision);
/* The refused transactions whose first write etcd had already stored. */
extern unsigned etcd_repeats;
extern bool etcd_is_full; /* it fails transactions that write, and answers those that only read */

struct store {
    struct etcd *etcd;
    int from;       /* the client's node */
    unsigned life;  /* the number of its process */
    unsigned which; /* the number of the etcd cluster */
};

/* ---- functions that each play defines ---- */

bool store_works(const struct store *s);    /* does etcd answer that node? */
bool store_is_used(const struct store *s);  /* does that process still run? */
int64_t store_delay(const struct store *s); /* until etcd runs a transaction, in ns */
void play_settle(int node);                 /* runs the node's urgent turns after a reply */

#endif
