/* acl_file.h - parses an aclfile, which has a line for each user, as ACL LIST shows them.
 *
 *     user alice on #5e88... ~cache:* resetchannels -@all +@read
 *
 * The caller has decoded the file (base/text.h). Lines may end as on Windows, and be empty. As in
 * Redis 8.8, a line that begins with # is a comment, which ACL SAVE does not keep. The parser
 * reports every mistake, with its line, in Redis's words.
 *
 * Process: the master at the start, workers (ACL LOAD), the sentinel. Locks: none. Fails: a text
 * with a mistake yields no users.
 */
#ifndef KVSTASH_ACL_ACL_FILE_H
#define KVSTASH_ACL_ACL_FILE_H

#include "lib/acl/acl_user.h"
#include "lib/base/buf.h"

struct acl_file {
    struct acl_user **user; /* in the order of the lines */
    unsigned n, room;
    struct hash_table by_name; /* the same users; not usable once a caller has taken one */
    bool partial;              /* acl_file_read_known */
    struct buf errors; /* sentences, each followed by a blank; empty: there was no mistake */
};

/* name: of the file, for the errors. all_channels: as for acl_rules_apply. False: there are errors,
 * and no users. */
bool acl_file_read(
    struct acl_file *f, const char *text, size_t n, const char *name, bool all_channels);
/* The same for a text of another version: it accepts all that it can, and switches off a user whose
 * line has a mistake. */
void acl_file_read_known(
    struct acl_file *f, const char *text, size_t n, const char *name, bool all_channels);
/* NULL: not among them. */
struct acl_user *acl_file_find(const struct acl_file *f, const char *name, size_t len);
void acl_file_close(struct acl_file *f);

#endif
