/* type_series_samples.c - the samples of a time series, in frames and tail (see type_series.h). */
#include <math.h>

#include "runtime/value/type_leaf.h"
#include "types/series/type_series_parts.h"

#define LEAF_HEAD offsetof(struct series_leaf_sh, frame)

_Static_assert(
    LEAF_HEAD == 50 && LEAF_HEAD + FRAME_BYTES_MAX <= SHM_BLOCK_MAX, "a leaf is a block");

/* ---- leaves ---------------------------------------------------------------------------------- */

unsigned
series_leaf_read(const struct series_leaf_sh *leaf, struct sample to[FRAME_SAMPLES])
{
    bool whole = frame_read(leaf->frame, leaf->frame_bytes, to, leaf->head.count);
    xassert(whole);
    return leaf->head.count;
}

bool
series_leaf_find(const struct series *s, int64_t time, struct shm_path *p)
{
    uint64_t key = (uint64_t)time;
    xassert(time >= 0);
    return shm_seq_find(&s->frames, &key, shm_seq_after_all, NULL, p);
}

static struct summary
summarize(const struct sample *samples, unsigned n)
{
    struct summary s = {.min = samples[0].value, .max = samples[0].value};
    for (unsigned i = 0; i < n; i++) {
        double value = samples[i].value;
        if (isnan(value))
            return (struct summary){NAN, NAN, NAN};
        s.min = value < s.min ? value : s.min;
        s.max = value > s.max ? value : s.max;
        s.sum += value;
    }
    return s;
}

/* A leaf that hangs nowhere yet. NULL: tx->want. */
static struct series_leaf_sh *
make_leaf(const struct series *s, const struct sample *samples, unsigned n)
{
    uint8_t frame[FRAME_BYTES_MAX];
    size_t bytes = frame_write(frame, samples, n, s->head.settings.uncompressed);
    struct series_leaf_sh *leaf = (void *)shm_seq_leaf_new(
        &s->frames, LEAF_HEAD + bytes, TYPE_LEAF_SERIES);
    if (!leaf)
        return NULL;
    leaf->head.count = (uint16_t)n;
    leaf->first = samples[0].time;
    leaf->last = samples[n - 1].time;
    leaf->summary = summarize(samples, n);
    leaf->frame_bytes = (uint16_t)bytes;
    memcpy(leaf->frame, frame, bytes);
    return leaf;
}

static struct shm_seq_new
keyed(struct series_leaf_sh *leaf)
{
    return (struct shm_seq_new){&leaf->head, (const uint64_t *)&leaf->first};
}

/* Puts n samples in the place of the path's leaf: as no leaf, as one, or as two halves. */
static bool
replace_leaf(struct series *s, struct shm_path *p, const struct sample *samples, unsigned n)
{
    struct shm_seq_new leaves[2] = {0};
    unsigned count = (n + FRAME_SAMPLES - 1) / FRAME_SAMPLES;
    xassert(count <= 2);
    for (unsigned i = 0; i < count; i++) {
        unsigned from = i * n / count, to = (i + 1) * n / count;
        struct series_leaf_sh *leaf = make_leaf(s, samples + from, to - from);
        if (!leaf)
            return false;
        leaves[i] = keyed(leaf);
    }
    return shm_seq_splice(&s->frames, p, 1, leaves, count);
}

static bool
hang_behind(struct series *s, struct series_leaf_sh *leaf)
{
    struct shm_path p;
    if (!series_leaf_find(s, SAMPLE_TIME_MAX, &p))
        return shm_seq_splice(&s->frames, &p, 0, (struct shm_seq_new[]){keyed(leaf)}, 1);
    struct shm_seq_new both[2] = {keyed((void *)p.leaf), keyed(leaf)};
    return shm_seq_splice(&s->frames, &p, 1, both, 2);
}

bool
series_append_frame(struct series *s, const struct sample *samples, unsigned n)
{
    struct series_leaf_sh *leaf = make_leaf(s, samples, n);
    return leaf && hang_behind(s, leaf) && (!series_leaf_has_nan(leaf) || series_note_nan(s));
}

bool
series_append_leaf(struct series *s, const struct series_leaf_sh *leaf)
{
    size_t bytes = series_leaf_bytes(leaf);
    struct series_leaf_sh *copy = (void *)shm_seq_leaf_new(&s->frames, bytes, TYPE_LEAF_SERIES);
    if (!copy)
        return false;
    struct shm_leaf_sh head = copy->head;
    head.count = leaf->head.count;
    memcpy(copy, leaf, bytes);
    copy->head = head;
    return hang_behind(s, copy);
}

/* ---- reading --------------------------------------------------------------------------------- */

bool
series_newest(const struct series *s, struct sample *newest)
{
    if (s->head.tail == 0)
        return false;
    *newest = series_tail_at(s, s->head.tail - 1u);
    return true;
}

int64_t
series_horizon(const struct series *s)
{
    struct sample newest;
    int64_t retention = s->head.settings.retention_ms;
    if (retention == 0 || !series_newest(s, &newest) || newest.time < retention)
        return 0;
    return newest.time - retention;
}

/* Is the place of this time among the frames, and not in the tail? Then *p is its leaf. */
static bool
is_in_frames(const struct series *s, int64_t time, struct shm_path *p)
{
    if (s->head.tail == 0 || time >= series_tail_at(s, 0).time || !series_leaf_find(s, time, p))
        return false;
    struct shm_path next = *p;
    return time <= series_leaf_at(p)->last || shm_seq_next(&s->frames, &next);
}

uint64_t
series_rank(const struct series *s, int64_t time)
{
    struct sample samples[FRAME_SAMPLES];
    struct shm_path p;
    if (!is_in_frames(s, time, &p))
        return s->frames.sh->count + sample_rank(samples, series_tail(s, samples), time);
    const struct series_leaf_sh *leaf = series_leaf_at(&p);
    uint64_t before = shm_seq_before(&s->frames, &p);
    if (time <= leaf->first)
        return before;
    return before + sample_rank(samples, series_leaf_read(leaf, samples), time);
}

uint64_t
series_rank_behind(const struct series *s, int64_t time)
{
    return time == SAMPLE_TIME_MAX ? series_stored(s) : series_rank(s, time + 1);
}

void
series_read(const struct series *s, uint64_t index, struct sample *to, size_t n)
{
    struct sample samples[FRAME_SAMPLES];
    uint64_t framed = s->frames.sh->count;
    xassert(index + n <= series_stored(s));
    while (n > 0) {
        struct shm_path p;
        size_t at = index < framed ? shm_seq_at(&s->frames, index, &p) : index - framed;
        size_t count = index < framed ? series_leaf_read(series_leaf_at(&p), samples)
                                      : series_tail(s, samples);
        size_t taken = count - at < n ? count - at : n;
        memcpy(to, samples + at, taken * sizeof *to);
        to += taken;
        index += taken;
        n -= taken;
    }
}

bool
series_find(const struct series *s, int64_t time, double *value)
{
    struct sample samples[FRAME_SAMPLES];
    struct shm_path p;
    unsigned n = is_in_frames(s, time, &p) ? series_leaf_read(series_leaf_at(&p), samples)
                                           : series_tail(s, samples);
    unsigned at = sample_rank(samples, n, time);
    if (at == n || samples[at].time != time)
        return false;
    *value = samples[at].value;
    return true;
}

static bool
any_nan_since(const struct sample *samples, unsigned n, int64_t time)
{
    for (unsigned i = sample_rank(samples, n, time); i < n; i++)
        if (isnan(samples[i].value))
            return true;
    return false;
}

bool
series_has_nan(const struct series *s)
{
    struct sample samples[FRAME_SAMPLES];
    struct shm_path p;
    int64_t horizon = series_horizon(s);
    if (!s->head.had_nan)
        return false;
    for (bool more = series_leaf_find(s, horizon, &p); more; more = shm_seq_next(&s->frames, &p))
        if (series_leaf_has_nan(series_leaf_at(&p)) &&
            any_nan_since(samples, series_leaf_read(series_leaf_at(&p), samples), horizon))
            return true;
    return any_nan_since(samples, series_tail(s, samples), horizon);
}

/* ---- adding ---------------------------------------------------------------------------------- */

/* The array has room for one more. Returns the new count. */
static unsigned
put_among(struct sample *samples, unsigned n, struct sample sample)
{
    unsigned at = sample_rank(samples, n, sample.time);
    if (at == n || samples[at].time != sample.time)
        memmove(samples + at + 1, samples + at, (n++ - at) * sizeof *samples);
    samples[at] = sample;
    return n;
}

/* Frees the leaves that lie wholly before the horizon, but for the last of them at most. */
static bool
drop_old_leaves(struct series *s)
{
    struct shm_path p;
    int64_t horizon = series_horizon(s);
    if (horizon == 0 || !series_leaf_find(s, horizon, &p))
        return true;
    uint64_t old = shm_seq_before(&s->frames, &p), left;
    if (series_leaf_at(&p)->last < horizon)
        old += p.leaf->count;
    return old == 0 || shm_seq_cut(&s->frames, 0, old, &left);
}

/* SERIES_TAIL_MAX samples join the last frame, or begin a new one. */
static bool
join_frames(struct series *s, const struct sample *tail)
{
    struct sample samples[FRAME_SAMPLES];
    struct shm_path p;
    if (!series_leaf_find(s, SAMPLE_TIME_MAX, &p) ||
        p.leaf->count + SERIES_TAIL_MAX > FRAME_SAMPLES)
        return series_append_frame(s, tail, SERIES_TAIL_MAX);
    unsigned n = series_leaf_read(series_leaf_at(&p), samples);
    memcpy(samples + n, tail, SERIES_TAIL_MAX * sizeof *tail);
    return replace_leaf(s, &p, samples, n + SERIES_TAIL_MAX);
}

static bool
put_into_tail(struct series *s, struct sample sample)
{
    struct sample tail[SERIES_TAIL_MAX + 1];
    unsigned n = put_among(tail, series_tail(s, tail), sample);
    if (n <= SERIES_TAIL_MAX)
        return series_set_tail(s, tail, n);
    return join_frames(s, tail) && series_set_tail(s, tail + SERIES_TAIL_MAX, 1) &&
        drop_old_leaves(s);
}

bool
series_put(struct series *s, struct sample sample)
{
    struct sample samples[FRAME_SAMPLES + 1], newest;
    struct shm_path p;
    if (isnan(sample.value) && !series_note_nan(s))
        return false;
    if (s->head.tail < SERIES_TAIL_MAX && (!series_newest(s, &newest) || sample.time > newest.time))
        return series_push_tail(s, sample);
    if (!is_in_frames(s, sample.time, &p))
        return put_into_tail(s, sample);
    unsigned n = put_among(samples, series_leaf_read(series_leaf_at(&p), samples), sample);
    return replace_leaf(s, &p, samples, n);
}

/* ---- removing -------------------------------------------------------------------------------- */

/* Removes `gone` of n samples from `at` on, and returns the new count. */
static unsigned
remove_among(struct sample *samples, unsigned n, unsigned at, unsigned gone)
{
    memmove(samples + at, samples + at + gone, (n - at - gone) * sizeof *samples);
    return n - gone;
}

static bool
remove_from_frames(struct series *s, uint64_t index, uint64_t n)
{
    struct sample samples[FRAME_SAMPLES];
    uint64_t left;
    if (!shm_seq_cut(&s->frames, index, n, &left))
        return false;
    while (left > 0) {
        struct shm_path p;
        unsigned at = shm_seq_at(&s->frames, index, &p);
        unsigned count = series_leaf_read(series_leaf_at(&p), samples);
        unsigned gone = count - at < left ? count - at : (unsigned)left;
        if (!replace_leaf(s, &p, samples, remove_among(samples, count, at, gone)))
            return false;
        left -= gone;
    }
    return true;
}

/* Removes the stored samples from index `from` up to, but without, `to`. */
static bool
remove_indexes(struct series *s, uint64_t from, uint64_t to)
{
    struct sample tail[SERIES_TAIL_MAX];
    uint64_t framed = s->frames.sh->count;
    if (from >= to)
        return true;
    if (from < framed && !remove_from_frames(s, from, (to < framed ? to : framed) - from))
        return false;
    if (to <= framed)
        return true;
    unsigned at = from > framed ? (unsigned)(from - framed) : 0;
    unsigned n = remove_among(tail, series_tail(s, tail), at, (unsigned)(to - framed) - at);
    if (n == 0 && s->frames.sh->count > 0) { /* the newest sample is always in the tail */
        series_read(s, s->frames.sh->count - 1, &tail[n++], 1);
        if (!remove_from_frames(s, s->frames.sh->count - 1, 1))
            return false;
    }
    return series_set_tail(s, tail, n);
}

bool
series_trim(struct series *s)
{
    return remove_indexes(s, 0, series_rank(s, series_horizon(s)));
}

bool
series_remove(struct series *s, int64_t from, int64_t to, uint64_t *removed)
{
    if (!series_trim(s)) /* the horizon moves back if the newest sample goes */
        return false;
    uint64_t first = series_rank(s, from), end = series_rank_behind(s, to);
    *removed = end > first ? end - first : 0;
    return remove_indexes(s, first, end);
}

/* ---- the region's check ---------------------------------------------------------------------- */

static const char *
check_leaf(const struct shm_region *r, const struct shm_leaf_sh *head, size_t room, shm_ref_fn *fn,
    void *arg)
{
    const struct series_leaf_sh *leaf = (const void *)head;
    struct sample samples[FRAME_SAMPLES];
    unsigned n = head->count;
    (void)r;
    (void)arg;
    if (room < LEAF_HEAD || series_leaf_bytes(leaf) > room)
        return "a frame of a time series is longer than its block";
    if (!fn)
        return NULL;
    if (!frame_read(leaf->frame, leaf->frame_bytes, samples, n))
        return "a frame of a time series is damaged";
    for (unsigned i = 0; i < n; i++)
        if (samples[i].time <= (i ? samples[i - 1].time : SAMPLE_NO_TIME))
            return "the samples of a frame are out of order";
    struct summary summary = summarize(samples, n);
    if (leaf->first != samples[0].time || leaf->last != samples[n - 1].time ||
        sample_bits_of(summary.min) != sample_bits_of(leaf->summary.min) ||
        sample_bits_of(summary.max) != sample_bits_of(leaf->summary.max))
        return "a frame of a time series does not match its header";
    return NULL;
}

void
type_series_init(void)
{
    static const struct shm_leaf_ops ops = {.check = check_leaf};
    shm_seq_set_leaf_ops(TYPE_LEAF_SERIES, &ops);
}
