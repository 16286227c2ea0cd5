/* reload.h - SIGHUP: the file is read anew, and the parameters in it that can change do.
 *
 * What the file (or environment, command line) names now or named before takes the value that it has there now; what nobody
 * names stays as CONFIG SET left it. A mistake changes nothing. The values are handed to the housekeeper, who may take the
 * lock CONFIG; the master takes none.
 *
 * Process: master.
 */
#ifndef KVSTASH_MASTER_RELOAD_H
#define KVSTASH_MASTER_RELOAD_H

#include "master/settings/settings.h"
#include "runtime/server/control.h"

/* True: handed over, or refused with a line in the log. False: the last one is still being taken over; try later. */
bool reload(struct settings *last, const struct options *o, struct control_sh *control);

/* Has the housekeeper yet to apply values? It would overwrite a CONFIG SET that runs before then. */
bool reload_is_pending(const struct control_sh *control);

/* One number is in force soon, as if a file that was read anew said so. To be called again until it is. */
void reload_number(struct control_sh *control, enum param_id id, int64_t n);

#endif
