/* bgsave.h - the flags of ORDER_BGSAVE, and the answers to ORDER_SAVE (order.h).
 *
 * A client's BGSAVE is answered after its snapshot point, so the file has nothing that the client
 * sends later. Such a save cannot begin again with a later point.
 */
#ifndef KVSTASH_SERVER_BGSAVE_H
#define KVSTASH_SERVER_BGSAVE_H

enum bgsave_bit {
    BGSAVE_OF_CLIENT = 1 << 0, /* the command sets it; a save point does not */
    BGSAVE_HAS_POINT = 1 << 1, /* the persister adds it after the snapshot point */
};

/* ORDER_SAVE is answered with 0 for success and 1 for a failure. If the walk has refused the data,
 * the answer is this plus the shard. */
#define SAVE_FAULT_IN_SHARD 2u

#endif
