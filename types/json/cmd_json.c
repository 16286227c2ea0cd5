/* cmd_json.c - JSON.SET, JSON.MSET, JSON.DEL.
 *
 * Values come as text and are parsed before anything changes. That happens without locks
 * (cmd_prepare), because a text of 1 MB takes milliseconds.
 *
 * Process: workers. Locks: exec took the keys'. Crash: changes are the transaction's.
 */
#include "types/json/cmd_json.h"

#include <stdlib.h>

#include "lib/json/json_float.h"
#include "lib/json/json_print.h"
#include "runtime/exec/replay.h"
#include "runtime/long/stored.h"
#include "types/json/json_log.h"

#define TEXT_PER_PROGRESS (64u << 10) /* bytes */

/* ---- what is set ----------------------------------------------------------------------------- */

enum only { ALWAYS, ONLY_NEW, ONLY_THERE };

static bool
is_root(const struct json_call *j)
{
    return j->path->steps == 0;
}

/* The whole document; the key keeps its expiry. */
static bool
set_root(struct json_call *j, const struct buf *run)
{
    int64_t expiry_ms = j->at.entry ? shm_entry_expiry(j->at.entry) : -1;
    keyspace_new_value(j->c, &j->ref, SHM_TYPE_JSON, &j->at);
    j->ref.expiry_ms = expiry_ms;
    return type_json_make(&j->at, (const uint8_t *)run->data, run->len);
}

/* What is to be set, and what became of it. */
struct setting {
    struct buf run;             /* the value's tokens */
    struct shm_effect_arg text; /* and its text, for the log */
    uint32_t height;
    enum only only;
    const char *event;
    /* Of JSON.MSET, where a path that leads nowhere is no error: the number of this triple, and how
     * many triples are logged. NULL for JSON.SET. */
    unsigned triple, *logged;
    bool changed; /* anything */
    bool refused; /* anything, by NX or XX, or because it leads nowhere or would be too deep */
};

/* Logs the triples of JSON.MSET before number `end` as they were sent, unless they are logged. */
static void
log_triples(struct json_call *j, unsigned *logged, unsigned end)
{
    for (; *logged < end; ++*logged) {
        const struct shm_effect_arg *w = json_log_words(j->c, 1 + 3 * (int)*logged);
        json_log_defer(j, 4, (const struct shm_effect_arg[]){{"JSON.MSET", 9}, w[0], w[1], w[2]});
    }
}

/* If one triple of JSON.MSET is not logged as it was sent, each one gets a command of its own. */
static void
begin_log(struct json_call *j, const struct setting *s)
{
    if (s->logged && json_log_is_rewritten(j)) {
        log_triples(j, s->logged, s->triple);
        *s->logged = s->triple + 1;
    }
    json_log_begin(j);
}

/* One value alone takes no more memory than its request, and type_json_close judges it. */
static bool
may_replace(struct json_call *j, const struct setting *s, const struct json_place *p, size_t n)
{
    uint64_t places = 0;
    for (size_t i = 0; i < n; i++)
        places += p[i].depth + s->height <= JSON_DEPTH_MAX;
    return places <= 1 ||
        json_call_may_write(j, places,
            type_json_text_length(j->at.region, (const uint8_t *)s->run.data, s->run.len), true);
}

/* Puts the value in the place of each match. */
static bool
set_matches(struct json_call *j, struct setting *s)
{
    struct buf places = {0};
    bool ok = json_call_outermost(j, &places);
    const struct json_place *p = (const struct json_place *)(const void *)places.data;
    ok = ok && may_replace(j, s, p, places.len / sizeof *p);
    for (size_t i = places.len / sizeof *p; ok && i-- > 0;) {
        if (p[i].depth + s->height > JSON_DEPTH_MAX) {
            s->refused = true;
            continue;
        }
        json_log_locate(j, &p[i]);
        json_log_command(j, "JSON.SET", 1, &s->text);
        ok = type_json_replace(&j->doc, j->found, &p[i], (const uint8_t *)s->run.data, s->run.len);
        s->changed = true;
    }
    buf_destroy(&places);
    return ok;
}

/* The path leads nowhere: its last step may be a new member of what the others lead to. */
static bool
add_member(struct json_call *j, struct setting *s)
{
    struct buf member = {0};
    const char *name;
    size_t n;
    s->refused = true;
    if (!j->path->fixed || !json_path_split(j->path, &name, &n)) {
        if (!s->logged)
            cmd_error(j->c, j->path->fixed ? "ERR path not an object" : "ERR wrong static path");
        return s->logged != NULL;
    }
    json_token_put_string(&member, JSON_KEY, name, n);
    buf_append(&member, s->run.data, s->run.len);
    bool ok = json_call_match(j);
    if (ok && j->found->n == 1) {
        struct json_at at;
        json_call_go(j, 0, &at);
        s->refused = json_at_kind(&at) != JSON_OBJECT || at.depth + 1 + s->height > JSON_DEPTH_MAX;
        s->changed = !s->refused;
    }
    if (s->changed) {
        json_log_locate(j, json_match_at(j->found, 0));
        json_log_locate_member(j, name, n);
        json_log_command(j, "JSON.SET", 1, &s->text);
    }
    if (ok && buf_failed(&member)) {
        json_call_no_memory(j->c);
        ok = false;
    }
    ok = ok &&
        (!s->changed ||
            type_json_insert(&j->doc, j->found, j->found->first, UINT32_MAX,
                (const uint8_t *)member.data, member.len, 1));
    buf_destroy(&member);
    return ok;
}

static bool
set_path(struct json_call *j, struct setting *s)
{
    if (!json_call_match(j))
        return false;
    begin_log(j, s);
    s->refused = s->only == (j->found->n > 0 ? ONLY_NEW : ONLY_THERE);
    return s->refused || (j->found->n > 0 ? set_matches(j, s) : add_member(j, s));
}

/* False: replied, or tx->want. */
static bool
set(struct json_call *j, struct setting *s)
{
    bool there = j->at.entry != NULL;
    s->changed = s->refused = false;
    if (is_root(j)) {
        s->refused = s->only == (there ? ONLY_NEW : ONLY_THERE);
        s->changed = !s->refused;
        begin_log(j, s);
        if (s->changed) {
            json_log_locate(j, NULL);
            json_log_command(j, "JSON.SET", 1, &s->text);
        }
        if (s->changed && !set_root(j, &s->run))
            return false;
    } else if (there) {
        if (!set_path(j, s) || !type_json_close(&j->doc))
            return false;
    } else if (s->only == ONLY_THERE) {
        s->refused = true;
    } else {
        cmd_error(j->c, "ERR new objects must be created at the root");
        return false;
    }
    if (s->changed && !stored_changed(j->c, &j->ref, &j->at))
        return false;
    if (s->changed)
        keyspace_changed(j->c, &j->ref, KEYSPACE_MODULE, s->event, 1);
    return true;
}

static void
reply_set(struct cmd *c, bool refused)
{
    if (refused)
        resp_out_null(c->out);
    else
        resp_out_ok(c->out);
}

/* ---- JSON.SET -------------------------------------------------------------------------------- */

struct set_options {
    enum only only;
    const struct json_float *packing; /* FPHA; NULL: numbers stay as they are */
};

static bool
read_packing(struct cmd *c, int i, struct set_options *o)
{
    static const struct json_float *const formats[] = {
        &json_float16, &json_bfloat16, &json_float32, &json_float64};
    for (size_t k = 0; k < sizeof formats / sizeof *formats && i < c->argc; k++)
        if (cmd_arg_is(c, i, formats[k]->name)) {
            /* 0.4.0 logged the option and rounded nothing; later versions log rounded values. */
            o->packing = replay_is_from_kvstash(c) ? NULL : formats[k];
            return true;
        }
    if (i < c->argc)
        cmd_error(c, "ERR invalid FPHA type");
    else
        cmd_error_arity(c);
    return false;
}

static bool
read_options(struct cmd *c, struct set_options *o)
{
    *o = (struct set_options){.only = ALWAYS};
    for (int i = 4; i < c->argc; i++) {
        if (o->only == ALWAYS && (cmd_arg_is(c, i, "nx") || cmd_arg_is(c, i, "xx"))) {
            o->only = cmd_arg_is(c, i, "nx") ? ONLY_NEW : ONLY_THERE;
        } else if (cmd_arg_is(c, i, "format")) {
            if (!json_call_value_format(c, ++i))
                return false;
        } else if (!cmd_arg_is(c, i, "fpha")) {
            cmd_error_syntax(c);
            return false;
        } else if (!read_packing(c, ++i, o)) {
            return false;
        }
    }
    return true;
}

/* A prepared buffer may hold several runs of bytes, each behind its size (size_t). This begins one,
 * and returns what end_run needs. */
static size_t
begin_run(struct buf *runs)
{
    size_t size = 0;
    buf_append(runs, &size, sizeof size);
    return runs->len;
}

static void
end_run(struct buf *runs, size_t begin)
{
    size_t size = runs->len - begin;
    if (!buf_failed(runs))
        memcpy(runs->data + begin - sizeof size, &size, sizeof size);
}

/* The next run. The buffer owns nothing. */
static struct buf
take_run(char **next)
{
    struct buf run = {.data = *next + sizeof run.len};
    memcpy(&run.len, *next, sizeof run.len);
    *next = run.data + run.len;
    return run;
}

/* False: replied, or the buffer has failed. */
static bool
parse_rounded(struct cmd *c, const struct json_float *format, struct buf *rounded)
{
    struct json_rounding how = {.format = format, .rest = cmd_progress_callback, .arg = c};
    struct buf exact = {0};
    char number[JSON_NUMBER_CHARS];
    bool ok = json_call_parse_value(c, &exact);
    rounded->failed |= buf_failed(&exact);
    if (ok && !json_float_round_arrays(rounded, (const uint8_t *)exact.data, exact.len, &how)) {
        cmd_error(c, "ERR value out of range for %s: %.*s; choose a wider FPHA type", format->name,
            (int)json_print_number(&how.too_large, number), number);
        ok = false;
    }
    buf_destroy(&exact);
    return ok && !buf_failed(rounded);
}

/* A cmd_prepare_fn for FPHA. Two runs: the tokens of the rounded value, and its text for the log. */
static bool
parse_packed(struct cmd *c, struct buf *runs)
{
    struct set_options o;
    struct buf rounded = {0};
    struct json_print print = {.out = runs};
    xassert(read_options(c, &o) && o.packing); /* cmd_json_set has read them before */
    bool ok = parse_rounded(c, o.packing, &rounded);
    size_t begin = begin_run(runs);
    if (ok)
        buf_append(runs, rounded.data, rounded.len);
    end_run(runs, begin);
    begin = begin_run(runs);
    for (size_t at = 0; ok && at < rounded.len && !buf_failed(runs); cmd_progress(c))
        at += json_print_some(&print, (const uint8_t *)rounded.data + at, rounded.len - at,
            runs->len + TEXT_PER_PROGRESS);
    end_run(runs, begin);
    runs->failed |= buf_failed(&rounded);
    buf_destroy(&rounded);
    return ok;
}

void
cmd_json_set(struct cmd *c)
{
    struct json_call j;
    struct set_options o;
    if (!json_call_path(&j, c, 2) || !read_options(c, &o))
        return;
    const struct buf *prepared = cmd_prepare(c, o.packing ? parse_packed : json_call_parse_value);
    if (!prepared)
        return;
    char *next = prepared->data;
    struct setting s = {
        .run = o.packing ? take_run(&next) : *prepared, .only = o.only, .event = "json.set"};
    s.text = *json_log_words(c, 3);
    if (o.packing) {
        struct buf text = take_run(&next);
        s.text = (struct shm_effect_arg){text.data, text.len};
    }
    s.height = is_root(&j) ? 0 : json_run_height((const uint8_t *)s.run.data, s.run.len);
    if (!json_call_open(&j, 0, true) || !set(&j, &s) || !json_log_end(&j))
        return;
    if (c->argc > 4)
        json_log_value(c, s.text.data, s.text.len);
    reply_set(c, s.refused);
}

/* ---- JSON.MSET ------------------------------------------------------------------------------- */

/* A cmd_prepare_fn: a run of tokens for each triple's value. */
static bool
parse_values(struct cmd *c, struct buf *values)
{
    for (int i = 3; i < c->argc; i += 3) {
        size_t begin = begin_run(values);
        if (!json_call_parse(c, i, values))
            return false;
        end_run(values, begin);
    }
    return true;
}

static bool
read_path_of(struct json_call *j, struct cmd *c, unsigned k)
{
    if (k == 0)
        return json_call_path(j, c, 2);
    j->work.ambiguous = false; /* each triple is judged by itself */
    return json_call_next_path(j, 2 + 3 * (int)k);
}

/* Each triple is looked at before the first one is written. */
static bool
may_set_all(struct cmd *c)
{
    struct json_call j;
    for (unsigned k = 0; k < c->nkeys; k++) {
        if (!read_path_of(&j, c, k) || !json_call_open(&j, k, true) ||
            (j.at.entry && !is_root(&j) && !json_call_match(&j)))
            return false;
        if (!j.at.entry && !is_root(&j)) {
            cmd_error(c, "ERR new objects must be created at the root");
            return false;
        }
    }
    return true;
}

static void
set_all(struct cmd *c, const struct buf *values)
{
    struct json_call j;
    char *next = values->data;
    unsigned logged = 0;
    for (unsigned k = 0; k < c->nkeys; k++) {
        struct setting s = {.run = take_run(&next),
            .text = *json_log_words(c, 3 + 3 * (int)k),
            .event = "json.mset",
            .triple = k,
            .logged = &logged};
        s.height = json_run_height((const uint8_t *)s.run.data, s.run.len);
        if (!read_path_of(&j, c, k) || !json_call_open(&j, k, true) || !set(&j, &s)) {
            /* What was set before has made this path too long: all is undone, and the reply says to split it. */
            if (c->tx->want == SHM_WANT_NOTHING) {
                c->tx->want = SHM_WANT_LIMIT;
                c->tx->too_long = true;
            }
            return;
        }
    }
    if (logged > 0)
        log_triples(&j, &logged, c->nkeys);
    if (json_log_end(&j))
        resp_out_ok(c->out);
}

void
cmd_json_mset(struct cmd *c)
{
    if (c->argc % 3 != 1) {
        cmd_error_arity(c);
        return;
    }
    const struct buf *values = cmd_prepare(c, parse_values);
    if (values && may_set_all(c))
        set_all(c, values);
}

/* ---- JSON.DEL -------------------------------------------------------------------------------- */

static bool
is_empty(struct json_call *j)
{
    struct json_at root;
    struct json_token t;
    json_at_root(&root, &j->doc.doc);
    json_token_read(json_at_token(&root), &t);
    return (t.kind == JSON_ARRAY || t.kind == JSON_OBJECT) && t.count == 0;
}

/* *n: how many went. */
static bool
remove_matches(struct json_call *j, int64_t *n)
{
    struct buf places = {0};
    bool ok = json_call_outermost(j, &places);
    const struct json_place *p = (const struct json_place *)(const void *)places.data;
    *n = (int64_t)(places.len / sizeof *p);
    json_log_begin(j);
    for (size_t i = (size_t)*n; ok && i-- > 0;) {
        json_log_locate(j, &p[i]);
        json_log_command(j, "JSON.DEL", 0, NULL);
        ok = type_json_remove(&j->doc, j->found, &p[i]);
    }
    buf_destroy(&places);
    return ok;
}

/* The key goes with the last that is in it. */
void
cmd_json_del(struct cmd *c)
{
    struct json_call j;
    int64_t n = 0;
    if (!json_call_path(&j, c, 2) || !json_call_open(&j, 0, true))
        return;
    if (j.at.entry && is_root(&j)) {
        n = 1;
    } else if (j.at.entry) {
        if (!json_call_match(&j) || !remove_matches(&j, &n) || !type_json_close(&j.doc))
            return;
    }
    if (n > 0) {
        bool all = is_root(&j) || is_empty(&j);
        if (!stored_changed(c, &j.ref, &j.at) || (all && !keyspace_delete(c, &j.ref)))
            return;
        keyspace_changed(c, &j.ref, KEYSPACE_MODULE, "json.del", 1);
    }
    if (json_log_end(&j))
        resp_out_int(c->out, n);
}
