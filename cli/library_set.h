/* library_set.h - the libraries of functions that a backup of a cluster has met so far.
 *
 * Each primary has its own libraries, and a file can have only one of each name.
 *
 * Process: kvstash-cli.
 */
#ifndef KVSTASH_CLI_LIBRARY_SET_H
#define KVSTASH_CLI_LIBRARY_SET_H

#include <jansson.h>

#include "cli/primaries.h"

/* Zeroed is empty. */
struct library_set {
    json_t *checksums; /* of the code, by name */
    char why[LINK_ERROR_MAX];
};

enum library_verdict {
    LIBRARY_NEW,
    LIBRARY_KNOWN,
    LIBRARY_LEFT_OUT, /* an earlier one has this name and other code, or memory is short: `why` */
};

/* code: as FUNCTION LOAD takes it. */
enum library_verdict library_set_add(
    struct library_set *set, const struct primary *from, const char *code, size_t len);
void library_set_destroy(struct library_set *set);

#endif
