/* carried.h - what CONFIG SET has changed, and no file says, goes on in the next program (handover.h).
 *
 * Each such parameter is carried with two texts: what files and options said, and what is in force.
 * If they say the same to the next program, the value in force stays; if somebody has changed them,
 * they count.
 *
 * Process: master. Locks: none. Fails: a value that the next program does not know is left out, with
 * a warning.
 */
#ifndef KVSTASH_MASTER_CARRIED_H
#define KVSTASH_MASTER_CARRIED_H

#include "master/settings/settings.h"

/* Writes them into a file without a name; -1 with errno. begun: with what the server started; asked:
 * what files and options said last. */
int carried_write(
    const struct settings *begun, const struct settings *asked, const struct config_page_sh *page);
/* Reads them from there, on top of what files and options say. fd below 0: there is nothing. */
void carried_take(int fd, struct settings *s);

#endif
