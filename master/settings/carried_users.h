/* carried_users.h - decides which users an upgrade in place or a start after a crash keeps, and
 * which it reads from the configuration.
 *
 * The users that are in force stay in the region (acl_store.h). The master remembers what the
 * configuration said about users when it last read or wrote them, and hands that to the next program
 * (carried.h). That program compares it with what the configuration says now: only a user whom
 * somebody has edited there is replaced.
 *
 * "Lines" are those of ACL LIST, each with its newline, without what requirepass adds.
 *
 * Process: master. Locks: none.
 */
#ifndef KVSTASH_MASTER_CARRIED_USERS_H
#define KVSTASH_MASTER_CARRIED_USERS_H

#include <stdbool.h>

#include "lib/base/buf.h"

struct config_sh;
struct control_sh;

/* Takes the lines that the previous program has handed over. Call it before
 * carried_users_compare. */
void carried_users_take(const char *lines);
/* The same if the configuration is known to say what it said to that program. */
void carried_users_take_unedited(void);
/* Has the previous program handed over any lines? */
bool carried_users_have_come(void);
/* Notes the users of the start (acl_start.h) as what the configuration says, and marks the edited
 * ones there. False: no memory. */
bool carried_users_compare(void);
/* Decides which users are in force, and logs it. `next`: the parameters of this start, while the
 * page still has those of the previous program. goes_on: its users may stay. True: commands have
 * changed them, and they stay. */
bool carried_users_begin(struct control_sh *c, const struct config_sh *next, bool goes_on);

/* ACL SAVE or CONFIG REWRITE has written these lines, or ACL LOAD is reading this text. A text with
 * a mistake changes nothing. */
void carried_users_note(const struct buf *text, bool all_channels);
/* The lines of the users that the configuration had last; this module owns them. */
const struct buf *carried_users_said(void);
/* The lines for the next program; this module owns them. */
const struct buf *carried_users_lines(const struct control_sh *c);

#endif
