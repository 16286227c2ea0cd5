/* build_id.h - which build of the program runs: two that differ in anything have different numbers.
 *
 * Source: the note NT_GNU_BUILD_ID, which the linker makes of the program's content (--build-id).
 */
#ifndef KVSTASH_BASE_BUILD_ID_H
#define KVSTASH_BASE_BUILD_ID_H

#include <stdint.h>

/* The first eight bytes of it; 0: the program was linked without one. */
uint64_t build_id(void);
/* The same for the first loaded library whose path contains `name`; 0 also if there is none. */
uint64_t build_id_of_library(const char *name);

#endif
