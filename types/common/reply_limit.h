/* reply_limit.h - replies whose length has nothing to do with what is stored.
 *
 * A few bytes may ask for billions of elements: HRANDFIELD with a negative count, BITRANGEINTARRAY
 * of a string that is mostly a hole. Such a reply ends its connection when it exceeds REPLY_MAX,
 * instead of the worker's memory.
 *
 * Process: workers. Locks: none.
 */
#ifndef KVSTASH_COMMAND_REPLY_LIMIT_H
#define KVSTASH_COMMAND_REPLY_LIMIT_H

#include "lib/base/buf.h"

#define REPLY_MAX (1u << 26) /* bytes; 2^30 took 5 s under the lock, as long as a worker may take */

/* May the command add elements? If not, the reply has failed, and the connection is closed. */
static inline bool
reply_may_grow(struct buf *reply)
{
    if (buf_pending(reply) > REPLY_MAX)
        reply->failed = true;
    return !buf_failed(reply);
}

#endif
