/* received_save.c - see received_save.h. */
#include "persist/received_save.h"

#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "replication/replica/votes.h"
#include "runtime/server/order.h"
#include "runtime/server/received.h"

#define PAUSE_MS 1000
#define RETRY_MS 5000
#define DOUBLINGS_MAX 6u
#define TOKEN_WAIT_MS 2000

static struct persist_received_sh *
received_state(const struct received_save *s)
{
    return &s->engine->control->persist.received;
}

static void
answer_requests(struct received_save *s, uint64_t number, bool is_saved)
{
    struct persist_received_sh *r = received_state(s);
    atomic_store(&r->tried, MAX(number, atomic_load(&r->tried)));
    if (is_saved)
        atomic_store(&r->saved, MAX(number, atomic_load(&r->saved)));
}

void
received_save_note_copy(struct received_save *s, uint64_t keys)
{
    const uint64_t changes = MAX(keys, 1); /* an empty copy outdates the files too */
    *s = (struct received_save){.engine = s->engine, .copied_ms = clock_ms()};
    atomic_fetch_add(&received_state(s)->changes, changes);
    s->engine->exec.changes += changes;
    engine_publish(s->engine);
    atomic_store(&received_state(s)->copy, received_ask_save(s->engine->control));
}

static void
answer_if_log_synced(struct received_save *s, uint64_t asked)
{
    const struct persist_sh *p = &s->engine->control->persist;
    if (s->number <= atomic_load(&received_state(s)->saved)) {
        s->number = asked;
        s->ticket = atomic_load(&s->engine->region->header->ticket);
    }
    const uint64_t synced = atomic_load(&p->synced);
    if (synced != 0 && synced >= s->ticket)
        answer_requests(s, s->number, true);
    /* The full sync itself may have cancelled one rewrite. */
    else if (atomic_load(&p->aof_errno) != 0 ||
        (synced == 0 && atomic_load(&p->rewrite_failures) > 1))
        answer_requests(s, asked, false);
}

void
received_save_check(struct received_save *s)
{
    const uint64_t asked = atomic_load(&received_state(s)->asked);
    if (asked == atomic_load(&received_state(s)->saved))
        return;
    if (!received_has_files(s->engine->control))
        answer_requests(s, asked, true);
    else if (config_requires_log(&s->engine->control->config.live))
        answer_if_log_synced(s, asked);
}

/* A start assigns a snapshot from before the primary's token to no primary (data_token.h). */
static bool
awaits_token(const struct received_save *s)
{
    return votes_needs_lease(s->engine) &&
        !atomic_load(&votes_shared(s->engine->control)->complete) &&
        clock_ms() - s->copied_ms < TOKEN_WAIT_MS;
}

/* A replica that is empty after a failed load must keep its last snapshot. */
bool
received_save_is_due(const struct received_save *s)
{
    const struct control_sh *c = s->engine->control;
    return received_is_unsaved(c) && !config_requires_log(&c->config.live) &&
        clock_ms() >= s->not_before_ms && replica_has_data(replica_shared(c)) &&
        !order_is_open(order_of(c, ORDER_RELOAD)) && !awaits_token(s);
}

void
received_save_note_result(struct received_save *s, uint64_t number, bool ok, int64_t took_ms)
{
    if (ok && number >= atomic_load(&received_state(s)->copy))
        atomic_store(&received_state(s)->changes, 0);
    if (number <= atomic_load(&received_state(s)->saved) ||
        config_requires_log(&s->engine->control->config.live))
        return;
    const int64_t pause_ms = MAX(
        took_ms, ok ? PAUSE_MS : RETRY_MS << MIN(s->failures, DOUBLINGS_MAX));
    s->not_before_ms = clock_ms() + pause_ms;
    s->failures = ok ? 0 : s->failures + 1;
    if (!ok)
        log_warning("the data of a full sync, a slot move, a restore or a pause of the append-only "
                    "file are not on the disk, so a power cut would lose them; trying again in "
                    "%ld s, or when you send BGSAVE",
            (long)(pause_ms / 1000));
    answer_requests(s, number, ok);
}
