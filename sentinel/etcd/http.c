/* http.c - runs HTTP requests with libcurl on libev's loop (see http.h).
 *
 * libcurl reports which sockets to watch, and how long to wait. Its connections stay open between
 * requests.
 */
#include "sentinel/etcd/http.h"

#include <ctype.h>
#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "sentinel/need.h"

#define ANSWER_MAX (64u << 20)
#define URL_MAX 1024
#define REFUSAL_MAX 160u /* characters of an error reply that are shown */
#define STATUS_OK 200

struct route {
    struct route *next;
    char url[URL_MAX], socket[sizeof((struct sockaddr_un *)0)->sun_path], port[URL_MAX];
};

struct http {
    struct ev_loop *loop;
    CURLM *multi;
    ev_timer timer;
    char *authorization; /* the whole header; NULL: none */
    struct http_request *requests;
    struct route *routes;
};

struct http_request {
    struct http_request *next;
    CURL *easy;
    struct curl_slist *headers;
    char *text;
    struct buf answer;
    bool local;   /* it goes over a unix socket */
    bool is_void; /* its reply is discarded (http_discard_replies) */
    char error[CURL_ERROR_SIZE];
    http_done *done;
    void *arg;
};

/* ---- replies --------------------------------------------------------------------------------- */

static void
free_request(struct http *h, struct http_request *q)
{
    struct http_request **place = &h->requests;
    while (*place != q)
        place = &(*place)->next;
    *place = q->next;
    curl_multi_remove_handle(h->multi, q->easy);
    curl_easy_cleanup(q->easy);
    curl_slist_free_all(q->headers);
    free(q->text);
    buf_destroy(&q->answer);
    free(q);
}

/* The server's message in an error reply. etcd's JSON has `error` and `message`, or with newer
 * gateways only `message`. Errors of its HTTP server are a line of plain text. */
static const char *
refusal(struct http_request *q, long status, const json_t *answer)
{
    const char *text = json_string_value(json_object_get(answer, "message"));
    text = text ? text : json_string_value(json_object_get(answer, "error"));
    if (text)
        return text;
    size_t n = 0;
    const char *line = answer || !q->answer.data ? "" : q->answer.data;
    while (*line && n < q->answer.len && n < REFUSAL_MAX && isprint((unsigned char)line[n]))
        n++;
    snprintf(q->error, sizeof q->error, "the reply has HTTP status %ld%s%.*s", status,
        n ? ": " : "", (int)n, line);
    return q->error;
}

static void
finish(struct http *h, struct http_request *q, CURLcode result)
{
    long status = 0;
    json_error_t wrong;
    json_t *answer = NULL;
    const char *why = q->local && result == CURLE_COULDNT_CONNECT
        ? "the local etcd has not started yet"
        : q->error[0] ? q->error
                      : curl_easy_strerror(result);
    curl_easy_getinfo(q->easy, CURLINFO_RESPONSE_CODE, &status);
    if (q->is_void) {
        status = 0;
        why = "this sentinel cancelled the request";
    } else if (result == CURLE_OK) {
        answer = json_loadb(q->answer.data ? q->answer.data : "", q->answer.len, 0, &wrong);
        why = status != STATUS_OK ? refusal(q, status, answer)
            : answer              ? ""
                                  : "the reply is not valid JSON";
    } else {
        status = 0;
    }
    q->done(q->arg, status, answer, why);
    json_decref(answer);
    free_request(h, q);
}

static void
collect(struct http *h)
{
    CURLMsg *m;
    int left;
    while ((m = curl_multi_info_read(h->multi, &left))) {
        struct http_request *q;
        if (m->msg != CURLMSG_DONE)
            continue;
        curl_easy_getinfo(m->easy_handle, CURLINFO_PRIVATE, (char **)&q);
        finish(h, q, m->data.result);
    }
}

/* ---- the loop -------------------------------------------------------------------------------- */

static void
ready(struct ev_loop *loop, ev_io *io, int events)
{
    struct http *h = io->data;
    int running;
    (void)loop;
    curl_multi_socket_action(h->multi, io->fd,
        (events & EV_READ ? CURL_CSELECT_IN : 0) | (events & EV_WRITE ? CURL_CSELECT_OUT : 0),
        &running);
    collect(h);
}

static void
waited(struct ev_loop *loop, ev_timer *timer, int events)
{
    struct http *h = timer->data;
    int running;
    (void)loop;
    (void)events;
    curl_multi_socket_action(h->multi, CURL_SOCKET_TIMEOUT, 0, &running);
    collect(h);
}

static int
set_timer(CURLM *multi, long ms, void *arg)
{
    struct http *h = arg;
    (void)multi;
    ev_timer_stop(h->loop, &h->timer);
    if (ms < 0)
        return 0;
    ev_timer_set(&h->timer, (double)ms / 1000, 0);
    ev_timer_start(h->loop, &h->timer);
    return 0;
}

static int
set_socket(CURL *easy, curl_socket_t fd, int what, void *arg, void *of_socket)
{
    struct http *h = arg;
    ev_io *io = of_socket;
    (void)easy;
    if (io)
        ev_io_stop(h->loop, io);
    if (what == CURL_POLL_REMOVE) {
        free(io);
        return 0;
    }
    if (!io) {
        io = need(sizeof *io);
        curl_multi_assign(h->multi, fd, io);
    }
    ev_io_init(
        io, ready, fd, (what & CURL_POLL_IN ? EV_READ : 0) | (what & CURL_POLL_OUT ? EV_WRITE : 0));
    io->data = h;
    ev_io_start(h->loop, io);
    return 0;
}

/* ---- routes ---------------------------------------------------------------------------------- */

static void
free_route(struct route **place)
{
    struct route *r = *place;
    *place = r->next;
    free(r);
}

void
http_route(struct http *h, const char *url, const char *socket, const char *port)
{
    for (struct route **place = &h->routes; *place;)
        if (strcmp((*place)->url, url) == 0 || strcmp((*place)->socket, socket) == 0)
            free_route(place);
        else
            place = &(*place)->next;
    if (!url[0])
        return;
    struct route *r = need(sizeof *r);
    snprintf(r->url, sizeof r->url, "%s", url);
    snprintf(r->socket, sizeof r->socket, "%s", socket);
    snprintf(r->port, sizeof r->port, "%s", port);
    r->next = h->routes;
    h->routes = r;
}

/* Sets the request's destination from the routes. Returns whether that is a unix socket. */
static bool
set_destination(const struct http *h, CURL *easy, const char *url)
{
    char full[URL_MAX];
    const struct route *r = h->routes;
    while (r && (strncmp(r->url, url, strlen(r->url)) != 0 || url[strlen(r->url)] != '/'))
        r = r->next;
    if (!r) {
        curl_easy_setopt(easy, CURLOPT_URL, url);
        return false;
    }
    bool is_there = !r->port[0] || access(r->socket, F_OK) == 0;
    snprintf(full, sizeof full, "%s%s", is_there ? "http://engine" : r->port, url + strlen(r->url));
    if (is_there)
        curl_easy_setopt(easy, CURLOPT_UNIX_SOCKET_PATH, r->socket);
    curl_easy_setopt(easy, CURLOPT_URL, full);
    return is_there;
}

/* ---- requests -------------------------------------------------------------------------------- */

struct http *
http_open(struct ev_loop *loop)
{
    struct http *h = need(sizeof *h);
    curl_global_init(CURL_GLOBAL_DEFAULT);
    h->loop = loop;
    h->multi = needed(curl_multi_init());
    ev_timer_init(&h->timer, waited, 0, 0);
    h->timer.data = h;
    curl_multi_setopt(h->multi, CURLMOPT_SOCKETFUNCTION, set_socket);
    curl_multi_setopt(h->multi, CURLMOPT_SOCKETDATA, h);
    curl_multi_setopt(h->multi, CURLMOPT_TIMERFUNCTION, set_timer);
    curl_multi_setopt(h->multi, CURLMOPT_TIMERDATA, h);
    return h;
}

void
http_authorize(struct http *h, const char *token)
{
    free(h->authorization);
    h->authorization = NULL;
    if (!token)
        return;
    size_t len = strcspn(token, "\r\n"), size = sizeof "Authorization: " + len;
    h->authorization = need(size);
    snprintf(h->authorization, size, "Authorization: %.*s", (int)len, token);
}

void
http_discard_replies(struct http *h)
{
    for (struct http_request *q = h->requests; q; q = q->next)
        q->is_void = true;
}

void
http_close(struct http *h)
{
    for (struct http_request *q = h->requests, *next; q; q = next) {
        next = q->next;
        q->done(q->arg, 0, NULL, "this sentinel is shutting down");
        free_request(h, q);
    }
    while (h->routes)
        free_route(&h->routes);
    curl_multi_cleanup(h->multi);
    free(h->authorization);
    ev_timer_stop(h->loop, &h->timer);
    free(h);
}

static size_t
append_reply(char *bytes, size_t size, size_t n, void *arg)
{
    struct http_request *q = arg;
    if (q->answer.len + size * n > ANSWER_MAX)
        return 0;
    buf_append(&q->answer, bytes, size * n);
    return buf_failed(&q->answer) ? 0 : size * n;
}

void
http_post(struct http *h, const char *url, json_t *body, const struct http_keys *keys,
    long timeout_ms, http_done *done, void *arg)
{
    struct http_request *q = need(sizeof *q);
    q->easy = needed(curl_easy_init());
    q->text = body ? needed(json_dumps(body, JSON_COMPACT)) : NULL;
    json_decref(body);
    q->done = done;
    q->arg = arg;
    q->next = h->requests;
    h->requests = q;
    buf_init(&q->answer);
    q->headers = needed(curl_slist_append(NULL, "Content-Type: application/json"));
    if (h->authorization)
        q->headers = needed(curl_slist_append(q->headers, h->authorization));
    q->local = set_destination(h, q->easy, url);
    curl_easy_setopt(q->easy, CURLOPT_PRIVATE, q);
    if (q->text)
        curl_easy_setopt(q->easy, CURLOPT_POSTFIELDS, q->text);
    curl_easy_setopt(q->easy, CURLOPT_HTTPHEADER, q->headers);
    curl_easy_setopt(q->easy, CURLOPT_WRITEFUNCTION, append_reply);
    curl_easy_setopt(q->easy, CURLOPT_WRITEDATA, q);
    curl_easy_setopt(q->easy, CURLOPT_ERRORBUFFER, q->error);
    curl_easy_setopt(q->easy, CURLOPT_TIMEOUT_MS, timeout_ms);
    curl_easy_setopt(q->easy, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(q->easy, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(q->easy, CURLOPT_PROXY, ""); /* ignores proxies in the environment */
    if (keys && keys->trusted[0]) {
        curl_easy_setopt(q->easy, CURLOPT_CAINFO, keys->trusted);
        curl_easy_setopt(q->easy, CURLOPT_CAPATH, NULL); /* its default has the system's CAs */
    }
    if (keys && keys->cert[0]) {
        curl_easy_setopt(q->easy, CURLOPT_SSLCERT, keys->cert);
        curl_easy_setopt(q->easy, CURLOPT_SSLKEY, keys->key);
        curl_easy_setopt(q->easy, CURLOPT_KEYPASSWD, keys->password);
    }
    curl_multi_add_handle(h->multi, q->easy);
}
