/* series_compaction.c - see series_compaction.h. */
#include "types/series/series_compaction.h"

#include <stdio.h>

#include "lib/base/decimal.h"
#include "lib/base/keyslot.h"
#include "runtime/acl/acl_permit.h"
#include "runtime/config/compaction_policy.h"
#include "runtime/exec/replay.h"
#include "types/series/series_links.h"
#include "types/series/series_options.h"

#define SUFFIX_MAX 64u /* an aggregator and two numbers */

/* The destination for one rule of the policy. Its members point to each other. */
struct destination {
    struct series_rule rule;
    struct series_meta meta;
    struct series_pack labels;
    char name[SERIES_META_MAX + sizeof "{}" + SUFFIX_MAX];
};

bool
series_compaction_applies(const struct cmd *c)
{
    return config_value(&c->engine->control->config.live, PARAM_TS_COMPACTION_POLICY) != 0 &&
        !replay_is_from_kvstash(c);
}

static struct series_text
text_of(const char *word)
{
    return (struct series_text){word, strlen(word)};
}

static struct series_text
write_name(struct series_text source, bool tagged, const struct compaction_rule *rule, char *name)
{
    char *at = name;
    xassert(source.len <= SERIES_META_MAX);
    if (tagged)
        *at++ = '{';
    at = mempcpy(at, source.bytes, source.len);
    if (tagged)
        *at++ = '}';
    at += snprintf(at, SUFFIX_MAX / 2, "_%s_%ld", rule->aggregator, (long)rule->bucket_ms);
    if (rule->align_ms != 0)
        at += snprintf(at, SUFFIX_MAX / 2, "_%ld", (long)rule->align_ms);
    return (struct series_text){name, (size_t)(at - name)};
}

/* False: the destination would be in another slot of a cluster. */
static bool
describe(const struct cmd *c, struct series_text source, struct series_text labels,
    const struct compaction_rule *rule, struct destination *d)
{
    const bool cluster = c->engine->cluster;
    const bool tagged = cluster && !memchr(source.bytes, '}', source.len);
    const struct series_text name = write_name(source, tagged, rule, d->name);
    const enum aggregator kind = aggregator_find(rule->aggregator, strlen(rule->aggregator));
    char digits[DECIMAL_DIGITS];
    const struct series_text bucket = {digits, decimal_write(rule->bucket_ms, digits)};
    xassert(kind != AGGREGATOR_NONE && labels.len <= SERIES_META_MAX);
    d->rule = (struct series_rule){.destination = name,
        .state = {.buckets = {rule->bucket_ms, rule->align_ms}, .open = SERIES_NO_BUCKET}};
    aggregate_begin(&d->rule.state.aggregate, kind, 0, NULL);
    memcpy(d->labels.bytes, labels.bytes, labels.len);
    d->labels.len = labels.len;
    series_pack_label(
        &d->labels, (struct series_label){text_of("aggregation"), text_of(rule->aggregator)});
    series_pack_label(&d->labels, (struct series_label){text_of("time_bucket"), bucket});
    d->meta = (struct series_meta){.labels = series_packed(&d->labels), .source = source};
    return !cluster || keyslot_of(name.bytes, name.len) == keyslot_of(source.bytes, source.len);
}

static bool
may_create(struct cmd *c, struct series_text name)
{
    const struct acl_keys key = {.name = name.bytes, .len = name.len, .rights = ACL_KEY_WRITE};
    if (acl_permit_keys(c, &key))
        return true;
    acl_permit_log_key(c, name.bytes, name.len);
    cmd_error(c,
        "NOPERM TSDB: this user may not write the key '%.*s', which ts-compaction-policy adds",
        (int)name.len, name.bytes);
    return false;
}

/* Makes all checks that can end in an error, and asks for all shards at once. */
static bool
check_policy(struct cmd *c, const struct compaction_policy *policy, struct series_text source,
    struct series_text labels)
{
    struct destination d;
    struct series_pack rules;
    if (source.len > SERIES_META_MAX)
        return series_error_too_large(c);
    rules.len = 0;
    for (unsigned i = 0; i < policy->count; i++) {
        if (!describe(c, source, labels, &policy->rules[i], &d))
            continue;
        series_pack_rule(&rules, &d.rule);
        if (series_meta_bytes(&d.meta) > SERIES_META_MAX ||
            labels.len + rules.len > SERIES_META_MAX)
            return series_error_too_large(c);
        if (!may_create(c, d.rule.destination))
            return false;
    }
    struct series_text rest = series_packed(&rules);
    for (struct series_rule rule; series_next_rule(&rest, &rule);)
        series_links_reach(c, rule.destination);
    return !series_failed(c);
}

/* False: the key exists, or series_failed. */
static bool
create_destination(struct cmd *c, const struct destination *d, int64_t retention_ms)
{
    const struct series_text name = d->rule.destination;
    struct series_key key;
    if (keyspace_find(c, c->db, name.bytes, name.len, true, &key.ref) || series_failed(c))
        return false;
    struct series_settings settings = series_options_defaults(c);
    settings.retention_ms = retention_ms;
    settings.ignore_ms = 0;
    settings.ignore_difference = 0;
    if (!series_options_create(c, &key, &settings, &d->meta))
        return false;
    keyspace_changed(c, &key.ref, KEYSPACE_MODULE, NULL, 1);
    series_options_log_create(c, &key);
    return true;
}

static void
log_source(struct cmd *c, const struct series_key *key)
{
    struct series_text rules = series_meta(&key->series).rules;
    series_options_log_create(c, key);
    for (struct series_rule rule; series_next_rule(&rules, &rule);)
        cmd_effectf(c, "TS.CREATERULE %b %b AGGREGATION %s %l %l", key->ref.name, key->ref.name_len,
            rule.destination.bytes, rule.destination.len,
            aggregator_name(rule.state.aggregate.kind), rule.state.buckets.duration,
            rule.state.buckets.align);
}

bool
series_compaction_create(struct cmd *c, struct series_key *key,
    const struct series_settings *settings, struct series_text labels)
{
    const struct series_text source = series_key_name(&key->ref);
    char text[PARAM_TEXT_MAX];
    struct compaction_policy policy;
    struct destination d;
    struct series_pack rules;
    config_read_text(c->engine, PARAM_TS_COMPACTION_POLICY, text);
    const char *error = compaction_policy_read(text, &policy);
    xassert(!error);
    if (!check_policy(c, &policy, source, labels))
        return false;
    rules.len = 0;
    for (unsigned i = 0; i < policy.count && !series_failed(c); i++)
        if (describe(c, source, labels, &policy.rules[i], &d) &&
            create_destination(c, &d, policy.rules[i].retention_ms))
            series_pack_rule(&rules, &d.rule);
    if (series_failed(c))
        return false;
    const struct series_meta meta = {.labels = labels, .rules = series_packed(&rules)};
    series_key_refresh(c, &key->ref);
    if (!series_options_create(c, key, settings, &meta))
        return false;
    log_source(c, key);
    return !series_failed(c);
}
