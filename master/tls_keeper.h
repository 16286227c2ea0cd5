/* tls_keeper.h - the master's part in TLS: it reads certificates and keys, and gives them to the
 * workers (base/tls/tls_vault.h).
 *
 * Process: master. Locks: none. Crash: the master's death is everybody's. Fails: at the start
 * returned; later on the certificate that is in force stays, and the log tells why.
 */
#ifndef KVSTASH_MASTER_TLS_KEEPER_H
#define KVSTASH_MASTER_TLS_KEEPER_H

#include "master/settings/settings.h"
#include "runtime/server/control.h"
#include "runtime/server/heritage.h"

/* Could a server begin with these files? True also without a tls-port. */
bool tls_keeper_check(const struct settings *s, char error[SETTINGS_ERROR_MAX]);
/* Before there are children: makes the vault and fills it. False with a message. */
bool tls_keeper_open(struct heritage *h, const struct settings *s, char error[SETTINGS_ERROR_MAX]);
/* Another program takes this one's place: its clients' sessions go on there. */
void tls_keeper_leave(const struct heritage *h);
/* The same in that program, when it has the table of connections. */
void tls_keeper_resume(const struct heritage *h);
/* Several times a second: answers workers that want to change something (config/tls_change.h),
 * reads changed and renewed files, changes the tickets' key, and warns before a certificate ends. */
void tls_keeper_look(const struct heritage *h, struct control_sh *control);

#endif
