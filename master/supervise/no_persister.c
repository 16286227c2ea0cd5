/* no_persister.c - see no_persister.h. */
#include "master/supervise/no_persister.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "master/handover.h"
#include "runtime/server/control.h"
#include "runtime/server/order.h"
#include "runtime/server/process.h"
#include "shm/shm_proc.h"

#define PATIENCE_S 5
#define LOG_ERRNO ESRCH /* no disk gives it, so the master knows its own report */

static bool is_reported;
static bool has_refused; /* the master has set PERSIST_REFUSE_RDB, and not a failed save */

const char *
no_persister_reason(const struct children *c)
{
    const struct shm_region *r = c->heritage->region;
    struct persist_sh *p = &((struct control_sh *)r->shared)->persist;
    const unsigned slot = heritage_first(c->heritage, SHM_PROC_PERSISTER);
    const bool is_dead = shm_proc_is_dead(r, slot);
    const int64_t since_ns = atomic_load(&p->trouble_since_ns);
    if (since_ns == 0) {
        if (is_dead && c->fork_errno != 0) {
            snprintf(p->trouble, sizeof p->trouble, "the persister cannot be started: %s; %s",
                strerror(c->fork_errno), CHILDREN_FORK_REMEDY);
            atomic_store(&p->trouble_since_ns, clock_ns());
        }
        return NULL;
    }
    if (!is_dead && atomic_load(&r->slots[slot].state) == SHM_PROC_UP) {
        atomic_store(&p->trouble_since_ns, 0); /* a standby was faster than the store above */
        return NULL;
    }
    const int64_t patience_ns = (PATIENCE_S + handover_extra_s()) * 1000000000LL;
    return clock_ns() - since_ns > patience_ns ? p->trouble : NULL;
}

static bool
has_save_points(const struct control_sh *c)
{
    return config_value(&c->config.live, PARAM_SAVE) > 0;
}

static void
fail_saves(struct control_sh *c, bool ends)
{
    struct order_sh *save = order_of(c, ORDER_SAVE), *bgsave = order_of(c, ORDER_BGSAVE);
    if (has_save_points(c)) {
        persist_save_fail(&c->persist.save, 0);
        const uint32_t before = atomic_fetch_or(&c->persist.refuse_writes, PERSIST_REFUSE_RDB);
        has_refused |= !(before & PERSIST_REFUSE_RDB);
    }
    if (order_is_open(bgsave)) {
        persist_save_fail(&c->persist.save, 0);
        order_answer(bgsave, order_last(bgsave).number, 0);
    }
    if (order_is_open(save) && !ends)
        order_answer(save, order_last(save).number, 1);
}

/* Reads that wait for the disk continue once their worker sees the error. */
static void
fail_log(const struct heritage *h, struct control_sh *c)
{
    if (!config_requires_log(&c->config.live) ||
        !atomic_compare_exchange_strong(&c->persist.aof_errno, &(uint32_t){0}, LOG_ERRNO))
        return;
    for (unsigned slot = 0; slot < heritage_workers(h); slot++)
        process_want(h, slot, SHM_PROC_WANTED_DURABLE);
}

static void
withdraw_report(struct control_sh *c)
{
    log_notice("the persister runs again");
    atomic_compare_exchange_strong(&c->persist.aof_errno, &(uint32_t){LOG_ERRNO}, 0);
    if (has_refused)
        atomic_fetch_and(&c->persist.refuse_writes, ~(uint32_t)PERSIST_REFUSE_RDB);
    has_refused = false;
    if (has_save_points(c)) /* only a save clears the status */
        atomic_store(&c->persist.save.scheduled, 1);
}

void
no_persister_report(const struct heritage *h, const char *reason, bool ends)
{
    struct control_sh *c = h->region->shared;
    if (reason && !is_reported)
        log_warning("nothing is saved, and replicas get no changes, because %.*s",
            (int)PERSIST_TROUBLE_MAX, reason);
    if (reason) {
        fail_saves(c, ends);
        fail_log(h, c);
    } else if (is_reported) {
        withdraw_report(c);
    }
    is_reported = reason != NULL;
}
