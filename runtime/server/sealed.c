/* sealed.c - see sealed.h. */
#include "runtime/server/sealed.h"

#include <errno.h>
#include <string.h>

#include "lib/base/fallback.h"
#include "lib/base/log/log.h"
#include "lib/base/seal.h"
#include "runtime/config/config.h"
#include "runtime/server/control.h"
#include "runtime/server/usage.h"

void
sealed_start(struct engine *e)
{
    if (!config_yes(e, PARAM_SEAL_WORKERS) || seal_missing())
        return;       /* the master has logged that */
    usage_publish(e); /* opens the file that it reads from now on */
    if (!seal_process(&e->control->slot[e->slot].refused_calls))
        fallback_use(FALLBACK_SEAL, "%s", strerror(errno));
}

void
sealed_log_blocked(void)
{
    char call[SEAL_NAME_MAX];
    while (seal_next_refused(call))
        log_warning("seal-workers blocked the system call %s in this process; please report this "
                    "if something does not work",
            call);
}
