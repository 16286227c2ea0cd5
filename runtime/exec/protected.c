/* protected.c - the check `protected`: DEBUG and MODULE LOAD, which a setting allows to all, to clients
 * of this machine, or to nobody (enable-debug-command, enable-module-command).
 *
 * Process: workers. Locks: none.
 */
#include <string.h>

#include "runtime/server/check.h"
#include "runtime/server/control.h"

enum { TO_NOBODY, TO_ALL, TO_THIS_MACHINE }; /* the settings' words, in their order */

bool
check_protected(const struct check_request *q)
{
    bool debug = strcmp(q->row->name, "debug") == 0;
    int64_t allowed = config_number(
        q->engine, debug ? PARAM_ENABLE_DEBUG_COMMAND : PARAM_ENABLE_MODULE_COMMAND);
    if (allowed == TO_ALL || (allowed == TO_THIS_MACHINE && (q->session->flags & SESSION_LOCAL)))
        return false;
    resp_out_errorf(q->out,
        "ERR %s command not allowed. If the enable-%s-command option is set to \"local\", you can "
        "run it from a local connection, otherwise you need to set this option in the "
        "configuration file, and then restart the server.",
        debug ? "DEBUG" : "MODULE", debug ? "debug" : "module");
    return true;
}
