/* master_request.c - see master_request.h. */
#include "runtime/server/master_request.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "runtime/call/cmd.h"
#include "runtime/server/control.h"
#include "runtime/server/order.h"

#define PLACE_BITS 36 /* each slot's share of the file; unwritten parts take no memory */
#define TEXT_MAX (1ull << 32)

static int texts = -1; /* inherited by all processes */

bool
master_request_open(void)
{
    texts = memfd_create("kvstash-texts", MFD_CLOEXEC);
    return texts >= 0;
}

/* ---- texts ----------------------------------------------------------------------------------- */

static off_t
offset_of_slot(unsigned slot)
{
    return (off_t)((uint64_t)slot << PLACE_BITS);
}

static bool
write_at(off_t at, const void *from, size_t n)
{
    for (size_t done = 0; done < n;) {
        ssize_t now = pwrite(texts, (const char *)from + done, n - done, at + (off_t)done);
        if (now < 0 && errno != EINTR)
            return false;
        done += now > 0 ? (size_t)now : 0;
    }
    return true;
}

static bool
read_at(off_t at, void *to, size_t n)
{
    for (size_t done = 0; done < n;) {
        ssize_t now = pread(texts, (char *)to + done, n - done, at + (off_t)done);
        if (now == 0)
            errno = EIO;
        if (now == 0 || (now < 0 && errno != EINTR))
            return false;
        done += now > 0 ? (size_t)now : 0;
    }
    return true;
}

bool
master_request_put_text(unsigned slot, const char *text, size_t n)
{
    uint64_t len = n;
    if (n > TEXT_MAX) {
        errno = EFBIG;
        return false;
    }
    return write_at(offset_of_slot(slot) + (off_t)sizeof len, text, n) &&
        write_at(offset_of_slot(slot), &len, sizeof len);
}

/* Reading a text frees its memory. */
bool
master_request_take_text(unsigned slot, struct buf *text)
{
    uint64_t len;
    if (!read_at(offset_of_slot(slot), &len, sizeof len))
        return false;
    if (len > TEXT_MAX || !buf_reserve(text, len + 1)) {
        errno = len > TEXT_MAX ? EFBIG : ENOMEM;
        return false;
    }
    bool ok = read_at(offset_of_slot(slot) + (off_t)sizeof len, text->data + text->len, len);
    if (ok)
        text->len += len;
    fallocate(texts, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset_of_slot(slot),
        (off_t)(len + sizeof len));
    return ok;
}

/* ---- asking ---------------------------------------------------------------------------------- */

/* False: the request was not sent. *error is 0 if a later try may succeed. */
static bool
send_request(struct cmd *c, enum master_request_kind kind, const struct buf *text, int *error)
{
    struct engine *e = c->engine;
    *error = 0;
    if (order_is_open(order_of_worker(e->control, e->slot)))
        return false;
    if (!master_request_put_text(e->slot, text->data, text->len)) {
        *error = errno;
        return false;
    }
    c->session->awaits = order_ask(e, ORDER_MASTER_REQUEST, kind);
    return true;
}

/* If another client has sent a request since, this one's text and error are overwritten. Then it
 * sends this one again. */
bool
master_request_run(struct cmd *c, enum master_request_kind kind, struct buf *text, int *error)
{
    const struct engine *e = c->engine;
    unsigned answer;
    if (!c->session->awaits && !send_request(c, kind, text, error)) {
        c->again = *error == 0;
        return *error != 0;
    }
    uint64_t last = order_last(order_of_worker(e->control, e->slot)).number;
    bool own = c->session->awaits == order_awaits(ORDER_MASTER_REQUEST, last);
    if (!order_wait(c, &answer))
        return false;
    c->again = !own;
    if (c->again)
        return false;
    *error = (int)answer;
    buf_clear(text, 0);
    if (*error == 0 && kind >= MASTER_REQUEST_LOAD_USERS &&
        !master_request_take_text(e->slot, text))
        *error = errno;
    return true;
}

const char *
master_request_error_text(int error)
{
    return error == EMEDIUMTYPE ? "the server cannot rewrite YAML; edit the file and send SIGHUP"
                                : strerror(error);
}
