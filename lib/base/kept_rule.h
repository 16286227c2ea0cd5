/* kept_rule.h - decides which copies of replaced data the server deletes (see kept.h).
 *
 * A copy has a worth: 0 if other data have superseded it, and more if it may be the last copy of
 * its data. The rule:
 *
 *  1. A copy is deleted when it expires.
 *  2. Only copies without worth are limited in number, and the oldest go first. So no newer copy
 *     pushes out a last copy.
 *  3. If the copies take too many bytes, those go that are too large by themselves. Then those with
 *     the least worth go, the oldest first, until the rest fit.
 *
 * Process: any; the code is pure.
 */
#ifndef KVSTASH_BASE_KEPT_RULE_H
#define KVSTASH_BASE_KEPT_RULE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum kept_fate {
    KEPT_STAYS,
    KEPT_EXPIRED,
    KEPT_TOO_MANY,  /* max_superseded */
    KEPT_TOO_LARGE, /* max_bytes */
    KEPT_NO_ROOM,   /* lacking_bytes */
};

struct kept_copy {
    uint64_t bytes, worth;
    int64_t until_s; /* INT64_MAX: it does not expire */
    enum kept_fate fate;
};

struct kept_limits {
    int64_t now_s;
    size_t max_superseded;  /* copies without worth; SIZE_MAX: any number */
    uint64_t max_bytes;     /* of all copies; UINT64_MAX: any number */
    uint64_t lacking_bytes; /* bytes that must be freed on the disk */
};

/* Sets the fate of each copy. They are listed oldest first. */
void kept_rule_decide(struct kept_copy *copy, size_t count, const struct kept_limits *limits);

#endif
