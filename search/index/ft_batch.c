/* ft_batch.c - copies and checks the indexed values of keys (see ft_batch.h).
 *
 * The functions that take values return false if the document does not fit, and also if the work
 * has stopped; ft_batch_add tells the two apart.
 */
#include "search/index/ft_batch.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "search/base/ft_expression.h"
#include "search/base/ft_functions.h"
#include "search/base/ft_geometry.h"
#include "search/base/ft_words.h"
#include "search/index/ft_vector.h"

#define STEPS_A_BYTE 16u

/* One document while it is being read. */
struct intake {
    const struct ft_schema *schema;
    const struct ft_source *source;
    struct ft_document *document;
    const struct ft_field *field; /* the one that is being read */
    struct ft_values *values;     /* of that field */
    size_t bytes, text_bytes;
    struct json_matches matches;
    struct buf string; /* a long string of JSON, in one piece */
    struct ft_work *work;
    /* For paths, shapes and FILTER: an error there is the document's, and must not stop the batch. */
    struct ft_work trial;
    uint64_t trial_steps; /* that it has reported */
};

static bool
misfit(struct intake *in, const char *reason, struct ft_text detail)
{
    char line[FT_ERROR_MAX];
    snprintf(line, sizeof line, detail.bytes ? "%s: '%.*s'" : "%s%.*s", reason, FT_SHOW(detail));
    for (char *c = line; *c; c++)
        if ((unsigned char)*c < ' ')
            *c = ' ';
    struct ft_text kept = {line, strlen(line)};
    in->document->verdict = FT_MISFIT;
    in->document->field = in->field;
    in->document->reason = ft_keep(in->work, &kept) ? kept.bytes : "";
    return false;
}

static bool
misfit_plainly(struct intake *in, const char *reason)
{
    return misfit(in, reason, (struct ft_text){0});
}

/* After a failure of the trial: passes on what is not the document's fault. */
static bool
trial_failed(struct intake *in)
{
    if (in->trial.stop == FT_STOP_ERROR)
        return misfit_plainly(in, in->trial.error);
    return ft_fail_as(in->work, &in->trial);
}

static void
fingerprint(struct intake *in, const void *bytes, size_t len)
{
    uint64_t *print = &in->document->facts.fingerprint;
    *print = ft_text_hash((struct ft_text){bytes, len}, *print);
}

/* Counts a value of the current field. */
static bool
account(struct intake *in, const void *bytes, size_t len)
{
    in->bytes += len + sizeof(struct ft_text);
    if (in->bytes > FT_BATCH_BYTES_MAX)
        return misfit_plainly(in, "The document has more than 32 MiB of indexed values");
    fingerprint(in, bytes, len);
    return ft_step(in->work, 4 + len / 64);
}

static bool
add_number(struct intake *in, double number)
{
    struct ft_values *v = in->values;
    if (!account(in, &number, sizeof number) ||
        !(v->numbers = ft_grow(in->work, v->numbers, v->count, sizeof number)))
        return false;
    v->numbers[v->count++] = number;
    return true;
}

static bool
add_text(struct intake *in, struct ft_text text)
{
    struct ft_values *v = in->values;
    if (!account(in, text.bytes, text.len) || !ft_keep(in->work, &text) ||
        !(v->texts = ft_grow(in->work, v->texts, v->count, sizeof text)))
        return false;
    v->texts[v->count++] = text;
    return true;
}

static bool
add_vector(struct intake *in, struct ft_text blob)
{
    const struct ft_vector_format *format = &in->field->vector;
    if (blob.len != ft_vector_bytes(format)) {
        char reason[96];
        snprintf(reason, sizeof reason,
            "Could not add vector with blob size %zu (expected size %u)", blob.len,
            ft_vector_bytes(format));
        return misfit_plainly(in, reason);
    }
    struct ft_arena mark = in->work->scratch;
    double *numbers = ft_scratch(in->work, format->dim, sizeof *numbers);
    if (!numbers)
        return false;
    ft_vector_decode(format, blob.bytes, numbers);
    bool finite = ft_vector_is_finite(format, numbers);
    ft_scratch_release(in->work, mark);
    return finite ? add_text(in, blob) : misfit_plainly(in, "A vector has NaN or infinity");
}

static bool
add_shape(struct intake *in, struct ft_text wkt)
{
    struct ft_values *v = in->values;
    struct ft_shape shape;
    if (v->count > 0)
        return misfit_plainly(in, "A GEOSHAPE field takes only one shape");
    const uint64_t steps_before = in->trial_steps;
    const bool is_valid = ft_shape_read(&shape, wkt, in->field->spherical, &in->trial) &&
        ft_geometry_check(shape, &in->trial);
    /* Callers bound their time under locks by the batch's bytes, and a small shape can be slow. */
    in->bytes += (in->trial_steps - steps_before) / STEPS_A_BYTE;
    if (!is_valid)
        return trial_failed(in);
    const size_t bytes = shape.count * sizeof *shape.pairs;
    if (!account(in, shape.pairs, bytes) || !(v->numbers = ft_alloc_raw(in->work, bytes, 1)))
        return false;
    memcpy(v->numbers, shape.pairs, bytes);
    v->count = 2 * shape.count;
    return true;
}

static bool
add_string(struct intake *in, struct ft_text text)
{
    double number;
    struct geo_place place;
    switch (in->field->type) {
    case FT_TYPE_NUMERIC:
        return ft_number_read(text, &number) ? add_number(in, number)
                                             : misfit(in, "Invalid numeric value", text);
    case FT_TYPE_GEO:
        return ft_place_read(text, &place) ? add_number(in, (double)geo_cell(place))
                                           : misfit(in, "Invalid geo string", text);
    case FT_TYPE_VECTOR:
        return add_vector(in, text);
    case FT_TYPE_SHAPE:
        return add_shape(in, text);
    default:
        in->text_bytes += text.len;
        return in->text_bytes <= FT_DOCUMENT_TEXT_MAX
            ? add_text(in, text)
            : misfit_plainly(in, "The document has more than 16 MiB of text");
    }
}

/* ---- hashes ---- */

/* Also notes the field's expiry. */
static bool
find_in_hash(struct intake *in, struct ft_text name, struct ft_text *value)
{
    int64_t expiry_ms = 0, *earliest_ms = &in->document->facts.field_expiry_ms;
    if (!in->source->field(in->source->arg, name, value, &expiry_ms))
        return false;
    if (expiry_ms && (!*earliest_ms || expiry_ms < *earliest_ms))
        *earliest_ms = expiry_ms;
    if (!value->len)
        value->bytes = "";
    return true;
}

static bool
take_hash_field(struct intake *in)
{
    struct ft_text value;
    in->values->present = find_in_hash(in, in->field->locator.identifier, &value);
    return !in->values->present || add_string(in, value);
}

/* ---- JSON ---- */

static bool
take_json_scalar(struct intake *in, const struct json_at *at)
{
    enum ft_type type = in->field->type;
    struct json_token token;
    json_token_read(json_at_token(at), &token);
    if (token.kind == JSON_NULL)
        return true;
    if (json_token_is_number(&token) && type == FT_TYPE_NUMERIC)
        return add_number(in, json_token_real(&token));
    if ((token.kind == JSON_TRUE || token.kind == JSON_FALSE) && type == FT_TYPE_TAG) {
        in->values->first_is_boolean |= in->values->count == 0;
        return add_string(in, token.kind == JSON_TRUE ? FT_TEXT("true") : FT_TEXT("false"));
    }
    if (token.kind != JSON_STRING || type == FT_TYPE_NUMERIC || type == FT_TYPE_VECTOR)
        return misfit_plainly(in, "Invalid JSON type for the field's type");
    struct ft_text text;
    text.bytes = json_at_string(at, &in->string, &text.len);
    return text.bytes ? add_string(in, text) : ft_fail_memory(in->work);
}

static void
go_to_match(struct intake *in, uint32_t i, struct json_at *at)
{
    json_at_root(at, in->source->json);
    json_match_jump(json_match_at(&in->matches, i), at);
}

/* The elements are those of the array at *at, or with NULL all the matches. */
static bool
take_json_vector(struct intake *in, struct json_at *at, uint32_t count)
{
    const struct ft_vector_format *format = &in->field->vector;
    if (count != format->dim)
        return misfit_plainly(in, "Invalid vector length");
    buf_clear(&in->string, SIZE_MAX);
    if (!buf_reserve(&in->string, ft_vector_bytes(format)))
        return ft_fail_memory(in->work);
    for (uint32_t i = 0; i < count; i++) {
        struct json_at match;
        struct json_token token;
        if (at)
            json_at_step(at);
        else
            go_to_match(in, i, &match);
        json_token_read(json_at_token(at ? at : &match), &token);
        if (!json_token_is_number(&token) ||
            !ft_vector_encode(format, json_token_real(&token), i, in->string.data))
            return misfit_plainly(in, "Invalid vector element");
    }
    return add_text(in, (struct ft_text){in->string.data, ft_vector_bytes(format)});
}

static bool
take_json_match(struct intake *in, struct json_at *at)
{
    struct json_token token;
    json_token_read(json_at_token(at), &token);
    if (token.kind == JSON_ARRAY && in->field->type == FT_TYPE_VECTOR)
        return take_json_vector(in, at, token.count);
    if (token.kind != JSON_ARRAY)
        return take_json_scalar(in, at);
    if (token.count)
        json_at_child(at, 0);
    for (uint32_t i = 0; i < token.count; i++) {
        if (i)
            json_at_pass(at);
        if (!take_json_scalar(in, at) || !ft_step(in->work, 1))
            return false;
    }
    return true;
}

static bool
take_json_field(struct intake *in)
{
    if (!ft_source_match(in->source, in->field->locator.path, &in->matches, &in->trial))
        return trial_failed(in);
    in->values->present = in->matches.n > 0;
    for (uint32_t i = 0; i < in->matches.n; i++) {
        struct json_at at;
        go_to_match(in, i, &at);
        enum json_kind kind = json_at_kind(&at);
        if (!i && in->field->type == FT_TYPE_VECTOR && kind >= JSON_INTEGER && kind <= JSON_DOUBLE)
            return take_json_vector(in, NULL, in->matches.n);
        if (!take_json_match(in, &at))
            return false;
    }
    return true;
}

/* ---- the rules of the index ---- */

/* The value lasts as long as the trial; it is absent if the key or the index has none. */
static bool
load_for_rule(struct intake *in, const struct ft_locator *locator, struct ft_value *value)
{
    *value = (struct ft_value){0};
    if (!locator->identifier.bytes)
        return true;
    struct ft_text found;
    if (in->source->json)
        return ft_source_load(in->source, locator, false, value, &in->trial) || trial_failed(in);
    if (!find_in_hash(in, locator->identifier, &found))
        return true;
    *value = ft_string(found);
    return ft_keep(&in->trial, &value->text) || trial_failed(in);
}

/* An expression that cannot be evaluated is false. */
static bool
pass_filter(struct intake *in)
{
    const struct ft_schema *s = in->schema;
    struct ft_value result, *row = ft_alloc(&in->trial, s->filter_input_count, sizeof *row);
    if (!row)
        return trial_failed(in);
    for (uint32_t i = 0; i < s->filter_input_count; i++) {
        const struct ft_filter_input *input = &s->filter_inputs[i];
        double number;
        row[i] = ft_string(in->document->key);
        if (!ft_text_equal(input->locator.identifier, FT_TEXT("__key")) &&
            !load_for_rule(in, &input->locator, &row[i]))
            return false;
        if (input->is_numeric && ft_value_to_number(&row[i], &number))
            row[i] = ft_number(number);
    }
    if (ft_expression_evaluate(s->filter, row, &result, &in->trial) && ft_value_is_true(&result))
        return true;
    in->document->verdict = FT_FILTERED;
    return in->trial.stop > FT_STOP_ERROR && trial_failed(in);
}

/* A score or a language that is none leaves the index's own. */
static bool
take_score_and_language(struct intake *in)
{
    struct ft_document *d = in->document;
    struct ft_value score, language;
    double number;
    if (!load_for_rule(in, &in->schema->score_field, &score) ||
        !load_for_rule(in, &in->schema->language_field, &language))
        return false;
    if (ft_value_to_number(&score, &number) && fabs(number) < 1e30)
        d->score = (float)number;
    if (language.kind == FT_STRING)
        ft_language_find(language.text, &d->language);
    fingerprint(in, &d->score, sizeof d->score);
    fingerprint(in, &d->language, sizeof d->language);
    return true;
}

static void
take_document(struct intake *in)
{
    if ((in->schema->filter && !pass_filter(in)) || !take_score_and_language(in))
        return;
    for (uint32_t i = 0; i < in->schema->field_count; i++) {
        in->field = &in->schema->fields[i];
        in->values = &in->document->values[i];
        bool ignored = in->field->noindex && !in->field->sortable;
        if (!ignored && !(in->source->json ? take_json_field(in) : take_hash_field(in)))
            return;
        uint32_t end_of_field = in->values->count * 4 + in->values->first_is_boolean * 2u +
            in->values->present;
        fingerprint(in, &end_of_field, sizeof end_of_field);
    }
}

static bool
report_trial(void *intake, uint64_t steps)
{
    struct intake *in = intake;
    in->trial_steps += steps;
    return ft_step(in->work, steps);
}

struct ft_document *
ft_batch_add(struct ft_batch *b, struct ft_text key, uint64_t stamp, int64_t expiry_ms,
    const struct ft_source *source, struct ft_work *w)
{
    struct ft_document *documents = ft_grow(w, b->documents, b->count, sizeof *documents);
    struct ft_values *values = ft_alloc(w, b->schema->field_count, sizeof *values);
    if (!documents || !values || !ft_keep(w, &key))
        return NULL;
    b->documents = documents;
    struct ft_document *d = &documents[b->count];
    *d = (struct ft_document){.key = key,
        .facts = {.stamp = stamp, .expiry_ms = expiry_ms},
        .score = (float)b->schema->score,
        .language = b->schema->language,
        .values = values};
    struct intake in = {.schema = b->schema, .source = source, .document = d, .work = w};
    ft_work_begin(&in.trial, report_trial, &in);
    take_document(&in);
    ft_step(w, in.trial.stop ? 0 : in.trial.steps);
    ft_work_end(&in.trial);
    json_match_free(&in.matches);
    buf_destroy(&in.string);
    if (w->stop)
        return NULL;
    b->bytes += in.bytes + key.len;
    b->count++;
    return d;
}
