/* proc_title.h - sets the master's title in ps, by set-proc-title and proc-title-template.
 *
 * Process: master. Locks: none; if a worker is just changing the template, the title may be mixed
 * until the next change. Fails: never.
 */
#ifndef KVSTASH_MASTER_PROC_TITLE_H
#define KVSTASH_MASTER_PROC_TITLE_H

#include "runtime/config/config.h"

/* Writes the address to which clients connect: "127.0.0.1:6380", "*:6380", or the unix socket. */
void proc_title_address(const struct config_sh *c, char *text, size_t room);
/* Sets this process's title as the parameters say now. config_file: "" if there is none. */
void proc_title_set(const struct config_sh *c, const char *config_file);

#endif
