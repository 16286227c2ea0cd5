/* series_file_in.c - reads time series from files and payloads (see series_file.h).
 *
 * The bytes may come from RESTORE, so no count, time or state is believed (CVE-2026-25588). The
 * parts are gathered, and read when the last one has come or many chunks have.
 */
#include <math.h>

#include "lib/format/rdb_read.h"
#include "runtime/value/type_append.h"
#include "runtime/value/type_build.h"
#include "runtime/value/type_module.h"
#include "types/series/gorilla.h"
#include "types/series/series_file.h"
#include "types/series/type_series_parts.h"

#define COUNT_MAX (UINT64_C(1) << 62) /* no count of a rule comes near an overflow */
#define GATHERED_MAX (256u << 10)     /* bytes; more than any head has beside the name */

/* A cursor over the parts. After the first fault, r.wrong is set and all parts read as zeros. */
struct in {
    struct rdb_read r;
    unsigned version;
    struct rdb_string string[2];
    struct rdb_scratch scratch[2];
};

static void
require(struct in *in, bool condition)
{
    if (!condition)
        rdb_read_fail(&in->r, "a time series is damaged");
}

static bool
comes(struct in *in, enum rdb_module_opcode part)
{
    uint64_t opcode = 0;
    require(in, !in->r.wrong && rdb_read_length(&in->r, &opcode) && opcode == part);
    return !in->r.wrong;
}

static uint64_t
get_number(struct in *in, uint64_t most)
{
    uint64_t n = 0;
    require(in, comes(in, RDB_MODULE_UINT) && rdb_read_length(&in->r, &n) && n <= most);
    return in->r.wrong ? 0 : n;
}

static void
skip_numbers(struct in *in, unsigned n)
{
    while (n-- > 0)
        get_number(in, UINT64_MAX);
}

static int64_t
get_time(struct in *in)
{
    return (int64_t)get_number(in, SAMPLE_TIME_MAX);
}

static double
get_double(struct in *in)
{
    const uint8_t *bytes = NULL;
    double n = 0;
    if (comes(in, RDB_MODULE_DOUBLE) && rdb_read_bytes(&in->r, sizeof n, &bytes) && bytes)
        memcpy(&n, bytes, sizeof n);
    return n;
}

/* Good until the next call with the same `which`, 0 or 1. */
static struct series_text
get_text(struct in *in, unsigned which)
{
    struct rdb_string *s = &in->string[which];
    if (!comes(in, RDB_MODULE_STRING) || !rdb_read_string(&in->r, s, &in->scratch[which]))
        return (struct series_text){"", 0};
    return (struct series_text){rdb_string_bytes(s), s->len};
}

static void
close_in(struct in *in)
{
    rdb_scratch_free(&in->scratch[0]);
    rdb_scratch_free(&in->scratch[1]);
}

/* ---- rules ----------------------------------------------------------------------------------- */

static uint64_t
get_count(struct in *in)
{
    double count = get_double(in);
    require(in, count >= 0 && count <= (double)COUNT_MAX);
    return in->r.wrong ? 0 : (uint64_t)count;
}

/* Redis has -1 for the times that it does not know yet. */
static int64_t
get_known_time(struct in *in)
{
    uint64_t time = get_number(in, UINT64_MAX);
    return time <= SAMPLE_TIME_MAX ? (int64_t)time : 0;
}

static void
get_line(struct in *in, struct aggregate *a)
{
    a->line.area = get_double(in);
    a->line.last.time = get_known_time(in);
    a->line.last.value = get_double(in);
    int64_t start = get_known_time(in);
    skip_numbers(in, 1);
    a->line.since = get_known_time(in);
    skip_numbers(in, 1);
    bool is_first = get_number(in, UINT64_MAX);
    uint64_t seen = get_number(in, COUNT_MAX);
    skip_numbers(in, 1);
    a->follows = !is_first && seen > 0;
    a->count = seen - a->follows;
    if (a->follows)
        a->line.since = start;
}

/* a->count is 1 or 0, and stays so if the state has no count. */
static void
get_state(struct in *in, struct aggregate *a)
{
    switch ((enum aggregator)a->kind) {
    case AGGREGATOR_MIN:
    case AGGREGATOR_MAX:
    case AGGREGATOR_RANGE:
        a->extremes.max = get_double(in);
        a->extremes.min = get_double(in);
        break;
    case AGGREGATOR_SUM:
        a->total.sum = get_double(in);
        break;
    case AGGREGATOR_AVG:
        a->total.sum = get_double(in);
        a->count = get_count(in);
        a->total.is_mean = get_number(in, UINT64_MAX) != 0;
        break;
    case AGGREGATOR_FIRST:
    case AGGREGATOR_LAST:
        a->value = get_double(in);
        if (a->kind == AGGREGATOR_FIRST && get_number(in, UINT64_MAX))
            a->count = 0;
        break;
    case AGGREGATOR_STD_P:
    case AGGREGATOR_STD_S:
    case AGGREGATOR_VAR_P:
    case AGGREGATOR_VAR_S:
        a->moments.sum = get_double(in);
        a->moments.squares = get_double(in);
        a->count = get_number(in, COUNT_MAX);
        break;
    case AGGREGATOR_TWA:
        get_line(in, a);
        break;
    default:
        a->count = get_count(in);
    }
}

static void
get_rule(struct in *in, struct series_pack *rules)
{
    struct series_rule rule = {.destination = get_text(in, 0)};
    struct series_rule_sh *state = &rule.state;
    state->buckets.duration = get_time(in);
    state->buckets.align = get_time(in);
    enum aggregator kind = (enum aggregator)get_number(in, AGGREGATORS - 1);
    uint64_t open = get_number(in, UINT64_MAX);
    bool is_open = open != SERIES_FILE_NO_BUCKET;
    require(in, state->buckets.duration > 0 && kind != AGGREGATOR_NONE);
    require(in, !is_open || open <= SAMPLE_TIME_MAX);
    if (in->r.wrong)
        return;
    state->open = is_open ? bucket_start(state->buckets, (int64_t)open) : SERIES_NO_BUCKET;
    aggregate_begin(&state->aggregate, kind, 0, NULL);
    state->aggregate.count = in->version < SERIES_FILE_NAN || get_number(in, UINT64_MAX);
    get_state(in, &state->aggregate);
    if (!is_open)
        aggregate_begin(&state->aggregate, kind, 0, NULL);
    series_pack_rule(rules, &rule);
}

/* ---- all but the samples --------------------------------------------------------------------- */

struct head {
    struct series_settings settings;
    struct series_meta meta;
    struct series_pack labels, rules;
    char source[SERIES_META_MAX];
};

static void
get_source(struct in *in, struct head *h)
{
    struct series_text source = get_text(in, 0);
    if (source.len <= sizeof h->source)
        memcpy(h->source, source.bytes, source.len);
    h->meta.source = (struct series_text){h->source, source.len};
}

/* h->meta may be longer than SERIES_META_MAX afterwards, and is of no use then. */
static void
get_head(struct in *in, struct head *h)
{
    struct series_settings *settings = &h->settings;
    *settings = (struct series_settings){0};
    h->meta = (struct series_meta){0};
    h->labels.len = h->rules.len = 0;
    get_text(in, 0); /* the key's name */
    settings->retention_ms = get_time(in);
    settings->chunk_size = (uint32_t)get_number(in, UINT32_MAX);
    settings->uncompressed = (get_number(in, UINT64_MAX) & SERIES_FILE_PLAIN) != 0;
    skip_numbers(in, 1); /* the chunks tell the newest sample and the count */
    get_double(in);
    skip_numbers(in, 1);
    settings->policy = (uint8_t)get_number(in, SERIES_POLICIES - 1);
    if (get_number(in, UINT64_MAX))
        get_source(in, h);
    if (in->version >= SERIES_FILE_IGNORE) {
        settings->ignore_ms = get_time(in);
        settings->ignore_difference = get_double(in);
        require(in, settings->ignore_difference >= 0);
    }
    for (uint64_t n = get_number(in, UINT64_MAX); n > 0 && !in->r.wrong; n--) {
        struct series_text name = get_text(in, 0);
        series_pack_label(&h->labels, (struct series_label){name, get_text(in, 1)});
    }
    for (uint64_t n = get_number(in, UINT64_MAX); n > 0 && !in->r.wrong; n--)
        get_rule(in, &h->rules);
    h->meta.labels = series_packed(&h->labels);
    h->meta.rules = series_packed(&h->rules);
}

const char *
series_file_exceeds(struct rdb_read *r, unsigned version)
{
    struct in in = {.r = *r, .version = version};
    struct head h;
    get_head(&in, &h);
    close_in(&in);
    return !in.r.wrong && series_meta_bytes(&h.meta) > SERIES_META_MAX
        ? "the labels and rules of a time series can take at most 4 KiB"
        : NULL;
}

/* ---- samples --------------------------------------------------------------------------------- */

/* Fills frames with the samples that come. The last ones become the tail. */
struct filler {
    struct series series;
    struct sample waiting[FRAME_SAMPLES];
    unsigned n;
};

/* False: the sample is not newer than the one before, or tx->want. */
static bool
fill(struct filler *f, struct sample sample)
{
    if (sample.time <= (f->n ? f->waiting[f->n - 1].time : SAMPLE_NO_TIME))
        return false;
    if (f->n == FRAME_SAMPLES) {
        if (!series_append_frame(&f->series, f->waiting, f->n))
            return false;
        shm_region_progress(f->series.at->region);
        f->n = 0;
    }
    f->waiting[f->n++] = sample;
    return true;
}

/* How many of the last samples are to become a frame. The server that saved them had up to
 * SERIES_TAIL_MAX in the tail, and its data must fit again, so that frame must save memory. */
static unsigned
count_framed(const struct filler *f)
{
    uint8_t frame[FRAME_BYTES_MAX];
    const unsigned n = f->n > SERIES_TAIL_STEP ? f->n - SERIES_TAIL_STEP : 0;
    if (n == 0 || f->n > SERIES_TAIL_MAX)
        return n;
    const bool is_second = f->series.frames.sh->count == FRAME_SAMPLES; /* it needs a node too */
    const size_t bytes = sizeof(struct series_leaf_sh) + (is_second ? SHM_SEQ_NODE_BYTES / 8 : 0) +
        frame_write(frame, f->waiting, n, f->series.head.settings.uncompressed);
    return bytes < series_tail_bytes(n) ? n : 0;
}

static bool
finish(struct filler *f)
{
    const unsigned framed = count_framed(f);
    if (framed > 0 && !series_append_frame(&f->series, f->waiting, framed))
        return false;
    for (unsigned i = framed; i < f->n; i++)
        if (isnan(f->waiting[i].value) && !series_note_nan(&f->series))
            return false;
    return series_set_tail(&f->series, f->waiting + framed, f->n - framed);
}

static bool
get_plain(struct in *in, struct filler *f)
{
    struct sample sample;
    skip_numbers(in, 1);
    uint64_t n = get_number(in, UINT64_MAX);
    skip_numbers(in, 1);
    struct series_text bytes = get_text(in, 0);
    if (in->r.wrong || n > bytes.len / sizeof sample)
        return false;
    for (uint64_t i = 0; i < n; i++) {
        memcpy(&sample, bytes.bytes + i * sizeof sample, sizeof sample);
        if (!fill(f, sample))
            return false;
    }
    return true;
}

static bool
get_compressed(struct in *in, struct filler *f)
{
    struct sample sample;
    skip_numbers(in, 1);
    uint64_t n = get_number(in, UINT64_MAX);
    uint64_t bits = get_number(in, UINT64_MAX);
    sample.value = sample_value_of(get_number(in, UINT64_MAX));
    sample.time = (int64_t)get_number(in, UINT64_MAX);
    skip_numbers(in, 5); /* what the writer knew of the last sample */
    struct series_text bytes = get_text(in, 0);
    struct bits_reader r = {.bytes = (const uint8_t *)bytes.bytes, .size = bytes.len};
    struct gorilla g = gorilla_begin(sample);
    if (in->r.wrong)
        return false;
    for (uint64_t i = 0; i < n; i++)
        if ((i > 0 && !gorilla_get(&g, &r, &sample)) || !fill(f, sample))
            return false;
    return r.at <= bits;
}

static bool
get_chunk(struct in *in, struct filler *f)
{
    return f->series.head.settings.uncompressed ? get_plain(in, f) : get_compressed(in, f);
}

bool
type_series_append_record(struct type_at *v, struct type_append *piece)
{
    struct in in = {.r = piece->r};
    struct filler f;
    bool ok = true;
    series_open(&f.series, v);
    f.n = series_tail(&f.series, f.waiting);
    while (ok && rdb_read_left(&in.r) > 0)
        ok = get_chunk(&in, &f);
    piece->r = in.r;
    close_in(&in);
    return ok && finish(&f);
}

/* Uses of struct type_take's state. t->table[0] holds the filler. */
enum { NAME_BYTES, CHUNKS_LEFT };

static bool
build_head(struct type_take *t, struct in *in)
{
    struct head h;
    get_head(in, &h);
    t->state[CHUNKS_LEFT] = get_number(in, UINT64_MAX);
    if (in->r.wrong || series_meta_bytes(&h.meta) > SERIES_META_MAX ||
        !type_build_reserve(t, t->table, sizeof(struct filler)))
        return false;
    struct filler *f = (void *)t->table->data;
    f->n = 0;
    return series_create(&f->series, &t->at, &h.settings, &h.meta);
}

/* The gathered parts end with a chunk, or with the value. */
static bool
build(struct type_take *t, struct in *in, bool is_last)
{
    if (!t->at.entry && !build_head(t, in))
        return false;
    struct filler *f = (void *)t->table->data;
    for (; t->state[CHUNKS_LEFT] > 0 && rdb_read_left(&in->r) > 0; t->state[CHUNKS_LEFT]--)
        if (!get_chunk(in, f))
            return false;
    return is_last ? comes(in, RDB_MODULE_EOF) && finish(f) : rdb_read_left(&in->r) == 0;
}

/* Of another key's series: its value part, and then its leaves. */
static bool
take_node(struct type_at *at, const struct rdb_string *node)
{
    struct series s;
    if (!at->entry)
        return series_create_like(&s, at, (struct series_text){node->bytes, node->len});
    series_open(&s, at);
    return series_append_leaf(&s, (const void *)node->bytes);
}

bool
series_file_take(struct type_take *t, const struct rdb_piece *p)
{
    if (p->kind == RDB_PIECE_NODE)
        return take_node(&t->at, &p->value);
    if (!type_module_write_piece(&t->gathered, p)) {
        t->at.tx->want = SHM_WANT_HEAP;
        return false;
    }
    if (t->state[NAME_BYTES] == 0)
        t->state[NAME_BYTES] = t->gathered.len;
    const bool has_many = t->gathered.len > t->state[NAME_BYTES] + GATHERED_MAX;
    if (p->part != RDB_MODULE_EOF && !(p->part == RDB_MODULE_STRING && has_many))
        return true;
    struct in in = {.r = rdb_read_of(t->gathered.data, 0, t->gathered.len), .version = t->version};
    bool ok = build(t, &in, p->part == RDB_MODULE_EOF);
    buf_truncate(&t->gathered, 0);
    if (in.r.wrong == rdb_no_memory)
        t->at.tx->want = SHM_WANT_HEAP;
    close_in(&in);
    return ok;
}
