/* drawn.h - the members of a large set or hash that a command has drawn already.
 *
 * A command that wants a few of many members draws them by chance, and passes over those that it has
 * drawn before. One that wants a large part goes through all of them instead.
 *
 * Process: workers; the memory is private. Locks: the key's, so that members keep their places.
 */
#ifndef KVSTASH_COMMAND_DRAWN_H
#define KVSTASH_COMMAND_DRAWN_H

#include "runtime/value/type_string.h"

struct drawn {
    uint64_t *met; /* a hash table, at most half full; 0 marks an empty place */
    uint64_t mask;
};

/* For so many members. False: no private memory. */
bool drawn_open(struct drawn *d, uint64_t count);
/* Notes a member. False: it has been drawn before. */
bool drawn_add(struct drawn *d, const struct string_view *member);
void drawn_close(struct drawn *d);

#endif
