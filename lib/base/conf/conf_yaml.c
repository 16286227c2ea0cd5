/* conf_yaml.c - configuration files in YAML (see conf_yaml.h).
 *
 * The reader follows libyaml's events and builds no tree, so DEPTH_MAX bounds its recursion. It
 * stops at the first entry that the caller refuses, so the list of keys that it has seen is no
 * longer than the caller's list of names.
 */
#include "lib/base/conf/conf_yaml.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <yaml.h>

#define DEPTH_MAX 4      /* of mappings in mappings */
#define KEY_PATH_MAX 128 /* of a key with its groups and their dots */
#define KEYS_MAX 1024
#define FORM_OF_A_SETTING "a setting is written 'name: value' in YAML, with a space after the colon"
#define NBSP "\xc2\xa0"

struct reading {
    yaml_parser_t parser;
    yaml_event_t event; /* the current one */
    const char *text, *file;
    conf_entry_fn *fn;
    void *arg;
    char *error;
    char value[CONF_TEXT_MAX];
    char seen[KEYS_MAX][KEY_PATH_MAX];
    unsigned keys;
};

static unsigned
line_of_event(const struct reading *r)
{
    return (unsigned)r->event.start_mark.line + 1;
}

__attribute__((format(printf, 3, 4))) static bool
refuse_line(const struct reading *r, unsigned line, const char *format, ...)
{
    char what[CONF_ERROR_MAX / 2];
    va_list ap;
    va_start(ap, format);
    vsnprintf(what, sizeof what, format, ap);
    va_end(ap);
    snprintf(r->error, CONF_ERROR_MAX, "%.200s:%u: %s", r->file, line, what);
    return false;
}

static bool
refuse_syntax(const struct reading *r)
{
    const yaml_parser_t *p = &r->parser;
    const char *problem = p->problem ? p->problem : "no memory";
    if (p->context && strstr(p->context, "simple key")) /* the problem is seen a line later */
        return refuse_line(r, (unsigned)p->context_mark.line + 1, FORM_OF_A_SETTING);
    if (p->error != YAML_READER_ERROR)
        return refuse_line(r, (unsigned)p->problem_mark.line + 1,
            "not YAML: %s; indent with spaces, not tabs, and put a value with special characters "
            "in quotes",
            problem);
    unsigned line = 1; /* for a wrong byte libyaml gives an offset, and no line */
    for (size_t i = 0; i < p->problem_offset; i++)
        line += r->text[i] == '\n';
    return refuse_line(r, line, "%s; save the file as UTF-8 text", problem);
}

static bool
is_quoted(const yaml_event_t *e)
{
    return e->data.scalar.style == YAML_SINGLE_QUOTED_SCALAR_STYLE ||
        e->data.scalar.style == YAML_DOUBLE_QUOTED_SCALAR_STYLE;
}

/* YAML changes some texts silently, and a password would then not be what its author sees. Returns
 * the advice for such a scalar, or NULL. */
static const char *
scalar_mistake(const yaml_event_t *e)
{
    const char *text = (const char *)e->data.scalar.value, *tag = (const char *)e->data.scalar.tag;
    if (strlen(text) != e->data.scalar.length)
        return "a string contains a NUL byte: remove it";
    if (e->data.scalar.anchor || (tag && strcmp(tag, YAML_STR_TAG) != 0))
        return "anchors and tags are not supported: put a value that begins with & or ! in quotes";
    if (is_quoted(e))
        return NULL;
    if (strstr(text, NBSP)) /* copied from a web page */
        return "the line has a no-break space: replace it with a normal space";
    if (strstr(text, "${"))
        return "variables are not expanded: set the parameter's own KVSTASH_ variable instead";
    return NULL;
}

static bool
next_event(struct reading *r)
{
    const char *wrong = NULL;
    yaml_event_delete(&r->event);
    if (!yaml_parser_parse(&r->parser, &r->event))
        return refuse_syntax(r);
    if (r->event.type == YAML_ALIAS_EVENT)
        wrong = "aliases are not supported: write the value itself, in quotes if it begins with *";
    else if (r->event.type == YAML_SCALAR_EVENT)
        wrong = scalar_mistake(&r->event);
    return !wrong || refuse_line(r, line_of_event(r), "%s", wrong);
}

/* ---- values --------------------------------------------------------------------------------- */

/* Is the current event one of these two words, without quotes? */
static bool
is_plain_word(const struct reading *r, const char *one, const char *other)
{
    if (r->event.type != YAML_SCALAR_EVENT || !r->event.data.scalar.plain_implicit)
        return false;
    const char *word = (const char *)r->event.data.scalar.value;
    return strcasecmp(word, one) == 0 || strcasecmp(word, other) == 0;
}

static bool
is_null(const struct reading *r)
{
    return is_plain_word(r, "", "~") || is_plain_word(r, "null", "null");
}

/* No setting has line breaks: those between lines become spaces, and the last ones are dropped. */
static void
join_lines(char *text)
{
    for (size_t len = strlen(text); len > 0 && text[len - 1] == '\n'; len--)
        text[len - 1] = '\0';
    for (char *at = strchr(text, '\n'); at; at = strchr(at, '\n'))
        *at = ' ';
}

/* Adds the current event to the entry's words. */
static bool
add_word(struct reading *r, struct conf_entry *e)
{
    if (r->event.type != YAML_SCALAR_EVENT || is_null(r))
        return refuse_line(r, line_of_event(r), "'%s' takes a value, or a list of values", e->name);
    size_t len = strlen(r->value);
    if (len + r->event.data.scalar.length + 2 > sizeof r->value)
        return refuse_line(r, line_of_event(r), "the value of '%s' is too long", e->name);
    snprintf(r->value + len, sizeof r->value - len, "%s%s", e->count++ > 0 ? " " : "",
        (const char *)r->event.data.scalar.value);
    bool is_block = r->event.data.scalar.style != YAML_PLAIN_SCALAR_STYLE;
    if (!is_quoted(&r->event) && (is_block || r->event.end_mark.line != r->event.start_mark.line)) {
        e->is_wrapped = true;
        join_lines(r->value + len);
    }
    return true;
}

/* The current event begins the entry's value, which is no mapping. */
static bool
read_value(struct reading *r, struct conf_entry e)
{
    r->value[0] = '\0';
    e.text = e.written = r->value;
    if (r->event.type == YAML_SEQUENCE_START_EVENT) {
        bool ok;
        e.is_list = true;
        while ((ok = next_event(r)) && r->event.type != YAML_SEQUENCE_END_EVENT)
            if (!add_word(r, &e))
                return false;
        return ok && r->fn(r->arg, &e);
    }
    if (!is_null(r) && !add_word(r, &e))
        return false;
    if (is_plain_word(r, "true", "on"))
        e.text = "yes";
    else if (is_plain_word(r, "false", "off"))
        e.text = "no";
    return r->fn(r->arg, &e);
}

/* ---- mappings ------------------------------------------------------------------------------- */

/* The current event is a key. Returns it with its group in front, or NULL after an error. */
static const char *
note_key(struct reading *r, const char *group)
{
    char path[KEY_PATH_MAX];
    const char *wrong = NULL;
    if (r->event.type != YAML_SCALAR_EVENT || r->keys == KEYS_MAX) {
        refuse_line(r, line_of_event(r), "this is not the name of a setting");
        return NULL;
    }
    if (snprintf(path, sizeof path, "%s%s%s", group ? group : "", group ? "." : "",
            (const char *)r->event.data.scalar.value) >= KEY_PATH_MAX)
        wrong = "is too long for the name of a setting";
    for (unsigned i = 0; i < r->keys && !wrong; i++)
        if (strcasecmp(r->seen[i], path) == 0)
            wrong = "appears twice: keep one";
    if (!wrong)
        return memcpy(r->seen[r->keys++], path, sizeof path);
    refuse_line(r, line_of_event(r), "'%s' %s", path, wrong);
    return NULL;
}

/* The current event begins a mapping. */
static bool
read_mapping(struct reading *r, const char *group, int depth) /* NOLINT(misc-no-recursion) */
{
    if (depth == DEPTH_MAX)
        return refuse_line(r, line_of_event(r), "'%s' cannot contain nested settings", group);
    while (next_event(r)) {
        if (r->event.type == YAML_MAPPING_END_EVENT)
            return true;
        struct conf_entry e = {.group = group, .file = r->file, .line = line_of_event(r)};
        const char *path = note_key(r, group);
        if (!path || !next_event(r))
            return false;
        e.name = group ? path + strlen(group) + 1 : path;
        bool nested = r->event.type == YAML_MAPPING_START_EVENT;
        unsigned keys = r->keys;
        if (!(nested ? read_mapping(r, path, depth + 1) : read_value(r, e)))
            return false;
        e.text = e.written = "";
        if (nested && r->keys == keys && !r->fn(r->arg, &e)) /* {} is a key without a value */
            return false;
    }
    return false;
}

/* A document without content does not count: people end a file with "---". */
static bool
read_stream(struct reading *r)
{
    bool has_settings = false;
    while (next_event(r)) {
        yaml_event_type_t type = r->event.type;
        if (type == YAML_STREAM_END_EVENT)
            return true;
        if (type == YAML_SEQUENCE_START_EVENT || (type == YAML_SCALAR_EVENT && !is_null(r)))
            return refuse_line(r, line_of_event(r), FORM_OF_A_SETTING);
        if (type != YAML_MAPPING_START_EVENT)
            continue;
        if (has_settings)
            return refuse_line(
                r, line_of_event(r), "a second document is not allowed: remove the ---");
        has_settings = true;
        if (!read_mapping(r, NULL, 0))
            return false;
    }
    return false;
}

bool
conf_yaml_read_text(const char *text, size_t n, const char *file, conf_entry_fn *fn, void *arg,
    char error[CONF_ERROR_MAX])
{
    struct reading *r = calloc(1, sizeof *r);
    error[0] = '\0';
    if (!r || !yaml_parser_initialize(&r->parser)) {
        snprintf(error, CONF_ERROR_MAX, "cannot read %s: out of memory", file);
        free(r);
        return false;
    }
    r->text = text;
    r->file = file;
    r->fn = fn;
    r->arg = arg;
    r->error = error;
    yaml_parser_set_input_string(&r->parser, (const unsigned char *)text, n);
    bool ok = read_stream(r);
    yaml_event_delete(&r->event);
    yaml_parser_delete(&r->parser);
    free(r);
    return ok;
}

/* ---- which syntax --------------------------------------------------------------------------- */

static const char *
skip_blanks_and_comments(const char *at, const char *end)
{
    while (at < end && (isspace((unsigned char)*at) || *at == '#')) {
        const char *last = *at == '#' ? memchr(at, '\n', (size_t)(end - at)) : at;
        at = last ? last + 1 : end;
    }
    return at;
}

static bool
begins_with(const char *at, const char *end, const char *word)
{
    return (size_t)(end - at) >= strlen(word) && memcmp(at, word, strlen(word)) == 0;
}

bool
conf_is_yaml(const char *file, const char *text, size_t n)
{
    const char *suffix = strrchr(file, '.'), *end = text + n;
    if (suffix && (strcasecmp(suffix, ".yaml") == 0 || strcasecmp(suffix, ".yml") == 0))
        return true;
    const char *name = skip_blanks_and_comments(text, end), *at = name;
    if (begins_with(name, end, "---"))
        return true;
    while (at < end && (isalnum((unsigned char)*at) || *at == '-' || *at == '_' || *at == '.'))
        at++;
    if (at == name || end - at < 2 || at[0] != ':' || !isspace((unsigned char)at[1]))
        return false;
    /* A file of libconfig begins with a group, whose brace follows the colon or a comment. */
    at = skip_blanks_and_comments(at + 1, end);
    return !begins_with(at, end, "{") && !begins_with(at, end, "//") && !begins_with(at, end, "/*");
}
