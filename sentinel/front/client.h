/* client.h - those who ask this sentinel: listening sockets, connections, and their requests.
 *
 * A request is found in the table of commands, and refused as redis-sentinel refuses it; then its
 * function writes the reply.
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

#define CLIENT_UNREAD_MAX (32u << 20) /* bytes for a client that does not read: it is closed */

struct client {
    struct wire wire; /* the first: a wire is its client */
    struct client *next;
    struct sentinel *sentinel;
    uint64_t id;
    struct resp_parser parser;
    struct resp_out out;
    const struct acl_user *user; /* who it is, */
    bool known;                  /* and whether it has logged in, or needs not */
    char *name;                  /* NULL: none */
    char peer[ADDRESS_TEXT], local[ADDRESS_TEXT];
    int64_t since_ms, used_ms;
    const struct command *last;
    char **channels, **patterns;
    bool ends; /* once the reply is sent */
    /* Once the reply is sent this hands the wire to somebody else; NULL: it stays. The client is still
     * listed, and can be ended, until `awaits` says that the connection has ended. */
    void (*leave)(struct client *c);
    bool left;                      /* it has been called */
    void (*drop)(struct client *c); /* ends what `leave` has begun, or would; NULL: nothing */
    void *leaves_to;
    bool *closed; /* set while its requests run */
    /* The last request has no reply yet, and the next ones wait: this is called each turn, until it has
     * written the reply and returns true. NULL: nothing is awaited. */
    bool (*awaits)(struct client *c);
    void *awaited; /* what it needs; freed behind it */
};

struct listener;

struct clients {
    struct client *first; /* the oldest */
    struct listener *listeners;
    unsigned count;
    uint64_t last_id, accepted, requests, refused, bytes_in, bytes_out;
    /* May somebody from there come in though the port is full? NULL: nobody. */
    bool (*expects)(const struct sentinel *s, const char *ip);
};

/* Listens on the addresses of the settings. False with the reason, which names address and port. */
bool clients_open(struct sentinel *s, char *why, size_t size);
/* The same after the settings have changed. Clients stay connected. */
bool clients_listen_again(struct sentinel *s, char *why, size_t size);
void clients_close(struct sentinel *s);
/* Each turn: answers those who wait for something. */
void clients_turn(struct sentinel *s);
/* A listening socket at the address; -1 with errno. */
int clients_listen(const struct addrinfo *a, int backlog);
void client_close(struct client *c);
/* Logs it out if the user may do what it is for no more: the user is gone, or has changed. */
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
