/* ft_build.c - builds a segment from a batch (ft_segment_build of ft_segment.h).
 *
 * Each term that the documents have gets an entry in a hash table, with a chain of its occurrences.
 * A word's entry also keeps its stem, and whether it is a stop word, for its next occurrence.
 * Then the terms are sorted, and their chains become postings.
 *
 * Frequencies are RediSearch's. A word adds the whole part of its field's WEIGHT, at least 1, to
 * its frequency and to the document's length. A word of 4 bytes or more also adds its stem, if that
 * differs, with a fifth of the weight. Stop words take no position, and positions run on through
 * the fields. In a PHONETIC field a word also adds its sound, with the whole weight.
 */
#include <stdlib.h>

#include "search/base/ft_phonetic.h"
#include "search/index/ft_vector.h"
#include "search/index/ft_writer.h"

#define STEMMED_MIN 4u
#define WORDS_AHEAD 32u
#define VALUE_GAP 99u /* positions between the texts of a JSON array */
#define FREQUENCY_MAX (1u << 24)
#define END_OF_CHAIN UINT32_MAX
#define FIRST_SLOTS_MAX 16384u
#define TOO_MANY_WORDS "The documents have too many words for one segment"

struct term {
    uint32_t hash;
    uint32_t text, len;           /* in builder.texts */
    uint32_t first, last;         /* occurrences */
    uint32_t document, frequency; /* of the last one; in that document */
    uint32_t stem;                /* the number of that term; its own: the word has no other stem */
    uint8_t language;             /* 1 more than that of the stem; 0: it has not been looked for */
    bool is_stopword;
};

struct occurrence {
    uint32_t document, position, next;
    uint16_t frequency; /* 0: of a tag */
    uint8_t field;      /* its text_number */
};

struct builder {
    struct ft_writer writer;
    struct buf terms, texts, occurrences;
    uint32_t *table, slots; /* 1 more than the numbers of terms; at most half full */
    uint32_t term_count;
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

static struct ft_text
text_of(const struct builder *b, const struct term *t)
{
    return (struct ft_text){b->texts.data + t->text, t->len};
}

static bool
grow_table(struct builder *b, uint32_t slots)
{
    free(b->table);
    b->slots = slots;
    if (!(b->table = calloc(slots, sizeof *b->table)))
        return ft_fail_memory(b->work);
    for (uint32_t i = 0; i < b->term_count; i++) {
        uint32_t slot = terms_of(b)[i].hash;
        while (b->table[slot & (slots - 1)])
            slot++;
        b->table[slot & (slots - 1)] = i + 1;
    }
    return true;
}

static struct term *
add_term(struct builder *b, struct ft_text text, uint32_t hash, uint32_t *entry)
{
    struct term *t = (void *)ft_room(&b->terms, sizeof *t);
    char *bytes = ft_room(&b->texts, text.len + FT_SLACK);
    if (b->texts.len >= FT_SEGMENT_MAX)
        ft_fail(b->work, TOO_MANY_WORDS);
    if (!t || !bytes)
        ft_fail_memory(b->work);
    if (!t || !bytes || b->work->stop)
        return NULL;
    memcpy(bytes, text.bytes, text.len);
    *t = (struct term){hash, (uint32_t)b->texts.len, (uint32_t)text.len, .first = END_OF_CHAIN,
        .document = FT_NO_DOCUMENT,
        .is_stopword = *text.bytes == FT_TERM_WORD && text.len > 1 &&
            ft_schema_is_stopword(b->writer.schema, (struct ft_text){bytes + 1, text.len - 1})};
    b->terms.len += sizeof *t;
    b->texts.len += text.len;
    *entry = ++b->term_count;
    return b->term_count < b->slots / 2 || grow_table(b, 4 * b->slots) ? t : NULL;
}

/* The result is good until the next call. */
static struct term *
find_or_add_term(struct builder *b, struct ft_text text)
{
    uint32_t hash = (uint32_t)ft_text_hash(text, b->seed), *entry;
    for (uint32_t slot = hash; *(entry = &b->table[slot & (b->slots - 1)]); slot++) {
        struct term *t = &terms_of(b)[*entry - 1];
        if (t->hash == hash && ft_text_equal(text_of(b, t), text))
            return t;
    }
    return add_term(b, text, hash, entry);
}

/* With NULL for the term the work has stopped. */
static bool
add_occurrence(struct builder *b, struct term *t, const struct ft_field *field, uint16_t frequency)
{
    if (!t)
        return false;
    if (b->occurrences.len >= 4 * (size_t)FT_SEGMENT_MAX)
        return ft_fail(b->work, TOO_MANY_WORDS);
    if (!ft_room(&b->occurrences, sizeof(struct occurrence)))
        return ft_fail_memory(b->work);
    struct occurrence *all = (void *)b->occurrences.data;
    uint32_t number = (uint32_t)(b->occurrences.len / sizeof *all);
    uint32_t document = b->writer.head.documents;
    b->occurrences.len += sizeof *all;
    all[number] = (struct occurrence){
        document, b->position, END_OF_CHAIN, frequency, (uint8_t)field->text_number};
    *(t->first == END_OF_CHAIN ? &t->first : &all[t->last].next) = number;
    t->last = number;
    t->frequency *= t->document == document;
    t->document = document;
    t->frequency += t->frequency < FREQUENCY_MAX ? frequency : 0;
    if (t->frequency > b->entry.top_frequency)
        b->entry.top_frequency = t->frequency;
    return ft_step(b->work, 8 + t->len / 8);
}

static bool
add_tag(struct builder *b, struct ft_text term, const struct ft_field *field)
{
    return add_occurrence(b, find_or_add_term(b, term), field, 0);
}

/* ---- fields ---- */

static uint16_t
frequency_of(double weight)
{
    return weight < 1 ? 1 : weight > UINT16_MAX ? UINT16_MAX : (uint16_t)weight;
}

static struct ft_text
word_of(const struct builder *b, const struct term *t)
{
    return (struct ft_text){b->texts.data + t->text + 1, t->len - 1};
}

static bool
has_stem(const struct ft_field *field, const struct term *t)
{
    return !field->nostem && t->len > STEMMED_MIN;
}

/* Gives the word's term the number of its stem. */
static bool
find_stem(struct builder *b, uint32_t number)
{
    const struct term *found = &terms_of(b)[number];
    struct ft_text word = word_of(b, found), stem;
    char term[FT_TERM_MAX];
    if (!ft_stem(b->language, word, &stem, b->work))
        return false;
    if (!ft_text_equal(stem, word)) {
        ft_term_begin(term, FT_TERM_STEM, NULL);
        memcpy(term + 1, stem.bytes, stem.len);
        if (!(found = find_or_add_term(b, (struct ft_text){term, 1 + stem.len})))
            return false;
    }
    terms_of(b)[number].stem = (uint32_t)(found - terms_of(b));
    terms_of(b)[number].language = (uint8_t)(b->language + 1);
    return true;
}

static bool
index_sound(struct builder *b, const struct ft_field *field, struct ft_text word)
{
    char term[1 + FT_PHONETIC_MAX] = {FT_TERM_SOUND};
    const size_t len = word.len >= FT_PHONETIC_WORD_MIN ? ft_phonetic_code(word, term + 1).len : 0;
    return ft_step(b->work, FT_PHONETIC_STEPS) &&
        (len == 0 ||
            add_occurrence(b, find_or_add_term(b, (struct ft_text){term, 1 + len}), field,
                frequency_of(field->weight)));
}

static bool
index_word(struct builder *b, const struct ft_field *field, uint32_t number)
{
    struct term *t = &terms_of(b)[number];
    const uint16_t frequency = frequency_of(field->weight);
    b->position++;
    b->entry.length += b->entry.length < FREQUENCY_MAX ? frequency : 0;
    if (!add_occurrence(b, t, field, frequency))
        return false;
    if (!has_stem(field, t))
        return true;
    if (t->language != b->language + 1 && !find_stem(b, number))
        return false;
    const uint32_t stem = terms_of(b)[number].stem;
    return stem == number ||
        add_occurrence(b, &terms_of(b)[stem], field, frequency_of(field->weight / 5));
}

/* Takes the next words that are no stop words, and gives the numbers of their terms.
 * Their stems are on the way from memory meanwhile. Returns how many there are. */
static uint32_t
take_words(struct builder *b, const struct ft_field *field, struct ft_words *words,
    uint32_t numbers[WORDS_AHEAD])
{
    char term[FT_TERM_MAX];
    uint32_t count = 0;
    size_t len;
    ft_term_begin(term, FT_TERM_WORD, field);
    while (count < WORDS_AHEAD && ft_words_take(words, term + 1, &len) && ft_step(b->work, 4)) {
        const struct term *t = len ? find_or_add_term(b, (struct ft_text){term, 1 + len}) : NULL;
        if (!t)
            continue;
        if (!t->language && has_stem(field, t))
            ft_stem_prefetch(b->language, word_of(b, t));
        numbers[count] = (uint32_t)(t - terms_of(b));
        count += !t->is_stopword;
    }
    return count;
}

static bool
index_text(struct builder *b, const struct ft_field *field, struct ft_text rest)
{
    uint32_t numbers[WORDS_AHEAD], count = WORDS_AHEAD;
    struct ft_words words = {.rest = rest,
        .rules = ft_schema_word_rules(b->writer.schema, b->language),
        .work = b->work};
    if (!rest.len && field->index_empty) {
        const struct term *t = find_or_add_term(b, (struct ft_text){&(char){FT_TERM_WORD}, 1});
        return t && index_word(b, field, (uint32_t)(t - terms_of(b)));
    }
    while (count == WORDS_AHEAD && !b->work->stop) {
        count = take_words(b, field, &words, numbers);
        for (uint32_t i = 0; i < count && !b->work->stop; i++)
            if (index_word(b, field, numbers[i]) && field->phonetic)
                index_sound(b, field, word_of(b, &terms_of(b)[numbers[i]]));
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
            add_tag(b, (struct ft_text){term, ft_term_of_tag(term, field, tag)}, field);
    }
    return !b->work->stop;
}

static bool
index_terms(struct builder *b, const struct ft_field *field, const struct ft_values *values)
{
    char term[3];
    if (field->index_missing && !values->present)
        return add_tag(
            b, (struct ft_text){term, ft_term_begin(term, FT_TERM_MISSING, field)}, field);
    if (field->noindex || (field->type != FT_TYPE_TEXT && field->type != FT_TYPE_TAG))
        return true;
    for (uint32_t i = 0; i < values->count; i++) {
        b->position += i && field->type == FT_TYPE_TEXT ? VALUE_GAP : 0;
        if (!(field->type == FT_TYPE_TEXT ? index_text : index_tags)(b, field, values->texts[i]))
            return false;
    }
    return true;
}

/* Is the value one long tag, which its term has byte for byte? */
static bool
is_text_of_term(const struct ft_field *field, const struct ft_values *values)
{
    const struct ft_text text = values->texts[0];
    char term[FT_TERM_MAX];
    if (field->sortable || values->count > 1 || text.len <= FT_INLINE_TAG_MAX)
        return false;
    if (field->separator &&
        (memchr(text.bytes, field->separator, text.len) || ft_text_trim(text).len != text.len))
        return false;
    const size_t len = ft_term_of_tag(term, field, text) - FT_TAG_HEAD;
    return ft_text_equal(text, (struct ft_text){term + FT_TAG_HEAD, len});
}

static void
store_sort_text(struct buf *items, const struct ft_field *field, const struct ft_values *values)
{
    const struct ft_text text = values->texts[0];
    size_t room = text.len + text.len / 2; /* see ft_keep_lower */
    if (is_text_of_term(field, values)) {  /* the writer fills in the term's number */
        buf_append(
            items, (const char[1 + sizeof(uint32_t)]){FT_TEXT_IN_TERM}, 1 + sizeof(uint32_t));
        return;
    }
    buf_append(
        items, &(const char){values->first_is_boolean ? FT_TEXT_BOOLEAN : FT_TEXT_INLINE}, 1);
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
    if (!code_bytes) {
        buf_append(&column->items, blob.bytes, blob.len);
        return true;
    }
    buf_append(&column->items, &(uint64_t){ft_vector_hash(blob)}, sizeof(uint64_t));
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
        store_sort_text(items, field, values);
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
write_posting(struct builder *b, uint32_t first)
{
    const struct occurrence *all = (const void *)b->occurrences.data;
    const uint32_t document = all[first].document;
    uint32_t frequency = 0, bytes = 0, position = 0, end = first;
    ft_mask fields = 0;
    for (; end != END_OF_CHAIN && all[end].document == document; end = all[end].next) {
        fields |= (ft_mask)1 << all[end].field;
        frequency += frequency < FREQUENCY_MAX ? all[end].frequency : 0;
        bytes += ft_varint_bytes(all[end].position - position);
        position = all[end].position;
    }
    if (!frequency) {
        ft_writer_tag_posting(&b->writer, document);
        return end;
    }
    const bool is_single = all[first].next == end;
    const bool has_mask = fields >= 1u << FT_MANY_FIELDS || (fields & (fields - 1));
    const uint32_t code = frequency << 4 | is_single * FT_ONE_POSITION |
        (has_mask ? FT_MANY_FIELDS : all[first].field);
    ft_writer_text_postings(&b->writer, &document, &code, &fields, 1);
    struct buf *out = &b->writer.positions;
    char *to = ft_room(out, bytes + 2 * FT_VARINT_MAX);
    if (!to)
        return end;
    to = is_single ? to : ft_varint_write(to, bytes);
    position = 0;
    for (uint32_t at = first; at != end; position = all[at].position, at = all[at].next)
        to = ft_varint_write(to, all[at].position - position);
    out->len = (size_t)(to - out->data);
    return end;
}

static int
compare_terms(const void *p, const void *q, void *builder)
{
    const struct term *terms = terms_of(builder);
    const struct ft_keyed *a = p, *b = q;
    return ft_text_compare(text_of(builder, &terms[a->item]), text_of(builder, &terms[b->item]));
}

/* By their first bytes, and then each run of terms that have the same. */
static bool
sort_terms(struct builder *b, struct ft_keyed *order)
{
    for (uint32_t i = 0; i < b->term_count; i++)
        order[i] = (struct ft_keyed){ft_term_prefix(text_of(b, &terms_of(b)[i])), i};
    bool done = ft_sort_keyed(b->work, order, b->term_count);
    for (uint32_t i = 0, end = 0; done && i < b->term_count; i = end) {
        while (end < b->term_count && order[end].key == order[i].key)
            end++;
        done = end - i == 1 ||
            ft_sort(b->work, order + i, end - i, sizeof *order, compare_terms, b);
    }
    return done;
}

static bool
write_terms(struct builder *b)
{
    struct ft_arena mark = b->work->scratch;
    struct ft_keyed *order = ft_scratch(b->work, b->term_count, sizeof *order);
    bool done = order && sort_terms(b, order);
    for (uint32_t i = 0; done && i < b->term_count; i++) {
        const struct term *t = &terms_of(b)[order[i].item];
        for (uint32_t at = t->first; at != END_OF_CHAIN && (done = ft_step(b->work, 4));)
            at = write_posting(b, at);
        ft_writer_term(&b->writer, text_of(b, t));
    }
    ft_scratch_release(b->work, mark);
    return done;
}

bool
ft_segment_build(const struct ft_batch *batch, struct buf *out, struct ft_work *w)
{
    struct builder b = {.seed = ft_hash_seed(), .work = w};
    uint32_t slots = 256;
    while (slots < batch->bytes / 4 && slots < FIRST_SLOTS_MAX)
        slots *= 4;
    bool done = ft_writer_begin(&b.writer, batch->schema, w) && grow_table(&b, slots);
    for (uint32_t i = 0; done && i < batch->count; i++) {
        const struct ft_document *d = &batch->documents[i];
        if (batch->enter)
            batch->enter(batch->arg, d);
        done = d->verdict != FT_FITS || d->skip || index_document(&b, d);
    }
    if (batch->enter)
        batch->enter(batch->arg, NULL);
    done = done && write_terms(&b) && ft_writer_finish(&b.writer, out);
    ft_writer_end(&b.writer);
    buf_destroy(&b.terms);
    buf_destroy(&b.texts);
    buf_destroy(&b.occurrences);
    free(b.table);
    return done;
}
