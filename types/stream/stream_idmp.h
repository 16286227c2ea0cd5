/* stream_idmp.h - XADD with IDMP and IDMPAUTO: what a producer has sent before is answered with the id of
 * its first entry, and not added again (types/type_stream_idmp.h).
 *
 * The log gets a plain XADD, and an XIDMPRECORD that tells which id of the producer the entry has.
 *
 * Process: workers, loaders. Locks: the key's shard, in a transaction.
 */
#ifndef KVSTASH_COMMAND_STREAM_IDMP_H
#define KVSTASH_COMMAND_STREAM_IDMP_H

#include "types/stream/cmd_stream_args.h"
#include "types/stream/type_stream_idmp.h"

/* The stream's settings and counts; those of the parameters if it has none. */
struct type_stream_idmp stream_idmp(const struct cmd *c, const struct type_stream *s);
/* Has a producer ever sent the stream an idempotent id, or has XCFGSET changed its settings? */
bool stream_uses_idmp(const struct cmd *c, const struct type_stream *s);
/* An entry was added. Now and then this removes ids whose time is over, so that they go also when no
 * producer sends ids any more. False: tx->want. */
bool stream_idmp_expire(struct cmd *c, struct type_stream *s);

/* A request of a producer. */
struct stream_sent {
    struct type_stream_word producer, iid;
    char digest[32]; /* IDMPAUTO: what stands for the id */
};
/* Reads what `o` names; the fields begin behind o->id_arg. */
void stream_sent_read(
    struct stream_sent *sent, const struct cmd *c, const struct stream_options *o);
/* Has it been added before? Then the reply is written. False too with tx->want. */
bool stream_sent_again(struct cmd *c, struct stream_key *key, const struct stream_sent *sent);
/* It has become this entry. False: tx->want. */
bool stream_sent_note(
    struct cmd *c, struct stream_key *key, const struct stream_sent *sent, struct rdb_id id);

#endif
