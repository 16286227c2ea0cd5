/* restore_rules.h - does a member's --restore-from replace its group's data now?
 *
 * An argument counts once, by its text, and only in the group's first minute of service. The data
 * have a receipt for each argument that has counted or has come too late (restore_receipts.h). A
 * member that has run without the argument since that receipt may use it again, unless another
 * one has kept it. So may a member whose file has been replaced by a snapshot of other servers, as
 * on a test system.
 *
 * Process: kvstash-cli, tests/play. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_CLI_RESTORE_RULES_H
#define KVSTASH_CLI_RESTORE_RULES_H

#include "lib/format/restore_receipts.h"

/* What one member knows. Arguments and files are checksums, as in a receipt. */
struct restore_order {
    uint64_t argument;
    uint64_t file;     /* 0: this member has none */
    bool is_new_disk;  /* this member has started without files */
    bool spent;        /* this member has run with the argument before */
    uint64_t released; /* if not: the ID of the newest receipt in its last run; 0: none */
    bool is_new_file;  /* if so: another snapshot has replaced the file since, */
    struct restore_receipts stated; /* and that one has these */
};

/* What the primary says. */
struct restore_group {
    bool runs, marked; /* a restore goes on; the data are incomplete */
    bool has_keys;
    struct restore_receipts receipts;
    uint64_t ancestry; /* ancestry.h */
    /* of all members that answer: */
    int64_t served_s; /* the longest time for which one has been part of a serving group */
    bool spent;       /* one has run with this argument before */
};

enum restore_verdict {
    RESTORE_WAIT,  /* ask again */
    RESTORE_DUE,   /* restore the file, and end with the receipt */
    RESTORE_SPENT, /* the argument has counted; write the receipt, so that a majority has it */
    RESTORE_LATE,  /* the group has served for too long; likewise */
};

/* *receipt gets the one to write: one that the data have, or a new one with this ID. */
enum restore_verdict restore_rules_decide(const struct restore_order *order,
    const struct restore_group *group, uint64_t id, struct restore_receipt *receipt);

#endif
