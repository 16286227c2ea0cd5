/* series_options.c - see series_options.h. */
#include "types/series/series_options.h"

#include "lib/base/decimal.h"
#include "lib/base/real.h"
#include "runtime/server/control.h"
#include "types/common/option_table.h"
#include "types/series/series_index.h"

#define CHUNK_SIZE_MIN 48
#define CHUNK_SIZE_MAX 1048576
#define CHUNK_SIZE_STEP 8

/* In the same order as the words of ts-duplicate-policy. */
static const char *const policy_names[SERIES_POLICIES] =
    {[SERIES_POLICY_BLOCK] = "block", "last", "first", "min", "max", "sum"};

static enum series_policy
policy_of_server(const struct cmd *c)
{
    return SERIES_POLICY_BLOCK + (unsigned)config_number(c->engine, PARAM_TS_DUPLICATE_POLICY);
}

enum series_policy
series_options_policy(const struct cmd *c, const struct series *s)
{
    enum series_policy own = s->head.settings.policy;
    return own == SERIES_POLICY_OF_SERVER ? policy_of_server(c) : own;
}

const char *
series_options_policy_name(enum series_policy policy)
{
    xassert(policy != SERIES_POLICY_OF_SERVER && policy < SERIES_POLICIES);
    return policy_names[policy];
}

struct series_settings
series_options_defaults(struct cmd *c)
{
    struct engine *e = c->engine;
    char difference[PARAM_TEXT_MAX];
    uint32_t chunk_size = (uint32_t)config_number(e, PARAM_TS_CHUNK_SIZE_BYTES);
    struct series_settings settings = {.retention_ms = config_number(e, PARAM_TS_RETENTION_POLICY),
        .ignore_ms = config_number(e, PARAM_TS_IGNORE_MAX_TIME_DIFF),
        .chunk_size = chunk_size - chunk_size % CHUNK_SIZE_STEP,
        .policy = (uint8_t)policy_of_server(c),
        .uncompressed = config_yes(e, PARAM_TS_ENCODING)};
    config_read_text(e, PARAM_TS_IGNORE_MAX_VAL_DIFF, difference);
    bool checked = real_read(difference, strlen(difference), &settings.ignore_difference);
    xassert(checked);
    return settings;
}

bool
series_options_create(struct cmd *c, struct series_key *key, const struct series_settings *settings,
    const struct series_meta *meta)
{
    keyspace_value(c, &key->ref, SHM_TYPE_SERIES, &key->at);
    return series_create(&key->series, &key->at, settings, meta) &&
        series_index_add(c, &key->ref, meta->labels);
}

/* ---- reading --------------------------------------------------------------------------------- */

/* Filters could not name a value with these characters. */
static bool
is_label(struct series_label label)
{
    struct series_text value = label.value;
    return label.name.len > 0 && value.len > 0 && !memchr(value.bytes, '(', value.len) &&
        !memchr(value.bytes, ')', value.len) && !memchr(value.bytes, ',', value.len);
}

static bool
read_labels(struct cmd *c, const struct option_row *row, int *at, void *into)
{
    struct series_options *o = into;
    (void)row;
    o->has_labels = true;
    for (; *at + 1 < o->end; *at += 2) {
        struct series_label label = {series_arg(c, *at), series_arg(c, *at + 1)};
        series_pack_label(&o->labels, label);
        if (o->labels.len > SERIES_META_MAX)
            return series_error_too_large(c);
        if (!is_label(label))
            return series_error(c, "Couldn't parse LABELS");
    }
    return true;
}

/* A value that is no integer gets the same error as a missing one. */
static bool
read_integer(struct cmd *c, const struct option_row *row, int *at, int64_t *n)
{
    return cmd_arg_int_range(c, (*at)++, INT64_MIN, INT64_MAX, n, row->missing);
}

static bool
read_retention(struct cmd *c, const struct option_row *row, int *at, void *into)
{
    struct series_options *o = into;
    if (!read_integer(c, row, at, &o->settings.retention_ms))
        return false;
    if (o->settings.retention_ms < 0)
        cmd_error(c, "TSDB: Couldn't parse RETENTION");
    return o->settings.retention_ms >= 0;
}

static bool
read_chunk_size(struct cmd *c, const struct option_row *row, int *at, void *into)
{
    struct series_options *o = into;
    int64_t size;
    if (!read_integer(c, row, at, &size))
        return false;
    o->settings.chunk_size = (uint32_t)size;
    return (size >= CHUNK_SIZE_MIN && size <= CHUNK_SIZE_MAX && size % CHUNK_SIZE_STEP == 0) ||
        series_error(c, "CHUNK_SIZE value must be a multiple of 8 in the range [48 .. 1048576]");
}

/* The older form of ENCODING. */
static bool
read_encoding_word(struct cmd *c, const struct option_row *row, int *at, void *into)
{
    struct series_options *o = into;
    o->settings.uncompressed = cmd_arg_is(c, *at - 1, "uncompressed");
    return option_read_nothing(c, row, at, into);
}

static bool
read_encoding(struct cmd *c, const struct option_row *row, int *at, void *into)
{
    struct series_options *o = into;
    (void)row;
    if (*at == o->end) {
        cmd_error_arity(c);
        return false;
    }
    const int i = (*at)++;
    o->settings.uncompressed = cmd_arg_is(c, i, "uncompressed");
    return o->settings.uncompressed || cmd_arg_is(c, i, "compressed") ||
        series_error(c, "unknown ENCODING parameter");
}

static bool
read_policy(struct cmd *c, const struct option_row *row, int *at, void *into)
{
    uint8_t *policy = into;
    (void)row;
    const int i = (*at)++;
    for (*policy = SERIES_POLICY_BLOCK; *policy < SERIES_POLICIES; ++*policy)
        if (cmd_arg_is(c, i, policy_names[*policy]))
            return true;
    return series_error(c, "Unknown DUPLICATE_POLICY");
}

static bool
read_ignore(struct cmd *c, const struct option_row *row, int *at, void *into)
{
    struct series_settings *s = into;
    if (!read_integer(c, row, at, &s->ignore_ms))
        return false;
    const struct series_text difference = series_arg(c, (*at)++);
    if (!real_read(difference.bytes, difference.len, &s->ignore_difference))
        return series_error(c, "Couldn't parse IGNORE");
    return (s->ignore_ms >= 0 && s->ignore_difference >= 0) ||
        series_error(c, "IGNORE arguments cannot be negative");
}

/* clang-format off */
static const struct option_table create_options = {OPTION_ROWS(
    {OPTION_CALL("labels", read_labels, 0)},
    {OPTION_CALL("retention", read_retention, 1),
        .missing = SERIES_ERROR("Couldn't parse RETENTION")},
    {OPTION_CALL("chunk_size", read_chunk_size, 1),
        .missing = SERIES_ERROR("Couldn't parse CHUNK_SIZE")},
    {OPTION_CALL("compressed", read_encoding_word, 0)},
    {OPTION_CALL("uncompressed", read_encoding_word, 0)},
    {OPTION_CALL("encoding", read_encoding, 0)},
    {OPTION_CUSTOM("duplicate_policy", struct series_options, settings.policy, read_policy, 1),
        .missing = SERIES_ERROR("Couldn't parse DUPLICATE_POLICY")},
    {OPTION_CUSTOM("ignore", struct series_options, settings, read_ignore, 2),
        .missing = SERIES_ERROR("Couldn't parse IGNORE")})};

static const struct option_table add_options = {OPTION_ROWS(
    {OPTION_CALL("on_duplicate", read_policy, 1),
        .missing = SERIES_ERROR("Couldn't parse DUPLICATE_POLICY")})};
/* clang-format on */

bool
series_options_read(struct cmd *c, int from, int to, struct series_options *o)
{
    o->has_labels = false;
    o->labels.len = 0;
    o->end = to;
    return option_table_search(c, &create_options, from, to, o);
}

bool
series_options_read_on_duplicate(struct cmd *c, int from, uint8_t *policy)
{
    return option_table_search(c, &add_options, from, c->argc, policy);
}

/* ---- the log --------------------------------------------------------------------------------- */

static void
add_text(struct buf *args, const char *bytes, size_t n)
{
    buf_append(args, &(struct shm_effect_arg){bytes, n}, sizeof(struct shm_effect_arg));
}

static void
add_word(struct buf *args, const char *word)
{
    add_text(args, word, strlen(word));
}

/* Every option stands in front of the labels, so that no label is taken for one. */
void
series_options_log(struct cmd *c, const struct shm_effect_arg *words, int n, const struct series *s)
{
    const struct series_settings *settings = &s->head.settings;
    struct series_text labels = series_meta(s).labels;
    char digits[3][DECIMAL_DIGITS], difference[REAL_CHARS];
    struct buf args = {0};
    if (!shm_tx_logging(c->tx))
        return;
    buf_append(&args, words, (size_t)n * sizeof *words);
    add_word(&args, "RETENTION");
    add_text(&args, digits[0], decimal_write(settings->retention_ms, digits[0]));
    add_word(&args, "ENCODING");
    add_word(&args, settings->uncompressed ? "UNCOMPRESSED" : "COMPRESSED");
    add_word(&args, "CHUNK_SIZE");
    add_text(&args, digits[1], decimal_write(settings->chunk_size, digits[1]));
    add_word(&args, "DUPLICATE_POLICY");
    add_word(&args, series_options_policy_name(settings->policy));
    add_word(&args, "IGNORE");
    add_text(&args, digits[2], decimal_write(settings->ignore_ms, digits[2]));
    add_text(&args, difference, real_write(settings->ignore_difference, difference));
    if (labels.len > 0)
        add_word(&args, "LABELS");
    for (struct series_label label; series_next_label(&labels, &label);) {
        add_text(&args, label.name.bytes, label.name.len);
        add_text(&args, label.value.bytes, label.value.len);
    }
    if (series_has_memory(c, &args))
        cmd_effect(c, (int)(args.len / sizeof *words), (const void *)args.data);
    buf_destroy(&args);
}

void
series_options_log_create(struct cmd *c, const struct series_key *key)
{
    const struct shm_effect_arg words[] = {
        {"TS.CREATE", strlen("TS.CREATE")}, {key->ref.name, key->ref.name_len}};
    series_options_log(c, words, 2, &key->series);
}
