/* collector.c - see collector.h. */
#include "telemetry/tracer/collector.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/rand.h"
#include "telemetry/tracer/libcurl.h"

#define PATH "/v1/traces"
#define URL_MAX 2048
#define TEXT_MAX 2048     /* of a parameter */
#define ANSWER_MAX 65536u /* bytes that are read of an answer */
#define PAUSE_MIN_MS 1000
#define PAUSE_MAX_MS 5000
#define ASKED_MAX_S 3600 /* the longest pause that the collector may ask for */
#define TOLD_NS 60000000000LL
#define BLANKS " \t"
/* of a header's name (RFC 9110 5.6.2) */
#define TOKEN "!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define MS 1000000LL

struct collector {
    CURLM *many; /* with at most one transfer; so nothing blocks */
    CURL *one;
    struct curl_slist *headers;
    char url[URL_MAX], error[CURL_ERROR_SIZE];
    char told_headers[TEXT_MAX]; /* as collector_set_endpoint had them last */
    int64_t timeout_ms;
    const char *message; /* NULL: free */
    size_t len;
    size_t answered; /* bytes, heads too */
    char answer[ANSWER_MAX];
    size_t answer_len;
    uint64_t rejected; /* spans that are not logged yet */
    int64_t told_ns;   /* when some were last logged; 0: never */
    bool runs;         /* a transfer is in progress */
    bool troubled;     /* a failure was logged */
    int pause_ms;      /* before it is sent again; 0: the last one was taken */
    int64_t again_ns;  /* when */
    struct rand rand;
};

/* Counts the bytes of the answer, and stops the transfer if there are too many. */
static size_t
count_answer(char *bytes, size_t size, size_t n, void *arg)
{
    struct collector *c = arg;
    (void)bytes;
    c->answered += size * n;
    return c->answered <= ANSWER_MAX ? size * n : 0;
}

static size_t
append_answer(char *bytes, size_t size, size_t n, void *arg)
{
    struct collector *c = arg;
    size_t heard = count_answer(bytes, size, n, arg);
    memcpy(c->answer + c->answer_len, bytes, heard);
    c->answer_len += heard;
    return heard;
}

struct collector *
collector_open(void)
{
    struct collector *c = calloc(1, sizeof *c);
    if (!c)
        return NULL;
    libcurl.global_init(CURL_GLOBAL_DEFAULT);
    c->many = libcurl.multi_init();
    c->one = libcurl.easy_init();
    if (!c->many || !c->one) {
        collector_close(c);
        return NULL;
    }
    libcurl.easy_setopt(c->one, CURLOPT_NOSIGNAL, 1L);
    libcurl.easy_setopt(c->one, CURLOPT_PROTOCOLS_STR, "http,https");
    libcurl.easy_setopt(c->one, CURLOPT_PROXY, "");
    libcurl.easy_setopt(c->one, CURLOPT_QUICK_EXIT, 1L); /* does not wait for a name lookup */
    libcurl.easy_setopt(c->one, CURLOPT_POST, 1L);
    libcurl.easy_setopt(c->one, CURLOPT_WRITEFUNCTION, append_answer);
    libcurl.easy_setopt(c->one, CURLOPT_WRITEDATA, c);
    libcurl.easy_setopt(c->one, CURLOPT_HEADERFUNCTION, count_answer);
    libcurl.easy_setopt(c->one, CURLOPT_HEADERDATA, c);
    libcurl.easy_setopt(c->one, CURLOPT_ERRORBUFFER, c->error);
    return c;
}

static void
stop_transfer(struct collector *c)
{
    if (c->runs)
        libcurl.multi_remove_handle(c->many, c->one);
    c->runs = false;
}

void
collector_close(struct collector *c)
{
    stop_transfer(c);
    libcurl.easy_cleanup(c->one);
    libcurl.multi_cleanup(c->many);
    libcurl.slist_free_all(c->headers);
    libcurl.global_cleanup();
    free(c);
}

/* ---- the destination ------------------------------------------------------------------------- */

static void
add_header(struct collector *c, const char *text)
{
    struct curl_slist *longer = libcurl.slist_append(c->headers, text);
    c->headers = longer ? longer : c->headers;
}

/* Without the blanks around it, which W3C Baggage allows. */
static const char *
trimmed(const char *text, size_t *n)
{
    while (*n > 0 && strchr(BLANKS, text[*n - 1]))
        --*n;
    while (*n > 0 && strchr(BLANKS, *text)) {
        text++;
        --*n;
    }
    return text;
}

/* Adds the header for a name=value of n bytes. It ignores a pair without a name or value, or with a
 * line end. */
static void
add_pair(struct collector *c, const char *pair, size_t n)
{
    char line[URL_MAX];
    const char *is = memchr(pair, '=', n);
    int len;
    if (!is)
        return;
    size_t name_len = (size_t)(is - pair), left = n - name_len - 1;
    const char *name = trimmed(pair, &name_len), *text = trimmed(is + 1, &left);
    if (name_len == 0 || strspn(name, TOKEN) < name_len ||
        left == 0) /* curl would take what follows */
        return;
    char *value = libcurl.easy_unescape(c->one, text, (int)left, &len);
    if (value) {
        snprintf(line, sizeof line, "%.*s: %s", (int)name_len, name, value);
        if (!strpbrk(line, "\r\n"))
            add_header(c, line);
    }
    libcurl.free(value);
}

void
collector_set_endpoint(
    struct collector *c, const char *endpoint, const char *headers, int64_t timeout_ms)
{
    char url[URL_MAX];
    size_t n = strlen(endpoint);
    while (n > 0 && endpoint[n - 1] == '/')
        n--;
    snprintf(url, sizeof url, "%.*s" PATH, (int)n, endpoint);
    if (strcmp(url, c->url) == 0 && strcmp(headers, c->told_headers) == 0 &&
        timeout_ms == c->timeout_ms)
        return;
    snprintf(c->url, sizeof c->url, "%s", url);
    snprintf(c->told_headers, sizeof c->told_headers, "%s", headers);
    c->timeout_ms = timeout_ms;
    stop_transfer(c); /* it is sent again, to the new one */
    libcurl.slist_free_all(c->headers);
    c->headers = NULL;
    add_header(c, "Content-Type: application/json");
    add_header(c, "Expect:");
    for (const char *at = headers; *at; at += *at == ',') {
        size_t pair = strcspn(at, ",");
        add_pair(c, at, pair);
        at += pair;
    }
    libcurl.easy_setopt(c->one, CURLOPT_URL, c->url);
    libcurl.easy_setopt(c->one, CURLOPT_HTTPHEADER, c->headers);
    libcurl.easy_setopt(c->one, CURLOPT_TIMEOUT_MS, (long)timeout_ms);
    c->pause_ms = 0;
    c->again_ns = 0;
}

/* ---- a message ------------------------------------------------------------------------------- */

bool
collector_is_free(const struct collector *c)
{
    return !c->message;
}

static void
start_transfer(struct collector *c)
{
    libcurl.easy_setopt(c->one, CURLOPT_POSTFIELDSIZE, (long)c->len);
    libcurl.easy_setopt(c->one, CURLOPT_POSTFIELDS, c->message);
    c->error[0] = '\0';
    c->answered = c->answer_len = 0;
    c->runs = libcurl.multi_add_handle(c->many, c->one) == CURLM_OK;
}

void
collector_send(struct collector *c, const char *message, size_t n)
{
    c->message = message;
    c->len = n;
    start_transfer(c);
}

static void
log_outcome(struct collector *c, CURLcode code, long status)
{
    if (code == CURLE_OK && status / 100 == 2) {
        if (c->troubled)
            log_notice("sending traces to %s works again", c->url);
        c->troubled = false;
        return;
    }
    if (!c->troubled && code != CURLE_OK)
        log_warning("cannot send traces to %s: %s", c->url,
            c->error[0] ? c->error : libcurl.easy_strerror(code));
    else if (!c->troubled)
        log_warning("%s rejected traces with HTTP status %ld", c->url, status);
    c->troubled = true;
}

/* Was the answer only too long? Then its status counts all the same. */
static CURLcode
ignore_long_answer(const struct collector *c, CURLcode code, long status)
{
    return code == CURLE_WRITE_ERROR && status >= 200 && c->answered > ANSWER_MAX ? CURLE_OK : code;
}

/* ---- retries --------------------------------------------------------------------------------- */

/* The date in a header of the answer, in seconds since 1970; `otherwise` if there is none. */
static time_t
date_of(const struct collector *c, const char *header, time_t otherwise)
{
    struct curl_header *h;
    time_t date = libcurl.easy_header(c->one, header, 0, CURLH_HEADER, -1, &h) == CURLHE_OK
        ? libcurl.getdate(h->value, NULL)
        : -1;
    return date < 0 ? otherwise : date;
}

/* Retry-After has seconds, or a date by the collector's own clock (RFC 9110 10.2.3). 0: it asks for
 * no pause. */
static int64_t
retry_after_ms(const struct collector *c)
{
    struct curl_header *h;
    char *end;
    if (libcurl.easy_header(c->one, "Retry-After", 0, CURLH_HEADER, -1, &h) != CURLHE_OK)
        return 0;
    errno = 0;
    long long seconds = strtoll(h->value, &end, 10);
    if (end == h->value || end[strspn(end, BLANKS)] != '\0') {
        time_t now = date_of(c, "Date", time(NULL));
        seconds = date_of(c, "Retry-After", now) - now;
    }
    return 1000 * (seconds < 0 ? 0 : seconds > ASKED_MAX_S ? ASKED_MAX_S : seconds);
}

/* The pause is random, so that servers that lost their collector together do not all retry at
 * once. */
static void
pause_sending(struct collector *c, int64_t least_ms)
{
    int pause = c->pause_ms * 2;
    c->pause_ms = pause < PAUSE_MIN_MS ? PAUSE_MIN_MS : pause > PAUSE_MAX_MS ? PAUSE_MAX_MS : pause;
    int64_t ms = least_ms > 0
        ? least_ms + (int64_t)rand_below(&c->rand, PAUSE_MIN_MS)
        : c->pause_ms / 2 + (int64_t)rand_below(&c->rand, (uint64_t)c->pause_ms / 2 + 1);
    c->again_ns = clock_ns() + ms * MS;
}

/* ---- rejected spans -------------------------------------------------------------------------- */

/* OTLP's partialSuccess; 64-bit numbers are text in its JSON. */
static uint64_t
count_rejected(struct collector *c)
{
    json_t *all = json_loadb(c->answer, c->answer_len, 0, NULL);
    json_t *partial = json_object_get(all, "partialSuccess");
    const json_t *spans = json_object_get(partial, "rejectedSpans");
    const char *digits = json_string_value(spans);
    const char *why = json_string_value(json_object_get(partial, "errorMessage"));
    long long n = digits ? strtoll(digits, NULL, 10) : json_integer_value(spans);
    c->rejected += n > 0 ? (uint64_t)n : 0;
    if ((n > 0 || (why && why[0])) && (!c->told_ns || clock_ns() - c->told_ns > TOLD_NS)) {
        log_warning("%s accepted traces, but rejected %lu of their spans: %.200s", c->url,
            (unsigned long)c->rejected, why && why[0] ? why : "no reason given");
        c->told_ns = clock_ns();
        c->rejected = 0;
    }
    json_decref(all);
    return n > 0 ? (uint64_t)n : 0;
}

/* Handles the end of a transfer. True: the message is finished, and is not sent again. */
static bool
finish_transfer(struct collector *c, CURLcode code, struct collector_end *how)
{
    long status = 0;
    libcurl.easy_getinfo(c->one, CURLINFO_RESPONSE_CODE, &status);
    code = ignore_long_answer(c, code, status);
    int64_t least_ms = retry_after_ms(c);
    stop_transfer(c);
    log_outcome(c, code, status);
    how->taken = code == CURLE_OK && status / 100 == 2;
    if (code != CURLE_OK || status == 429 || (status >= 502 && status <= 504)) {
        pause_sending(c, code == CURLE_OK ? least_ms : 0);
        return false;
    }
    how->rejected = how->taken ? count_rejected(c) : 0;
    c->pause_ms = 0;
    c->message = NULL;
    return true;
}

bool
collector_wait(struct collector *c, int fd, int timeout_ms, struct collector_end *how)
{
    struct curl_waitfd other = {.fd = fd, .events = CURL_WAIT_POLLIN};
    int running, left;
    if (c->message && !c->runs && clock_ns() >= c->again_ns)
        start_transfer(c);
    libcurl.multi_perform(c->many, &running);
    libcurl.multi_poll(c->many, &other, 1, timeout_ms, NULL);
    libcurl.multi_perform(c->many, &running);
    for (CURLMsg *m; (m = libcurl.multi_info_read(c->many, &left));)
        if (m->msg == CURLMSG_DONE)
            return finish_transfer(c, m->data.result, how);
    return false;
}
