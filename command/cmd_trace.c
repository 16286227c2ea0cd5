/* cmd_trace.c - CLIENT TRACE (see cmd_trace.h). Process: workers. Locks: none. */
#include "command/cmd_trace.h"

#include <string.h>

#include "runtime/call/cmd.h"
#include "runtime/connections/conn_mark.h"

static void
take(struct cmd *c, bool once)
{
    struct request_next *next = &c->session->next;
    const char *wrong = traceparent_read(&next->trace, cmd_arg(c, 3), cmd_arg_len(c, 3));
    if (wrong) {
        cmd_error(c, "ERR invalid W3C Trace Context traceparent: %s", wrong);
        return;
    }
    next->once = once;
    next->fresh = true;
    c->session->flags |= SESSION_NOTED;
    resp_out_ok(c->out);
}

void
cmd_client_trace(struct cmd *c)
{
    c->engine->exec.request.now.notes &= ~(uint32_t)REQUEST_TRACED; /* it belongs to none */
    conn_mark.text_changed |= conn_mark.out !=
        NULL; /* another worker is to know it (clients/saved_session.h) */
    if (c->argc == 4 && cmd_arg_is(c, 2, "next")) {
        take(c, true);
    } else if (c->argc == 4 && cmd_arg_is(c, 2, "connection")) {
        take(c, false);
    } else if (c->argc == 3 && cmd_arg_is(c, 2, "off")) {
        memset(&c->session->next.trace, 0, sizeof c->session->next.trace);
        resp_out_ok(c->out);
    } else {
        cmd_error(c, "ERR CLIENT TRACE takes NEXT <traceparent>, CONNECTION <traceparent> or OFF");
    }
}
