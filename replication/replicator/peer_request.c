/* peer_request.c - see peer_request.h. */
#include "replication/replicator/peer_request.h"

#include <string.h>

#include "runtime/config/config.h"

void
peer_request_add(struct buf *out, const char *const *words)
{
    int n = 0;
    while (words[n])
        n++;
    buf_printf(out, "*%d\r\n", n);
    for (int i = 0; i < n; i++)
        buf_printf(out, "$%zu\r\n%s\r\n", strlen(words[i]), words[i]);
}

bool
peer_request_auth(struct engine *e, struct buf *out)
{
    char user[PARAM_TEXT_MAX], password[PARAM_TEXT_MAX];
    config_read_login(e, user, password);
    bool logs_in = password[0] != '\0';
    if (logs_in && user[0])
        peer_request_add(out, (const char *const[]){"AUTH", user, password, NULL});
    else if (logs_in)
        peer_request_add(out, (const char *const[]){"AUTH", password, NULL});
    explicit_bzero(password, sizeof password);
    return logs_in;
}

int64_t
peer_request_own_port(const struct engine *e)
{
    int64_t announced = config_number(e, PARAM_REPLICA_ANNOUNCE_PORT);
    if (!announced && config_yes(e, PARAM_TLS_REPLICATION)) /* they replicate over TLS too */
        announced = config_number(e, PARAM_TLS_PORT);
    return announced ? announced : (int64_t)e->control->port;
}
