/* access.h - decides which of the server's users may read the exporter's pages.
 *
 * A page shows what a command shows, so a user who may run the command may read the page. A request
 * without a name is the default user's, like a client without AUTH, and a certificate can replace
 * that user's password. If that user needs none, protected-mode keeps other machines out, unless
 * they show a certificate.
 *
 * Process: exporter. Locks: CHANNELS, while a user is read.
 */
#ifndef KVSTASH_EXPORTER_ACCESS_H
#define KVSTASH_EXPORTER_ACCESS_H

#include "runtime/server/engine.h"
#include "lib/web/site.h"

/* command: its name, and its subcommand's or NULL. */
enum access access_of(struct engine *e, const struct reader *r, const char *const command[2]);

#endif
