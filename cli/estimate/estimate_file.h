/* estimate_file.h - gives all keys of a file to a tally: an RDB, the base of an append-only file, or
 * JSON lines. Keys and fields that have expired are left out, as a server's load leaves them out.
 *
 * Process: kvstash-cli. Fails: a message on standard error.
 */
#ifndef KVSTASH_CLI_ESTIMATE_FILE_H
#define KVSTASH_CLI_ESTIMATE_FILE_H

#include "cli/estimate/tally.h"

enum estimate_file_result {
    ESTIMATE_FILE_WHOLE,
    ESTIMATE_FILE_PARTIAL, /* the tally has keys, but the file has more: commands or damage */
    ESTIMATE_FILE_FAILED,
};

/* "-" is standard input. quiet: show no progress. */
enum estimate_file_result estimate_file(struct tally *t, const char *path, bool quiet);

#endif
