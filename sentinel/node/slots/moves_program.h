/* moves_program.h - the program that copies slots: kvstash-cli take-slots (cli/transfer/take_slots.h).
 *
 * It is a child of this process. It says how far it is in lines, and is answered in words.
 *
 * Process: sentinel, as a cluster's node. Crash: the program ends with this process.
 */
#ifndef KVSTASH_SENTINEL_MOVES_PROGRAM_H
#define KVSTASH_SENTINEL_MOVES_PROGRAM_H

#include <ev.h>
#include <stdbool.h>
#include <sys/types.h>

#include "lib/base/buf.h"

#define MOVES_PROGRAM "kvstash-cli"

struct moves_program {
    pid_t pid; /* 0: it does not run */
    struct ev_loop *loop;
    void (*on_output)(void *arg, const char *line);
    /* why: what it said last of its errors; NULL: it had none */
    void (*ended)(void *arg, const char *why);
    void *arg;
    /* ---- moves_program.c ---- */
    ev_child child;
    ev_io out_io, err_io;
    int in;
    struct buf line, error;
};

/* The first five fields are set. */
void moves_program_open(struct moves_program *p);
/* Kills it. */
void moves_program_close(struct moves_program *p);
/* argv: its words, ended by NULL. password: for both servers; NULL: none. False: errno. */
bool moves_program_start(struct moves_program *p, char **argv, const char *password);
void moves_program_send(struct moves_program *p, const char *word);
/* The last word: "done", or "stop"; "": nobody here knows, so the other node's agent finds out. */
void moves_program_send_last(struct moves_program *p, const char *how);
/* If it runs, it is to end soon. */
void moves_program_stop(struct moves_program *p);

#endif
