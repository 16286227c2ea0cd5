/* ft_pack.c - see ft_pack.h. */
#include "search/query/ft_pack.h"

#define HAS_SHOWN 0x100u /* beside a value's kind */

struct ft_text
ft_unpack_optional(struct unpack *in)
{
    struct ft_text text;
    text.bytes = unpack_string(in, &text.len);
    return text;
}

struct ft_text
ft_unpack_text(struct unpack *in)
{
    const struct ft_text text = ft_unpack_optional(in);
    return text.bytes ? text : FT_TEXT("");
}

/* The recursion ends at FT_LIST_DEPTH_MAX. */
bool
ft_pack_value(struct buf *out, const struct ft_value *v, struct ft_work *w)
{
    const size_t before = out->len;
    const bool has_shown = v->kind != FT_ABSENT && v->shown;
    pack_number(out, v->kind | (has_shown ? HAS_SHOWN : 0));
    if (has_shown)
        ft_pack_text(out, *v->shown);
    if (v->kind == FT_NUMBER)
        pack_double(out, v->number);
    else if (v->kind == FT_STRING)
        ft_pack_text(out, v->text);
    else if (v->kind == FT_LIST)
        pack_number(out, v->count);
    for (size_t i = 0; v->kind == FT_LIST && i < v->count; i++)
        if (!ft_pack_value(out, &v->items[i], w))
            return false;
    if (out->len > FT_MEMORY_MAX)
        return ft_fail(w, "The rows of one query are limited to 512 MiB: use LIMIT");
    return ft_step(w, 4 + (out->len - before) / 16);
}

static bool
unpack_nested(struct unpack *in, struct ft_value *v, unsigned depth, struct ft_work *w)
{
    const uint64_t head = unpack_number(in), kind = head & ~(uint64_t)HAS_SHOWN;
    struct ft_text *shown = head & HAS_SHOWN ? ft_alloc(w, 1, sizeof *shown) : NULL;
    if (shown)
        *shown = ft_unpack_text(in);
    *v = (struct ft_value){.kind = kind == FT_NULL ? FT_NULL : FT_ABSENT};
    if (kind == FT_NUMBER) {
        *v = ft_number(unpack_double(in));
    } else if (kind == FT_STRING) {
        *v = ft_string(ft_unpack_text(in));
    } else if (kind == FT_LIST && depth < FT_LIST_DEPTH_MAX) {
        const size_t count = unpack_count(in);
        struct ft_value *items = ft_alloc_raw(w, count + 1, sizeof *items);
        for (size_t i = 0; items && i < count; i++)
            if (!unpack_nested(in, &items[i], depth + 1, w))
                return false;
        if (!items || !ft_list(items, count, v, w))
            return false;
    } else if (kind > FT_NULL) {
        unpack_fail(in);
    }
    v->shown = shown;
    return in->failed ? ft_unpack_end(in, w) : !w->stop && ft_step(w, 4);
}

bool
ft_unpack_value(struct unpack *in, struct ft_value *value, struct ft_work *w)
{
    return unpack_nested(in, value, 0, w);
}

void
ft_pack_match(struct buf *out, const struct ft_match *match)
{
    ft_pack_text(out, match->key);
    pack_double(out, match->score);
    pack_double(out, match->distance);
}

struct ft_match
ft_unpack_match(struct unpack *in)
{
    struct ft_match match = {.key = ft_unpack_text(in)};
    match.score = unpack_double(in);
    match.distance = unpack_double(in);
    return match;
}

void
ft_pack_costs(struct buf *out, const struct ft_query *q)
{
    for (uint32_t i = 0; q->costs && i < q->node_count; i++) {
        pack_number(out, (uint64_t)q->costs[i].time_ns);
        pack_number(out, q->costs[i].documents);
    }
}

void
ft_unpack_costs(struct unpack *in, const struct ft_query *q)
{
    for (uint32_t i = 0; q->costs && i < q->node_count; i++) {
        q->costs[i].time_ns = (int64_t)((uint64_t)q->costs[i].time_ns + unpack_number(in));
        q->costs[i].documents += unpack_number(in);
    }
}

bool
ft_unpack_end(const struct unpack *in, struct ft_work *w)
{
    return !w->stop &&
        (unpack_is_done(in) ||
            ft_fail(w, "ERR a shard's answer is damaged: check that all nodes run one version"));
}
