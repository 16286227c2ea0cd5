/* etcd_cluster.h - finds, joins or creates the etcd cluster that the sentinels share.
 *
 * A sentinel uses the first of these that applies:
 *
 *     `engine URL,...` is configured    that external etcd
 *     DIR/kvstash-sentinel-PORT/        the etcd cluster that it used before its restart
 *     another sentinel has one          that one (SENTINEL ENGINE returns its address)
 *     no sentinel has one               a new one, which the sentinel with the lowest ID creates
 *
 * Sentinels discover each other through hello messages on the data servers (hello.h). If two etcd
 * clusters were created for one group, all sentinels switch to the one that owns the group's
 * servers (owner.h). Once there are three sentinels, etcd grows from one member to three, one
 * member at a time (etcd_members.h).
 *
 * Process: sentinel. Fails: logged; the sentinel keeps trying.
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
    struct store *store; /* NULL: there is no etcd cluster at present */
    struct store *spare; /* the store of an abandoned cluster, for reuse */
    bool is_good;        /* etcd's version is known, and loses no data */
    struct http_keys keys;
    char authority[PATH_MAX + 32], authority_key[PATH_MAX + 32];
    char cert[PATH_MAX + 32], key[PATH_MAX + 32], file[PATH_MAX + 32];
    bool is_external;         /* configured with `engine`; not run by sentinels */
    bool member;              /* this sentinel runs an etcd member */
    bool is_new;              /* created or joined by this process, and has never answered */
    unsigned silent_clusters; /* clusters in a row that were abandoned without ever answering */
    struct etcd_process process;
    char *urls;                    /* of all members */
    struct discovered *discovered; /* the sentinels discovered so far */
    struct transport *transport;   /* to the members (etcd_transport.h) */
    char *saved_addresses;         /* their addresses, as saved for the next start */
    char *groups;                  /* the saved group IDs (identity_of_groups) */
    int64_t since_ms;              /* start of the wait for other sentinels; 0: not yet */
    int voters;                    /* as the local member last reported; 0: it has no vote */
    int64_t counted_ms;            /* when the voters were last requested */
    bool has_voted;                /* the local member has reported to this process that it votes */

    /* ---- etcd_members.c ---- */
    json_t *record;    /* the membership record in etcd; NULL: not read */
    int64_t revision;  /* of the record */
    char learner[24];  /* etcd's ID of the local member while it is a learner; else "" */
    int64_t added_ms;  /* when the learner was added, or this process started */
    bool is_late;      /* the learner has waited too long for its vote */
    int64_t relays_ms; /* since when all members use relays; 0: not yet */
    bool has_listed;   /* the local member has listed the members to this process */
    bool reaches;      /* all members have answered over relays, or none has ports */
    bool busy;         /* a request is in flight */
    void (*next)(struct sentinel *s, const json_t *list); /* callback of etcd_members_list */
    bool leaves;                    /* the local member is to leave (etcd_members_leave) */
    int64_t stays_until_ms;         /* so long it then waits for a fourth member, at most */
    int64_t handover_ms;            /* when etcd_members_hand_over last requested that; 0: never */
    char expels[SENTINEL_ID + 1];   /* whose member etcd_members_expel removes; or "" */
    char succeeds[SENTINEL_ID + 1]; /* the sentinel that this one replaces (etcd_members_replace) */
    enum placement_action move;     /* etcd_members_move */
    unsigned merit;                 /* etcd_members_rate */
    char removing[SENTINEL_ID + 1]; /* whose member is being removed */
    char number[24];                /* etcd's ID of that member */
    char refusal[160];              /* why etcd refused to remove it; or "" */
    bool troubled;                  /* the lack of a reply has been logged */
    int64_t tried_ms;
    const char *waits_for;      /* the pending step that was logged last */
    int64_t logged_ms;          /* when it was logged */
    unsigned failed_joins;      /* consecutive attempts to join that brought no vote */
    int64_t unfit_until_ms;     /* until then this sentinel declines a member */
    bool cannot_write_files;    /* its files cannot be written, as on a full disk */
    int64_t duplicate_since_ms; /* first message of a sentinel with the same ID */
    int64_t duplicate_seen_ms;  /* its latest message; 0: never */
    bool needs_new_id;          /* this sentinel must take a new ID (etcd_advert.c) */
    char before[320];           /* the client URL before the address changed; or "" */

    /* ---- space.c ---- */
    bool frees_space; /* one of its requests is in flight */
    int64_t space_checked_ms;
    unsigned space_waits; /* checks skipped so that other members go first */

    /* ---- owner.c ---- */
    char identity[IDENTITY_MAX + 1]; /* "": not read yet */
    /* the identity before etcd lost its data, or this process started */
    char lost[IDENTITY_MAX + 1];
    char left[IDENTITY_MAX + 1]; /* the identity of the etcd cluster that this sentinel dissolved */
    unsigned generation;         /* how many etcd clusters this sentinel has used */
    bool identifies;             /* a request for the identity is in flight */
    int64_t identified_ms;       /* time of the last such request */
    bool owns;                   /* servers belong to this etcd cluster */
    bool is_refused;             /* a group belongs to another etcd cluster */
};

void etcd_cluster_open(struct sentinel *s);
void etcd_cluster_close(struct sentinel *s);
void etcd_cluster_turn(struct sentinel *s);
struct etcd_cluster *etcd_of(const struct sentinel *s);
/* Updates the paths of the TLS files; call it after tls_set. */
void etcd_cluster_set_tls_files(struct sentinel *s);
/* NULL: no usable etcd is known yet. */
struct store *etcd_store(const struct sentinel *s);

/* ---- for a cluster node, which creates or joins etcd only on request (meet.h) ---- */
/* Creates an etcd cluster. False: that failed, and the reason is logged. */
bool etcd_cluster_create(struct sentinel *s);
/* Starts to use another node's etcd cluster, given its reply to SENTINEL ENGINE. False: that
 * failed. */
bool etcd_cluster_join(struct sentinel *s, const struct resp_value *reply);
/* Does this reply to SENTINEL ENGINE describe the etcd cluster that this node uses? */
bool etcd_cluster_is_same(const struct sentinel *s, const struct resp_value *reply);
/* Stops the local member and moves the etcd directory aside. The process must exit next. */
void etcd_cluster_drop(struct sentinel *s);

/* ---- for etcd_discovery.c ---- */
/* Handles another sentinel's reply to SENTINEL ENGINE. This sentinel switches to that etcd cluster
 * if it has none, or if its own is lost or ranks lower. */
void etcd_cluster_consider(struct sentinel *s, const struct resp_value *reply);

/* ---- for etcd_members.c ---- */
/* Sets the name and URLs of the local member. False: this sentinel's address is not known yet. */
bool etcd_cluster_name_member(struct sentinel *s);
/* Creates and signs this sentinel's certificate. */
bool etcd_cluster_sign_cert(struct sentinel *s);
/* Sends a request to the local member, even if etcd has no majority. Takes ownership of the JSON
 * body. */
void etcd_cluster_call_local(
    struct sentinel *s, const char *path, json_t *body, long timeout_ms, http_done *done);
/* Saves the state that the next start needs in engine.json. */
void etcd_cluster_save(struct etcd_cluster *e);
/* Sets the members' URLs, and saves them if they have changed. */
void etcd_cluster_set_urls(struct etcd_cluster *e, const char *urls);

#endif
