/* cmd_sort.c - SORT and SORT_RO: the elements of a list, set or sorted set in another order.
 *
 * The elements are copied out with what they are to be sorted by. A SORT that only reads, and has nothing more to
 * look up, drops its locks then: however long it sorts, it stops nobody's shard. Options are read, and errors
 * answered, in Redis 7.0.15's order.
 *
 * Elements that compare equal by number are put in order of their bytes. Texts are compared as the
 * system's locale has it (LC_COLLATE), but for STORE, whose outcome must be the same everywhere, by bytes.
 *
 * Process: workers. Locks: exec took those of the keys, and those that sort_pattern.h asks for. Crash: changes are
 * the transaction's.
 */
#include "runtime/acl/acl_permit.h"
#include "lib/base/large.h"
#include "command/cmd_sort.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>

#include "lib/base/decimal.h"
#include "lib/base/keyslot.h"
#include "lib/base/sort_part.h"
#include "lib/base/sort_steps.h"
#include "command/sort_pattern.h"
#include "runtime/config/redis_version.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/exec_cluster.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/exec/keyspace.h"
#include "runtime/long/long_read.h"
#include "runtime/long/stored.h"
#include "runtime/value/type_build.h"
#include "types/list/type_list.h"
#include "runtime/memory/expire_fields.h"
#include "types/set/type_set.h"
#include "types/zset/type_zset.h"
#include "runtime/exec/replay.h"

#define PROGRESS_EVERY 4096u /* elements, comparisons */
#define REST_EVERY 256u      /* comparisons */
#define MANY_NAMES 4u        /* for each shard: then nobody asks which they lead to */

/* A string in struct sorting's texts, with a NUL behind it; at SIZE_MAX: there is none. */
struct text {
    size_t at, len;
};

struct element {
    struct text text;
    struct text by; /* ALPHA: what it is compared by */
    double weight;  /* else */
};

struct sorting {
    bool desc, alpha;
    bool as_it_is;         /* BY without a '*': no sorting */
    int store;             /* argument with the target; 0: none */
    int64_t offset, limit; /* limit below 0: all */
    int by;                /* argument with the pattern; 0: elements are compared themselves */
    struct sort_pattern by_pattern, *gets;
    size_t ngets;
    /* the elements */
    struct buf texts, elements, name;
    size_t count;
    void **order;          /* struct element */
    size_t from, answered; /* of order */
    uint64_t compared;     /* how often */
    struct cmd *c;
};

/* ---- options --------------------------------------------------------------------------------------------- */

/* In a cluster, a pattern must lead to the slot of the sorted key, and that slot must be whole. */
static bool
stays_in_slot(struct cmd *c, const char *option, const struct resp_arg *pattern)
{
    const uint64_t position = c->keys[0].position;
    const enum sort_pattern_kind kind = sort_pattern_of(pattern).kind;
    if (!redis_is(c->engine, REDIS_7_4) && !replay_is(c))
        cmd_error(c, "ERR %s option of SORT denied in Cluster mode.", option);
    else if (kind != SORT_PATTERN_ELEMENT &&
        keyslot_of_pattern(pattern->data, pattern->len) != shm_table_keyslot(position))
        cmd_error(c,
            "ERR %s option of SORT denied in Cluster mode when keys formed by the pattern may be "
            "in "
            "different slots.",
            option);
    else if (kind == SORT_PATTERN_KEY && !replay_is(c) &&
        exec_cluster_is_split(c->engine, position))
        cmd_error(c, "TRYAGAIN Multiple keys request during rehashing of slot");
    else
        return true;
    return false;
}

/* BY and GET lead to keys that the command does not name. */
static bool
may_lead_away(struct cmd *c, const char *option, const struct resp_arg *pattern)
{
    static const struct acl_keys all = {.name = "", .is_prefix = true, .rights = ACL_KEY_READ};
    if (replay_has_cluster_limits(c) && !stays_in_slot(c, option, pattern))
        return false;
    if (acl_permit_keys(c, &all))
        return true;
    cmd_error(c, "ERR %s option of SORT denied due to insufficient ACL permissions.", option);
    return false;
}

/* The option at argument i; returns how many arguments follow it, -1 after an error reply. */
static int
read_option(struct cmd *c, struct sorting *s, int i, bool read_only)
{
    int left = c->argc - i - 1;
    if (cmd_arg_is(c, i, "asc") || cmd_arg_is(c, i, "desc")) {
        s->desc = cmd_arg_is(c, i, "desc");
        return 0;
    }
    if (cmd_arg_is(c, i, "alpha")) {
        s->alpha = true;
        return 0;
    }
    if (cmd_arg_is(c, i, "limit") && left >= 2)
        return cmd_arg_int(c, i + 1, &s->offset) && cmd_arg_int(c, i + 2, &s->limit) ? 2 : -1;
    if (cmd_arg_is(c, i, "store") && left >= 1 && !read_only) {
        s->store = i + 1;
        return 1;
    }
    if (cmd_arg_is(c, i, "by") && left >= 1) {
        s->by = i + 1;
        s->by_pattern = sort_pattern_of(&c->argv[i + 1]);
        if (s->by_pattern.kind != SORT_PATTERN_KEY)
            s->as_it_is = true; /* for good, as in Redis */
        return s->by_pattern.kind != SORT_PATTERN_KEY || may_lead_away(c, "BY", &c->argv[i + 1])
            ? 1
            : -1;
    }
    if (cmd_arg_is(c, i, "get") && left >= 1) {
        if (!may_lead_away(c, "GET", &c->argv[i + 1]))
            return -1;
        s->gets[s->ngets++] = sort_pattern_of(&c->argv[i + 1]);
        return 1;
    }
    cmd_error_syntax(c);
    return -1;
}

static bool
read_options(struct cmd *c, struct sorting *s, bool read_only)
{
    for (int i = 2, follow; i < c->argc; i += 1 + follow) {
        follow = read_option(c, s, i, read_only);
        if (follow < 0)
            return false;
    }
    return true;
}

/* ---- elements ---------------------------------------------------------------------------------------------- */

static const char *
bytes_of(const struct sorting *s, struct text t)
{
    return buf_head(&s->texts) + t.at;
}

static struct text
keep(struct sorting *s, const struct string_view *v)
{
    struct text t = {s->texts.len, v->len};
    if (!buf_reserve(&s->texts, v->len + 1))
        return (struct text){SIZE_MAX, 0};
    type_string_copy(v, 0, s->texts.data + t.at, v->len);
    s->texts.data[t.at + v->len] = '\0';
    s->texts.len += v->len + 1;
    return t;
}

static void
add(struct sorting *s, const struct string_view *v)
{
    struct element e = {.text = keep(s, v), .by = {SIZE_MAX, 0}};
    buf_append(&s->elements, &e, sizeof e);
    if (++s->count % PROGRESS_EVERY == 0)
        cmd_progress(s->c);
}

static bool
add_member(void *arg, const struct string_view *member)
{
    add(arg, member);
    return true;
}

/* n elements from an index on, or all of a set. */
static void
gather(struct sorting *s, const struct type_at *v, uint64_t index, uint64_t n, bool back)
{
    if (v->type == SHM_TYPE_LIST) {
        struct type_list_walk w;
        struct string_view text;
        type_list_walk_begin(&w, v, index, back);
        for (; n > 0; n--) {
            type_elements_view(&text, v->region, type_list_walk_next(&w));
            add(s, &text);
        }
    } else if (v->type == SHM_TYPE_ZSET) {
        struct type_zset_walk w;
        type_zset_walk_begin(&w, v, index, back);
        for (; n > 0 && type_zset_walk_next(&w); n--)
            add(s, &w.name);
    } else {
        type_set_each(v, add_member, s);
    }
}

/* Copies out what is to be sorted, or answered as it is. */
static void
take_elements(struct sorting *s, const struct type_at *v)
{
    uint64_t n = v->entry ? type_row_of(v->type)->length(v) : 0;
    if (n > 0 && v->type == SHM_TYPE_SET) {
        gather(s, v, 0, n, false);
        n = s->count; /* without the members that have expired */
    }
    s->from = s->offset < 0 ? 0 : (uint64_t)s->offset < n ? (size_t)s->offset : n;
    s->answered = n - s->from;
    if (s->limit >= 0 && (uint64_t)s->limit < s->answered)
        s->answered = (size_t)s->limit;
    if (n == 0 || v->type == SHM_TYPE_SET)
        return;
    if (s->as_it_is) {
        if (s->answered)
            gather(s, v, s->desc ? n - 1 - s->from : s->from, s->answered, s->desc);
        s->from = 0;
    } else {
        gather(s, v, 0, n, false);
    }
}

static struct element *
element_at(const struct sorting *s, size_t i)
{
    return (struct element *)(void *)buf_head(&s->elements) + i;
}

/* Does an answer need keys other than the source? */
static bool
gets_keys(const struct sorting *s)
{
    for (size_t k = 0; k < s->ngets; k++)
        if (s->gets[k].kind == SORT_PATTERN_KEY)
            return true;
    return false;
}

/* From now on nobody changes the keys to which the patterns lead, so others may have the shards in between,
 * unless this is a part of a transaction or script. */
static bool
mark_names(struct sorting *s)
{
    bool ok = !s->by || s->as_it_is || long_read_add_names(s->c, &s->by_pattern.before);
    for (size_t k = 0; k < s->ngets && ok; k++)
        ok = s->gets[k].kind != SORT_PATTERN_KEY || long_read_add_names(s->c, &s->gets[k].before);
    return ok;
}

/* Are all shards held to which the patterns lead? Else the command comes again. Many names lead everywhere. */
static bool
reach(struct sorting *s)
{
    unsigned shards = s->c->engine->region->nshards;
    bool all = true;
    if (s->c->tx->bare || !(gets_keys(s) || (s->by && !s->as_it_is)))
        return true;
    bool many = s->count > shards * MANY_NAMES;
    for (unsigned i = 0; many && i < shards; i++)
        if (!shm_tx_holds(s->c->tx, i)) {
            exec_tx_need_shard(s->c->engine, i);
            all = false;
        }
    for (size_t i = 0; !many && i < s->count; i++) {
        struct text t = element_at(s, i)->text;
        shm_region_progress(s->c->engine->region);
        if (!s->as_it_is && s->by)
            all &= sort_pattern_reach(s->c, &s->by_pattern, bytes_of(s, t), t.len, &s->name);
        for (size_t k = 0; k < s->ngets; k++)
            all &= sort_pattern_reach(s->c, &s->gets[k], bytes_of(s, t), t.len, &s->name);
    }
    return all && mark_names(s);
}

/* ---- order --------------------------------------------------------------------------------------------------- */

/* As strtod reads it up to a NUL, which is how Redis does. by: what it is sorted by, if that is not the
 * element's own text. */
static bool
read_weight(struct sorting *s, struct element *e, const struct string_view *by)
{
    struct string_view v;
    int64_t number;
    char *end;
    type_string_view_bytes(&v, bytes_of(s, e->text), e->text.len);
    if (type_string_view_int(by ? by : &v, &number)) {
        e->weight = (double)number;
        return true;
    }
    struct text t = by ? keep(s, by) : e->text;
    if (t.at == SIZE_MAX)
        return true; /* without private memory there is no answer */
    errno = 0;
    e->weight = strtod(bytes_of(s, t), &end);
    if (by)
        s->texts.len = t.at;
    return *end == '\0' && errno != ERANGE && !isnan(e->weight);
}

/* Finds out what the elements are sorted by. False: some weight is no number. */
static bool
weigh(struct sorting *s)
{
    bool numbers = true;
    for (size_t i = 0; i < s->count; i++) {
        struct element *e = element_at(s, i);
        struct string_view v;
        shm_region_rest(s->c->engine->region);
        if (!s->by)
            type_string_view_bytes(&v, bytes_of(s, e->text), e->text.len);
        else if (!sort_pattern_find(
                     s->c, &s->by_pattern, bytes_of(s, e->text), e->text.len, &s->name, &v))
            continue;
        if (!s->alpha)
            numbers &= read_weight(s, e, s->by ? &v : NULL);
        else if (s->by)
            e->by = keep(s, &v);
        else
            e->by = e->text;
        if (i % PROGRESS_EVERY == 0)
            cmd_progress(s->c);
    }
    return numbers;
}

static int
compare_bytes(const struct sorting *s, struct text a, struct text b)
{
    int order = memcmp(bytes_of(s, a), bytes_of(s, b), a.len < b.len ? a.len : b.len);
    return order ? order : (a.len > b.len) - (a.len < b.len);
}

static int
compare_texts(const struct sorting *s, struct text a, struct text b)
{
    if (a.at == SIZE_MAX || b.at == SIZE_MAX)
        return (a.at != SIZE_MAX) - (b.at != SIZE_MAX);
    return s->store ? compare_bytes(s, a, b) : strcoll(bytes_of(s, a), bytes_of(s, b));
}

static int
compare(const void *a, const void *b, void *arg)
{
    struct sorting *s = arg;
    const struct element *x = *(struct element *const *)a, *y = *(struct element *const *)b;
    int order;
    if (++s->compared % PROGRESS_EVERY == 0)
        cmd_progress(s->c);
    if (s->compared % REST_EVERY == 0)
        shm_region_rest(s->c->engine->region);
    if (s->alpha)
        order = compare_texts(s, x->by, y->by);
    else if (x->weight != y->weight)
        order = x->weight > y->weight ? 1 : -1;
    else
        order = compare_bytes(s, x->text, y->text);
    return s->desc ? -order : order;
}

/* Puts the elements to be answered in their places. A part is enough but where texts that are not the same
 * may compare equal: then Redis sorts all, and their order is that of the source. */
static void
sort(struct sorting *s)
{
    bool whole = s->answered == s->count || (s->alpha && !s->by && !s->store);
    if (s->answered == 0)
        return;
    if (whole)
        sort_steps(s->order, s->count, sizeof *s->order, compare, s, cmd_progress_callback, s->c);
    else
        sort_part(s->order, s->count, s->from, s->from + s->answered - 1, compare, s);
}

/* Lists the elements. False: private memory is short. */
static bool
list_elements(struct sorting *s)
{
    if (buf_failed(&s->texts) || buf_failed(&s->elements) || buf_failed(&s->name))
        return false;
    s->order = large_realloc(NULL, (s->count + 1) * sizeof *s->order);
    for (size_t i = 0; s->order && i < s->count; i++) {
        s->order[i] = element_at(s, i);
        if (i % PROGRESS_EVERY == PROGRESS_EVERY - 1)
            cmd_progress(s->c);
    }
    return s->order != NULL;
}

/* ---- what becomes of it ----------------------------------------------------------------------------------------- */

/* What is answered of an element for one GET (k < ngets). False: nothing. */
static bool
get(struct sorting *s, const struct element *e, size_t k, struct string_view *v)
{
    return sort_pattern_find(s->c, &s->gets[k], bytes_of(s, e->text), e->text.len, &s->name, v);
}

static void
reply(struct sorting *s)
{
    struct resp_out *out = s->c->out;
    struct string_view v;
    resp_out_array(out, s->answered * (s->ngets ? s->ngets : 1));
    for (size_t i = s->from; i < s->from + s->answered; i++) {
        const struct element *e = s->order[i];
        shm_region_rest(s->c->engine->region);
        if (i % PROGRESS_EVERY == 0)
            cmd_progress(s->c);
        if (s->ngets == 0)
            resp_out_bulk(out, bytes_of(s, e->text), e->text.len);
        for (size_t k = 0; k < s->ngets; k++)
            if (get(s, e, k, &v))
                cmd_out_view(s->c, &v);
            else
                resp_out_null(out);
    }
}

/* What is to be stored, as texts one after the other: the target may be among what was read. */
static void
copy_results(struct sorting *s, struct buf *results)
{
    struct string_view v;
    for (size_t i = s->from; i < s->from + s->answered; i++) {
        const struct element *e = s->order[i];
        shm_region_rest(s->c->engine->region); /* each element may have thousands of GETs */
        if (i % PROGRESS_EVERY == 0)
            cmd_progress(s->c);
        if (s->ngets == 0)
            buf_append(results, &e->text, sizeof e->text);
        for (size_t k = 0; k < s->ngets; k++) {
            struct text t = e->text;
            if (s->gets[k].kind != SORT_PATTERN_ELEMENT) {
                if (!get(s, e, k, &v))
                    type_string_view_bytes(&v, "", 0);
                t = keep(s, &v);
            }
            buf_append(results, &t, sizeof t);
        }
    }
}

static uint64_t
bytes_as_list(const struct text *t, size_t n)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < n; i++)
        bytes += t[i].len + 1;
    return bytes;
}

static bool
fill(struct sorting *s, struct type_at *list, const struct buf *results)
{
    const struct text *t = (const struct text *)(const void *)buf_head(results);
    size_t n = buf_pending(results) / sizeof *t;
    struct type_take built = {.at = *list, .count = n};
    bool ok = true;
    for (size_t i = 0; ok && i < n; i++) {
        ok = type_list_build_add(&built, bytes_of(s, t[i]), t[i].len);
        if (i % PROGRESS_EVERY == 0)
            cmd_progress(s->c);
    }
    ok = type_build_end(&built, ok);
    *list = built.at;
    if (!ok)
        list->tx->needed_bytes = bytes_as_list(t, n);
    return ok;
}

/* Which key of the command stands at this argument? */
static unsigned
key_at(const struct cmd *c, int arg)
{
    unsigned k = 0;
    while ((int)c->keys[k].arg != arg)
        k++;
    return k;
}

static void
store(struct sorting *s)
{
    struct cmd *c = s->c;
    struct stored list;
    struct buf results;
    buf_init(&results);
    copy_results(s, &results);
    expire_fields_of_sources(c, key_at(c, s->store));
    size_t n = buf_pending(&results) / sizeof(struct text);
    if (buf_failed(&results) || buf_failed(&s->texts))
        c->tx->want = SHM_WANT_HEAP;
    else
        stored_begin(&list, c, key_at(c, s->store), SHM_TYPE_LIST);
    if (c->tx->want == SHM_WANT_NOTHING && fill(s, &list.value, &results) &&
        stored_end(&list, n, KEYSPACE_LIST, "sortstore", n))
        resp_out_int(c->out, (int64_t)n);
    buf_destroy(&results);
}

/* ---- the commands --------------------------------------------------------------------------------------------------- */

/* The value to sort; absent it is empty. False: -WRONGTYPE. */
static bool
open_source(struct cmd *c, struct key_ref *ref, struct type_at *v)
{
    bool found = keyspace_read(c, 0, ref);
    unsigned type = found ? shm_entry_type(ref->place.entry) : SHM_TYPE_LIST;
    if (type != SHM_TYPE_LIST && type != SHM_TYPE_SET && type != SHM_TYPE_ZSET) {
        cmd_error_wrongtype(c);
        return false;
    }
    keyspace_value(c, ref, type, v);
    return true;
}

static void
run(struct cmd *c, struct sorting *s)
{
    struct key_ref ref;
    struct type_at source;
    if (!open_source(c, &ref, &source))
        return;
    if (s->as_it_is && source.type == SHM_TYPE_SET && (s->store || c->engine->exec.in_script)) {
        s->as_it_is =
            false; /* a set has no order of its own; what is stored, or given to scripts, has one */
        s->alpha = true;
        s->by = 0;
    }
    take_elements(s, &source);
    if (buf_failed(&s->texts) || buf_failed(&s->elements)) {
        c->out->buf->failed = true;
        return;
    }
    if (!reach(s))
        return;
    bool numbers = s->as_it_is || weigh(s);
    if (!gets_keys(s))
        cmd_leave_read(c);
    if (!list_elements(s)) {
        c->out->buf->failed = true;
        return;
    }
    if (!numbers) {
        cmd_error(c, "ERR One or more scores can't be converted into double");
        return;
    }
    if (!s->as_it_is)
        sort(s);
    if (s->store)
        store(s);
    else
        reply(s);
}

static void
sort_command(struct cmd *c, bool read_only)
{
    struct sorting s = {.limit = -1, .c = c};
    s.gets = malloc((size_t)c->argc * sizeof *s.gets);
    if (!s.gets)
        c->out->buf->failed = true;
    else if (read_options(c, &s, read_only))
        run(c, &s);
    buf_destroy(&s.texts);
    buf_destroy(&s.elements);
    buf_destroy(&s.name);
    large_free(s.order);
    free(s.gets);
}

void
cmd_sort(struct cmd *c)
{
    sort_command(c, false);
}

void
cmd_sort_ro(struct cmd *c)
{
    sort_command(c, true);
}
