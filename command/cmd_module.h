/* cmd_module.h - MODULE, and the modules of Redis whose commands are built in. */
#ifndef KVSTASH_COMMAND_CMD_MODULE_H
#define KVSTASH_COMMAND_CMD_MODULE_H

#include "runtime/call/cmd.h"

struct module {
    const char *name;          /* as Redis calls it; NULL ends a list */
    int version;               /* whose commands kv-stash has: 80800 is 8.8.0 */
    const char *const *groups; /* of its commands' rows; NULL ends the list */
};

/* The modules that MODULE LIST, HELLO and INFO name. A server that announces Redis 7.0 names none. */
const struct module *modules_listed(const struct engine *e);
/* The one of these with this name; NULL: there is none. */
const struct module *modules_find(const struct engine *e, const struct resp_arg *name);
/* Is the command one of the module's? */
bool modules_has_command(const struct module *m, const struct command_row *row);

/* cmd_module_list writes a part of HELLO's reply, too. */
command_fn cmd_module_list, cmd_module_load, cmd_module_unload;

#endif
