/* planned_outage.c - see planned_outage.h. */
#include "master/supervise/planned_outage.h"

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "runtime/server/order.h"

void
planned_outage_withdraw(struct planned_outage *a, const struct control_sh *c)
{
    unsigned answer;
    struct order_sh *order = order_of(c, ORDER_AWAY);
    if (a->order && !order_is_done(order, a->order, &answer))
        order_answer(order, a->order, 0); /* so the agent stops working on it */
    a->order = 0;
}

bool
planned_outage_may_begin(struct planned_outage *a, const struct control_sh *c,
    enum control_away why, int64_t patience_ms)
{
    unsigned answer;
    bool is_node = config_value(&c->config.live, PARAM_CLUSTER_ENABLED) &&
        config_value(&c->config.live, PARAM_CLUSTER_AGENT);
    bool resigns = why == CONTROL_AWAY_FOLLOWED && atomic_load(&c->members) != 0;
    bool asks = patience_ms > 0 && (is_node || resigns || a->order);
    if (asks && !a->order) {
        a->order = order_give(c, ORDER_AWAY, why);
        a->until_ns = clock_ns() + patience_ms * 1000000;
    }
    bool waits = asks && !order_is_done(order_of(c, ORDER_AWAY), a->order, &answer);
    if (waits && clock_ns() < a->until_ns)
        return false;
    if (waits)
        log_notice("%s",
            is_node ? "stopped waiting for the cluster to take over from this node"
                    : "this primary stopped waiting for another member to take over");
    planned_outage_withdraw(a, c);
    return true;
}
