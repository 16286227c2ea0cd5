/* cmd_series_write.c - TS.CREATE, TS.ALTER, TS.ADD, TS.MADD, TS.INCRBY, TS.DECRBY and TS.DEL.
 *
 * The log gets the time that a sample was given, never "*", and only the samples that were stored.
 *
 * Process: all that run commands. Locks: exec took the keys'; rules ask for their destinations'.
 */
#include <math.h>

#include "lib/base/decimal.h"
#include "runtime/exec/replay.h"
#include "types/common/option_table.h"
#include "types/series/cmd_series.h"
#include "types/series/series_compaction.h"
#include "types/series/series_index.h"
#include "types/series/series_links.h"
#include "types/series/series_options.h"
#include "types/series/series_rules.h"

static const char error_no_series[] = "the key is not a TSDB key";

static struct shm_effect_arg
effect_arg(const struct cmd *c, int i)
{
    return (struct shm_effect_arg){cmd_arg(c, i), cmd_arg_len(c, i)};
}

static struct shm_effect_arg
effect_word(const char *word)
{
    return (struct shm_effect_arg){word, strlen(word)};
}

static struct shm_effect_arg
effect_time(int64_t time, char digits[DECIMAL_DIGITS])
{
    return (struct shm_effect_arg){digits, decimal_write(time, digits)};
}

/* ---- making and altering --------------------------------------------------------------------- */

/* Gives an absent key a series with the options between two arguments. With `compacts` it gets the
 * rules of ts-compaction-policy, and is logged. False: an error was replied, or series_failed. */
static bool
create(struct cmd *c, int from, int to, bool compacts, struct series_key *key)
{
    struct series_options o;
    o.settings = series_options_defaults(c);
    if (!series_options_read(c, from, to, &o))
        return false;
    struct series_meta meta = {.labels = series_packed(&o.labels)};
    return compacts ? series_compaction_create(c, key, &o.settings, meta.labels)
                    : series_options_create(c, key, &o.settings, &meta);
}

void
cmd_ts_create(struct cmd *c)
{
    struct series_key key;
    if (keyspace_write(c, 0, &key.ref)) {
        series_error(c, "key already exists");
        return;
    }
    if (series_failed(c) || !create(c, 2, c->argc, false, &key))
        return;
    keyspace_changed(c, &key.ref, KEYSPACE_MODULE, "ts.create", 1);
    series_options_log_create(c, &key);
    resp_out_ok(c->out);
}

static bool
relabel(struct cmd *c, struct series_key *key, struct series_text labels)
{
    struct series_pack rules;
    struct series_meta meta;
    if (!series_links_alive(c, key, &rules, &meta))
        return false;
    struct series_text old = meta.labels;
    meta.labels = labels;
    if (series_meta_bytes(&meta) > SERIES_META_MAX)
        return series_error_too_large(c);
    return series_index_remove(c, &key->ref, old) && series_set_meta(&key->series, &meta) &&
        series_index_add(c, &key->ref, labels);
}

void
cmd_ts_alter(struct cmd *c)
{
    struct series_key key;
    struct series_options o;
    if (!series_key_open(c, 0, true, &key))
        return;
    o.settings = key.series.head.settings;
    if (!series_options_read(c, 2, c->argc, &o) ||
        (o.has_labels && !relabel(c, &key, series_packed(&o.labels))))
        return;
    o.settings.uncompressed = key.series.head.settings.uncompressed; /* it cannot be altered */
    if (!series_trim(&key.series) || !series_set_settings(&key.series, &o.settings))
        return;
    keyspace_changed(c, &key.ref, KEYSPACE_MODULE, "ts.alter", 1);
    resp_out_ok(c->out);
}

/* ---- one sample ------------------------------------------------------------------------------ */

static bool
read_time(struct cmd *c, int i, int64_t *time)
{
    if (cmd_arg_len(c, i) == 1 && *cmd_arg(c, i) == '*')
        *time = cmd_now(c);
    else if (!decimal_read(cmd_arg(c, i), cmd_arg_len(c, i), time))
        return series_error(c, "invalid timestamp");
    return *time >= 0 || series_error(c, "invalid timestamp, must be a nonnegative integer");
}

/* Arguments i and i + 1. */
static bool
read_sample(struct cmd *c, int i, struct sample *sample)
{
    if (!series_read_value(series_arg(c, i + 1), &sample->value))
        return series_error(c, "invalid value");
    return read_time(c, i, &sample->time);
}

/* Does IGNORE apply to a sample that is stored with this policy? An older release ignored samples
 * only under the series' own policy, and those that it has logged must not be lost. */
static bool
may_ignore(const struct cmd *c, const struct series *s, enum series_policy policy)
{
    return policy == SERIES_POLICY_LAST && !s->head.has_source &&
        (series_options_policy(c, s) == policy || !replay_is_from_kvstash(c));
}

/* IGNORE: is the sample so close to the newest one that it is left out? */
static bool
is_ignored(const struct series *s, struct sample newest, struct sample sample)
{
    const struct series_settings *settings = &s->head.settings;
    return sample.time >= newest.time && sample.time - newest.time <= settings->ignore_ms &&
        fabs(sample.value - newest.value) <= settings->ignore_difference;
}

/* Makes *value what is stored when a sample of the same time has `old`. False: it is refused. */
static bool
resolve_duplicate(enum series_policy policy, double old, double *value)
{
    bool calculates = policy >= SERIES_POLICY_MIN;
    if (policy == SERIES_POLICY_BLOCK || (calculates && !isnan(old) != !isnan(*value)))
        return false;
    if (policy == SERIES_POLICY_SUM)
        *value += old;
    else if (policy == SERIES_POLICY_FIRST || (policy == SERIES_POLICY_MIN && old < *value) ||
        (policy == SERIES_POLICY_MAX && old > *value))
        *value = old;
    return true;
}

/* Stores a sample, and replies its time. False: nothing was stored. Then an error was replied, or
 * the newest time if the sample is ignored, or series_failed. */
static bool
store(struct cmd *c, struct series_key *key, struct sample sample, enum series_policy policy,
    bool ignores)
{
    const struct series *s = &key->series;
    struct sample newest = {.time = SAMPLE_NO_TIME};
    double old;
    if (series_newest(s, &newest) && ignores && is_ignored(s, newest, sample)) {
        resp_out_int(c->out, newest.time);
        return false;
    }
    if (sample.time < newest.time && sample.time < series_horizon(s))
        return series_error(c, "Timestamp is older than retention");
    if (sample.time <= newest.time && series_find(s, sample.time, &old) &&
        !resolve_duplicate(policy, old, &sample.value))
        return series_error(c,
            "Error at upsert, update is not supported when DUPLICATE_POLICY is set to BLOCK mode, "
            "or either current or new value is NaN and DUPLICATE_POLICY is MAX/MIN/SUM");
    if (!series_rules_put(c, key, sample))
        return false;
    resp_out_int(c->out, sample.time);
    return true;
}

/* Logs n words, and all options behind them if the command has made the series. */
static void
log_sample(struct cmd *c, const struct shm_effect_arg *words, int n, const struct series *made)
{
    if (made)
        series_options_log(c, words, n, made);
    else
        cmd_effect(c, n, words);
}

void
cmd_ts_add(struct cmd *c)
{
    struct series_key key;
    struct sample sample;
    char digits[DECIMAL_DIGITS];
    if (!read_sample(c, 2, &sample))
        return;
    bool is_new = !series_key_look(c, 0, true, &key);
    if (is_new && !series_failed(c) && keyspace_found(&key.ref)) {
        series_error(c, error_no_series);
        return;
    }
    bool compacts = is_new && series_compaction_applies(c);
    if (is_new && (series_failed(c) || !create(c, 4, c->argc, compacts, &key)))
        return;
    uint8_t override = SERIES_POLICY_OF_SERVER;
    if (!is_new && !series_options_read_on_duplicate(c, 4, &override))
        return;
    enum series_policy policy = override ? override : series_options_policy(c, &key.series);
    if (!store(c, &key, sample, policy, may_ignore(c, &key.series, policy)))
        return;
    keyspace_changed(c, &key.ref, KEYSPACE_MODULE, "ts.add", 1);
    if (!shm_tx_logging(c->tx))
        return;
    struct shm_effect_arg words[] = {effect_word("TS.ADD"), effect_arg(c, 1),
        effect_time(sample.time, digits), effect_arg(c, 3), effect_word("ON_DUPLICATE"),
        effect_word(series_options_policy_name(policy))};
    bool names_policy = override || key.series.head.settings.policy == SERIES_POLICY_OF_SERVER;
    log_sample(c, words, names_policy ? 6 : 4, is_new && !compacts ? &key.series : NULL);
}

/* ---- TS.MADD --------------------------------------------------------------------------------- */

#define TRIPLE 3 /* key, time, value */

/* A command that lacks one shard runs again. It asks for all that it may need at once, or it might
 * run again for each of them. */
static void
reach_all_destinations(struct cmd *c)
{
    for (unsigned k = 0; k < c->nkeys; k++) {
        struct key_ref ref;
        struct type_at at;
        struct series s;
        keyspace_name(c, k, &ref);
        series_key_refresh(c, &ref);
        if (keyspace_type(&ref) != SHM_TYPE_SERIES)
            continue;
        type_at_open(&at, c->engine->region, ref.shard, ref.place.entry);
        series_open(&s, &at);
        series_links_reach_all(c, &s);
    }
}

/* Replies for triple number k. True: its sample was stored. */
static bool
add_triple(struct cmd *c, unsigned k, struct series_key *key)
{
    struct sample sample;
    if (!read_sample(c, (int)c->keys[k].arg + 1, &sample))
        return false;
    if (!series_key_look(c, k, true, key))
        return !series_failed(c) && series_error(c, error_no_series);
    enum series_policy policy = series_options_policy(c, &key->series);
    if (!store(c, key, sample, policy, may_ignore(c, &key->series, policy)))
        return false;
    keyspace_changed(c, &key->ref, KEYSPACE_MODULE, "ts.add", 1);
    return true;
}

/* `gathered` has the word TS.MADD and then triples. Logs them, and leaves only the word. */
static void
log_gathered(struct cmd *c, struct buf *gathered)
{
    size_t words = gathered->len / sizeof(struct shm_effect_arg);
    if (!series_has_memory(c, gathered) || words <= 1 || series_failed(c))
        return;
    cmd_effect(c, (int)words, (const void *)gathered->data);
    buf_truncate(gathered, sizeof(struct shm_effect_arg));
}

/* A series from a file may follow ts-duplicate-policy, which can differ on a replica or at the next
 * start. Only TS.ADD can name the policy. What BLOCK has stored was no duplicate. */
static void
log_triple(struct cmd *c, unsigned k, const struct series *s, struct buf *gathered,
    char digits[DECIMAL_DIGITS])
{
    int i = (int)c->keys[k].arg;
    enum series_policy policy = series_options_policy(c, s);
    struct shm_effect_arg words[] = {effect_word("TS.ADD"), effect_arg(c, i),
        *cmd_arg(c, i + 1) == '*' ? effect_time(cmd_now(c), digits) : effect_arg(c, i + 1),
        effect_arg(c, i + 2), effect_word("ON_DUPLICATE"),
        effect_word(series_options_policy_name(policy))};
    if (s->head.settings.policy != SERIES_POLICY_OF_SERVER || policy == SERIES_POLICY_BLOCK) {
        buf_append(gathered, words + 1, TRIPLE * sizeof *words);
        return;
    }
    log_gathered(c, gathered);
    if (!series_failed(c))
        cmd_effect(c, sizeof words / sizeof *words, words);
}

void
cmd_ts_madd(struct cmd *c)
{
    struct buf logged = {0};
    char digits[DECIMAL_DIGITS];
    if ((c->argc - 1) % TRIPLE != 0) {
        cmd_error_arity(c);
        return;
    }
    if (!cmd_step(c, c->nkeys))
        return;
    bool logs = shm_tx_logging(c->tx);
    struct shm_effect_arg name = effect_word("TS.MADD");
    if (logs)
        buf_append(&logged, &name, sizeof name);
    resp_out_array(c->out, c->nkeys);
    for (unsigned k = 0; k < c->nkeys && !series_failed(c); k++) {
        struct series_key key;
        if (k % CMD_STEP_BATCH == 0)
            cmd_progress(c);
        if (add_triple(c, k, &key) && logs)
            log_triple(c, k, &key.series, &logged, digits);
    }
    c->failed = false; /* the errors of single samples are not the command's */
    if (c->tx->want == SHM_WANT_SHARDS)
        reach_all_destinations(c);
    else
        log_gathered(c, &logged);
    buf_destroy(&logged);
}

/* ---- TS.INCRBY and TS.DECRBY ----------------------------------------------------------------- */

struct increment_options {
    const struct resp_arg *timestamp;
};

static const struct option_table increment_options = {
    OPTION_ROWS({OPTION_STRING("timestamp", struct increment_options, timestamp),
        .missing = SERIES_ERROR("invalid timestamp")})};

/* Reads the amount, and the time. *options_end: where the options of a new series end. */
static bool
read_increment(struct cmd *c, struct sample *sample, int *options_end)
{
    struct increment_options o = {0};
    if (!series_read_value(series_arg(c, 2), &sample->value) || isnan(sample->value))
        return series_error(c, "invalid increase/decrease value");
    if (!option_table_search(c, &increment_options, 3, c->argc, &o))
        return false;
    /* Redis logs TIMESTAMP behind the labels, where it is not meant as one. */
    *options_end = o.timestamp == &c->argv[c->argc - 1] ? c->argc - 2 : c->argc;
    if (o.timestamp)
        return read_time(c, (int)(o.timestamp - c->argv), &sample->time);
    sample->time = cmd_now(c);
    return true;
}

static void
increment(struct cmd *c, bool subtracts)
{
    struct series_key key;
    struct sample sample, newest = {0};
    char digits[DECIMAL_DIGITS];
    int options_end = c->argc;
    bool is_new = !series_key_look(c, 0, true, &key);
    if (is_new && !series_failed(c) && keyspace_found(&key.ref)) {
        series_error_wrong_type(c);
        return;
    }
    bool compacts = is_new && series_compaction_applies(c);
    if (series_failed(c) || !read_increment(c, &sample, &options_end) ||
        (is_new && !create(c, 3, options_end, compacts, &key)))
        return;
    series_newest(&key.series, &newest);
    if (sample.time < newest.time) {
        cmd_error(
            c, "TSDB: timestamp must be equal to or higher than the maximum existing timestamp");
        return;
    }
    if (isnan(newest.value)) {
        series_error(c, "cannot increment/decrement NaN value");
        return;
    }
    sample.value = subtracts ? newest.value - sample.value : newest.value + sample.value;
    bool ignores = may_ignore(c, &key.series, series_options_policy(c, &key.series));
    if (!store(c, &key, sample, SERIES_POLICY_LAST, ignores))
        return;
    keyspace_changed(c, &key.ref, KEYSPACE_GENERIC, subtracts ? "ts.decrby" : "ts.incrby", 1);
    struct shm_effect_arg words[] = {effect_word(subtracts ? "TS.DECRBY" : "TS.INCRBY"),
        effect_arg(c, 1), effect_arg(c, 2), effect_word("TIMESTAMP"),
        effect_time(sample.time, digits)};
    log_sample(c, words, 5, is_new && !compacts ? &key.series : NULL);
}

void
cmd_ts_incrby(struct cmd *c)
{
    increment(c, false);
}

void
cmd_ts_decrby(struct cmd *c)
{
    increment(c, true);
}

/* ---- TS.DEL ---------------------------------------------------------------------------------- */

/* A rule could not make a bucket anew that begins before the horizon. */
static bool
may_remove_from(struct cmd *c, struct series_key *key, int64_t from)
{
    struct series_pack rules;
    struct series_meta meta;
    int64_t horizon = series_horizon(&key->series);
    if (horizon == 0 || key->series.head.rules_bytes == 0)
        return true;
    if (!series_links_alive(c, key, &rules, &meta))
        return false;
    for (struct series_rule rule; series_next_rule(&meta.rules, &rule);)
        if (bucket_start(rule.state.buckets, from) < horizon)
            return series_error(c,
                "When a series has compactions, deleting samples or compaction buckets beyond the "
                "series retention period is not possible");
    return true;
}

void
cmd_ts_del(struct cmd *c)
{
    struct series_key key;
    int64_t from, to;
    uint64_t removed;
    if (!series_read_range(c, 2, &from, &to) || !series_key_open(c, 0, true, &key) ||
        !may_remove_from(c, &key, from) || !series_rules_remove(c, &key, from, to, &removed))
        return;
    keyspace_changed(c, &key.ref, KEYSPACE_MODULE, "ts.del", removed);
    resp_out_int(c->out, (int64_t)removed);
}
