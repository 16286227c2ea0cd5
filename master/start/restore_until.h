/* restore_until.h - parses --restore-until, and finds that point in the append-only files.
 *
 *     TIME          the data just before that second (lib/base/time_text.h has the forms)
 *     last-flush    the data just before the last FLUSHALL or FLUSHDB
 *     flush@TIME    the data just before the first flush in that second
 *
 * Process: master, before it forks; it only reads. Locks: none. Fails: returned, with a sentence
 * that says what can be asked for instead.
 */
#ifndef KVSTASH_MASTER_RESTORE_UNTIL_H
#define KVSTASH_MASTER_RESTORE_UNTIL_H

#include "persist/survey.h"

enum restore_until_kind { RESTORE_UNTIL_TIME, RESTORE_UNTIL_LAST_FLUSH, RESTORE_UNTIL_FLUSH_AT };

struct restore_until {
    /* restore_until_read */
    enum restore_until_kind kind;
    int64_t second; /* 0 with LAST_FLUSH */
    char zone[128]; /* which zone was assumed, as a remark in brackets; "": none */
    /* restore_until_find */
    char manifest[LOADING_PATH_MAX];
    struct loading_restore load;
    int64_t found_s; /* of the flush, or `second`; 0: the log does not say */
    bool ambiguous;  /* the clock was set back, so the log has this second more than once */
    char why[SURVEY_WHY_MAX];
};

/* Reads the option's value. False: u->why. */
bool restore_until_read(struct restore_until *u, const char *text);
/* Finds the point. `from` is a data directory, a log's directory or its manifest. Takes about as
 * long as reading the logs' increments, and logs its progress. False: u->why. */
bool restore_until_find(
    struct restore_until *u, const char *from, const struct survey_names *names);
/* Logs the point that was found. */
void restore_until_log(const struct restore_until *u);

#endif
