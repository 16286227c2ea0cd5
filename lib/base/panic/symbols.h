/* symbols.h - finds the name of the function at an address, for the stack of a crashed process.
 *
 * Children are forks of the master: their code lies where the master's does. So an address of
 * theirs is looked up in the running program's own file (its symbol table, if it was not stripped),
 * and in the libraries that are loaded.
 *
 * Process: any. Locks: the dynamic linker's, for a moment. Fails: an address without a name is
 * shown as an offset in its file, for addr2line(1). It allocates nothing with malloc, so that a
 * process that crashes may use it for itself.
 */
#ifndef KVSTASH_BASE_SYMBOLS_H
#define KVSTASH_BASE_SYMBOLS_H

#include <stddef.h>
#include <stdint.h>

struct symbols {
    const unsigned char *file; /* the program, mapped; NULL: it cannot be read */
    size_t bytes;
};

void symbols_open(struct symbols *s);
void symbols_close(struct symbols *s);
/* "function+0x12 (kvstash+0x4567)", cut to the room. */
void symbols_name(const struct symbols *s, uintptr_t address, char *text, size_t room);

#endif
