/* ft_build.c - builds a segment from a batch (ft_segment_build of ft_segment.h).
 *
 * Each term that the documents have gets an entry in a hash table, with a chain of its occurrences.
 * Then the terms are sorted, and their chains become postings.
 *
 * Frequencies are RediSearch's. A word adds the whole part of its field's WEIGHT, at least 1, to
 * its frequency and to the document's length. A word of 4 bytes or more also adds its stem, if that
 * differs, with a fifth of the weight. Stop words take no position, and positions run on through
 * the fields.
 */
#include <stdlib.h>

#include "search/index/ft_vector.h"
#include "search/index/ft_writer.h"

#define STEMMED_MIN 4u
#define VALUE_GAP 100u /* positions between the texts of a JSON array */
#define FREQUENCY_MAX (1u << 24)
#define END_OF_CHAIN UINT32_MAX

struct term {
    uint64_t prefix;
    uint32_t hash;
    uint32_t text, len;   /* in builder.texts */
    uint32_t first, last; /* occurrences */
    uint32_t frequency;   /* in the document of the last one */
};

struct occurrence {
    uint32_t document, position, next;
    uint16_t frequency; /* 0: of a tag */
    uint8_t field;      /* its text_number */
};

struct builder {
    struct ft_writer writer;
    struct buf terms, texts, occurrences, gaps;
    uint32_t *table, slots; /* 1 more than the numbers of terms; at most half full */
    uint64_t seed;
    struct ft_work *work;
    /* the current document */
    struct ft_entry entry;
    uint32_t position;
    unsigned language;
};

static struct term *
terms_of(const struct builder *b)
{
    return (void *)b->terms.data;
}

static uint32_t
term_count(const struct builder *b)
{
    return (uint32_t)(b->terms.len / sizeof(struct term));
}

static struct ft_text
text_of(const struct builder *b, const struct term *t)
{
    return (struct ft_text){b->texts.data + t->text, t->len};
}

static bool
grow_table(struct builder *b)
{
    free(b->table);
    b->slots = b->slots ? 4 * b->slots : 256;
    if (!(b->table = calloc(b->slots, sizeof *b->table)))
        return ft_fail_memory(b->work);
    for (uint32_t i = 0; i < term_count(b); i++) {
        uint32_t slot = terms_of(b)[i].hash;
        while (b->table[slot & (b->slots - 1)])
            slot++;
        b->table[slot & (b->slots - 1)] = i + 1;
    }
    return true;
}

static struct term *
find_or_add_term(struct builder *b, struct ft_text text)
{
    if (term_count(b) >= b->slots / 2 && !grow_table(b))
        return NULL;
    uint32_t hash = (uint32_t)ft_text_hash(text, b->seed), *entry;
    for (uint32_t slot = hash; *(entry = &b->table[slot & (b->slots - 1)]); slot++) {
        struct term *t = &terms_of(b)[*entry - 1];
        if (t->hash == hash && ft_text_equal(text_of(b, t), text))
            return t;
    }
    struct term fresh = {.prefix = ft_term_prefix(text),
        .hash = hash,
        .text = (uint32_t)b->texts.len,
        .len = (uint32_t)text.len,
        .first = END_OF_CHAIN};
    buf_append(&b->texts, text.bytes, text.len);
    buf_append(&b->terms, &fresh, sizeof fresh);
    if (buf_failed(&b->texts) || buf_failed(&b->terms)) {
        ft_fail_memory(b->work);
        return NULL;
    }
    *entry = term_count(b);
    return &terms_of(b)[*entry - 1];
}

static bool
add_occurrence(
    struct builder *b, struct ft_text text, const struct ft_field *field, uint16_t frequency)
{
    struct term *t = find_or_add_term(b, text);
    if (!t)
        return false;
    if (b->occurrences.len >= 4 * (size_t)FT_SEGMENT_MAX || b->texts.len >= FT_SEGMENT_MAX)
        return ft_fail(b->work, "The documents have too many words for one segment");
    if (!buf_reserve(&b->occurrences, sizeof(struct occurrence)))
        return ft_fail_memory(b->work);
    struct occurrence *all = (void *)b->occurrences.data;
    uint32_t number = (uint32_t)(b->occurrences.len / sizeof *all);
    uint32_t document = b->writer.head.documents;
    b->occurrences.len += sizeof *all;
    all[number] = (struct occurrence){
        document, b->position, END_OF_CHAIN, frequency, (uint8_t)field->text_number};
    if (t->first == END_OF_CHAIN || all[t->last].document != document)
        t->frequency = 0;
    *(t->first == END_OF_CHAIN ? &t->first : &all[t->last].next) = number;
    t->last = number;
    t->frequency += t->frequency < FREQUENCY_MAX ? frequency : 0;
    if (t->frequency > b->entry.top_frequency)
        b->entry.top_frequency = t->frequency;
    return ft_step(b->work, 8 + text.len / 8);
}

/* ---- fields ---- */

static uint16_t
frequency_of(double weight)
{
    return weight < 1 ? 1 : weight > UINT16_MAX ? UINT16_MAX : (uint16_t)weight;
}

/* The word lies behind the first byte of `term`, which the stem then replaces. */
static bool
index_word(struct builder *b, const struct ft_field *field, char term[FT_TERM_MAX], size_t len)
{
    struct ft_text word = {term + 1, len}, stem;
    uint16_t frequency = frequency_of(field->weight);
    b->position++;
    b->entry.length += b->entry.length < FREQUENCY_MAX ? frequency : 0;
    ft_term_begin(term, FT_TERM_WORD, field);
    if (!add_occurrence(b, (struct ft_text){term, 1 + len}, field, frequency))
        return false;
    if (field->nostem || len < STEMMED_MIN)
        return true;
    if (!ft_stem(b->language, word, &stem, b->work))
        return false;
    if (ft_text_equal(stem, word))
        return true;
    ft_term_begin(term, FT_TERM_STEM, field);
    memcpy(term + 1, stem.bytes, stem.len);
    return add_occurrence(
        b, (struct ft_text){term, 1 + stem.len}, field, frequency_of(field->weight / 5));
}

static bool
index_text(struct builder *b, const struct ft_field *field, struct ft_text rest)
{
    char term[FT_TERM_MAX];
    struct ft_text written;
    if (!rest.len && field->index_empty)
        return index_word(b, field, term, 0);
    while (ft_word_next(&rest, &written) && ft_step(b->work, 4)) {
        struct ft_text word = {term + 1, ft_word_normalize(written, term + 1)};
        if (word.len && !ft_schema_is_stopword(b->writer.schema, word))
            index_word(b, field, term, word.len);
    }
    return !b->work->stop;
}

static bool
index_tags(struct builder *b, const struct ft_field *field, struct ft_text rest)
{
    char term[FT_TERM_MAX];
    struct ft_text tag, separators = {&field->separator, field->separator != 0};
    while (ft_text_split(&rest, separators, &tag) && ft_step(b->work, 1)) {
        tag = field->separator ? ft_text_trim(tag) : tag;
        if (tag.len || field->index_empty)
            add_occurrence(b, (struct ft_text){term, ft_term_of_tag(term, field, tag)}, field, 0);
    }
    return !b->work->stop;
}

static bool
index_terms(struct builder *b, const struct ft_field *field, const struct ft_values *values)
{
    char term[3];
    if (field->index_missing && !values->present)
        return add_occurrence(
            b, (struct ft_text){term, ft_term_begin(term, FT_TERM_MISSING, field)}, field, 0);
    if (field->noindex || (field->type != FT_TYPE_TEXT && field->type != FT_TYPE_TAG))
        return true;
    for (uint32_t i = 0; i < values->count; i++) {
        b->position += i && field->type == FT_TYPE_TEXT ? VALUE_GAP : 0;
        if (!(field->type == FT_TYPE_TEXT ? index_text : index_tags)(b, field, values->texts[i]))
            return false;
    }
    return true;
}

static void
store_sort_text(struct buf *items, const struct ft_field *field, struct ft_text text)
{
    size_t room = text.len + text.len / 2; /* see ft_keep_lower */
    buf_append(items, "", 1);
    if (!field->sortable || field->unf)
        buf_append(items, text.bytes, text.len);
    else if (buf_reserve(items, room))
        items->len += ft_lower(text, items->data + items->len, room);
}

static bool
store_vector(struct builder *b, const struct ft_field *field, struct ft_text blob)
{
    struct ft_column_writer *column = &b->writer.columns[field->number];
    uint32_t code_bytes = ft_code_bytes(&field->vector);
    buf_append(&column->items, blob.bytes, blob.len);
    if (!code_bytes)
        return true;
    struct ft_arena mark = b->work->scratch;
    double *numbers = ft_scratch(b->work, field->vector.dim, sizeof *numbers);
    if (!numbers || !buf_reserve(&column->codes, code_bytes))
        return ft_fail_memory(b->work);
    ft_vector_decode(&field->vector, blob.bytes, numbers);
    struct ft_code_scale scale = ft_code_make(
        &field->vector, numbers, (int8_t *)column->codes.data + column->codes.len);
    column->codes.len += code_bytes;
    buf_append(&column->scales, &scale, sizeof scale);
    ft_scratch_release(b->work, mark);
    return ft_step(b->work, field->vector.dim);
}

static bool
store_items(struct builder *b, const struct ft_field *field, const struct ft_values *values)
{
    struct buf *items = &b->writer.columns[field->number].items;
    if (!values->count || !ft_column_item_bytes(field))
        return true;
    if (field->type == FT_TYPE_TEXT || field->type == FT_TYPE_TAG)
        store_sort_text(items, field, values->texts[0]);
    else if (field->type != FT_TYPE_VECTOR)
        buf_append(items, values->numbers, values->count * sizeof *values->numbers);
    for (uint32_t i = 0; field->type == FT_TYPE_VECTOR && i < values->count; i++)
        if (!store_vector(b, field, values->texts[i]))
            return false;
    return true;
}

static bool
index_document(struct builder *b, const struct ft_document *d)
{
    const struct ft_schema *schema = b->writer.schema;
    b->entry = (struct ft_entry){.facts = d->facts, .top_frequency = 1, .score = d->score};
    b->position = 0;
    b->language = d->language;
    for (uint32_t i = 0; i < schema->field_count; i++)
        if (!index_terms(b, &schema->fields[i], &d->values[i]) ||
            !store_items(b, &schema->fields[i], &d->values[i]))
            return false;
    buf_append(&b->writer.keys, d->key.bytes, d->key.len);
    ft_writer_document(&b->writer, &b->entry);
    return ft_step(b->work, 16 + schema->field_count);
}

/* ---- postings ---- */

/* Writes the posting that begins with this occurrence. Returns the one behind it. */
static uint32_t
write_posting(struct builder *b, uint32_t at)
{
    const struct occurrence *all = (const void *)b->occurrences.data;
    uint32_t document = all[at].document, frequency = 0, position = 0;
    ft_mask fields = 0;
    for (b->gaps.len = 0; at != END_OF_CHAIN && all[at].document == document; at = all[at].next) {
        if (!all[at].frequency)
            continue;
        fields |= (ft_mask)1 << all[at].field;
        frequency += frequency < FREQUENCY_MAX ? all[at].frequency : 0;
        ft_put_varint(&b->gaps, all[at].position - position);
        position = all[at].position;
    }
    ft_writer_posting(&b->writer, document, frequency, fields);
    if (fields) {
        ft_put_varint(&b->writer.positions, b->gaps.len);
        buf_append(&b->writer.positions, b->gaps.data, b->gaps.len);
    }
    return at;
}

static int
compare_terms(const void *p, const void *q, void *builder)
{
    const struct term *a = p, *b = q;
    if (a->prefix != b->prefix)
        return a->prefix < b->prefix ? -1 : 1;
    return ft_text_compare(text_of(builder, a), text_of(builder, b));
}

static bool
write_terms(struct builder *b)
{
    if (!ft_sort(b->work, terms_of(b), term_count(b), sizeof(struct term), compare_terms, b))
        return false;
    for (uint32_t i = 0; i < term_count(b); i++) {
        for (uint32_t at = terms_of(b)[i].first; at != END_OF_CHAIN; at = write_posting(b, at))
            if (!ft_step(b->work, 4))
                return false;
        ft_writer_term(&b->writer, text_of(b, &terms_of(b)[i]));
    }
    return !buf_failed(&b->gaps) || ft_fail_memory(b->work);
}

bool
ft_segment_build(const struct ft_batch *batch, struct buf *out, struct ft_work *w)
{
    struct builder b = {.seed = ft_hash_seed(), .work = w};
    bool done = ft_writer_begin(&b.writer, batch->schema, w);
    for (uint32_t i = 0; done && i < batch->count; i++)
        if (batch->documents[i].verdict == FT_FITS && !batch->documents[i].skip)
            done = index_document(&b, &batch->documents[i]);
    done = done && write_terms(&b) && ft_writer_finish(&b.writer, out);
    ft_writer_end(&b.writer);
    buf_destroy(&b.terms);
    buf_destroy(&b.texts);
    buf_destroy(&b.occurrences);
    buf_destroy(&b.gaps);
    free(b.table);
    return done;
}
