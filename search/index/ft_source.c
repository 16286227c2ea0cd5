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
print_match(
    const struct ft_source *source, const struct json_place *place, bool bare, struct buf *out)
{
    struct json_at at;
    json_at_root(&at, source->json);
    json_match_jump(place, &at);
    enum json_kind kind = json_at_kind(&at);
    if (bare && kind == JSON_STRING) {
        struct json_parts parts;
        for (json_parts_begin(&parts, &at); json_parts_fill(&parts);
             json_parts_take(&parts, parts.n))
            buf_append(out, parts.bytes, parts.n);
    } else if (bare && (kind == JSON_TRUE || kind == JSON_FALSE)) {
        buf_append_str(out, kind == JSON_TRUE ? "1" : "0");
    } else {
        json_print_value(&(struct json_print){.out = out}, &at);
    }
}

static bool
print_matches(const struct ft_source *source, const struct json_matches *matches, bool all,
    struct buf *out, struct ft_work *w)
{
    for (uint32_t i = 0; i < (all ? matches->n : 1); i++) {
        size_t before = out->len;
        if (all)
            buf_append_str(out, i ? "," : "[");
        print_match(source, json_match_at(matches, i), !all, out);
        if (out->len > w->memory_max)
            return ft_fail(w, "A JSON value has more than %zu MiB", w->memory_max >> 20);
        if (!ft_step(w, (out->len - before) / 8))
            return false;
    }
    if (all)
        buf_append_str(out, "]");
    return !buf_failed(out) || ft_fail_memory(w);
}

static bool
load_json(const struct ft_source *source, const struct json_path *path, bool all_matches,
    struct ft_text *value, struct ft_work *w)
{
    struct json_matches matches = {0};
    struct buf out = {0};
    bool done = ft_source_match(source, path, &matches, w);
    if (done && matches.n) {
        done = print_matches(source, &matches, all_matches, &out, w);
        *value = (struct ft_text){out.data, out.len};
        done = done && ft_keep(w, value);
    }
    buf_destroy(&out);
    json_match_free(&matches);
    return done;
}

bool
ft_source_load(const struct ft_source *source, const struct ft_locator *locator, bool all_matches,
    struct ft_text *value, struct ft_work *w)
{
    *value = (struct ft_text){0};
    if (source->json)
        return !locator->path || load_json(source, locator->path, all_matches, value, w);
    int64_t expiry_ms = 0;
    struct ft_text found;
    if (!source->field(source->arg, locator->identifier, &found, &expiry_ms))
        return ft_step(w, 8);
    *value = found;
    return ft_keep(w, value) && ft_step(w, 8 + value->len / 64);
}
