/* blocked_stats.c - copies a blocked command, and records its duration (see blocked_stats.h). */
#include "runtime/clients/blocked_stats.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/observe/latency.h"
#include "runtime/observe/slowlog.h"
#include "runtime/server/stats.h"

static size_t
bytes_of(const struct cmd *c, int argc)
{
    size_t bytes = (size_t)argc * sizeof c->argv[0];
    for (int i = 0; i < argc; i++)
        bytes += c->argv[i].len;
    return bytes;
}

struct blocked_stats *
blocked_stats_begin(const struct cmd *c)
{
    int argc = c->argc;
    struct blocked_stats *w = malloc(sizeof *w + bytes_of(c, argc));
    if (!w)
        return NULL;
    *w = (struct blocked_stats){.row = c->row, .argc = argc};
    char *to = (char *)(w->argv + argc);
    for (int i = 0; i < argc; i++) {
        w->argv[i] = (struct resp_arg){.data = to, .len = c->argv[i].len};
        to = mempcpy(to, c->argv[i].data, c->argv[i].len);
    }
    return w;
}

void
blocked_stats_end(
    struct engine *e, const struct session *s, const struct blocked_stats *w, uint64_t ns)
{
    struct exec_state *x = &e->exec;
    const struct request_now now = x->request.now; /* this request is not the one under way */
    stats_waited(e, stats_id(w->row), ns, s->spent_ns + ns, x->histogram);
    x->request.now = (struct request_now){.session = s};
    if (s->spent_ns + ns >= x->slow_ns && !(w->row->flags & CMD_SKIP_SLOWLOG))
        slowlog_add(e, SLOWLOG_SLOW, s, w->row, w->argc, w->argv, (s->spent_ns + ns) / 1000);
    x->request.now = now;
    if (x->latency)
        latency_add(e, "command-unblocking", ns);
}

void
blocked_stats_free(struct blocked_stats *w)
{
    free(w);
}
