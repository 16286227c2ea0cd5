/* key_rules.h - a slot of a cluster moves key by key: which of two masters has a key?
 *
 * The owner has the newest value of each key that it has. The others are at the master to which the
 * slot is marked as leaving, and the owner sends their clients there. A copy that lies at both was
 * on its way when a move broke off: the owner's counts.
 *
 * `redis-cli --cluster reshard` and `fix` may run at the same time, may be killed, and may know old
 * facts. Whatever they order, every key can be found, and has the value that was written last.
 *
 * Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_KEY_RULES_H
#define KVSTASH_TOPOLOGY_KEY_RULES_H

#include <stdbool.h>
#include <stdint.h>

enum key_place {
    KEY_HERE,
    KEY_THERE, /* at the other master, which serves it if the client says that it was sent (ASK) */
    KEY_OWNED, /* ask the slot's owner (MOVED) */
    KEY_LATER, /* try again */
};

/* What a master knows of the keys of a request, under their locks. */
struct key_request_facts {
    bool own;      /* it owns the slot */
    bool asking;   /* the client was sent by the owner */
    bool restores; /* another node sends a copy */
    bool several;  /* keys */
    bool departs;  /* a copy of one is on its way to another master, */
    bool
        returned; /* or one has just gone back to the owner, which may have sent the client before */
    unsigned here, gone; /* keys */
};

enum key_place key_place(const struct key_request_facts *k);

/* Is the key this master's? It may have been deleted while a copy of it was on the way. */
bool key_is_here(bool found, bool departs);
/* May another client send it? One does already, or not. */
bool key_may_migrate(bool departs);
/* A copy has arrived at another master of the cluster. May the key go? settled: this one owns the slot, and
 * sends nobody there. */
bool key_may_delete(bool settled);
/* A copy comes from another master, which deletes the key when it has arrived. May it be taken? departs: a
 * copy goes out at the same time, and when that has arrived the key is deleted here. */
bool key_may_arrive(bool departs);
/* A copy comes to the owner of a slot that leaves, which has the key or not: is the copy an old one? */
bool key_is_outdated(bool found);
/* The master to which the slot leaves has so many of its keys. May the slot stay where it is, without
 * a mark? */
bool key_marks_may_end(int64_t keys);
/* A master is told to take keys of a slot that does not leave its owner, and has so many already: is the slot
 * marked as leaving for it, so that clients find them? */
bool key_marks_owner(int64_t keys);

#endif
