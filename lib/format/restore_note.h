/* restore_note.h - the content of kvstash.restored, which records --restore-from in a data
 * directory.
 *
 * master/start/restored.h reads and writes the file, and lib/topology/backup_rule.h judges by it.
 */
#ifndef KVSTASH_FORMAT_RESTORE_NOTE_H
#define KVSTASH_FORMAT_RESTORE_NOTE_H

#include <stdbool.h>
#include <stdint.h>

struct restored {
    uint64_t checksum; /* of the backup; 0: none */
    uint64_t ticket;   /* data with this ticket or a higher one come from the restore */
};

/* The --restore-from with which the server ran last. A later backup may overwrite that file. */
struct restored_argument {
    bool known;        /* false: no server has noted it */
    uint64_t checksum; /* of its text; 0: the server ran without one */
    bool replicated;   /* with this argument the server has had a replica or a primary */
    /* ---- of a member that votes; 0: none ---- */
    uint64_t receipt; /* the ID of the newest one that its data had (restore_receipts.h) */
    uint64_t file;    /* checksum of the file when the argument was last decided */
};

/* All 0: the directory has had no backup. */
struct restore_note {
    struct restored last;
    struct restored_argument argument;
    int error; /* errno of a failed read: all else is 0, but there may have been a backup */
};

#endif
