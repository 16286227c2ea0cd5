/* text.h - decodes text files to UTF-8, however their editor saved them: with a byte-order mark, in
 * UTF-16 with such a mark, or with only a carriage return at the end of each line.
 *
 * Process: any; but iconv(3) opens files, so a sealed worker cannot decode. Fails: returned.
 */
#ifndef KVSTASH_BASE_TEXT_H
#define KVSTASH_BASE_TEXT_H

#include <stdbool.h>
#include <stddef.h>

/* Does it begin with a byte-order mark of UTF-16? */
bool text_is_utf16(const char *bytes, size_t n);
/* The text in UTF-8 without its mark, NUL-terminated, owned by the caller; *len bytes. NULL with
 * errno: ENOMEM, or EILSEQ for damaged UTF-16. */
char *text_decode(const char *bytes, size_t n, size_t *len);
/* The offset of the first byte that is not valid UTF-8; n: all are valid. */
size_t text_first_invalid(const char *bytes, size_t n);

#endif
