/* http.h - an asynchronous HTTP client that sends JSON requests to etcd.
 *
 * Process: sentinel. Fails: returned with a reason; every request ends with its callback.
 */
#ifndef KVSTASH_SENTINEL_ETCD_HTTP_H
#define KVSTASH_SENTINEL_ETCD_HTTP_H

#include <ev.h>
#include <jansson.h>
#include <stdbool.h>

#define HTTP_FORBIDDEN 403

struct http;

/* Files in PEM format; "": none. */
struct http_keys {
    const char *trusted, *cert, *key; /* without `trusted`, the system's CAs count */
    const char *password;             /* of the key */
};

/* answer: the parsed reply, valid only during the callback; NULL: no usable one. why: the error, in
 * the server's words if it sent any; "": none. status: the HTTP status; 0: no reply arrived, but
 * the server may have executed the request. */
typedef void http_done(void *arg, long status, const json_t *answer, const char *why);

struct http *http_open(struct ev_loop *loop);
/* Discards the replies to all requests in flight: their callbacks get status 0 when they finish. */
void http_discard_replies(struct http *h);
/* Fails all requests in flight. Their callbacks must not send new ones. */
void http_close(struct http *h);
/* Routes requests for this URL over this unix socket, unencrypted. If the socket does not exist,
 * they go to the URL `port`, unless that is "". An empty `url` removes the socket's route. */
void http_route(struct http *h, const char *url, const char *socket, const char *port);
/* Later requests carry this token in the Authorization header. It is copied; NULL: none. */
void http_authorize(struct http *h, const char *token);
/* Takes ownership of the JSON body; if that is NULL, sends a GET. `keys` may be NULL, and must stay
 * valid until the callback. */
void http_post(struct http *h, const char *url, json_t *body, const struct http_keys *keys,
    long timeout_ms, http_done *done, void *arg);

#endif
