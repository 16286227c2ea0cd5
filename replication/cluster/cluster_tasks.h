/* cluster_tasks.h - the queue by which workers pass CLUSTER MEET, ADDSLOTS and similar commands to
 * the node's agent.
 *
 * A worker writes the task into the control page, parks its client, and wakes the agent. The agent
 * fetches the task, runs it, and answers (KVSTASH TASK). The answer wakes the client's worker,
 * which replies. If the agent dies, the next one gets all unanswered tasks, so running a task twice
 * must be harmless. A client waits for CLUSTER_TASK_MS at most. If a node leaves the cluster, the
 * limit is CLUSTER_LEAVE_MS, because another node must first replace it in etcd.
 *
 * Process: workers. Locks: CONFIG. Crash: a task exists once it has its id, which is written last.
 */
#ifndef KVSTASH_CLUSTER_CLUSTER_TASKS_H
#define KVSTASH_CLUSTER_CLUSTER_TASKS_H

#include "replication/cluster/cluster_map.h"
#include "runtime/call/cmd.h"

#define CLUSTER_TASKS 16u
#define CLUSTER_TASK_MS 10000
#define CLUSTER_LEAVE_MS 40000
#define CLUSTER_TASK_TEXT 4096u         /* bytes of a task's arguments */
#define CLUSTER_TASK_ANSWER (64u << 10) /* bytes of its answer; lists of moves are long */

/* A flag in session->awaits: the other bits are no task id, but the deadline for the first map. */
#define CLUSTER_AWAITS_MAP (1ull << 63)

enum cluster_task_state { CLUSTER_TASK_OPEN, CLUSTER_TASK_DONE, CLUSTER_TASK_FAILED };

struct cluster_task_sh {
    uint64_t id;                   /* ascending; 0: this entry is free */
    uint64_t agent;                /* the client that has fetched it; 0: nobody */
    int64_t until_ms;              /* monotonic: the task expires then */
    uint32_t state;                /* enum cluster_task_state */
    uint32_t worker;               /* process slot of the worker whose client waits */
    uint32_t ranges;               /* 1: `slots` follow the words */
    uint32_t long_word;            /* bytes of a last word, kept in the answer's buffer */
    char words[CLUSTER_TASK_TEXT]; /* with blanks between them */
    uint64_t slots[CLUSTER_SLOTS / 64];
};

struct cluster_tasks_sh {
    uint64_t last; /* the newest task's id */
    struct cluster_task_sh task[CLUSTER_TASKS];
    char answer[CLUSTER_TASKS][CLUSTER_TASK_ANSWER]; /* "": OK. Gets its memory on first use */
};

/* A command that submits a task calls this first. True: it has already submitted it, and now either
 * runs again or has replied. */
bool cluster_tasks_wait(struct cmd *c);
/* The same, with the agent's text replied in another form than as a simple string. */
typedef void cluster_tasks_reply(struct cmd *c, const char *text);
bool cluster_tasks_wait_for(struct cmd *c, cluster_tasks_reply *reply);
/* Submits a task, and makes the command run again. slots: a bitmap, or NULL. No argument may
 * contain a blank. */
void cluster_tasks_ask(struct cmd *c, const uint64_t *slots, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* With these two the agent's process submits a task of its own, and collects the result. The id 0
 * means that the queue is full, and counts as a failed task. */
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
