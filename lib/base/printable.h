/* printable.h - bytes of strangers as text for the log: one line, printable ASCII, no quotes that
 * end early.
 *
 * \r, \n and \t stand as such, quotes and backslashes behind a backslash, other bytes as \xHH.
 * Process: any. Fails: never; what does not fit is cut between two bytes.
 */
#ifndef KVSTASH_BASE_PRINTABLE_H
#define KVSTASH_BASE_PRINTABLE_H

#include <stddef.h>

/* Writes at most room bytes with the NUL. Returns the text's length. */
size_t printable(char *to, size_t room, const char *bytes, size_t n);

#endif
