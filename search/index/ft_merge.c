/* ft_merge.c - merges segments (ft_segment_merge of ft_segment.h).
 *
 * The living documents keep their order, source after source, so the postings of a term are the
 * sources' lists one behind the other, with new numbers.
 */
#include "search/index/ft_graph.h"
#include "search/index/ft_vector.h"
#include "search/index/ft_writer.h"

static inline void
append_from(struct buf *b, struct ft_stream *from, size_t len)
{
    char *to = ft_room(b, len + FT_SLACK);
    if (!to)
        return;
    ft_stream_read_short(from, len, to);
    b->len += len;
}

/* Appends some items of the array at an offset. */
static void
append_span(
    struct buf *to, const struct ft_segment *s, uint32_t offset, struct ft_span span, uint32_t size)
{
    if (span.first == span.end)
        return;
    struct ft_stream from = ft_stream_at(s, offset + span.first * size);
    append_from(to, &from, (size_t)(span.end - span.first) * size);
}

/* Returns the steps that it took. */
static uint64_t
copy_document(struct ft_writer *wr, const struct ft_segment *s, const struct ft_column *columns,
    uint32_t document)
{
    uint64_t steps = 16;
    for (uint32_t i = 0; i < wr->schema->field_count; i++) {
        const struct ft_field *field = &wr->schema->fields[i];
        const struct ft_column *from = &columns[i];
        struct ft_column_writer *to = &wr->columns[i];
        struct ft_span span = ft_column_span(s, from, document);
        append_span(&to->items, s, from->items, span, ft_column_item_bytes(field));
        steps += 2 + (span.end - span.first) * ft_column_item_bytes(field) / 32;
        if (from->codes) {
            append_span(&to->codes, s, from->codes, span, ft_code_bytes(&field->vector));
            append_span(&to->scales, s, from->scales, span, sizeof(struct ft_code_scale));
        }
    }
    append_span(&wr->keys, s, s->head.keys, ft_segment_key_span(s, document), 1);
    ft_writer_document(wr,
        &(struct ft_entry){.facts = ft_segment_facts(s, document),
            .length = ft_state_length(ft_segment_state(s, document)),
            .top_frequency = ft_segment_top_frequency(s, document),
            .score = ft_segment_score(s, document)});
    return steps;
}

static bool
copy_documents(
    struct ft_writer *wr, const struct ft_segment *s, uint64_t generation, uint32_t **numbers)
{
    struct ft_column *columns = ft_scratch(wr->work, wr->schema->field_count, sizeof *columns);
    *numbers = ft_alloc_raw(wr->work, s->head.documents, sizeof **numbers);
    if (!columns || !*numbers)
        return false;
    for (uint32_t i = 0; i < wr->schema->field_count; i++)
        columns[i] = ft_segment_column(s, &wr->schema->fields[i]);
    for (uint32_t d = 0; d < s->head.documents; d++) {
        bool lives = ft_state_lives(ft_segment_state(s, d), generation) &&
            !(s->hidden_count && ft_segment_hides(s, d));
        (*numbers)[d] = lives ? wr->head.documents : FT_NO_DOCUMENT;
        if (!ft_step(wr->work, lives ? copy_document(wr, s, columns, d) : 1))
            return false;
    }
    return true;
}

/* Copies the cursor's posting, and the living ones behind it as far as both blocks reach. Their
 * positions lie in one piece, and need no decoding. */
static void
copy_run(struct ft_writer *wr, struct ft_postings *p, const uint32_t *numbers)
{
    const uint32_t first = p->at, room = ft_writer_block_room(wr);
    const uint32_t most = p->count - first < room ? p->count : first + room;
    uint32_t end = first;
    for (; end < most && numbers[p->documents[end]] != FT_NO_DOCUMENT; end++)
        p->documents[end] = numbers[p->documents[end]];
    ft_writer_text_postings(
        wr, p->documents + first, p->codes + first, p->masks + first, end - first);
    if (p->positions_at < first)
        ft_postings_skip_positions(p, first);
    struct ft_stream from = p->positions;
    ft_postings_skip_positions(p, end);
    append_from(&wr->positions, &from, ft_stream_offset(&p->positions) - ft_stream_offset(&from));
    p->at = end;
}

static bool
copy_postings(
    struct ft_writer *wr, const struct ft_segment *s, struct ft_list list, const uint32_t *numbers)
{
    struct ft_postings p;
    for (ft_postings_open(&p, s, list, 0); p.count; ft_postings_next_block(&p, 0)) {
        while (p.at < p.count) {
            if (numbers[p.documents[p.at]] == FT_NO_DOCUMENT)
                p.at++;
            else if (p.is_text)
                copy_run(wr, &p, numbers);
            else
                ft_writer_tag_posting(wr, numbers[p.documents[p.at++]]);
        }
        if (!ft_step(wr->work, 4 + 2 * p.count))
            return false;
        if (p.left == 0) /* most lists have one block */
            break;
    }
    return true;
}

static bool
merge_into(struct ft_writer *wr, const struct ft_segment *sources, uint32_t n, uint64_t generation,
    uint32_t **numbers)
{
    for (uint32_t i = 0; i < n; i++)
        if (!copy_documents(wr, &sources[i], generation, &numbers[i]))
            return false;
    struct ft_walk walk;
    if (!ft_walk_begin(&walk, sources, n, FT_TEXT(""), wr->work))
        return false;
    while (ft_walk_next(&walk)) {
        for (const uint32_t *i = walk.holders; i < walk.holders + walk.holder_count; i++)
            if (!copy_postings(wr, &sources[*i], walk.lists[*i], numbers[*i]))
                return false;
        ft_writer_term(wr, walk.term);
    }
    return true;
}

bool
ft_segment_merge(const struct ft_schema *schema, const struct ft_segment *sources, uint32_t n,
    uint64_t generation, struct buf *out, uint32_t ***numbers, struct ft_work *w)
{
    struct ft_arena mark = w->scratch;
    struct ft_writer wr;
    bool done = ft_writer_begin(&wr, schema, w) && (*numbers = ft_alloc(w, n, sizeof **numbers)) &&
        merge_into(&wr, sources, n, generation, *numbers) && ft_writer_finish(&wr, out);
    if (done)
        ft_graph_carry_over(schema, sources, n, *numbers, out);
    ft_writer_end(&wr);
    ft_scratch_release(w, mark);
    return done;
}
