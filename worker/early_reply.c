/* early_reply.c - sends a reply from the region (see early_reply.h). */
#include "worker/early_reply.h"

#include <linux/sock_diag.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "runtime/connections/conn_table.h"
#include "shm/tx/shm_awaited.h"
#include "runtime/value/type_string.h"
#include "worker/busy_script.h"

/* Parts have 8 KiB, which makes 4 MiB. With the default settings a socket holds no more. */
#define PARTS_MAX 514u
/* The kernel counts its own records of the bytes, too. */
#define SPARE_PART 16u

/* The replies of these sessions are ordered with other messages, or are not sent unchanged. */
#define WRITES_ONLY                                                                                \
    (SESSION_REPLY_OFF | SESSION_REPLY_SKIP | SESSION_UNIX | SESSION_TLS | SESSION_TRACKING |      \
        SESSION_HEARS | SESSION_CLOSE_NOW)

/* Is everything before the mark sent, and may this reply follow now? */
static bool
may_send_early(const struct worker *w, const struct conn *c, const struct buf *out, size_t mark)
{
    const struct shm_tx *tx = &w->engine.tx;
    return c && out == &c->out && conn_mark.out == out && out->off + c->early == mark &&
        !busy_script_runs(w) && !(c->session.flags & WRITES_ONLY) &&
        (c->session.durable | c->session.confirmed) == 0 &&
        config_output_limit(&w->engine.control->config.live, 0).hard == 0 &&
        !shm_lock_is_awaited(w->engine.region, tx->locked[0]);
}

static bool
socket_has_room(int fd, size_t bytes)
{
    uint32_t is[SK_MEMINFO_VARS];
    socklen_t len = sizeof is;
    return getsockopt(fd, SOL_SOCKET, SO_MEMINFO, is, &len) == 0 && len == sizeof is &&
        is[SK_MEMINFO_WMEM_QUEUED] + bytes + bytes / SPARE_PART <= is[SK_MEMINFO_SNDBUF];
}

/* Lists the reply's parts: the value, and the text around it. Returns their number, or 0 if there
 * are too many. */
static unsigned
gather_reply_parts(
    struct iovec part[PARTS_MAX], const struct buf *out, size_t mark, const struct string_view *v)
{
    unsigned n = 1;
    part[0] = (struct iovec){out->data + mark, out->len - mark - v->len - 2};
    for (size_t at = 0, k; at < v->len; at += k) {
        char *p = (char *)(uintptr_t)type_string_piece(v, at, &k);
        k = k < v->len - at ? k : v->len - at;
        if (n == PARTS_MAX - 1)
            return 0;
        if (n > 1 && (char *)part[n - 1].iov_base + part[n - 1].iov_len == p)
            part[n - 1].iov_len += k;
        else
            part[n++] = (struct iovec){p, k};
    }
    part[n++] = (struct iovec){out->data + out->len - 2, 2};
    return n;
}

/* Notes the connection's position before this reply, and after it. */
static void
note_reply_end(const struct conn *c, size_t bytes)
{
    struct conn_slot_sh *s = c->worker->shared;
    uint32_t made = c->went + (uint32_t)c->early;
    atomic_store_explicit(&c->record->place, (uint64_t)made << 32 | c->done, memory_order_release);
    SHM_POINT(); /* the previous reply's note is now obsolete */
    atomic_store_explicit(&s->early_of, 0, memory_order_release);
    SHM_POINT();
    atomic_store_explicit(
        &s->early, (uint64_t)(made + (uint32_t)bytes) << 32 | conn_mark.done, memory_order_release);
    SHM_POINT();
    atomic_store_explicit(&s->early_of, (uint32_t)c->session.fd + 1, memory_order_release);
    SHM_POINT();
}

static size_t
send_early(void *arg, const struct buf *out, size_t mark, const struct string_view *v)
{
    struct worker *w = arg;
    struct conn *c = w->running;
    struct iovec part[PARTS_MAX];
    if (!may_send_early(w, c, out, mark) || !socket_has_room(c->session.fd, out->len - mark))
        return 0;
    struct msghdr m = {.msg_iov = part, .msg_iovlen = gather_reply_parts(part, out, mark, v)};
    if (m.msg_iovlen == 0)
        return 0;
    note_reply_end(c, out->len - mark);
    ssize_t sent = sendmsg(c->session.fd, &m, MSG_DONTWAIT | MSG_NOSIGNAL);
    SHM_POINT();
    if (sent <= 0)
        return 0;
    c->early += (size_t)sent;
    size_t gone = (size_t)sent > part[0].iov_len ? (size_t)sent - part[0].iov_len : 0;
    return gone < v->len ? gone : v->len;
}

void
early_reply_forget(struct conn *c)
{
    struct conn_slot_sh *s = c->worker->shared; /* NULL: too few descriptors are allowed */
    if (s &&
        atomic_load_explicit(&s->early_of, memory_order_relaxed) == (uint32_t)c->session.fd + 1)
        atomic_store_explicit(&s->early_of, 0, memory_order_release);
}

void
early_reply_start(struct worker *w)
{
    w->engine.hooks.send_early = send_early;
}
