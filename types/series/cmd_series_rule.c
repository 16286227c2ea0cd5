/* cmd_series_rule.c - TS.CREATERULE and TS.DELETERULE.
 *
 * Only these two check the rights on a destination. Later samples reach it whatever the rights of
 * their client, because a replica could not know these.
 *
 * Process: all that run commands. Locks: exec took those of both keys; older links ask for more.
 */
#include "lib/base/decimal.h"
#include "types/series/cmd_series.h"
#include "types/series/series_links.h"

/* One end of a rule, with its links that count. */
struct end {
    struct series_key key;
    struct series_pack rules;
    struct series_meta meta;
};

static bool
open_end(struct cmd *c, unsigned k, struct end *end)
{
    return series_key_open(c, k, true, &end->key) &&
        series_links_alive(c, &end->key, &end->rules, &end->meta);
}

static bool
write_end(struct cmd *c, struct end *end, const char *event, uint64_t changes)
{
    series_key_refresh(c, &end->key.ref);
    if (!series_set_meta(&end->key.series, &end->meta))
        return false;
    keyspace_changed(c, &end->key.ref, KEYSPACE_MODULE, event, changes);
    return true;
}

static bool
read_rule(struct cmd *c, struct series_rule *rule)
{
    struct buckets *buckets = &rule->state.buckets;
    enum aggregator kind = aggregator_find(cmd_arg(c, 4), cmd_arg_len(c, 4));
    *rule = (struct series_rule){.state.open = SERIES_NO_BUCKET, .destination = series_arg(c, 2)};
    if (c->argc > 7 || !cmd_arg_is(c, 3, "aggregation")) {
        cmd_error_arity(c);
        return false;
    }
    if (!series_read_duration(c, 5, &buckets->duration))
        return false;
    if (kind == AGGREGATOR_NONE)
        return series_error(c, "Unknown aggregation type");
    if (c->argc == 7 &&
        (!decimal_read(cmd_arg(c, 6), cmd_arg_len(c, 6), &buckets->align) || buckets->align < 0))
        return series_error(c, "Couldn't parse alignTimestamp");
    aggregate_begin(&rule->state.aggregate, kind, 0, NULL);
    return !series_text_equal(series_arg(c, 1), rule->destination) ||
        series_error(c, "the source key and destination key should be different");
}

/* Rules have one step: no series is both a source and a destination. */
static bool
open_unlinked_ends(struct cmd *c, struct end *source, struct end *destination)
{
    if (!open_end(c, 0, source))
        return false;
    if (source->meta.source.bytes)
        return series_error(c, "the source key already has a source rule");
    if (!open_end(c, 1, destination))
        return false;
    if (destination->meta.rules.len > 0)
        return series_error(c, "the destination key already has a dst rule");
    return !destination->meta.source.bytes ||
        series_error(c, "the destination key already has a src rule");
}

void
cmd_ts_createrule(struct cmd *c)
{
    struct end source, destination;
    struct series_rule rule;
    if (!read_rule(c, &rule) || !open_unlinked_ends(c, &source, &destination))
        return;
    /* It gets no headroom: a load builds such series in steps, and needs all of that. */
    c->tx->urgent = false;
    series_pack_rule(&source.rules, &rule);
    source.meta.rules = series_packed(&source.rules);
    destination.meta.source = series_arg(c, 1);
    if (series_meta_bytes(&source.meta) > SERIES_META_MAX ||
        series_meta_bytes(&destination.meta) > SERIES_META_MAX)
        series_error_too_large(c);
    else if (write_end(c, &source, "ts.createrule:src", 1) &&
        write_end(c, &destination, "ts.createrule:dest", 0))
        resp_out_ok(c->out);
}

void
cmd_ts_deleterule(struct cmd *c)
{
    struct end source, destination;
    struct series_pack others;
    if (!open_end(c, 0, &source))
        return;
    others.len = 0;
    for (struct series_rule rule; series_next_rule(&source.meta.rules, &rule);)
        if (!series_text_equal(rule.destination, series_arg(c, 2)))
            series_pack_rule(&others, &rule);
    if (others.len == source.rules.len) {
        series_error(c, "compaction rule does not exist");
        return;
    }
    if (!open_end(c, 1, &destination))
        return;
    source.meta.rules = series_packed(&others);
    destination.meta.source = (struct series_text){0};
    if (write_end(c, &source, "ts.deleterule:src", 1) &&
        write_end(c, &destination, "ts.deleterule:dest", 0))
        resp_out_ok(c->out);
}
