/* value_read.h - what the readers of a JSON line's value share (value_read.c, value_read_stream.c).
 *
 * Each returns false with a sentence in the reading's error. Process: kvstash-cli.
 */
#ifndef KVSTASH_CLI_VALUE_READ_H
#define KVSTASH_CLI_VALUE_READ_H

#include <stdio.h>

#include "cli/transfer/json_cut.h"
#include "cli/transfer/value_json.h"

/* A line while it is read. */
struct reading {
    struct value_reader *r;
    struct buf *out; /* the RDB value */
    unsigned form;
    bool foreign;            /* it names no database, as lines of this program do */
    int64_t expires_ms;      /* as a member with another name than ours says; -1: none does */
    struct json_part untold; /* the name of one that cannot be read */
    char *error;
};

/* Puts the sentence there; always false. */
static inline bool
reading_wrong(struct reading *g, const char *what)
{
    snprintf(g->error, VALUE_ERROR_MAX, "%s", what);
    return false;
}

/* json_members; the reader notes the names of members that are not known (value_json.h). */
bool reading_members(struct reading *g, struct json_part object, const char *const names[],
    struct json_part values[], size_t n);
bool reading_bytes(struct reading *g, struct json_part part, struct resp_arg *bytes);
bool reading_stream(struct reading *g, struct json_part value);

#endif
