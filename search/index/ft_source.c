/* ft_source.c - reads values from a hash or a JSON document (see ft_source.h). */
#include "search/index/ft_source.h"

#include "lib/json/json_print.h"

static void
release_path(void *path)
{
    json_path_free(path);
}

static bool
report_json_steps(void *work, uint64_t steps)
{
    return ft_step(work, steps);
}

static bool
fail_as_json(struct ft_work *w, const struct json_work *json)
{
    if (json->stop == JSON_STOP_MEMORY)
        return ft_fail_memory(w);
    return ft_fail(w, "A JSON path needs too many steps or too much memory");
}

bool
ft_locator_compile(struct ft_locator *l, struct ft_work *w)
{
    struct json_path *path = ft_alloc(w, 1, sizeof *path);
    if (!path || !ft_defer(w, release_path, path))
        return false;
    struct json_work json;
    struct json_path_error error;
    json_work_begin(&json, report_json_steps, w);
    if (json_path_read(path, l->identifier.bytes, l->identifier.len, &json, &error))
        l->path = path;
    return !json.stop || fail_as_json(w, &json);
}

bool
ft_source_match(const struct ft_source *source, const struct json_path *path,
    struct json_matches *matches, struct ft_work *w)
{
    struct json_work json;
    json_work_begin(&json, report_json_steps, w);
    json_work_allow(&json, source->json->tokens, 0);
    if (!json_match(matches, path, source->json, &json))
        return fail_as_json(w, &json);
    return ft_step(w, 16 + json.done - json.reported);
}

static void
go_to_match(const struct ft_source *source, const struct json_matches *matches, uint32_t i,
    struct json_at *at)
{
    json_at_root(at, source->json);
    json_match_jump(json_match_at(matches, i), at);
}

static bool
append_json(struct buf *out, struct json_at *at, struct ft_work *w)
{
    const size_t before = out->len;
    json_print_value(&(struct json_print){.out = out}, at);
    if (out->len > w->memory_max)
        return ft_fail(w, "A JSON value has more than %zu MiB", w->memory_max >> 20);
    return (!buf_failed(out) || ft_fail_memory(w)) && ft_step(w, (out->len - before) / 8);
}

static bool
show_as(struct ft_value *value, const struct buf *text, struct ft_work *w)
{
    struct ft_text *shown = ft_alloc_raw(w, 1, sizeof *shown);
    if (!shown || buf_failed(text))
        return ft_fail_memory(w);
    *shown = (struct ft_text){text->data, text->len};
    value->shown = shown;
    return ft_keep(w, shown);
}

/* `spare` is an empty buffer. */
static bool
read_json_value(struct json_at *at, struct buf *spare, struct ft_value *value, struct ft_work *w)
{
    struct json_token token;
    json_token_read(json_at_token(at), &token);
    if (token.kind == JSON_NULL || token.kind == JSON_TRUE || token.kind == JSON_FALSE) {
        *value = token.kind == JSON_NULL ? (struct ft_value){.kind = FT_NULL}
                                         : ft_number(token.kind == JSON_TRUE);
        return true;
    }
    if (token.kind == JSON_STRING) {
        struct ft_text text;
        text.bytes = json_at_string(at, spare, &text.len);
        *value = ft_string(text);
        return text.bytes ? ft_keep(w, &value->text) && ft_step(w, text.len / 8)
                          : ft_fail_memory(w);
    }
    if (!append_json(spare, at, w))
        return false;
    *value = ft_string((struct ft_text){spare->data, spare->len});
    double number; /* from its digits: a float of FPHA is 0.1, not 0.100000001 */
    if (!json_token_is_number(&token) || !ft_number_read(value->text, &number))
        return ft_keep(w, &value->text);
    *value = ft_number(number);
    return show_as(value, spare, w);
}

static bool
read_all_matches(const struct ft_source *source, const struct json_matches *matches,
    struct buf *spare, struct ft_value *value, struct ft_work *w)
{
    struct json_at at;
    struct json_token token;
    go_to_match(source, matches, 0, &at);
    json_token_read(json_at_token(&at), &token);
    if (token.kind == JSON_ARRAY && token.count > 0)
        json_at_child(&at, 0);
    if (token.kind == JSON_ARRAY && token.count == 0)
        value->kind = FT_NULL;
    else if (!read_json_value(&at, spare, value, w))
        return false;
    buf_clear(spare, SIZE_MAX);
    for (uint32_t i = 0; i < matches->n; i++) {
        buf_append_str(spare, i ? "," : "[");
        go_to_match(source, matches, i, &at);
        if (!append_json(spare, &at, w))
            return false;
    }
    buf_append_str(spare, "]");
    return show_as(value, spare, w);
}

static bool
load_json(const struct ft_source *source, const struct json_path *path, bool all_matches,
    struct ft_value *value, struct ft_work *w)
{
    struct json_matches matches = {0};
    struct buf spare = {0};
    bool done = ft_source_match(source, path, &matches, w);
    if (done && matches.n && all_matches) {
        done = read_all_matches(source, &matches, &spare, value, w);
    } else if (done && matches.n) {
        struct json_at at;
        go_to_match(source, &matches, 0, &at);
        done = read_json_value(&at, &spare, value, w);
    }
    buf_destroy(&spare);
    json_match_free(&matches);
    return done;
}

bool
ft_source_load(const struct ft_source *source, const struct ft_locator *locator, bool all_matches,
    struct ft_value *value, struct ft_work *w)
{
    *value = (struct ft_value){0};
    if (source->json)
        return !locator->path || load_json(source, locator->path, all_matches, value, w);
    int64_t expiry_ms = 0;
    struct ft_text found;
    if (!source->field(source->arg, locator->identifier, &found, &expiry_ms))
        return ft_step(w, 8);
    *value = ft_string(found);
    return ft_keep(w, &value->text) && ft_step(w, 8 + found.len / 64);
}
