/* tls_watch.h - decides when tls-auto-reload-interval reads the files, and when it uses them.
 *
 * It compares contents, so it makes no difference whether somebody overwrites a file, renames it or
 * changes a link. It accepts a change only after two equal readings a second apart, because a list
 * of certificates can look complete while somebody still writes it.
 *
 * Process: master, sentinel; the caller reads the files and the clock. Locks: none.
 */
#ifndef KVSTASH_BASE_TLS_WATCH_H
#define KVSTASH_BASE_TLS_WATCH_H

#include "lib/base/tls/tls_context.h"

/* Begins as zeros. */
struct tls_watch {
    int64_t read_ms; /* time of the last reading */
    uint64_t hash;   /* of its contents; 0 if it failed */
    bool confirming; /* it found a new change, so the next one is due after a second */
    bool warned;     /* the log already says why these contents are not in use */
};

/* True if the caller must read the files now. An interval of 0 means never; the clock is
 * monotonic. */
bool tls_watch_is_due(struct tls_watch *w, int64_t interval_s, int64_t now_ms);
/* Notes a reading; `found` is NULL if it failed. True if it differs from `in_use` and equals the
 * reading before. The caller then tries to use it, or reports the failure. */
bool tls_watch_has_change(
    struct tls_watch *w, const struct tls_material *found, const struct tls_material *in_use);
/* Logs why the caller cannot use that reading, once for the same contents. */
void tls_watch_warn(struct tls_watch *w, const char *why);

#endif
