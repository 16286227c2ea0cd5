/* value_pieces.c - the choice of pieces, and those of Redis's own types (see value_pieces.h). */
#include <sys/param.h>

#include "cli/transfer/field_times.h"
#include "cli/transfer/value_pieces_parts.h"
#include "lib/base/bytes.h"
#include "lib/format/rdb_module.h"

#define COLD_MAX_BYTES (1u << 20) /* the server may compress so long a string if it comes whole */

static struct resp_arg
word_of(const char *text)
{
    return (struct resp_arg){.data = text, .len = strlen(text)};
}

static struct resp_arg
number_word(char digits[DECIMAL_DIGITS], uint64_t n)
{
    return (struct resp_arg){.data = digits, .len = decimal_write((int64_t)n, digits)};
}

bool
pieces_command(struct pieces *p, const char *command, uint64_t number, struct resp_arg bytes)
{
    char digits[DECIMAL_DIGITS];
    return p->fn(p->arg, 4,
        (struct resp_arg[]){word_of(command), p->item->key, number_word(digits, number), bytes});
}

bool
pieces_begin(struct pieces *p)
{
    char why[VALUE_ERROR_MAX];
    struct rdb_value unused = {0};
    struct item first = *p->item;
    first.value = (struct resp_arg){.data = p->out.data, .len = p->out.len};
    first.expires_ms = -1;
    const bool ok = !buf_failed(&p->out) && value_to_commands(&unused, &first, p->fn, p->arg, why);
    buf_truncate(&p->out, 0);
    return ok;
}

bool
pieces_append(struct pieces *p, size_t least)
{
    const struct resp_arg argv[] = {word_of("RESTORE"), p->item->key, word_of("0"),
        {.data = p->out.data, .len = p->out.len}, word_of("APPEND")};
    if (buf_failed(&p->out) || p->out.len < least)
        return !buf_failed(&p->out);
    const bool ok = p->fn(p->arg, 5, argv);
    buf_truncate(&p->out, 0);
    return ok;
}

/* ---- strings ---- */

static bool
is_hole(const struct rdb_string *s, size_t at)
{
    return at + RESTORE_HOLE_BYTES < s->len &&
        bytes_are_zeros(rdb_string_bytes(s) + at, RESTORE_HOLE_BYTES);
}

struct resp_arg
pieces_next_range(const struct rdb_string *s, size_t *at)
{
    size_t n = 0;
    while (is_hole(s, *at))
        *at += RESTORE_HOLE_BYTES;
    while (n < RESTORE_PIECE_BYTES && !is_hole(s, *at + n))
        n += RESTORE_HOLE_BYTES;
    return (struct resp_arg){.data = rdb_string_bytes(s) + *at, .len = MIN(n, s->len - *at)};
}

static bool
pieces_of_string(struct pieces *p)
{
    struct rdb_string s;
    struct resp_arg range;
    bool ok = rdb_read_string(&p->r, &s, &p->scratch);
    for (size_t at = 0; ok && (range = pieces_next_range(&s, &at)).len > 0; at += range.len)
        ok = pieces_command(p, "SETRANGE", at, range);
    return ok;
}

/* The length of a string that may be compressed; 0 for other values. */
static uint64_t
string_bytes(const struct item *item)
{
    struct rdb_read r = rdb_read_of(item->value.data, 0, item->value.len);
    uint64_t n, packed;
    bool encoded;
    if (item->form != RDB_FORM_STRING || !rdb_read_any_length(&r, &n, &encoded))
        return 0;
    if (encoded && !(n == RDB_ENC_LZF && rdb_read_length(&r, &packed) && rdb_read_length(&r, &n)))
        return 0;
    return n;
}

/* ---- collections ---- */

struct stream_rest {
    struct pieces *p;
    struct buf owner; /* the name of the group or producer, as a string of RDB */
};

static void
set_owner(struct stream_rest *s, const struct rdb_string *name)
{
    buf_truncate(&s->owner, 0);
    rdb_out_string(&s->owner, rdb_string_bytes(name), name->len, RDB_PLAIN);
}

static void
put_named(struct stream_rest *s, enum restore_piece_record kind, const struct rdb_string *name,
    uint64_t first, uint64_t second)
{
    struct buf *out = &s->p->out;
    rdb_out_length(out, kind);
    buf_append(out, s->owner.data, s->owner.len);
    rdb_out_string(out, rdb_string_bytes(name), name->len, RDB_PLAIN);
    rdb_out_length(out, first);
    rdb_out_length(out, second);
}

/* No ordinary command sets the times of consumers, or all that a stream knows of producers. */
static bool
put_stream_rest(void *arg, const struct rdb_piece *x)
{
    struct stream_rest *s = arg;
    const uint64_t seen = (uint64_t)x->seen_ms, active = (uint64_t)x->active_ms;
    if (x->kind == RDB_PIECE_GROUP || x->kind == RDB_PIECE_PRODUCER) {
        set_owner(s, &x->name);
    } else if (x->kind == RDB_PIECE_CONSUMER && (x->name.len > 0 || seen != 0)) {
        put_named(s, RESTORE_PIECE_CONSUMER, &x->name, seen, active);
    } else if (x->kind == RDB_PIECE_ACTIVE) {
        set_owner(s, &x->value);
        put_named(s, RESTORE_PIECE_ACTIVE, &x->name, 0, active);
    } else if (x->kind == RDB_PIECE_SENT) {
        put_named(s, RESTORE_PIECE_SENT, &x->name, x->id.ms, x->id.seq);
    } else if (x->kind == RDB_PIECE_IDMP) {
        const uint64_t numbers[] = {
            RESTORE_PIECE_IDMP, x->count, (uint64_t)x->read, x->added, seen};
        for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
            rdb_out_length(&s->p->out, numbers[i]);
    }
    return !buf_failed(&s->owner) && pieces_append(s->p, RESTORE_PIECE_BYTES);
}

static bool
pieces_of_collection(struct pieces *p, enum rdb_family family)
{
    char why[VALUE_ERROR_MAX];
    struct stream_rest rest = {.p = p};
    struct rdb_value all = {0}, stream = {.fn = put_stream_rest, .arg = &rest, .nodes = true};
    struct item lasting = *p->item;
    lasting.expires_ms = -1;
    const bool ok = value_to_commands(&all, &lasting, p->fn, p->arg, why) &&
        (family != RDB_STREAM || rdb_value_read(&stream, lasting.form, &p->r));
    rdb_value_free(&all);
    rdb_value_free(&stream);
    buf_destroy(&rest.owner);
    return ok;
}

/* ---- a key ---- */

static bool
pieces_of_value(struct pieces *p)
{
    const struct rdb_form_row *row = rdb_form(p->item->form);
    if (p->item->form == RDB_FORM_STRING)
        return pieces_of_string(p);
    if (p->item->form == RDB_FORM_MODULE_2)
        return pieces_of_module(p);
    return row && row->family != RDB_MODULE && pieces_of_collection(p, row->family);
}

/* The expiry comes last, or the key could go between two pieces. */
bool
value_pieces_make(const struct item *item, value_command_fn *fn, void *arg)
{
    char digits[DECIMAL_DIGITS];
    const struct resp_arg exists[] = {word_of("EXISTS"), item->key};
    const struct resp_arg expire[] = {
        word_of("PEXPIREAT"), item->key, number_word(digits, (uint64_t)item->expires_ms)};
    struct pieces p = {
        .item = item, .r = rdb_read_of(item->value.data, 0, item->value.len), .fn = fn, .arg = arg};
    const bool ok = fn(arg, 2, exists) && pieces_of_value(&p) && pieces_append(&p, 1) &&
        (item->expires_ms < 0 || fn(arg, 3, expire));
    rdb_scratch_free(&p.scratch);
    buf_destroy(&p.out);
    return ok;
}

/* The length of the longest string in a module's value; 0 for other values. A server unpacks it
 * whole, and an almost empty filter is 88 times as long as in the file. */
static uint64_t
module_string_bytes(const struct item *item)
{
    struct rdb_read r = rdb_read_of(item->value.data, 0, item->value.len);
    enum rdb_module_opcode kind;
    uint64_t id, n, longest = 0;
    if (item->form != RDB_FORM_MODULE_2 || !rdb_read_length(&r, &id))
        return 0;
    while (rdb_module_skim(&r, &kind, &n) && kind != RDB_MODULE_EOF)
        if (kind == RDB_MODULE_STRING)
            longest = MAX(longest, n);
    return longest;
}

uint64_t
value_pieces_unpacked_bytes(const struct item *item)
{
    const uint64_t strings = string_bytes(item) + module_string_bytes(item);
    return MAX(item->value.len, strings);
}

bool
value_pieces_is_large(const struct value_pieces_rules *rules, const struct item *item)
{
    return rules->large_bytes != 0 && item->kind == ITEM_KEY &&
        (item->value.len > rules->large_bytes || module_string_bytes(item) > rules->large_bytes ||
            string_bytes(item) > MAX(rules->large_bytes, COLD_MAX_BYTES));
}

static bool
is_known_command(const struct value_pieces_rules *rules, int argc, const struct resp_arg *argv)
{
    static const char *const names[] = {RESTORE_PIECES_COMMANDS};
    for (uint32_t left = rules->missing; left != 0; left &= left - 1) {
        const char *name = names[__builtin_ctz(left)];
        if (strcspn(name, "|") == argv->len && strncasecmp(name, argv->data, argv->len) == 0)
            return false;
    }
    return rules->appends || argc != 5 || !item_word_is(argv, "restore");
}

struct trial {
    const struct value_pieces_rules *rules;
    uint64_t word_max; /* bytes */
};

static bool
is_good_piece(void *arg, int argc, const struct resp_arg *argv)
{
    const struct trial *t = arg;
    for (int i = 0; i < argc; i++)
        if (argv[i].len > t->word_max)
            return false;
    return is_known_command(t->rules, argc, argv);
}

/* A piece has its elements uncompressed, so one of them can be longer than the whole value. A value
 * with field times is sent uncompressed in either case. */
bool
value_pieces_apply(const struct value_pieces_rules *rules, const struct item *item)
{
    const uint64_t whole = MAX(item->value.len, rules->large_bytes) + RESTORE_PIECE_BYTES;
    struct trial t = {.rules = rules, .word_max = field_times_in(item->form) ? UINT64_MAX : whole};
    return value_pieces_is_large(rules, item) && string_bytes(item) <= rules->string_max &&
        value_pieces_make(item, is_good_piece, &t);
}
