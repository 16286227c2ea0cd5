/* printable.h - escapes untrusted bytes for the log: one line of printable ASCII, with no bare
 * quotes.
 *
 * It writes \r, \n and \t as such, puts a backslash before quotes and backslashes, and writes other
 * bytes as \xHH.
 *
 * Process: any. Fails: never; it cuts a text that does not fit between two bytes.
 */
#ifndef KVSTASH_BASE_PRINTABLE_H
#define KVSTASH_BASE_PRINTABLE_H

#include <stddef.h>

/* Writes at most room bytes with the NUL. Returns the text's length. */
size_t printable(char *to, size_t room, const char *bytes, size_t n);

#endif
