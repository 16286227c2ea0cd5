/* series_key.h - time series as commands open them, and the arguments that all of them read.
 *
 * Errors are those of RedisTimeSeries, as Redis 8 has it.
 *
 * Process: all that run commands. Locks: the key's shard.
 */
#ifndef KVSTASH_TYPES_SERIES_KEY_H
#define KVSTASH_TYPES_SERIES_KEY_H

#include "runtime/exec/keyspace.h"
#include "types/series/type_series.h"

#define SERIES_SAMPLES_PER_STEP 100u /* for cmd_step: so many are decoded in a microsecond */

/* Its members point to each other, so it must not be copied. */
struct series_key {
    struct key_ref ref;
    struct type_at at;
    struct series series; /* only if the key is a series */
};

static inline struct series_text
series_arg(const struct cmd *c, int i)
{
    return (struct series_text){cmd_arg(c, i), cmd_arg_len(c, i)};
}

static inline struct series_text
series_key_name(const struct key_ref *ref)
{
    return (struct series_text){ref->name, ref->name_len};
}

/* Has a call failed, so that the command must return? */
static inline bool
series_failed(const struct cmd *c)
{
    return c->tx->want != SHM_WANT_NOTHING;
}

#define SERIES_ERROR(text) ("ERR TSDB: " text) /* for rows of options */

/* Replies "ERR TSDB: " and the text. Always false. */
static inline bool
series_error(struct cmd *c, const char *text)
{
    cmd_error(c, "ERR TSDB: %s", text);
    return false;
}

static inline bool
series_error_wrong_type(struct cmd *c)
{
    cmd_error(c, "ERR WRONGTYPE Operation against a key holding the wrong kind of value");
    return false;
}

/* The labels and rules would exceed SERIES_META_MAX. */
static inline bool
series_error_too_large(struct cmd *c)
{
    return series_error(
        c, "the labels and rules of a series can take at most 4 KiB; use fewer or shorter names");
}

/* False, with tx->want set, if private memory was short for the buffer. */
bool series_has_memory(struct cmd *c, const struct buf *b);

/* Opens the value of key->ref, which was looked up. False: it is no series. */
bool series_key_attach(struct cmd *c, struct series_key *key);
/* Looks key number k up, for writing or for reading, and opens it. False: it is absent
 * (keyspace_found), or of another type, or series_failed. */
bool series_key_look(struct cmd *c, unsigned k, bool for_write, struct series_key *key);
/* The same for a series that must be there. False: an error was replied, or series_failed. */
bool series_key_open(struct cmd *c, unsigned k, bool for_write, struct series_key *key);
/* Finds the place of a key again, after another key of its shard may have come or gone. */
void series_key_refresh(struct cmd *c, struct key_ref *ref);

/* A finite decimal number, or NaN. */
bool series_read_value(struct series_text text, double *value);
/* Reads arguments i and i + 1 as both ends of a range: a time, or "-" and "+". False: an error was
 * replied. */
bool series_read_range(struct cmd *c, int i, int64_t *from, int64_t *to);
/* Reads argument i as the duration of buckets. False: an error was replied. */
bool series_read_duration(struct cmd *c, int i, int64_t *ms);

#endif
