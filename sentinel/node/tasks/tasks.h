/* tasks.h - fetches clients' CLUSTER commands (tasks) from the server, runs them, and answers.
 *
 *     KVSTASH TASK                 returns ID and arguments of the next task, if there is one
 *     KVSTASH TASK id done [text]  sends the result; or: failed text
 *
 * Changes of search indexes and ACL users, and the server's planned stops, are tasks too.
 *
 * The server signals a new task through an eventfd (agent/subprocess.h). Without that, the
 * agent polls.
 *
 * The agent runs one task at a time. The server gets the result after the new map, so the client
 * sees the effect of its command.
 *
 * A node that is leaving its cluster neither fetches nor answers tasks; the restarted agent does.
 *
 * Process: sentinel, as a cluster's node. Crash: the server hands unanswered tasks over again, so
 * each may begin a second time.
 */
#ifndef KVSTASH_SENTINEL_TASKS_H
#define KVSTASH_SENTINEL_TASKS_H

#include "sentinel/node/node.h"

void tasks_open(struct sentinel *s);
void tasks_close(struct sentinel *s);
/* Continues the current task. Call it when something has changed that the task may wait for. */
void tasks_turn(struct sentinel *s);
/* Before exec: closes all descriptors but the standard ones and the server's eventfd, which the new
 * program also finds through the environment. */
void tasks_close_fds(struct sentinel *s);

#endif
