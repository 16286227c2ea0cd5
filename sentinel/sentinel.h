/* sentinel.h - the sentinel's data structures: groups, their data servers, other sentinels, and
 * settings.
 *
 * A group is a primary with its replicas. Replies to clients, and the names in files and events,
 * are those of redis-sentinel 7.0.15, which calls the primary "master".
 *
 * Process: sentinel, in its main thread; every module gets `struct sentinel`. Times come from
 * clock_ms, so neither a changed wall clock nor a suspended machine makes a server look dead.
 */
#ifndef KVSTASH_SENTINEL_SENTINEL_H
#define KVSTASH_SENTINEL_SENTINEL_H

#include <ev.h>
#include <jansson.h>
#include <limits.h>
#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "lib/topology/eligibility.h"
#include "lib/topology/group_id.h"
#include "lib/topology/in_sync.h"
#include "sentinel/endpoint.h"

#define SENTINEL_ID 40
#define GROUP_NAME_MAX 255
#define IDENTITY_MAX 200          /* of an etcd cluster (owner.h) */
#define STORED_GROUP_TEXT 640     /* a list that servers store: ten addresses */
#define RECEIPTS_TEXT 171         /* likewise: ten checksums */
#define REFUSAL_TEXT 200          /* of a server's error */
#define FAILOVER_RESULT_TEXT 512  /* why a failover failed (failover_result.h) */
#define FAILOVER_HISTORY_KEPT 10u /* failovers per group */
#define HELLO_CHANNEL "__sentinel__:hello"

/* Is the text a sentinel's ID: 40 hexadecimal digits in lower case? It may be NULL. An ID can be
 * the name of a file. */
static inline bool
is_sentinel_id(const char *text)
{
    return text && strlen(text) == SENTINEL_ID && strspn(text, "0123456789abcdef") == SENTINEL_ID;
}

struct group;
struct peer;

enum role { ROLE_PRIMARY, ROLE_REPLICA };
/* A replica's progress in switching to a new primary. */
enum reconf_step { RECONF_NONE, RECONF_SENT, RECONF_BEGUN, RECONF_DONE };

/* `data` of a server that still loads its files: they may be newer than those of any other. */
#define SERVER_STATE_LOADING UINT64_MAX

/* A kv-stash server's state, as it reports it in KVSTASH STATE. */
struct server_state {
    int64_t at_ms, asked_ms; /* when it arrived; when it was requested, 0: answered */
    int64_t role_sent_ms;    /* the last role command */
    uint64_t token, primary_token, last_primary_token, data, offset;
    uint64_t written; /* no write lies between this offset and that one */
    int64_t priority, lease_ms, lasts_ms, clock_ns;
    bool complete, managed, is_primary;
    bool from_files;       /* it started from files, and has not caught up with a primary since */
    bool ends;             /* it is shutting down cleanly */
    bool restored;         /* `data` is the token of a backup, not of a primary */
    bool is_foreign;       /* a server of another group of the cluster has its address now */
    uint64_t held;         /* the token that it has promised to this sentinel */
    uint64_t refused;      /* the token that it could not store, by its last answer */
    uint64_t extended;     /* the token under which it last took a lease from this sentinel */
    int64_t complained_ms; /* when a rejected command was last logged */
    char etcd[IDENTITY_MAX + 1]; /* the identity of the etcd that owns it */
    bool is_owned;               /* that was this sentinel's when it answered */
    int64_t claimed_ms;          /* the last KVSTASH ENGINE */
    /* ---- as in struct eligibility_server ---- */
    bool restarted, shut_down, stated;
    struct durability durability;
    /* ---- its copy of the in-sync list (replication/replica/awaited.h) ---- */
    char node[SENTINEL_ID + 1]; /* its ID; "": it has not reported one */
    struct {
        bool wanted;                      /* its settings ask for a list */
        bool has_nodes, received;         /* its list is not empty; it came after the last start */
        struct in_sync_version version;   /* of that list */
        int64_t given_ms, given_revision; /* the last list that this sentinel has sent */
    } in_sync;
    /* ---- the membership that it stores (stored_group.h) ---- */
    int64_t silent_ms;   /* the time since a sentinel of its etcd contacted it */
    int64_t reminded_ms; /* the last KVSTASH GROUP */
    char members[STORED_GROUP_TEXT], etcd_at[STORED_GROUP_TEXT];
    char known_as[IDENTITY_MAX + 1], sentinels[STORED_GROUP_TEXT];
    /* ---- checksums of --restore-from (receipts.h); 0: none ---- */
    uint64_t argument;     /* with which it runs */
    uint64_t backup;       /* from which it is `restored`, if on a new disk */
    uint64_t backup_token; /* then: the `data` that it reported after loading */
    bool is_forgotten;     /* a server that may have newer data has the receipt for `backup` */
};

static inline bool
server_state_is_loading(const struct server_state *o)
{
    return o->data == SERVER_STATE_LOADING;
}

/* By its latest report: has the server never been a primary with a token, and has no data from
 * one? */
static inline bool
server_state_is_blank(const struct server_state *o)
{
    return !o->primary_token && !o->last_primary_token && !o->data;
}

/* A data server. */
struct member {
    struct group *group;
    struct member *next; /* the group's next replica */
    enum role role;      /* the one that it should have */
    struct endpoint at;
    char name[ENDPOINT_TEXT];
    char former[ENDPOINT_TEXT]; /* its previous address, which only a cluster knows; "": none */
    struct endpoint alias; /* a second address of the same process (group_merge); port 0: none */
    char receipts[RECEIPTS_TEXT];    /* as last reported; kept while it is down */
    char last_node[SENTINEL_ID + 1]; /* state.node, likewise */

    /* ---- connections ---- */
    struct peer *commands, *hello; /* for commands; for hello messages */
    int64_t tried_ms;              /* the last attempt to connect */
    int64_t commands_ms, hello_ms; /* when they were made */
    int64_t heard_ms;              /* the last message on `hello` */

    /* ---- failure detection ---- */
    int64_t waits_ms;           /* since when a PING has no good answer; 0: the last one has */
    int64_t pinged_ms;          /* the last PING */
    int64_t good_ms;            /* the last good answer */
    int64_t answered_ms;        /* the last answer of any kind */
    char refusal[REFUSAL_TEXT]; /* the error that was its last answer to PING; "": it was good */
    char lost[REFUSAL_TEXT];    /* why the last connection failed; "": it has not */
    bool logged_in;             /* AUTH succeeded when the connection opened, */
    bool locked_out;            /* but fails now: the password has changed */
    bool has_shared_login;      /* the connection is the shared user's (login.h) */
    char denial[REFUSAL_TEXT];  /* the NOPERM that was its last answer to INFO; "": none */
    int64_t down_ms;            /* when it was last found down; 0: never */
    bool down;
    bool script_killed; /* the sentinel has sent SCRIPT KILL */
    int64_t reboot_ms;  /* when the sentinel saw a restart; 0 once it answers PING */

    /* ---- from INFO ---- */
    char *info;                /* the last one; NULL: none */
    int64_t info_ms, asked_ms; /* when it came; when it was last asked for */
    /* Why it has refused a client's write between its last two INFOs; NULL: it has not. */
    const char *refused_writes;
    int64_t published_ms;
    char run_id[SENTINEL_ID + 1]; /* "": not known */
    enum role reported;
    int64_t reported_ms;               /* since when */
    char upstream_host[ENDPOINT_HOST]; /* the server that it replicates; "": unknown */
    int upstream_port;
    int64_t upstream_ms;  /* since when */
    bool has_followed;    /* it has replicated a primary of the group since it was last away */
    int64_t corrected_ms; /* the last event about its misconfiguration */
    bool link_up;
    int64_t link_down_ms; /* a duration */
    int priority;
    bool announced;
    uint64_t offset;      /* a replica's replication offset */
    bool lacks_pause;     /* this sentinel's user may not run CLIENT PAUSE there */
    bool is_kvstash;      /* it accepts the KVSTASH command */
    bool refuses_kvstash; /* it denies that, or has renamed it */
    bool is_too_old;      /* by its last INFO (lib/base/version.h) */
    bool stated;          /* it has reported its state */
    bool votes;           /* it is a voting member */
    int64_t leases_ms;    /* the maximum lease length that it last reported; 0: none */
    struct server_state state;

    /* ---- during a failover ---- */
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
    FAILOVER_CLAIMING,      /* asks etcd whether this sentinel may act */
    FAILOVER_SELECTING,     /* looks for the best replica */
    FAILOVER_CATCHING_UP,   /* pauses writes on a live primary until the replica has all */
    FAILOVER_PROMISING,     /* with leases: waits for promises, and for the old lease to expire */
    FAILOVER_PROMOTING,     /* promotes the replica, and waits for its confirmation */
    FAILOVER_RECORDING,     /* writes the new primary to etcd */
    FAILOVER_RECONFIGURING, /* points the other replicas at it */
};

struct failover {
    enum failover_step state;
    bool forced;   /* an operator requested it, */
    bool may_lose; /* and accepts the loss of writes that the chosen replica lacks */
    uint64_t epoch;
    int64_t since_ms;      /* in this state */
    int64_t started_ms;    /* this sentinel's last attempt; 0: none */
    unsigned failed;       /* consecutive failed attempts */
    int64_t asked_ms;      /* the last request to etcd, or check whether to repeat it */
    int64_t written_ms;    /* the last write of the record */
    int64_t claimed_ms;    /* etcd's reply to the claim is valid only shortly after this */
    struct member *wanted; /* the only server that the request allows; NULL: any */
    struct member *chosen;
    int64_t paused_ms;            /* the last CLIENT PAUSE on the primary */
    uint64_t target_offset;       /* the replica must reach this (0: not known yet) */
    char stream[SENTINEL_ID + 1]; /* in this history (master_replid) */
    uint64_t explained;           /* the epoch whose reason for waiting was logged */
    bool deposed;                 /* the sentinel has demoted the old primary */
    bool may_stay;                /* no replica was ready: the old primary may win */
    int64_t told_ms;              /* when the promotion was sent, without leases */
    struct in_sync_list in_sync;  /* with which `chosen` begins, by the answers that elected it */
};

/* A group's record in etcd. */
struct record {
    int64_t revision; /* 0: there is none */
    uint64_t epoch;
    char by[SENTINEL_ID + 1]; /* the sentinel that wrote it */
    bool changing;            /* that sentinel is running a failover */
    struct endpoint primary;
    bool leases;               /* see lease.h */
    char **members;            /* addresses of the replicas that may be promoted */
    char **others;             /* those that the primary knows, or is about to learn */
    int64_t seen_ms;           /* when this sentinel first saw it */
    char group[GROUP_ID_TEXT]; /* the group's description (identity.h); "": none */
    bool is_foreign;           /* another group has the key; all other fields are empty */

    char receipts[RECEIPTS_TEXT]; /* those that the primary stores (receipts.h) */
    struct in_sync_list in_sync;  /* empty: replication is asynchronous */
};

/* The cause of a failover. */
enum cause {
    CAUSE_MANUAL,    /* SENTINEL FAILOVER */
    CAUSE_SILENT,    /* the primary did not answer */
    CAUSE_REFUSES,   /* it did not serve: it was loading, ran a script, or had no lease */
    CAUSE_DEPOSED,   /* it reported that it had stepped down */
    CAUSE_RESTARTED, /* master-reboot-down-after-period */
    CAUSES
};

struct failover_entry {
    uint64_t epoch;
    int64_t at_ms;    /* wall clock, at the promotion */
    int64_t pause_ms; /* how long the group had no primary */
    enum cause cause;
    char from[ENDPOINT_TEXT], to[ENDPOINT_TEXT]; /* equal if the primary was re-elected */
    char by[ENDPOINT_TEXT];                      /* the sentinel */
};

struct failover_history {
    unsigned n;
    struct failover_entry failover[FAILOVER_HISTORY_KEPT]; /* the newest first */

    /* ---- this sentinel's failovers since its start ---- */
    uint64_t made[CAUSES], failed;
    int64_t pause_ms[CAUSES]; /* their total downtime */

    /* ---- its current failover ---- */
    int64_t since_ms; /* since when the group has no primary */
    struct failover_entry now;
};

/* The last lease renewal, from the etcd key beat/NAME. */
struct last_renewal {
    int64_t revision, seen_ms;    /* seen_ms: when this sentinel first saw that revision */
    int64_t lasts_ms;             /* from then on, no lease granted so far lasts longer */
    uint64_t token;               /* the primary's; 0: an earlier version wrote the key */
    int64_t clock_ns;             /* the primary's clock at the last renewal; used only once */
    int64_t tried_ms;             /* when the successors were last written */
    bool asks;                    /* a renewal is under way */
    bool begins;                  /* no replica was known yet to have all data */
    char **linked;                /* in a cluster: the replicas that were connected then */
    struct durability durability; /* the primary's settings then */
};

/* Why this sentinel's configured primary may override the one in etcd. */
enum override {
    OVERRIDE_NONE,
    OVERRIDE_FILE,   /* an operator may have edited the file while no sentinel ran */
    OVERRIDE_COMMAND /* an operator ran SENTINEL MONITOR */
};

/* The state of in_sync_keeper.h. It begins as all zeros. */
struct in_sync_keeper {
    struct in_sync_replica replicas[2 * IN_SYNC_NODES]; /* those that are listed, or may be */
    unsigned count;
    uint64_t token;                /* of the primary when it reported on them */
    int64_t asked_ms, reported_ms; /* the last request to it, and its last reply */
    int64_t written_ms;            /* when a list last went to etcd, */
    int64_t written_revision;      /* to replace this revision */
    struct in_sync_list logged;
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
    uint64_t epoch; /* of the failover that promoted the primary */
    bool odown;     /* enough sentinels consider the primary down */
    int64_t odown_ms;
    bool wait_logged; /* a node has logged whom its shard waits for */
    enum override overrides;
    bool has_heard_later_primary; /* than the file's, in another sentinel's hello */
    int64_t contest_ms;   /* since when etcd and the configuration disagree on the primary */
    bool has_other_owner; /* it was logged that another etcd owns the group */
    struct record record;
    struct last_renewal renewal;
    struct failover failover;
    struct in_sync_keeper keeper;
    uint64_t failed_epoch;            /* the last failover that failed, */
    char stays[FAILOVER_RESULT_TEXT]; /* and why */
    struct failover_history history;  /* see failover_history.h */
    uint64_t failover_check_crc;      /* of the logged reason (failover_check.h); 0: all is well */
    int64_t failover_check_ms;        /* since when that is outdated; 0: it is not */
    int64_t owned_ms;                 /* since when this etcd owns its servers; 0: it does not */
    int64_t found_ms;                 /* when a replica was last discovered */
    bool is_reset;                    /* SENTINEL RESET has dropped the servers that are down */
    int64_t idle_ms;               /* since when its primary waits for a role (failover_start.h) */
    int64_t unwatched_ms;          /* when it was removed (unwatch.h) */
    bool checks_record;            /* a check of the record in etcd is pending (reconf.h) */
    uint64_t id;                   /* as its voting servers state it (identity.h); 0: not known */
    char voters[MEMBER_LIST_TEXT]; /* their list in force; "": not known */
};

/* The report in the last heartbeat of a cluster node's agent (node/health/report.h). */
struct report {
    int64_t time_ms;       /* by its own clock */
    int64_t read_ms;       /* when this sentinel read it, */
    int64_t written_ms;    /* and about when it was written */
    int64_t served_ms;     /* written_ms of the last one in which its server had a lease; 0: none */
    uint64_t data, offset; /* as in struct server_state; 0: its server cannot be promoted */
    json_t *missed;        /* owned; NULL: none */
    char replaces[SENTINEL_ID + 1]; /* the node whose name it has got; "": none */
};

/* Another sentinel, known from etcd or the configuration file. */
struct other_sentinel {
    struct other_sentinel *next;
    char id[SENTINEL_ID + 1];
    struct endpoint at;
    int64_t seen_ms; /* when its last heartbeat or keepalive arrived */
    bool down;
    bool reaches;     /* it has reached all etcd members through relays (etcd_transport.h) */
    bool is_unfit;    /* it cannot run an etcd member */
    char machine[40]; /* its kernel's boot id; "": not known */
    char domain[256]; /* its failure-domain; "": none */
    unsigned merit;   /* its rating as a new etcd member (etcd_members_rate) */
    char **watches;   /* names of groups, ended by NULL */
    char **holds;     /* those whose primary it considers down */
    struct report report;
    char run_id[SENTINEL_ID + 1];
    char version[32];            /* "": its heartbeat has none */
    char stamp[SENTINEL_ID + 1]; /* likewise; then it takes no keepalives */

    /* ---- the keepalives that this sentinel sends it (keepalive.h) ---- */
    struct {
        struct peer *peer; /* NULL: not connected */
        int64_t sent_ms;
        int64_t next_ms;  /* after a refusal it sends none before this time */
        bool was_counted; /* by its last reply */
    } keepalive;

    /* ---- the check of its version (other_versions.h) ---- */
    char checked_run_id[SENTINEL_ID + 1]; /* of the process that these fields describe */
    bool has_version, is_too_old;
    struct peer *asked; /* the connection that asks for it; NULL: none */
    int64_t asked_ms;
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
    char *private_user, *private_password, *shared_password; /* see login.h; NULL: none */
    char *listed; /* the own server's quorum-members, as "HOST PORT HOST PORT " */
    bool audits;  /* acl-audit */
    int64_t announce_port;
    bool resolve, announce_names, deny_scripts;
    char *page;        /* where the page and metrics are served, as listen_address_split takes it */
    bool page_tls;     /* over TLS */
    bool open;         /* protected-mode no: other machines need no password */
    bool is_protected; /* protected-mode yes; neither is set without that line */
    char *etcd;        /* URLs of an external etcd */
    char *etcd_prefix; /* of its keys */
    char *etcd_user, *etcd_password; /* NULL: it has no users */
    int64_t etcd_port;
    int64_t leader_port;    /* forwarded to the primary of the first group; 0: none */
    int64_t io_threads;     /* that forward it */
    bool is_member;         /* a server with `group` has started it, and writes its file */
    bool is_removed;        /* that server is not in its group's list of members */
    int64_t etcd_member_ms; /* an etcd member that is down for this long is replaced */

    bool server_needs_login; /* the own server's default user has a password, or is off */
};

struct scripts;
struct clients;
struct users;
struct server_users;
struct consensus;
struct etcd_cluster;
struct etcd_health;
struct pages;
struct leader_port;
struct tls;
struct node;
struct store_item;

/* Callbacks through which the rest of the sentinel queries and notifies a cluster node (node.h). */
struct node_hooks {
    /* take: an item has arrived from etcd. restart: etcd has lost its data, or was replaced. */
    void (*take)(struct sentinel *s, const struct store_item *item);
    void (*restart)(struct sentinel *s);
    /* The node's part of its heartbeat, as a new object; and that of another node, or NULL. */
    json_t *(*write_report)(struct sentinel *s);
    void (*read_report)(const struct sentinel *s, struct report *to, const json_t *value);
    /* Is the group's primary down by the cluster's verdict? */
    bool (*is_down)(const struct group *g);
    /* Is the server at this address a member of the group? */
    bool (*admits)(const struct group *g, const char *host, int port);
    /* Does the primary wait for its role? Then the failover need not wait for a timeout. */
    bool (*is_idle)(const struct member *m);
    /* These add the facts that only a cluster has (groups/candidates.h). */
    void (*describe_shard)(const struct group *g, struct eligibility_group *facts);
    void (*describe_replica)(const struct member *m, struct eligibility_server *facts);
    /* Has the node at this address been silent since this server started? Then another one, whose
     * directory may be new, has the address. */
    bool (*is_strange)(const struct member *m);
    /* The server at that node's address; NULL: the group has no such node. */
    struct member *(*find_member)(const struct group *g, const char *id);
    /* Looks up the address of that node's sentinel in the cluster map. */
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
    struct server_users *server_users; /* NULL: none were read */
    struct consensus *consensus;
    struct etcd_cluster *etcd;
    struct etcd_health *members;
    struct pages *pages;
    struct leader_port *leader_port; /* NULL: there is none */
    struct tls *tls;
    struct node *node; /* of a cluster; NULL: an ordinary sentinel, without hooks */
    const struct node_hooks *hooks;
    int64_t started_ms, turned_ms;
    int64_t met_ms; /* when it last learned of another sentinel; 0: never */
    char **told;    /* the addresses that this process has announced as its own */
    unsigned fails; /* SENTINEL SIMULATE-FAILURE */
    bool running;   /* the file has been read */
    bool was_ready; /* once since its start (ready.h) */
    bool exits_now; /* SHUTDOWN NOW: it does not wait for etcd */
    bool hurries;   /* the next turn comes at once */
};

#define FAIL_AFTER_ELECTION 1u
#define FAIL_AFTER_PROMOTION 2u

#endif
