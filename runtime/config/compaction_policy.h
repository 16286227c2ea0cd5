/* compaction_policy.h - parses ts-compaction-policy: "avg:1M:7d;max:1h:0:30M".
 *
 * Semicolons separate rules. A rule is aggregator:bucket:retention, and an optional :alignment. A
 * time is 0, or a number with m (milliseconds), s, M (minutes), h or d.
 *
 * Process: any. Locks: none. Source: the setting of the same name in RedisTimeSeries 8.
 */
#ifndef KVSTASH_CONFIG_COMPACTION_POLICY_H
#define KVSTASH_CONFIG_COMPACTION_POLICY_H

#include "runtime/config/param.h"

#define COMPACTION_RULES_MAX 32u

struct compaction_rule {
    const char *aggregator; /* static; in upper case, as in the names of destinations */
    int64_t bucket_ms;      /* above 0 */
    int64_t retention_ms;   /* 0 keeps all samples */
    int64_t align_ms;
};

struct compaction_policy {
    unsigned count;
    struct compaction_rule rules[COMPACTION_RULES_MAX];
};

/* Returns NULL, or a static text that says what is wrong. */
const char *compaction_policy_read(const char *text, struct compaction_policy *policy);
param_check_fn compaction_policy_check;

#endif
