/* import_expiries.h - counts the commands of a log that use what has expired during its import.
 *
 * The target deletes a key or field at once if it gets a time that has passed. The log's writer
 * still had it, and a later command may extend its time or read it.
 *
 * Process: kvstash-cli. Fails: without memory, every later command counts. An expired name takes
 * some 100 bytes until the log deletes it.
 */
#ifndef KVSTASH_CLI_IMPORT_EXPIRIES_H
#define KVSTASH_CLI_IMPORT_EXPIRIES_H

#include "cli/transfer/command_filter.h"
#include "cli/transfer/key_set.h"

/* The caller sets `address`, and zeroes the other fields. */
struct import_expiries {
    struct link_address address; /* of the target, which tells the keys of a command */
    struct command_filter commands;
    bool cannot_ask;       /* as with a user who may not run COMMAND: only first arguments count */
    struct key_set keys;   /* that have expired */
    struct key_set owners; /* keys with an expired field or member */
    struct key_set fields; /* these; in place of a database each has a hash of its key */
    uint64_t late;         /* commands that have used any of them */
};

/* The import has left out this key, because its time has passed. */
void import_expiries_add_key(struct import_expiries *x, const struct item *key);
/* Takes the log's next command. */
void import_expiries_follow(struct import_expiries *x, const struct item *command);
void import_expiries_clear(struct import_expiries *x);

#endif
