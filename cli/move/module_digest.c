/* module_digest.c - see module_digest.h. */
#include "cli/move/module_digest.h"

#include <math.h>

#include "cli/move/digest_steps.h"
#include "lib/base/xassert.h"
#include "lib/format/rdb_module.h"
#include "lib/json/json_cbor.h"
#include "lib/json/json_parse.h"

#define JSON_CBOR_VERSION 4u
#define SERIES_IGNORE_VERSION 8u /* from this one on, two numbers of IGNORE precede the labels */
#define WHOLE_MAX 0x1p53         /* a double holds each whole number up to here */

struct parts {
    unsigned version;
    uint64_t sum;
    uint64_t number, strings;   /* of the parts and strings before this one */
    uint64_t flags, member;     /* of a vector set: its flags, and the hash of the present member */
    uint64_t labels_at, labels; /* of a time series: the part that counts them, and that count */
    double weight;              /* of a t-digest */
};

/* ---- JSON ------------------------------------------------------------------------------------ */

/* An array, object, long string or long key whose end has not come yet. */
struct open_token {
    uint64_t sum;
    uint64_t key; /* of an object's member whose value comes next */
    bool is_object, has_key;
};

/* Parsers of other products may round the last digits of a fraction differently. */
static uint64_t
hash_of_real(double real)
{
    int exponent;
    if (fabs(real) <= WHOLE_MAX && real == trunc(real))
        return digest_number(JSON_INTEGER, (uint64_t)(int64_t)real);
    const float fraction = (float)frexp(real, &exponent);
    return digest_real(JSON_DOUBLE, ldexp(fraction, exponent));
}

static uint64_t
hash_of_token(const struct json_token *t)
{
    if (t->kind == JSON_DOUBLE)
        return hash_of_real(t->real);
    if (json_token_is_number(t))
        return digest_number(t->kind, t->big);
    return digest_bytes(t->kind, t->bytes, t->bytes ? t->count : 0);
}

static void
add_to_token(struct open_token *o, uint64_t hash)
{
    if (!o->is_object)
        o->sum = digest_number(o->sum, hash);
    else if (o->has_key)
        o->sum += digest_number(o->key, hash);
    o->key = hash;
    o->has_key = !o->has_key;
}

static uint64_t
hash_of_tokens(const uint8_t *at, const uint8_t *end)
{
    struct open_token open[JSON_DEPTH_MAX + 2] = {{0}}; /* with the root's, and a long string */
    unsigned depth = 0;
    for (struct json_token t; at < end; at += t.size) {
        json_token_read(at, &t);
        if (json_token_opens(at)) {
            xassert(depth + 1 < sizeof open / sizeof open[0]);
            open[++depth] = (struct open_token){
                .sum = digest_number(0, t.kind), .is_object = t.kind == JSON_OBJECT};
        } else if (json_token_ends(at)) {
            depth--;
            add_to_token(&open[depth], open[depth + 1].sum);
        } else {
            add_to_token(&open[depth], hash_of_token(&t));
        }
    }
    return open[0].sum;
}

/* Each product that this tool can read has the whole document in the first string. */
static bool
add_json(struct parts *p, const struct rdb_piece *part)
{
    struct buf text = {0}, tokens = {0};
    struct resp_arg json = {.data = rdb_string_bytes(&part->value), .len = part->value.len};
    bool ok = true;
    if (part->part != RDB_MODULE_STRING || p->number > 0)
        return true;
    if (p->version == JSON_CBOR_VERSION) {
        ok = json_cbor_to_text(&text, (const uint8_t *)json.data, json.len,
            &(struct json_cbor){.text_max = RDB_STRING_MAX});
        json = (struct resp_arg){.data = text.data, .len = text.len};
    }
    ok = ok && json_parse(&tokens, json.data, json.len, &(struct json_parse){0});
    if (ok)
        p->sum += hash_of_tokens((uint8_t *)tokens.data, (uint8_t *)tokens.data + tokens.len);
    buf_destroy(&text);
    buf_destroy(&tokens);
    return ok;
}

/* ---- time series, vector sets and sketches --------------------------------------------------- */

static bool
add_series(struct parts *p, const struct rdb_piece *part)
{
    enum { RETENTION = 1, HAS_SOURCE = 8 };
    if (p->number == RETENTION)
        p->sum = digest_number(p->sum, part->count);
    else if (p->number == HAS_SOURCE)
        p->labels_at = HAS_SOURCE + 1 + (part->count != 0) +
            2 * (p->version >= SERIES_IGNORE_VERSION);
    else if (p->number > HAS_SOURCE && p->number == p->labels_at)
        p->labels = part->count;
    else if (part->part == RDB_MODULE_STRING && p->labels > 0 &&
        p->number - p->labels_at <= 2 * p->labels)
        p->sum = digest_text(p->sum, &part->value);
    return true;
}

/* The strings of a member are its name, its attributes if the set has any, and its vector. */
static bool
add_vectors(struct parts *p, const struct rdb_piece *part)
{
    enum { DIMENSIONS, MEMBERS, CONFIG, FLAGS };
    enum { HAS_MATRIX = 1, HAS_ATTRIBUTES = 2 };
    if (p->number == DIMENSIONS)
        p->sum = digest_number(p->sum, part->count);
    if (p->number == FLAGS)
        p->flags = part->count;
    const unsigned before = p->flags & HAS_MATRIX, each = p->flags & HAS_ATTRIBUTES ? 3 : 2;
    if (part->part != RDB_MODULE_STRING || p->strings < before)
        return true;
    const unsigned place = (unsigned)((p->strings - before) % each);
    if (place == 0)
        p->member = digest_text(0, &part->value);
    else if (place == each - 1)
        p->sum += p->member;
    else if (part->value.len > 0)
        p->member = digest_text(p->member, &part->value);
    return true;
}

static bool
add_tables(struct parts *p, const struct rdb_piece *part)
{
    if (part->part == RDB_MODULE_STRING)
        p->sum = digest_text(p->sum, &part->value);
    return true;
}

static bool
add_t_digest(struct parts *p, const struct rdb_piece *part)
{
    enum { MAXIMUM = 2, MERGED_WEIGHT = 7, FRESH_WEIGHT };
    if (p->number <= MAXIMUM)
        p->sum = digest_real(p->sum, part->score);
    else if (p->number == MERGED_WEIGHT)
        p->weight = part->score;
    else if (p->number == FRESH_WEIGHT)
        p->sum = digest_real(p->sum, p->weight + part->score);
    return true;
}

/* ---- any type -------------------------------------------------------------------------------- */

typedef bool part_fn(struct parts *p, const struct rdb_piece *part);

struct walk {
    struct parts parts;
    part_fn *add;
};

static bool
add_part(void *arg, const struct rdb_piece *part)
{
    struct walk *w = arg;
    const bool ok = w->add(&w->parts, part);
    w->parts.number++;
    w->parts.strings += part->part == RDB_MODULE_STRING;
    return ok;
}

/* NULL: the digest covers only the type. */
static part_fn *
function_for(uint64_t id)
{
    static const struct {
        const char *name;
        part_fn *add;
    } types[] = {{"ReJSON-RL", add_json}, {"TSDB-TYPE", add_series}, {"vectorset", add_vectors},
        {"MBbloom--", add_tables}, {"MBbloomCF", add_tables}, {"CMSk-TYPE", add_tables},
        {"TDIS-TYPE", add_t_digest}};
    for (size_t i = 0; i < sizeof types / sizeof types[0] && rdb_module_is_loadable(id); i++)
        if (id == rdb_form_module_id(types[i].name, RDB_MODULE_VERSION(id)))
            return types[i].add;
    return NULL;
}

bool
module_digest_of(struct rdb_value *reader, const struct item *item, struct value_digest *digest)
{
    struct rdb_read r = rdb_read_of(item->value.data, 0, item->value.len), head = r;
    uint64_t id = 0;
    if (rdb_form_has_module(item->form) && !rdb_read_length(&head, &id))
        return false;
    digest->sum = digest_number(RDB_MODULE, id - RDB_MODULE_VERSION(id));
    digest->is_series = item_is_series(item);
    struct walk w = {.parts = {.version = RDB_MODULE_VERSION(id), .sum = digest->sum},
        .add = item->form == RDB_FORM_MODULE_2 ? function_for(id) : NULL};
    digest->is_of_type = !w.add && !digest->is_series;
    if (!w.add)
        return true;
    reader->depth = RDB_HEADS;
    reader->fn = add_part;
    reader->arg = &w;
    const bool ok = rdb_value_read(reader, item->form, &r);
    reader->arg = NULL;
    digest->sum = w.parts.sum;
    return ok;
}
