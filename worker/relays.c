/* relays.c - opens and closes TLS relays for replicas (see relays.h). */
#include "worker/relays.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/log/log.h"
#include "replication/replica/tls_relay.h"
#include "worker/conn.h"
#include "worker/tls.h"

struct relay {
    struct worker *worker;
    char peer[64]; /* the replica, for the log */
};

static void
on_relay_closed(void *arg, struct tls_relay *t)
{
    struct relay *r = arg;
    const char *fault = tls_relay_fault(t);
    if (fault[0])
        log_warning("link to the replica at %s: %s", r->peer, fault);
    tls_relay_close(t);
    r->worker->relays--;
    free(r);
}

/* The hook keep_tls. */
static bool
relay_open(void *arg, struct session *s)
{
    struct worker *w = arg;
    struct relay *r = malloc(sizeof *r);
    struct tls_socket *own = NULL;
    SSL *ssl = NULL;
    bool left = r && tls_leave(s->client, &ssl, &own);
    if (!left || !tls_relay_open(w->loop, ssl, own, s->fd, &s->fd, on_relay_closed, r)) {
        SSL_free(ssl);
        tls_socket_free(own);
        free(r);
        return false;
    }
    r->worker = w;
    memcpy(r->peer, s->peer, sizeof r->peer);
    w->relays++;
    return true;
}

void
relays_start(struct worker *w)
{
    w->engine.hooks.keep_tls = relay_open;
}
