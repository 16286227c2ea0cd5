/* cmd_aof.c - BGREWRITEAOF: asks the persister for a new base of the append-only file.
 *
 * Process: workers. Locks: none.
 */
#include "types/common/cmd_rows.h"
#include "replication/replica/emptied.h"
#include "runtime/call/cmd.h"
#include "runtime/server/control.h"
#include "runtime/server/order.h"

void
cmd_bgrewriteaof(struct cmd *c)
{
    const struct control_sh *control = c->engine->control;
    if (emptied_by_full_sync(control)) {
        cmd_error(c, "ERR A failed full sync has left this replica empty, and its files have the former data: wait for the next full sync");
        return;
    }
    if (atomic_load(&control->persist.rewrite_runs) == PERSIST_REWRITE_RUNS || !order_ask(c->engine, ORDER_REWRITE, 0)) {
        cmd_error(c, "ERR Background append only file rewriting already in progress");
        return;
    }
    bool saving = order_is_open(order_of(control, ORDER_BGSAVE));
    resp_out_simple(c->out, saving ? "Background append only file rewriting scheduled" : "Background append only file rewriting started");
}
