/* orphan_sockets.c - finds orphaned sockets, and serves or closes them (see orphan_sockets.h). */
#include "worker/orphan_sockets.h"

#include <sys/socket.h>

#include "runtime/connections/conn_table.h"
#include "shm/shm_crash.h"
#include "shm/shm_proc.h"
#include "worker/accept.h"
#include "worker/worker.h"

/* The kernel's number for a socket, which no later one has; 0: there is none. */
static uint64_t
cookie_of(int fd)
{
    uint64_t cookie = 0;
    socklen_t len = sizeof cookie;
    return getsockopt(fd, SOL_SOCKET, SO_COOKIE, &cookie, &len) == 0 ? cookie : 0;
}

/* Did this slot's last owner begin to close it? */
static bool
is_half_closed(const struct worker *w, int fd)
{
    uint32_t owner = atomic_load(&conn_table_of(fd)->owner);
    return conn_owner_state(owner) == CONN_CLOSING && conn_owner_slot(owner) == w->engine.slot;
}

/* A socket without a record is an orphan only if an accept was interrupted. */
static bool
may_be_orphan(const struct worker *w, int fd, bool accepted)
{
    const struct conn_sh *c = conn_table_at(fd);
    return c && ((accepted && atomic_load(&c->owner) == CONN_FREE) || is_half_closed(w, fd));
}

void
orphan_sockets_find(struct worker *w)
{
    const struct conn_table_sh *t = conn_table();
    struct orphan_sockets *s = &w->strays;
    bool accepted = atomic_load(&w->shared->orphan_kind) != CONN_ORPHAN_NONE;
    int end = conn_table_highest() +
        (int)SHM_SLOTS_MAX; /* an orphan may lie above all known ones */
    s->n = 0;
    for (int fd = 0; fd <= end && s->n < ORPHAN_SOCKETS_MAX; fd++) {
        if (!may_be_orphan(w, fd, accepted) || !conn_table_is_client(fd))
            continue;
        s->one[s->n].fd = fd;
        s->one[s->n++].cookie = cookie_of(fd);
    }
    /* This follows the search: a process that has accepted a candidate and not recorded it still
     * has an odd count. */
    for (unsigned slot = 0; slot <= SHM_SLOTS_MAX; slot++)
        s->accepts[slot] = atomic_load(&t->slot[slot].accepts);
    orphan_sockets_resolve(w);
}

/* Has every process that was accepting then recorded its connection? A dead one never will, and its
 * successor searches too. */
static bool
accepts_are_recorded(const struct worker *w)
{
    const struct conn_table_sh *t = conn_table();
    const struct orphan_sockets *s = &w->strays;
    for (unsigned slot = 0; slot <= SHM_SLOTS_MAX; slot++)
        if (s->accepts[slot] % 2 && atomic_load(&t->slot[slot].accepts) == s->accepts[slot] &&
            (slot == CONN_MASTER || !shm_proc_is_dead(w->engine.region, slot)))
            return false;
    return true;
}

void
orphan_sockets_resolve(struct worker *w)
{
    struct orphan_sockets *s = &w->strays;
    uint32_t kind = atomic_load(&w->shared->orphan_kind);
    if (s->n > 0 && !accepts_are_recorded(w))
        return;
    while (s->n > 0) {
        int fd = s->one[--s->n].fd;
        uint64_t cookie = s->one[s->n].cookie;
        if (cookie == 0 || cookie_of(fd) != cookie)
            continue;
        if (is_half_closed(w, fd))
            conn_table_close(fd);
        else if (kind != CONN_ORPHAN_NONE && conn_table_claim(fd, kind == CONN_ORPHAN_TLS))
            accept_found(w, fd, kind == CONN_ORPHAN_TLS);
    }
    SHM_POINT();
    atomic_store(&w->shared->orphan_kind, 0);
}
