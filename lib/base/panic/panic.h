/* panic.h - a dying process notes which assertion failed or which signal came, and where.
 *
 * A server's child writes that into memory that it shares with the master, and dies at once: no
 * core is written while its locks stay held. Any other process logs it itself (panic_log.h). The
 * report has addresses and texts of the program, and nothing of what clients have sent.
 *
 * Process: all. Crash: a second fault during the walk over the stack kills the process; what was
 * written before stays.
 */
#ifndef KVSTASH_BASE_PANIC_H
#define KVSTASH_BASE_PANIC_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#define PANIC_FRAMES 32u
#define PANIC_WORDS 512u

/* All zero: no process has crashed. Only the handler writes it. */
struct panic_report {
    int32_t pid;             /* the process that installed the handler, or a fork of it */
    int32_t signal, sender;  /* sender: the process that sent the signal; 0: a fault of its own */
    uintptr_t address, pc;   /* what it touched, and the instruction that did; 0: not known */
    char words[PANIC_WORDS]; /* of a failed assertion */
    uint32_t frames;
    uintptr_t frame[PANIC_FRAMES]; /* return addresses, the innermost first */
};

/* From here on fatal signals and failed assertions go into the report, which must outlive the
 * process. The handler then calls `end`, unless that is NULL, and kills the process. */
void panic_install(struct panic_report *r, void (*end)(void));
/* The handler also writes the cause there, as a text of at most `room` bytes with its NUL. */
void panic_copy_cause(char *text, size_t room);
/* The handler also stores 1 there. */
void panic_mark(_Atomic uint32_t *crashed);

#endif
