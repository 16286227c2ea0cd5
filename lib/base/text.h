/* text.h - text files as UTF-8, however their editor saved them: with a byte-order mark, in UTF-16 as
 * Windows's programs do, or with a carriage return at the end of each line and nothing behind it.
 *
 * Process: any. Fails: no memory. A character that UTF-16 cannot mean becomes U+FFFD.
 */
#ifndef KVSTASH_BASE_TEXT_H
#define KVSTASH_BASE_TEXT_H

#include <stdbool.h>
#include <stddef.h>

enum text_form { TEXT_UTF8, TEXT_UTF16_LITTLE, TEXT_UTF16_BIG };

/* By its mark, whose bytes *mark tells, or without one by the zero bytes in its first two
 * characters. */
enum text_form text_form(const char *bytes, size_t n, size_t *mark);
/* The text in UTF-8 without its mark, NUL-terminated, owned by the caller; *len bytes. NULL: no
 * memory. */
char *text_decode(const char *bytes, size_t n, size_t *len);
/* Where the first byte is that UTF-8 cannot have there; n: it is all UTF-8. */
size_t text_first_wrong(const char *bytes, size_t n);

#endif
