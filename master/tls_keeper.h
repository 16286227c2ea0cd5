/* tls_keeper.h - reads TLS certificates and keys in the master, and gives them to the workers
 * (base/tls/tls_vault.h).
 *
 * Process: master. Locks: none. Crash: all processes exit with the master. Fails: returned at the
 * start; later the certificate that is in force stays, and the log says why.
 */
#ifndef KVSTASH_MASTER_TLS_KEEPER_H
#define KVSTASH_MASTER_TLS_KEEPER_H

#include "master/settings/settings.h"
#include "runtime/server/control.h"
#include "runtime/server/heritage.h"

/* Could a server start with these files? True also without a tls-port. */
bool tls_keeper_check(const struct settings *s, char error[SETTINGS_ERROR_MAX]);
/* Before there are children: makes the vault and fills it. False with a message. */
bool tls_keeper_open(struct heritage *h, const struct settings *s, char error[SETTINGS_ERROR_MAX]);
/* Before an upgrade: saves the session tickets' key, so that clients can resume their TLS sessions
 * with the next program. */
void tls_keeper_save_ticket_key(const struct heritage *h);
/* The next program restores that key, once it has the connection table. */
void tls_keeper_restore_ticket_key(const struct heritage *h);
/* Call it several times a second. It answers workers that want to change something
 * (config/tls_change.h), reads changed and renewed files, rotates the tickets' key, and warns
 * before a certificate expires. */
void tls_keeper_turn(const struct heritage *h, struct control_sh *control);

#endif
