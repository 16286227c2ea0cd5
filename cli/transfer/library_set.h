/* library_set.h - the libraries of functions that a backup of a cluster has met so far.
 *
 * Each primary has its own libraries. No server loads a file in which two libraries, or the
 * functions of two libraries, have the same name.
 *
 * Process: kvstash-cli.
 */
#ifndef KVSTASH_CLI_LIBRARY_SET_H
#define KVSTASH_CLI_LIBRARY_SET_H

#include <jansson.h>

#include "cli/transfer/primaries.h"

/* Zeroed is empty. */
struct library_set {
    json_t *checksums; /* of the code, by name */
    json_t *functions; /* the library of each function, by its name in lower case */
    json_t *listed;    /* such an object for each library of `listed_primary` */
    unsigned listed_primary;
    char why[LINK_ERROR_MAX];
};

enum library_verdict {
    LIBRARY_NEW,
    LIBRARY_KNOWN,
    LIBRARY_LEFT_OUT, /* it conflicts with an earlier one, or memory is short: `why` */
};

/* code: as FUNCTION LOAD takes it. Sends FUNCTION LIST to the primary that has it; if that fails,
 * only the names of libraries are compared. */
enum library_verdict library_set_add(struct library_set *set, const struct primaries *p,
    unsigned primary, const char *code, size_t len);
void library_set_destroy(struct library_set *set);

#endif
