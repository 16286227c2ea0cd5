/* etcd.h - a member of the engine: an etcd that this sentinel starts, watches and ends.
 *
 * It ends with the sentinel, however that dies. What it has written outlives both.
 *
 * Process: sentinel. Fails: logged; an etcd that dies is started again.
 */
#ifndef KVSTASH_SENTINEL_ETCD_PROCESS_H
#define KVSTASH_SENTINEL_ETCD_PROCESS_H

#include <ev.h>
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "sentinel/endpoint.h"

struct etcd_process {
    struct ev_loop *loop;
    ev_child child;
    int pid;                    /* 0: it does not run */
    int64_t began_ms, pause_ms; /* the next start is so long after the last one */
    int64_t ended_ms;           /* its last exit */
    unsigned failures;          /* exits in a row soon after a start, not by a signal */
    bool is_machine_fault;           /* the machine caused the last one, as by a full disk */
    char dir[PATH_MAX];         /* with its certificates and sockets; its data lie in there */
    char name[64], client[320], peer[320]; /* URLs (way.h) */
    char members[1024];                    /* all at its beginning: NAME=PEER-URL,... */
    bool joins;                            /* an engine that is there; else it founds one */
    struct endpoint port; /* where it listens beside its sockets; its host is "": nowhere */
};

/* Starts it, if it does not run, and did not end a moment ago. */
void etcd_process_turn(struct etcd_process *e);
/* Do other members reach it at its address, and not over relays? */
bool etcd_process_has_ports(const struct etcd_process *e);
/* Ends it, and waits until it has ended. */
void etcd_process_stop(struct etcd_process *e);
/* Does it end again and again, for half a minute or longer? */
bool etcd_process_keeps_failing(const struct etcd_process *e);
bool etcd_process_has_data(const struct etcd_process *e);
/* Has it changed its log, its database or a snapshot in the last so many milliseconds? */
bool etcd_process_has_written(const struct etcd_process *e, int64_t within_ms);
/* Ends it, and deletes its data: the engine has another member in its place. */
void etcd_process_wipe(struct etcd_process *e);
/* Deletes a folder with all that is in it. Fails: logged. */
void etcd_process_delete_dir(const char *path);

#endif
