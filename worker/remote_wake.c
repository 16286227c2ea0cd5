/* remote_wake.c - watches the sockets to other servers (see remote_wake.h). */
#include "worker/remote_wake.h"

#include <stdlib.h>

#include "runtime/server/remote.h"
#include "worker/turn.h"

/* Fires once: the command may be held back, and leave the bytes unread. */
static void
on_remote_input(struct ev_loop *loop, ev_io *io, int events)
{
    (void)events;
    ev_io_stop(loop, io);
    turn_retry(ev_userdata(loop));
}

static void
watch_remote(void *worker, struct remote *r, bool wanted)
{
    const struct worker *w = worker;
    ev_io *io = r->watcher;
    if (wanted && !io && (io = r->watcher = malloc(sizeof *io)))
        ev_io_init(io, on_remote_input, r->fd, EV_READ);
    if (io && wanted) {
        ev_io_start(w->loop, io);
    } else if (io) {
        ev_io_stop(w->loop, io);
        free(io);
        r->watcher = NULL;
    }
}

void
remote_wake_start(struct worker *w)
{
    remote_set_watcher(watch_remote, w);
}
