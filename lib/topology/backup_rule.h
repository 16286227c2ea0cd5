/* backup_rule.h - decides whether --restore-from takes effect, so that its backup replaces the
 * data.
 *
 * A pod has the same arguments at each start, so an argument takes effect ("counts") only once.
 * Each process that needs the decision collects the facts that it can see, and calls backup_decide:
 *
 *     a server without quorum-members, at its start     `start`
 *     its sentinels, if it has loaded on a new disk     `peers`
 *     a voting member, at its start                     `start`; it gets an order for its tool
 *     that tool (kvstash-cli), once there is a primary  `order` and `group`
 *
 * A server decides by the note in its directory (restore_note.h). It loads a backup again if the
 * restored data were lost before a file had them, or if the path has a new snapshot of another
 * server.
 *
 * In a group that votes, an argument is identified by its text, and counts only in the first minute
 * of service. The data contain a receipt for each argument that has counted or has come too late
 * (restore_receipts.h). A member that has run without the argument since that receipt may use it
 * again, unless another one has kept it. So may a member whose file has been replaced by a snapshot
 * of other servers, as on a test system.
 *
 * Each rule here has made some start surprise its operator, so add none: kvstash-cli restore
 * replaces data without guessing. tests/unit/topology/test_backup_rule.c has a row for each case.
 *
 * Process: master, kvstash-cli, sentinel, tests/play. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_BACKUP_RULE_H
#define KVSTASH_TOPOLOGY_BACKUP_RULE_H

#include "lib/format/restore_note.h"
#include "lib/format/restore_receipts.h"

/* ---- facts; arguments and files are checksums, as in a receipt ------------------------------- */

/* The kind of file that the argument names. */
enum backup_kind {
    BACKUP_UNREADABLE,
    BACKUP_SNAPSHOT,
    BACKUP_LOG,
    BACKUP_ABSENT, /* a member has no such file, and has made no snapshot of it earlier */
};

/* The facts that a server has at its start. */
struct backup_start {
    uint64_t argument; /* with --restore-until, of both options; never 0 */
    bool has_until;
    struct restore_note note;
    enum backup_kind kind;
    bool may_be_own; /* the file may be a backup of this directory's data, or of its group's */
    bool is_read;    /* the caller has answered BACKUP_READ_FILE, */
    uint64_t file;   /* with this; 0: the read has failed */
    bool is_member;
    /* ---- of a server that is no member ---- */
    bool
        /* without the argument it would have the last restore's data, or later ones */
        has_outlived;
    bool is_cluster_node;
    bool is_managed; /* by sentinels */
    /* ---- of a member ---- */
    bool is_upgrade;  /* in place: it has looked at no file */
    bool has_files;   /* of its own data */
    bool is_own_file; /* the argument names one of them, which the member will replace */
    bool was_staged;  /* an earlier start has made a snapshot for this argument */
    bool may_skip;    /* the snapshot is another program's, and the member has a skip setting */
    bool has_tool;    /* kvstash-cli is installed */
};

/* A starting member passes this to its tool. */
struct backup_order {
    uint64_t argument;
    uint64_t file;     /* 0: this member has none */
    bool is_new_disk;  /* this member has started without files */
    bool spent;        /* this member has run with the argument before */
    uint64_t released; /* if not: the ID of the newest receipt in its last run; 0: none */
    bool is_new_file;  /* if so: another snapshot has replaced the file since */
};

/* The primary reports this to a member's tool. */
struct backup_group {
    bool runs, marked; /* a restore is running; the data are incomplete */
    bool has_keys;
    struct restore_receipts receipts;
    uint64_t ancestry; /* ancestry.h */
    /* of all members that answer: */
    int64_t served_s; /* the longest time for which one has been part of a serving group */
    bool spent;       /* one has run with this argument before */
};

/* A sentinel's view of the other servers, when one has loaded a backup on a new disk. */
struct backup_peers {
    bool is_shard, had_lease; /* of a cluster; a primary of the group has had one */
    bool is_alone;            /* it knows no other server */
    bool has_witness;         /* one has data of the group */
    bool has_keeper;          /* one has the argument's receipt, and has or may have data */
    bool misses_one;          /* one does not answer, and the group still waits for it */
};

/* Exactly one of `start`, `group` and `peers` is not NULL. */
struct backup_facts {
    const struct backup_start *start;
    const struct backup_peers *peers;
    const struct backup_group *group;
    /* ---- with `group` ---- */
    const struct backup_order *order;
    const struct restore_receipts *stated; /* in the order's new file, if it has one */
    uint64_t new_id;                       /* a random number for a new receipt; not 0 */
};

/* ---- the decision ---------------------------------------------------------------------------- */

enum backup_verdict {
    BACKUP_WAIT,      /* ask again later */
    BACKUP_COUNTS,    /* the backup replaces the data */
    BACKUP_SPENT,     /* the argument has counted before, and has no effect */
    BACKUP_LATE,      /* it has none either, because the group has served for too long */
    BACKUP_ASK_GROUP, /* the member starts from its own files, and its tool asks */
    BACKUP_READ_FILE, /* call again with the file's checksum, which costs a full read */
    /* The start is refused, because it lacks: */
    BACKUP_NO_NOTE,
    BACKUP_NO_FILE,
    BACKUP_NO_TOOL,
};

/* Where a member's tool finds the snapshot, if the order has a file. */
enum backup_staging {
    BACKUP_IN_PLACE,
    BACKUP_STAGED,     /* an earlier start has made it */
    BACKUP_TO_LINK,    /* the file first needs a second name */
    BACKUP_TO_CONVERT, /* a temporary server first loads the log or the member's own file */
    BACKUP_TO_FILTER,  /* it loads a snapshot that stays in place, to leave values out */
};

struct backup_decision {
    enum backup_verdict verdict;
    uint64_t file; /* `start`, COUNTS: the checksum for the note; 0: the file cannot be read */
    /* ---- ASK_GROUP ---- */
    struct backup_order order;
    enum backup_staging staging;
    bool is_awaited; /* the backup will probably count */
    /* `group`: the tool writes this after COUNTS, SPENT and LATE, so that a majority has it. It is
     * one that the data have, or a new one. */
    struct restore_receipt receipt;
};

struct backup_decision backup_decide(const struct backup_facts *facts);

#endif
