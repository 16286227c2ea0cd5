/* type_series.c - the entry of a time series: head, labels, rules and tail (see type_series.h).
 *
 * A label is the lengths of its name and its value, 16 bits each, and then both. A rule is a struct
 * series_rule_sh, the length of its destination's name, 16 bits, and that name.
 */
#include "runtime/value/type_entry.h"
#include "runtime/value/type_root.h"
#include "types/series/type_series_parts.h"

#define HEAD_AT sizeof(shm_off)
#define META_AT (HEAD_AT + sizeof(struct series_head_sh))
#define VALUE_MAX (META_AT + SERIES_META_MAX + SERIES_TAIL_MAX * sizeof(struct sample))

_Static_assert(sizeof(struct series_head_sh) == 40 && sizeof(struct series_rule_sh) == 72,
    "they lie in the region");
_Static_assert(sizeof(struct shm_entry_sh) + TYPE_EXPIRY_ROOM + SHM_KEY_INLINE_MAX + VALUE_MAX <=
        SHM_BLOCK_MAX,
    "an entry fits a block with any key");

static size_t
tail_offset(const struct series_head_sh *h)
{
    return META_AT + h->labels_bytes + h->source_bytes + h->rules_bytes;
}

static size_t
value_bytes(const struct series_head_sh *h)
{
    return tail_offset(h) + series_tail_bytes(h->tail);
}

static char *
value_of(const struct series *s)
{
    return shm_entry_value(s->at->entry);
}

static struct series_head_sh
head_of(const struct shm_entry_sh *e)
{
    struct series_head_sh head;
    memcpy(&head, shm_entry_value(e) + HEAD_AT, sizeof head);
    return head;
}

static struct series_meta
meta_of(const struct shm_entry_sh *e, const struct series_head_sh *h)
{
    const char *labels = shm_entry_value(e) + META_AT, *source = labels + h->labels_bytes;
    return (struct series_meta){.labels = {labels, h->labels_bytes},
        .source = {h->has_source ? source : NULL, h->source_bytes},
        .rules = {source + h->source_bytes, h->rules_bytes}};
}

void
series_open(struct series *s, struct type_at *at)
{
    xassert(shm_entry_is(at->entry, SHM_TYPE_SERIES));
    struct type_root_sh *root = type_root(at->region, at->entry);
    s->at = at;
    s->head = head_of(at->entry);
    s->frames = (struct shm_seq){.region = at->region,
        .tx = at->tx,
        .shard = at->shard,
        .sh = type_root_sequences(root),
        .keep = shm_keep_of(at->region, &root->members),
        .words = 1};
}

struct series_meta
series_meta(const struct series *s)
{
    return meta_of(s->at->entry, &s->head);
}

struct series_text
series_labels_of(const struct shm_entry_sh *e)
{
    struct series_head_sh head = head_of(e);
    return meta_of(e, &head).labels;
}

/* ---- writing the entry ----------------------------------------------------------------------- */

static char *
append_text(char *to, struct series_text text)
{
    return text.bytes ? mempcpy(to, text.bytes, text.len) : to;
}

/* Writes the whole value part. It is put together first, because its parts may lie in the entry. */
static bool
write_value(struct series *s, const struct series_meta *meta, const void *tail, unsigned n)
{
    char value[VALUE_MAX];
    struct type_at *at = s->at;
    shm_off root = shm_off_of(at->region, s->frames.sh) - sizeof(struct type_root_sh);
    xassert(series_meta_bytes(meta) <= SERIES_META_MAX && n <= SERIES_TAIL_MAX);
    s->head.labels_bytes = (uint16_t)meta->labels.len;
    s->head.source_bytes = (uint16_t)meta->source.len;
    s->head.rules_bytes = (uint16_t)meta->rules.len;
    s->head.has_source = meta->source.bytes != NULL;
    s->head.tail = (uint8_t)n;
    char *end = mempcpy(mempcpy(value, &root, sizeof root), &s->head, sizeof s->head);
    end = append_text(append_text(append_text(end, meta->labels), meta->source), meta->rules);
    end = append_text(end, (struct series_text){tail, n * sizeof(struct sample)});
    size_t used = (size_t)(end - value), vlen = value_bytes(&s->head);
    if (at->entry && shm_entry_vlen(at->entry) == vlen)
        return shm_tx_write(at->tx, value_of(s), value, used);
    if (!at->grow(at, SERIES_ENCODING, vlen))
        return false;
    memset(mempcpy(value_of(s), value, used), 0, vlen - used);
    return true;
}

static bool
write_head(struct series *s)
{
    return shm_tx_write(s->at->tx, value_of(s) + HEAD_AT, &s->head, sizeof s->head);
}

bool
series_create(struct series *s, struct type_at *at, const struct series_settings *settings,
    const struct series_meta *meta)
{
    xassert(!at->entry);
    shm_off root = type_root_new(at->tx, at->shard, 1);
    if (!root)
        return false;
    memset(s, 0, sizeof *s);
    s->at = at;
    s->head.settings = *settings;
    s->frames.sh = type_root_sequences(shm_at(at->region, root));
    if (!write_value(s, meta, NULL, 0))
        return false;
    series_open(s, at);
    return true;
}

bool
series_create_like(struct series *s, struct type_at *at, struct series_text value)
{
    shm_off root = type_root_new(at->tx, at->shard, 1);
    if (!root || !at->grow(at, SERIES_ENCODING, value.len))
        return false;
    memcpy(shm_entry_value(at->entry), value.bytes, value.len);
    memcpy(shm_entry_value(at->entry), &root, sizeof root);
    series_open(s, at);
    return true;
}

bool
series_set_meta(struct series *s, const struct series_meta *meta)
{
    struct series_meta old = series_meta(s);
    /* With most samples under a rule, only the open buckets change. */
    if (meta->labels.bytes == old.labels.bytes && meta->labels.len == old.labels.len &&
        meta->source.bytes == old.source.bytes && meta->source.len == old.source.len &&
        meta->rules.len == old.rules.len)
        return meta->rules.len == 0 || meta->rules.bytes == old.rules.bytes ||
            shm_tx_write(s->at->tx, value_of(s) + tail_offset(&s->head) - old.rules.len,
                meta->rules.bytes, meta->rules.len);
    return write_value(s, meta, value_of(s) + tail_offset(&s->head), s->head.tail);
}

bool
series_set_settings(struct series *s, const struct series_settings *settings)
{
    s->head.settings = *settings;
    return write_head(s);
}

bool
series_note_nan(struct series *s)
{
    if (s->head.had_nan)
        return true;
    s->head.had_nan = 1;
    return write_head(s);
}

/* ---- the tail -------------------------------------------------------------------------------- */

struct sample
series_tail_at(const struct series *s, unsigned i)
{
    struct sample sample;
    xassert(i < s->head.tail);
    memcpy(&sample, value_of(s) + tail_offset(&s->head) + i * sizeof sample, sizeof sample);
    return sample;
}

unsigned
series_tail(const struct series *s, struct sample to[SERIES_TAIL_MAX])
{
    memcpy(to, value_of(s) + tail_offset(&s->head), s->head.tail * sizeof *to);
    return s->head.tail;
}

bool
series_set_tail(struct series *s, const struct sample *samples, unsigned n)
{
    struct series_meta meta = series_meta(s);
    return write_value(s, &meta, samples, n);
}

bool
series_push_tail(struct series *s, struct sample sample)
{
    unsigned n = s->head.tail;
    xassert(n < SERIES_TAIL_MAX);
    if (n % SERIES_TAIL_STEP == 0) {
        struct sample tail[SERIES_TAIL_MAX];
        tail[series_tail(s, tail)] = sample;
        return series_set_tail(s, tail, n + 1);
    }
    char *place = value_of(s) + tail_offset(&s->head) + n * sizeof sample;
    s->head.tail++;
    return shm_tx_write(s->at->tx, place, &sample, sizeof sample) && write_head(s);
}

/* ---- labels and rules ------------------------------------------------------------------------ */

static void
pack(struct series_pack *p, const void *bytes, size_t n)
{
    if (n > 0 && p->len + n <= SERIES_META_MAX)
        memcpy(p->bytes + p->len, bytes, n);
    p->len += n;
}

/* Takes n bytes off the front. False: there are fewer. */
static bool
unpack_text(struct series_text *rest, size_t n, struct series_text *text)
{
    if (n > rest->len)
        return false;
    *text = (struct series_text){rest->bytes, n};
    rest->bytes += n;
    rest->len -= n;
    return true;
}

static bool
unpack(struct series_text *rest, size_t n, void *to)
{
    struct series_text text;
    if (!unpack_text(rest, n, &text))
        return false;
    memcpy(to, text.bytes, n);
    return true;
}

void
series_pack_label(struct series_pack *p, struct series_label label)
{
    uint16_t lengths[2] = {(uint16_t)label.name.len, (uint16_t)label.value.len};
    pack(p, lengths, sizeof lengths);
    pack(p, label.name.bytes, label.name.len);
    pack(p, label.value.bytes, label.value.len);
}

bool
series_next_label(struct series_text *rest, struct series_label *label)
{
    uint16_t lengths[2];
    return unpack(rest, sizeof lengths, lengths) && unpack_text(rest, lengths[0], &label->name) &&
        unpack_text(rest, lengths[1], &label->value);
}

size_t
series_count_labels(struct series_text labels)
{
    size_t n = 0;
    for (struct series_label label; series_next_label(&labels, &label);)
        n++;
    return n;
}

bool
series_find_label(struct series_text labels, struct series_text name, struct series_text *value)
{
    for (struct series_label label; series_next_label(&labels, &label);)
        if (series_text_equal(label.name, name)) {
            *value = label.value;
            return true;
        }
    return false;
}

void
series_pack_rule(struct series_pack *p, const struct series_rule *rule)
{
    uint16_t length = (uint16_t)rule->destination.len;
    pack(p, &rule->state, sizeof rule->state);
    pack(p, &length, sizeof length);
    pack(p, rule->destination.bytes, rule->destination.len);
}

bool
series_next_rule(struct series_text *rest, struct series_rule *rule)
{
    uint16_t length;
    return unpack(rest, sizeof rule->state, &rule->state) && unpack(rest, sizeof length, &length) &&
        unpack_text(rest, length, &rule->destination);
}

/* ---- the region's check ---------------------------------------------------------------------- */

static const char *
check_meta(struct series_meta meta)
{
    struct series_label label;
    struct series_rule rule;
    while (meta.labels.len > 0)
        if (!series_next_label(&meta.labels, &label))
            return "a label of a time series is damaged";
    while (meta.rules.len > 0)
        if (!series_next_rule(&meta.rules, &rule) || rule.state.buckets.duration <= 0 ||
            rule.state.buckets.align < 0 || rule.state.aggregate.kind == AGGREGATOR_NONE ||
            rule.state.aggregate.kind >= AGGREGATORS)
            return "a rule of a time series is damaged";
    return NULL;
}

const char *
series_check(const struct shm_entry_sh *e)
{
    if (shm_entry_vlen(e) < META_AT)
        return "a time series has no header";
    struct series_head_sh head = head_of(e);
    if (head.tail > SERIES_TAIL_MAX || tail_offset(&head) > META_AT + SERIES_META_MAX ||
        value_bytes(&head) != shm_entry_vlen(e) || head.settings.policy >= SERIES_POLICIES ||
        head.settings.retention_ms < 0)
        return "the header of a time series is damaged";
    struct sample tail[SERIES_TAIL_MAX];
    memcpy(tail, shm_entry_value(e) + tail_offset(&head), head.tail * sizeof *tail);
    for (unsigned i = 0; i < head.tail; i++)
        if (tail[i].time <= (i ? tail[i - 1].time : SAMPLE_NO_TIME))
            return "the newest samples of a time series are out of order";
    return check_meta(meta_of(e, &head));
}
