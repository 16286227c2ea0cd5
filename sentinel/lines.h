/* lines.h - parses the "name:value" lines of INFO and KVSTASH STATE.
 *
 * A name is not empty. A value ends before \r or \n. Returned pointers point into the text.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_LINES_H
#define KVSTASH_SENTINEL_LINES_H

#include <stddef.h>
#include <stdint.h>

/* The value of this one line, and its length in bytes. NULL: the line has another name. */
const char *line_value(const char *line, const char *name, size_t *len);
/* The same for the first line with this name. NULL: there is none, or `text` is NULL. */
const char *lines_value(const char *text, const char *name, size_t *len);
/* As a number; 0: there is no such line. A negative one is its two's complement. */
uint64_t lines_number(const char *text, const char *name);
/* As a string, truncated to fit `size` bytes; "": there is no such line. */
void lines_copy(const char *text, const char *name, char *value, size_t size);

#endif
