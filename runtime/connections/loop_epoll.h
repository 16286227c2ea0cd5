/* loop_epoll.h - reaches the epoll instance of a process's event loop, which libev does not reveal.
 *
 * A worker's instance is listed in the connection table, so that its successor closes it.
 *
 * Process: any that has one loop. Locks: none.
 */
#ifndef KVSTASH_CONNECTIONS_LOOP_EPOLL_H
#define KVSTASH_CONNECTIONS_LOOP_EPOLL_H

#include <ev.h>

/* Stops the watcher, and removes its socket from epoll. libev would do that only at an unwanted
 * event. Input that another process reads first brings no event, but still wakes this process. Call
 * ev_io_set before the watcher starts again. */
void loop_epoll_remove(struct ev_loop *loop, ev_io *io);

#endif
