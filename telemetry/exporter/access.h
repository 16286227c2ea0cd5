/* access.h - who may read the exporter's pages: the server's users.
 *
 * A page shows what a command shows, so who may run the command may read the page. Who tells no name
 * is the default user, as a client without AUTH, whose password a certificate can stand for. Where
 * that one needs none, protected-mode keeps other machines out, but for those that show a certificate.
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
