/* library.h - loads a shared library that only an optional feature needs.
 *
 * libcurl and libmicrohttpd bring some thirty other libraries. Linked into the server, they would
 * take a third of each start, slow down each fork, and lie in the memory of each worker.
 *
 * A module lists the functions that it calls as F(prefix, name), and calls them through a
 * structure of pointers with the types of the library's own header. lib/web/mhd.h is an example.
 */
#ifndef KVSTASH_BASE_LIBRARY_H
#define KVSTASH_BASE_LIBRARY_H

#include <stddef.h>

/* For such a list: a member of the structure, and the name of its symbol. */
#define LIBRARY_POINTER(prefix, name) __typeof__(prefix##name) *(name);
#define LIBRARY_SYMBOL(prefix, name) #prefix #name,

/* Loads the library with this soname for good, and fills the n pointers at `functions` with the
 * addresses of `symbols`. It may be called again. Returns NULL, or the dynamic linker's message,
 * which lasts until the next call. */
const char *library_load(const char *soname, const char *const *symbols, size_t n, void *functions);

#endif
