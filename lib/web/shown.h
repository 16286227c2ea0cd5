/* shown.h - clients' bytes as text for people: keys, arguments, names.
 *
 * What is UTF-8 stays as it is; the bytes of control characters, of those that turn the
 * direction of others, and all that is no UTF-8, become \xNN. Who
 * shows the text must still treat it as text: it may look like HTML.
 *
 * Process: exporter. Locks: none.
 */
#ifndef KVSTASH_WEB_SHOWN_H
#define KVSTASH_WEB_SHOWN_H

#include <jansson.h>
#include <stddef.h>

/* whole: the length before the bytes were cut; what is missing is told by an ellipsis. The result
 * is the caller's; NULL: no memory. */
json_t *shown(const char *bytes, size_t len, size_t whole);

#endif
