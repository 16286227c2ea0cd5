/* request.c - the id and log context of the running request (see request.h). */
#include "runtime/call/request.h"

#include "lib/base/log/log.h"
#include "runtime/call/session.h"
#include "runtime/server/engine.h"

struct request_now
request_put_aside(struct engine *e)
{
    struct request_now own = e->exec.request.now;
    e->exec.request.now = (struct request_now){0};
    return own;
}

void
request_take_up(struct engine *e, const struct request_now *r)
{
    e->exec.request.now = *r;
}

uint64_t
request_id(struct engine *e)
{
    struct request_now *now = &e->exec.request.now;
    while (now->id == 0)
        now->id = rand_next(&e->exec.request.random);
    now->notes |= REQUEST_NAMED;
    return now->id;
}

void
request_add_log_context(void *arg, struct log_record *r)
{
    struct engine *e = arg;
    const struct request_now *now = &e->exec.request.now;
    char trace[TRACEPARENT_ID_TEXT];
    if (!now->session)
        return;
    log_put(r, "client", "%lu", (unsigned long)now->session->id);
    log_put(r, "request", "%016lx", (unsigned long)request_id(e));
    if (traceparent_is(&now->trace)) {
        traceparent_id_text(&now->trace, trace);
        log_put(r, "trace", "%s", trace);
    }
}
