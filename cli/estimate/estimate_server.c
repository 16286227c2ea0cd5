/* estimate_server.c - see estimate_server.h.
 *
 * Each key that is read stands for `weight` keys of its database, and the sample ends when the
 * weights add up to the database's size. The weight doubles with each ROUND_BYTES that are read, so
 * the traffic grows only with the logarithm of the data.
 */
#include "cli/estimate/estimate_server.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "cli/plain.h"
#include "cli/progress.h"
#include "lib/format/cold_codec.h"

#define STEP_MAX_KEYS 64u
#define STEP_BYTES (2u << 20) /* of the replies that the server holds for one step, roughly */
#define ROUND_BYTES (32u << 20)
#define SCAN_COUNT "256"
#define HSCAN_COUNT "64"
#define HASH_MAX_STEPS 32u
#define CURSOR_BYTES 32u

enum key_type { KEY_GONE, KEY_STRING, KEY_HASH, KEY_OTHER };

struct sampled_key {
    struct resp_arg name;
    enum key_type type;
    bool expires;
    int64_t length;           /* bytes of a string, or fields of a hash */
    struct resp_value *value; /* the reply to GETRANGE or HSCAN, or NULL; owned */
};

struct sampler {
    struct link link;
    struct tally *tally;
    struct buf requests;
    struct progress progress;
    bool failed; /* link.error says why; nothing more is sent or read */
    uint64_t keys_read;
    size_t step_keys;
    double done;          /* keys of all databases that the sample stands for so far */
    double end;           /* what `done` is when this database is finished */
    double weight;        /* of the next key */
    size_t bytes;         /* read since the weight changed */
    size_t largest_bytes; /* of the values of this step */
};

/* ---- requests and replies -------------------------------------------------------------------- */

static struct resp_arg
word(const char *text)
{
    return (struct resp_arg){.data = text, .len = strlen(text)};
}

#define REQUEST(s, ...)                                                                            \
    link_request(&(s)->requests, sizeof(struct resp_arg[]){__VA_ARGS__} / sizeof(struct resp_arg), \
        (struct resp_arg[]){__VA_ARGS__})

static void
refuse_reply(struct sampler *s, const char *command, const struct resp_value *reply)
{
    const char *text = reply->type == RESP_ERROR ? reply->text : "unexpected reply";
    const char *advice = "";
    if (strncmp(text, "NOAUTH", 6) == 0)
        advice = "; give the password with --pass or KVSTASHCLI_AUTH";
    else if (strncmp(text, "NOPERM", 6) == 0)
        advice = "; the user needs +info +select +@read and all keys";
    snprintf(s->link.error, sizeof s->link.error, "%s: %.300s%s", command, text, advice);
    s->failed = true;
}

/* Sends the requests that wait, and reads one reply, which the caller destroys. NULL: failed. */
static struct resp_value *
read_any(struct sampler *s)
{
    if (!s->failed && (buf_pending(&s->requests) > 0 || buf_failed(&s->requests)))
        s->failed = !link_send(&s->link, &s->requests);
    struct resp_value *reply = s->failed ? NULL : link_read(&s->link);
    s->failed = !reply;
    return reply;
}

/* Since SCAN, a key may have got another type, or moved to another node. */
static bool
has_changed(const struct resp_value *reply)
{
    static const char *const codes[] = {"WRONGTYPE ", "ASK "};
    for (size_t i = 0; reply->type == RESP_ERROR && i < sizeof codes / sizeof codes[0]; i++)
        if (strncmp(reply->text, codes[i], strlen(codes[i])) == 0)
            return true;
    return false;
}

/* The next reply, if it has this type. Another one fails the sample, unless its key has changed. */
static struct resp_value *
read_reply(struct sampler *s, const char *command, enum resp_type type)
{
    struct resp_value *reply = read_any(s);
    if (!reply || reply->type == type)
        return reply;
    if (!has_changed(reply))
        refuse_reply(s, command, reply);
    resp_value_destroy(reply);
    return NULL;
}

/* -1: there is none. */
static int64_t
read_number(struct sampler *s, const char *command)
{
    struct resp_value *reply = read_reply(s, command, RESP_INT);
    const int64_t number = reply ? reply->integer : -1;
    resp_value_destroy(reply);
    return number;
}

/* A reply of SCAN or HSCAN: a cursor, and an array of strings. */
static struct resp_value *
read_scan(struct sampler *s, const char *command)
{
    struct resp_value *reply = read_reply(s, command, RESP_ARRAY);
    if (!reply)
        return NULL;
    bool fits = reply->count == 2 && reply->child[0].type == RESP_BULK &&
        reply->child[0].len < CURSOR_BYTES && reply->child[1].type == RESP_ARRAY;
    for (size_t i = 0; fits && i < reply->child[1].count; i++)
        fits = reply->child[1].child[i].type == RESP_BULK;
    if (fits)
        return reply;
    refuse_reply(s, command, reply);
    resp_value_destroy(reply);
    return NULL;
}

/* ---- one key --------------------------------------------------------------------------------- */

static void
read_type(struct sampler *s, struct sampled_key *key)
{
    struct resp_value *type = read_reply(s, "TYPE", RESP_SIMPLE);
    key->expires = read_number(s, "PTTL") >= 0;
    key->type = !type || strcmp(type->text, "none") == 0 ? KEY_GONE
        : strcmp(type->text, "string") == 0              ? KEY_STRING
        : strcmp(type->text, "hash") == 0                ? KEY_HASH
                                                         : KEY_OTHER;
    resp_value_destroy(type);
}

static void
request_fields(struct sampler *s, const struct sampled_key *key, const char *cursor)
{
    REQUEST(s, word("HSCAN"), key->name, word(cursor), word("COUNT"), word(HSCAN_COUNT));
}

static void
request_value(struct sampler *s, const struct sampled_key *key)
{
    char last[24];
    if (key->type == KEY_STRING) {
        snprintf(last, sizeof last, "%u", COLD_MAX_BYTES - 1);
        REQUEST(s, word("STRLEN"), key->name);
        REQUEST(s, word("GETRANGE"), key->name, word("0"), word(last));
    } else if (key->type == KEY_HASH) {
        REQUEST(s, word("HLEN"), key->name);
        request_fields(s, key, "0");
    }
}

static void
read_value(struct sampler *s, struct sampled_key *key)
{
    if (key->type == KEY_STRING) {
        key->length = read_number(s, "STRLEN");
        key->value = read_reply(s, "GETRANGE", RESP_BULK);
    } else if (key->type == KEY_HASH) {
        key->length = read_number(s, "HLEN");
        key->value = read_scan(s, "HSCAN");
    }
}

/* Returns the bytes that were read for it. The value may have changed after STRLEN. */
static size_t
count_string(struct sampler *s, const struct sampled_key *key, double weight)
{
    const size_t n = key->length > (int64_t)COLD_MAX_BYTES ? (size_t)key->length : key->value->len;
    tally_string(s->tally, (struct footprint_name){key->name.len, key->expires}, key->value->text,
        n, weight);
    return key->value->len;
}

/* How many steps of HSCAN a hash gets, judged by the pairs of its first step. A dictionary needs
 * more than one step's values if a few large hashes hold all data. */
static unsigned
steps_for_hash(const struct resp_value *pairs, double fields_wanted)
{
    double bytes = 0;
    bool compressible = false;
    for (size_t i = 1; i < pairs->count; i += 2) {
        bytes += (double)pairs->child[i].len;
        compressible |= cold_codec_takes(pairs->child[i].len);
    }
    if (!compressible)
        return 1;
    const double steps = fmin(2 * fields_wanted / (double)pairs->count, STEP_BYTES / bytes);
    return (unsigned)ceil(fmax(fmin(steps, HASH_MAX_STEPS), 1));
}

/* Counts the pairs of one step as `fields` fields. Returns their bytes. */
static size_t
count_fields(struct sampler *s, const struct resp_value *pairs, double fields)
{
    size_t bytes = 0;
    for (size_t i = 0; i + 1 < pairs->count; i += 2) {
        const struct resp_value *pair = &pairs->child[i];
        tally_hash_field(s->tally, (struct footprint_name){.bytes = pair[0].len}, pair[1].text,
            pair[1].len, fmax(2 * fields / (double)pairs->count, 1));
        bytes += pair[0].len + pair[1].len;
    }
    return bytes;
}

/* As count_string. It may read further steps, so no other reply may be under way. */
static size_t
count_hash(struct sampler *s, struct sampled_key *key, double weight)
{
    double left = (double)key->length;
    size_t bytes = 0;
    tally_hash_begin(s->tally, (struct footprint_name){key->name.len, key->expires}, weight);
    for (unsigned steps = steps_for_hash(&key->value->child[1], left / weight); key->value;
         steps--) {
        const struct resp_value *cursor = &key->value->child[0], *pairs = &key->value->child[1];
        const bool is_last = steps == 1 || strcmp(cursor->text, "0") == 0;
        const double fields = is_last ? left : fmax(left / steps, (double)pairs->count / 2);
        bytes += count_fields(s, pairs, fields);
        left -= pairs->count > 0 ? fields : 0;
        if (is_last)
            break;
        request_fields(s, key, cursor->text);
        resp_value_destroy(key->value);
        key->value = read_scan(s, "HSCAN");
    }
    tally_hash_end(s->tally);
    return bytes;
}

static bool
wants_more(const struct sampler *s)
{
    return !s->failed && s->end - s->done >= 0.5;
}

static void
count_key(struct sampler *s, struct sampled_key *key)
{
    const double weight = fmax(fmin(s->weight, s->end - s->done), 1);
    size_t bytes = 0;
    if (key->value && key->length >= 0)
        bytes = key->type == KEY_STRING ? count_string(s, key, weight) : count_hash(s, key, weight);
    s->tally->other_keys += key->type == KEY_OTHER ? weight : 0;
    s->keys_read++;
    s->done += weight;
    s->largest_bytes = bytes > s->largest_bytes ? bytes : s->largest_bytes;
    s->bytes += bytes;
    if (s->bytes >= ROUND_BYTES) {
        s->weight *= 2;
        s->bytes = 0;
    }
    progress_at(&s->progress, (uint64_t)s->done, NULL);
}

/* ---- databases ------------------------------------------------------------------------------- */

/* Steps begin with one key, and grow while the values are small. */
static size_t
next_step_keys(const struct sampler *s)
{
    const size_t fitting = STEP_BYTES / (s->largest_bytes + 1) + 1;
    const size_t keys = fitting < 2 * s->step_keys ? fitting : 2 * s->step_keys;
    return keys < STEP_MAX_KEYS ? keys : STEP_MAX_KEYS;
}

/* Reads some of the `count` keys, pipelined. Returns how many. */
static size_t
sample_step(struct sampler *s, const struct resp_value *names, size_t count)
{
    struct sampled_key key[STEP_MAX_KEYS];
    const size_t n = count < s->step_keys ? count : s->step_keys;
    for (size_t i = 0; i < n; i++) {
        key[i] = (struct sampled_key){.name = {.data = names[i].text, .len = names[i].len}};
        REQUEST(s, word("TYPE"), key[i].name);
        REQUEST(s, word("PTTL"), key[i].name);
    }
    for (size_t i = 0; i < n; i++)
        read_type(s, &key[i]);
    for (size_t i = 0; i < n; i++)
        request_value(s, &key[i]);
    for (size_t i = 0; i < n; i++)
        read_value(s, &key[i]);
    s->largest_bytes = 0;
    for (size_t i = 0; i < n; i++) {
        if (wants_more(s))
            count_key(s, &key[i]);
        resp_value_destroy(key[i].value);
    }
    s->step_keys = next_step_keys(s);
    return n;
}

static void
sample_database(struct sampler *s, uint64_t db, uint64_t keys, uint64_t sample_keys)
{
    char number[24], cursor[CURSOR_BYTES] = "0";
    s->end = s->done + (double)keys;
    s->weight = fmax((double)keys / (double)sample_keys, 1);
    s->bytes = 0;
    s->step_keys = 1;
    if (db != 0) { /* INFO lists database 0 first, and some proxies refuse SELECT */
        snprintf(number, sizeof number, "%" PRIu64, db);
        REQUEST(s, word("SELECT"), word(number));
        resp_value_destroy(read_reply(s, "SELECT", RESP_SIMPLE));
    }
    do {
        REQUEST(s, word("SCAN"), word(cursor), word("COUNT"), word(SCAN_COUNT));
        struct resp_value *reply = read_scan(s, "SCAN");
        if (!reply)
            return;
        const struct resp_value *names = &reply->child[1];
        for (size_t at = 0; at < names->count && wants_more(s);)
            at += sample_step(s, names->child + at, names->count - at);
        snprintf(cursor, sizeof cursor, "%s", reply->child[0].text);
        resp_value_destroy(reply);
    } while (wants_more(s) && strcmp(cursor, "0") != 0);
}

/* Finds the next line of INFO like "db3:keys=12,". Returns where to go on; NULL: there is none. */
static const char *
next_database(const char *info, uint64_t *db, uint64_t *keys)
{
    for (const char *at = info; (at = strstr(at, "\ndb")); at++) {
        char *end;
        *db = strtoull(at + strlen("\ndb"), &end, 10);
        if (strncmp(end, ":keys=", strlen(":keys=")) == 0) {
            *keys = strtoull(end + strlen(":keys="), &end, 10);
            return end;
        }
    }
    return NULL;
}

/* Servers that do not know these commands refuse them, which does no harm. The first keeps the
 * sample from counting as a use of the keys. A cluster's replica needs the second. */
static void
prepare_connection(struct sampler *s)
{
    REQUEST(s, word("CLIENT"), word("NO-TOUCH"), word("ON"));
    REQUEST(s, word("READONLY"));
    resp_value_destroy(read_any(s));
    resp_value_destroy(read_any(s));
}

static void
sample_databases(struct sampler *s, uint64_t sample_keys, bool quiet)
{
    uint64_t db, keys, total = 0;
    REQUEST(s, word("INFO"), word("keyspace"));
    struct resp_value *info = read_reply(s, "INFO", RESP_BULK);
    if (!info)
        return;
    for (const char *at = info->text; (at = next_database(at, &db, &keys));)
        total += keys;
    progress_begin(&s->progress, "estimate", PROGRESS_KEYS, 0, total, quiet);
    for (const char *at = info->text; !s->failed && (at = next_database(at, &db, &keys));)
        sample_database(s, db, keys, sample_keys);
    progress_end(&s->progress);
    resp_value_destroy(info);
}

bool
estimate_server(struct tally *t, const struct link_address *address, uint64_t sample_keys,
    bool quiet, uint64_t *keys_read)
{
    struct sampler s = {.tally = t};
    s.failed = !link_open(&s.link, address);
    prepare_connection(&s);
    sample_databases(&s, sample_keys, quiet);
    if (s.failed)
        plain_printf(stderr, "kvstash-cli: %s\n", s.link.error);
    *keys_read = s.keys_read;
    link_close(&s.link);
    buf_destroy(&s.requests);
    return !s.failed;
}
