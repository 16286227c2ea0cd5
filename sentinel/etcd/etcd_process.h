/* etcd_process.h - starts, supervises and stops the local etcd process, a child of the sentinel.
 *
 * The process exits with the sentinel, however that dies. Its data stay on disk.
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
    int pid;                               /* 0: it does not run */
    int64_t began_ms, pause_ms;            /* the last start, and the delay until the next */
    int64_t ended_ms;                      /* its last exit */
    unsigned failures;                     /* exits in a row soon after a start, not by a signal */
    bool is_machine_fault;                 /* the machine caused the last one, as by a full disk */
    char dir[PATH_MAX];                    /* holds its certificates, sockets and data */
    char name[64], client[320], peer[320]; /* URLs (etcd_transport.h) */
    char members[1024];                    /* initial members: NAME=PEER-URL,... */
    bool joins;                            /* an existing cluster; else it creates one */
    struct endpoint port; /* its TCP address for clients; host "": only unix sockets */
};

/* Starts etcd if it is not running and the restart delay has passed. */
void etcd_process_turn(struct etcd_process *e);
/* Do other members reach it at its address, and not over relays? */
bool etcd_process_has_ports(const struct etcd_process *e);
/* Stops etcd, and waits until it has exited. */
void etcd_process_stop(struct etcd_process *e);
/* Has etcd kept exiting for half a minute or longer? */
bool etcd_process_keeps_failing(const struct etcd_process *e);
bool etcd_process_has_data(const struct etcd_process *e);
/* Has it changed its log, its database or a snapshot in the last so many milliseconds? */
bool etcd_process_has_written(const struct etcd_process *e, int64_t within_ms);
/* Stops etcd and deletes its data, after its member was removed from the cluster. */
void etcd_process_wipe(struct etcd_process *e);
/* Deletes a folder with all that is in it. Fails: logged. */
void etcd_process_delete_dir(const char *path);

#endif
