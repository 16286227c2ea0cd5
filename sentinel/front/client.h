/* client.h - accepts the sentinel's client connections, and reads and dispatches their requests.
 *
 * It looks each request up in the command table, and refuses a wrong one as redis-sentinel does.
 * Otherwise the command's function writes the reply.
 *
 * Process: sentinel. Fails: a client that breaks the protocol, or does not read, is closed.
 */
#ifndef KVSTASH_SENTINEL_CLIENT_H
#define KVSTASH_SENTINEL_CLIENT_H

#include "lib/base/address.h"
#include "lib/resp/resp_parse.h"
#include "lib/resp/resp_write.h"
#include "sentinel/front/commands.h"
#include "sentinel/sentinel.h"
#include "sentinel/wire.h"

struct addrinfo;
struct acl_user;

#define CLIENT_UNREAD_MAX (32u << 20) /* a client with more unread bytes is closed */

struct client {
    struct wire wire; /* must be first: callbacks cast the wire to its client */
    struct client *next;
    struct sentinel *sentinel;
    uint64_t id;
    struct resp_parser parser;
    struct resp_out out;
    const struct acl_user *user; /* its ACL user */
    bool known;                  /* it has logged in, or needs no login */
    bool is_stranger;            /* see protected_mode.h */
    char *name;                  /* NULL: none */
    char peer[ADDRESS_TEXT], local[ADDRESS_TEXT];
    int64_t since_ms, used_ms;
    const struct command *last;
    char **channels, **patterns;
    bool ends; /* close it once the reply is sent */
    /* Hands the connection to another module once the reply is sent; NULL: it stays here. The
     * client remains listed, and can be killed, until `awaits` reports that the connection has
     * closed. */
    void (*leave)(struct client *c);
    bool left;                      /* `leave` has been called */
    void (*drop)(struct client *c); /* cleans up for `leave`, called or not; or NULL */
    void *leaves_to;
    bool *closed; /* set while its requests run */
    /* Set while the last request has no reply yet; later requests wait. It is called on each turn
     * until it has written the reply and returns true. NULL: the client is not blocked. */
    bool (*awaits)(struct client *c);
    void *awaited; /* the state of `awaits`; freed when that is done */
};

struct listener;

struct clients {
    struct client *first; /* the oldest */
    struct listener *listeners;
    unsigned count;
    uint64_t last_id, accepted, requests, refused, bytes_in, bytes_out;
    /* Is this the address of another sentinel? That may connect although maxclients is reached,
     * and passes protected mode. It is set before the loop runs. */
    bool (*expects)(const struct sentinel *s, const char *ip);
};

/* Listens on the addresses of the settings. False with the reason, which names address and port. */
bool clients_open(struct sentinel *s, char *why, size_t size);
/* The same after the settings have changed. Clients stay connected. */
bool clients_listen_again(struct sentinel *s, char *why, size_t size);
void clients_close(struct sentinel *s);
/* Replies to blocked clients whose wait is over; call it on each turn. */
void clients_turn(struct sentinel *s);
/* A listening socket at the address; -1 with errno. */
int clients_listen(const struct addrinfo *a, int backlog);
void client_close(struct client *c);
/* Closes the connections of a user that is being removed or replaced. */
void clients_close_user(struct sentinel *s, const struct acl_user *user);

#define CLIENTS_BIND_DEFAULT "* -::*"
struct clients_port {
    const char *name;                         /* of its setting, for errors */
    int64_t number;                           /* 0: nothing listens */
    void (*take)(struct sentinel *s, int fd); /* gets each listening socket */
};
/* Listens at all addresses of `bind`. False, with the reason. */
bool clients_bind(struct sentinel *s, const struct clients_port *p, char *why, size_t size);

#endif
