/* etcd.h - the transactions of an etcd, in the place of sentinel/engine/store.c.
 *
 * Each play says when its etcds answer, and how long that takes. A transaction may be done after
 * its sender has given up.
 */
#ifndef KVSTASH_TESTS_PLAY_ETCD_H
#define KVSTASH_TESTS_PLAY_ETCD_H

#include <stdbool.h>

#include "sentinel/etcd/store.h"

struct etcd; /* keys, with a revision each */
struct etcd *etcd_create(void);
void etcd_destroy(struct etcd *e);
/* A backup, or its restore. bump: by how much the revision rises. */
void etcd_copy(struct etcd *to, const struct etcd *from, int64_t bump);
/* In the play's own name. NULL: there is no such key. */
void etcd_put(struct etcd *e, const char *key, json_t *value);
json_t *etcd_get(struct etcd *e, const char *key, int64_t *revision);

struct store {
    struct etcd *etcd;
    int from;       /* node */
    unsigned life;  /* which process of it */
    unsigned which; /* etcd */
};

/* ---- what each play has ---- */

bool store_works(const struct store *s);    /* does it answer that node? */
bool store_is_used(const struct store *s);  /* does that process still run? */
int64_t store_delay(const struct store *s); /* until it does what it is told, in ns */
void play_settle(
    int node); /* an answer has come: turns that cannot wait for the next regular one */

#endif
