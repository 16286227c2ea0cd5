/* acl_store.h - stores the server's users by name in the common shard, for all processes.
 *
 * A record is a user's rules as text (acl_text.h), in which passwords are hashes, and three
 * numbers. Transactions change it, and also raise the number of changes in the control page. While
 * that number stays the same, a process need not read a user again (acl_users.h).
 *
 * The records end with a shutdown, though the region may be kept: as with redis-server, a start has
 * the users of its configuration, and what ACL SETUSER made lasts if ACL SAVE or CONFIG REWRITE
 * wrote it down. An upgrade in place and a start on the region of a crashed server keep the
 * records, and replace only those users whom somebody has edited in the configuration
 * (acl_start.h). With acl-replicate, acl_list.h has other rules.
 *
 * Process: workers, housekeeper; the master calls acl_store_begin.
 * Locks: the common shard's, CHANNELS (channels.h). Crash: class T.
 */
#ifndef KVSTASH_ACL_ACL_STORE_H
#define KVSTASH_ACL_ACL_STORE_H

#include "lib/acl/acl_text.h"
#include "runtime/server/engine.h"
#include "runtime/server/part.h"

/* Edits of the configuration that an upgrade has found. */
enum acl_edits {
    ACL_EDITED_USERS = 1 << 0,    /* acl_start_edited names them */
    ACL_EDITED_PASSWORD = 1 << 1, /* requirepass */
};

/* Decides whether a list of users that a load has brought with the data counts. */
enum acl_loaded {
    ACL_LOADED_IGNORED,
    ACL_LOADED_IF_SAME,  /* it may be another installation's */
    ACL_LOADED_IF_NEWER, /* it is from the server's own log or region */
    ACL_LOADED_COUNTS,   /* it is from the primary */
};

/* The part of the control page. */
struct acl_sh {
    uint64_t changes; /* T, under CHANNELS: of users; 0: they are those of the start */
    uint64_t edits;   /* T, under CHANNELS: enum acl_edits that the records still lack */
    /* S: up to this change each worker has closed the clients that lost their rights */
    _Atomic uint64_t swept[SHM_SLOTS_MAX];
    /* ---- acl-replicate. A stale read of these only delays the housekeeper. ---- */
    uint64_t version; /* T, under CHANNELS: of the list that the users are; 0: they are no list */
    uint64_t sent;    /* T, under CHANNELS: 1 if the data and the stream have that list */
    uint64_t loaded;  /* T, under CHANNELS: enum acl_loaded */
    _Atomic uint64_t filed; /* the housekeeper's: the change up to which it has written the file */
    _Atomic int
        file_errno;    /* the housekeeper's, stored before `filed`: why that write has failed */
    uint64_t replaced; /* T, under CHANNELS: the last change that replaced the whole list */
};
static inline struct acl_sh *
acl_shared(const struct control_sh *c)
{
    return part_shared(c, PART_acl);
}

/* The master, before it forks. `upgraded`: the users of the program before stay, except for `edits`
 * (enum acl_edits), which the next acl_store_enter applies. Else the users are those of the
 * start. */
void acl_store_begin(struct control_sh *c, bool upgraded, unsigned edits);
/* The enum acl_edits that are not applied yet. Needs no lock. */
unsigned acl_store_edits(const struct control_sh *c);

/* Returns how the announced version of Redis writes rules on commands. The records use that style
 * too. */
acl_text_fn *acl_store_style(const struct engine *e);

/* ---- reading ---- */

/* Another process's uncommitted change may be undone. So take a number that must be reliable from
 * acl_store_read, or read it under CHANNELS. */
uint64_t acl_store_changes(const struct engine *e);
enum acl_found { ACL_FOUND, ACL_ABSENT, ACL_NO_MEMORY };
/* Builds the user from its record. u->seen is the number of changes at that time; *seen has it too,
 * also if the user is absent. */
enum acl_found acl_store_read(
    struct engine *e, const char *name, size_t len, struct acl_user **u, uint64_t *seen);

/* A new user with rules as acl_text.h writes them. NULL: no memory. */
struct acl_user *acl_store_make_user(
    const char *name, size_t len, const char *rules, size_t rules_len);

/* All users, in the order of their names. */
struct acl_line {
    const char *name, *rules;
    size_t name_len, rules_len;
};
struct acl_lines {
    struct acl_line *line;
    size_t n;
    struct buf bytes; /* that they point to */
    uint64_t changes; /* how many there had been: later lines have a greater number */
    uint64_t version; /* struct acl_sh's at that time */
};
/* False: no memory. */
bool acl_store_list(struct engine *e, struct acl_lines *l);
void acl_lines_close(struct acl_lines *l);

/* ---- changing, in a transaction that is under way. False: tx->want. ---- */

/* Takes the lock for the rest of the transaction, and counts the change. `version` becomes 0. */
bool acl_store_enter(struct engine *e);
/* Stores the user, replacing one of the same name. */
bool acl_store_put(struct engine *e, const struct acl_user *u);
/* *removed: there was one. */
bool acl_store_remove(struct engine *e, const char *name, size_t len, bool *removed);
bool acl_store_clear(struct engine *e);

#endif
