/* cmd_server.c - commands about the server: TIME, LOLWUT.
 *
 * Process: workers. Locks: none.
 */
#include <stdlib.h>
#include <sys/time.h>

#include "lib/base/version.h"
#include "runtime/config/redis_version.h"
#include "types/common/cmd_rows.h"
#include "runtime/call/cmd.h"
#include "runtime/server/control.h"

#define US_PER_S 1000000

static int64_t
wall_us(void)
{
    struct timeval t;
    gettimeofday(&t, NULL);
    return (int64_t)t.tv_sec * US_PER_S + t.tv_usec;
}

/* Since Redis 7.2 the time stands still in a script. It lies within the millisecond by which the
 * script's keys expire, and has microseconds too, because scripts make unique names of it. */
static int64_t
script_time_us(struct cmd *c)
{
    struct exec_state *x = &c->engine->exec;
    if (x->script_time_us == 0) {
        int64_t latest = cmd_now(c) * 1000 + 999, now = wall_us();
        x->script_time_us = now < latest ? now : latest;
    }
    return x->script_time_us;
}

void
cmd_time(struct cmd *c)
{
    bool stands = c->engine->exec.in_script && redis_is(c->engine, REDIS_7_2);
    int64_t us = stands ? script_time_us(c) : wall_us();
    resp_out_array(c->out, 2);
    resp_out_bulkf(c->out, "%ld", (long)(us / US_PER_S));
    resp_out_bulkf(c->out, "%ld", (long)(us % US_PER_S));
}

/* ---- LOLWUT ------------------------------------------------------------------------------------------------------- */

/* VERSION n and the numbers that Redis's drawing of that version takes: they are checked, and change nothing here. */
static bool
lolwut_args_ok(struct cmd *c)
{
    int64_t version, number;
    if (c->argc < 3 || !cmd_arg_is(c, 1, "version"))
        return true;
    if (!cmd_arg_int(c, 2, &version))
        return false;
    int numbers = version == 5 ? 3 : version == 6 ? 2 : 0;
    for (int i = 3; i < c->argc && i < 3 + numbers; i++)
        if (!cmd_arg_int(c, i, &number))
            return false;
    return true;
}

/* Shelves with jars, as full as the time is late. */
void
cmd_lolwut(struct cmd *c)
{
    static const char levels[] = " .:oO#";
    struct buf text;
    uint64_t seed = (uint64_t)cmd_now(c) / 1000;
    if (!lolwut_args_ok(c))
        return;
    buf_init(&text);
    for (int shelf = 0; shelf < 3; shelf++) {
        for (int row = 0; row < 3; row++) {
            for (int jar = 0; jar < 8; jar++) {
                unsigned full = (unsigned)(seed >> (jar + 3 * shelf)) % (sizeof levels - 1);
                buf_printf(&text, row == 0 ? "  .-. " : row == 1 ? " |%c%c%c| " : " `---'", levels[full], levels[full], levels[full]);
            }
            buf_append_str(&text, "\n");
        }
        buf_append_str(&text, "================================================\n");
    }
    buf_printf(&text, "kv-stash " KVSTASH_VERSION ", Redis ver. %s\n", c->engine->control->redis_version);
    if (buf_failed(&text))
        cmd_error(c, "ERR out of process memory for the drawing");
    else
        resp_out_verbatim(c->out, "txt", buf_head(&text), buf_pending(&text));
    buf_destroy(&text);
}
