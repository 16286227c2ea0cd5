/* proc_title.h - what ps shows of the master: set-proc-title and proc-title-template.
 *
 * Process: master. Locks: none; a template that is just being changed may be seen half, until the
 * next change. Fails: never.
 */
#ifndef KVSTASH_MASTER_PROC_TITLE_H
#define KVSTASH_MASTER_PROC_TITLE_H

#include "runtime/config/config.h"

/* Where clients come: "127.0.0.1:6380", "*:6380", or the unix socket. */
void proc_title_address(const struct config_sh *c, char *text, size_t room);
/* Titles this process as the parameters say now. config_file: "" if there is none. */
void proc_title_set(const struct config_sh *c, const char *config_file);

#endif
