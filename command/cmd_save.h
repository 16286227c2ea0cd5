/* cmd_save.h - for commands that save as a part of what they do. Process: workers. Locks: none may be held. */
#ifndef KVSTASH_COMMAND_CMD_SAVE_H
#define KVSTASH_COMMAND_CMD_SAVE_H

#include "runtime/call/cmd.h"

/* Has the persister save, and waits: false: return, the command comes again (with session->awaits set) and calls this again. */
bool cmd_save_wait(struct cmd *c, bool *failed);
/* All databases were emptied. As in Redis, nothing of what was there is found after a restart: a save that runs is given up, and with
 * save points an empty one is made before the reply. A replica's stream does not wait for it. False: as above. */
bool cmd_save_emptied(struct cmd *c);

#endif
