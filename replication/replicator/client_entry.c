/* client_entry.c - see client_entry.h. */
#include "replication/replicator/client_entry.h"

#include <sys/socket.h>

#include "lib/base/address.h"
#include "lib/base/clock.h"
#include "runtime/clients/clients.h"

typedef int end_fn(int fd, struct sockaddr *restrict address, socklen_t *restrict len);

static void
name(int fd, end_fn *end, char text[ADDRESS_TEXT])
{
    struct sockaddr_storage a;
    socklen_t len = sizeof a;
    if (!text[0] && end(fd, (struct sockaddr *)&a, &len) == 0)
        address_text(&a, text);
}

void
client_entry_begin(struct replicator *r, struct session *s, uint32_t flag)
{
    name(s->fd, getpeername, s->peer);
    name(s->fd, getsockname, s->local);
    s->flags |= flag;
    s->resp = 2;
    if (s->id == 0)
        s->id = atomic_fetch_add(&r->engine.control->next_client, 1) + 1;
    if (!clients_add(&r->engine, s))
        s->record = NULL;
}

void
client_entry_update(struct replicator *r, struct session *s)
{
    if (!s->record)
        return;
    s->last_ms = clock_wall_ms();
    clients_update(&r->engine, s);
}

void
client_entry_end(struct replicator *r, struct session *s)
{
    if (s->record)
        clients_remove(&r->engine, s);
    s->record = NULL;
    s->id = 0;
    s->peer[0] = s->local[0] = '\0';
}

bool
client_entry_killed(const struct session *s)
{
    return s->record && clients_killed(s);
}
