/* json_split.h - cuts the text of a large JSON value into pieces that are JSON themselves.
 *
 * The first piece has depth 0, and is the empty container or string of the root. Each later piece
 * holds members or characters to append: at depth 1 to the root, at depth 2 to the root's last
 * member, and so on. With a small limit, {"a":1,"b":[2,3]} becomes
 *
 *     0 {}    1 {"a":1}    1 {"b":[]}    2 [2]    2 [3]
 *
 * The whole text is JSON if the call succeeds and each piece is JSON.
 *
 * Process: any. Locks: none. Time: grows with the text; memory: with the limit.
 */
#ifndef KVSTASH_JSON_JSON_SPLIT_H
#define KVSTASH_JSON_JSON_SPLIT_H

#include <stdbool.h>
#include <stddef.h>

/* Takes a piece, which is valid until it returns. False: stop. */
typedef bool json_split_fn(void *arg, unsigned depth, const char *text, size_t n);

/* Pieces have about `limit` bytes, and at most twice that unless a name is longer. False: the text
 * is no array, object or string, memory is short, or fn has stopped. */
bool json_split(const char *text, size_t n, size_t limit, json_split_fn *fn, void *arg);

#endif
