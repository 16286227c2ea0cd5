/* carried.h - carries the values that CONFIG SET has changed through an upgrade (handover.h) or a
 * crash.
 *
 * Each such parameter is carried with two texts: its configured value, from files and options, and
 * the value in force. If the next program finds the same configured value, the value in force
 * stays; if somebody has edited the configuration, that counts. The same file carries the
 * configured users (carried_users.h).
 *
 * A killed master hands over no file. So the master keeps a note in the region, in the same format:
 * the configured users, and the configured values of the parameters that protect the data. A start
 * on that region reads the values in force from the control page, and applies the same rule. A
 * shutdown removes the note, so that an operator who has lost a password gets back in.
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

/* Writes the changed values into an anonymous file; -1 with errno. begun: the settings with which
 * the server started. */
int carried_write(const struct settings *begun, const struct control_sh *control);
/* At each start: notes the configured values, and reads the carried values on top of that. fd below
 * 0: there are none. */
void carried_take(int fd, struct settings *s);
/* Notes the settings that SIGHUP has read. */
void carried_reloaded(const struct settings *now);
/* CONFIG REWRITE has written the file, with these lines of users (NULL: it has left them alone).
 * The next program must not take that for an edit, or it would undo the commands that follow. */
void carried_rewritten(
    const struct options *o, struct control_sh *control, const struct buf *users);

/* ---- after a crash ---- */

/* Writes the note. Call it when the page has this start's values, and whenever the master has read
 * or written the configuration. */
void carried_note(struct control_sh *control);
/* Removes the note, at a shutdown. */
void carried_forget(struct control_sh *control);
/* For a start that attaches the region of a crashed server: reads the protecting parameters on top
 * of `s`, except requirepass. It takes none from the page of another program. */
void carried_resume_parameters(const struct shm_region *region, struct settings *s);
/* Once that region is recovered: does the same for requirepass, and hands the formerly configured
 * users to carried_users.h. False: `error`. */
bool carried_resume_users(
    const struct shm_region *region, struct settings *s, char error[SETTINGS_ERROR_MAX]);

#endif
