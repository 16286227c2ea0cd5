/* json_match.c - runs paths (see json_match.h).
 *
 * Each step turns one row of places into the next row, which it appends to the list. Earlier rows
 * stay, because matches name them as their containers. A filter's path that may have several
 * matches runs at the end of the list, and its places are removed again. A fixed path needs no
 * list.
 *
 * A function that returns false for a condition may also have stopped the work: see m->work->stop.
 */
#include "lib/json/json_match.h"

#include "lib/base/xassert.h"
#include "lib/json/json_compare.h"
#include "lib/json/json_legacy.h"

#define STEPS_PER_PLACE 4u
#define STEPS_PER_CONDITION 6u
#define COUNTED_BYTES_PER_STEP 8u
#define KEPT_BYTES (1u << 20) /* bytes of a buffer that stay for the next path */

/* A row of places. */
struct row {
    uint32_t first, n;
};

static bool run_steps(struct json_matches *m, uint32_t step, struct row from, struct row *to);

static uint32_t
place_count(const struct json_matches *m)
{
    return (uint32_t)(m->places.len / sizeof(struct json_place));
}

static void
drop_from(struct json_matches *m, uint32_t place)
{
    m->places.len = place * sizeof(struct json_place);
}

bool
json_match_add(struct json_matches *m, const struct json_place *p)
{
    if (place_count(m) == JSON_PLACES_MAX)
        return json_work_stop(m->work, JSON_STOP_PLACES);
    buf_append(&m->places, p, sizeof *p);
    return !buf_failed(&m->places) || json_work_stop(m->work, JSON_STOP_MEMORY);
}

static bool
add_place(struct json_matches *m, const struct json_at *at, uint32_t member, uint32_t parent)
{
    return json_at_count(at, m->work, STEPS_PER_PLACE) &&
        json_match_add(m, &(struct json_place){at->index, member, parent, at->depth, at->byte});
}

/* Moves from a value to the member that a name or an index selects. *member: as in struct
 * json_place. False: there is none. */
static bool
enter_member(struct json_at *at, const struct json_selector *s, uint32_t *member)
{
    struct json_token t;
    if (s->kind == JSON_SELECT_NAME)
        return json_at_kind(at) == JSON_OBJECT &&
            json_at_member(at, (const char *)(s + 1), s->len, member);
    json_token_read(json_at_token(at), &t);
    if (t.kind != JSON_ARRAY || s->start >= t.count || s->start < -(int64_t)t.count)
        return false;
    bool there = json_at_child(at, (uint32_t)(s->start < 0 ? s->start + t.count : s->start));
    *member = at->index;
    return there;
}

/* ---- operands -------------------------------------------------------------------------------- */

/* The values of one side of a comparison. */
struct operand {
    uint32_t n;
    uint32_t first;      /* if there are several: their first place */
    struct json_at at;   /* the only one, or the one that choose_value has chosen */
    struct json_doc own; /* a value that is not in the document */
    uint8_t number[JSON_INTEGER_MAX];
};

/* The result of a fixed path from $, which is the same for each value that a filter tests. */
struct root_query {
    bool known, there;
    struct json_at at;
};

static bool evaluate_operand(
    struct json_matches *m, uint32_t test, const struct json_at *current, struct operand *o);

static void
choose_value(const struct json_matches *m, struct operand *o, uint32_t i)
{
    if (o->n > 1)
        json_match_jump(json_match_place(m, o->first + i), &o->at);
}

static void
set_tokens(struct operand *o, const uint8_t *run)
{
    json_doc_whole(&o->own, run);
    json_at_root(&o->at, &o->own);
    o->n = 1;
}

static void
set_number(struct operand *o, uint32_t n)
{
    json_token_write_integer(o->number, n);
    set_tokens(o, o->number);
}

/* Follows steps that are names and indexes. False: they lead nowhere. */
static bool
follow_fixed_steps(struct json_matches *m, uint32_t step, struct json_at *at)
{
    for (uint32_t member; step;) {
        const struct json_step *s = json_path_node(m->path, step);
        bool there = enter_member(at, json_path_node(m->path, s->selectors), &member);
        if (!json_at_count(at, m->work, 1) || !there)
            return false;
        step = s->next;
    }
    return true;
}

static bool
evaluate_root(struct json_matches *m, const struct json_test *t, struct operand *o)
{
    struct root_query *q = (struct root_query *)(void *)m->roots.data + t->slot;
    if (!q->known) {
        q->at = m->root;
        q->there = follow_fixed_steps(m, t->left, &q->at);
        q->known = true;
    }
    o->at = q->at;
    o->n = q->there;
    return !m->work->stop;
}

static bool
evaluate_query(struct json_matches *m, const struct json_test *t, const struct json_at *from,
    struct operand *o)
{
    struct row found;
    o->at = *from;
    if (t->fixed) {
        o->n = follow_fixed_steps(m, t->left, &o->at);
        return !m->work->stop;
    }
    if (!add_place(m, from, from->index, JSON_NOWHERE) ||
        !run_steps(m, t->left, (struct row){place_count(m) - 1, 1}, &found))
        return false;
    o->first = found.first;
    o->n = found.n;
    if (found.n == 1)
        json_match_jump(json_match_place(m, found.first), &o->at);
    return true;
}

/* Replaces a string with the number of its characters, and a container with that of its members. */
static bool
replace_with_length(struct json_matches *m, struct operand *o)
{
    struct json_token t;
    struct json_parts p;
    uint32_t characters = 0;
    json_token_read(json_at_token(&o->at), &t);
    if (t.kind != JSON_STRING) {
        set_number(o, t.count);
        o->n = t.kind == JSON_ARRAY || t.kind == JSON_OBJECT;
        return true;
    }
    for (json_parts_begin(&p, &o->at); json_parts_fill(&p); json_parts_take(&p, p.n)) {
        if (!json_at_count(&o->at, m->work, 1 + p.n / COUNTED_BYTES_PER_STEP))
            return false;
        for (uint32_t i = 0; i < p.n; i++)
            characters += (p.bytes[i] & 0xC0) != 0x80;
    }
    set_number(o, characters);
    return true;
}

/* May leave places at the list's end. False: the work has stopped. */
static bool
evaluate_operand(
    struct json_matches *m, uint32_t test, const struct json_at *current, struct operand *o)
{
    const struct json_test *t = json_path_node(m->path, test);
    switch (t->operator) {
    case JSON_TEST_LITERAL:
        set_tokens(o, (const uint8_t *)(t + 1));
        return true;
    case JSON_TEST_CURRENT:
        return evaluate_query(m, t, current, o);
    case JSON_TEST_ROOT:
        return t->fixed ? evaluate_root(m, t, o) : evaluate_query(m, t, &m->root, o);
    }
    if (!json_work_add(m->work, STEPS_PER_CONDITION) || !evaluate_operand(m, t->left, current, o))
        return false;
    if (t->operator== JSON_TEST_COUNT)
        set_number(o, o->n);
    else if (o->n != 1)
        o->n = 0;
    else if (t->operator== JSON_TEST_LENGTH)
        return replace_with_length(m, o);
    return true;
}

/* ---- conditions ------------------------------------------------------------------------------ */

/* A pattern from the document that is no regular expression matches nothing (RFC 9535, 2.4.6). */
static bool
matches_pattern(struct json_matches *m, const struct json_test *t, const struct json_at *text,
    const struct json_at *pattern)
{
    struct json_regex *regex = json_path_regex(m->path, t->slot);
    size_t n;
    if (!json_at_count(text, m->work, STEPS_PER_CONDITION) || json_at_kind(text) != JSON_STRING ||
        json_at_kind(pattern) != JSON_STRING)
        return false;
    if (pattern->doc == m->root.doc) { /* json_path_read has compiled a quoted one */
        const char *bytes = json_at_string(pattern, &m->text[1], &n);
        if (!bytes || json_regex_compile(regex, t->use, bytes, n, m->work) == JSON_REGEX_NO_MEMORY)
            return json_work_stop(m->work, JSON_STOP_MEMORY);
        if (regex->status == JSON_REGEX_TOO_LARGE && !m->path->lenient)
            return json_work_stop(m->work, JSON_STOP_PATTERN);
        json_work_add(m->work, n / COUNTED_BYTES_PER_STEP);
    }
    if (regex->status != JSON_REGEX_READY || m->work->stop)
        return false;
    const char *bytes = json_at_string(text, &m->text[0], &n);
    return bytes ? json_regex_matches(regex, bytes, n, m->work)
                 : json_work_stop(m->work, JSON_STOP_MEMORY);
}

static bool
includes_equal(const struct json_test *t)
{
    return t->operator!= JSON_TEST_LESS && t->operator!= JSON_TEST_MORE && t->operator!=
        JSON_TEST_MATCHES;
}

/* Does one pair of values fulfil the comparison? UNEQUAL is taken for EQUAL. */
static bool
pair_holds(struct json_matches *m, const struct json_test *t, const struct json_at *a,
    const struct json_at *b)
{
    int order;
    if (t->operator== JSON_TEST_MATCHES)
        return matches_pattern(m, t, a, b);
    if (t->operator== JSON_TEST_EQUAL || t->operator==
        JSON_TEST_UNEQUAL || !json_compare_order(a, b, &order, m->work))
        return includes_equal(t) && json_compare_equal(a, b, false, m->work);
    if (order == 0)
        return includes_equal(t);
    return (order < 0) == (t->operator== JSON_TEST_LESS || t->operator== JSON_TEST_LESS_EQUAL);
}

static bool
any_pair_holds(
    struct json_matches *m, const struct json_test *t, struct operand *a, struct operand *b)
{
    if (a->n == 0 || b->n == 0)
        return a->n == b->n && includes_equal(t);
    for (uint32_t i = 0; i < a->n; i++) {
        choose_value(m, a, i);
        for (uint32_t k = 0; k < b->n; k++) {
            choose_value(m, b, k);
            if (pair_holds(m, t, &a->at, &b->at))
                return true;
            if (m->work->stop)
                return false;
        }
    }
    return false;
}

/* Could 0.4.0 compare these operands? If not, the comparison was false. */
static bool
legacy_compares(const struct json_test *t, const struct operand *a, const struct operand *b)
{
    struct json_token value;
    if (a->n != 1 || b->n != 1)
        return false;
    json_token_read(json_at_token(&a->at), &value);
    return t->operator== JSON_TEST_EQUAL || t->operator== JSON_TEST_UNEQUAL ||
        value.kind == JSON_STRING || json_token_is_number(&value);
}

static bool
comparison_holds(
    struct json_matches *m, const struct json_test *t, struct operand *a, struct operand *b)
{
    if (m->work->legacy && !legacy_compares(t, a, b))
        return false;
    bool result = any_pair_holds(m, t, a, b) != (t->operator== JSON_TEST_UNEQUAL);
    if (result && !legacy_compares(t, a, b))
        json_legacy_differs(m->work);
    return result;
}

/* Not inlined: the operands would be on the stack once for each && and || of a path. */
static __attribute__((noinline)) bool
operands_hold(struct json_matches *m, const struct json_test *t, const struct json_at *current)
{
    struct operand a, b;
    uint32_t mark = place_count(m);
    bool result = json_work_add(m->work, STEPS_PER_CONDITION) &&
        evaluate_operand(m, t->left, current, &a);
    if (result && t->operator== JSON_TEST_THERE)
        result = a.n > 0;
    else if (result)
        result = evaluate_operand(m, t->right, current, &b) && comparison_holds(m, t, &a, &b);
    drop_from(m, mark);
    return result;
}

/* Is the condition true for this value? Depth: that of the text, which json_path_read bounds. */
static bool
condition_holds(struct json_matches *m, uint32_t test, const struct json_at *current)
{
    const struct json_test *t = json_path_node(m->path, test);
    switch (t->operator) {
    case JSON_TEST_OR:
        return condition_holds(m, t->left, current) || condition_holds(m, t->right, current);
    case JSON_TEST_AND:
        return condition_holds(m, t->left, current) && condition_holds(m, t->right, current);
    case JSON_TEST_NOT:
        return json_work_add(m->work, 1) && !condition_holds(m, t->left, current);
    case JSON_TEST_CONSTANT:
        return json_work_add(m->work, 2) && t->left;
    default:
        return operands_hold(m, t, current);
    }
}

/* ---- selectors ------------------------------------------------------------------------------- */

/* Adds all members of a container, or those that fulfil the condition. */
static bool
add_members(
    struct json_matches *m, uint32_t from, struct json_at at, uint32_t members, uint32_t test)
{
    bool object = json_at_kind(&at) == JSON_OBJECT;
    json_at_step(&at);
    at.depth++;
    for (uint32_t i = 0; i < members; i++) {
        uint32_t member = at.index;
        if (object)
            json_at_pass(&at);
        if (!test || condition_holds(m, test, &at))
            add_place(m, &at, member, from);
        if (!json_at_count(&at, m->work, 0))
            return false;
        json_at_pass(&at);
    }
    return true;
}

/* Resolves an index of a slice: counts from the end if it is below 0, and clamps it to least ..
 * most. */
static int64_t
clamp_index(int64_t i, uint32_t members, int64_t least, int64_t most)
{
    i = i < 0 ? i + members : i;
    return i < least ? least : i > most ? most : i;
}

/* Adds n elements from number i on, at this distance from each other. */
static bool
add_elements(struct json_matches *m, uint32_t from, struct json_at at, uint32_t i, uint32_t n,
    uint64_t distance)
{
    bool there = json_at_child(&at, i);
    xassert(there);
    while (add_place(m, &at, at.index, from)) {
        if (--n == 0)
            return true;
        for (uint64_t k = 0; k < distance; k++)
            json_at_pass(&at);
    }
    return false;
}

static void
reverse_from(struct json_matches *m, uint32_t first)
{
    struct json_place *places = (struct json_place *)(void *)m->places.data;
    for (uint32_t last = place_count(m) - 1; first < last; first++, last--) {
        struct json_place p = places[first];
        places[first] = places[last];
        places[last] = p;
    }
}

/* RFC 9535, 2.3.4.2.2. Tokens are read forwards, so a slice that goes backwards is turned round. */
static bool
add_slice(struct json_matches *m, uint32_t from, const struct json_at *array, uint32_t members,
    const struct json_selector *s)
{
    bool back = s->step < 0;
    int64_t least = back ? -1 : 0, most = least + members;
    int64_t start = s->has_start ? clamp_index(s->start, members, least, most)
        : back                   ? most
                                 : least;
    int64_t end = s->has_end ? clamp_index(s->end, members, least, most) : back ? least : most;
    int64_t span = back ? start - end : end - start;
    uint64_t distance = back ? -(uint64_t)s->step : (uint64_t)s->step;
    if (span <= 0)
        return true;
    uint32_t n = (uint32_t)((uint64_t)(span - 1) / distance) + 1, mark = place_count(m);
    uint32_t lowest = (uint32_t)((uint64_t)start - (back ? (n - 1) * distance : 0));
    if (!add_elements(m, from, *array, lowest, n, distance))
        return false;
    if (back)
        reverse_from(m, mark);
    return true;
}

static bool
select_in(struct json_matches *m, uint32_t from, struct json_at *at, const struct json_selector *s)
{
    struct json_token t;
    uint32_t member;
    json_match_jump(json_match_place(m, from), at);
    if (!json_at_count(at, m->work, STEPS_PER_PLACE))
        return false;
    if (s->kind == JSON_SELECT_NAME || s->kind == JSON_SELECT_INDEX)
        return !enter_member(at, s, &member) || add_place(m, at, member, from);
    json_token_read(json_at_token(at), &t);
    if (s->kind == JSON_SELECT_SLICE)
        return t.kind != JSON_ARRAY || add_slice(m, from, at, t.count, s);
    return (t.kind != JSON_ARRAY && t.kind != JSON_OBJECT) ||
        add_members(m, from, *at, t.count, s->test);
}

/* ---- steps ----------------------------------------------------------------------------------- */

/* Adds this container and all below it, each before the containers in it. */
static bool
add_containers(struct json_matches *m, uint32_t from, struct json_at *at)
{
    uint32_t inside[JSON_DEPTH_MAX + 1], level = 0; /* places of the open ones */
    const struct json_place top = *json_match_place(m, from);
    json_match_jump(&top, at);
    uint32_t left = json_token_below(json_at_token(at)), key = JSON_NOWHERE;
    if (json_at_kind(at) == JSON_STRING)
        return true;
    if (!json_at_count(at, m->work, 1 + 2 * (uint64_t)left) ||
        (left > 0 && !add_place(m, at, top.member, top.parent)))
        return false;
    inside[0] = place_count(m) - 1;
    while (left > 1) { /* the last one is the container's own end */
        json_at_step(at);
        left--;
        enum json_kind kind = json_at_kind(at);
        if (kind == JSON_END) {
            xassert(level > 0);
            level--;
        } else if (kind == JSON_ARRAY || kind == JSON_OBJECT) {
            at->depth = top.depth + level + 1;
            if (!add_place(m, at, key == JSON_NOWHERE ? at->index : key, inside[level]))
                return false;
            inside[++level] = place_count(m) - 1;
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
    struct json_at at = m->root;
    if (s.deep) {
        uint32_t mark = place_count(m);
        for (uint32_t i = 0; i < from.n; i++)
            if (!add_containers(m, from.first + i, &at))
                return false;
        from = (struct row){mark, place_count(m) - mark};
    }
    to->first = place_count(m);
    for (uint32_t i = 0; i < from.n; i++) {
        for (uint32_t next = s.selectors; next;) {
            const struct json_selector *selector = json_path_node(m->path, next);
            if (!select_in(m, from.first + i, &at, selector))
                return false;
            next = selector->next;
        }
    }
    to->n = place_count(m) - to->first;
    return true;
}

static bool
run_steps(struct json_matches *m, uint32_t step, struct row from, struct row *to)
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

static bool
forget_roots(struct json_matches *m)
{
    static const struct root_query unknown;
    buf_clear(&m->roots, KEPT_BYTES);
    for (uint32_t i = 0; i < m->path->roots; i++)
        buf_append(&m->roots, &unknown, sizeof unknown);
    return buf_failed(&m->roots) ? json_work_stop(m->work, JSON_STOP_MEMORY)
                                 : json_work_add(m->work, m->path->roots * STEPS_PER_PLACE);
}

bool
json_match(struct json_matches *m, const struct json_path *path, struct json_doc *doc,
    struct json_work *work)
{
    struct row found = {0, 0};
    buf_clear(&m->places, KEPT_BYTES);
    buf_clear(&m->text[0], KEPT_BYTES);
    buf_clear(&m->text[1], KEPT_BYTES);
    m->work = work;
    m->path = path;
    json_at_root(&m->root, doc);
    bool ok = (path->roots == 0 || forget_roots(m)) && add_place(m, &m->root, 0, JSON_NOWHERE) &&
        run_steps(m, path->steps, (struct row){0, 1}, &found) && json_at_count(&m->root, work, 0);
    m->first = found.first;
    m->n = ok ? found.n : 0;
    return ok;
}

void
json_match_free(struct json_matches *m)
{
    buf_destroy(&m->places);
    buf_destroy(&m->text[0]);
    buf_destroy(&m->text[1]);
    buf_destroy(&m->roots);
}
