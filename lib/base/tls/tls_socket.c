/* tls_socket.c - see tls_socket.h. */
#include "lib/base/tls/tls_socket.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/fd.h"

#define READ_BYTES (32u << 10)

struct tls_socket {
    int fd;
    struct tls_records records;
    struct buf came;   /* bytes that were not opened yet */
    struct buf sealed; /* to be sent */
    size_t unreported; /* bytes of text in `sealed` that are not yet reported as sent */
};

struct tls_socket *
tls_socket_make(int fd, struct tls_records *r, const char *came, size_t n)
{
    struct tls_socket *s = calloc(1, sizeof *s);
    if (!s)
        return NULL;
    s->fd = fd;
    buf_append(&s->came, came, n);
    if (buf_failed(&s->came)) {
        free(s);
        return NULL;
    }
    s->records = *r;
    memset(r, 0, sizeof *r);
    return s;
}

/* Returns the result of recv(2). */
static ssize_t
read_more(struct tls_socket *s)
{
    buf_compact(&s->came);
    if (!buf_reserve(&s->came, READ_BYTES)) {
        errno = ENOMEM;
        return -1;
    }
    ssize_t n = recv(s->fd, s->came.data + s->came.len, READ_BYTES, MSG_DONTWAIT);
    s->came.len += n > 0 ? (size_t)n : 0;
    return n;
}

ssize_t
tls_socket_recv(struct tls_socket *s, char *to)
{
    for (;;) {
        size_t len, used, n = buf_pending(&s->came);
        enum tls_opened how = tls_records_open(
            &s->records, n ? buf_head(&s->came) : "", n, to, &len, &used);
        buf_consume(&s->came, used);
        if (how == TLS_OPENED_END)
            return 0;
        if (how == TLS_OPENED_BAD) {
            errno = EPROTO;
            return -1;
        }
        if (len > 0)
            return (ssize_t)len;
        ssize_t got = how == TLS_OPENED_MORE ? read_more(s) : 1;
        if (got <= 0)
            return got;
    }
}

ssize_t
tls_socket_send(struct tls_socket *s, const char *text, size_t n)
{
    if (s->unreported == 0 && !tls_records_seal(&s->records, text, n, &s->sealed)) {
        errno = ENOMEM;
        return -1;
    }
    s->unreported = s->unreported ? s->unreported : n;
    if (!fd_send(s->fd, &s->sealed))
        return -1;
    if (buf_pending(&s->sealed) > 0) {
        errno = EAGAIN;
        return -1;
    }
    n = s->unreported;
    s->unreported = 0;
    return (ssize_t)n;
}

void
tls_socket_send_alert(struct tls_socket *s)
{
    tls_records_seal_alert(&s->records, &s->sealed);
    fd_send(s->fd, &s->sealed);
}

void
tls_socket_free(struct tls_socket *s)
{
    if (!s)
        return;
    tls_records_end(&s->records);
    buf_destroy(&s->came);
    buf_destroy(&s->sealed);
    free(s);
}
