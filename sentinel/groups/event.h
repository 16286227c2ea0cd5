/* event.h - sends events such as +sdown to the log, to subscribed clients and to the notification
 * script.
 *
 * Types and texts are redis-sentinel's, because third-party clients and scripts parse them.
 *
 * Process: sentinel. Fails: never.
 */
#ifndef KVSTASH_SENTINEL_EVENT_H
#define KVSTASH_SENTINEL_EVENT_H

#include "lib/base/log/log.h"
#include "sentinel/sentinel.h"

/* Events of LOG_LEVEL_WARNING also run the group's notification script. Those of LOG_LEVEL_DEBUG go
 * only to the log. */

/* An event with a free text. g: the group whose script runs; NULL: none. */
void event_plain(struct sentinel *s, enum log_level level, const char *type, const struct group *g,
    const char *format, ...) __attribute__((format(printf, 5, 6)));
/* About a data server: "slave 10.0.0.2:6379 10.0.0.2 6379 @ NAME 10.0.0.1 6379". */
void event_member(enum log_level level, const char *type, const struct member *m);
/* The same, with text appended. */
void event_member_text(enum log_level level, const char *type, const struct member *m,
    const char *format, ...) __attribute__((format(printf, 4, 5)));
/* About another sentinel of the group. */
void event_other(
    enum log_level level, const char *type, const struct other_sentinel *o, const struct group *g);
/* Runs client-reconfig-script. `ran_failover`: this sentinel ran the failover. */
void event_reconfig(const struct group *g, bool ran_failover, const struct endpoint *from,
    const struct endpoint *to);

#endif
