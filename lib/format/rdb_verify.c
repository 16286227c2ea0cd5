/* rdb_verify.c - see rdb_verify.h. */
#include "lib/format/rdb_verify.h"

#include "lib/format/rdb_dragonfly.h"
#include "lib/format/rdb_module.h"
#include "lib/json/json_cbor.h"
#include "lib/json/json_parse.h"

/* RedisJSON's encodings. The oldest is a tree of parts; the others begin with the whole
 * document. */
enum { JSON_AS_TREE = 0, JSON_AS_CBOR = 4 };

struct document {
    struct rdb_read *r;
    size_t at;
    bool is_cbor, is_parsed;
};

static uint64_t
module_id(unsigned form, struct rdb_read r)
{
    uint64_t id = 0;
    if (form == RDB_FORM_DRAGONFLY_JSON)
        return rdb_dragonfly_json_id();
    return form == RDB_FORM_MODULE_2 && rdb_read_length(&r, &id) ? id : 0;
}

bool
rdb_verify_is_document(unsigned form, struct rdb_read r)
{
    const uint64_t id = module_id(form, r);
    const unsigned version = RDB_MODULE_VERSION(id);
    return version != JSON_AS_TREE && id == rdb_form_module_id("ReJSON-RL", version) &&
        rdb_module_is_loadable(id);
}

static const char *
fault_of_text(const char *text, size_t n)
{
    struct buf tokens = {0};
    struct json_parse parse = {0};
    const bool ok = json_parse(&tokens, text, n, &parse);
    buf_destroy(&tokens);
    if (ok)
        return NULL;
    if (!parse.what)
        return rdb_no_memory;
    return parse.what == json_parse_too_deep ? "a JSON document has more than 127 levels"
                                             : "a JSON document is damaged";
}

static const char *
fault_of_cbor(const char *cbor, size_t n)
{
    struct buf text = {0};
    const struct json_cbor how = {.text_max = RDB_STRING_MAX};
    const char *fault = "a JSON document is damaged, or has more than 127 levels";
    if (json_cbor_to_text(&text, (const uint8_t *)cbor, n, &how))
        fault = fault_of_text(text.data, text.len);
    else if (buf_failed(&text))
        fault = rdb_no_memory;
    buf_destroy(&text);
    return fault;
}

static bool
parse_first_part(void *arg, const struct rdb_piece *p)
{
    struct document *d = arg;
    if (d->is_parsed)
        return true;
    d->is_parsed = true;
    const char *fault = p->part != RDB_MODULE_STRING
        ? "a JSON document has no text"
        : (d->is_cbor ? fault_of_cbor : fault_of_text)(rdb_string_bytes(&p->value), p->value.len);
    return !fault || rdb_read_fail_at(d->r, d->at, fault);
}

/* With a callback the reader looks at every piece, as a load does. */
static bool
ignore_piece(void *arg, const struct rdb_piece *p)
{
    (void)arg;
    (void)p;
    return true;
}

enum rdb_verdict
rdb_verify(struct rdb_value *v, unsigned form, struct rdb_read *r)
{
    struct document document = {
        .r = r, .at = r->at, .is_cbor = RDB_MODULE_VERSION(module_id(form, *r)) == JSON_AS_CBOR};
    const bool parses = v->depth == RDB_DEEP && rdb_verify_is_document(form, *r);
    v->fn = parses ? parse_first_part : ignore_piece;
    v->arg = &document;
    const bool ok = rdb_value_read(v, form, r);
    v->fn = NULL;
    v->arg = NULL;
    if (!ok)
        return r->wrong == rdb_no_memory ? RDB_VERDICT_NO_MEMORY : RDB_VERDICT_DAMAGED;
    return v->count == 0 && rdb_form(form)->family != RDB_STREAM ? RDB_VERDICT_EMPTY
                                                                 : RDB_VERDICT_SOUND;
}
