/* exec_during_script.c - see exec_during_script.h. */
#include "runtime/exec/exec_during_script.h"

#include "runtime/call/cmd.h"

enum exec_result
exec_during_script(const struct check_request *q)
{
    struct cmd c = cmd_of(q->engine, q->session, q->row, q->argc, q->argv, q->out);
    size_t mark = q->out->buf->len;
    if (q->row->flags & CMD_IN_TX)
        return EXEC_AGAIN;
    q->row->run(&c);
    if (buf_failed(q->out->buf))
        return EXEC_CLOSE;
    if (c.again)
        buf_truncate(q->out->buf, mark);
    return c.again ? EXEC_AGAIN : EXEC_DONE;
}
