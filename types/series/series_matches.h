/* series_matches.h - private copies of the series that pass a command's filters, as of one moment.
 *
 * Process: workers. Locks: series_matches_find takes all shards, and drops them again.
 */
#ifndef KVSTASH_TYPES_SERIES_MATCHES_H
#define KVSTASH_TYPES_SERIES_MATCHES_H

#include "types/series/series_excerpt.h"

/* What is copied besides the key's name. */
enum series_wanted {
    SERIES_WANT_NAMES,  /* nothing. As KEYS does, it tells names whatever the user's rights */
    SERIES_WANT_LABELS, /* of the series that the user may read; the others are left out */
    SERIES_WANT_NEWEST, /* labels and the newest sample; the user must have the right to read all */
    SERIES_WANT_EXCERPTS, /* labels and an excerpt; likewise */
};

struct series_match {
    struct series_text name, labels;
    size_t texts_at; /* where both lie in the store */
    union {
        struct sample newest; /* its time is SAMPLE_NO_TIME if there is none */
        struct series_excerpt excerpt;
        struct series_text rows; /* in its place, if the matches are gathered */
    };
};

struct series_matches {
    struct series_match *all; /* in the order of their names */
    size_t count;
    struct buf store;  /* texts and excerpts */
    bool are_gathered; /* from the shards of a cluster (series_fanout.h) */
};

/* The filters are those that `q` names, if any. False: an error was replied, or series_failed. Call
 * series_matches_free in any case. In a cluster it is also false if the command runs again, or was
 * asked for a part, which is then written. */
bool series_matches_find(struct cmd *c, const struct series_query *q, enum series_wanted wanted,
    struct series_matches *matches);
/* May the user get this series? If not, an error was replied, except for SERIES_WANT_LABELS. */
bool series_matches_permit(struct cmd *c, enum series_wanted wanted, struct series_text name);
void series_matches_free(struct cmd *c, struct series_matches *matches);

#endif
