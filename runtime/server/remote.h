/* remote.h - a non-blocking connection from a worker to another server, for MIGRATE.
 *
 *     remote_secure(&r, ...);  if it needs TLS
 *     remote_open(&r, host, port);
 *     buf_append(&r.out, ...);
 *     each time something may have come:  remote_move(&r), then remote_line until there is none
 *
 * A command that uses it runs again until it is done, and its worker serves other clients
 * meanwhile. It reads only status replies, of one line each.
 *
 * When a process dies, what it has sent may still wait at the other server, and could run after
 * what its successor sends on a new connection. So the successor shuts the old connection down
 * instead of closing it: the other server closes it when it has read all. That needs no TLS keys,
 * because the successor discards what arrives without decrypting it. The other server accepts the
 * whole records that it has received, and none that is cut off.
 *
 * Process: workers. Locks: none. Fails: returned, with errno; TLS also with a reason.
 */
#ifndef KVSTASH_SERVER_REMOTE_H
#define KVSTASH_SERVER_REMOTE_H

#include <netdb.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

#include "lib/base/buf.h"
#include "lib/base/tls/tls_session.h"

struct remote {
    int fd; /* -1: not open */
    bool connected;
    bool resets;    /* set it before remote_open: the kernel sends nothing more after a close */
    struct buf out; /* what is still to be sent */
    struct buf in;
    void *watcher;                 /* private to remote_watch_fn */
    bool uses_tls;                 /* then nothing of `out` leaves in the clear */
    const struct tls_vault *vault; /* the master's; NULL: the server has none */
    char host[NI_MAXHOST];         /* as the handshake names the other server */
    SSL *ssl;                      /* NULL: TLS has not begun */
    bool ended;                    /* the TLS session has ended; only `in` is left to read */
    char why[TLS_SESSION_WHY];     /* what is wrong with TLS; "": nothing */
};

/* A plain connection that is not open. */
void remote_init(struct remote *r);
/* Before remote_open: chooses TLS. Copies host; the vault must outlive the connection. */
void remote_secure(struct remote *r, const struct tls_vault *vault, const char *host);
/* Starts connecting to a numeric address and port; else it fails with EINVAL. master_request.h
 * looks up host names. */
bool remote_open(struct remote *r, const char *address, const char *port);
void remote_close(struct remote *r);
/* Connects, sends and receives what is possible at once. False: the connection has failed. *moved: something happened. */
bool remote_move(struct remote *r, bool *moved);
/* Returns the TLS reason why the connection has failed, or has not answered before the caller's
 * timeout. NULL: TLS is not the cause. Valid until remote_close. */
const char *remote_tls_fault(const struct remote *r);
/* Waits until more may be possible, but no longer than wait_ms. */
void remote_wait(const struct remote *r, int wait_ms);
/* Takes the next whole line without its line ending, cut to cap - 1 bytes and a NUL. False: there
 * is none yet. */
bool remote_line(struct remote *r, char *line, size_t cap);

/* Takes over a descriptor of the dead predecessor: shuts it down if it is a connection, and else
 * closes it. */
void remote_inherit(int fd);
/* Have the other servers read all of these connections? With `late` it closes them in any case. */
bool remote_inherited_ended(bool late);

/* Makes parked commands run again when the next bytes arrive. */
void remote_watch(struct remote *r);
/* The process's event loop does that. `wanted` is false before the socket is closed. */
typedef void remote_watch_fn(void *arg, struct remote *r, bool wanted);
void remote_set_watcher(remote_watch_fn *watch, void *arg);

#endif
