/* print.h - vsnprintf, several times faster for the conversions that replies mostly use.
 *
 * The C library sets up a stream for each call, and writes fractions with numbers of any length.
 * INFO alone makes hundreds of such calls. This module writes %s, %c, %d, %u, %ld, %lu, %.Nf and %%
 * itself, and passes a format with any other conversion, flag or width to the library.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_BASE_PRINT_H
#define KVSTASH_BASE_PRINT_H

#include <stdarg.h>
#include <stddef.h>

/* Arguments, text and result are those of vsnprintf. */
int print_to(char *to, size_t room, const char *format, va_list ap)
    __attribute__((format(printf, 3, 0)));

#endif
