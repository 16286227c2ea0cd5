/* votes_state.h - a server's election state, on its disk and in shared memory (its region).
 *
 * promise.h, data_token.h, lease_state.h and list_change.h are the transitions of this state. The
 * server and tests/play pass it in, with the time and a function that writes the disk. Times in
 * nanoseconds are of a clock that also runs while the machine sleeps (clock_boot_ns).
 *
 * Process: the replicator writes, unless a field's comment names another; all read. Locks: see the
 * fields. Crash: each word is one store, and the disk gets a promise or a list before the region
 * does.
 */
#ifndef KVSTASH_TOPOLOGY_VOTES_STATE_H
#define KVSTASH_TOPOLOGY_VOTES_STATE_H

#include <stdatomic.h>

#include "lib/topology/votes_address.h"

#define VOTES_LEASE_NS 1000000000LL
/* A replica's promise to its primary lasts longer: clocks may differ by a fifth in speed. */
#define VOTES_PROMISE_NS (VOTES_LEASE_NS * 5 / 4)
#define VOTES_WHY 800u

/* ---- the disk: replica/token_file.h explains each line of kvstash.token ---- */

#define TOKEN_FILE_GROUP 101u    /* bytes of a name, including the NUL */
#define TOKEN_FILE_ETCD 201u     /* likewise */
#define TOKEN_FILE_TEXT 641u     /* of ten addresses */
#define TOKEN_FILE_RECEIPTS 171u /* of ten checksums */

struct desired_members_stamp {
    uint64_t checksum; /* 0: the server has had no quorum-members */
    int64_t since_ms;  /* wall clock */
};

/* A server keeps these for its sentinels. Each text is one line. */
struct token_memory {
    char etcd[TOKEN_FILE_ETCD], etcd_at[TOKEN_FILE_TEXT], members[TOKEN_FILE_TEXT];
    char known_as[TOKEN_FILE_GROUP];
    char sentinels[TOKEN_FILE_TEXT], receipts[TOKEN_FILE_RECEIPTS];
    uint32_t leases_ms; /* 0: not known */
};

/* The end of the data on the disk. */
struct token_end {
    uint64_t next, offset; /* next: the first log sequence number that it may lack; 0: not known */
    uint64_t region;       /* the hash seed of the region that had the data; 0: not known */
    char id[41];
    bool has_db; /* db is known */
    uint32_t db; /* the database that the stream has selected at that offset */
};

/* How far a member's files reach at least. They state it themselves, after the data. */
struct token_position {
    uint64_t group, token, offset; /* the group's ID; token 0: not stated */
};

struct token_file {
    uint64_t promised;
    bool managed;
    char group[TOKEN_FILE_GROUP];            /* "": it has no name */
    uint64_t data, from, last_primary_token; /* 0: not known; it was never a primary */
    uint64_t ancestry;                       /* of the data (ancestry.h) */
    /* The token under which the data got this ancestry. After a power cut the files may have a
     * lower one. 0 if the election chose between diverged data, which older files still are. */
    uint64_t ancestry_since;
    bool restored;
    uint64_t argument; /* if so, on a disk that was in no group: the checksum of --restore-from */
    bool copied;       /* a full sync has replaced the data of all files that state no position */
    struct token_end end;
    struct token_memory memory;
    struct desired_members_stamp desired;
    struct member_list list;
    char node[41]; /* under sentinels: its ID in the lists of in_sync.h; "": none */
};

/* ---- the region ---- */

/* A value of `complete`: the server has all that it has acknowledged, but the last part is only in
 * its replicator's memory (replicator/upstream_ahead.c). */
#define VOTES_COMPLETE_AHEAD 2

struct votes_sh {
    /* ---- these outlive an upgrade, so their layout is fixed ---- */
    _Atomic uint64_t promised; /* the highest token that it has promised, or had as primary */
    _Atomic uint64_t data;     /* token of the newest primary that wrote the data */
    _Atomic uint64_t complete; /* 1: they have all that it has acknowledged; or the value above */
    _Atomic uint64_t primary_token;      /* its token as primary; 0: it is not the primary */
    _Atomic uint64_t last_primary_token; /* the token of its last term as primary */
    _Atomic int64_t acked_ns;            /* when it last acknowledged something to a primary */
    _Atomic uint64_t known;              /* 1: `promised` is at least that of the file */
    /* It may serve clients until then; 0: its lease is over; below: it has had none yet under this
     * token. Workers write a sentinel's lease, by compare-and-swap. */
    _Atomic int64_t lease_ns;
    /* commands that only this former primary had (replicator/lost_writes.h), and its token then */
    _Atomic uint64_t lost, lost_under;
    _Atomic uint64_t lacks;  /* 1: it was elected by servers that may lack confirmed writes */
    _Atomic uint64_t self;   /* its place in the list, from 1 on; 0: not known */
    struct replica_role own; /* its address there when it was last a candidate; "": not known */
    /* ---- these do not ---- */
    _Atomic uint64_t closes;     /* close clients up to this ID: they take it for the primary */
    _Atomic uint64_t began;      /* the token under which a sentinel last promoted it; 0: none */
    _Atomic uint64_t unlisted;   /* 1: the list does not name it, as far as that is known */
    _Atomic uint64_t from_files; /* 1: neither promoted nor caught up since it loaded files */
    struct member_list list;     /* in force, as in kvstash.token; under CONFIG */
    /* The agent writes this. 1: the server's own sentinel has no place in etcd yet. */
    _Atomic uint64_t sentinel_waits;
    _Atomic uint64_t refuse; /* a primary without a majority: members that refuse its login; bits */
    /* as in the file at the start; after the load, `next` only means that the files are complete */
    struct token_end end;
    /* Workers write these under CONFIG: the highest token that the server was asked to promise, and
     * the highest of a candidate with a promotion order. */
    _Atomic uint64_t asked, ordered;
    _Atomic uint64_t heard; /* the highest token that a replica has stated; any process raises it */
    /* a primary that hands over: the member that it has chosen, from 1 on, and the request that its
     * stream repeats (MEMBERSHIP_PROBE); 0: none */
    _Atomic uint64_t successor, handover;
    char why[VOTES_WHY];          /* why no primary serves clients; "": one does. Under CONFIG */
    _Atomic int64_t forced_ns;    /* KVSTASH TAKEOVER counts until then; a worker sets it */
    struct token_position loaded; /* the first loader writes this, and the master reads it */
    int64_t desired_ms; /* since_ms of the quorum-members last chosen as primary; replicator only */
    _Atomic uint64_t ancestry, ancestry_since; /* as in struct token_file */
    /* The data get this one with their next token: it is their source's, or this primary's own. */
    _Atomic uint64_t next_ancestry;
    /* ---- for elections without votes (eligibility.h); the master sets these at a start ---- */
    _Atomic uint64_t restarted; /* the replicator clears it with the first link or promotion */
    bool shut_down;             /* the previous run left complete files */
};

/* Region and disk, for a transition that changes both. Borrowed for one call. */
struct votes_store {
    struct votes_sh *sh;
    const struct token_file *file;
    uint64_t offset; /* of the data in the replication stream */
    /* Replaces the file. False: it is as it was. */
    bool (*write)(void *arg, const struct token_file *file);
    void *arg;
};

#endif
