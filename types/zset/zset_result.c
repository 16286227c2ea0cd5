/* zset_result.c - members in private memory (contract in zset_result.h).
 *
 * The names lie one after the other, the members in an array. Who looks members up by name gets an index by
 * open addressing, at most half full.
 *
 * Process: workers. Locks: those of the keys. Fails: see zset_result.h.
 */
#include "types/zset/zset_result.h"

#include <stdlib.h>

#include "lib/base/large.h"
#include "lib/base/real.h"
#include "lib/base/sort_steps.h"
#include "runtime/long/stored.h"
#include "runtime/value/type_build.h"
#include "types/zset/type_zset.h"

#define MEMBER_BYTES 48u     /* about what a large sorted set takes for a member besides its name */
#define PROGRESS_EVERY 1024u /* members, or comparisons */
#define PLACES_MIN 64u
#define NAME_ESTIMATE 16u /* bytes */

void
zset_result_init(struct zset_result *r, struct cmd *c)
{
    *r = (struct zset_result){.c = c};
}

void
zset_result_free(struct zset_result *r)
{
    buf_destroy(&r->names);
    buf_destroy(&r->members);
    large_free(r->index);
}

static bool
has_failed(const struct zset_result *r)
{
    return buf_failed(&r->names) || buf_failed(&r->members);
}

/* ---- adding and finding -------------------------------------------------------------------------------- */

static struct zset_member *
append(struct zset_result *r, const char *bytes, size_t len, uint64_t position, double score)
{
    const struct zset_member m = {score, position, r->names.len, len};
    buf_append(&r->names, bytes, len);
    buf_append(&r->members, &m, sizeof m);
    if (has_failed(r))
        return NULL;
    r->longest = len > r->longest ? len : r->longest;
    return zset_result_at(r, r->count++);
}

void
zset_result_expect(struct zset_result *r, uint64_t members)
{
    buf_reserve(&r->members, members * sizeof(struct zset_member));
    buf_reserve(&r->names, members * NAME_ESTIMATE);
}

/* Where they are, or behind the names so far. */
const char *
zset_result_whole(struct zset_result *r, const struct string_view *name)
{
    size_t n = 0;
    const char *bytes = name->len ? type_string_piece(name, 0, &n) : "";
    if (n >= name->len)
        return bytes;
    if (!buf_reserve(&r->names, 2 * name->len)) /* append must not move it */
        return NULL;
    char *to = r->names.data + r->names.len + name->len;
    type_string_copy(name, 0, to, name->len);
    return to;
}

void
zset_result_add(struct zset_result *r, const struct string_view *name, double score)
{
    const char *bytes = zset_result_whole(r, name);
    if (bytes)
        append(r, bytes, name->len,
            shm_table_field_position(r->c->engine->region, bytes, name->len), score);
}

/* The place of the index in which a member of this name is, or would be. */
static size_t
place_of(const struct zset_result *r, uint64_t position, const char *bytes, size_t len)
{
    size_t at = position & (r->places - 1);
    for (; r->index[at]; at = (at + 1) & (r->places - 1)) {
        const struct zset_member *m = zset_result_at(r, r->index[at] - 1);
        if (m->position == position && m->len == len &&
            memcmp(zset_result_name(r, m), bytes, len) == 0)
            break;
    }
    return at;
}

/* Makes room for one more in the index. */
static bool
index_reserve(struct zset_result *r)
{
    size_t places = r->places ? r->places : PLACES_MIN;
    while (places < 2 * (r->count + 1))
        places *= 2;
    if (places == r->places)
        return true;
    uint32_t *index = calloc(places, sizeof *index);
    if (!index || r->count >= UINT32_MAX - 1) {
        free(index);
        r->members.failed = true;
        return false;
    }
    large_free(r->index);
    r->index = index;
    r->places = places;
    for (size_t i = 0; i < r->count; i++) {
        size_t at = zset_result_at(r, i)->position & (places - 1);
        while (index[at])
            at = (at + 1) & (places - 1);
        index[at] = (uint32_t)i + 1;
        if (i % PROGRESS_EVERY == 0)
            cmd_progress(r->c);
    }
    return true;
}

struct zset_member *
zset_result_get(struct zset_result *r, const struct string_view *name, double score, bool *created)
{
    const char *bytes = zset_result_whole(r, name);
    if (!bytes || !index_reserve(r))
        return NULL;
    uint64_t position = shm_table_field_position(r->c->engine->region, bytes, name->len);
    size_t at = place_of(r, position, bytes, name->len);
    *created = r->index[at] == 0;
    if (!*created)
        return zset_result_at(r, r->index[at] - 1);
    struct zset_member *m = append(r, bytes, name->len, position, score);
    if (m)
        r->index[at] = (uint32_t)r->count;
    return m;
}

bool
zset_result_has(const struct zset_result *r, const char *bytes, size_t len)
{
    uint64_t position = shm_table_field_position(r->c->engine->region, bytes, len);
    return r->index && r->index[place_of(r, position, bytes, len)] != 0;
}

/* ---- order --------------------------------------------------------------------------------------------- */

struct sorting {
    const struct zset_result *result;
    uint64_t compared;
};

static int
compare(const void *a, const void *b, void *arg)
{
    const struct zset_member *x = a, *y = b;
    struct sorting *s = arg;
    size_t n = x->len < y->len ? x->len : y->len;
    if (++s->compared % PROGRESS_EVERY == 0)
        cmd_progress(s->result->c);
    if (x->score != y->score)
        return x->score < y->score ? -1 : 1;
    int order = memcmp(zset_result_name(s->result, x), zset_result_name(s->result, y), n);
    return order ? order : x->len < y->len ? -1 : x->len > y->len;
}

/* What comes from one sorted set is in order already. */
static bool
is_sorted(struct sorting *s)
{
    size_t i = 1;
    while (i < s->result->count &&
        compare(zset_result_at(s->result, i - 1), zset_result_at(s->result, i), s) < 0)
        i++;
    return i >= s->result->count;
}

void
zset_result_sort(struct zset_result *r)
{
    struct sorting s = {.result = r};
    large_free(r->index);
    r->index = NULL;
    r->places = 0;
    if (!has_failed(r) && !is_sorted(&s))
        sort_steps(zset_result_at(r, 0), r->count, sizeof(struct zset_member), compare, &s,
            cmd_progress_callback, r->c);
}

void
zset_result_settle_zeros(struct zset_result *r, bool counted)
{
    int64_t entries = config_number(r->c->engine, PARAM_ZSET_MAX_LISTPACK_ENTRIES),
            value = config_number(r->c->engine, PARAM_ZSET_MAX_LISTPACK_VALUE);
    if (has_failed(r) || (counted && (int64_t)r->count > entries))
        return;
    for (size_t i = 0; i < r->count; i++) {
        struct zset_member *m = zset_result_at(r, i);
        if ((int64_t)i >= entries || (int64_t)m->len > value)
            return;
        m->score += 0.0; /* -0 + 0 is 0 */
    }
}

/* ---- what becomes of it -------------------------------------------------------------------------------- */

/* The reply cannot be built: exec refuses the command. */
static bool
refuse(struct cmd *c, const struct zset_result *r)
{
    if (has_failed(r))
        c->out->buf->failed = true;
    return has_failed(r);
}

void
zset_result_reply(struct cmd *c, struct zset_result *r, bool with_scores)
{
    bool pairs = with_scores && c->out->version > 2;
    if (refuse(c, r))
        return;
    resp_out_array(c->out, with_scores && !pairs ? 2 * r->count : r->count);
    for (size_t i = 0; i < r->count; i++) {
        const struct zset_member *m = zset_result_at(r, i);
        if (i % PROGRESS_EVERY == 0)
            cmd_progress(c);
        if (pairs)
            resp_out_array(c->out, 2);
        resp_out_bulk(c->out, zset_result_name(r, m), m->len);
        if (with_scores)
            resp_out_double(c->out, m->score);
    }
}

static bool
put_members(struct cmd *c, struct type_take *t, struct zset_result *r)
{
    struct type_zset_spot s;
    if (!type_zset_build_sorts(t) || r->logs_members)
        zset_result_sort(r);
    for (size_t i = 0; i < r->count; i++) {
        const struct zset_member *m = zset_result_at(r, i);
        type_zset_absent(zset_result_name(r, m), m->len, m->position, &s);
        if (!type_zset_build_put(t, &s, m->score))
            return false;
        if (i % PROGRESS_EVERY == 0)
            cmd_progress(c);
    }
    return true;
}

static bool
fill(struct cmd *c, struct type_at *z, struct zset_result *r)
{
    struct type_take t = {.at = *z, .count = r->count};
    if ((int64_t)r->count > z->limits.entries || (int64_t)r->longest > z->limits.value)
        t.at.limits.entries = 0; /* it would become a tree on the way */
    const bool ok = type_build_end(&t, type_zset_build_begin(&t) && put_members(c, &t, r));
    *z = t.at;
    if (!ok)
        z->tx->needed_bytes = r->names.len + r->count * MEMBER_BYTES;
    return ok;
}

static void
log_members(struct cmd *c, const struct key_ref *ref, const struct zset_result *r)
{
    enum { BATCH = 128 }; /* members of one ZADD */
    struct shm_effect_arg words[2 + 2 * BATCH] = {{"ZADD", 4}, {ref->name, ref->name_len}};
    char scores[BATCH][REAL_CHARS];
    cmd_effectf(c, "DEL %b", ref->name, ref->name_len);
    for (size_t done = 0; done < r->count;) {
        int n = 2;
        for (unsigned i = 0; i < BATCH && done < r->count; i++) {
            const struct zset_member *m = zset_result_at(r, done++);
            words[n++] = (struct shm_effect_arg){scores[i], real_write(m->score, scores[i])};
            words[n++] = (struct shm_effect_arg){zset_result_name(r, m), m->len};
        }
        cmd_effect(c, n, words);
        cmd_progress(c);
    }
}

void
zset_result_store(struct cmd *c, unsigned k, struct zset_result *r, const char *event)
{
    struct stored s;
    if (refuse(c, r))
        return;
    stored_begin(&s, c, k, SHM_TYPE_ZSET);
    if (c->tx->want != SHM_WANT_NOTHING || !fill(c, &s.value, r) ||
        !stored_end(&s, r->count, KEYSPACE_ZSET, event, 1))
        return;
    if (r->logs_members && c->dirty > 0 && shm_tx_logging(c->tx))
        log_members(c, &s.ref, r);
    resp_out_int(c->out, (int64_t)r->count);
}
