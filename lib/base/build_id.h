/* build_id.h - identifies the running build: two builds that differ in anything have different IDs.
 *
 * Source: the note NT_GNU_BUILD_ID, which the linker makes of the program's content (--build-id).
 */
#ifndef KVSTASH_BASE_BUILD_ID_H
#define KVSTASH_BASE_BUILD_ID_H

#include <inttypes.h>

/* The first eight bytes of that note; 0: the program was linked without one. */
uint64_t build_id(void);
/* The same for the first loaded library whose path contains `name`; 0 also if there is none. */
uint64_t build_id_of_library(const char *name);
/* With this format, build_id_shown gives the first 16 digits that `readelf -n` and file(1) show. */
#define BUILD_ID_FORMAT "%016" PRIx64
uint64_t build_id_shown(void);
/* The commit of the source, as scripts/commit prints it, or "unknown". */
const char *build_commit(void);
/* Prints the line of --version. On a terminal the commit and the build id follow: programs take the
 * second word or the last one of the output for the version, so they get only that line. */
void build_print_version(const char *line);

#endif
