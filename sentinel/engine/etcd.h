/* etcd.h - a member of the engine: an etcd that this sentinel starts, watches and ends.
 *
 * It ends with the sentinel, however that dies. What it has written outlives both.
 *
 * Process: sentinel. Fails: logged; an etcd that dies is started again.
 */
#ifndef KVSTASH_SENTINEL_ETCD_H
#define KVSTASH_SENTINEL_ETCD_H

#include <ev.h>
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "sentinel/endpoint.h"

struct etcd {
    struct ev_loop *loop;
    ev_child child;
    int pid;                    /* 0: it does not run */
    int64_t began_ms, pause_ms; /* the next start is so long after the last one */
    int64_t ended_ms;           /* its last exit */
    unsigned failures;          /* exits in a row soon after a start, not by a signal */
    bool lacks_means;           /* the machine caused the last one, as by a full disk */
    char dir[PATH_MAX];         /* with its certificates and sockets; its data lie in there */
    char name[64], client[320], peer[320]; /* URLs (way.h) */
    char members[1024];                    /* all at its beginning: NAME=PEER-URL,... */
    bool joins;                            /* an engine that is there; else it founds one */
    struct endpoint port; /* where it listens beside its sockets; its host is "": nowhere */
};

/* Starts it, if it does not run, and did not end a moment ago. */
void etcd_turn(struct etcd *e);
/* Do other members reach it at its address, and not over relays? */
bool etcd_has_ports(const struct etcd *e);
/* Ends it, and waits until it has ended. */
void etcd_end(struct etcd *e);
/* Does it end again and again, for half a minute or longer? */
bool etcd_fails(const struct etcd *e);
bool etcd_has_data(const struct etcd *e);
/* Has it changed its log, its database or a snapshot in the last so many milliseconds? */
bool etcd_has_written(const struct etcd *e, int64_t within_ms);
/* Ends it, and deletes its data: the engine has another member in its place. */
void etcd_forget(struct etcd *e);
/* Deletes a folder with all that is in it. Fails: logged. */
void etcd_delete(const char *path);

#endif
