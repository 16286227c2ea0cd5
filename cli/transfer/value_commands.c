/* value_commands.c - a key with its RDB value as the commands that make it (see value_commands.h).
 *
 * A command is collected word by word: words are copied behind each other, because a piece of the value is good only while it is
 * handed out; their places become pointers when the command is complete.
 *
 * A value is read twice, the first time to see that it can be read to its end: half a key is worse than none. For streams that tells, too,
 * which entries are pending. Some of these may have been deleted, and XCLAIM makes an entry pending only if the stream has it: so
 * they are added in their places, claimed, and taken away again.
 */
#include "cli/transfer/value_commands.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/transfer/field_times.h"
#include "lib/base/crc.h"

#define ELEMENTS_MAX 64u
#define BYTES_MAX 65536u
#define LARGE_BYTES 16384u /* an element of this size goes alone, uncopied */

struct making {
    const struct item *item;
    enum rdb_family family;
    value_command_fn *fn;
    void *arg;
    /* the command that is collected */
    struct buf bytes, words; /* words: struct resp_arg, with offsets */
    unsigned elements;
    uint64_t fields;         /* of a stream's entry: still to come */
    struct buf group, consumer;
    bool stopped;
    bool takes_timed;        /* this reading puts only the elements that expire; the other one only the rest */
    uint64_t cursor;         /* of an array */
    /* of a stream */
    struct buf pending;      /* struct rdb_id: those of all groups, ascending; what was passed gives room for those in `gone` */
    size_t pending_at;
    size_t gone, gone_first; /* pending, but deleted: how many, and how many of them are older than all entries */
    uint64_t entries, added; /* entries: so far; added: ever */
    struct rdb_id first, last;
    struct rdb_id deleted;   /* the greatest deleted id; 0-0 if XSETID cannot set it at the end */
    bool raised;             /* these three are more than they are to be, as long as there are entries that will go */
};

/* ---- a command ---------------------------------------------------------------------------------------------------------------- */

static struct resp_arg
text_of(const char *text)
{
    return (struct resp_arg){ .data = text, .len = strlen(text) };
}

static struct resp_arg
string_of(const struct rdb_string *s)
{
    return (struct resp_arg){ .data = rdb_string_bytes(s), .len = s->len };
}

static struct resp_arg
pending_of(const struct buf *b)
{
    return (struct resp_arg){ .data = buf_pending(b) == 0 ? "" : buf_head(b), .len = buf_pending(b) };
}

static void
add(struct making *m, struct resp_arg word)
{
    struct resp_arg at = { .offset = m->bytes.len, .len = word.len };
    buf_append(&m->bytes, word.data, word.len);
    buf_append(&m->words, &at, sizeof at);
}

static bool
hand_out(struct making *m, int argc, const struct resp_arg *argv)
{
    m->stopped = m->stopped || !m->fn(m->arg, argc, argv);
    return !m->stopped;
}

/* Hands the collected command out, if there is one. */
static bool
flush(struct making *m)
{
    size_t count = m->words.len / sizeof(struct resp_arg);
    if (buf_failed(&m->bytes) || buf_failed(&m->words))
        return false;
    struct resp_arg *word = (struct resp_arg *)(void *)m->words.data;
    for (size_t i = 0; i < count; i++)
        word[i].data = m->bytes.data == NULL ? "" : m->bytes.data + word[i].offset;
    bool ok = count == 0 || hand_out(m, (int)count, word);
    buf_clear(&m->bytes, 2 * BYTES_MAX);
    buf_clear(&m->words, 1 << 20);
    m->elements = 0;
    return ok;
}

/* Adds an element of one or two words to a command of this name and this key; or gives it alone, if it is large. */
static bool
put_element(struct making *m, const char *command, unsigned words, const struct resp_arg *word)
{
    size_t n = word[0].len + (words > 1 ? word[1].len : 0);
    if (n >= LARGE_BYTES || m->elements >= ELEMENTS_MAX || m->bytes.len + n > BYTES_MAX + m->item->key.len)
        if (!flush(m))
            return false;
    if (n >= LARGE_BYTES)
        return hand_out(m, 2 + (int)words, (struct resp_arg[]){ text_of(command), m->item->key, word[0], word[words - 1] });
    if (m->elements++ == 0) {
        add(m, text_of(command));
        add(m, m->item->key);
    }
    for (unsigned i = 0; i < words; i++)
        add(m, word[i]);
    return true;
}

/* ---- plain types ---------------------------------------------------------------------------------------------------------------- */

static bool
put_scored(struct making *m, const struct rdb_piece *p)
{
    char score[40];
    snprintf(score, sizeof score, isinf(p->score) ? (p->score > 0 ? "inf" : "-inf") : "%.17g", p->score);
    return put_element(m, "ZADD", 2, (struct resp_arg[]){ text_of(score), string_of(&p->value) });
}

static struct resp_arg
index_of(char text[DECIMAL_CHARS_MAX], uint64_t index)
{
    return (struct resp_arg){ .data = text, .len = decimal_write_unsigned(index, text) };
}

static bool
put_indexed(struct making *m, const struct rdb_piece *p)
{
    char index[DECIMAL_CHARS_MAX];
    return put_element(m, "ARMSET", 2, (struct resp_arg[]){ index_of(index, p->count), string_of(&p->value) });
}

/* It follows the elements, because ARSEEK makes no key. */
static bool
put_cursor(struct making *m)
{
    char index[DECIMAL_CHARS_MAX];
    return m->cursor == 0 || hand_out(m, 3, (struct resp_arg[]){ text_of("ARSEEK"), m->item->key, index_of(index, m->cursor) });
}

/* The expiry of the field or member that was just put, if it has one. */
static bool
put_member_expiry(struct making *m, const char *command, const char *keyword, const struct rdb_string *name, int64_t expires_ms)
{
    char when[24];
    if (expires_ms < 0)
        return true;
    snprintf(when, sizeof when, "%" PRId64, expires_ms);
    return flush(m) && hand_out(m, 6, (struct resp_arg[]){ text_of(command), m->item->key, text_of(when), text_of(keyword),
                                                           text_of("1"), string_of(name) });
}

static bool
put_field(struct making *m, const struct rdb_piece *p)
{
    return put_element(m, "HSET", 2, (struct resp_arg[]){ string_of(&p->name), string_of(&p->value) }) &&
           put_member_expiry(m, "HPEXPIREAT", "FIELDS", &p->name, p->expires_ms);
}

/* ---- streams -------------------------------------------------------------------------------------------------------------------- */

static struct resp_arg
id_of(char text[48], struct rdb_id id)
{
    snprintf(text, 48, "%" PRIu64 "-%" PRIu64, id.ms, id.seq);
    return text_of(text);
}

static int
id_compare(const void *a, const void *b)
{
    const struct rdb_id *x = a, *y = b;
    if (x->ms != y->ms)
        return x->ms < y->ms ? -1 : 1;
    return (x->seq > y->seq) - (x->seq < y->seq);
}

static struct rdb_id *
pending_ids(const struct making *m)
{
    return (struct rdb_id *)(void *)m->pending.data;
}

/* Adds the pending entries in front of this one that the stream has not; `before` NULL: all that are left. */
static bool
put_gone(struct making *m, const struct rdb_id *before)
{
    char id[48];
    struct rdb_id *pending = pending_ids(m);
    for (; m->pending_at < m->pending.len / sizeof *pending; m->pending_at++) {
        struct rdb_id at = pending[m->pending_at];
        int order = before == NULL ? -1 : id_compare(&at, before);
        if (order > 0)
            break;
        if (order == 0 || (m->gone > 0 && id_compare(&at, &pending[m->gone - 1]) == 0)) /* it is there, or pending in two groups */
            continue;
        if (!hand_out(m, 5, (struct resp_arg[]){ text_of("XADD"), m->item->key, id_of(id, at), text_of("x"), text_of("y") }))
            return false;
        pending[m->gone++] = at;
    }
    return true;
}

static bool
put_entry(struct making *m, const struct rdb_piece *p)
{
    char id[48];
    if (!flush(m) || !put_gone(m, &p->id))
        return false;
    if (m->entries++ == 0) {
        m->first = p->id;
        m->gone_first = m->gone;
    }
    add(m, text_of("XADD"));
    add(m, m->item->key);
    add(m, id_of(id, p->id));
    m->fields = p->count;
    return true;
}

static bool
put_entry_field(struct making *m, const struct rdb_piece *p)
{
    add(m, string_of(&p->name));
    add(m, string_of(&p->value));
    m->fields--;
    return m->fields > 0 || flush(m);
}

static struct rdb_id
later(struct rdb_id a, struct rdb_id b)
{
    return id_compare(&a, &b) < 0 ? b : a;
}

/* An empty stream comes into being by an entry that is gone at once. */
static bool
put_empty(struct making *m, struct rdb_id last)
{
    char id[48];
    return hand_out(m, 7, (struct resp_arg[]){ text_of("XADD"), m->item->key, text_of("MAXLEN"), text_of("0"),
                                               id_of(id, later(last, (struct rdb_id){ 0, 1 })), text_of("x"), text_of("y") });
}

/* XSETID takes no id below that of an entry, or of the greatest deleted one, and no fewer entries added than there are. */
static bool
put_stream(struct making *m, const struct rdb_piece *p)
{
    char id[48], deleted[48], number[24];
    if (!put_gone(m, NULL))
        return false;
    if (m->entries == 0)
        m->gone_first = m->gone;
    struct rdb_id last = later(p->id, m->gone > 0 ? later(p->deleted, pending_ids(m)[m->gone - 1]) : p->deleted);
    uint64_t added = p->added > m->entries + m->gone ? p->added : m->entries + m->gone;
    m->last = p->id;
    m->added = p->added;
    m->deleted = id_compare(&p->deleted, &p->id) <= 0 ? p->deleted : (struct rdb_id){ 0, 0 };
    m->raised = added != p->added || id_compare(&last, &p->id) != 0 ||
                (m->gone > m->gone_first && id_compare(&pending_ids(m)[m->gone - 1], &p->deleted) > 0);
    snprintf(number, sizeof number, "%" PRIu64, added);
    return (m->entries + m->gone > 0 || put_empty(m, last)) &&
           hand_out(m, 7, (struct resp_arg[]){ text_of("XSETID"), m->item->key, id_of(id, last), text_of("ENTRIESADDED"), text_of(number),
                                               text_of("MAXDELETEDID"), id_of(deleted, p->deleted) });
}

/* Takes away again what was only there to be claimed. Those in front go by XTRIM, which leaves no trace in the greatest deleted id. */
static bool
remove_gone(struct making *m)
{
    char id[48];
    struct resp_arg by = text_of(m->entries > 0 ? "MINID" : "MAXLEN"), to = m->entries > 0 ? id_of(id, m->first) : text_of("0");
    if (m->gone_first > 0 && !hand_out(m, 4, (struct resp_arg[]){ text_of("XTRIM"), m->item->key, by, to }))
        return false;
    for (size_t i = m->gone_first; i < m->gone; i++) {
        struct resp_arg word = id_of(id, pending_ids(m)[i]);
        if (!put_element(m, "XDEL", 1, &word))
            return false;
    }
    return flush(m);
}

/* Behind the groups. */
static bool
end_stream(struct making *m)
{
    char id[48], deleted[48], number[24];
    if (!remove_gone(m))
        return false;
    snprintf(number, sizeof number, "%" PRIu64, m->added);
    return !m->raised || hand_out(m, 7, (struct resp_arg[]){ text_of("XSETID"), m->item->key, id_of(id, m->last), text_of("ENTRIESADDED"),
                                                             text_of(number), text_of("MAXDELETEDID"), id_of(deleted, m->deleted) });
}

static void
keep(struct buf *to, const struct rdb_string *s)
{
    buf_clear(to, BYTES_MAX);
    buf_append(to, rdb_string_bytes(s), s->len);
}

static bool
put_group(struct making *m, const struct rdb_piece *p)
{
    char id[48], entries_read[24];
    keep(&m->group, &p->name);
    snprintf(entries_read, sizeof entries_read, "%" PRId64, p->read);
    return hand_out(m, 7, (struct resp_arg[]){ text_of("XGROUP"), text_of("CREATE"), m->item->key, string_of(&p->name),
                                               id_of(id, p->id), text_of("ENTRIESREAD"), text_of(entries_read) });
}

static bool
put_consumer(struct making *m, const struct rdb_piece *p)
{
    keep(&m->consumer, &p->name);
    if (p->name.len == 0 && p->seen_ms == 0) /* has what XNACK gave back, which XCLAIM says (put_pending) */
        return true;
    return hand_out(m, 5, (struct resp_arg[]){ text_of("XGROUP"), text_of("CREATECONSUMER"), m->item->key, pending_of(&m->group),
                                               string_of(&p->name) });
}

static bool
put_pending(struct making *m, const struct rdb_piece *p)
{
    char id[48], when[24], count[24];
    snprintf(when, sizeof when, "%" PRId64, p->seen_ms);
    snprintf(count, sizeof count, "%" PRIu64, p->count);
    return hand_out(m, 12, (struct resp_arg[]){ text_of("XCLAIM"), m->item->key, pending_of(&m->group), pending_of(&m->consumer),
                                                text_of("0"), id_of(id, p->id), text_of("TIME"), text_of(when),
                                                text_of("RETRYCOUNT"), text_of(count), text_of("JUSTID"), text_of("FORCE") });
}

/* ---- the value ------------------------------------------------------------------------------------------------------------------ */

static bool
put_piece(void *arg, const struct rdb_piece *p)
{
    struct making *m = arg;
    struct resp_arg value = string_of(&p->value);
    switch (p->kind) {
    case RDB_PIECE_STRING:
        return hand_out(m, 3, (struct resp_arg[]){ text_of("SET"), m->item->key, value });
    case RDB_PIECE_ELEMENT:
        if (m->family == RDB_SET && (p->expires_ms >= 0) != m->takes_timed)
            return true;
        return put_element(m, m->family == RDB_LIST ? "RPUSH" : "SADD", 1, &value) &&
               put_member_expiry(m, "SPEXPIREAT", "MEMBERS", &p->value, p->expires_ms);
    case RDB_PIECE_SCORED:
        return put_scored(m, p);
    case RDB_PIECE_FIELD:
        return m->family == RDB_HASH ? put_field(m, p) : put_entry_field(m, p);
    case RDB_PIECE_CURSOR:
        m->cursor = p->count;
        return true;
    case RDB_PIECE_INDEXED:
        return put_indexed(m, p);
    case RDB_PIECE_ENTRY:
        return put_entry(m, p);
    case RDB_PIECE_STREAM:
        return put_stream(m, p);
    case RDB_PIECE_GROUP:
        return put_group(m, p);
    case RDB_PIECE_CONSUMER:
        return put_consumer(m, p);
    case RDB_PIECE_PENDING:
        return put_pending(m, p);
    case RDB_PIECE_IDMP: /* servers that know no XIDMPRECORD take the commands too */
    case RDB_PIECE_PRODUCER:
    case RDB_PIECE_SENT:
    case RDB_PIECE_ACTIVE: /* no command sets it */
        return true;
    case RDB_PIECE_PART: /* RESTORE puts all of them */
    case RDB_PIECE_NODE: /* not asked for */
        break;
    }
    return false;
}

static bool
put_expiry(struct making *m)
{
    char when[24];
    if (m->item->expires_ms < 0)
        return true;
    snprintf(when, sizeof when, "%" PRId64, m->item->expires_ms);
    return hand_out(m, 3, (struct resp_arg[]){ text_of("PEXPIREAT"), m->item->key, text_of(when) });
}

/* Of the first reading. */
static bool
keep_pending(void *arg, const struct rdb_piece *p)
{
    struct making *m = arg;
    if (p->kind == RDB_PIECE_PENDING)
        buf_append(&m->pending, &p->id, sizeof p->id);
    return !buf_failed(&m->pending);
}

static bool
read_with(struct making *m, struct rdb_value *v, rdb_value_fn *fn, char *error)
{
    struct rdb_read r = rdb_read_of(m->item->value.data, 0, m->item->value.len);
    *v = (struct rdb_value){ .fn = fn, .arg = m, .scratch = { v->scratch[0], v->scratch[1], v->scratch[2] },
                             .seen = { v->seen[0], v->seen[1] } };
    if (rdb_value_read(v, m->item->form, &r))
        return true;
    snprintf(error, VALUE_ERROR_MAX, "its value cannot be read: %s", r.wrong != NULL ? r.wrong : "out of memory");
    return false;
}

/* A set changes its layout at its first expiry, which needs room for a copy. So those members go first. */
static bool
put_pieces(struct making *m, struct rdb_value *v, char *error)
{
    m->takes_timed = m->family == RDB_SET && field_times_in(m->item->form);
    if (m->takes_timed && !read_with(m, v, put_piece, error))
        return false;
    m->takes_timed = false;
    return read_with(m, v, put_piece, error);
}

/* A module's value as DUMP has it: only RESTORE makes one that is exactly the same. */
static bool
put_module(struct making *m)
{
    const uint16_t version = (uint16_t)(rdb_form_has_module(m->item->form) ? RDB_VERSION : rdb_form_version(m->item->form));
    char form = (char)rdb_form_byte(m->item->form);
    struct buf payload;
    buf_init(&payload);
    buf_append(&payload, &form, sizeof form);
    buf_append(&payload, m->item->value.data, m->item->value.len);
    buf_append(&payload, &version, sizeof version);
    uint64_t crc = buf_failed(&payload) ? 0 : crc64(0, payload.data, payload.len);
    buf_append(&payload, &crc, sizeof crc);
    struct resp_arg bytes = { .data = payload.data, .len = payload.len };
    bool ok = !buf_failed(&payload) && hand_out(m, 4, (struct resp_arg[]){ text_of("RESTORE"), m->item->key, text_of("0"), bytes });
    buf_destroy(&payload);
    return ok;
}

static bool
put_key(struct making *m, struct rdb_value *v, char *error)
{
    const struct rdb_form_row *row = rdb_form(m->item->form);
    if (row == NULL || m->item->form == RDB_FORM_MODULE_1) {
        snprintf(error, VALUE_ERROR_MAX, "a module value in the old format, or a value of unknown type, cannot be converted to commands");
        return false;
    }
    if (row->family == RDB_MODULE) {
        if (put_module(m) && put_expiry(m))
            return true;
        snprintf(error, VALUE_ERROR_MAX, "%s", m->stopped ? "" : "out of memory for its commands");
        return false;
    }
    m->family = row->family;
    if (m->family != RDB_STRING && !read_with(m, v, keep_pending, error)) /* a string is one command anyway */
        return false;
    if (m->pending.len > 0)
        qsort(m->pending.data, m->pending.len / sizeof(struct rdb_id), sizeof(struct rdb_id), id_compare);
    if (!put_pieces(m, v, error)) {
        if (m->stopped)
            *error = '\0';
        return false;
    }
    if (flush(m) && (m->family != RDB_STREAM || end_stream(m)) && put_cursor(m) && put_expiry(m))
        return true;
    snprintf(error, VALUE_ERROR_MAX, "%s", m->stopped ? "" : "out of memory for its commands");
    return false;
}

bool
value_to_commands(struct rdb_value *v, const struct item *item, value_command_fn *fn, void *arg, char *error)
{
    if (item->kind == ITEM_FUNCTION) {
        *error = '\0';
        return fn(arg, 3, (struct resp_arg[]){ text_of("FUNCTION"), text_of("LOAD"), item->value });
    }
    struct making m = { .item = item, .fn = fn, .arg = arg };
    bool ok = put_key(&m, v, error);
    buf_destroy(&m.bytes);
    buf_destroy(&m.words);
    buf_destroy(&m.group);
    buf_destroy(&m.consumer);
    buf_destroy(&m.pending);
    return ok;
}
