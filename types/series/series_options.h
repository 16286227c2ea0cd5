/* series_options.h - the options that make or alter a series, and how they are logged.
 *
 * As in RedisTimeSeries, each option is looked for by its word, and the first one counts. Other
 * words are passed over. LABELS takes all that follows, but an option among that counts as well.
 *
 * Process: all that run commands. Locks: CONFIG, briefly, for the defaults.
 */
#ifndef KVSTASH_TYPES_SERIES_OPTIONS_H
#define KVSTASH_TYPES_SERIES_OPTIONS_H

#include "types/series/series_key.h"

struct series_options {
    struct series_settings settings;
    bool has_labels;
    struct series_pack labels;
    int end; /* the argument after the last option */
};

/* What the parameters ts-* give a new series. */
struct series_settings series_options_defaults(struct cmd *c);
/* Reads these arguments. o->settings has what stays if they do not name it. False: an error was
 * replied, or series_failed. */
bool series_options_read(struct cmd *c, int from, int to, struct series_options *o);

/* Sets *policy if ON_DUPLICATE is among the arguments from `from` on. False: as above. */
bool series_options_read_on_duplicate(struct cmd *c, int from, uint8_t *policy);
/* The policy that counts for a series; never SERIES_POLICY_OF_SERVER. */
enum series_policy series_options_policy(const struct cmd *c, const struct series *s);
/* In lower case. */
const char *series_options_policy_name(enum series_policy policy);

/* Gives the absent key->ref a series, and indexes its labels. False: series_failed. */
bool series_options_create(struct cmd *c, struct series_key *key,
    const struct series_settings *settings, const struct series_meta *meta);
/* Logs TS.CREATE for a series, with all its options. */
void series_options_log_create(struct cmd *c, const struct series_key *key);
/* Logs the command that has made a series: the n words, and then all options of the series. So a
 * replica, and a start with other parameters, make the same. */
void series_options_log(
    struct cmd *c, const struct shm_effect_arg *words, int n, const struct series *s);

#endif
