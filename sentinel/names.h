/* names.h - a growable, NULL-terminated array of strings. An empty list may be NULL.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_NAMES_H
#define KVSTASH_SENTINEL_NAMES_H

#include <jansson.h>
#include <stdbool.h>

unsigned names_count(char *const *names);
bool names_have(char *const *names, const char *name);
/* Appends a copy. */
void names_add(char ***names, const char *name);
/* False: it was not there. */
bool names_drop(char ***names, const char *name);
/* Frees all; the list is NULL then. */
void names_clear(char ***names);
/* These convert to and from a JSON array. names_read replaces the old list. */
json_t *names_json(char *const *names);
void names_read(char ***names, const json_t *list);

#endif
