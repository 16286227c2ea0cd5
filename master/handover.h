/* handover.h - replaces the master's program by execve, and rolls back to the old one if the new
 * one fails.
 *
 * execve keeps the process ID, the parent, the descriptors and their file locks. The next program
 * needs the descriptors that listen or hold a file lock. It can ask the kernel what each one is, so
 * the environment names only numbers:
 *
 *     KVSTASH_HANDOVER="back=5 since=917263 save=1 rewrite=0 places=4 workers=2 settings=8 connections=4
 *                       keep=6,7,9"
 *
 * Every version reads this, and skips words that it does not know. The new program's start asks for
 * the descriptors that it needs, and creates the missing ones.
 *
 *     the old program   handover_exec
 *     the new one       handover_begin, a start, then handover_end or handover_roll_back
 *     the old one       after a rollback: handover_begin, a start
 *
 * Clients stay connected: their sockets keep their numbers through execve, and the connection table
 * shows the new workers how far each client had come, as after a worker's death.
 *
 * Until handover_end the new program can roll back. It does so if it refuses to start, at a fatal
 * signal or an alarm, and if a child dies that never served. The old program finds the region as
 * after a crash of all processes, so no write that was acknowledged meanwhile is lost.
 *
 * Process: master. Locks: none. Crash: the rollback works in a signal handler. Fails: if the old
 * program cannot be executed either, the server stops, and its region stays.
 */
#ifndef KVSTASH_MASTER_HANDOVER_H
#define KVSTASH_MASTER_HANDOVER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/types.h>

/* The work that the next program continues: the persister's jobs, which start again, CLIENT PAUSE,
 * and the cluster map. */
struct handover_work {
    bool save, rewrite, pause_all;
    bool save_failed, saves_refuse; /* rdb_last_bgsave_status is err; that also causes MISCONF */
    int64_t pause_until_ms;         /* wall clock; 0: none */
    int map; /* a file (cluster/cluster.h); 0: there is none. After a rollback the old program
              * gets none, because a newer map may exist */
    unsigned places;  /* the workers' slots, each perhaps with clients; 0: not known */
    unsigned workers; /* the number that served; a rollback starts as many again */
};

/* ---- the old program ------------------------------------------------------------------------- */

/* Passes this descriptor to the next program. It ignores a negative one. */
void handover_pass_fd(int fd);
/* Passes the file with the values that CONFIG SET has changed (carried.h). */
void handover_pass_settings(int fd);
/* Seconds to add to each time limit of an upgrade: one for each GB in the files that are handed
 * over. A process needs time to exit in proportion to the pages that it has mapped, and holds its
 * file locks until then. Both programs call it, also in a signal handler. */
unsigned handover_extra_s(void);
/* Forgets all descriptors that were to be passed. */
void handover_clear(void);
/* In a child: executes the program, which reports whether it could take over. Returns, with errno,
 * only if execve fails. */
void handover_rehearse(const char *program);
/* Executes the program in the master, once all children have exited. since_ns: when the server
 * stopped serving clients. Returns only if it can execute neither that program nor this one. */
void handover_exec(const char *program, int64_t since_ns, const struct handover_work *work);

/* ---- the new program ------------------------------------------------------------------------- */

/* main calls this first, once argv's words are at their final addresses (title.h). */
void handover_begin(char **argv);
/* The path of the next program: the name by which this one was started, so an upgrade follows a
 * symbolic link again. It is in private memory, because the master executes it. "": not known. */
const char *handover_program(void);
/* Did this program start by a handover or a rollback? The answer never changes. */
bool handover_is_resumed(void);
/* After a rollback, why the new program did not take over; otherwise NULL. */
const char *handover_refusal(void);
struct handover_work handover_work(void);
/* -1: there are none. */
int handover_settings(void);
/* The file with the old program's table of connections (conn_table.h); -1: there is none. */
int handover_connections(void);
/* attached: this program uses the old connection table; otherwise this closes the clients' sockets.
 * Call it before there are children. */
void handover_take_connections(bool attached);

/* The map's file, which is the caller's now; -1: there is none. */
int handover_map(void);

/* The next listener that is bound to this address; -1: there is none left. */
int handover_listener(const struct sockaddr *address, socklen_t n);
/* The region, if it has no name by which it could be found; -1: it has one. */
int handover_region(void);
/* Did the old program pass the lock of this open file? Then fd holds it from now on. */
bool handover_lock(int fd);

/* Is a rollback still possible? */
bool handover_may_roll_back(void);
/* Notes this program's number of worker slots. Slots that the old program lacked may get clients
 * too, so a rollback keeps that number. Call it before there are children. */
void handover_set_worker_slots(unsigned places);
/* Sets the function that kills all children and waits for them before a rollback. It runs in a
 * signal handler. */
void handover_set_child_killer(void (*stop_children)(void));
/* Names a child outside the table of children that a rollback must kill too; 0: it has exited. */
void handover_watch_child(pid_t pid);
/* Delays the alarm from before a fork until the child is listed: else a rollback would leave it
 * running. Keeps errno. */
void handover_hold_alarm(bool holds);
/* In a child: closes the old program's file, which only the master needs. */
void handover_close_in_child(void);

/* Notes that this signal has asked the server to shut down. A rollback sends it again, to the old
 * program. */
void handover_note_shutdown(int signal);
/* Rolls back to the old program. Returns if a rollback is not possible. */
void handover_roll_back(const char *why);
/* Call it once the server serves. Closes the passed descriptors that nobody has asked for, and
 * makes a rollback impossible. Returns for how many ns no client was served; 0: no new program took
 * over now. */
int64_t handover_end(void);

#endif
