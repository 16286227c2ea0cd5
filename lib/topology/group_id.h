/* group_id.h - whether a peer belongs to this group of voting servers.
 *
 * Names and passwords do not tell groups apart, and an address may pass from one group to another
 * while name servers still give the old answer. So a group has a random ID, which travels with its
 * list of members. A primary creates one only when every member has reported that it has none, so a
 * group never gets two. A server drops its ID only when it leaves the group.
 *
 * A server without an ID is new, has lost its disk, or has files of 0.5.0. Then the members'
 * addresses decide, as they are written.
 *
 * Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_GROUP_ID_H
#define KVSTASH_TOPOLOGY_GROUP_ID_H

#include <stddef.h>

#include "lib/topology/member_list.h"

/* A server's statement about its group. The texts are borrowed; "": not known. */
struct group_id {
    uint64_t id;         /* 0: none */
    const char *list;    /* the members in force */
    const char *desired; /* its quorum-members */
};

/* The one check for all messages. A peer that fails it counts as unreachable. It passes if one side
 * states nothing at all, as versions without a list in force do. */
bool group_id_matches(const struct group_id *own, const struct group_id *peer);

/* The ID that a primary gives its list; 0: none yet. known: its own, or else any member's.
 * all_reported: every member has stated its ID to this primary. */
uint64_t group_id_choose(uint64_t known, bool all_reported, uint64_t random);

/* "ID|LIST|DESIRED", with the ID in hexadecimal. Returns text. */
#define GROUP_ID_TEXT (2 * MEMBER_LIST_TEXT + 20)
const char *group_id_write(const struct group_id *g, char text[GROUP_ID_TEXT]);
/* Parses len bytes; *g then points into `room`. False: they are malformed. */
bool group_id_read(struct group_id *g, const char *text, size_t len, char room[GROUP_ID_TEXT]);

#endif
