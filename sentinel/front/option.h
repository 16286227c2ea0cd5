/* option.h - sets a group's single-valued options, from the configuration file or SENTINEL SET.
 *
 * Process: sentinel. Fails: returned.
 */
#ifndef KVSTASH_SENTINEL_OPTION_H
#define KVSTASH_SENTINEL_OPTION_H

#include <stddef.h>

#include "sentinel/sentinel.h"

struct option {
    const char *name;
    enum { OPTION_NUMBER, OPTION_TEXT, OPTION_SCRIPT } kind;
    size_t offset; /* in struct group */
    int64_t least; /* numbers go up to INT32_MAX */
};

/* NULL: there is none. */
const struct option *option_find(const char *name);
/* False: the value is not a number in the option's range. For a script, the caller must check that
 * it is executable. */
bool option_set(struct group *g, const struct option *o, const char *value);

#endif
