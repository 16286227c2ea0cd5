/* remote.h - a connection from here to another server, on which nobody has to wait.
 *
 *     remote_secure(&r, ...);  if it needs TLS
 *     remote_open(&r, host, port);
 *     buf_append(&r.out, ...);
 *     each time something may have come:  remote_move(&r), then remote_line until there is none
 *
 * For commands that talk to others while their worker serves (MIGRATE): they come again until it is done. Replies are those
 * of commands that answer a status, one line each.
 *
 * What a process has sent may still wait at the other server when it dies, and would act after what its successor sends on
 * a new connection. So the old one is ended, not closed: the other server closes it when it has read all.
 * That needs no keys of TLS: the successor shuts the socket down, and drops what comes undecrypted.
 * The other server takes the whole records that it has got, and none that is cut off.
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
    void *watcher;                 /* remote_watch_fn's own */
    bool uses_tls;                 /* then nothing of `out` leaves in the clear */
    const struct tls_vault *vault; /* the master's; NULL: the server has none */
    char host[NI_MAXHOST];         /* as the handshake names the other server */
    SSL *ssl;                      /* NULL: TLS has not begun */
    bool ended;                    /* the session gives nothing more than what `in` has */
    char why[TLS_SESSION_WHY];     /* what is wrong with TLS; "": nothing */
};

/* A plain connection that is not open. */
void remote_init(struct remote *r);
/* Before remote_open: chooses TLS. Copies host; the vault must outlive the connection. */
void remote_secure(struct remote *r, const struct tls_vault *vault, const char *host);
/* Begins to connect to an address and a port in digits; EINVAL: it is none (names: errand.h). */
bool remote_open(struct remote *r, const char *address, const char *port);
void remote_close(struct remote *r);
/* Connects, sends and receives what is possible at once. False: the connection has failed. *moved: something happened. */
bool remote_move(struct remote *r, bool *moved);
/* When the connection has failed, or the caller waits no longer: what TLS has to do with it. NULL:
 * nothing. Valid until remote_close. */
const char *remote_tls_fault(const struct remote *r);
/* Waits until more may be possible, but no longer than wait_ms. */
void remote_wait(const struct remote *r, int wait_ms);
/* Takes the next whole line without its end, cut to cap - 1 bytes and a NUL. False: there is none yet. */
bool remote_line(struct remote *r, char *line, size_t cap);

/* A descriptor of a dead process whose place this one takes: ends the connection, or closes what is none. */
void remote_inherit(int fd);
/* Have the others read all? late: it does not matter any more. */
bool remote_inherited_ended(bool late);

/* Has parked commands run again when the next bytes arrive. */
void remote_watch(struct remote *r);
/* The process's event loop does that. `wanted` is false before the socket is closed. */
typedef void remote_watch_fn(void *arg, struct remote *r, bool wanted);
void remote_set_watcher(remote_watch_fn *watch, void *arg);

#endif
