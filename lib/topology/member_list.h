/* member_list.h - a group's list of voting members, as text.
 *
 * The text has the form of quorum-members: "host:port" or "[::1]:port", separated by spaces.
 * Addresses are compared as they are written, ignoring case: a name server may be out of date.
 *
 * Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_MEMBER_LIST_H
#define KVSTASH_TOPOLOGY_MEMBER_LIST_H

#include "lib/topology/membership.h"

#define MEMBER_LIST_TEXT 1024u /* bytes, including the NUL */
#define MEMBER_LIST_MOST 9u    /* addresses */

struct member_list {
    struct membership_version version;
    uint64_t id; /* of the group (group_id.h); 0: none yet */
    bool named;  /* this server was a member when it got the list */
    char text[MEMBER_LIST_TEXT];
};

/* Parses "TOKEN STEP NAMED ADDRESS ..." up to the end of the line. That form lacks the ID.
 * False: the text is malformed, and *list is zero. */
bool member_list_read(struct member_list *list, const char *text);
#define MEMBER_LIST_LINE (MEMBER_LIST_TEXT + 48)
/* Returns line. */
const char *member_list_write(const struct member_list *list, char line[MEMBER_LIST_LINE]);

/* Copies only the used part of the text. */
void member_list_copy(struct member_list *to, const struct member_list *from);
bool member_list_is_same(const struct member_list *a, const struct member_list *b);

unsigned member_list_count(const char *text);
/* Bit i is set if `other` also has the address number i of `text`, for the first 32 addresses. */
unsigned member_list_common(const char *text, const char *other);
/* membership_is_related for two texts. */
bool member_list_is_related(const char *a, const char *b);

#endif
