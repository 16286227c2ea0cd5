/* json_regex.c - regular expressions with a bound on their time (see json_regex.h).
 *
 * PCRE2's own match limit bounds nothing: it restarts at each position of the text, and counts a
 * repeated class as one step. So patterns are compiled with a callout in front of each item, and
 * the callouts count the steps.
 *
 * The backtracking matcher runs first, because it is the faster one for most patterns. When it has
 * used as many steps as a linear algorithm would need, the DFA matcher takes over and reads the text
 * once. That needs the pattern in another form (json_pattern.h).
 */
#include "lib/json/json_regex.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "lib/base/xassert.h"
#include "lib/json/json_legacy.h"
#include "lib/json/json_pattern.h"

#define OPTIONS                                                                                    \
    (PCRE2_UTF | PCRE2_UCP | PCRE2_DOLLAR_ENDONLY | PCRE2_NEVER_BACKSLASH_C | PCRE2_AUTO_CALLOUT)
#define LEGACY_OPTIONS (PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C)
#define UNICODE_OPTIONS (PCRE2_UTF | PCRE2_UCP)
#define KEPT_STEPS_MAX 1024u /* a longer match may have taken much memory, so that is freed */
#define HEAP_LIMIT_KIB 16384u
#define FOLDED_MAX (1u << 23) /* characters, about 50 ms: compiling reports no progress */
#define STEPS_PER_MATCH 32u
#define STEPS_PER_ITEM 2u
#define STEPS_PER_STATE 6u
#define STEPS_PER_SCRIPT_BYTE 3u /* measured: a script run looks up the script of each character */
#define READ_BYTES_PER_STEP 3u
#define STEPS_PER_COMPILED_BYTE 64u
#define CLASS_BYTES_PER_STEP 8u   /* PCRE2 goes through a class's ranges one by one */
#define FRAME_BYTES_PER_STEP 128u /* it copies all captures at each point of backtracking */
#define STATES_PER_STEP 2u        /* the DFA matcher compares each state with those before it */
#define INTS_PER_STATE 6u         /* in its workspace */

/* ---- compiling ------------------------------------------------------------------------------- */

/* NULL: see *error. */
static pcre2_code *
compile_pattern(enum json_regex_use use, const struct buf *pattern, uint32_t options, int *error)
{
    size_t at;
    pcre2_compile_context *context = pcre2_compile_context_create(NULL);
    *error = PCRE2_ERROR_HEAP_FAILED;
    pcre2_code *code = NULL;
    bool legacy = use == JSON_REGEX_LEGACY;
    options |= legacy ? LEGACY_OPTIONS : OPTIONS;
    if (use == JSON_REGEX_BYTES)
        options &= ~UNICODE_OPTIONS;
    if (context && !buf_failed(pattern)) {
        pcre2_set_newline(context,
            use == JSON_REGEX_SEARCH || use == JSON_REGEX_MATCH ? PCRE2_NEWLINE_ANYCRLF
                                                                : PCRE2_NEWLINE_LF);
        code = pcre2_compile((const uint8_t *)(pattern->len ? pattern->data : ""), pattern->len,
            options, error, &at, context);
    }
    pcre2_compile_context_free(context);
    return code;
}

static size_t
pattern_info_size(const pcre2_code *code, uint32_t what)
{
    size_t size = 0;
    pcre2_pattern_info(code, what, &size);
    return size;
}

static bool
pattern_contains(const struct buf *pattern, const char *word)
{
    return pattern->len > 0 && memmem(pattern->data, pattern->len, word, strlen(word));
}

/* Estimates the costs of an item that the callouts cannot see. */
static void
estimate_item_costs(struct json_regex *r, struct json_pattern_costs costs)
{
    uint32_t references = 0;
    pcre2_pattern_info(r->backtracking, PCRE2_INFO_BACKREFMAX, &references);
    r->refers_back = references > 0;
    r->has_script_run = pattern_contains(&r->pattern, "(*sr:") ||
        pattern_contains(&r->pattern, "(*asr:") || pattern_contains(&r->pattern, "script_run:");
    r->class_bytes = costs.class_bytes;
    r->item_steps = STEPS_PER_ITEM +
        (costs.repeats / 4 + 1) * (1 + r->class_bytes / CLASS_BYTES_PER_STEP) +
        (uint32_t)pattern_info_size(r->backtracking, PCRE2_INFO_FRAMESIZE) / FRAME_BYTES_PER_STEP;
    r->linear_steps = ((uint32_t)r->pattern.len / 2 + 4 + costs.most_repeats) * STEPS_PER_STATE;
}

static bool
has_pattern(const struct json_regex *r, enum json_regex_use use, const char *pattern, size_t n)
{
    return (r->status == JSON_REGEX_READY || r->status == JSON_REGEX_INVALID) && r->use == use &&
        r->pattern.len == n && (n == 0 || memcmp(r->pattern.data, pattern, n) == 0);
}

enum json_regex_status
json_regex_compile(struct json_regex *r, enum json_regex_use use, const char *pattern, size_t n,
    struct json_work *work)
{
    if (has_pattern(r, use, pattern, n))
        return r->status;
    json_regex_free(r);
    if (use != JSON_REGEX_BYTES &&
        n > (use == JSON_REGEX_LEGACY ? JSON_LEGACY_PATTERN_MAX : JSON_REGEX_MAX))
        return r->status = JSON_REGEX_TOO_LARGE;
    struct json_pattern_costs costs = json_pattern_costs(pattern, n);
    if (use == JSON_REGEX_BYTES) /* a class of bytes is a bitmap */
        costs.folded_characters = costs.class_bytes = 0;
    if (costs.folded_characters > FOLDED_MAX && use != JSON_REGEX_LEGACY)
        return r->status = JSON_REGEX_TOO_LARGE;
    json_work_add(work, (n + 1) * STEPS_PER_COMPILED_BYTE + costs.folded_characters);
    r->use = use;
    buf_append(&r->pattern, pattern, n);
    r->backtracking = compile_pattern(use, &r->pattern,
        use == JSON_REGEX_MATCH ? PCRE2_ANCHORED | PCRE2_ENDANCHORED : 0, &r->error);
    if (!r->backtracking)
        return r->status = r->error == PCRE2_ERROR_HEAP_FAILED ? JSON_REGEX_NO_MEMORY
            : r->error == PCRE2_ERROR_PATTERN_TOO_LARGE        ? JSON_REGEX_TOO_LARGE
                                                               : JSON_REGEX_INVALID;
    json_work_add(work, pattern_info_size(r->backtracking, PCRE2_INFO_SIZE));
    estimate_item_costs(r, costs);
    r->regular = json_pattern_for_automaton(NULL, r->pattern.data, n, false);
    return r->status = JSON_REGEX_READY;
}

/* Clears r->regular if the automaton would be too large. */
static void
compile_automaton(struct json_regex *r, struct json_work *work)
{
    struct buf form = {0};
    int error;
    json_pattern_for_automaton(&form, r->pattern.data, r->pattern.len, r->use == JSON_REGEX_MATCH);
    r->automaton = compile_pattern(r->use, &form, PCRE2_ANCHORED | PCRE2_NO_AUTO_POSSESS, &error);
    json_work_add(work, form.len * STEPS_PER_COMPILED_BYTE);
    buf_destroy(&form);
    if (!r->automaton && error == PCRE2_ERROR_HEAP_FAILED)
        json_work_stop(work, JSON_STOP_MEMORY);
    else if (!r->automaton)
        r->regular = false;
}

void
json_regex_error(const struct json_regex *r, char text[JSON_REGEX_ERROR_MAX])
{
    if (r->status == JSON_REGEX_INVALID)
        pcre2_get_error_message(r->error, (uint8_t *)text, JSON_REGEX_ERROR_MAX);
    else
        snprintf(text, JSON_REGEX_ERROR_MAX,
            "it is longer than %u bytes, or too large once compiled", JSON_REGEX_MAX);
}

void
json_regex_free(struct json_regex *r)
{
    pcre2_code_free(r->backtracking);
    pcre2_code_free(r->automaton);
    pcre2_match_data_free(r->result);
    pcre2_match_context_free(r->context);
    buf_destroy(&r->pattern);
    *r = (struct json_regex){0};
}

/* ---- matching -------------------------------------------------------------------------------- */

/* The state of matching one text. */
struct attempt {
    const struct json_regex *regex;
    struct json_work *work;
    const uint8_t *text;
    size_t n;
    pcre2_match_context *context;
    pcre2_match_data *result;
    size_t position;     /* in the text, at the last callout */
    size_t furthest;     /* the same, at any callout */
    uint64_t give_up_at; /* work->done at which backtracking ends */
    uint32_t states;     /* the automaton's callouts at this position */
};

/* \X{2} may read the rest of the text as one grapheme and then fail, which no callout sees. */
static bool
repeats_graphemes(const struct json_regex *r, const pcre2_callout_block *at)
{
    const char *item = r->pattern.data + at->pattern_position;
    return at->next_item_length > 2 && item[0] == '\\' && item[1] == 'X' &&
        memchr(item, '{', at->next_item_length);
}

/* A repeated item reads many characters between two callouts, so the distance counts too. A back
 * reference may compare as much as any group has captured. */
static int
count_backtracking(pcre2_callout_block *at, void *arg)
{
    struct attempt *a = arg;
    const struct json_regex *r = a->regex;
    size_t now = at->current_position, read = now > a->position ? now - a->position : 0;
    uint64_t steps = r->item_steps +
        read / READ_BYTES_PER_STEP * (1 + r->class_bytes / CLASS_BYTES_PER_STEP);
    a->position = now;
    a->furthest = now > a->furthest ? now : a->furthest;
    if (r->refers_back)
        steps += (a->furthest - at->start_match) / 16;
    if (r->has_script_run)
        steps += (a->furthest - at->start_match) * STEPS_PER_SCRIPT_BYTE;
    if (repeats_graphemes(r, at))
        steps += a->n - now;
    return json_work_add(a->work, steps) && a->work->done < a->give_up_at ? 0 : PCRE2_ERROR_CALLOUT;
}

static int
count_automaton(pcre2_callout_block *at, void *arg)
{
    struct attempt *a = arg;
    const bool advances = at->current_position > a->furthest; /* an assertion may look back */
    a->states = advances ? 0 : a->states + 1;
    a->furthest = advances ? at->current_position : a->furthest;
    uint64_t steps = STEPS_PER_STATE + a->regex->class_bytes / CLASS_BYTES_PER_STEP +
        a->states / STATES_PER_STEP;
    return json_work_add(a->work, steps) ? 0 : PCRE2_ERROR_CALLOUT;
}

/* These two return what PCRE2 returns. */
static int
run_backtracking(struct attempt *a)
{
    const struct json_regex *r = a->regex;
    a->give_up_at = r->regular ? a->work->done + (a->n + 1) * r->linear_steps : UINT64_MAX;
    pcre2_set_callout(a->context, count_backtracking, a);
    return pcre2_match(
        r->backtracking, a->text, a->n, 0, PCRE2_NO_UTF_CHECK, a->result, a->context);
}

static int
run_automaton(struct attempt *a)
{
    /* A state is an offset into the compiled pattern, and may be listed twice. */
    size_t ints = 2 * INTS_PER_STATE * pattern_info_size(a->regex->automaton, PCRE2_INFO_SIZE);
    int *workspace = malloc(ints * sizeof *workspace);
    if (!workspace)
        return PCRE2_ERROR_NOMEMORY;
    a->furthest = 0;
    pcre2_set_callout(a->context, count_automaton, a);
    int found = pcre2_dfa_match(a->regex->automaton, a->text, a->n, 0,
        PCRE2_NO_UTF_CHECK | PCRE2_DFA_SHORTEST, a->result, a->context, workspace, ints);
    free(workspace);
    return found;
}

static int
run_matchers(struct json_regex *r, struct attempt *a)
{
    pcre2_set_heap_limit(a->context, HEAP_LIMIT_KIB);
    pcre2_set_match_limit(a->context, UINT32_MAX);
    int found = run_backtracking(a);
    if (found >= PCRE2_ERROR_NOMATCH || a->work->stop || !r->regular)
        return found;
    if (!r->automaton)
        compile_automaton(r, a->work);
    return r->automaton ? run_automaton(a) : run_backtracking(a);
}

bool
json_regex_matches(struct json_regex *r, const char *text, size_t n, struct json_work *work)
{
    xassert(r->status == JSON_REGEX_READY);
    json_work_allow_search(work, n);
    if (!json_work_add(work, STEPS_PER_MATCH + n / 4)) /* PCRE2 looks for a first character */
        return false;
    const uint64_t began = work->done;
    r->context = r->context ? r->context : pcre2_match_context_create(NULL);
    r->result = r->result ? r->result : pcre2_match_data_create(1, NULL);
    struct attempt a = {.regex = r,
        .work = work,
        .text = (const uint8_t *)text,
        .n = n,
        .context = r->context,
        .result = r->result};
    int found = a.context && a.result ? run_matchers(r, &a) : PCRE2_ERROR_NOMEMORY;
    if (work->done - began > KEPT_STEPS_MAX) {
        pcre2_match_data_free(r->result);
        r->result = NULL;
    }
    if (work->stop == JSON_STOP_STEPS)
        work->stop = JSON_STOP_REGEX;
    if (found < PCRE2_ERROR_NOMATCH)
        json_work_stop(work, found == PCRE2_ERROR_NOMEMORY ? JSON_STOP_MEMORY : JSON_STOP_REGEX);
    return found >= 0;
}
