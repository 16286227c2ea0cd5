/* rewrite_password.h - CONFIG REWRITE stores a changed requirepass in the aclfile too.
 *
 * A password of `default` in that file overrides requirepass, so the old one would return at the
 * next start. Only that user's passwords are replaced: the file may have comments, and edits that
 * nobody has loaded yet. If somebody has edited those very passwords, they stay too.
 *
 * Process: master. Locks: none. Crash: the old file or the new one.
 */
#ifndef KVSTASH_MASTER_REWRITE_PASSWORD_H
#define KVSTASH_MASTER_REWRITE_PASSWORD_H

#include "lib/base/buf.h"
#include "master/settings/settings.h"

/* hash: of requirepass, if that is the default user's only password; else it is empty, and nothing
 * happens. So the file never loses its password, and a restart never opens the server. Returns 0, or
 * an errno, which it has logged. */
int rewrite_password(const struct settings *asked, const struct buf *hash);

#endif
