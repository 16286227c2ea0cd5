/* voter_internal.h - internal functions that the files of a simulated voting server share
 * (voter.h). `i` is the server's node.
 */
#ifndef KVSTASH_PLAY_VOTER_INTERNAL_H
#define KVSTASH_PLAY_VOTER_INTERNAL_H

#include "tests/play/voter.h"

static inline int64_t
own_ns(int i)
{
    return world_clock(i) * 1000;
}

static inline int64_t
own_ms(int i)
{
    return world_clock(i) / MS;
}

/* ---- voter_disk.c ---- */

/* These convert a set of nodes to a member list, and back. Node 2 has the address "c:1". */
const char *text_of(unsigned nodes);
unsigned nodes_of(const char *text);
const struct replica_role *address_of(int i);
/* Returns the position of node i in such a list, from 1 on; 0: it is not listed. */
unsigned place_of(int i, unsigned nodes);

struct votes_store disk_of(int i);
void disk_promise(int i, uint64_t token);
/* Stores the list and puts it in force. */
void disk_adopt(int i, const struct member_list *list);

/* ---- voter_link.c ---- */

/* Sends a message with the sender's group; the caller fills in the rest. */
struct message *link_send(int from, int to, enum message_kind kind, uint64_t link);
/* Does the receiver take the sender for a server of its own group? */
bool link_is_own_group(const struct message *m);
/* Handles the messages from HELLO to ACK. */
void link_hear(const struct message *m);
/* A replica notices a closed link, and reconnects. */
void link_watch(int i);
void link_drop(int i);
/* A primary writes, and sends its stream. */
void link_write(int i);
void link_close_replicas(int i);
void link_list_replicas(int i, struct replica_links *links);

/* ---- voter.c ---- */

void voter_step_down(int i, const char *why);

#endif
