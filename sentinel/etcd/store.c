/* store.c - see store.h.
 *
 * In the gateway's JSON, keys and values are base64, and 64-bit numbers are strings. The gateway
 * omits `succeeded` when it is false, so a missing field means that a comparison failed.
 */
#include "sentinel/etcd/store.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/base64.h"
#include "sentinel/names.h"
#include "sentinel/need.h"

#define URL_MAX 1024

struct store {
    struct http *http;
    char **urls;
    unsigned at; /* selects the URL that gets the requests */
    char *prefix;
    const struct http_keys *keys;
    json_t *login; /* the request with user and password; NULL: none */
};

struct store_txn {
    struct store *store;
    json_t *compare, *success, *failure;
    store_done *done;
    void *arg;
};

static void
take_urls(struct store *s, const char *urls)
{
    char *copy = need_copy(urls), *rest = copy, *url;
    names_clear(&s->urls);
    while ((url = strsep(&rest, ", "))) {
        size_t n = strlen(url);
        while (n > 0 && url[n - 1] == '/')
            url[--n] = '\0';
        if (n > 0)
            names_add(&s->urls, url);
    }
    free(copy);
    s->at = 0;
}

struct store *
store_open(struct http *http, const char *urls, const char *prefix, const struct http_keys *keys)
{
    struct store *s = need(sizeof *s);
    s->http = http;
    s->keys = keys;
    s->prefix = need_copy(prefix);
    take_urls(s, urls);
    return s;
}

void
store_close(struct store *s)
{
    if (!s)
        return;
    names_clear(&s->urls);
    json_decref(s->login);
    free(s->prefix);
    free(s);
}

void
store_set_login(struct store *s, const char *user, const char *password)
{
    json_decref(s->login);
    s->login = needed(json_pack("{s:s, s:s}", "name", user, "password", password));
}

void
store_set_urls(struct store *s, const char *urls)
{
    take_urls(s, urls);
}

char *const *
store_urls(const struct store *s)
{
    return s->urls;
}

/* ---- requests -------------------------------------------------------------------------------- */

static json_t *
encoded(const char *bytes, size_t n)
{
    struct buf b;
    buf_init(&b);
    base64_encode(&b, bytes, n);
    json_t *text = needed(json_stringn(b.data ? b.data : "", b.len));
    buf_destroy(&b);
    return text;
}

/* Encodes a key with the store's prefix. end: the first key after all that start with it. */
static json_t *
key_of(const struct store *s, const char *key, bool end)
{
    char full[URL_MAX];
    int n = snprintf(full, sizeof full, "%s%s", s->prefix, key);
    n = n < (int)sizeof full ? n : (int)sizeof full - 1;
    if (end)
        full[n - 1]++;
    return encoded(full, (size_t)n);
}

static json_t *
number(int64_t value)
{
    char digits[24];
    snprintf(digits, sizeof digits, "%" PRId64, value);
    return needed(json_string(digits));
}

struct store_txn *
store_begin(struct store *s)
{
    struct store_txn *t = need(sizeof *t);
    t->store = s;
    t->compare = needed(json_array());
    t->success = needed(json_array());
    t->failure = needed(json_array());
    return t;
}

void
store_if(struct store_txn *t, const char *key, int64_t revision)
{
    json_array_append_new(t->compare,
        needed(json_pack("{s:o, s:s, s:s, s:o}", "key", key_of(t->store, key, false), "target",
            "MOD", "result", "EQUAL", "mod_revision", number(revision))));
}

void
store_put(struct store_txn *t, const char *key, json_t *value)
{
    char *text = needed(json_dumps(value, JSON_COMPACT));
    json_array_append_new(t->success,
        needed(json_pack("{s:{s:o, s:o}}", "request_put", "key", key_of(t->store, key, false),
            "value", encoded(text, strlen(text)))));
    free(text);
    json_decref(value);
}

void
store_drop(struct store_txn *t, const char *key)
{
    json_array_append_new(t->success,
        needed(
            json_pack("{s:{s:o}}", "request_delete_range", "key", key_of(t->store, key, false))));
}

void
store_drop_all(struct store_txn *t, const char *begin)
{
    json_array_append_new(t->success,
        needed(json_pack("{s:{s:o, s:o}}", "request_delete_range", "key",
            key_of(t->store, begin, false), "range_end", key_of(t->store, begin, true))));
}

void
store_read(struct store_txn *t, const char *begin, int64_t from)
{
    json_t *range = needed(
        json_pack("{s:{s:o, s:o, s:o}}", "request_range", "key", key_of(t->store, begin, false),
            "range_end", key_of(t->store, begin, true), "min_mod_revision", number(from)));
    json_array_append(t->failure, range);
    json_array_append_new(t->success, range);
}

/* ---- replies --------------------------------------------------------------------------------- */

int64_t
store_number(const json_t *object, const char *name)
{
    const json_t *v = json_object_get(object, name);
    return json_is_string(v) ? strtoll(json_string_value(v), NULL, 10) : json_integer_value(v);
}

/* Decodes a base64 field into a NUL-terminated string of *n bytes. NULL: missing or invalid. */
static char *
decoded(const json_t *object, const char *name, size_t *n)
{
    const json_t *v = json_object_get(object, name);
    struct buf b;
    buf_init(&b);
    if (!json_is_string(v) || !base64_decode(json_string_value(v), json_string_length(v), &b)) {
        buf_destroy(&b);
        return NULL;
    }
    *n = b.len;
    buf_append(&b, "", 1);
    return needed(b.data);
}

static void
take_item(const struct store *s, const json_t *kv, struct store_answer *a)
{
    size_t n, skip = strlen(s->prefix);
    char *key = decoded(kv, "key", &n), *value = decoded(kv, "value", &n);
    if (key && strlen(key) >= skip) {
        a->items = need_more(a->items, (a->count + 1) * sizeof *a->items);
        memmove(key, key + skip, strlen(key + skip) + 1);
        a->items[a->count++] = (struct store_item){.key = key,
            .value = value ? json_loadb(value, n, 0, NULL) : NULL,
            .revision = store_number(kv, "mod_revision")};
        key = NULL;
    }
    free(key);
    free(value);
}

static void
take_items(const struct store *s, const json_t *answer, struct store_answer *a)
{
    size_t i, k;
    const json_t *response, *kv;
    json_array_foreach(json_object_get(answer, "responses"), i, response) json_array_foreach(
        json_object_get(json_object_get(response, "response_range"), "kvs"), k, kv)
        take_item(s, kv, a);
}

static void
answered(void *arg, long status, const json_t *answer, const char *why)
{
    struct store_txn *t = arg;
    struct store *s = t->store;
    const json_t *header = json_object_get(answer, "header");
    struct store_answer a = {.result = STORE_UNKNOWN, .why = why};
    if (status == 200 && header) {
        a.result = json_is_true(json_object_get(answer, "succeeded")) ? STORE_DONE : STORE_REFUSED;
        a.revision = store_number(header, "revision");
        a.cluster = strtoull(
            json_string_value(json_object_get(header, "cluster_id")) ?: "0", NULL, 10);
        take_items(s, answer, &a);
    }
    if (t->done)
        t->done(t->arg, &a);
    for (unsigned i = 0; i < a.count; i++) {
        free(a.items[i].key);
        json_decref(a.items[i].value);
    }
    free(a.items);
    free(t);
}

struct call {
    struct store *store;
    unsigned at; /* selects the member that got the request */
    char *url;   /* the member that the caller chose instead; or NULL */
    char *path;
    json_t *body;
    long timeout_ms;
    http_done *done;
    void *arg;
};

/* Returns advice for the administrator if the error is a known one, else etcd's message. */
static const char *
explain(const char *why)
{
    static const char *const advice[][2] = {
        {"CommonName of client",
            "etcd has authentication enabled, and its JSON gateway refuses a certificate with a "
            "common name: use one without, and set engine-user and engine-password"},
        {"user name is empty",
            "etcd has authentication enabled: set engine-user and engine-password, or on a server "
            "sentinel-engine-user and sentinel-engine-password"},
        {"authentication failed", "etcd refuses the login: check engine-user and engine-password"},
        {"etcdserver: permission denied",
            "etcd denies access: give the user a role with readwrite on the keys of engine-prefix"},
        {"database space exceeded",
            "etcd is out of space. The built-in one recovers by itself; for your own, run etcdctl "
            "compact, defrag and alarm disarm, and set --auto-compaction-retention"}};
    for (unsigned i = 0; i < sizeof advice / sizeof *advice; i++)
        if (strstr(why, advice[i][0]))
            return advice[i][1];
    return why;
}

/* A token ends when it expires, when etcd restarts, and when users or roles change. */
static bool
asks_for_login(const char *why)
{
    return strstr(why, "user name is empty") || strstr(why, "invalid auth token") ||
        strstr(why, "revision of auth store is old") || strstr(why, "revision in header is old");
}

static void
post_call(struct call *c, const char *path, json_t *body, http_done *done)
{
    const struct store *s = c->store;
    char url[URL_MAX];
    unsigned n = names_count(s->urls);
    snprintf(url, sizeof url, "%s%s", c->url ?: n ? s->urls[c->at % n] : "http://", path);
    http_post(s->http, url, json_incref(body), s->keys, c->timeout_ms, done, c);
}

static void
end_call(void *call, long status, const json_t *answer, const char *why)
{
    struct call *c = call;
    if (status != 200 && !c->url && c->store->at == c->at)
        c->store->at++; /* the next request tries another member */
    /* A restored etcd does not refuse a token that is newer than its log: it waits for that
     * entry. */
    if (status == 0 && !c->url && c->store->login)
        http_authorize(c->store->http, NULL);
    c->done(c->arg, status, answer, explain(why));
    json_decref(c->body);
    free(c->path);
    free(c->url);
    free(c);
}

static void
store_logged_in(void *call, long status, const json_t *answer, const char *why)
{
    struct call *c = call;
    if (status != 200) {
        end_call(c, status, answer, why);
        return;
    }
    http_authorize(c->store->http, json_string_value(json_object_get(answer, "token")));
    post_call(c, c->path, c->body, end_call);
}

static void
called(void *call, long status, const json_t *answer, const char *why)
{
    struct call *c = call;
    if (!c->store->login || !asks_for_login(why)) {
        end_call(c, status, answer, why);
        return;
    }
    http_authorize(c->store->http, NULL); /* etcd refuses a login with an invalid token too */
    post_call(c, "/v3/auth/authenticate", c->store->login, store_logged_in);
}

void
store_call_member(struct store *s, const char *url, const char *path, json_t *body, long timeout_ms,
    http_done *done, void *arg)
{
    struct call *c = need(sizeof *c);
    *c = (struct call){.store = s,
        .at = s->at,
        .url = url ? need_copy(url) : NULL,
        .path = need_copy(path),
        .body = body,
        .timeout_ms = timeout_ms,
        .done = done,
        .arg = arg};
    post_call(c, path, body, called);
}

void
store_call(
    struct store *s, const char *path, json_t *body, long timeout_ms, http_done *done, void *arg)
{
    store_call_member(s, NULL, path, body, timeout_ms, done, arg);
}

void
store_ping(struct store *s, const char *url, long timeout_ms, http_done *done, void *arg)
{
    json_t *body = needed(json_pack("{s:o}", "key", key_of(s, "ping", false)));
    store_call_member(s, url, "/v3/kv/range", body, timeout_ms, done, arg);
}

/* etcd answers a transaction without an operation from the member's own copy, even while that
 * member is cut off from the others (isTxnSerializable in its v3_server.go). It answers one that
 * reads only when a majority confirms the Raft leader. So such a transaction reads the key that it
 * compares. */
static void
read_something(struct store_txn *t)
{
    json_t *key = json_object_get(json_array_get(t->compare, 0), "key");
    if (json_array_size(t->success) == 0 && json_array_size(t->failure) == 0 && key)
        json_array_append_new(
            t->success, needed(json_pack("{s:{s:O}}", "request_range", "key", key)));
}

void
store_send(struct store_txn *t, long timeout_ms, store_done *done, void *arg)
{
    read_something(t);
    json_t *body = needed(json_pack(
        "{s:o, s:o, s:o}", "compare", t->compare, "success", t->success, "failure", t->failure));
    t->done = done;
    t->arg = arg;
    store_call(t->store, "/v3/kv/txn", body, timeout_ms, answered, t);
}
