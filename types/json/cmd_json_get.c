/* cmd_json_get.c - JSON.GET and JSON.MGET.
 *
 * Printing takes ten times as long as copying tokens. So the tokens of the whole reply are gathered under the
 * lock, and become text or replies when others have it again. In MULTI and scripts the lock is kept.
 *
 * A path may lead to a value many times, as part of others: what is gathered counts as work of the path
 * (json/json_work.h), so no reply takes for ever.
 *
 * Process: workers. Locks: exec took the keys', or copied a small document (CMD_COPY_OK).
 */
#include "types/json/cmd_json.h"
#include "types/json/json_call.h"
#include "types/json/json_reply.h"
#include "runtime/exec/cmd_enter.h"

#define KEEP (64u << 10) /* bytes of a buffer that stay for the next command */
#define PATHS_SEEN 64    /* a path is not told twice, as far back */

/* The reply's tokens, and where its parts end; the numbers of the arguments that are paths (int).
 * Empty between commands. */
static struct buf told, ends, paths;

static void
forget(void)
{
    buf_clear(&told, KEEP);
    buf_clear(&ends, KEEP);
}

/* ---- gathering, under the lock --------------------------------------------------------------- */

/* A bracket that no document has: only printing is to follow, which asks for no counts. */
static void
put_head(enum json_kind kind)
{
    uint8_t head[JSON_HEAD_MAX];
    buf_append(&told, head, json_token_write_head(head, kind, 0, 0, false));
}

/* All matches, or the first one: a value always fits, which is a part of a document, but not any number of
 * them. False: replied. */
static bool
gather(struct json_call *j, bool all)
{
    struct json_at at = j->found->root;
    for (uint32_t i = 0; i < (all ? j->found->n : 1); i++) {
        if (told.len > SHM_BLOB_MAX) {
            json_reply_too_long(j->c);
            return false;
        }
        json_match_jump(json_match_at(j->found, i), &at);
        if (!json_at_copy(&at, &told, &j->work))
            return json_call_stopped(j);
    }
    return true;
}

static bool
gather_list(struct json_call *j)
{
    put_head(JSON_ARRAY);
    bool ok = gather(j, true);
    json_token_put_end(&told, JSON_ARRAY);
    return ok;
}

static void
end_part(void)
{
    buf_append(&ends, &told.len, sizeof told.len);
}

/* ---- replying -------------------------------------------------------------------------------- */

/* False: private memory was short, as is noted. */
static bool
has_gathered(struct cmd *c)
{
    bool ok = !buf_failed(&told) && !buf_failed(&ends);
    if (ok)
        cmd_leave_read(c);
    else
        json_call_no_memory(c);
    return ok;
}

/* ---- JSON.GET -------------------------------------------------------------------------------- */

/* The options, which may stand in front of the paths, between them or behind them. */
struct wishes {
    struct json_style style;
    bool styled;
    enum json_format format;
};

static size_t
path_count(void)
{
    return paths.len / sizeof(int);
}

static int
path_argument(size_t k)
{
    return ((const int *)(const void *)paths.data)[k];
}

static bool
read_blank(struct cmd *c, int i, struct wishes *w)
{
    struct json_style *s = &w->style;
    const char *word = cmd_arg(c, i + 1);
    size_t n = cmd_arg_len(c, i + 1);
    if (cmd_arg_is(c, i, "indent")) {
        s->indent = word;
        s->indent_len = n;
    } else if (cmd_arg_is(c, i, "newline")) {
        s->newline = word;
        s->newline_len = n;
    } else if (cmd_arg_is(c, i, "space")) {
        s->space = word;
        s->space_len = n;
    } else {
        return false;
    }
    w->styled = true;
    return true;
}

/* RedisJSON refuses a format of RESP3 in RESP2 only in front of the paths. */
static bool
is_ignored_format(struct cmd *c, int i)
{
    return c->out->version < 3 && path_count() > 0 &&
        (cmd_arg_is(c, i, "expand") || cmd_arg_is(c, i, "expand1"));
}

/* Also lists the paths. False: replied. NOESCAPE is of RedisJSON 1.0, and changes nothing there any more either. */
static bool
read_wishes(struct cmd *c, struct wishes *w)
{
    *w = (struct wishes){.style = {.indent = "", .newline = "", .space = ""}};
    for (int i = 2; i < c->argc; i++) {
        bool more = i + 1 < c->argc;
        if (more && cmd_arg_is(c, i, "format")) {
            if (is_ignored_format(c, ++i))
                continue;
            if (!json_reply_format(c, i, "string", &w->format))
                return false;
        } else if (more && read_blank(c, i, w)) {
            i++;
        } else if (!cmd_arg_is(c, i, "noescape")) {
            buf_append(&paths, &i, sizeof i);
        }
    }
    if (path_count() == 0) /* the root */
        buf_append(&paths, &c->argc, sizeof c->argc);
    if (buf_failed(&paths))
        json_call_no_memory(c);
    return !buf_failed(&paths);
}

/* Is path number k, which was just read, the same as one before it? */
static bool
was_told(const struct json_call *j, size_t k)
{
    for (size_t before = k > PATHS_SEEN ? k - PATHS_SEEN : 0; before < k; before++) {
        int i = path_argument(before);
        if (cmd_arg_len(j->c, i) == j->len && memcmp(cmd_arg(j->c, i), j->text, j->len) == 0)
            return true;
    }
    return false;
}

/* Several paths are an object of them. If one of them is a JSONPath, each has a list. */
static bool
gather_paths(struct json_call *j)
{
    bool lists = false;
    for (size_t k = 0; k < path_count() && !lists; k++) {
        if (!json_call_next_path(j, path_argument(k)))
            return false;
        lists = !j->path->old;
    }
    put_head(JSON_OBJECT);
    for (size_t k = 0; k < path_count(); k++) {
        if (!json_call_next_path(j, path_argument(k)))
            return false;
        if (was_told(j, k))
            continue;
        if (!json_call_match(j))
            return false;
        if (!lists && j->found->n == 0) {
            json_call_no_path(j, "");
            return false;
        }
        json_token_put_string(&told, JSON_KEY, j->text, j->len);
        if (!(lists ? gather_list(j) : gather(j, false)))
            return false;
    }
    json_token_put_end(&told, JSON_OBJECT);
    return true;
}

static bool
gather_path(struct json_call *j)
{
    if (!json_call_match(j))
        return false;
    if (!j->path->old)
        return gather_list(j);
    if (j->found->n > 0)
        return gather(j, false);
    json_call_no_path(j, "");
    return false;
}

static void
reply_text(struct json_call *j, const struct wishes *w)
{
    if (!(path_count() > 1 ? gather_paths(j) : gather_path(j)) || !has_gathered(j->c) ||
        !json_reply_print(j->c, (const uint8_t *)told.data, told.len, w->styled ? &w->style : NULL))
        return;
    forget();
    json_reply_printed(j->c);
}

/* FORMAT: a list for each path, of its matches. */
static void
reply_formatted(struct json_call *j, const struct wishes *w)
{
    struct cmd *c = j->c;
    for (size_t k = 0; k < path_count(); k++) {
        if (!json_call_next_path(j, path_argument(k)) || !json_call_match(j) || !gather(j, true))
            return;
        end_part();
    }
    if (!has_gathered(c))
        return;
    size_t parts = ends.len / sizeof(size_t), at = 0;
    resp_out_array(c->out, parts);
    for (size_t i = 0; i < parts; i++) {
        struct resp_deferred place = resp_out_deferred_begin(c->out);
        size_t end, n = 0;
        for (memcpy(&end, ends.data + i * sizeof end, sizeof end); at < end; n++)
            at += json_reply_run(j, (const uint8_t *)told.data + at, w->format);
        resp_out_deferred_array(c->out, place, n);
    }
}

static void
get(struct cmd *c)
{
    struct wishes w;
    struct json_call j;
    if (!read_wishes(c, &w) || !json_call_path(&j, c, path_argument(0)) ||
        !json_call_open(&j, 0, false))
        return;
    if (!j.at.entry)
        resp_out_null(c->out);
    else if (w.format == JSON_FORMAT_TEXT)
        reply_text(&j, &w);
    else
        reply_formatted(&j, &w);
}

void
cmd_json_get(struct cmd *c)
{
    get(c);
    buf_clear(&paths, KEEP);
    forget();
}

/* ---- JSON.MGET ------------------------------------------------------------------------------- */

/* Nothing is gathered of a key without a document, or where the old way leads nowhere. False: replied. */
static bool
gather_key(struct json_call *j, unsigned k)
{
    struct cmd *c = j->c;
    if (!keyspace_read(c, k, &j->ref) || shm_entry_type(j->ref.place.entry) != SHM_TYPE_JSON)
        return true;
    keyspace_value(c, &j->ref, SHM_TYPE_JSON, &j->at);
    json_call_open_document(j);
    if (!json_call_match(j))
        return false;
    return !j->path->old ? gather_list(j) : j->found->n == 0 || gather(j, false);
}

static void
get_of_many(struct cmd *c)
{
    struct json_call j;
    if (!json_call_path(&j, c, c->argc - 1))
        return;
    for (unsigned k = 0; k < c->nkeys; k++) {
        if (!gather_key(&j, k))
            return;
        end_part();
    }
    if (!has_gathered(c))
        return;
    resp_out_array(c->out, c->nkeys);
    for (size_t k = 0, from = 0, to; k < c->nkeys; k++, from = to) {
        memcpy(&to, ends.data + k * sizeof to, sizeof to);
        if (from == to)
            resp_out_null(c->out);
        else if (json_reply_print(c, (const uint8_t *)told.data + from, to - from, NULL))
            json_reply_printed(c);
    }
}

void
cmd_json_mget(struct cmd *c)
{
    get_of_many(c);
    forget();
}
