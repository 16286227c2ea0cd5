/* users.h - reads the configured users (acl/acl_start.h): from the `user` lines of a redis.conf or
 * from the aclfile, and from requirepass.
 *
 * The default user's line sets its password. requirepass sets it instead if that user has no line,
 * if the line says nopass, or if the environment or the command line has set requirepass for this
 * start.
 *
 * Process: master, before it forks. Fails: a sentence that says what is wrong and where.
 */
#ifndef KVSTASH_MASTER_USERS_H
#define KVSTASH_MASTER_USERS_H

#include "lib/base/buf.h"
#include "master/settings/settings.h"

#define USERS_PATH_MAX (2 * PARAM_TEXT_MAX + 2)

/* Makes them the users of this start. all_channels: as the files and options say; a value of
 * CONFIG SET, which an upgrade carries along, is for new users only. */
bool users_begin(const struct settings *s, bool all_channels, char error[SETTINGS_ERROR_MAX]);
/* Is everybody let in without a password? */
bool users_are_open(void);
/* Does the default user's line have passwords, but not that of requirepass? */
bool users_override_requirepass(const struct settings *s);
/* May new users use all channels? */
bool users_all_channels(const struct settings *s);
/* Where a user is defined a second time; NULL: none is. */
const char *users_repeated(const struct settings *s);
/* Turns an aclfile's text into UTF-8, which a sealed worker cannot do. Damaged UTF-16 stays, so its
 * lines are refused. users_file_warning then has a sentence for the log about the encoding, or
 * "". */
void users_decode_file(const char *path, struct buf *text);
const char *users_file_warning(void);
/* Where the aclfile is: a relative name is below the data directory. */
void users_path(const struct settings *s, char path[USERS_PATH_MAX]);

#endif
