/* http.h - JSON to an HTTP server and back, while the loop goes on.
 *
 * Process: sentinel. Fails: returned with a reason; each question has an end.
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
    const char *trusted, *cert, *key;
};

/* answer: what was sent back, the caller's no longer than it runs; NULL: nothing that can be used.
 * why: what went wrong, in the server's words if it has said any; "": nothing. status: of HTTP; 0:
 * there was no answer, so what was asked may have been done. */
typedef void http_done(void *arg, long status, const json_t *answer, const char *why);

struct http *http_open(struct ev_loop *loop);
/* The questions that are under way get no answer when they end, whatever the server says. */
void http_discard_replies(struct http *h);
/* What is still under way ends without an answer; nothing may be asked then. */
void http_close(struct http *h);
/* Questions to this URL go over this unix socket in the clear; if there is none, to the URL `port`,
 * unless that is "". url: "": none goes there any more. */
void http_route(struct http *h, const char *url, const char *socket, const char *port);
/* Later questions carry this token in the header Authorization. It is copied; NULL: none. */
void http_authorize(struct http *h, const char *token);
/* Takes the question over; NULL: sends a GET. keys: NULL: none; valid until it is done. */
void http_post(struct http *h, const char *url, json_t *body, const struct http_keys *keys,
    long timeout_ms, http_done *done, void *arg);

#endif
