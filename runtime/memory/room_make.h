/* room_make.h - makes room in a full region by compacting and evicting: refills the headroom, and
 * serves the requests of room.h.
 *
 * Eviction frees blocks, but a full region lacks spans. So the housekeeper takes one shard after
 * the other: it compacts the shard if that gains enough (compact_walk.h); otherwise, where the
 * policy allows it, it first evicts a small batch. The policy chooses these keys among all shards,
 * so every shard gets sparser until a walk is worth it. It stops as soon as enough spans are free.
 *
 * The housekeeper cannot enter a region that is loading, and a loader cannot undo a command. So a
 * loader frees and compacts its shards itself, before it runs out. It never evicts.
 *
 * Process: housekeeper; loaders. Locks: one shard at a time. Crash: each step is a transaction, and
 * a successor starts over.
 */
#ifndef KVSTASH_MEMORY_ROOM_MAKE_H
#define KVSTASH_MEMORY_ROOM_MAKE_H

#include "runtime/memory/compact_walk.h"

/* Private; starts as zeros. */
struct room_maker {
    enum { ROOM_CHOOSES, ROOM_EVICTS, ROOM_COMPACTS } phase;
    unsigned shard;
    struct compact_walk walk;
    unsigned failures;  /* of the walk's last steps */
    uint64_t to_evict;  /* bytes */
    bool has_evicted;   /* during the visit of this shard */
    unsigned fruitless; /* shards in a row that gained nothing */
    bool pressed;       /* they were visited while a process waited, or memory was very short */
    bool blocked;       /* some of them may gain later */
    int64_t rests_ns;   /* it rests until then, unless a process waits */
    int64_t forgets_ns; /* when `pinned` is cleared */
    uint64_t pinned[SHM_SHARDS_MAX]; /* sparse spans that the last walk could not empty */
};

enum room_work {
    ROOM_WORK_NONE,
    ROOM_WORK_SOON, /* call again after a short sleep */
    ROOM_WORK_NOW,
};

/* Does about a millisecond of the housekeeper's work. */
enum room_work room_make_turn(struct room_maker *m, struct engine *e);

/* A loader's state. It owns the shards first, first + step, ...; the rest starts as zeros. */
struct room_loader {
    unsigned first, step;
    uint64_t free_peak; /* the most free spans since it last compacted, plus 1; 0: it never did */
    uint64_t used_peak; /* the most bytes in its shards since then */
    uint64_t grown;     /* tx.grown when it last counted the free spans */
    uint64_t compacted; /* tx.grown when it last compacted */
};

/* A loader frees what is unlinked in one of its shards, and compacts it. False: as below. */
bool room_make_tidy(struct engine *e, uint16_t shard);
/* Between two transactions of a loader, whose next one stores about `bytes`. Frees all that is
 * unlinked; otherwise cheap while there is room. False: private memory ran out, and the load must
 * stop. */
bool room_make_for_loader(struct room_loader *l, struct engine *e, uint64_t bytes);

#endif
