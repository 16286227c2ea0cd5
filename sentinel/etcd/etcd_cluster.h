/* engine.h - which etcd the sentinels of a group share, and how they come to it.
 *
 *     engine URL,... in the file     that one, which somebody else runs
 *     DIR/kvstash-sentinel-PORT/     the one that this sentinel used before
 *     another sentinel has one       it tells where (SENTINEL ENGINE)
 *     nobody has                     of those that hear each other the one with the lowest id founds
 *
 * Sentinels hear of each other on the data servers (hello.h). If two engines were founded for one
 * group, the sentinels of one go over to the other, which has the group's servers (owner.h). With
 * three sentinels an engine of one member grows to three, one after the other (grow.h).
 *
 * Process: sentinel. Fails: logged; it goes on trying.
 */
#ifndef KVSTASH_SENTINEL_ETCD_CLUSTER_H
#define KVSTASH_SENTINEL_ETCD_CLUSTER_H

#include <jansson.h>

#include "lib/resp/resp_read.h"
#include "lib/topology/placement.h"
#include "sentinel/etcd/etcd_process.h"
#include "sentinel/sentinel.h"
#include "sentinel/etcd/store.h"

struct discovered;

struct etcd_cluster {
    struct http *http;
    struct store *store; /* NULL: there is none yet, */
    struct store *spare; /* or the last one was given up */
    bool is_good;        /* its version is known, and loses nothing */
    struct http_keys keys;
    char authority[PATH_MAX + 32], authority_key[PATH_MAX + 32];
    char cert[PATH_MAX + 32], key[PATH_MAX + 32], file[PATH_MAX + 32];
    bool is_external;    /* by the file: nothing of it is this sentinel's */
    bool member;   /* etcd is this sentinel's */
    bool is_new;   /* founded or joined by this process, and has never answered */
    unsigned silent_clusters; /* engines in a row that never answered and were given up */
    struct etcd_process process;
    char *urls;         /* of all members */
    struct discovered *discovered;    /* sentinels that were heard of */
    struct transport *transport;  /* to the members (way.h) */
    char *saved_addresses;      /* what the next start has of them */
    char *groups;       /* and of the groups' IDs (identity_of_groups) */
    int64_t since_ms;   /* since when this one can be heard; 0: not yet */
    int voters;         /* of the engine, as the own member last said; 0: that is none, */
    int64_t counted_ms; /* and when it was asked */
    bool has_voted;     /* the own member has told this process that it votes */

    /* ---- grow.c ---- */
    json_t *record;    /* what the engine has about itself; NULL: not read */
    int64_t revision;  /* of that */
    char learner[24];  /* etcd's number for this member until it votes; "": it does */
    int64_t added_ms;  /* when it got that, or this process began */
    bool is_late;      /* it has had no vote for too long */
    int64_t relays_ms; /* since when all sentinels are asked over relays; 0: not yet */
    bool reaches;      /* all members have answered since */
    bool busy;         /* a question is under way, */
    void (*next)(struct sentinel *s, const json_t *list); /* and this gets the members then */
    bool leaves;                    /* the own member is to leave the engine (grow_leave) */
    int64_t handover_ms;               /* when grow_hand_over last asked for that; 0: it has not */
    char expels[SENTINEL_ID + 1];   /* whose member is to be taken out (grow_expel); "": nobody's */
    char succeeds[SENTINEL_ID + 1]; /* whose place this sentinel takes (grow_succeed) */
    enum placement_action move;     /* grow_move */
    unsigned merit;                 /* grow_rate */
    char removing[SENTINEL_ID + 1];     /* whose member is just being taken out, */
    char number[24];                /* and etcd's number for it */
    char refusal[160];              /* why etcd keeps it; "": it has not refused */
    bool troubled;                  /* the log was told that there is no answer */
    int64_t tried_ms;
    const char *waits_for;  /* what the engine did not do yet when the log was last told, */
    int64_t logged_ms;        /* and when that was */
    unsigned failed_joins;          /* attempts to join in a row that brought no vote */
    int64_t unfit_until_ms; /* until then another sentinel is to have the member */
    bool cannot_write_files;         /* its own files cannot be written, as on a full disk */
    int64_t duplicate_since_ms;        /* since when a sentinel with the same ID is heard, */
    int64_t duplicate_seen_ms;  /* and when it last was; 0: never */
    bool needs_new_id;          /* this one is to take a new ID (part.c) */
    char before[320];       /* etcd.client until this machine moved; "": it has not */

    /* ---- space.c ---- */
    bool frees_space; /* one of its requests is under way */
    int64_t space_checked_ms;
    unsigned space_waits; /* checks that it has let pass for the other members */

    /* ---- owner.c ---- */
    char identity[IDENTITY_MAX + 1]; /* "": not read yet */
    char lost[IDENTITY_MAX + 1]; /* it had this one until it lost its data, or this process began */
    char left[IDENTITY_MAX + 1]; /* of the own engine that this sentinel ended */
    unsigned generation;            /* how many it has had */
    bool identifies;             /* a question is under way */
    int64_t identified_ms;       /* the last one */
    bool owns;                   /* servers belong to it */
    bool is_refused;             /* a group belongs to another engine */
};

void etcd_cluster_open(struct sentinel *s);
void etcd_cluster_close(struct sentinel *s);
void etcd_cluster_turn(struct sentinel *s);
struct etcd_cluster *etcd_of(const struct sentinel *s);
/* Takes the names of the TLS files again; call it after tls_set. */
void etcd_cluster_set_tls_files(struct sentinel *s);
/* NULL: none is known yet. */
struct store *etcd_store(const struct sentinel *s);

/* ---- for a cluster's node, which founds and joins by order (meet.h) ---- */
/* Founds one. False: it could not; the log says why. */
bool etcd_cluster_create(struct sentinel *s);
/* Joins that of another node, as its answer to SENTINEL ENGINE tells. False: it does not. */
bool etcd_cluster_join(struct sentinel *s, const struct resp_value *reply);
/* Is that the engine that this node has? */
bool etcd_cluster_is_same(const struct sentinel *s, const struct resp_value *reply);
/* Ends the own member, and puts aside what this node kept of the engine. The process ends next. */
void etcd_cluster_drop(struct sentinel *s);

/* ---- for others.c ---- */
/* Another sentinel told of its engine: this one joins that if it has none, or a worse one. */
void etcd_cluster_consider(struct sentinel *s, const struct resp_value *reply);

/* ---- for grow.c ---- */
/* Sets names and URLs of the own member. ports: others reach it at its address, as earlier versions do;
 * else over relays (way.h). False: its address is not known yet. */
bool etcd_cluster_name_member(struct sentinel *s, bool ports);
/* Signs its certificate. */
bool etcd_cluster_sign_cert(struct sentinel *s);
/* Asks the own member, also when the engine has no majority. Takes the question over. */
void etcd_cluster_call_local(
    struct sentinel *s, const char *path, json_t *body, long timeout_ms, http_done *done);
/* Writes what the next start needs. */
void etcd_cluster_save(struct etcd_cluster *e);
/* The engine has these members now. */
void etcd_cluster_set_urls(struct etcd_cluster *e, const char *urls);

#endif
