/* pubsub_delivery.c - formats a message, and pushes it to subscribers (see pubsub_delivery.h).
 *
 * It formats the bytes once for all subscribers of the channel, and once for each pattern.
 */
#include "runtime/clients/pubsub_delivery.h"

#include <string.h>

#include "lib/base/buf.h"
#include "runtime/clients/subscriptions.h"
#include "lib/resp/resp_write.h"
#include "runtime/server/mail.h"

struct delivery {
    struct engine *e;
    const char *channel, *text;
    size_t clen, len;
    struct buf wire; /* the message as a client gets it */
};

/* Only the first byte depends on the client's protocol. */
static void
push_to_subscriber(void *arg, struct session *s)
{
    struct delivery *d = arg;
    struct buf *b = &d->wire;
    if (buf_failed(b)) {
        s->flags |= SESSION_CLOSE_NOW; /* it would miss the message unawares */
        d->e->hooks.push(d->e->hooks.arg, s, "", 0);
        return;
    }
    *buf_head(b) = s->resp >= 3 ? '>' : '*';
    d->e->hooks.push(d->e->hooks.arg, s, buf_head(b), buf_pending(b));
}

static void
deliver_to_channel(struct delivery *d, enum channels_kind kind)
{
    struct resp_out out = {.buf = &d->wire, .version = 2};
    if (!subscriptions_any(d->e, kind, d->channel, d->clen))
        return;
    resp_out_array(&out, 3);
    resp_out_bulk_str(&out, kind == CHANNELS_SHARD ? "smessage" : "message");
    resp_out_bulk(&out, d->channel, d->clen);
    resp_out_bulk(&out, d->text, d->len);
    subscriptions_each(d->e, kind, d->channel, d->clen, push_to_subscriber, d);
}

static void
deliver_to_pattern(void *arg, const char *pattern, size_t len)
{
    struct delivery *d = arg;
    struct resp_out out = {.buf = &d->wire, .version = 2};
    buf_clear(&d->wire, SIZE_MAX);
    resp_out_array(&out, 4);
    resp_out_bulk_str(&out, "pmessage");
    resp_out_bulk(&out, pattern, len);
    resp_out_bulk(&out, d->channel, d->clen);
    resp_out_bulk(&out, d->text, d->len);
    subscriptions_each(d->e, CHANNELS_PATTERNS, pattern, len, push_to_subscriber, d);
}

void
pubsub_delivery_handle(struct engine *e, const char *bytes, size_t len)
{
    struct mail_published head;
    memcpy(&head, bytes, sizeof head);
    struct delivery d = {.e = e,
        .channel = bytes + sizeof head,
        .clen = head.channel_len,
        .text = bytes + sizeof head + head.channel_len,
        .len = len - sizeof head - head.channel_len};
    deliver_to_channel(&d, head.kind);
    if (head.kind == CHANNELS_PLAIN)
        subscriptions_matching(e, d.channel, d.clen, deliver_to_pattern, &d);
    buf_destroy(&d.wire);
}
