/* cluster_tasks.h - what clients ask of the cluster, and its agent does: CLUSTER MEET, ADDSLOTS, and
 * the like.
 *
 * A worker writes the task into the control page, parks its client, and wakes the agent. That one fetches
 * the task, does it, and answers (KVSTASH TASK). The answer wakes the client's worker, which replies. If
 * the agent dies meanwhile, the next one gets all tasks that have no answer: so an agent must bear to do
 * one twice. Nobody waits longer than CLUSTER_TASK_MS; or than CLUSTER_LEAVE_MS if a node leaves the
 * cluster: in the engine another one takes its place first.
 *
 * Process: workers. Locks: CONFIG. Crash: a task is there when its number is, which is written last.
 */
#ifndef KVSTASH_CLUSTER_CLUSTER_TASKS_H
#define KVSTASH_CLUSTER_CLUSTER_TASKS_H

#include "replication/cluster/cluster_map.h"
#include "runtime/call/cmd.h"

#define CLUSTER_TASKS 16u
#define CLUSTER_TASK_MS 10000
#define CLUSTER_LEAVE_MS 40000
#define CLUSTER_TASK_TEXT 4096u         /* bytes of its words, */
#define CLUSTER_TASK_ANSWER (64u << 10) /* and of its answer: lists of moves are long */

/* In session->awaits: no task's id, but until when the command waits for the first map. */
#define CLUSTER_AWAITS_MAP (1ull << 63)

enum cluster_task_state { CLUSTER_TASK_OPEN, CLUSTER_TASK_DONE, CLUSTER_TASK_FAILED };

struct cluster_task_sh {
    uint64_t id;                   /* ascending; 0: there is none here */
    uint64_t agent;                /* the client that has fetched it; 0: nobody */
    int64_t until_ms;              /* monotonic: then nobody waits any longer */
    uint32_t state;                /* enum cluster_task_state */
    uint32_t worker;               /* slot of the one whose client waits */
    uint32_t ranges;               /* 1: its words end with the slots */
    uint32_t long_word;            /* bytes of a last word, which lies in the answer's place */
    char words[CLUSTER_TASK_TEXT]; /* with blanks between them */
    uint64_t slots[CLUSTER_SLOTS / 64];
};

struct cluster_tasks_sh {
    uint64_t last; /* id */
    struct cluster_task_sh task[CLUSTER_TASKS];
    char answer[CLUSTER_TASKS][CLUSTER_TASK_ANSWER]; /* "": OK. Has memory as soon as it has text */
};

/* First of all in a command that asks. True: it has asked already; it comes again, or the answer was
 * replied. */
bool cluster_tasks_wait(struct cmd *c);
/* The same, with the agent's text replied in another form than as a simple string. */
typedef void cluster_tasks_reply(struct cmd *c, const char *text);
bool cluster_tasks_wait_for(struct cmd *c, cluster_tasks_reply *reply);
/* Asks, and has the command come again. slots: bits, NULL: none. The words have no blanks in them. */
void cluster_tasks_ask(struct cmd *c, const uint64_t *slots, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* The agent's process has one itself, and takes its answer. 0: there is no room; such a task has failed. */
uint64_t cluster_tasks_submit(struct engine *e, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
enum cluster_task_state cluster_tasks_take(struct engine *e, uint64_t id);

/* Members of struct fanout. The task is CATALOG digest [the command in base64]. */
void cluster_tasks_change_catalog(struct cmd *c, uint64_t digest, const struct buf *command);
void cluster_tasks_await_catalog(struct cmd *c);
/* The task USERS version [the change in base64]; cluster_tasks_wait_for gets its answer. False: an
 * error was replied, or the command runs again. */
bool cluster_tasks_change_users(struct cmd *c, uint64_t version, const struct buf *change);

command_fn cmd_kvstash_task;

#endif
