/* cmd_acl_log.c - ACL LOG.
 *
 * Process: workers. Locks: the log's, inside acl/acl_log.c.
 */
#include <stdlib.h>

#include "runtime/acl/acl_audit.h"
#include "runtime/acl/acl_check.h"
#include "runtime/acl/acl_log.h"
#include "lib/base/clock.h"
#include "command/cmd_acl.h"
#include "runtime/config/redis_version.h"

#define COUNT_DEFAULT 10

static void
reply_entry(struct cmd *c, const struct acl_log_entry *l, int64_t now_ms)
{
    static const char *const reasons[] = {[ACL_DENIED_DATABASE] = "database",
        [ACL_DENIED_COMMAND] = "command",
        [ACL_DENIED_KEY] = "key",
        [ACL_DENIED_AUTH] = "auth",
        [ACL_DENIED_CHANNEL] = "channel"};
    static const char *const contexts[] = {
        [ACL_TOPLEVEL] = "toplevel", [ACL_IN_MULTI] = "multi", [ACL_IN_SCRIPT] = "lua"};
    bool newer = redis_is(c->engine, REDIS_7_2);
    resp_out_map(c->out, newer ? 10 : 7);
    resp_out_bulk_str(c->out, "count");
    resp_out_int(c->out, (int64_t)l->count);
    resp_out_bulk_str(c->out, "reason");
    resp_out_bulk_str(c->out, reasons[l->reason]);
    resp_out_bulk_str(c->out, "context");
    resp_out_bulk_str(c->out, contexts[l->context]);
    resp_out_bulk_str(c->out, "object");
    resp_out_bulk(c->out, l->object, l->object_len);
    resp_out_bulk_str(c->out, "username");
    resp_out_bulk(c->out, l->user, l->user_len);
    resp_out_bulk_str(c->out, "age-seconds");
    resp_out_double(c->out, (double)(now_ms - l->time_ms) / 1000);
    resp_out_bulk_str(c->out, "client-info");
    resp_out_bulk(c->out, l->client, l->client_len);
    if (!newer)
        return;
    resp_out_bulk_str(c->out, "entry-id");
    resp_out_int(c->out, (int64_t)l->id);
    resp_out_bulk_str(c->out, "timestamp-created");
    resp_out_int(c->out, l->created_ms);
    resp_out_bulk_str(c->out, "timestamp-last-updated");
    resp_out_int(c->out, l->time_ms);
}

void
cmd_acl_log(struct cmd *c)
{
    int64_t want = COUNT_DEFAULT, now_ms = clock_wall_ms();
    if (c->argc > 3) {
        cmd_error_subcommand(c);
        return;
    }
    if (c->argc == 3 && cmd_arg_is(c, 2, "reset")) {
        acl_log_reset(c->engine);
        acl_audit(c->engine, c->session, "log reset", NULL, NULL);
        resp_out_ok(c->out);
        return;
    }
    if (c->argc == 3 && !cmd_arg_int(c, 2, &want))
        return;
    size_t n = want > 0 ? (size_t)want : 0;
    struct acl_log_entry *all = acl_log_copy(c->engine, &n);
    if (!all) {
        cmd_error(c, "ERR out of process memory for the entries");
        return;
    }
    resp_out_array(c->out, n);
    for (size_t i = 0; i < n; i++)
        reply_entry(c, &all[i], now_ms);
    free(all);
}
