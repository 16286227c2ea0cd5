/* cmd_series_info.c - TS.INFO. What RedisTimeSeries calls chunks are the frames and the tail here.
 *
 * Process: workers. Locks: exec took the key's; its links ask for more.
 */
#include <ctype.h>
#include <stdio.h>

#include "lib/base/real.h"
#include "runtime/value/type_value.h"
#include "types/series/cmd_series.h"
#include "types/series/series_links.h"
#include "types/series/series_options.h"
#include "types/series/series_reply.h"

#define FIELDS 14u
#define DEBUG_FIELDS 2u
#define CHUNK_FIELDS 5u
#define MEMORY_LEAVES 64u /* so many tell how large the others are */

static void
reply_number(struct resp_out *out, const char *name, int64_t n)
{
    resp_out_simple(out, name);
    resp_out_int(out, n);
}

static void
reply_word(struct resp_out *out, const char *name, const char *word)
{
    resp_out_simple(out, name);
    resp_out_simple(out, word);
}

static void
reply_real(struct resp_out *out, const char *name, double n)
{
    char text[REAL_CHARS];
    resp_out_simple(out, name);
    resp_out_double_text(out, text, real_write_short(n, text));
}

static void
reply_rule(struct resp_out *out, const struct series_rule *rule)
{
    char name[16];
    snprintf(name, sizeof name, "%s", aggregator_name(rule->state.aggregate.kind));
    for (char *letter = name; *letter; letter++)
        *letter = (char)toupper((unsigned char)*letter);
    if (out->version == 2)
        resp_out_array(out, 4);
    series_reply_text(out, rule->destination);
    if (out->version != 2)
        resp_out_array(out, 3);
    resp_out_int(out, rule->state.buckets.duration);
    resp_out_simple(out, name);
    resp_out_int(out, rule->state.buckets.align);
}

static void
reply_meta(struct resp_out *out, struct series_meta meta)
{
    struct series_rule rule;
    size_t rules = 0;
    resp_out_simple(out, "labels");
    series_reply_labels(out, meta.labels);
    resp_out_simple(out, "sourceKey");
    if (meta.source.bytes)
        series_reply_text(out, meta.source);
    else
        resp_out_null(out);
    for (struct series_text rest = meta.rules; series_next_rule(&rest, &rule);)
        rules++;
    resp_out_simple(out, "rules");
    series_reply_entries(out, rules);
    while (series_next_rule(&meta.rules, &rule))
        reply_rule(out, &rule);
}

static uint64_t
count_chunks(const struct series *s)
{
    return shm_seq_leaves(s->at->region, s->frames.sh) + 1;
}

static void
reply_chunk(struct resp_out *out, int64_t first, int64_t last, unsigned samples, size_t bytes)
{
    resp_out_map(out, CHUNK_FIELDS);
    reply_number(out, "startTimestamp", first);
    reply_number(out, "endTimestamp", last);
    reply_number(out, "samples", samples);
    reply_number(out, "size", (int64_t)bytes);
    reply_real(out, "bytesPerSample", samples ? (double)bytes / samples : 0);
}

static void
reply_chunks(struct cmd *c, const struct series *s)
{
    struct sample tail[SERIES_TAIL_MAX] = {0};
    struct shm_path p;
    resp_out_simple(c->out, "keySelfName");
    series_reply_text(c->out, series_arg(c, 1));
    resp_out_simple(c->out, "Chunks");
    resp_out_array(c->out, count_chunks(s));
    for (bool more = series_leaf_find(s, 0, &p); more; more = shm_seq_next(&s->frames, &p)) {
        const struct series_leaf_sh *leaf = series_leaf_at(&p);
        if (!cmd_step(c, 1))
            return;
        reply_chunk(c->out, leaf->first, leaf->last, leaf->head.count, series_leaf_bytes(leaf));
    }
    unsigned n = series_tail(s, tail);
    reply_chunk(c->out, tail[0].time, tail[n ? n - 1 : 0].time, n, n * sizeof *tail);
}

void
cmd_ts_info(struct cmd *c)
{
    struct series_key key;
    struct series_pack rules;
    struct series_meta meta;
    struct sample oldest = {0}, newest = {0};
    if (c->argc > 3) {
        cmd_error_arity(c);
        return;
    }
    if (!series_key_open(c, 0, false, &key) || !series_links_alive(c, &key, &rules, &meta))
        return;
    const struct series *s = &key.series;
    const struct series_settings *settings = &s->head.settings;
    struct resp_out *out = c->out;
    bool debug = c->argc == 3 && cmd_arg_is(c, 2, "debug");
    uint64_t first = series_rank(s, series_horizon(s));
    if (series_newest(s, &newest))
        series_read(s, first, &oldest, 1);
    resp_out_map(out, debug ? FIELDS + DEBUG_FIELDS : FIELDS);
    reply_number(out, "totalSamples", (int64_t)(series_stored(s) - first));
    reply_number(
        out, "memoryUsage", (int64_t)type_value_memory(key.at.region, key.at.entry, MEMORY_LEAVES));
    reply_number(out, "firstTimestamp", oldest.time);
    reply_number(out, "lastTimestamp", newest.time);
    reply_number(out, "retentionTime", settings->retention_ms);
    reply_number(out, "chunkCount", (int64_t)count_chunks(s));
    reply_number(out, "chunkSize", settings->chunk_size);
    reply_word(out, "chunkType", settings->uncompressed ? "uncompressed" : "compressed");
    reply_word(out, "duplicatePolicy", series_options_policy_name(series_options_policy(c, s)));
    reply_meta(out, meta);
    reply_number(out, "ignoreMaxTimeDiff", settings->ignore_ms);
    reply_real(out, "ignoreMaxValDiff", settings->ignore_difference);
    if (debug)
        reply_chunks(c, s);
}
