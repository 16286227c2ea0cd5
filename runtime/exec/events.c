/* events.c - see events.h. */
#include "runtime/exec/events.h"

#include <stdio.h>
#include <string.h>

#include "runtime/exec/change_events.h"
#include "runtime/exec/ttl_rule.h"
#include "runtime/pubsub/publish.h"
#include "runtime/server/control.h"
#include "runtime/server/restoring.h"
#include "runtime/watch/interest.h"

#define CHANNEL_HEAD_MAX 32
#define CHANNEL_KEPT 4096u

/* ---- publishing ------------------------------------------------------------------------------ */

void
events_refresh(struct engine *e)
{
    int64_t events = config_number(e, PARAM_NOTIFY_KEYSPACE_EVENTS);
    e->exec.events = e->exec.events_always;
    if (__builtin_expect(events & (EVENTS_BY_KEY | EVENTS_BY_EVENT | EVENTS_FIELDS), 0) &&
        !restoring_is_marked(e->control))
        e->exec.events |= (uint32_t)events;
    change_events_refresh(e);
    ttl_rule_refresh(e);
    if (interest_any(e->control))
        e->exec.events |= EVENTS_TRACKED;
}

/* Posts one message, if the channel has subscribers. */
static void
post_event(
    struct engine *e, const char *head, const char *name, size_t nlen, const char *text, size_t len)
{
    struct buf *b = &e->event_channel;
    buf_clear(b, CHANNEL_KEPT);
    buf_append_str(b, head);
    buf_append(b, name, nlen);
    if (buf_failed(b))
        e->tx.want = SHM_WANT_HEAP;
    else if (publish_count(e, CHANNELS_PLAIN, buf_head(b), buf_pending(b)) > 0)
        publish_post(e, CHANNELS_PLAIN, PUBLISH_UNCOUNTED, buf_head(b), buf_pending(b), text, len);
}

void
events_publish(struct engine *e, unsigned db, const char *key, size_t klen, const char *event)
{
    char head[CHANNEL_HEAD_MAX];
    /* A writer changes the key and then checks for subscribers; a subscriber registers in the
     * region and then reads the key. Pairs with the lock that channels_set_own_count is called under. */
    atomic_thread_fence(memory_order_seq_cst);
    if (e->exec.events & EVENTS_BY_KEY) {
        snprintf(head, sizeof head, "__keyspace@%u__:", db);
        post_event(e, head, key, klen, event, strlen(event));
    }
    if (e->exec.events & EVENTS_BY_EVENT) {
        snprintf(head, sizeof head, "__keyevent@%u__:", db);
        post_event(e, head, event, strlen(event), key, klen);
    }
}
