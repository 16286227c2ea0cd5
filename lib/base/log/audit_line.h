/* audit_line.h - formats the lines that acl-audit writes, for servers and sentinels.
 *
 *     users: login who=alice from=10.0.0.7:51000
 *     users: refused key who=alice from=10.0.0.7:51000 what=orders:17
 *     users: changed who=default from=127.0.0.1:40000 what=bob,on,>(hidden),~orders:*,+@read
 *     users: changed from=file what=default,resetpass,>(hidden)
 *
 * Clients' texts are escaped and cut, so that nobody can forge a field or a line.
 *
 * Process: any. Locks: none; audit_line_write is a system call. Fails: never.
 */
#ifndef KVSTASH_BASE_AUDIT_LINE_H
#define KVSTASH_BASE_AUDIT_LINE_H

#include "lib/base/log/log.h"

/* Begin with all zeros but for the event. The line leaves an empty `who` or `what` out. */
struct audit_line {
    const char *event; /* not copied */
    char who[LOG_VALUE_MAX], from[LOG_VALUE_MAX], what[LOG_VALUE_MAX];
};

/* Appends any bytes to one of the three fields. */
void audit_line_append(char field[LOG_VALUE_MAX], const char *text, size_t len);
/* Appends a comma and an ACL rule to `what`, without the rule's password or hash. */
void audit_line_append_rule(struct audit_line *line, const char *rule, size_t len);
void audit_line_write(const struct audit_line *line);
/* Makes and writes a line of three C strings. */
void audit_line_log(const char *event, const char *who, const char *from, const char *what);
/* Logs how many lines the rate limit has suppressed, if any. */
void audit_line_log_suppressed(uint64_t count);

#endif
