/* moves_program.h - runs the child process that copies slots: kvstash-cli take-slots
 * (cli/transfer/take_slots.h).
 *
 * The child prints its progress in lines, and reads one-word commands from its standard input.
 *
 * Process: sentinel, as a cluster's node. Crash: the child dies with this process.
 */
#ifndef KVSTASH_SENTINEL_MOVES_PROGRAM_H
#define KVSTASH_SENTINEL_MOVES_PROGRAM_H

#include <ev.h>
#include <stdbool.h>
#include <sys/types.h>

#include "lib/base/buf.h"

#define MOVES_PROGRAM "kvstash-cli"

struct sentinel;

struct moves_program {
    pid_t pid; /* 0: it does not run */
    struct ev_loop *loop;
    void (*on_output)(void *arg, const char *line);
    /* why: the child's error message; NULL: it succeeded */
    void (*ended)(void *arg, const char *why);
    void *arg;
    /* ---- private to moves_program.c ---- */
    ev_child child;
    ev_io out_io, err_io;
    int in;
    struct buf line, error;
};

/* The caller has set the first five fields. */
void moves_program_open(struct moves_program *p);
/* Kills the child if it runs. */
void moves_program_close(struct moves_program *p);
/* argv: its words, ended by NULL. It gets the logins of `s`. False: errno. */
bool moves_program_start(struct moves_program *p, char **argv, const struct sentinel *s);
void moves_program_send(struct moves_program *p, const char *word);
/* Sends the last command, "done" or "stop", and closes the child's input. "": the outcome is
 * unknown here, so the source's agent must find it out. */
void moves_program_send_last(struct moves_program *p, const char *how);
/* Sends a signal to the child if it runs. */
void moves_program_signal(struct moves_program *p, int number);

#endif
