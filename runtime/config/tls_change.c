/* tls_change.c - asks the master to try and then use new parameters (see tls_change.h).
 *
 * Each step is an order to the master: TRY_CONFIG, then USE_CONFIG. The first answer counts only if
 * no parameter has changed since the question; otherwise the worker asks again.
 */
#include "runtime/config/tls_change.h"

#include <string.h>

#include "runtime/call/cmd.h"
#include "runtime/server/control.h"
#include "runtime/server/order.h"

int
tls_spoken_by(const struct config_sh *c)
{
    if (config_value(c, PARAM_TLS_PORT))
        return PARAM_TLS_PORT;
    if (config_value(c, PARAM_TLS_REPLICATION))
        return PARAM_TLS_REPLICATION;
    bool exports = c->text[params[PARAM_PROMETHEUS_LISTEN].text][0] != '\0' ||
        c->text[params[PARAM_SENTINEL_PROMETHEUS_LISTEN].text][0] != '\0';
    return exports && config_value(c, PARAM_PROMETHEUS_TLS) ? PARAM_PROMETHEUS_TLS : -1;
}

void
tls_change_announce(struct control_sh *c)
{
    /* This precedes the publication, so the master acts even if this process dies right after
     * that. */
    order_give_number(order_of(c, ORDER_USE_CONFIG), atomic_load(&c->config.generation) + 1);
}

/* Does the command set a parameter that only the master can apply? TLS parameters are only stored
 * while TLS is off. */
static bool
needs_master(const struct cmd *c, const struct config_sh *next)
{
    bool tls = tls_is_spoken(next);
    for (int i = 2; i < c->argc; i += 2) {
        const struct param *p = &params[param_find(cmd_arg(c, i), cmd_arg_len(c, i))];
        if ((p->flags & (PARAM_LISTENS | PARAM_ASKED)) || (tls && p->group == PARAM_GROUP_TLS))
            return true;
    }
    return false;
}

static void
ask_master(struct cmd *c, const struct config_sh *next, uint64_t generation)
{
    struct tls_change_sh *t = &c->engine->control->tls;
    config_copy(&t->wish, next);
    t->generation = generation;
    /* A master that sees the order's number also sees the values. */
    c->session->awaits = order_awaits(
        ORDER_TRY_CONFIG, order_give(c->engine->control, ORDER_TRY_CONFIG, 0));
}

bool
tls_change_may(struct cmd *c, const struct config_sh *next)
{
    struct control_sh *control = c->engine->control;
    const struct tls_change_sh *t = &control->tls;
    const struct order_sh *order = order_of(control, ORDER_TRY_CONFIG);
    uint64_t generation = atomic_load(&control->config.generation);
    if (!needs_master(c, next))
        return true;
    c->again = order_is_open(order); /* its own question, or another's */
    if (c->again)
        return false;
    if (c->session->awaits != order_awaits(ORDER_TRY_CONFIG, order_last(order).number) ||
        t->generation != generation) {
        ask_master(c, next, generation);
        c->again = true;
        return false;
    }
    c->session->awaits = 0;
    if (t->refused >= 0) {
        cmd_error(c, "ERR CONFIG SET failed (possibly related to argument '%s') - %s",
            params[t->refused].name, t->refusal);
        return false;
    }
    tls_change_announce(control);
    c->session->awaits = order_awaits(ORDER_USE_CONFIG, generation + 1);
    return true;
}

bool
tls_change_is_done(struct cmd *c)
{
    unsigned answer;
    if (order_awaited(c->session) != ORDER_USE_CONFIG || order_wait(c, &answer))
        return true;
    order_wake(c->engine, ORDER_USE_CONFIG);
    return false;
}
