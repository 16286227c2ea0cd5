/* json_call.c - see json_call.h.
 *
 * Source of the errors: the replies of RedisJSON. Those of its parser have no code in front.
 */
#include "types/json/json_call.h"

#include "lib/base/sort_steps.h"
#include "lib/base/xassert.h"
#include "runtime/exec/replay.h"
#include "runtime/long/stored.h"

#define SHOWN 100         /* bytes of a path in an error, on either side of the fault */
#define WORK_PER_STEP 64u /* steps of json_work.h in one of cmd_step */
#define ARGUMENTS_PER_PROGRESS 64
#define LONG_ARGUMENT 4096u      /* bytes */
#define TEXT_BYTES_PER_STEP 256u /* that are stored */

static struct json_path path;
static struct json_matches matches;

void
json_call_no_memory(struct cmd *c)
{
    if (c->tx->active)
        c->tx->want = SHM_WANT_HEAP;
    else
        c->out->buf->failed = true;
}

static bool
report_work(void *c, uint64_t steps)
{
    return cmd_step(c, steps / WORK_PER_STEP);
}

bool
json_call_stopped(struct json_call *j)
{
    switch (j->work.stop) {
    case JSON_STOP_NONE:
        xassert(!"the work has stopped");
        break;
    case JSON_STOP_OWNER: /* the command runs again */
        break;
    case JSON_STOP_MEMORY:
        json_call_no_memory(j->c);
        break;
    case JSON_STOP_STEPS:
    case JSON_STOP_PLACES:
        cmd_error(j->c,
            "ERR the path matches or scans too many values; the limit is %u matches, including "
            "intermediate ones",
            JSON_PLACES_MAX);
        break;
    case JSON_STOP_REGEX:
        cmd_error(
            j->c, "ERR the regular expression takes too long; simplify it, or search less text");
        break;
    case JSON_STOP_PATTERN:
        cmd_error(j->c,
            "ERR a regular expression in the document is longer than %u bytes, or too large "
            "once compiled",
            JSON_REGEX_MAX);
    }
    return false;
}

bool
json_call_path(struct json_call *j, struct cmd *c, int i)
{
    *j = (struct json_call){.c = c, .path = &path, .found = &matches};
    json_work_begin(&j->work, report_work, c);
    j->work.legacy = replay_is_from_kvstash(c);
    path.lenient = replay_is(c);
    if (path.lenient) /* the server that ran it first had its own limit */
        j->work.limit = JSON_WORK_UNLIMITED;
    return json_call_next_path(j, i);
}

bool
json_call_next_path(struct json_call *j, int i)
{
    struct json_path_error e;
    j->text = i < j->c->argc ? cmd_arg(j->c, i) : ".";
    j->len = i < j->c->argc ? cmd_arg_len(j->c, i) : 1;
    if (json_path_read(&path, j->text, j->len, &j->work, &e))
        return true;
    if (j->work.stop)
        return json_call_stopped(j);
    size_t from = e.at > SHOWN ? e.at - SHOWN : 0, rest = j->len - e.at;
    cmd_error(j->c, "ERR Error occurred on position %zu, \"%.*s ---->>>> %.*s\", %s", e.at + 1,
        (int)(e.at - from), j->text + from, (int)(rest < SHOWN ? rest : SHOWN), j->text + e.at,
        e.why);
    return false;
}

void
json_call_open_document(struct json_call *j)
{
    type_json_open(&j->doc, &j->at);
    json_work_allow(&j->work, j->doc.doc.tokens, type_json_bytes(&j->doc));
}

bool
json_call_open(struct json_call *j, unsigned k, bool for_write)
{
    if (!keyspace_open(j->c, k, SHM_TYPE_JSON, for_write, &j->ref, &j->at) ||
        (for_write && !stored_change(j->c, &j->ref, &j->at)))
        return false;
    if (j->at.entry)
        json_call_open_document(j);
    return true;
}

bool
json_call_match(struct json_call *j)
{
    if (!json_match(j->found, j->path, &j->doc.doc, &j->work))
        return json_call_stopped(j);
    return cmd_step(j->c, j->found->n); /* the command does something for each */
}

void
json_call_go(struct json_call *j, uint32_t i, struct json_at *at)
{
    *at = j->found->root;
    json_match_jump(json_match_at(j->found, i), at);
}

static int
compare_places(const void *a, const void *b, void *unused)
{
    const struct json_place *p = a, *q = b;
    (void)unused;
    return (p->index > q->index) - (p->index < q->index);
}

bool
json_call_outermost(struct json_call *j, struct buf *places)
{
    struct json_at at = j->found->root;
    uint32_t end = 0, n = 0;
    if (j->found->n == 0)
        return true;
    buf_append(places, json_match_at(j->found, 0), j->found->n * sizeof(struct json_place));
    if (buf_failed(places)) {
        json_call_no_memory(j->c);
        return false;
    }
    struct json_place *p = (struct json_place *)(void *)places->data;
    sort_steps(p, j->found->n, sizeof *p, compare_places, NULL, cmd_progress_callback, j->c);
    for (uint32_t i = 0; i < j->found->n; i++) {
        if (p[i].index < end)
            continue;
        json_match_jump(&p[i], &at);
        end = p[i].index + 1 + json_token_below(json_at_token(&at));
        p[n++] = p[i];
    }
    buf_truncate(places, n * sizeof *p);
    return true;
}

/* Adds up the text of the matches. */
static bool
measure_matches(struct json_call *j, uint64_t *bytes)
{
    struct buf places = {0};
    bool ok = json_call_outermost(j, &places);
    const struct json_place *p = (const struct json_place *)(const void *)places.data;
    for (size_t i = 0; ok && i < places.len / sizeof *p; i++)
        *bytes += type_json_text_at(&j->doc, &p[i]);
    buf_destroy(&places);
    return ok;
}

bool
json_call_may_write(struct json_call *j, uint64_t places, uint64_t bytes, bool replaces)
{
    uint64_t more = places * bytes, less = 0;
    if (!cmd_step(j->c, more / TEXT_BYTES_PER_STEP))
        return false;
    if (replaces && !type_json_surely_fits(&j->doc, more) && !measure_matches(j, &less))
        return false;
    return more <= less || type_json_may_grow(&j->doc, more - less);
}

void
json_call_no_path(const struct json_call *j, const char *what)
{
    bool root = j->len == 1 && *j->text == '.';
    const char *dot = root || *j->text == '.' || *j->text == '[' ? "" : ".";
    cmd_error(
        j->c, "ERR Path '$%s%.*s' does not exist%s", dot, root ? 0 : (int)j->len, j->text, what);
}

void
json_call_no_key(struct cmd *c)
{
    cmd_error(c, "ERR could not perform this operation on a key that doesn't exist");
}

bool
json_call_parse(struct cmd *c, int i, struct buf *tokens)
{
    struct json_parse e = {.rest = cmd_progress_callback, .arg = c};
    if (i % ARGUMENTS_PER_PROGRESS == 0 || cmd_arg_len(c, i) >= LONG_ARGUMENT)
        cmd_progress(c);
    if (json_parse(tokens, cmd_arg(c, i), cmd_arg_len(c, i), &e))
        return true;
    if (e.what)
        cmd_error(c, "%s at line %zu column %zu", e.what, e.line, e.column);
    else
        tokens->failed = true;
    return false;
}

bool
json_call_parse_value(struct cmd *c, struct buf *tokens)
{
    return json_call_parse(c, 3, tokens);
}

bool
json_call_value_format(struct cmd *c, int i)
{
    if (i >= c->argc)
        cmd_error_arity(c);
    else if (cmd_arg_is(c, i, "bson"))
        cmd_error(c, "ERR FORMAT BSON is not supported; send the value as JSON");
    else if (!cmd_arg_is(c, i, "json") && !cmd_arg_is(c, i, "string"))
        cmd_error(c, "ERR wrong format");
    else
        return true;
    return false;
}

bool
json_call_changed(struct json_call *j, const char *event)
{
    if (!type_json_close(&j->doc) || !stored_changed(j->c, &j->ref, &j->at))
        return false;
    keyspace_changed(j->c, &j->ref, KEYSPACE_MODULE, event, 1);
    return true;
}
