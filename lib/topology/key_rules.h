/* key_rules.h - decides which of two primaries serves a key while its slot migrates key by key.
 *
 * The slot's owner has the newest value of each key that it has. The other keys are on the target
 * of the MIGRATING mark, and the owner redirects their clients there. A key that exists on both was
 * in transit when a migration was interrupted: the owner's value counts.
 *
 * `redis-cli --cluster reshard` and `fix` may run at the same time, may be killed, and may act on
 * outdated information. Whatever they send, clients find every key, with the value that was written
 * last.
 *
 * Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_KEY_RULES_H
#define KVSTASH_TOPOLOGY_KEY_RULES_H

#include <stdbool.h>
#include <stdint.h>

enum key_place {
    KEY_HERE,
    KEY_THERE, /* redirect to the target (ASK), which serves it after ASKING */
    KEY_OWNED, /* redirect to the slot's owner (MOVED) */
    KEY_LATER, /* try again */
};

/* A primary's view of the keys of a request, under their locks. */
struct key_request_facts {
    bool own;            /* it owns the slot */
    bool asking;         /* the owner has redirected the client */
    bool restores;       /* another node sends a copy */
    bool several;        /* the request has several keys */
    bool departs;        /* one is in transit to another primary, */
    bool returned;       /* or one has just returned to the owner, perhaps after the redirection */
    unsigned here, gone; /* how many of the keys are present, and absent */
};

enum key_place key_place(const struct key_request_facts *k);

/* Does this primary serve the key? It may have been deleted while a copy of it was in transit. */
bool key_is_here(bool found, bool departs);
/* May a client migrate the key? departs: another client already does. */
bool key_may_migrate(bool departs);
/* A copy has arrived at another primary of the cluster. May this one delete the key? settled: it
 * owns the slot, and redirects no client there. */
bool key_may_delete(bool settled);
/* Another primary sends a copy, and will then delete its key. May this one accept it? departs: this
 * one is sending the same key, and will then delete it too. */
bool key_may_arrive(bool departs);
/* The owner of a migrating slot receives a copy. Is that outdated? found: the owner has the key. */
bool key_is_outdated(bool found);
/* The target of a migration has this many keys of the slot. May the owner keep the slot and clear
 * its MIGRATING mark? */
bool key_marks_may_end(int64_t keys);
/* A primary is ordered to import a slot that is not MIGRATING, and already has this many of its
 * keys. Must the owner get that mark, so that clients find them? */
bool key_marks_owner(int64_t keys);

#endif
