/* tracking_prefix.c - prefixes, their clients, and the keys of one round (see tracking_prefix.h).
 */
#include "runtime/clients/tracking_prefix.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/clients/tracking.h"
#include "lib/resp/resp_write.h"
#include "runtime/acl/acl_permit.h"
#include "runtime/call/session.h"

#define CHANGED_KEPT 65536u

struct tracking_prefix {
    struct tracking_prefix *next;
    const struct session **client; /* in the order in which they came */
    size_t n, room;
    struct resp_arg text; /* its bytes follow */
    char bytes[];
};

/* A key that was changed; its bytes follow, padded to 8. */
struct changed {
    uint64_t client;
    size_t len;
    unsigned db;
};

static size_t
pad8(size_t n)
{
    return (n + 7) / 8 * 8;
}

static int
compare_bytes(const char *a, size_t alen, const char *b, size_t blen)
{
    int order = memcmp(a, b, alen < blen ? alen : blen);
    return order ? order : alen < blen ? -1 : alen > blen;
}

/* ---- prefixes and their clients ---- */

static bool
has_client(const struct tracking_prefix *p, const struct session *s)
{
    for (size_t i = 0; i < p->n; i++)
        if (p->client[i] == s)
            return true;
    return false;
}

/* Returns the prefix's place in the sorted list; if it exists, *at is that prefix. */
static struct tracking_prefix **
place_of(struct tracking_prefixes *p, const char *text, size_t len)
{
    const struct tracking_prefix *last = p->last;
    bool behind = last && compare_bytes(last->bytes, last->text.len, text, len) < 0;
    struct tracking_prefix **at = behind ? &p->last->next : &p->first;
    while (*at && compare_bytes((*at)->bytes, (*at)->text.len, text, len) < 0)
        at = &(*at)->next;
    return at;
}

static struct tracking_prefix *
find_or_make(struct tracking_prefixes *p, const char *text, size_t len)
{
    struct tracking_prefix **at = place_of(p, text, len);
    if (*at && (*at)->text.len == len && memcmp((*at)->bytes, text, len) == 0)
        return *at;
    struct tracking_prefix *new = calloc(1, sizeof *new + len);
    if (!new)
        return NULL;
    memcpy(new->bytes, text, len);
    new->text = (struct resp_arg){.data = new->bytes, .len = len};
    new->next = *at;
    *at = new;
    p->count++;
    return new;
}

bool
tracking_prefix_add(struct tracking_prefixes *p, struct session *s, const char *text, size_t len)
{
    struct tracking_prefix *it = find_or_make(p, text, len);
    if (it)
        p->last = it;
    if (!it || has_client(it, s))
        return it;
    if (it->n == it->room) {
        size_t room = it->room ? 2 * it->room : 4;
        const struct session **more = realloc(it->client, room * sizeof(const struct session *));
        if (!more)
            return false;
        it->client = more;
        it->room = room;
    }
    it->client[it->n++] = s;
    s->prefixes++;
    return true;
}

void
tracking_prefix_remove_all(struct tracking_prefixes *p, struct session *s)
{
    s->prefixes = 0;
    p->last = NULL;
    for (struct tracking_prefix **at = &p->first, *it; (it = *at);) {
        size_t left = 0;
        for (size_t i = 0; i < it->n; i++)
            if (it->client[i] != s)
                it->client[left++] = it->client[i];
        it->n = left;
        if (left > 0) {
            at = &it->next;
            continue;
        }
        *at = it->next;
        free(it->client);
        free(it);
        p->count--;
    }
}

const struct resp_arg *
tracking_prefix_overlap(
    const struct tracking_prefixes *p, const struct session *s, const struct resp_arg *text)
{
    for (const struct tracking_prefix *it = p->first; it; it = it->next) {
        size_t both = it->text.len < text->len ? it->text.len : text->len;
        if (memcmp(it->bytes, text->data, both) == 0 && has_client(it, s))
            return &it->text;
    }
    return NULL;
}

void
tracking_prefix_each(const struct tracking_prefixes *p, const struct session *s,
    void (*fn)(void *arg, const struct resp_arg *text), void *arg)
{
    for (const struct tracking_prefix *it = p->first; it; it = it->next)
        if (has_client(it, s))
            fn(arg, &it->text);
}

/* ---- what has changed ------------------------------------------------------------------------ */

void
tracking_prefix_changed(
    struct tracking_prefixes *p, unsigned db, const char *key, size_t klen, uint64_t client)
{
    const struct changed c = {.client = client, .len = klen, .db = db};
    if (!p->first || !buf_reserve(&p->changed, sizeof c + pad8(klen)))
        return;
    buf_append(&p->changed, &c, sizeof c);
    buf_append(&p->changed, key, klen);
    p->changed.len += pad8(klen) - klen;
}

static int
by_key(const void *a, const void *b)
{
    const struct changed *x = *(const struct changed *const *)a;
    const struct changed *y = *(const struct changed *const *)b;
    int order = compare_bytes((const char *)(x + 1), x->len, (const char *)(y + 1), y->len);
    return order ? order : x < y ? -1 : x > y; /* of one key the last change comes last */
}

static bool
same_name(const struct changed *a, const struct changed *b)
{
    return a->len == b->len && memcmp(a + 1, b + 1, a->len) == 0;
}

/* The changes in the order of their keys; of a run in one database only the last. *n: how many.
 * NULL: no private memory. */
static const struct changed **
sorted_changes(const struct buf *b, size_t *n)
{
    size_t all = 0, left = 0;
    for (size_t at = 0; at < b->len; all++)
        at += sizeof(struct changed) + pad8(((const struct changed *)(void *)(b->data + at))->len);
    const struct changed **key = malloc((all + 1) * sizeof(const struct changed *));
    if (!key)
        return NULL;
    for (size_t at = 0, i = 0; i < all; i++) {
        key[i] = (const struct changed *)(void *)(b->data + at);
        at += sizeof(struct changed) + pad8(key[i]->len);
    }
    qsort(key, all, sizeof(const struct changed *), by_key);
    for (size_t i = 0; i < all; i++) {
        bool same = i + 1 < all && key[i]->db == key[i + 1]->db && same_name(key[i], key[i + 1]);
        if (!same)
            key[left++] = key[i];
    }
    *n = left;
    return key;
}

static bool
is_visible(const struct changed *c, const struct tracking_prefix *p, const struct session *s)
{
    const struct acl_keys key = {
        .name = (const char *)(c + 1), .len = c->len, .rights = ACL_KEY_READ};
    return c->len >= p->text.len && memcmp(key.name, p->bytes, p->text.len) == 0 &&
        (!s || acl_permit_tracked(s, c->db, &key));
}

/* Writes an array of the matching keys that the session may get; for NULL, of all matching keys.
 * False: there is none. */
static bool
write_keys(struct buf *b, const struct tracking_prefix *p, const struct changed **key, size_t n,
    const struct session *s)
{
    struct resp_out out = {.buf = b, .version = 3};
    size_t fit = 0;
    buf_clear(b, SIZE_MAX);
    struct resp_deferred place = resp_out_deferred_begin(&out);
    for (size_t i = 0; i < n;) {
        const struct changed *last = NULL;
        for (const struct changed *first = key[i]; i < n && same_name(first, key[i]); i++)
            if (is_visible(key[i], p, s))
                last = key[i];
        if (!last || (s && (s->flags & SESSION_NOLOOP) && last->client == s->id))
            continue;
        resp_out_bulk(&out, last + 1, last->len);
        fit++;
    }
    resp_out_deferred_array(&out, place, fit);
    return fit > 0;
}

static void
invalidate_prefix(
    struct engine *e, const struct tracking_prefix *p, const struct changed **key, size_t n)
{
    struct buf all, own;
    buf_init(&all);
    buf_init(&own);
    bool any = write_keys(&all, p, key, n, NULL);
    for (size_t i = 0; i < p->n && any; i++) {
        struct session *s = (struct session *)(uintptr_t)p->client[i];
        struct buf *b = (s->flags & SESSION_NOLOOP) || acl_permit_is_limited(s) ? &own : &all;
        if (b == &own && !write_keys(b, p, key, n, s))
            continue;
        if (buf_failed(b))
            tracking_push(e, s, "", 0);
        else
            tracking_push(e, s, buf_head(b), buf_pending(b));
    }
    buf_destroy(&all);
    buf_destroy(&own);
}

void
tracking_prefix_send(struct engine *e)
{
    struct tracking_prefixes *p = e->tracking ? &e->tracking->prefixes : NULL;
    size_t n = 0;
    if (!p || (p->changed.len == 0 && !buf_failed(&p->changed)))
        return;
    const struct changed **key = buf_failed(&p->changed) ? NULL : sorted_changes(&p->changed, &n);
    if (!key)
        tracking_forget_all(e); /* nobody knows which keys these were */
    for (const struct tracking_prefix *it = p->first; key && it; it = it->next)
        invalidate_prefix(e, it, key, n);
    free(key);
    buf_clear(&p->changed, CHANGED_KEPT);
}

void
tracking_prefix_close(struct tracking_prefixes *p)
{
    for (struct tracking_prefix *it = p->first, *next; it; it = next) {
        next = it->next;
        free(it->client);
        free(it);
    }
    buf_destroy(&p->changed);
}
