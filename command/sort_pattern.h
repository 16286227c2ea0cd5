/* sort_pattern.h - BY and GET of SORT: a pattern and an element make the name of a key.
 *
 *   weight_*          the string in the key weight_<element>
 *   user_*->name      the field "name" of the hash in user_<element>
 *   #                 the element itself
 *   nosort            (no '*') nothing
 *
 * So which keys a SORT reads is known only once its elements are, and they may lie in any shard. It asks for the shards that it
 * does not hold, all at once, and is run again with them (exec_tx_need_shard): what others work on it does
 * not stop, and locks are always taken in order.
 *
 * Locks: the shard of the sorted key, and for look-ups that of the key looked up.
 */
#ifndef KVSTASH_COMMAND_SORT_PATTERN_H
#define KVSTASH_COMMAND_SORT_PATTERN_H

#include "runtime/call/cmd.h"

struct sort_pattern {
    enum sort_pattern_kind { SORT_PATTERN_NOTHING, SORT_PATTERN_ELEMENT, SORT_PATTERN_KEY } kind;
    struct resp_arg before, behind; /* the element */
    struct resp_arg field;          /* len 0: a string is meant */
};

struct sort_pattern sort_pattern_of(const struct resp_arg *a);
/* Makes sure that the shard is held to which the pattern leads from this element. False: it is not, and was asked for; the
 * command goes on asking for its other elements, and returns without a reply. */
bool sort_pattern_reach(
    struct cmd *c, const struct sort_pattern *p, const char *element, size_t n, struct buf *name);
/* What stands there; false: nothing, or something of another type. `name` is room to make names in. */
bool sort_pattern_find(struct cmd *c, const struct sort_pattern *p, const char *element, size_t n,
    struct buf *name, struct string_view *value);

#endif
