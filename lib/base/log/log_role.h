/* log_role.h - sets the letter after the process id in each log line, for a program that is no
 * server. Readers of Redis's logs know M (the server), C (its children) and X (a sentinel).
 *
 * Process: the one that writes, before its first line. Locks: none.
 */
#ifndef KVSTASH_BASE_LOG_ROLE_H
#define KVSTASH_BASE_LOG_ROLE_H

#define LOG_ROLE_SENTINEL 'X'

void log_set_role(char role);

#endif
