/* acl_log.h - keeps ACL LOG: the recent refusals of rights and passwords, for all workers.
 *
 * Entries lie in a ring in the control page. A refusal that repeats within a minute is counted in
 * its entry, which becomes the newest. Long names are cut: a key may have 512 MB.
 *
 * Process: workers. Locks: registry ACL_LOG, taken here. Crash: an entry is whole before it counts.
 */
#ifndef KVSTASH_ACL_ACL_LOG_H
#define KVSTASH_ACL_ACL_LOG_H

#include <stddef.h>
#include <stdint.h>

#include "runtime/server/part.h"

#define ACL_LOG_MAX 512u  /* entries; acllog-max-len may ask for fewer */
#define ACL_LOG_REASONS 6 /* of enum acl_denied */
#define ACL_LOG_OBJECT_MAX 384u
#define ACL_LOG_USER_MAX 96u
#define ACL_LOG_CLIENT_MAX 512u

enum acl_context { ACL_TOPLEVEL, ACL_IN_MULTI, ACL_IN_SCRIPT };

struct acl_log_entry {
    uint64_t count;           /* 0: merged into a newer entry */
    int64_t time_ms;          /* of the last refusal */
    int64_t created_ms;       /* of the first */
    uint64_t id;              /* ascends with created_ms */
    uint16_t reason, context; /* enum acl_denied, enum acl_context */
    uint16_t object_len, user_len, client_len;
    char object[ACL_LOG_OBJECT_MAX]; /* the command, key, channel or database */
    char user[ACL_LOG_USER_MAX];
    char client[ACL_LOG_CLIENT_MAX]; /* as CLIENT LIST shows it */
};

/* Under the lock. */
struct acl_log_sh {
    uint64_t head, tail; /* numbers of entries; modulo ACL_LOG_MAX their places */
    uint64_t next_id;
    uint64_t denied[ACL_LOG_REASONS]; /* how often, since the start */
    struct acl_log_entry entry[ACL_LOG_MAX];
};
static inline struct acl_log_sh *
acl_log_shared(const struct control_sh *c)
{
    return part_shared(c, PART_acl_log);
}

struct engine;
struct session;

/* user: the denied user's name; NULL: the session's own. */
void acl_log_add(struct engine *e, struct session *s, unsigned reason, enum acl_context context,
    const char *object, size_t len, const char *user, size_t user_len);
void acl_log_reset(struct engine *e);
/* How many refusals had this reason (enum acl_denied), with or without an entry. */
uint64_t acl_log_denied(const struct control_sh *c, unsigned reason);
/* Copies the newest entries, newest first. *n: the most to copy, and then their number. The caller
 * frees the array; NULL: no memory. */
struct acl_log_entry *acl_log_copy(struct engine *e, size_t *n);

#endif
