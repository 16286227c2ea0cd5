/* series_rules.c - see series_rules.h. */
#include "types/series/series_rules.h"

#include <math.h>

#include "types/series/series_links.h"

/* What has happened to the source. */
struct change {
    enum { CHANGE_APPENDED, CHANGE_PUT, CHANGE_REMOVED } kind;
    int64_t from, to;     /* the times that it concerns */
    struct sample sample; /* that was appended */
    int64_t newest;       /* the source's newest time before the change */
};

/* One rule at work. */
struct work {
    struct cmd *c;
    struct series_key *source;
    struct series_rule rule;
    struct series_key destination;
    enum { LINK_UNKNOWN, LINK_OPEN, LINK_DEAD } link;
};

/* ---- reading the source ---------------------------------------------------------------------- */

static size_t
batch_of(uint64_t left)
{
    return left < FRAME_SAMPLES ? left : FRAME_SAMPLES;
}

static bool
read_batch(struct work *w, uint64_t index, struct sample *to, size_t n)
{
    if (!cmd_step(w->c, 1 + n / SERIES_SAMPLES_PER_STEP))
        return false;
    series_read(&w->source->series, index, to, n);
    return true;
}

/* The last sample before a time that is not NaN, put into *found; or NULL. */
static const struct sample *
value_before(struct work *w, int64_t time, struct sample *found)
{
    struct sample batch[FRAME_SAMPLES];
    const struct series *s = &w->source->series;
    uint64_t first = series_rank(s, series_horizon(s));
    for (uint64_t end = series_rank(s, time); end > first;) {
        size_t n = batch_of(end - first);
        end -= n;
        if (!read_batch(w, end, batch, n))
            return NULL;
        while (n-- > 0)
            if (!isnan(batch[n].value))
                return memcpy(found, &batch[n], sizeof *found);
    }
    return NULL;
}

/* The same behind a time. */
static const struct sample *
value_after(struct work *w, int64_t time, struct sample *found)
{
    struct sample batch[FRAME_SAMPLES];
    const struct series *s = &w->source->series;
    int64_t horizon = series_horizon(s);
    uint64_t at = time < horizon ? series_rank(s, horizon) : series_rank_behind(s, time);
    for (size_t n; (n = batch_of(series_stored(s) - at)) > 0; at += n) {
        if (!read_batch(w, at, batch, n))
            return NULL;
        for (size_t i = 0; i < n; i++)
            if (!isnan(batch[i].value))
                return memcpy(found, &batch[i], sizeof *found);
    }
    return NULL;
}

static bool
interpolates(const struct work *w)
{
    return aggregator_interpolates(w->rule.state.aggregate.kind);
}

/* Aggregates the samples that the source has in a bucket. */
static void
aggregate_anew(struct work *w, int64_t start, struct aggregate *a)
{
    struct sample batch[FRAME_SAMPLES], before;
    const struct series *s = &w->source->series;
    int64_t first = bucket_time(start), horizon = series_horizon(s);
    aggregate_begin(a, w->rule.state.aggregate.kind, first,
        interpolates(w) ? value_before(w, first, &before) : NULL);
    uint64_t end = series_rank_behind(s, bucket_last(w->rule.state.buckets, start));
    for (uint64_t at = series_rank(s, first > horizon ? first : horizon); at < end;) {
        size_t n = batch_of(end - at);
        if (!read_batch(w, at, batch, n))
            return;
        aggregate_add(a, batch, n);
        at += n;
    }
}

/* ---- writing the destination ----------------------------------------------------------------- */

/* NULL: the link is dead, or series_failed. */
static struct series *
destination_of(struct work *w)
{
    if (w->link == LINK_UNKNOWN)
        w->link = series_links_destination(
                      w->c, w->source, w->rule.destination, true, &w->destination)
            ? LINK_OPEN
            : LINK_DEAD;
    return w->link == LINK_OPEN && !series_failed(w->c) ? &w->destination.series : NULL;
}

static void
write_bucket(struct work *w, int64_t start, const struct aggregate *a, const struct sample *after)
{
    struct series *to = destination_of(w);
    int64_t end = bucket_add(start, w->rule.state.buckets.duration);
    struct sample sample = {bucket_time(start), aggregate_value(a, end, after)};
    if (to && sample.time >= series_horizon(to) && series_put(to, sample))
        keyspace_changed(w->c, &w->destination.ref, KEYSPACE_MODULE, "ts.add:dest", 0);
}

static void
remove_buckets(struct work *w, int64_t from, int64_t to)
{
    struct series *s = destination_of(w);
    uint64_t removed;
    if (s && series_remove(s, from, to, &removed) && removed > 0)
        keyspace_changed(w->c, &w->destination.ref, KEYSPACE_MODULE, NULL, 0);
}

static void
remake_closed(struct work *w, int64_t start)
{
    struct aggregate a;
    struct sample after;
    if (!destination_of(w))
        return;
    aggregate_anew(w, start, &a);
    int64_t last = bucket_last(w->rule.state.buckets, start);
    if (a.count > 0)
        write_bucket(w, start, &a, interpolates(w) ? value_after(w, last, &after) : NULL);
    else
        remove_buckets(w, bucket_time(start), bucket_time(start));
}

static void
remake_open(struct work *w, int64_t start)
{
    struct aggregate a;
    aggregate_anew(w, start, &a);
    w->rule.state.aggregate = a;
    w->rule.state.open = start;
}

/* A closed bucket next to a change is made anew only if the rule has written it. */
static void
remake_neighbour(struct work *w, int64_t start)
{
    const struct series *to = destination_of(w);
    double value;
    if (to && series_find(to, bucket_time(start), &value) &&
        bucket_time(start) >= series_horizon(&w->source->series))
        remake_closed(w, start);
}

/* ---- one rule -------------------------------------------------------------------------------- */

/* The sample is the source's newest, and lies in the open bucket or behind it. */
static void
follow_append(struct work *w, struct sample sample)
{
    struct series_rule_sh *rule = &w->rule.state;
    struct aggregate *a = &rule->aggregate;
    int64_t start = bucket_start(rule->buckets, sample.time);
    /* twa closed its last bucket without a value behind it: that was NaN, or has been deleted. */
    if (a->follows && a->count == 0 && !isnan(sample.value))
        remake_neighbour(w, bucket_start(rule->buckets, a->line.last.time));
    if (start != rule->open) {
        struct sample last = a->line.last;
        bool has_last = interpolates(w) && (a->count > 0 || a->follows);
        if (a->count > 0)
            write_bucket(w, rule->open, a, isnan(sample.value) ? NULL : &sample);
        aggregate_begin(a, a->kind, bucket_time(start), has_last ? &last : NULL);
        rule->open = start;
    }
    aggregate_add(a, &sample, 1);
}

/* The line of twa has changed as far as the samples on both sides of the change. */
static void
remake_neighbours(struct work *w, const struct change *change, int64_t current)
{
    struct buckets b = w->rule.state.buckets;
    int64_t first = bucket_start(b, change->from), last = bucket_start(b, change->to);
    struct sample found;
    if (value_before(w, change->from, &found) && found.time < first &&
        bucket_start(b, found.time) < current)
        remake_neighbour(w, bucket_start(b, found.time));
    int64_t next = value_after(w, change->to, &found) ? bucket_start(b, found.time) : current;
    if (next > last && next < current)
        remake_neighbour(w, next);
    else if (next > last && w->rule.state.open != SERIES_NO_BUCKET)
        remake_open(w, current);
}

/* The open bucket is that of the source's newest sample, so a deletion can move it back. */
static void
reopen_newest(struct work *w)
{
    struct series_rule_sh *rule = &w->rule.state;
    struct sample newest;
    if (!series_newest(&w->source->series, &newest)) {
        aggregate_begin(&rule->aggregate, rule->aggregate.kind, 0, NULL);
        rule->open = SERIES_NO_BUCKET;
    } else if (newest.time < rule->open) {
        int64_t start = bucket_start(rule->buckets, newest.time);
        remove_buckets(w, bucket_time(start), bucket_time(start));
        remake_open(w, start);
    }
}

static void
follow_other(struct work *w, const struct change *change)
{
    struct series_rule_sh *rule = &w->rule.state;
    bool is_open = rule->open != SERIES_NO_BUCKET;
    int64_t current = is_open ? rule->open : bucket_start(rule->buckets, change->newest);
    int64_t first = bucket_start(rule->buckets, change->from);
    int64_t last = bucket_start(rule->buckets, change->to);
    if (first < current)
        remake_closed(w, first);
    if (first < last && last < current)
        remake_closed(w, last);
    int64_t between = bucket_last(rule->buckets, first), behind = last < current ? last : current;
    if (between < behind - 1)
        remove_buckets(w, between + 1, behind - 1);
    if (first <= current && current <= last && (is_open || change->kind != CHANGE_REMOVED))
        remake_open(w, current);
    if (interpolates(w))
        remake_neighbours(w, change, current);
    reopen_newest(w);
}

/* ---- all rules ------------------------------------------------------------------------------- */

/* Asks for the shards that the change will need, before it is made in vain. */
static bool
reach_destinations(struct cmd *c, const struct series *s, const struct change *change)
{
    struct series_text rules = series_meta(s).rules;
    for (struct series_rule rule; series_next_rule(&rules, &rule);)
        if (change->kind == CHANGE_REMOVED ||
            bucket_start(rule.state.buckets, change->from) != rule.state.open)
            series_links_reach(c, rule.destination);
    return !series_failed(c);
}

static bool
follow(struct cmd *c, struct series_key *key, const struct change *change)
{
    struct series_meta meta = series_meta(&key->series);
    struct series_pack rules;
    struct work w;
    w.c = c;
    w.source = key;
    for (rules.len = 0; series_next_rule(&meta.rules, &w.rule);) {
        w.link = LINK_UNKNOWN;
        /* Older releases left the open bucket ahead of the newest sample after a deletion. */
        if (change->kind == CHANGE_APPENDED && change->from >= w.rule.state.open)
            follow_append(&w, change->sample);
        else
            follow_other(&w, change);
        if (series_failed(c))
            return false;
        if (w.link != LINK_DEAD)
            series_pack_rule(&rules, &w.rule);
    }
    meta.rules = series_packed(&rules);
    return series_set_meta(&key->series, &meta);
}

static int64_t
newest_time(const struct series *s)
{
    struct sample newest;
    return series_newest(s, &newest) ? newest.time : SAMPLE_NO_TIME;
}

bool
series_rules_put(struct cmd *c, struct series_key *key, struct sample sample)
{
    struct series *s = &key->series;
    if (s->head.rules_bytes == 0)
        return series_put(s, sample);
    struct change change = {
        .from = sample.time, .to = sample.time, .sample = sample, .newest = newest_time(s)};
    change.kind = sample.time > change.newest ? CHANGE_APPENDED : CHANGE_PUT;
    return reach_destinations(c, s, &change) && series_put(s, sample) && follow(c, key, &change);
}

bool
series_rules_remove(
    struct cmd *c, struct series_key *key, int64_t from, int64_t to, uint64_t *removed)
{
    struct series *s = &key->series;
    struct change change = {
        .kind = CHANGE_REMOVED, .from = from, .to = to, .newest = newest_time(s)};
    return reach_destinations(c, s, &change) && series_remove(s, from, to, removed) &&
        (*removed == 0 || follow(c, key, &change));
}
