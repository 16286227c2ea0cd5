/* tasks.h - what clients order with CLUSTER commands: the own server hands it over, and gets the answer.
 *
 *     KVSTASH TASK                 id and words of the next one; nothing: there is none
 *     KVSTASH TASK id done [text]  or: failed text
 *
 * The server says through an eventfd that it has one (agent/program.h). Without that, as with a server of an
 * earlier version, the agent asks again and again.
 *
 * One is done after the other. The answer goes out when the own server goes by the new map, so the client sees
 * what it has done.
 *
 * A node that is about to leave takes and answers none: the next process does, which begins then.
 *
 * Process: sentinel, as a cluster's node. Crash: tasks without an answer are handed over again, so each
 * may begin a second time.
 */
#ifndef KVSTASH_SENTINEL_TASKS_H
#define KVSTASH_SENTINEL_TASKS_H

#include "sentinel/node/node.h"

void tasks_open(struct sentinel *s);
void tasks_close(struct sentinel *s);
/* Goes on with the task, if something has changed that it may wait for. */
void tasks_turn(struct sentinel *s);
/* Before this process becomes the next one: closes all descriptors but the standard ones and the
 * server's eventfd, which the environment names to that one, too. */
void tasks_close_fds(struct sentinel *s);

#endif
