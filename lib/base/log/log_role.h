/* log_role.h - the letter behind the process id in each line of the log, for a program that is no server:
 * those who read logs of Redis know M (the server), C (its children) and X (a sentinel).
 *
 * Process: the one that writes, before its first line. Locks: none.
 */
#ifndef KVSTASH_BASE_LOG_ROLE_H
#define KVSTASH_BASE_LOG_ROLE_H

#define LOG_ROLE_SENTINEL 'X'

void log_set_role(char role);

#endif
