/* handover.h - another program goes on in the server's first process, and the way back.
 *
 * execve keeps a process: its id, its parent, its descriptors, and the locks that hang on them. What
 * the next program needs of them listen, or hold the lock of a file. The kernel tells what each one
 * is, so the environment names only numbers:
 *
 *     KVSTASH_HANDOVER="back=5 since=917263 save=1 rewrite=0 places=4 workers=2 settings=8 connections=4
 *                       keep=6,7,9"
 *
 * Every version reads this, and passes over words that it does not know. A start that comes so asks
 * for what it needs, and makes what is not there.
 *
 *     the old program           the new one                                  the old one again
 *     handover_go   -execve->   handover_begin, a start, handover_end
 *                                           or handover_back     -execve->   handover_begin, a start
 *
 * Clients stay connected: their sockets go through execve as they are, under their numbers, and the
 * table of connections tells the new workers how far each had come, as after a worker's death.
 *
 * Until handover_end the new program can give the process back. A refusal to start does, a fatal
 * signal, an alarm, and the death of a child that never served. The old program finds the region as
 * after a crash of everything, so nothing that was answered meanwhile is lost.
 *
 * Process: master. Locks: none. Crash: the way back works in a signal's handler. Fails: where the old
 * program cannot be executed either, the server ends, and its region stays.
 */
#ifndef KVSTASH_MASTER_HANDOVER_H
#define KVSTASH_MASTER_HANDOVER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/types.h>

/* What was under way in the old program, and goes on in the next one: its persister's work, which
 * begins anew, CLIENT PAUSE, and the map of a cluster. */
struct handover_work {
    bool save, rewrite, pause_all;
    bool save_failed, saves_refuse; /* rdb_last_bgsave_status is err; that also brings MISCONF */
    int64_t pause_until_ms;         /* wall clock; 0: none */
    int map; /* a file (cluster/cluster.h); 0: there is none. An old program that comes back has none: there may be a newer one since */
    unsigned places;  /* that workers had, each perhaps with clients; 0: not known */
    unsigned workers; /* so many served: the old program has as many again if it comes back */
};

/* ---- the program that goes -------------------------------------------------------------------- */

/* The next program gets this descriptor; below 0: there is none. */
void handover_leave(int fd);
/* What CONFIG SET has changed (carried.h). */
void handover_leave_settings(int fd);
/* Seconds to add to each time limit of an upgrade: one for each GB in the files that are handed over.
 * A process needs time to exit in proportion to the pages that it has mapped, and holds its file locks
 * until then. For both programs, also in a signal's handler. */
unsigned handover_extra_s(void);
/* Forgets all that was named. */
void handover_clear(void);
/* In a child: becomes the program, to say whether it could take over. Returns if it cannot be
 * executed, with errno. */
void handover_rehearse(const char *program);
/* The same for good, when all children have ended. since_ns: from when on nobody was served. Returns
 * if neither that program can be executed nor this one again. */
void handover_go(const char *program, int64_t since_ns, const struct handover_work *work);

/* ---- the program that comes ------------------------------------------------------------------- */

/* The first thing in main, when argv's words have their last place (title.h). */
void handover_begin(char **argv);
/* Where this program's successor will lie: the name by which this one was started, so a link there is
 * followed anew. In private memory, because the master executes it. "": not known. */
const char *handover_program(void);
/* Has another program left something, or this one before a failed handover? For life. */
bool handover_has_come(void);
/* Why the program that was to take this one's place did not; NULL: that is not how it came. */
const char *handover_refusal(void);
struct handover_work handover_work(void);
/* -1: there are none. */
int handover_settings(void);
/* The file with the old program's table of connections (conn_table.h); -1: there is none. */
int handover_connections(void);
/* The table is this program's (attached), or it is not: then the clients' sockets are closed. Before there are children. */
void handover_take_connections(bool attached);

/* The map's file, which is the caller's now; -1: there is none. */
int handover_map(void);

/* The next listener that is bound to this address; -1: there is none left. */
int handover_listener(const struct sockaddr *address, socklen_t n);
/* The region, if it has no name by which it could be found; -1: it has one. */
int handover_region(void);
/* Was the lock of this open file left, too? Then fd has it from now on. */
bool handover_lock(int fd);

/* Is there a way back? */
bool handover_may_return(void);
/* This program has so many places for workers. Those that the old one had not may get clients, too: if it comes back, it has as many.
 * Before there are children. */
void handover_has_places(unsigned places);
/* Kills all children and waits for them, before the process is given back. In a signal's handler. */
void handover_before(void (*stop_children)(void));
/* The same for one that is in no table; 0: it has ended. */
void handover_watch(pid_t pid);
/* Delays the alarm from before a fork until the child is listed: else the way back would leave it
 * running. Keeps errno. */
void handover_hold_alarm(bool holds);
/* In a child: it has no use for the old program's file. */
void handover_forget(void);

/* The server was asked to end by this signal: the old program gets it anew, if that goes on. */
void handover_end_asked(int signal);
/* Gives the process back. Returns if there is no way back. */
void handover_back(const char *why);
/* The server serves: closes what nobody has asked for, and the way back. Returns for how many ns
 * nobody was served; 0: no new program took over now. */
int64_t handover_end(void);

#endif
