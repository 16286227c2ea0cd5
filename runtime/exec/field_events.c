/* field_events.c - the four kinds of channel (see field_events.h). */
#include "runtime/exec/field_events.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/pubsub/publish.h"

struct notice {
    struct engine *engine;
    const struct key_ref *key;
    const char *event;
    const struct buf *fields;
    struct buf channel, message; /* of the next post */
};

void
field_events_add(struct buf *fields, const char *name, size_t len)
{
    buf_printf(fields, "%s%zu:", fields->len ? "," : "", len);
    buf_append(fields, name, len);
}

/* Ends the message with `tail`, and posts it if the channel has subscribers. */
static void
post_notice(struct notice *n, const char *tail, size_t len)
{
    struct buf *channel = &n->channel, *message = &n->message;
    buf_append(message, tail, len);
    if (buf_failed(channel) || buf_failed(message))
        n->engine->tx.want = SHM_WANT_HEAP;
    else if (publish_count(n->engine, CHANNELS_PLAIN, channel->data, channel->len) > 0)
        publish_post(n->engine, CHANNELS_PLAIN, PUBLISH_UNCOUNTED, channel->data, channel->len,
            message->data, message->len);
    buf_clear(channel, SIZE_MAX);
    buf_clear(message, SIZE_MAX);
}

static void
post_each_field(struct notice *n)
{
    if (memchr(n->key->name, '\n', n->key->name_len)) /* the channel could be another key's */
        return;
    for (size_t at = 0; at < n->fields->len;) {
        char *colon;
        const size_t len = strtoul(n->fields->data + at, &colon, 10);
        buf_printf(&n->channel, "__subkeyspaceitem@%u__:", n->key->db);
        buf_append(&n->channel, n->key->name, n->key->name_len);
        buf_append_str(&n->channel, "\n");
        buf_append(&n->channel, colon + 1, len);
        post_notice(n, n->event, strlen(n->event));
        at = (size_t)(colon - n->fields->data) + strlen(":,") + len;
    }
}

static void
post_notices(struct notice *n)
{
    const uint32_t wanted = n->engine->exec.events;
    const struct key_ref *key = n->key;
    atomic_thread_fence(memory_order_seq_cst); /* as in events_publish */
    if (wanted & EVENTS_FIELDS_BY_KEY) {
        buf_printf(&n->channel, "__subkeyspace@%u__:", key->db);
        buf_append(&n->channel, key->name, key->name_len);
        buf_printf(&n->message, "%s|", n->event);
        post_notice(n, n->fields->data, n->fields->len);
    }
    if (wanted & EVENTS_FIELDS_BY_EVENT) {
        buf_printf(&n->channel, "__subkeyevent@%u__:%s", key->db, n->event);
        field_events_add(&n->message, key->name, key->name_len);
        buf_append_str(&n->message, "|");
        post_notice(n, n->fields->data, n->fields->len);
    }
    if (wanted & EVENTS_FIELDS_BY_FIELD)
        post_each_field(n);
    if (wanted & EVENTS_FIELDS_BY_BOTH) {
        buf_printf(&n->channel, "__subkeyspaceevent@%u__:%s|", key->db, n->event);
        buf_append(&n->channel, key->name, key->name_len);
        post_notice(n, n->fields->data, n->fields->len);
    }
}

void
field_events_publish(
    struct cmd *c, const struct key_ref *ref, const char *event, struct buf *fields)
{
    struct notice n = {.engine = c->engine, .key = ref, .event = event, .fields = fields};
    if (buf_failed(fields))
        c->tx->want = SHM_WANT_HEAP;
    else if (fields->len > 0)
        post_notices(&n);
    buf_destroy(&n.channel);
    buf_destroy(&n.message);
    buf_destroy(fields);
}

void
field_events_publish_args(
    struct cmd *c, const struct key_ref *ref, const char *event, int first, int step, int count)
{
    struct buf fields = {0};
    for (int i = first; count > 0; count--, i += step)
        field_events_add(&fields, cmd_arg(c, i), cmd_arg_len(c, i));
    field_events_publish(c, ref, event, &fields);
}
