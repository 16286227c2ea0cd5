/* conf_source.h - finds the tokens of libconfig's syntax in a text.
 *
 * libconfig parses the file, but forgets its comments and how a number was written. conf_edit.c
 * needs the first, and conf.c the second. This scanner knows nothing of what a token means.
 *
 * Process: master. Locks: none. Fails: returned.
 */
#ifndef KVSTASH_BASE_CONF_SOURCE_H
#define KVSTASH_BASE_CONF_SOURCE_H

#include <stdbool.h>

struct conf_source {
    const char *at, *end; /* the rest of the text, which stays the caller's */
};

/* Passes over blanks and comments. */
void conf_source_skip_blanks(struct conf_source *s);
/* Passes over one token: a string, a word, or a single character. False: the text has ended, or
 * ends inside the string. */
bool conf_source_skip_token(struct conf_source *s);

#endif
