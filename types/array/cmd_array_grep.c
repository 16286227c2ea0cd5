/* cmd_array_grep.c - ARGREP: the elements of a range whose text satisfies predicates (cmd_array.h).
 *
 * All predicates count their work together (lib/json/json_work.h). So even the search of one long
 * element moves to an offload worker and lets others have the lock. The limit of that work grows
 * with the bytes searched, so only a pattern whose cost explodes reaches it.
 */
#include <stdlib.h>

#include "lib/base/glob.h"
#include "lib/json/json_regex.h"
#include "types/array/array_regex.h"
#include "types/array/cmd_array.h"
#include "types/common/option_table.h"

#define FIRST_OPTION 4
#define PREDICATES_MAX 250
#define WORK_PER_STEP 128u /* steps of json_work.h in one of cmd_step */
#define WORK_PER_TEST 4u
#define BYTES_PER_WORK 4u /* that are copied or compared */
#define CHUNK_BYTES (256u << 10)

enum predicate_kind { PREDICATE_EXACT, PREDICATE_MATCH, PREDICATE_GLOB, PREDICATE_REGEX };

struct predicate {
    enum predicate_kind kind;
    const char *pattern; /* the argument, or `folded` */
    size_t len;
    struct buf folded;
    struct json_regex regex;
};

struct grep {
    struct predicate *predicates; /* with room for all that the request can have */
    int count;
    int64_t limit;
    bool needs_all, with_values, ignores_case;
    struct json_work work;
    uint64_t reserve; /* work that cheap elements may leave to later ones, at most */
    struct buf text;  /* of the current element, if that has to be copied */
};

/* ---- arguments ---- */

static bool
read_bound(struct cmd *c, int i, uint64_t *index)
{
    *index = cmd_arg_is(c, i, "+") ? UINT64_MAX : 0;
    return *index > 0 || cmd_arg_is(c, i, "-") || cmd_array_arg_index(c, i, index);
}

/* row->min is the kind. */
static bool
read_predicate(struct cmd *c, const struct option_row *row, int *at, void *grep)
{
    struct grep *g = grep;
    const struct resp_arg *pattern = &c->argv[(*at)++];
    if (g->count == PREDICATES_MAX) {
        cmd_error(c, "ERR too many predicates, maximum is %d", PREDICATES_MAX);
        return false;
    }
    if (row->min == PREDICATE_REGEX && pattern->len > ARRAY_REGEX_MAX) {
        cmd_error(c, "ERR regular expression is too long, maximum is %u bytes", ARRAY_REGEX_MAX);
        return false;
    }
    g->predicates[g->count++] = (struct predicate){
        .kind = (enum predicate_kind)row->min, .pattern = pattern->data, .len = pattern->len};
    return true;
}

static bool
read_combination(struct cmd *c, const struct option_row *row, int *at, void *needs_all)
{
    (void)row;
    *(bool *)needs_all = cmd_arg_is(c, *at - 1, "and");
    return true;
}

static bool
read_limit(struct cmd *c, const struct option_row *row, int *at, void *limit)
{
    (void)row;
    return cmd_array_arg_limit(c, (*at)++, limit);
}

/* clang-format off */
static const struct option_table grep_options = {OPTION_ROWS(
    {OPTION_CALL("exact", read_predicate, 1), .min = PREDICATE_EXACT},
    {OPTION_CALL("match", read_predicate, 1), .min = PREDICATE_MATCH},
    {OPTION_CALL("glob", read_predicate, 1), .min = PREDICATE_GLOB},
    {OPTION_CALL("re", read_predicate, 1), .min = PREDICATE_REGEX},
    {OPTION_CUSTOM("and", struct grep, needs_all, read_combination, 0)},
    {OPTION_CUSTOM("or", struct grep, needs_all, read_combination, 0)},
    {OPTION_CUSTOM("limit", struct grep, limit, read_limit, 1)},
    {OPTION_FLAG("withvalues", struct grep, with_values)},
    {OPTION_FLAG("nocase", struct grep, ignores_case)})};
/* clang-format on */

static bool
read_options(struct cmd *c, struct grep *g)
{
    int at = FIRST_OPTION;
    const int most = (c->argc - at) / 2 < PREDICATES_MAX ? (c->argc - at) / 2 : PREDICATES_MAX;
    g->predicates = malloc((size_t)most * sizeof *g->predicates);
    if (!g->predicates)
        return json_work_stop(&g->work, JSON_STOP_MEMORY);
    if (!option_table_read(c, &grep_options, &at, g))
        return false;
    if (g->count == 0)
        cmd_error_syntax(c);
    return g->count > 0;
}

/* ---- predicates ---- */

/* Copies a string into `to`, in lower case if `folds`. NULL: the work has stopped. */
static const char *
copy_text(struct json_work *work, const struct string_view *from, bool folds, struct buf *to)
{
    if (!buf_reserve(to, from->len + 1)) {
        json_work_stop(work, JSON_STOP_MEMORY);
        return NULL;
    }
    for (size_t at = 0; at < from->len; at += CHUNK_BYTES) {
        const size_t n = from->len - at < CHUNK_BYTES ? from->len - at : CHUNK_BYTES;
        char *chunk = to->data + at;
        if (!json_work_add(work, n / BYTES_PER_WORK))
            return NULL;
        type_string_copy(from, at, chunk, n);
        for (size_t i = 0; folds && i < n; i++)
            chunk[i] = (char)(chunk[i] + (chunk[i] >= 'A' && chunk[i] <= 'Z' ? 'a' - 'A' : 0));
    }
    return to->data;
}

static bool
compile_regex(struct cmd *c, struct grep *g, struct predicate *p)
{
    struct buf translated = {0};
    enum json_regex_status status = JSON_REGEX_NO_MEMORY;
    const char *error = array_regex_translate(&translated, p->pattern, p->len, g->ignores_case);
    if (!error && !buf_failed(&translated))
        status = json_regex_compile(
            &p->regex, JSON_REGEX_BYTES, translated.data, translated.len, &g->work);
    buf_destroy(&translated);
    if (g->work.stop)
        return false;
    if (error)
        cmd_error(c, "ERR %s", error);
    else if (status == JSON_REGEX_NO_MEMORY)
        json_work_stop(&g->work, JSON_STOP_MEMORY);
    else if (status != JSON_REGEX_READY)
        cmd_error(c, "ERR regular expression is too complex; use fewer nested or repeated groups");
    return status == JSON_REGEX_READY;
}

static bool
prepare_predicates(struct cmd *c, struct grep *g)
{
    for (struct predicate *p = g->predicates; p < g->predicates + g->count; p++) {
        struct string_view pattern;
        type_string_view_bytes(&pattern, p->pattern, p->len);
        if (p->kind != PREDICATE_REGEX && g->ignores_case)
            p->pattern = copy_text(&g->work, &pattern, true, &p->folded);
        if (g->work.stop || (p->kind == PREDICATE_REGEX && !compile_regex(c, g, p)))
            return false;
    }
    return true;
}

static bool
count_glob_work(void *work, size_t bytes)
{
    return json_work_add(work, bytes);
}

/* memmem takes linear time. It gets overlapping chunks, so that others can have the lock between. */
static bool
has_substring(struct json_work *work, const struct predicate *p, const char *text, size_t len)
{
    const size_t stride = CHUNK_BYTES + p->len;
    for (size_t at = 0; at + p->len <= len; at += stride) {
        const size_t n = len - at < stride + p->len ? len - at : stride + p->len;
        if (!json_work_add(work, n / BYTES_PER_WORK))
            return false;
        if (memmem(text + at, n, p->pattern, p->len))
            return true;
    }
    return false;
}

static bool
satisfies(struct json_work *work, struct predicate *p, const char *text, size_t len)
{
    if (p->kind == PREDICATE_EXACT)
        return len == p->len && json_work_add(work, len / BYTES_PER_WORK) &&
            memcmp(text, p->pattern, len) == 0;
    if (p->kind == PREDICATE_MATCH)
        return has_substring(work, p, text, len);
    if (p->kind == PREDICATE_GLOB)
        return glob_match_counted(p->pattern, p->len, text, len, count_glob_work, work);
    return json_regex_matches(&p->regex, text, len, work);
}

/* The result means nothing if the work has stopped. */
static bool
is_found(struct grep *g, const struct string_view *element)
{
    const char *text = NULL;
    bool is_folded = false;
    if (g->work.limit > g->work.done + g->reserve)
        g->work.limit = g->work.done + g->reserve;
    json_work_allow(&g->work, (uint64_t)g->count, element->len);
    json_work_allow_search(&g->work, element->len);
    for (struct predicate *p = g->predicates; p < g->predicates + g->count; p++) {
        const bool folds = g->ignores_case && p->kind != PREDICATE_REGEX; /* it may say (?-i) */
        if (!text || folds != is_folded)
            text = element->bytes && !folds ? element->bytes
                                            : copy_text(&g->work, element, folds, &g->text);
        is_folded = folds;
        if (!text || !json_work_add(&g->work, WORK_PER_TEST))
            return false;
        if (satisfies(&g->work, p, text, element->len) != g->needs_all)
            return !g->needs_all;
    }
    return g->needs_all;
}

/* ---- the command ---- */

/* Replies, unless the work stops. UINT64_MAX stands for the array's last index. */
static void
search_range(
    struct cmd *c, struct grep *g, const struct type_at *array, uint64_t first, uint64_t last)
{
    struct type_array_walk walk;
    struct array_item item;
    struct string_view element;
    const uint64_t end = array->entry ? type_array_length(array) - 1 : 0;
    const size_t pending = buf_pending(c->out->buf);
    const struct resp_deferred head = resp_out_deferred_begin(c->out);
    int64_t found = 0;
    type_array_walk_begin(
        &walk, array, first == UINT64_MAX ? end : first, last == UINT64_MAX ? end : last);
    while (found < g->limit && !g->work.stop && type_array_walk_next(&walk, &item)) {
        type_array_view(&element, array->region, &item);
        if (!is_found(g, &element) || g->work.stop)
            continue;
        found++;
        if (!g->with_values)
            cmd_array_out_index(c, item.index);
        else if (!cmd_array_out_pair(c, &item))
            return;
    }
    if (g->work.stop)
        buf_truncate(c->out->buf, c->out->buf->off + pending);
    else
        resp_out_deferred_array(c->out, head, (size_t)found);
}

static bool
report_grep_work(void *c, uint64_t work)
{
    return cmd_step(c, work / WORK_PER_STEP);
}

void
cmd_argrep(struct cmd *c)
{
    struct grep g = {.limit = INT64_MAX};
    struct array_key key;
    uint64_t first, last;
    json_work_begin(&g.work, report_grep_work, c);
    g.reserve = g.work.limit;
    if (read_bound(c, 2, &first) && read_bound(c, 3, &last) && read_options(c, &g) &&
        prepare_predicates(c, &g) && cmd_array_open(c, false, &key))
        search_range(c, &g, &key.value, first, last);
    if (g.work.stop == JSON_STOP_MEMORY)
        cmd_error(c, "OOM not enough process memory for this search");
    else if (g.work.stop && g.work.stop != JSON_STOP_OWNER)
        cmd_error(
            c, "ERR the patterns need too much work; simplify them or search a shorter range");
    for (int i = 0; i < g.count; i++) {
        buf_destroy(&g.predicates[i].folded);
        json_regex_free(&g.predicates[i].regex);
    }
    free(g.predicates);
    buf_destroy(&g.text);
}
