/* sentinel.h - what a sentinel knows: groups with their data servers, other sentinels, settings.
 *
 * A group is a leader with its followers; clients call them master and replicas. What is told to
 * clients, and how things are called in files and events, is redis-sentinel's (7.0.15).
 *
 * Process: sentinel, which has one thread; every module gets `struct sentinel`. All times are of
 * clock_ms: neither a changed wall clock nor a machine that slept makes a server look dead.
 */
#ifndef KVSTASH_SENTINEL_SENTINEL_H
#define KVSTASH_SENTINEL_SENTINEL_H

#include <ev.h>
#include <jansson.h>
#include <limits.h>
#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/topology/eligibility.h"
#include "lib/topology/group_id.h"
#include "lib/topology/in_sync.h"
#include "sentinel/endpoint.h"

#define SENTINEL_ID 40
#define GROUP_NAME_MAX 255
#define IDENTITY_MAX 200  /* of an engine (owner.h) */
#define STORED_GROUP_TEXT 640   /* of what servers keep of their group: ten addresses */
#define RECEIPTS_TEXT 171 /* likewise: ten checksums */
#define REFUSAL_TEXT 200  /* of a server's error */
#define FAILOVER_RESULT_TEXT 512  /* why a change of leaders did not come about (outcome.h) */
#define FAILOVER_HISTORY_KEPT 10u     /* changes of a group */
#define HELLO_CHANNEL "__sentinel__:hello"

struct group;
struct peer;

enum role { ROLE_PRIMARY, ROLE_REPLICA };
/* How far a follower has come that is to follow a new leader. */
enum reconf_step { RECONF_NONE, RECONF_SENT, RECONF_BEGUN, RECONF_DONE };

/* `data` of a server that still loads its files: they may be newer than those of any other. */
#define SERVER_STATE_LOADING UINT64_MAX

/* What a kv-stash server tells of the role that sentinels gave it (KVSTASH STATE). */
struct server_state {
    int64_t at_ms, asked_ms; /* when it came; when it was last asked for, 0: an answer came since */
    int64_t role_sent_ms;      /* the last order */
    uint64_t token, leads, led, data, offset;
    int64_t priority, lease_ms, lasts_ms, clock_ns;
    bool complete, managed, is_primary;
    bool from_files;       /* it started from files, and has not caught up with a leader since */
    bool ends;             /* it is about to end in order */
    bool restored;         /* `data` is the token of a backup, and no leader's */
    bool is_foreign;       /* a server of another group of the cluster has its address now */
    uint64_t held;         /* the token that it promised to hold for, by this sentinel's order */
    uint64_t extended;     /* the token under which it last took a lease from this sentinel */
    int64_t complained_ms; /* when the log was last told what it refuses */
    char etcd[IDENTITY_MAX + 1]; /* to which it belongs */
    bool is_owned;                 /* that was this sentinel's when it answered */
    int64_t claimed_ms;            /* when it was last told another one */
    /* ---- as in struct eligibility_server ---- */
    bool restarted, shut_down, stated;
    struct durability durability;
    /* ---- write-quorum in-sync (replication/replica/awaited.h) ---- */
    char node[SENTINEL_ID + 1]; /* its ID in a cluster; "": it has not reported one */
    struct {
        bool wanted;                    /* it has the setting */
        bool has_nodes, received;       /* its list is not empty; it came after the last start */
        struct in_sync_version version; /* of that list */
    } in_sync;
    /* ---- what it keeps of the group (memory.h) ---- */
    bool keeps;          /* it can */
    int64_t silent_ms;   /* no sentinel of its engine had a say for so long */
    int64_t reminded_ms; /* when it was last told */
    char members[STORED_GROUP_TEXT], etcd_at[STORED_GROUP_TEXT];
    bool names; /* it also keeps these, and how long leases are */
    char known_as[IDENTITY_MAX + 1], sentinels[STORED_GROUP_TEXT];
    /* ---- checksums of --restore-from (receipts.h); 0: none ---- */
    bool lists;            /* it states these */
    uint64_t argument;     /* with which it runs */
    uint64_t backup;       /* by which it is `restored`, if that was on a new disk */
    uint64_t backup_token; /* then: `data` as it has stated them, once it has loaded */
    bool is_forgotten;     /* a server that may have newer data has the receipt for `backup` */
};

/* A data server. */
struct member {
    struct group *group;
    struct member *next; /* the group's next follower */
    enum role role;      /* the one that it should have */
    struct endpoint at;
    char name[ENDPOINT_TEXT];
    char former[ENDPOINT_TEXT]; /* its previous address, which only a cluster knows; "": none */
    struct endpoint alias; /* a second address of the same process (group_merge); port 0: none */
    char receipts[RECEIPTS_TEXT]; /* as it stated them last, so also while it is down */

    /* ---- connections ---- */
    struct peer *commands, *hello; /* for questions; for what sentinels tell each other */
    int64_t tried_ms;              /* the last attempt to connect */
    int64_t commands_ms, hello_ms; /* when they were made */
    int64_t heard_ms;              /* the last message on `hello` */

    /* ---- does it live? ---- */
    int64_t waits_ms;           /* since when a PING has no good answer; 0: the last one has */
    int64_t pinged_ms;          /* the last PING */
    int64_t good_ms;            /* the last good answer */
    int64_t answered_ms;        /* the last answer of any kind */
    char refusal[REFUSAL_TEXT]; /* the error that was its last answer to PING; "": it was good */
    char lost[REFUSAL_TEXT];    /* why the last connection ended; "": it lasts, or was given up */
    bool logged_in;             /* when the connection began, */
    bool locked_out;            /* but the next connection could not: its password has changed */
    int64_t down_ms;            /* when it was last found down; 0: never */
    bool down;
    bool script_killed; /* a script that kept it busy was to end */
    int64_t reboot_ms;  /* when it was found to be another process, as long as it does not answer */

    /* ---- what it says (INFO) ---- */
    char *info;                /* the last one; NULL: none */
    int64_t info_ms, asked_ms; /* when it came; when it was last asked for */
    int64_t published_ms;
    char run_id[SENTINEL_ID + 1]; /* "": not known */
    enum role reported;
    int64_t reported_ms;              /* since when */
    char upstream_host[ENDPOINT_HOST]; /* "": nobody that is known */
    int upstream_port;
    int64_t upstream_ms; /* since when */
    int64_t corrected_ms; /* when clients were last told that it strays */
    bool link_up;
    int64_t link_down_ms; /* for so long */
    int priority;
    bool announced;
    uint64_t offset;   /* a follower's in its leader's stream */
    bool lacks_pause;  /* this sentinel's user may not say CLIENT PAUSE there */
    bool is_kvstash;       /* KVSTASH, */
    bool refuses_kvstash;      /* or it is too old for that */
    bool stated;       /* it has told its state, */
    bool votes;        /* and that it votes, */
    int64_t leases_ms; /* and how long leases are at most, 0: it was not told: as it said last */
    struct server_state state;

    /* ---- a change of leaders ---- */
    enum reconf_step move;
    int64_t moved_ms;
    bool promoted;

    /* ---- is it in this group? (identity.h) ---- */
    bool unverified;   /* the first INFO of this connection is awaited */
    bool is_foreign;   /* the last INFO came from a server of another group */
    uint64_t group_id; /* in the last INFO that was accepted; 0: none */
};

struct rename {
    struct rename *next;
    char *from, *to;
};

enum failover_step {
    FAILOVER_IDLE,
    FAILOVER_CLAIMING,   /* asks the engine whether this sentinel may act */
    FAILOVER_SELECTING,  /* looks for the best follower */
    FAILOVER_CATCHING_UP,  /* the leader lives: it takes no writes until the follower has all */
    FAILOVER_PROMISING,    /* with leases: until all hold for the new token, and the old lease is over */
    FAILOVER_PROMOTING, /* tells it to lead, and waits until it does */
    FAILOVER_RECORDING,  /* tells the engine */
    FAILOVER_RECONFIGURING,  /* the others are to follow */
};

struct failover {
    enum failover_step state;
    bool forced;   /* somebody ordered it, */
    bool may_lose; /* and accepts the loss of writes that the chosen follower lacks */
    uint64_t epoch;
    int64_t since_ms;      /* in this state */
    int64_t started_ms;    /* this sentinel's last attempt; 0: none */
    unsigned failed;       /* its attempts in a row */
    int64_t asked_ms;      /* the last question to the engine */
    int64_t claimed_ms;    /* its answer that this sentinel may act counts only soon behind this */
    struct member *wanted; /* by whose order: no other one is chosen; NULL: any */
    struct member *chosen;
    int64_t paused_ms;            /* when the leader was last told to let its writers wait */
    uint64_t target_offset;             /* up to here; 0: not known yet, */
    char stream[SENTINEL_ID + 1]; /* in this history (master_replid) */
    uint64_t explained;           /* the epoch for which the log has told why nobody leads */
    bool deposed;                 /* the old leader was told to follow */
    bool may_stay;                /* no follower was ready: it may be chosen itself (group.stays) */
    int64_t told_ms;              /* `chosen` was told to lead, without leases */
    struct in_sync_list in_sync;  /* with which `chosen` begins, by the answers that elected it */
};

/* What the engine has of a group. */
struct record {
    int64_t revision; /* 0: nothing */
    uint64_t epoch;
    char by[SENTINEL_ID + 1]; /* the sentinel that wrote it */
    bool changing;            /* it changes the leader */
    struct endpoint primary;
    bool leases;               /* see lease.h */
    char **members;            /* followers that may lead next: addresses */
    char **others;             /* those of which the leader knows, or is about to */
    int64_t seen_ms;           /* when this sentinel first saw it */
    char group[GROUP_ID_TEXT]; /* whose record it is (identity.h); "": it does not say */
    bool is_foreign;           /* another group has the key; all other fields are empty */

    char receipts[RECEIPTS_TEXT]; /* those that the leader keeps (receipts.h) */
    struct in_sync_list in_sync;  /* an agent of 0.9.0 drops it when it writes the record */
};

/* Why a leader was changed. */
enum cause {
    CAUSE_MANUAL,  /* SENTINEL FAILOVER */
    CAUSE_SILENT, /* it did not answer */
    CAUSE_REFUSES, /* it answered, and did not serve: it loaded its files, ran a script, or had no lease any more */
    CAUSE_DEPOSED,   /* it said that it leads no more */
    CAUSE_RESTARTED, /* master-reboot-down-after-period */
    CAUSES
};

struct failover_entry {
    uint64_t epoch;
    int64_t at_ms;    /* wall clock, when the new one led */
    int64_t pause_ms; /* for so long nobody led before */
    enum cause cause;
    char from[ENDPOINT_TEXT], to[ENDPOINT_TEXT]; /* the same if it went on to lead */
    char by[ENDPOINT_TEXT];                      /* the sentinel */
};

struct failover_history {
    unsigned n;
    struct failover_entry failover[FAILOVER_HISTORY_KEPT]; /* the newest first */

    /* ---- what this sentinel did since it began ---- */
    uint64_t made[CAUSES], failed;
    int64_t pause_ms[CAUSES]; /* of all these together */

    /* ---- the change that it makes ---- */
    int64_t since_ms; /* since when nobody leads */
    struct failover_entry now;
};

/* The key that is written when a lease is renewed. */
struct last_renewal {
    int64_t revision, seen_ms; /* since when it has that */
    int64_t lasts_ms;          /* from then on: no lease that was given up to there lasts longer */
    uint64_t token;            /* of the leader that got it; 0: an earlier version wrote the key */
    int64_t clock_ns; /* the leader's, for the last one: no lease comes of it a second time */
    int64_t tried_ms; /* when the record of members was last written */
    bool asks;        /* a renewal is under way */
    bool begins;      /* no follower was known yet that lacks nothing */
    char **linked;    /* followers that had a link to the leader then; of a cluster's group */
    struct durability durability; /* the primary's settings then */
};

/* Does a sentinel know better than the engine who leads? */
enum override {
    OVERRIDE_NONE,
    OVERRIDE_FILE, /* somebody may have changed the file, while no sentinel ran */
    OVERRIDE_COMMAND /* somebody said SENTINEL MONITOR */
};

struct group {
    struct sentinel *sentinel;
    struct group *next;
    char *name;
    struct member *primary, *replicas;
    int64_t quorum, parallel_syncs;
    int64_t down_after_ms, failover_timeout_ms, reboot_after_ms;
    char *auth_user, *auth_pass, *notification_script, *reconfig_script; /* NULL: none */
    struct rename *renames;
    uint64_t epoch; /* of the change that made the leader */
    bool odown;     /* enough sentinels hold the leader for down */
    int64_t odown_ms;
    bool wait_logged; /* a node has logged whom its shard waits for */
    enum override overrides;
    int64_t contest_ms; /* since when the engine names another leader, and that is not settled */
    bool has_other_owner;     /* the log was told that it belongs to another engine */
    struct record record;
    struct last_renewal renewal;
    struct failover failover;
    uint64_t failed_epoch;     /* the last change that failed, */
    char stays[FAILOVER_RESULT_TEXT]; /* and why */
    struct failover_history history;         /* changes of its leader (past.h) */
    uint64_t failover_check_crc;     /* of the reason that the log has (outlook.h); 0: all is well, */
    int64_t failover_check_ms;       /* and since when that is outdated; 0: it is not */
    int64_t owned_ms;         /* since when its servers belong to this engine; 0: they do not */
    int64_t found_ms;         /* when a follower was last found */
    bool is_reset;            /* SENTINEL RESET has made it forget servers that are away */
    int64_t idle_ms;          /* since when its leader says that it does not lead (begin.h) */
    int64_t unwatched_ms;     /* when it was removed (unwatch.h) */
    bool checks_record;              /* the engine is asked whether a server strays (follow.h) */
    uint64_t id;              /* as its voting servers state it (identity.h); 0: not known */
    char voters[MEMBER_LIST_TEXT]; /* their list in force; "": not known */
};

/* What the agent of a cluster's node said in its last heartbeat (node/health/report.h). */
struct report {
    int64_t time_ms;       /* by its own clock; 0: its version reports nothing */
    int64_t read_ms;       /* when this sentinel read it, */
    int64_t written_ms;    /* and about when it was written */
    int64_t served_ms;     /* written_ms of the last one in which its server had a lease; 0: none */
    uint64_t data, offset; /* as in struct orders; 0: its server cannot lead */
    json_t *missed;        /* owned; NULL: none */
    bool knows_in_sync;    /* its version has write-quorum in-sync */
    char replaces[SENTINEL_ID + 1]; /* the node whose name it has got; "": none */
};

/* Another sentinel, as the engine or the file tells. */
struct other_sentinel {
    struct other_sentinel *next;
    char id[SENTINEL_ID + 1];
    struct endpoint at;
    int64_t seen_ms; /* when it last wrote into the engine */
    bool down;
    bool relays;       /* its version knows these (way.h), */
    bool reaches;      /* and it has reached all members of the engine over them */
    bool is_unfit;     /* no member of the engine can run there */
    char machine[40];  /* its kernel's boot id; "": an earlier version does not tell it */
    char domain[256];  /* its failure-domain; "": none */
    bool moves_member; /* its version moves members of the engine (node/membership/seats.h) */
    unsigned merit;    /* for a free place in the engine (grow_rate) */
    char **watches;    /* names of groups, ended by NULL */
    char **holds;      /* those whose leader it holds for down */
    struct report report;
};

/* SENTINEL DEBUG shows and sets them. */
struct periods {
    int64_t info, ping, ask, publish, down_after, failover_timeout, tilt_trigger, tilt;
    int64_t reconf_timeout, reconnect, election, script_runtime, script_retry;
};

struct settings {
    char file[PATH_MAX]; /* absolute */
    int64_t port, tls_port, backlog, max_clients, unix_mode;
    char *bind, *unix_path, *pidfile, *logfile, *dir, *aclfile, *source; /* NULL: not given */
    bool daemonize, syslog, tls_links;
    char *failure_domain; /* of a node; NULL: not given */
    bool tls_server;      /* a node speaks TLS with its own server */
    int64_t log_level, supervised, syslog_facility;
    char *syslog_ident;
    char *announce_ip, *sentinel_user, *sentinel_pass, *requirepass;
    int64_t announce_port;
    bool resolve, announce_names, deny_scripts;
    char *page;          /* where the page and metrics are served, as place_split takes it */
    bool page_tls;       /* over TLS */
    bool open;           /* protected-mode no: they are shown to all machines without a password */
    char *etcd;        /* URLs of one that exists */
    char *etcd_prefix; /* of its keys */
    char *etcd_user, *etcd_password; /* NULL: it has no users */
    int64_t etcd_port;
    int64_t leader_port;      /* forwarded to the leader of the first group; 0: none */
    int64_t io_threads;       /* that forward it */
    bool is_member;           /* a server with `group` has started it, and writes its file */
    bool is_removed;          /* that server is not in its group's list of members */
    int64_t etcd_member_ms; /* who is away for so long gives its place in the engine to another */
};

struct scripts;
struct clients;
struct users;
struct consensus;
struct etcd_cluster;
struct etcd_health;
struct pages;
struct leader_port;
struct tls;
struct node;
struct store_item;

/* What a cluster's node (node.h) wants to be asked or told by the rest. */
struct node_hooks {
    /* An item was read or written in the engine; the engine has lost its data, or is another one. */
    void (*take)(struct sentinel *s, const struct store_item *item);
    void (*restart)(struct sentinel *s);
    /* The node's part of its heartbeat, as a new object; and that of another node, or NULL. */
    json_t *(*write_report)(struct sentinel *s);
    void (*read_report)(const struct sentinel *s, struct report *to, const json_t *value);
    /* Is the group's leader down by the cluster's verdict? */
    bool (*is_down)(const struct group *g);
    /* Is the server at this address a member of the group? */
    bool (*admits)(const struct group *g, const char *host, int port);
    /* Does the leader wait to be told to lead? Then nobody need wait for its death. */
    bool (*is_idle)(const struct member *m);
    /* These add the facts that only a cluster has (groups/candidates.h). */
    void (*describe_shard)(const struct group *g, struct eligibility_group *facts);
    void (*describe_replica)(const struct member *m, struct eligibility_server *facts);
    /* Has the node at this address been silent since this server started? Then another one, whose
     * directory may be new, has the address. */
    bool (*is_strange)(const struct member *m);
    /* Where the cluster's map has the port of that node's sentinel. */
    bool (*find)(const struct sentinel *s, const char *id, struct endpoint *at);
};

struct sentinel {
    struct ev_loop *loop;
    char id[SENTINEL_ID + 1], run_id[SENTINEL_ID + 1];
    uint64_t epoch; /* the highest that it has seen */
    struct settings settings;
    struct periods periods;
    struct group *groups;
    struct group *unwatched; /* removed ones, for some seconds */
    struct other_sentinel *others;
    struct scripts *scripts;
    struct clients *clients;
    struct users *users;
    struct consensus *consensus;
    struct etcd_cluster *etcd;
    struct etcd_health *members;
    struct pages *pages;
    struct leader_port *leader_port; /* NULL: there is none */
    struct tls *tls;
    struct node *node; /* of a cluster; NULL: it is a sentinel as any other, without hooks */
    const struct node_hooks *hooks;
    int64_t started_ms, turned_ms;
    char **told;    /* the addresses that this process has told others as its own */
    unsigned fails; /* SENTINEL SIMULATE-FAILURE */
    bool running;   /* the file has been read */
    bool was_ready; /* once since its start (ready.h) */
    bool exits_now; /* SHUTDOWN NOW: it does not wait for etcd */
    bool hurries;   /* the next turn comes at once */
};

#define FAIL_AFTER_ELECTION 1u
#define FAIL_AFTER_PROMOTION 2u

#endif
