/* cmd_stream_args.c - keys, arguments and replies of the commands on streams (see
 * cmd_stream_args.h).
 *
 * Process: workers, loaders. Locks: those of the command.
 */
#include "types/stream/cmd_stream_args.h"
#include "runtime/long/exec_offload.h"

#include <errno.h>
#include <stdlib.h>

#include "runtime/exec/replay.h"
#include "runtime/server/control.h"

#define ID_CHARS_MAX 127u /* longer ones are no ids, as in redis-server */
#define LIMIT_NODES                                                                                \
    100u /* XTRIM with ~ and without LIMIT: entries of so many nodes, within these bounds */
#define LIMIT_DEFAULT 10000
#define LIMIT_MOST 1000000

bool
stream_open(struct cmd *c, unsigned k, bool for_write, struct stream_key *key)
{
    if (!keyspace_open(c, k, SHM_TYPE_STREAM, for_write, &key->ref, &key->at))
        return false;
    if (stream_is_there(key))
        type_stream_open(&key->stream, &key->at);
    return true;
}

bool
stream_open_for_group(struct cmd *c, unsigned k, struct stream_key *key)
{
    keyspace_count(c, keyspace_write(c, k, &key->ref));
    if (!keyspace_type_ok(c, &key->ref, SHM_TYPE_STREAM))
        return false;
    keyspace_value(c, &key->ref, SHM_TYPE_STREAM, &key->at);
    if (stream_is_there(key))
        type_stream_open(&key->stream, &key->at);
    return true;
}

/* ---- ids ---- */

/* A number as redis-server reads one here: the plain form, or whatever strtoull takes. */
static bool
read_number(const char *text, uint64_t *v)
{
    int64_t number;
    char *end;
    if (decimal_read(text, strlen(text), &number)) {
        *v = (uint64_t)number;
        return number >= 0;
    }
    errno = 0;
    *v = strtoull(text, &end, 10);
    return errno == 0 && text[0] != '\0' && *end == '\0';
}

/* ms, ms-seq, and if auto_seq is not NULL also ms-*. A NUL ends the text, as in redis-server. */
static bool
read_id(const char *bytes, size_t n, uint64_t missing_seq, bool *auto_seq, struct rdb_id *id)
{
    char text[ID_CHARS_MAX + 1];
    if (n > ID_CHARS_MAX)
        return false;
    memcpy(text, bytes, n);
    text[n] = '\0';
    char *seq = strchr(text, '-');
    if (seq)
        *seq++ = '\0';
    id->seq = missing_seq;
    if (auto_seq)
        *auto_seq = seq && strcmp(seq, "*") == 0;
    if (!read_number(text, &id->ms))
        return false;
    if (auto_seq && *auto_seq)
        id->seq = 0;
    return !seq || (auto_seq && *auto_seq) || read_number(seq, &id->seq);
}

static bool
id_error(struct cmd *c)
{
    cmd_error(c, "ERR Invalid stream ID specified as stream command argument");
    return false;
}

bool
stream_read_id(const struct cmd *c, int i, struct rdb_id *id)
{
    return read_id(cmd_arg(c, i), cmd_arg_len(c, i), 0, NULL, id);
}

bool
stream_arg_id(struct cmd *c, int i, struct rdb_id *id)
{
    return stream_read_id(c, i, id) || id_error(c);
}

/* With - and + for the ends. */
static bool
arg_any_id(struct cmd *c, int i, uint64_t missing_seq, struct rdb_id *id)
{
    if (cmd_arg_is(c, i, "-"))
        *id = TYPE_STREAM_ID_MIN;
    else if (cmd_arg_is(c, i, "+"))
        *id = TYPE_STREAM_ID_MAX;
    else
        return read_id(cmd_arg(c, i), cmd_arg_len(c, i), missing_seq, NULL, id) || id_error(c);
    return true;
}

bool
stream_arg_any_id(struct cmd *c, int i, struct rdb_id *id)
{
    return arg_any_id(c, i, 0, id);
}

/* With ( in front: without the id itself. */
static bool
arg_bound(struct cmd *c, int i, bool is_end, struct rdb_id *id)
{
    const char *p = cmd_arg(c, i);
    size_t n = cmd_arg_len(c, i);
    uint64_t missing_seq = is_end ? UINT64_MAX : 0;
    if (n <= 1 || p[0] != '(')
        return arg_any_id(c, i, missing_seq, id);
    if (!read_id(p + 1, n - 1, missing_seq, NULL, id))
        return id_error(c);
    if (is_end ? type_stream_id_prev(id) : type_stream_id_next(id))
        return true;
    cmd_error(c, "ERR invalid %s ID for the interval", is_end ? "end" : "start");
    return false;
}

bool
stream_arg_start(struct cmd *c, int i, struct rdb_id *id)
{
    return arg_bound(c, i, false, id);
}

bool
stream_arg_end(struct cmd *c, int i, struct rdb_id *id)
{
    return arg_bound(c, i, true, id);
}

/* ---- options of XADD and XTRIM ---- */

/* MAXLEN or MINID at argument *i, which moves to its threshold. */
static bool
option_trim(struct cmd *c, int *i, struct stream_options *o)
{
    int64_t length;
    if (o->trims) {
        cmd_error(
            c, "ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
        return false;
    }
    o->trims = true;
    o->trim.by_id = cmd_arg_is(c, *i, "minid");
    ++*i;
    if (*i + 1 < c->argc && (cmd_arg_is(c, *i, "~") || cmd_arg_is(c, *i, "=")))
        o->trim.whole_nodes = cmd_arg_is(c, (*i)++, "~");
    o->threshold_arg = *i;
    if (o->trim.by_id)
        return stream_arg_id(c, *i, &o->trim.min_id);
    if (!cmd_arg_int(c, *i, &length))
        return false;
    o->trim.max_length = (uint64_t)length;
    if (length < 0)
        cmd_error(c, "ERR The MAXLEN argument must be >= 0.");
    return length >= 0;
}

static bool
option_limit(struct cmd *c, int i, struct stream_options *o)
{
    int64_t limit;
    if (!cmd_arg_int(c, i, &limit))
        return false;
    o->trim.limit = (uint64_t)limit;
    if (limit < 0)
        cmd_error(c, "ERR The LIMIT argument must be >= 0.");
    return limit >= 0;
}

/* What options mean together. */
static bool
check_options(struct cmd *c, bool is_xadd, bool limited, struct stream_options *o)
{
    const char *wrong = NULL;
    int64_t limit = LIMIT_NODES * config_number(c->engine, PARAM_STREAM_NODE_MAX_ENTRIES);
    if (o->trim.limit && !o->trims)
        wrong = "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy";
    else if (!is_xadd && !o->trims)
        wrong = "ERR syntax error, XTRIM must be called with a trimming strategy";
    else if (o->producer && !o->auto_id && !replay_is(c)) /* Redis logs the id that it made */
        wrong = "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs";
    else if (limited && !o->trim.whole_nodes && !replay_is(c))
        wrong = "ERR syntax error, LIMIT cannot be used without the special ~ option";
    if (wrong) {
        cmd_error(c, "%s", wrong);
        return false;
    }
    /* Logs have the threshold that was reached; some have the LIMIT too that was given. */
    if (replay_is(c))
        o->trim.limit = 0;
    else if (o->trim.whole_nodes && !limited)
        o->trim.limit = (uint64_t)(limit <= 0 ? LIMIT_DEFAULT
                : limit > LIMIT_MOST          ? LIMIT_MOST
                                              : limit);
    return true;
}

/* XADD: the id at argument i, which ends the options. */
static bool
option_id(struct cmd *c, int i, struct stream_options *o)
{
    o->id_arg = i;
    o->auto_id = cmd_arg_is(c, i, "*");
    return o->auto_id || read_id(cmd_arg(c, i), cmd_arg_len(c, i), 0, &o->auto_seq, &o->id) ||
        id_error(c);
}

bool
stream_references(const struct cmd *c, int i, enum stream_references *references)
{
    static const char *const words[] = {
        [STREAM_KEEPREF] = "keepref", [STREAM_DELREF] = "delref", [STREAM_ACKED] = "acked"};
    for (unsigned k = 0; k < sizeof words / sizeof *words; k++)
        if (cmd_arg_is(c, i, words[k])) {
            *references = k;
            return true;
        }
    return false;
}

/* IDMP producer id, or IDMPAUTO producer, at argument *i, which moves to its last word. */
static bool
option_idmp(struct cmd *c, int *i, struct stream_options *o)
{
    bool by_content = cmd_arg_is(c, *i, "idmpauto");
    const char *wrong = NULL;
    if (o->producer)
        wrong = "ERR syntax error, IDMP/IDMPAUTO specified multiple times";
    else if (cmd_arg_len(c, *i + 1) == 0)
        wrong = by_content ? "ERR IDMPAUTO requires a non-empty producer ID"
                           : "ERR IDMP requires a non-empty producer ID";
    else if (!by_content && cmd_arg_len(c, *i + 2) == 0)
        wrong = "ERR IDMP requires a non-empty idempotent ID";
    if (wrong) {
        cmd_error(c, "%s", wrong);
        return false;
    }
    o->producer = *i + 1;
    o->iid = by_content ? 0 : *i + 2;
    *i += by_content ? 1 : 2;
    return true;
}

static bool
option_unknown(struct cmd *c)
{
    cmd_error_syntax(c);
    return false;
}

bool
stream_options(struct cmd *c, bool is_xadd, struct stream_options *o)
{
    bool limited = false;
    *o = (struct stream_options){0};
    for (int i = 2; i < c->argc && !o->id_arg; i++) {
        bool more = i + 1 < c->argc, ok;
        if (is_xadd && cmd_arg_is(c, i, "*"))
            ok = option_id(c, i, o);
        else if (more && (cmd_arg_is(c, i, "maxlen") || cmd_arg_is(c, i, "minid")))
            ok = option_trim(c, &i, o);
        else if (more && cmd_arg_is(c, i, "limit"))
            ok = limited = option_limit(c, ++i, o);
        else if (is_xadd &&
            ((i + 2 < c->argc && cmd_arg_is(c, i, "idmp")) ||
                (more && cmd_arg_is(c, i, "idmpauto"))))
            ok = option_idmp(c, &i, o);
        else if (is_xadd && cmd_arg_is(c, i, "nomkstream"))
            ok = o->no_mkstream = true;
        else if (stream_references(c, i, &o->references))
            ok = o->names_references = true;
        else if (is_xadd)
            ok = option_id(c, i, o);
        else
            ok = option_unknown(c);
        if (!ok)
            return false;
    }
    return check_options(c, is_xadd, limited, o);
}

/* ---- replies ---- */

void
stream_error_no_group(struct cmd *c)
{
    cmd_error(c, "NOGROUP No such key '%.*s' or consumer group '%.*s'", (int)cmd_arg_len(c, 1),
        cmd_arg(c, 1), (int)cmd_arg_len(c, 2), cmd_arg(c, 2));
}

void
stream_error_no_group_of_key(struct cmd *c)
{
    cmd_error(c, "NOGROUP No such consumer group '%.*s' for key name '%.*s'",
        (int)cmd_arg_len(c, 3), cmd_arg(c, 3), (int)cmd_arg_len(c, 2), cmd_arg(c, 2));
}

void
stream_out_id(struct cmd *c, struct rdb_id id)
{
    char text[TYPE_STREAM_ID_TEXT];
    resp_out_bulk(c->out, text, type_stream_id_write(id, text));
}

void
stream_out_name(struct cmd *c, const struct type_stream *s, uint64_t self)
{
    struct string_view name;
    type_stream_name(s, self, &name);
    cmd_out_view(c, &name);
}

void
stream_out_owner(
    struct cmd *c, const struct type_stream *s, uint64_t group, const struct type_stream_pending *p)
{
    if (type_stream_is_given_back(group, p))
        resp_out_bulk(c->out, "", 0);
    else
        stream_out_name(c, s, p->consumer);
}

static void
out_element(struct cmd *c, const uint8_t *p)
{
    struct string_view v;
    type_elements_view(&v, c->engine->region, p);
    resp_out_bulk(c->out, v.bytes ? v.bytes : v.digits, v.len);
}

void
stream_out_entry(struct cmd *c, struct type_stream_walk *w, unsigned more)
{
    resp_out_array(c->out, 2 + more);
    stream_out_id(c, w->entry.id);
    resp_out_array(c->out, 2 * w->entry.fields);
    while (w->entry.fields > 0) {
        const uint8_t *name, *value;
        type_stream_entry_field(&w->node, &w->entry, &name, &value);
        out_element(c, name);
        out_element(c, value);
    }
}

uint64_t
stream_out_range(struct cmd *c, const struct type_stream *s, struct rdb_id from, struct rdb_id to,
    uint64_t count, bool reverse)
{
    struct type_stream_walk w;
    uint64_t n = 0;
    type_stream_walk_begin(&w, s, from, to, reverse);
    while ((count == 0 || n < count) && type_stream_walk_next(&w)) {
        stream_out_entry(c, &w, 0);
        if (exec_offload_at(c, ++n))
            break; /* the reply is taken back */
    }
    c->out->buf->failed |= w.failed;
    type_stream_walk_end(&w);
    return n;
}
