/* carried.h - what CONFIG SET has changed, and no file says, goes on in the next program (handover.h).
 *
 * Each such parameter is carried with two texts: what files and options said, and what is in force.
 * If they say the same to the next program, the value in force stays; if somebody has changed them,
 * they count. The same file carries what they said about users (carried_users.h).
 *
 * Process: master. Locks: none. Fails: a value that the next program does not know is left out, with
 * a warning.
 */
#ifndef KVSTASH_MASTER_CARRIED_H
#define KVSTASH_MASTER_CARRIED_H

#include "master/settings/settings.h"

struct buf;
struct control_sh;

/* Writes them into a file without a name; -1 with errno. begun: with what the server started. */
int carried_write(const struct settings *begun, const struct control_sh *control);
/* At each start: notes what files and options say, and reads the carried values on top of that.
 * fd below 0: there are none. */
void carried_take(int fd, struct settings *s);
/* SIGHUP has read these settings. */
void carried_reloaded(const struct settings *now);
/* CONFIG REWRITE has written the file, with these lines of users (perhaps none). The next program
 * must not take that for an edit, or it would undo the commands that follow. */
void carried_rewritten(
    const struct options *o, struct control_sh *control, const struct buf *users);

#endif
