/* stream_idmp.c - see stream_idmp.h; and the commands XCFGSET and XIDMPRECORD. */
#include "types/stream/stream_idmp.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "runtime/exec/replay.h"
#include "runtime/memory/room_command.h"
#include "types/stream/cmd_stream.h"

#define DURATION_MOST 86400 /* seconds */
#define IDS_MOST 10000
#define EXPIRE_EVERY 8 /* entries; most streams have no ids, and should not pay for the look */

static struct type_stream_idmp
idmp_defaults(const struct cmd *c)
{
    return (struct type_stream_idmp){
        .duration_s = (uint32_t)config_number(c->engine, PARAM_STREAM_IDMP_DURATION),
        .most = (uint32_t)config_number(c->engine, PARAM_STREAM_IDMP_MAXSIZE)};
}

struct type_stream_idmp
stream_idmp(const struct cmd *c, const struct type_stream *s)
{
    struct type_stream_idmp m = idmp_defaults(c);
    type_stream_idmp_read(s, &m);
    return m;
}

/* Stored settings alone prove nothing: Redis 8.6 saves its defaults with every stream. */
bool
stream_uses_idmp(const struct cmd *c, const struct type_stream *s)
{
    struct type_stream_idmp m = stream_idmp(c, s), usual = idmp_defaults(c);
    return m.added > 0 || m.duration_s != usual.duration_s || m.most != usual.most;
}

bool
stream_idmp_expire(struct cmd *c, struct type_stream *s)
{
    return s->facts.added % EXPIRE_EVERY != 0 ||
        type_stream_idmp_expire(s, s->facts.last, cmd_now(c));
}

/* ---- IDMPAUTO ---- */

/* A digest of the fields, whatever their order: the sum of those of each name with its value. */
static void
digest_fields(const struct cmd *c, int i, char text[32])
{
    uint64_t low = 0, high = 0;
    for (; i + 1 < c->argc; i += 2) {
        XXH128_hash_t name = XXH3_128bits(cmd_arg(c, i), cmd_arg_len(c, i)),
                      field = XXH3_128bits_withSeed(
                          cmd_arg(c, i + 1), cmd_arg_len(c, i + 1), name.low64 ^ name.high64);
        low += field.low64;
        high += field.high64 ^ name.high64;
    }
    for (unsigned k = 0; k < 16; k++) {
        text[k] = "0123456789abcdef"[low >> (4 * k) & 15];
        text[16 + k] = "0123456789abcdef"[high >> (4 * k) & 15];
    }
}

/* ---- XADD ---- */

void
stream_sent_read(struct stream_sent *sent, const struct cmd *c, const struct stream_options *o)
{
    sent->producer = stream_word(c, o->producer);
    if (o->iid) {
        sent->iid = stream_word(c, o->iid);
        return;
    }
    digest_fields(c, o->id_arg + 1, sent->digest);
    sent->iid = (struct type_stream_word){sent->digest, sizeof sent->digest};
}

bool
stream_sent_again(struct cmd *c, struct stream_key *key, const struct stream_sent *sent)
{
    struct type_stream_idmp m = stream_idmp(c, &key->stream);
    struct rdb_id id;
    if (!type_stream_idmp_find(&key->stream, &m, sent->producer, sent->iid, cmd_now(c), &id))
        return false;
    m.duplicates++; /* which the log need not know */
    if (!type_stream_idmp_write(&key->stream, &m))
        return false;
    stream_out_id(c, id);
    return true;
}

/* A replica that lacks XIDMPRECORD must still get the entry. */
static void
log_sent(struct cmd *c, const struct key_ref *ref, const struct stream_sent *sent, struct rdb_id id)
{
    static const char script[] = "redis.pcall('XIDMPRECORD',KEYS[1],unpack(ARGV))";
    const struct type_stream_word producer = sent->producer, iid = sent->iid;
    char text[TYPE_STREAM_ID_TEXT];
    size_t n = type_stream_id_write(id, text);
    replay_effectf(c, REPLAY_FILE, "XIDMPRECORD %b %b %b %b", ref->name, ref->name_len,
        producer.bytes, producer.len, iid.bytes, iid.len, text, n);
    replay_effectf(c, REPLAY_REPLICAS, "EVAL %s 1 %b %b %b %b", script, ref->name, ref->name_len,
        producer.bytes, producer.len, iid.bytes, iid.len, text, n);
}

bool
stream_sent_note(
    struct cmd *c, struct stream_key *key, const struct stream_sent *sent, struct rdb_id id)
{
    struct type_stream_idmp m = stream_idmp(c, &key->stream);
    m.added++;
    if (!type_stream_idmp_write(&key->stream, &m) ||
        !type_stream_idmp_add(&key->stream, &m, sent->producer, sent->iid, id, cmd_now(c)))
        return false;
    log_sent(c, &key->ref, sent, id);
    return true;
}

/* ---- XCFGSET, XIDMPRECORD ---- */

/* The number behind a name, in its range. */
static bool
read_setting(struct cmd *c, int i, const char *name, int64_t most, uint32_t *v)
{
    int64_t number;
    if (!cmd_arg_int(c, i, &number))
        return false;
    if (number < 1 || number > most) {
        cmd_error(c, "ERR %s must be between 1 and %ld", name, (long)most);
        return false;
    }
    *v = (uint32_t)number;
    return true;
}

/* 0 in *m: not given. */
static bool
read_settings(struct cmd *c, struct type_stream_idmp *m)
{
    *m = (struct type_stream_idmp){0};
    if (c->argc == 2)
        cmd_error(c, "ERR At least one parameter must be specified");
    for (int i = 2; i < c->argc; i += 2) {
        bool duration = cmd_arg_is(c, i, "idmp-duration");
        if (i + 1 >= c->argc || !(duration || cmd_arg_is(c, i, "idmp-maxsize"))) {
            cmd_error_syntax(c);
            return false;
        }
        if (!(duration ? read_setting(c, i + 1, "IDMP-DURATION", DURATION_MOST, &m->duration_s)
                       : read_setting(c, i + 1, "IDMP-MAXSIZE", IDS_MOST, &m->most)))
            return false;
    }
    return c->argc > 2;
}

void
cmd_xcfgset(struct cmd *c)
{
    struct stream_key key;
    struct type_stream_idmp wanted;
    if (!read_settings(c, &wanted) || !stream_open(c, 0, true, &key))
        return;
    if (!stream_is_there(&key)) {
        cmd_error_no_such_key(c);
        return;
    }
    struct type_stream_idmp m = stream_idmp(c, &key.stream);
    bool changes = (wanted.duration_s && wanted.duration_s != m.duration_s) ||
        (wanted.most && wanted.most != m.most);
    m.duration_s = wanted.duration_s ? wanted.duration_s : m.duration_s;
    m.most = wanted.most ? wanted.most : m.most;
    room_command_limit_growth(c);
    if ((changes && !type_stream_idmp_forget(&key.stream)) ||
        !type_stream_idmp_write(&key.stream, &m))
        return;
    c->dirty++;
    resp_out_ok(c->out);
}

void
cmd_xidmprecord(struct cmd *c)
{
    struct stream_key key;
    struct rdb_id id;
    const char *wrong = NULL;
    if (!stream_arg_id(c, 4, &id) || !stream_open(c, 0, true, &key))
        return;
    if (!stream_is_there(&key))
        wrong = "ERR no such key";
    else if (cmd_arg_len(c, 2) == 0 || cmd_arg_len(c, 3) == 0)
        wrong = "ERR the producer ID and the idempotent ID must not be empty";
    if (wrong) {
        cmd_error(c, "%s", wrong);
        return;
    }
    const struct stream_sent sent = {.producer = stream_word(c, 2), .iid = stream_word(c, 3)};
    if (!stream_sent_note(c, &key, &sent, id))
        return;
    c->dirty++;
    resp_out_ok(c->out);
}
