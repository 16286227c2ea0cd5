/* display_text.h - turns clients' bytes (keys, arguments, names) into text that a page can display.
 *
 * Valid UTF-8 stays as it is. Control characters, characters that change the direction of text, and
 * invalid bytes become \xNN. The caller must still treat the result as text: it may look like HTML.
 *
 * Process: exporter. Locks: none.
 */
#ifndef KVSTASH_WEB_DISPLAY_TEXT_H
#define KVSTASH_WEB_DISPLAY_TEXT_H

#include <jansson.h>
#include <stddef.h>

/* whole: the length before the bytes were cut; an ellipsis stands for the missing ones. The caller
 * owns the result; NULL: no memory. */
json_t *display_text(const char *bytes, size_t len, size_t whole);

#endif
