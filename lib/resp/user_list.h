/* user_list.h - all ACL users as one text with a version, as acl-replicate stores and sends them.
 *
 *     # kv-stash users, version 1798612345678000
 *     user alice on #5e88... ~cache:* resetchannels -@all +@read
 *     user default on nopass ~* &* +@all
 *
 * Names ascend by their bytes, and "default" is among them. Only servers read the rules. A change
 * has no first line, and has "drop NAME" for a deleted user. As a library of functions, a list
 * stands in Lua comments: so Redis and earlier versions load it and pass it on.
 *
 * Process: any. Locks and files: none. Fails: results are appended to a buffer, whose flag reports
 * a lack of memory.
 */
#ifndef KVSTASH_RESP_USER_LIST_H
#define KVSTASH_RESP_USER_LIST_H

#include <stdint.h>

#include "lib/base/buf.h"

#define USER_LIST_FILE "kvstash.users"               /* in the data directory */
#define USER_LIST_LIBRARY "kvstash_replicated_users" /* files hold it, so it never changes */
#define USER_LIST_BYTES_MAX (1u << 20) /* in base64 it fits etcd's default limit of 1.5 MiB */

/* Bytes of a list, a change or a library; they belong to the caller. */
struct user_text {
    const char *bytes;
    size_t len;
};

struct user_line {
    struct user_text name, rules;
    bool drops;
};

static inline struct user_text
user_text_of(const struct buf *b)
{
    return (struct user_text){b->len > 0 ? b->data : "", b->len};
}

/* Compares names in the order of a list; the result is as for memcmp. */
int user_list_compare(struct user_text a, struct user_text b);
/* Reads the next user of a list or a change, and moves `rest` on. False: there is none. */
bool user_list_next(struct user_text *rest, struct user_line *line);
/* False: the text is no complete list. A version of 0 says that nobody has given it one. */
bool user_list_check(struct user_text list, uint64_t *version);

/* The version after this one: the time in microseconds, unless the clock is behind. So lists of
 * different primaries can be compared too. */
uint64_t user_list_next_version(uint64_t version);
void user_list_write_head(struct buf *out, uint64_t version);
/* False: nothing was written, because a line cannot hold this name or these rules. */
bool user_list_write_line(struct buf *out, const struct user_line *line);
/* The change that turns one list into the other; empty if they have the same users. */
void user_list_subtract(struct user_text from, struct user_text to, struct buf *out);
/* The list after the change, with this version. */
void user_list_apply(
    struct user_text list, struct user_text change, uint64_t version, struct buf *out);

bool user_list_is_library(struct user_text code);
/* An empty text gives a library without a list. */
void user_list_wrap(struct user_text list, struct buf *out);
/* Needs user_list_is_library. The result is yet to be checked. */
void user_list_unwrap(struct user_text code, struct buf *out);

#endif
