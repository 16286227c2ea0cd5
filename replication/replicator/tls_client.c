/* tls_client.c - see tls_client.h. */
#include "replication/replicator/tls_client.h"

#include <stdio.h>

struct tls_relay *
tls_client_begin(struct replicator *r, const char *host, int *fd, char why[TLS_CLIENT_WHY])
{
    SSL *ssl = tls_session_begin(r->heritage->tls, host, why);
    if (!ssl)
        return NULL;
    struct tls_relay *relay = tls_relay_open(r->loop, ssl, NULL, *fd, fd, NULL, NULL);
    if (!relay) {
        snprintf(why, TLS_CLIENT_WHY, "out of memory or file descriptors for TLS");
        SSL_free(ssl);
    }
    return relay;
}
