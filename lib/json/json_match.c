/* json_match.c - running paths (see json_match.h).
 *
 * Step by step: each makes of a row of places the next row, behind it in the list. What is on the way stays
 * there, since matches name it as what they are in. The paths of a filter run at the list's end and are taken
 * off again.
 */
#include "lib/json/json_match.h"

#include "lib/base/xassert.h"

#define WORK_MAX (1u << 24) /* tokens, or some times the document if that is more: 0.1 s */
#define WORK_PART 8u
#define WORK_REST (1u << 16) /* between two calls of `rest` */
#define LEAF_MEMBERS 64u     /* about */

/* A row of places. */
struct row {
    uint32_t first, n;
};

static bool run(struct json_matches *m, uint32_t step, struct row from, struct row *to);

static bool
stop(struct json_matches *m, enum json_matched status)
{
    m->status = status;
    return false;
}

static uint32_t
count(const struct json_matches *m)
{
    return (uint32_t)(m->places.len / sizeof(struct json_place));
}

bool
json_match_add(struct json_matches *m, const struct json_place *p)
{
    if (count(m) == JSON_PLACES_MAX)
        return stop(m, JSON_MATCH_LONG);
    buf_append(&m->places, p, sizeof *p);
    return !buf_failed(&m->places) || stop(m, JSON_MATCH_MEMORY);
}

static bool
add(struct json_matches *m, uint32_t index, uint32_t member, uint32_t parent, uint32_t depth)
{
    return json_match_add(m, &(struct json_place){index, member, parent, depth});
}

bool
json_match_work(struct json_matches *m, uint64_t tokens)
{
    uint64_t most = (uint64_t)m->doc->tokens * WORK_PART, before = m->work;
    m->work += tokens;
    if (m->rest && before / WORK_REST != m->work / WORK_REST && !m->rest(m->arg))
        return stop(m, JSON_MATCH_LONG);
    return m->work <= (most > WORK_MAX ? most : WORK_MAX) || stop(m, JSON_MATCH_LONG);
}

/* The way to member i of an array: the first ones are passed one by one, in a large document the others by
 * the leaf. */
static bool
pass_members(struct json_matches *m, uint64_t i)
{
    return json_match_work(m, i < LEAF_MEMBERS ? i : LEAF_MEMBERS + i / LEAF_MEMBERS);
}

/* ---- filters --------------------------------------------------------------------------------- */

/* A side of a comparison. */
struct operand {
    struct json_doc literal;
    struct json_at at;
};

/* False: the path leads to no value or to several, or m->status. */
static bool
find_operand(struct json_matches *m, uint32_t test, uint32_t current, struct operand *o)
{
    const struct json_test *t = json_path_node(m->path, test);
    uint32_t mark = count(m);
    struct row from = {current, 1}, found;
    if (t->operator== JSON_TEST_LITERAL) {
        json_doc_whole(&o->literal, (const uint8_t *)(t + 1));
        json_at_root(&o->at, &o->literal);
        return true;
    }
    if (t->operator== JSON_TEST_ROOT)
        from.first = 0;
    if (!run(m, t->left, from, &found))
        return false;
    if (found.n == 1) {
        json_at_root(&o->at, m->doc);
        json_match_go(json_match_place(m, found.first), &o->at);
    }
    buf_truncate(&m->places, mark * sizeof(struct json_place));
    return found.n == 1;
}

static bool
is_there(struct json_matches *m, uint32_t test, uint32_t current)
{
    const struct json_test *t = json_path_node(m->path, test);
    uint32_t mark = count(m);
    struct row found;
    if (t->operator== JSON_TEST_LITERAL)
        return ((const uint8_t *)(t + 1))[0] == 0xC0 + JSON_TRUE;
    if (!run(m, t->left, (struct row){t->operator== JSON_TEST_ROOT ? 0 : current, 1}, &found))
        return false;
    buf_truncate(&m->places, mark * sizeof(struct json_place));
    return found.n > 0;
}

/* Both are texts, or both numbers. *order: below, at or above 0. */
static bool
compare(struct json_matches *m, const struct operand *a, const struct operand *b, int *order)
{
    struct json_token x, y;
    json_token_read(json_at_token(&a->at), &x);
    json_token_read(json_at_token(&b->at), &y);
    if (json_token_is_number(&x) && json_token_is_number(&y)) {
        double v = json_token_real(&x), w = json_token_real(&y);
        *order = x.kind == JSON_INTEGER && y.kind == JSON_INTEGER
            ? (x.integer > y.integer) - (x.integer < y.integer)
            : (v > w) - (v < w);
        return true;
    }
    if (x.kind != JSON_STRING || y.kind != JSON_STRING)
        return false;
    size_t n, k;
    const char *s = json_at_string(&a->at, &m->text[0], &n),
               *t = json_at_string(&b->at, &m->text[1], &k);
    if (!s || !t)
        return stop(m, JSON_MATCH_MEMORY);
    *order = memcmp(s, t, n < k ? n : k);
    *order = *order ? *order : (n > k) - (n < k);
    return true;
}

static bool
matches(struct json_matches *m, const struct operand *a, const struct operand *b)
{
    size_t n, k;
    if (json_at_kind(&a->at) != JSON_STRING || json_at_kind(&b->at) != JSON_STRING)
        return false;
    const char *text = json_at_string(&a->at, &m->text[0], &n),
               *pattern = json_at_string(&b->at, &m->text[1], &k);
    if (!text || !pattern)
        return stop(m, JSON_MATCH_MEMORY);
    uint32_t steps;
    enum json_regex_found found = json_regex_find(&m->regex, pattern, k, text, n, &steps);
    if (found == JSON_REGEX_LONG)
        return stop(m, JSON_MATCH_LONG);
    return json_match_work(m, steps) && found == JSON_REGEX_YES;
}

/* Tokens that a comparison of two values looks at, at most. */
static uint32_t
least_below(const struct json_at *a, const struct json_at *b)
{
    uint32_t x = json_token_below(json_at_token(a)), y = json_token_below(json_at_token(b));
    return x < y ? x : y;
}

/* Is the condition true for this place? Depth: that of the text, which json_path_read bounds. */
static bool
holds(struct json_matches *m, uint32_t test, uint32_t current)
{
    const struct json_test t = *(const struct json_test *)json_path_node(m->path, test);
    struct operand a, b;
    int order;
    switch (t.operator) {
    case JSON_TEST_OR:
        return holds(m, t.left, current) || (!m->status && holds(m, t.right, current));
    case JSON_TEST_AND:
        return holds(m, t.left, current) && holds(m, t.right, current);
    case JSON_TEST_NOT:
        return !holds(m, t.left, current) && !m->status;
    case JSON_TEST_THERE:
        return is_there(m, t.left, current);
    }
    if (!find_operand(m, t.left, current, &a) || !find_operand(m, t.right, current, &b))
        return false;
    if (t.operator== JSON_TEST_EQUAL || t.operator== JSON_TEST_UNEQUAL)
        return json_match_work(m, least_below(&a.at, &b.at)) &&
            json_at_equal(&a.at, &b.at, false) == (t.operator== JSON_TEST_EQUAL);
    if (t.operator== JSON_TEST_MATCHES)
        return matches(m, &a, &b);
    if (!compare(m, &a, &b, &order))
        return false;
    return t.operator== JSON_TEST_LESS      ? order < 0
        : t.operator== JSON_TEST_LESS_EQUAL ? order <= 0
        : t.operator== JSON_TEST_MORE       ? order > 0
                                            : order >= 0;
}

/* ---- selectors ------------------------------------------------------------------------------- */

/* Adds all that is in a container, or what fulfils the condition. */
static bool
add_members(
    struct json_matches *m, uint32_t from, struct json_at at, uint32_t members, uint32_t test)
{
    bool object = json_at_kind(&at) == JSON_OBJECT;
    uint32_t depth = at.depth + 1;
    if (!json_match_work(m, members))
        return false;
    json_at_step(&at);
    for (uint32_t i = 0; i < members; i++) {
        uint32_t member = at.index, mark = count(m);
        if (object)
            json_at_pass(&at);
        if (!add(m, at.index, member, from, depth))
            return false;
        if (test && !holds(m, test, mark)) {
            if (m->status)
                return false;
            buf_truncate(&m->places, mark * sizeof(struct json_place));
        }
        json_at_pass(&at);
    }
    return true;
}

static bool
add_index(struct json_matches *m, uint32_t from, const struct json_at *array, int64_t i)
{
    struct json_at at = *array;
    return pass_members(m, (uint64_t)i) &&
        (!json_at_child(&at, (uint32_t)i) || add(m, at.index, at.index, from, array->depth + 1));
}

/* Where an index of a slice stands: from the end if it is below 0, and not beyond either. */
static int64_t
bound(int64_t i, uint32_t members)
{
    i = i < 0 ? i + members : i;
    return i < 0 ? 0 : i > members ? members : i;
}

static bool
add_slice(struct json_matches *m, uint32_t from, const struct json_at *array, uint32_t members,
    const struct json_selector *s)
{
    int64_t i = s->has_start ? bound(s->start, members) : 0,
            end = s->has_end ? bound(s->end, members) : members, step = s->step;
    struct json_at at = *array;
    if (i < end && !pass_members(m, (uint64_t)i))
        return false;
    if (i >= end || !json_at_child(&at, (uint32_t)i))
        return true;
    if (!json_match_work(m, (uint64_t)(end - i)))
        return false;
    while (true) {
        if (!add(m, at.index, at.index, from, array->depth + 1))
            return false;
        if (end - i <= step)
            return true;
        i += step;
        for (int64_t k = 0; k < step; k++)
            json_at_pass(&at);
    }
}

static bool
select_in(struct json_matches *m, uint32_t from, struct json_at *at, const struct json_selector s,
    const char *name)
{
    struct json_token t;
    uint32_t key, member;
    json_match_go(json_match_place(m, from), at);
    json_token_read(json_at_token(at), &t);
    bool array = t.kind == JSON_ARRAY;
    if (!json_match_work(m, 1))
        return false;
    if (!array && t.kind != JSON_OBJECT)
        return true;
    switch (s.kind) {
    case JSON_SELECT_NAME:
        if (array)
            return true;
        member = json_at_member(at, name, s.len, &key);
        return json_match_work(m, member ? member : t.count) &&
            (!member || add(m, at->index, key, from, at->depth));
    case JSON_SELECT_INDEX:
        if (!array || s.start >= t.count || s.start < -(int64_t)t.count)
            return true;
        return add_index(m, from, at, s.start < 0 ? s.start + t.count : s.start);
    case JSON_SELECT_SLICE:
        return !array || add_slice(m, from, at, t.count, &s);
    default:
        return add_members(m, from, *at, t.count, s.test);
    }
}

/* ---- steps ----------------------------------------------------------------------------------- */

/* Adds this container and all below it, each in front of those that are in it. */
static bool
add_containers(struct json_matches *m, uint32_t from, struct json_at *at)
{
    uint32_t inside[JSON_DEPTH_MAX + 1], level = 0; /* places of the open ones */
    const struct json_place top = *json_match_place(m, from);
    json_match_go(&top, at);
    uint32_t left = json_token_below(json_at_token(at)), key = JSON_NOWHERE;
    if (json_at_kind(at) == JSON_STRING)
        return true;
    if (!json_match_work(m, left) ||
        (left > 0 && !add(m, top.index, top.member, top.parent, top.depth)))
        return false;
    inside[0] = count(m) - 1;
    while (left > 1) { /* the last one is the container's own end */
        json_at_step(at);
        left--;
        enum json_kind kind = json_at_kind(at);
        if (kind == JSON_END) {
            xassert(level > 0);
            level--;
        } else if (kind == JSON_ARRAY || kind == JSON_OBJECT) {
            if (!add(m, at->index, key == JSON_NOWHERE ? at->index : key, inside[level],
                    top.depth + level + 1))
                return false;
            inside[++level] = count(m) - 1;
        }
        if (kind == JSON_KEY)
            key = at->index;
        else
            key = JSON_NOWHERE;
        uint32_t parts = kind == JSON_KEY || kind == JSON_STRING
            ? json_token_below(json_at_token(at))
            : 0;
        for (left -= parts; parts > 0; parts--)
            json_at_step(at);
    }
    return true;
}

static bool
run_step(struct json_matches *m, const struct json_step s, struct row from, struct row *to)
{
    struct json_at at;
    json_at_root(&at, m->doc);
    if (s.deep) {
        uint32_t mark = count(m);
        for (uint32_t i = 0; i < from.n; i++)
            if (!add_containers(m, from.first + i, &at))
                return false;
        from = (struct row){mark, count(m) - mark};
    }
    to->first = count(m);
    for (uint32_t i = 0; i < from.n; i++) {
        for (uint32_t next = s.selectors; next;) {
            const struct json_selector *selector = json_path_node(m->path, next);
            if (!select_in(m, from.first + i, &at, *selector, (const char *)(selector + 1)))
                return false;
            next = selector->next;
        }
    }
    to->n = count(m) - to->first;
    return true;
}

static bool
run(struct json_matches *m, uint32_t step, struct row from, struct row *to)
{
    *to = from;
    while (step && to->n > 0) {
        const struct json_step *s = json_path_node(m->path, step);
        if (!run_step(m, *s, *to, to))
            return false;
        step = s->next;
    }
    return true;
}

enum json_matched
json_match(struct json_matches *m, const struct json_path *path, struct json_doc *doc)
{
    struct row found = {0, 0};
    buf_clear(&m->places, SIZE_MAX);
    buf_clear(&m->text[0], SIZE_MAX);
    buf_clear(&m->text[1], SIZE_MAX);
    m->status = JSON_MATCH_DONE;
    m->work = 0;
    m->doc = doc;
    m->path = path;
    if (add(m, 0, 0, JSON_NOWHERE, 0))
        run(m, path->steps, (struct row){0, 1}, &found);
    m->first = found.first;
    m->n = found.n;
    return m->status;
}

void
json_match_free(struct json_matches *m)
{
    buf_destroy(&m->places);
    buf_destroy(&m->text[0]);
    buf_destroy(&m->text[1]);
    json_regex_free(&m->regex);
}
