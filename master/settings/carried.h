/* carried.h - what CONFIG SET has changed, and no file says, goes on in the next program (handover.h).
 *
 * Each such parameter is carried with two texts: what files and options said, and what is in force.
 * If they say the same to the next program, the value in force stays; if somebody has changed them,
 * they count. The same file carries what they said about users (carried_users.h).
 *
 * A killed master hands over no file. So the master keeps a note in the region, in the same format:
 * what files and options said about the users, and about the parameters that protect the data. A
 * start on that region reads the values in force from the control page, and applies the same rule.
 * A shutdown removes the note, so that an operator who has lost a password gets back in.
 *
 * Process: master. Locks: none. Fails: a value that the next program does not know is left out, with
 * a warning.
 */
#ifndef KVSTASH_MASTER_CARRIED_H
#define KVSTASH_MASTER_CARRIED_H

#include "master/settings/settings.h"

struct buf;
struct control_sh;
struct shm_region;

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

/* ---- through a crash ---- */

/* Writes the note. Call it when the page has this start's values, and whenever the master has read
 * or written the configuration. */
void carried_note(struct control_sh *control);
/* The server shuts down. */
void carried_forget(struct control_sh *control);
/* A start will go on with the region of a crashed server: reads the protecting parameters on top of
 * `s`, except requirepass. It takes none from the page of another program. */
void carried_resume_parameters(const struct shm_region *region, struct settings *s);
/* That region is recovered: does the same for requirepass, and hands what the configuration said
 * about users to carried_users.h. False: `error`. */
bool carried_resume_users(
    const struct shm_region *region, struct settings *s, char error[SETTINGS_ERROR_MAX]);

#endif
