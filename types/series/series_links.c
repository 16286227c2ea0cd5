/* series_links.c - see series_links.h. */
#include "types/series/series_links.h"

#include "runtime/exec/exec_tx.h"

bool
series_links_reach(struct cmd *c, struct series_text name)
{
    struct engine *e = c->engine;
    uint64_t position = shm_table_position(e->region, name.bytes, name.len, e->cluster);
    return exec_tx_reach_shard(c, shm_region_shard(e->region, position));
}

bool
series_links_reach_all(struct cmd *c, const struct series *s)
{
    struct series_meta meta = series_meta(s);
    bool all = !meta.source.bytes || series_links_reach(c, meta.source);
    for (struct series_rule rule; series_next_rule(&meta.rules, &rule);)
        all &= series_links_reach(c, rule.destination);
    return all;
}

/* Opens the series that `own` names. A payload may name its own key; that is no link. */
static bool
open_other(struct cmd *c, struct key_ref *own, struct series_text name, bool for_write,
    struct series_key *other)
{
    if (series_failed(c) || series_text_equal(name, series_key_name(own)) ||
        !series_links_reach(c, name))
        return false;
    if (!keyspace_find(c, own->db, name.bytes, name.len, for_write, &other->ref))
        series_key_refresh(c, own); /* the look-up may have deleted an expired key */
    return series_key_attach(c, other);
}

static bool
has_source(const struct series *s, struct series_text name)
{
    struct series_text source = series_meta(s).source;
    return source.bytes && series_text_equal(source, name);
}

static bool
find_rule(const struct series *s, struct series_text destination, struct series_rule *rule)
{
    for (struct series_text rules = series_meta(s).rules; series_next_rule(&rules, rule);)
        if (series_text_equal(rule->destination, destination))
            return true;
    return false;
}

bool
series_links_destination(struct cmd *c, struct series_key *source, struct series_text name,
    bool for_write, struct series_key *destination)
{
    return open_other(c, &source->ref, name, for_write, destination) &&
        has_source(&destination->series, series_key_name(&source->ref));
}

bool
series_links_source(struct cmd *c, struct series_key *destination, struct series_key *source,
    struct series_rule *rule)
{
    struct series_text name = series_meta(&destination->series).source;
    return name.bytes && open_other(c, &destination->ref, name, false, source) &&
        find_rule(&source->series, series_key_name(&destination->ref), rule);
}

bool
series_links_alive(
    struct cmd *c, struct series_key *key, struct series_pack *rules, struct series_meta *meta)
{
    struct series_key other;
    struct series_rule rule;
    if (!series_links_reach_all(c, &key->series))
        return false;
    *meta = series_meta(&key->series);
    rules->len = 0;
    while (series_next_rule(&meta->rules, &rule))
        if (series_links_destination(c, key, rule.destination, false, &other))
            series_pack_rule(rules, &rule);
    meta->rules = series_packed(rules);
    if (!series_links_source(c, key, &other, &rule))
        meta->source = (struct series_text){0};
    return !series_failed(c);
}

bool
series_links_latest(struct cmd *c, struct series_key *destination, struct sample *latest)
{
    struct series_key source;
    struct series_rule rule;
    if (!series_links_source(c, destination, &source, &rule) || rule.state.aggregate.count == 0)
        return false;
    latest->time = bucket_time(rule.state.open);
    latest->value = aggregate_value(&rule.state.aggregate, SAMPLE_TIME_MAX, NULL);
    return true;
}

/* ---- RENAME and COPY ------------------------------------------------------------------------- */

struct rename {
    struct cmd *c;
    struct series_text from, to;
    bool changes; /* else it only looks whether there is room */
    bool too_large;
};

/* Gives one other end the new name. False: it does not link back, or cannot. */
static bool
rename_at(struct rename *r, struct key_ref *own, struct series_text name, bool is_source)
{
    struct series_key other;
    struct series_pack rules;
    struct series_rule rule;
    if (series_text_equal(name, r->to) || !open_other(r->c, own, name, r->changes, &other) ||
        !(is_source ? find_rule(&other.series, r->from, &rule)
                    : has_source(&other.series, r->from)))
        return false;
    struct series_meta meta = series_meta(&other.series);
    if (is_source) {
        /* A dead rule to the new name would come alive beside the renamed one. */
        for (rules.len = 0; series_next_rule(&meta.rules, &rule);) {
            if (series_text_equal(rule.destination, r->to))
                continue;
            if (series_text_equal(rule.destination, r->from))
                rule.destination = r->to;
            series_pack_rule(&rules, &rule);
        }
        meta.rules = series_packed(&rules);
    } else {
        meta.source = r->to;
    }
    if (series_meta_bytes(&meta) > SERIES_META_MAX) {
        r->too_large = true;
        return false;
    }
    if (r->changes && series_set_meta(&other.series, &meta))
        keyspace_changed(r->c, &other.ref, KEYSPACE_MODULE, NULL, 0);
    return true;
}

/* Goes to all other ends of the series under `ref`. Its dead links go, or the new name might bring
 * them back to life. */
static bool
rename_links(struct rename *r, const struct key_ref *ref)
{
    struct series_key key = {.ref = *ref};
    struct series_pack rules;
    series_key_refresh(r->c, &key.ref);
    if (!series_key_attach(r->c, &key) || !series_links_reach_all(r->c, &key.series))
        return false;
    struct series_meta meta = series_meta(&key.series);
    rules.len = 0;
    for (struct series_rule rule; series_next_rule(&meta.rules, &rule);)
        if (rename_at(r, &key.ref, rule.destination, false))
            series_pack_rule(&rules, &rule);
    meta.rules = series_packed(&rules);
    if (meta.source.bytes && !rename_at(r, &key.ref, meta.source, true))
        meta.source = (struct series_text){0};
    return !series_failed(r->c) && (!r->changes || series_set_meta(&key.series, &meta));
}

bool
series_links_allow_rename(struct cmd *c, struct key_ref *from, struct key_ref *to)
{
    struct rename r = {.c = c, .from = series_key_name(from), .to = series_key_name(to)};
    if (!rename_links(&r, from))
        return false;
    series_key_refresh(c, from);
    series_key_refresh(c, to);
    return !r.too_large || series_error_too_large(c);
}

bool
series_links_renamed(struct cmd *c, const struct key_ref *from, const struct key_ref *to)
{
    struct rename r = {
        .c = c, .from = series_key_name(from), .to = series_key_name(to), .changes = true};
    return rename_links(&r, to);
}

bool
series_links_clear(struct cmd *c, const struct key_ref *copy)
{
    struct series_key key = {.ref = *copy};
    series_key_refresh(c, &key.ref);
    return series_key_attach(c, &key) &&
        series_set_meta(
            &key.series, &(struct series_meta){.labels = series_meta(&key.series).labels});
}
