/* heir.h - does another node take the place of a master that is dead?
 *
 * Process: sentinel, as a cluster's node.
 */
#ifndef KVSTASH_SENTINEL_HEIR_H
#define KVSTASH_SENTINEL_HEIR_H

#include "sentinel/node/node.h"

enum heir {
    HEIR_NEEDLESS, /* the node leads no group, is the own one, or no living agent holds it for dead */
    HEIR_COMES,    /* it is dead, and a replica that lives is about to lead */
    HEIR_LACKS,    /* it is dead, and no replica leads without an order */
};
enum heir heir_of(const struct sentinel *s, const struct roster_node *n);

#endif
