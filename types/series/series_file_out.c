/* series_file_out.c - writes time series to files (see series_file.h), and has the type's row.
 *
 * A chunk has 1024 of the samples that the retention keeps. So DUMP and DEBUG DIGEST do not depend
 * on where frames end, which differs between a primary and a replica.
 */
#include <float.h>

#include "runtime/value/type_module.h"
#include "runtime/value/type_save.h"
#include "types/series/gorilla.h"
#include "types/series/series_file.h"
#include "types/series/type_series_parts.h"

#define CHUNK_SAMPLES 1024u

/* A sink that remembers whether it has said stop. */
struct out {
    struct type_sink *to;
    bool ok;
};

static void
put_number(struct out *o, uint64_t n)
{
    o->ok = o->ok && type_module_give_number(o->to, n);
}

static void
put_time(struct out *o, int64_t ms)
{
    put_number(o, (uint64_t)ms);
}

static void
put_double(struct out *o, double n)
{
    o->ok = o->ok && type_module_give_double(o->to, n);
}

static void
put_text(struct out *o, struct series_text text)
{
    o->ok = o->ok && type_module_give_string(o->to, text.bytes, text.len);
}

/* ---- rules ----------------------------------------------------------------------------------- */

static struct series_meta
meta_to_write(const struct series *s)
{
    struct series_meta meta = series_meta(s);
    return s->at->alone ? (struct series_meta){.labels = meta.labels} : meta;
}

/* Version 8 has no NaN, and takes each open bucket for one with values. */
static unsigned
version_of(const struct series *s)
{
    struct series_text rules = meta_to_write(s).rules;
    for (struct series_rule rule; series_next_rule(&rules, &rule);)
        if (rule.state.aggregate.kind >= AGGREGATOR_COUNT_NAN ||
            (rule.state.open != SERIES_NO_BUCKET && rule.state.aggregate.count == 0))
            return SERIES_FILE_NAN;
    return series_has_nan(s) ? SERIES_FILE_NAN : SERIES_FILE_IGNORE;
}

static void
put_line(struct out *o, const struct series_rule_sh *rule)
{
    const struct aggregate *a = &rule->aggregate;
    bool is_open = rule->open != SERIES_NO_BUCKET;
    put_double(o, a->line.area);
    put_time(o, a->line.last.time);
    put_double(o, a->line.last.value);
    put_time(o, is_open ? bucket_time(rule->open) : 0);
    put_time(o, is_open ? bucket_add(rule->open, rule->buckets.duration) : 0);
    put_time(o, a->line.since);
    put_time(o, a->line.last.time);
    put_number(o, !a->follows);
    put_number(o, a->count + a->follows);
    put_number(o, 0);
}

static void
put_state(struct out *o, const struct series_rule_sh *rule)
{
    const struct aggregate *a = &rule->aggregate;
    switch ((enum aggregator)a->kind) {
    case AGGREGATOR_MIN:
    case AGGREGATOR_MAX:
    case AGGREGATOR_RANGE:
        put_double(o, a->count ? a->extremes.max : -DBL_MAX);
        put_double(o, a->count ? a->extremes.min : DBL_MAX);
        break;
    case AGGREGATOR_SUM:
        put_double(o, a->total.sum);
        break;
    case AGGREGATOR_AVG:
        put_double(o, a->total.sum);
        put_double(o, (double)a->count);
        put_number(o, a->total.is_mean);
        break;
    case AGGREGATOR_FIRST:
    case AGGREGATOR_LAST:
        put_double(o, a->count ? a->value : 0);
        if (a->kind == AGGREGATOR_FIRST)
            put_number(o, a->count == 0);
        break;
    case AGGREGATOR_STD_P:
    case AGGREGATOR_STD_S:
    case AGGREGATOR_VAR_P:
    case AGGREGATOR_VAR_S:
        put_double(o, a->moments.sum);
        put_double(o, a->moments.squares);
        put_number(o, a->count);
        break;
    case AGGREGATOR_TWA:
        put_line(o, rule);
        break;
    default:
        put_double(o, (double)a->count);
    }
}

static void
put_rules(struct out *o, struct series_text rules, unsigned version)
{
    struct series_rule rule;
    uint64_t n = 0;
    for (struct series_text rest = rules; series_next_rule(&rest, &rule);)
        n++;
    put_number(o, n);
    while (series_next_rule(&rules, &rule)) {
        int64_t open = rule.state.open;
        put_text(o, rule.destination);
        put_time(o, rule.state.buckets.duration);
        put_time(o, rule.state.buckets.align);
        put_number(o, rule.state.aggregate.kind);
        put_number(
            o, open == SERIES_NO_BUCKET ? SERIES_FILE_NO_BUCKET : (uint64_t)bucket_time(open));
        if (version >= SERIES_FILE_NAN)
            put_number(o, rule.state.aggregate.count > 0);
        put_state(o, &rule.state);
    }
}

/* ---- a series -------------------------------------------------------------------------------- */

/* Writes all that stands before the chunks. Returns the index of the first sample to write. */
static uint64_t
put_head(struct out *o, const struct series *s, struct series_text key)
{
    const struct series_settings *settings = &s->head.settings;
    struct series_meta meta = meta_to_write(s);
    struct sample newest = {0};
    uint64_t first = series_rank(s, series_horizon(s)), samples = series_stored(s) - first;
    series_newest(s, &newest);
    put_text(o, key);
    put_time(o, settings->retention_ms);
    put_number(o, settings->chunk_size);
    put_number(o, settings->uncompressed ? SERIES_FILE_PLAIN : SERIES_FILE_COMPRESSED);
    put_time(o, newest.time);
    put_double(o, newest.value);
    put_number(o, samples);
    put_number(o, settings->policy);
    put_number(o, meta.source.bytes != NULL);
    if (meta.source.bytes)
        put_text(o, meta.source);
    put_time(o, settings->ignore_ms);
    put_double(o, settings->ignore_difference);
    put_number(o, series_count_labels(meta.labels));
    for (struct series_label label; series_next_label(&meta.labels, &label);) {
        put_text(o, label.name);
        put_text(o, label.value);
    }
    put_rules(o, meta.rules, meta.rules.len ? version_of(s) : SERIES_FILE_IGNORE);
    put_number(o, samples ? (samples + CHUNK_SAMPLES - 1) / CHUNK_SAMPLES : 1);
    return first;
}

static void
put_plain(struct out *o, const struct sample *samples, size_t n)
{
    size_t bytes = (n ? n : 1) * sizeof *samples;
    put_time(o, samples[0].time);
    put_number(o, n);
    put_number(o, bytes);
    put_text(o, (struct series_text){(const char *)samples, bytes});
}

static void
put_compressed(struct out *o, const struct sample *samples, size_t n)
{
    uint8_t bits[CHUNK_SAMPLES * GORILLA_SAMPLE_BYTES_MAX + 2 * BITS_SLACK];
    struct bits_writer w = {.bytes = bits};
    struct gorilla g = gorilla_begin(samples[0]);
    for (size_t i = 1; i < n; i++)
        gorilla_put(&g, &w, samples[i]);
    size_t used = (w.at + 7) / 8, bytes = (w.at / 64 + 1) * 8; /* Redis reads whole words */
    memset(bits + used, 0, bytes - used);
    const uint64_t numbers[] = {bytes, n, w.at, sample_bits_of(samples[0].value),
        (uint64_t)samples[0].time, g.time, g.step, g.value, g.leading, g.trailing};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        put_number(o, numbers[i]);
    put_text(o, (struct series_text){(const char *)bits, bytes});
}

/* Writes the chunk that begins at an index, and returns the index behind it. */
static uint64_t
put_chunk(struct out *o, const struct series *s, uint64_t index)
{
    struct sample samples[CHUNK_SAMPLES];
    uint64_t left = series_stored(s) - index;
    size_t n = left < CHUNK_SAMPLES ? left : CHUNK_SAMPLES;
    samples[0] = (struct sample){0};
    series_read(s, index, samples, n);
    if (s->head.settings.uncompressed)
        put_plain(o, samples, n);
    else
        put_compressed(o, samples, n);
    shm_region_progress(s->at->region);
    return index + n;
}

/* ---- the row --------------------------------------------------------------------------------- */

static bool
give_node(struct type_sink *to, const void *bytes, size_t n)
{
    struct rdb_piece piece = {.kind = RDB_PIECE_NODE};
    rdb_string_set(&piece.value, bytes, n);
    return to->piece(to->arg, &piece);
}

/* For a copy: the entry's value part, and then each leaf as it is. */
static bool
give_nodes(const struct series *s, struct type_sink *to)
{
    struct shm_path p;
    bool ok = give_node(to, shm_entry_value(s->at->entry), shm_entry_vlen(s->at->entry));
    for (bool more = series_leaf_find(s, 0, &p); ok && more; more = shm_seq_next(&s->frames, &p))
        ok = give_node(to, p.leaf, series_leaf_bytes(series_leaf_at(&p)));
    return ok;
}

static bool
series_give(const struct type_at *v, struct type_sink *to)
{
    struct type_at at = *v;
    struct out o = {.to = to, .ok = true};
    struct series s;
    series_open(&s, &at);
    if (to->nodes)
        return give_nodes(&s, to);
    uint64_t index = put_head(&o, &s, (struct series_text){"", 0});
    do
        index = put_chunk(&o, &s, index);
    while (o.ok && index < series_stored(&s));
    return o.ok;
}

/* Redis goes by the name in a snapshot. A payload has none, so that equal values dump alike. */
static struct series_text
key_to_write(const struct type_at *v, struct type_sink *to)
{
    struct string_view key;
    type_string_view_key(&key, v->region, v->entry);
    const char *bytes = v->alone ? NULL : type_string_whole(&key, &to->whole[0]);
    return bytes ? (struct series_text){bytes, key.len} : (struct series_text){"", 0};
}

/* A place is the index of the next sample. The head comes with the first chunk. */
static void
series_save(const struct type_at *v, uint64_t *place, struct buf *raw)
{
    struct type_at at = *v;
    struct type_sink to = {.piece = type_module_save_piece, .arg = raw};
    struct out o = {.to = &to, .ok = true};
    struct series s;
    series_open(&s, &at);
    uint64_t next = put_chunk(&o, &s, *place ? *place : put_head(&o, &s, key_to_write(v, &to)));
    *place = next < series_stored(&s) ? next : TYPE_SAVE_END;
    raw->failed |= buf_failed(&to.whole[0]);
    type_sink_free(&to);
}

static unsigned
series_version(const struct type_at *v)
{
    struct type_at at = *v;
    struct series s;
    series_open(&s, &at);
    return version_of(&s);
}

static uint64_t
series_length(const struct type_at *v)
{
    struct type_at at = *v;
    struct series s;
    series_open(&s, &at);
    return series_stored(&s);
}

const struct type_ops type_series_ops = {
    .name = "TSDB-TYPE",
    .sequences = 1,
    .module = {.id = "TSDB-TYPE", .writes = SERIES_FILE_IGNORE, .version = series_version},
    .encoding = {[SERIES_ENCODING] = {"raw", TYPE_BODY_ROOT}},
    .length = series_length,
    .give = series_give,
    .take = series_file_take,
    .exceeds = series_file_exceeds,
    .save = series_save,
    .check = series_check,
};
