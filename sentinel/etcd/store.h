/* store.h - runs etcd transactions: compares revisions, then writes and reads, atomically.
 *
 * Sentinels use only transactions, over etcd's JSON gateway (POST /v3/kv/txn), because etcd's
 * leases, watches and locks fail when one member hangs. After a request fails, the next one goes to
 * the next member.
 *
 * Process: sentinel. Fails: STORE_UNKNOWN: there was no reply, and the transaction may have
 * happened, or may still happen. Read before you repeat a transaction that has no comparison.
 */
#ifndef KVSTASH_SENTINEL_ETCD_STORE_H
#define KVSTASH_SENTINEL_ETCD_STORE_H

#include <stdint.h>

#include "sentinel/etcd/http.h"

struct store;
struct store_txn;

enum store_result {
    STORE_DONE,
    STORE_REFUSED, /* a comparison failed; the reads are still returned */
    STORE_UNKNOWN,
};

struct store_item {
    char *key;        /* without the prefix */
    json_t *value;    /* NULL: not valid JSON */
    int64_t revision; /* of the last change */
};

struct store_answer {
    enum store_result result;
    const char *why;  /* of STORE_UNKNOWN */
    int64_t revision; /* of the whole store, after the transaction */
    uint64_t cluster; /* etcd's cluster ID */
    struct store_item *items;
    unsigned count;
};

/* Does the item replace a version of its key that had the revision `known`? Answers may overtake
 * each other. But one that is no older than that version is right, also if a restore of etcd has
 * brought an earlier version back. */
static inline bool
store_is_news(const struct store_answer *a, const struct store_item *item, int64_t known)
{
    return item->revision != known && a->revision >= known;
}

/* The answer is valid until the function returns. */
typedef void store_done(void *arg, const struct store_answer *answer);

/* urls: separated by commas. prefix: of all keys. keys: must outlive the store. */
struct store *store_open(
    struct http *http, const char *urls, const char *prefix, const struct http_keys *keys);
void store_close(struct store *s);
/* From now on it logs in whenever etcd asks for that, and repeats the refused call. Both texts are
 * UTF-8, and are copied. */
void store_set_login(struct store *s, const char *user, const char *password);
/* Replaces the members' URLs. */
void store_set_urls(struct store *s, const char *urls);

/* Its members' URLs, ended by NULL. */
char *const *store_urls(const struct store *s);

struct store_txn *store_begin(struct store *s);
/* Adds the condition that the key still has this revision; 0: that it does not exist. */
void store_if(struct store_txn *t, const char *key, int64_t revision);
/* Takes ownership of the value. */
void store_put(struct store_txn *t, const char *key, json_t *value);
void store_drop(struct store_txn *t, const char *key);
/* Deletes all keys with this prefix. The transaction must not put one of them. */
void store_drop_all(struct store_txn *t, const char *begin);
/* Reads the keys with this prefix that changed at or after revision `from`. */
void store_read(struct store_txn *t, const char *begin, int64_t from);
/* Sends the transaction, and takes ownership of it. `done` may be NULL. */
void store_send(struct store_txn *t, long timeout_ms, store_done *done, void *arg);

/* Sends another request, such as /v3/cluster/member/list. Takes ownership of the JSON body; if that
 * is NULL, sends a GET. */
void store_call(
    struct store *s, const char *path, json_t *body, long timeout_ms, http_done *done, void *arg);
/* The same at one member, which does not become the one that gets the other calls. */
void store_call_member(struct store *s, const char *url, const char *path, json_t *body,
    long timeout_ms, http_done *done, void *arg);
/* A read at one member. It succeeds only if that member reaches a majority. */
void store_ping(struct store *s, const char *url, long timeout_ms, http_done *done, void *arg);

/* Reads a number from a reply; etcd writes 64-bit numbers as strings. */
int64_t store_number(const json_t *object, const char *name);

#endif
