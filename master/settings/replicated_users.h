/* replicated_users.h - with acl-replicate, a start reads its users from kvstash.users instead of
 * the configuration.
 *
 * The housekeeper writes that file (worker/housekeeper/users_file.h).
 *
 * Process: master, before it forks. Locks: none. Fails: a file that cannot be read stops the
 * start, because the configuration may have users that were deleted since.
 */
#ifndef KVSTASH_MASTER_REPLICATED_USERS_H
#define KVSTASH_MASTER_REPLICATED_USERS_H

#include "master/settings/settings.h"

struct control_sh;

/* Replaces the users of acl_start.h, if the setting is on and the file exists. False: `error`. */
bool replicated_users_read(const struct settings *s, char error[SETTINGS_ERROR_MAX]);
/* Has replicated_users_read replaced them? */
bool replicated_users_are_from_file(void);
/* After acl_store_begin. is_restore: this start loads a backup, whose users do not count. is_own:
 * it continues with its own region or log, whose users may be newer than the file's. */
void replicated_users_begin(
    struct control_sh *c, const struct settings *s, bool is_restore, bool is_own);

#endif
