/* json_call.c - see json_call.h.
 *
 * Source of the errors: the replies of RedisJSON. Those of its parser have no code in front.
 */
#include "types/json/json_call.h"

#include "runtime/exec/exec_offload.h"
#include "runtime/exec/stored.h"

#define SHOWN 100 /* bytes of a path in an error, on either side of the fault */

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

bool
json_call_path(struct json_call *j, struct cmd *c, int i)
{
    size_t wrong;
    *j = (struct json_call){.c = c, .path = &path, .found = &matches, .text = ".", .len = 1};
    if (i < c->argc) {
        j->text = cmd_arg(c, i);
        j->len = cmd_arg_len(c, i);
    }
    if (json_path_read(&path, j->text, j->len, &wrong))
        return true;
    if (wrong == SIZE_MAX) {
        json_call_no_memory(c);
        return false;
    }
    size_t from = wrong > SHOWN ? wrong - SHOWN : 0, rest = j->len - wrong;
    cmd_error(c,
        "ERR Error occurred on position %zu, \"%.*s ---->>>> %.*s\", expected one of the "
        "following: "
        "'.name', '[\"name\"]', '[index]', '[start:end:step]', '*', '..', '[?(condition)]'",
        wrong + 1, (int)(wrong - from), j->text + from, (int)(rest < SHOWN ? rest : SHOWN),
        j->text + wrong);
    return false;
}

bool
json_call_open(struct json_call *j, unsigned k, bool for_write)
{
    if (!keyspace_open(j->c, k, SHM_TYPE_JSON, for_write, &j->ref, &j->at) ||
        (for_write && !stored_change(j->c, &j->ref, &j->at)))
        return false;
    if (j->at.entry)
        type_json_open(&j->doc, &j->at);
    return true;
}

void
json_call_too_long(struct cmd *c)
{
    if (c->tx->want != SHM_WANT_NOTHING) /* it comes again, in another process */
        return;
    cmd_error(c,
        "ERR the path leads to too many places, or looks at too much; at most %u places are met on "
        "the way",
        JSON_PLACES_MAX);
}

/* So many tokens have been looked at that the command is a long one. */
static bool
goes_on(void *arg)
{
    cmd_progress(arg);
    return !exec_offload_large(arg, EXEC_LONG_ELEMENTS);
}

bool
json_call_match(struct json_call *j)
{
    j->found->rest = goes_on;
    j->found->arg = j->c;
    switch (json_match(j->found, j->path, &j->doc.doc)) {
    case JSON_MATCH_DONE:
        return !exec_offload_large(j->c, j->found->n);
    case JSON_MATCH_MEMORY:
        json_call_no_memory(j->c);
        return false;
    case JSON_MATCH_LONG:
        break;
    }
    json_call_too_long(j->c);
    return false;
}

void
json_call_go(struct json_call *j, uint32_t i, struct json_at *at)
{
    json_at_root(at, &j->doc.doc);
    json_match_go(json_match_at(j->found, i), at);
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
json_call_parse(struct cmd *c, int i, struct buf *tokens, struct json_parse *e)
{
    *e = (struct json_parse){.rest = cmd_progress_callback, .arg = c};
    return json_parse(tokens, cmd_arg(c, i), cmd_arg_len(c, i), e);
}

void
json_call_wrong(struct cmd *c, const struct json_parse *e)
{
    if (e->what)
        cmd_error(c, "%s at line %zu column %zu", e->what, e->line, e->column);
    else
        json_call_no_memory(c);
}

bool
json_call_value(struct cmd *c, int i, struct buf *tokens)
{
    struct json_parse e;
    bool ok = json_call_parse(c, i, tokens, &e);
    if (!ok)
        json_call_wrong(c, &e);
    return ok;
}

bool
json_call_changed(struct json_call *j, const char *event)
{
    if (!type_json_close(&j->doc) || !stored_changed(j->c, &j->ref, &j->at))
        return false;
    keyspace_changed(j->c, &j->ref, KEYSPACE_MODULE, event, 1);
    return true;
}
