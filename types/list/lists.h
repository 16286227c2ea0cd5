/* lists.h - what happens at the ends of lists, whoever asks for it: a command, or a writer that serves a client which waits for
 * elements.
 *
 * All run inside the transaction of c, which holds the keys' shards; in a long command lists_pop
 * begins it (long/stored.h). Replies go to c->out, events and the count of changes through
 * keyspace_changed; what the log says is the caller's. Fails: false with tx->want, and the reply is
 * worth nothing.
 */
#ifndef KVSTASH_COMMAND_LISTS_H
#define KVSTASH_COMMAND_LISTS_H

#include "runtime/exec/keyspace.h"
#include "types/list/type_list.h"

enum lists_end { LISTS_LEFT, LISTS_RIGHT };

/* Argument i is LEFT or RIGHT. False: neither, as was replied. */
bool lists_arg_end(struct cmd *c, int i, enum lists_end *end);

/* A key with its list, looked up; list.entry is NULL: it is absent. */
struct lists_key {
    struct key_ref ref;
    struct type_at list;
};
/* Looks key number k up. False: it has another type, as was replied. */
static inline bool
lists_open(struct cmd *c, unsigned k, bool for_write, struct lists_key *key)
{
    return keyspace_open(c, k, SHM_TYPE_LIST, for_write, &key->ref, &key->list);
}
static inline uint64_t
lists_length(const struct lists_key *key)
{
    return key->list.entry ? type_list_length(&key->list) : 0;
}

/* Puts the strings in one after the other, so that the last one stands at the end. */
bool lists_push(struct cmd *c, struct lists_key *key, enum lists_end where,
    const struct resp_arg *strings, unsigned n);
/* Takes n elements, of which the list has as many, and writes them as so many bulk strings, the one at the end first. The key
 * goes with its last element. */
bool lists_pop(struct cmd *c, struct lists_key *key, enum lists_end where, uint64_t n);
/* The same without writing them. */
bool lists_drop(struct cmd *c, struct lists_key *key, enum lists_end where, uint64_t n);
/* Takes an element from an end of a list that has one, puts it at an end of another (k: the keys' numbers; they may be the
 * same), and writes it as a bulk string. The target may be absent; if it has another type, that is replied, and false. */
bool lists_move(
    struct cmd *c, unsigned from, enum lists_end wherefrom, unsigned to, enum lists_end whereto);

/* Writes the elements from one index on in this direction, n of them, as bulk strings. */
void lists_out(struct cmd *c, const struct lists_key *key, uint64_t index, uint64_t n, bool back);

#endif
