/* cmd_module.c - MODULE: there are none, and none can be loaded.
 *
 * A module of Redis is machine code that works on Redis's own structures.
 *
 * Process: workers. Locks: none.
 */
#include "command/cmd_module.h"

#include "runtime/server/cmd.h"

void
cmd_module_list(struct cmd *c)
{
    resp_out_array(c->out, 0);
}

/* LOAD and LOADEX. */
void
cmd_module_load(struct cmd *c)
{
    cmd_error(c, "ERR kv-stash does not support modules");
}

void
cmd_module_unload(struct cmd *c)
{
    cmd_error(c, "ERR Error unloading module: no such module with that name");
}
