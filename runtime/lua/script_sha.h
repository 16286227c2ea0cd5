/* script_sha.h - computes the SHA1 that names a script, in hexadecimal digits.
 *
 * EVAL brings the same few texts again and again, and a short script runs in less time than SHA1
 * takes. So a worker keeps the last texts with their names, and compares the whole text instead.
 *
 * Process: any that runs scripts; a struct script_shas belongs to one process. Locks: none. Fails:
 * never; without private memory it computes the name each time.
 */
#ifndef KVSTASH_LUA_SCRIPT_SHA_H
#define KVSTASH_LUA_SCRIPT_SHA_H

#include <stdbool.h>
#include <stddef.h>

#define SCRIPT_SHA 40 /* hexadecimal digits */

#define SCRIPT_TEXTS 64 /* texts that are kept; one takes the place of another with its hash */
#define SCRIPT_TEXT_MAX 16384u /* bytes of one that is kept */

struct script_shas {
    struct script_text {
        char *text; /* NULL: none yet */
        size_t n, room;
        char sha[SCRIPT_SHA];
    } kept[SCRIPT_TEXTS];
};

void script_sha(const char *text, size_t n, char sha[SCRIPT_SHA]);
/* The same, quicker for a text that came before. */
void script_shas_find(struct script_shas *s, const char *text, size_t n, char sha[SCRIPT_SHA]);
void script_shas_destroy(struct script_shas *s);

#endif
