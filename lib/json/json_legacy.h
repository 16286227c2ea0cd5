/* json_legacy.h - the rules of release 0.4.0, by which kv-stash's logs and streams are read.
 *
 * 0.4.0 logged JSON writes as they were sent, and some of them mean something else today. Nothing
 * in a log says which version wrote a command. So every version applies the commands of a kv-stash
 * with the old rules (work->legacy), and logs a command as it was sent only if both rules agree on
 * it. Otherwise (work->ambiguous) it logs plain paths (types/json/json_log.h). Commands of clients
 * and of Redis have today's rules.
 *
 * In 0.4.0:
 *
 *   - a comparison is false unless each side is exactly one value, also with !=
 *   - only numbers and strings have an order, also for <= and >=
 *   - integers beyond 63 bits are compared as doubles, except with each other by == and !=
 *   - \u in a path is the letter u
 *   - \w, \d and \b know only ASCII, $ also matches before a final line feed, and a pattern of more
 *     than 1000 bytes matches nothing
 *   - JSON.MERGE leaves the nulls out of a new document or member
 *   - FPHA rounds nothing
 *   - arithmetic on integers refuses more results
 *   - paths have no functions, no negative steps, no blanks around steps, and no ` or ~ in names
 *
 * Each place where the rules differ calls one of these functions, and so must any future change of
 * what a JSON write does. tests/proofs/ways/test_released_json.py compares with the release.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_JSON_JSON_LEGACY_H
#define KVSTASH_JSON_JSON_LEGACY_H

#include "lib/json/json_work.h"

#define JSON_LEGACY_PATTERN_MAX 1000u /* bytes */

/* Notes that 0.4.0 would refuse the command, or do something else. */
static inline void
json_legacy_differs(struct json_work *work)
{
    work->ambiguous = true;
}

/* Notes the same, and tells whether the caller must do what 0.4.0 did. */
static inline bool
json_legacy_applies(struct json_work *work)
{
    json_legacy_differs(work);
    return work->legacy;
}

#endif
