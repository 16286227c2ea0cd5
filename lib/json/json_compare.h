/* json_compare.h - compares JSON values where they lie.
 *
 * All functions count their steps. When the work stops they return false; work->stop tells that
 * from an answer.
 *
 * Process: any. Locks: those of the documents. Time: grows with the smaller value.
 */
#ifndef KVSTASH_JSON_JSON_COMPARE_H
#define KVSTASH_JSON_JSON_COMPARE_H

#include "lib/json/json_walk.h"

/* Are the two values the same? The order of members does not matter. 1 is 1.0 unless `strict`. */
bool json_compare_equal(
    const struct json_at *a, const struct json_at *b, bool strict, struct json_work *work);
/* Sets *order below, at or above 0, for two numbers, two strings (by code points) or two booleans
 * (false first). False: the values are of other kinds, and have no order. */
bool json_compare_order(
    const struct json_at *a, const struct json_at *b, int *order, struct json_work *work);

#endif
