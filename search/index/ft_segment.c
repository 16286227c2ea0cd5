/* ft_segment.c - opens a segment, and finds its documents (see ft_segment.h). */
#include "search/index/ft_segment.h"

#include "lib/base/xassert.h"
#include "search/index/ft_format.h"

void
ft_segment_open(struct ft_segment *s, struct ft_storage storage)
{
    s->storage = storage;
    s->hidden = NULL;
    s->hidden_count = 0;
    s->all_live = false;
    memcpy(&s->head, ft_segment_at(s, 0), sizeof s->head);
    xassert(s->head.format == FT_SEGMENT_FORMAT);
}

static bool
has_key(const struct ft_segment *s, uint32_t document, struct ft_text key)
{
    struct ft_span span = ft_segment_key_span(s, document);
    if (span.end - span.first != key.len)
        return false;
    struct ft_stream in = ft_stream_at(s, s->head.keys + span.first);
    for (size_t done = 0, n; done < key.len; done += n) {
        if (done)
            ft_stream_fill(&in);
        n = (size_t)(in.end - in.at) < key.len - done ? (size_t)(in.end - in.at) : key.len - done;
        if (memcmp(in.at, key.bytes + done, n) != 0)
            return false;
    }
    return true;
}

uint32_t
ft_segment_find(const struct ft_segment *s, struct ft_text key)
{
    const struct ft_head *h = &s->head;
    const uint64_t hash = ft_text_hash(key, h->seed);
    for (uint32_t slot = ft_key_slot(h, hash);; slot = slot + 1 < h->key_slots ? slot + 1 : 0) {
        const uint32_t entry = FT_ITEM(s, uint32_t, h->key_table, slot);
        if (!entry)
            return FT_NO_DOCUMENT;
        const uint32_t document = (entry & ~FT_KEY_CHECK) - 1;
        if (((entry ^ hash) & FT_KEY_CHECK) == 0 && has_key(s, document, key))
            return document;
    }
}

bool
ft_segment_key(
    const struct ft_segment *s, uint32_t document, struct ft_text *key, struct ft_work *w)
{
    struct ft_span span = ft_segment_key_span(s, document);
    return ft_segment_text(s, s->head.keys + span.first, span.end - span.first, key, w);
}

struct ft_facts
ft_segment_facts(const struct ft_segment *s, uint32_t document)
{
    const struct ft_head *h = &s->head;
    xassert(document < h->documents);
    return (struct ft_facts){.stamp = ft_segment_stamp(s, document),
        .fingerprint = FT_ITEM(s, uint64_t, h->fingerprints, document),
        .expiry_ms = h->expiries ? FT_ITEM(s, int64_t, h->expiries, document) : 0,
        .field_expiry_ms = h->field_expiries ? FT_ITEM(s, int64_t, h->field_expiries, document)
                                             : 0};
}

uint32_t
ft_segment_next_stale(const struct ft_segment *s, uint32_t from, int64_t now_ms)
{
    if (!s->head.field_expiries || now_ms <= s->head.first_field_expiry_ms)
        return FT_NO_DOCUMENT;
    for (uint32_t document = from; document < s->head.documents; document++) {
        int64_t expiry_ms = FT_ITEM(s, int64_t, s->head.field_expiries, document);
        if (expiry_ms && now_ms > expiry_ms)
            return document;
    }
    return FT_NO_DOCUMENT;
}
