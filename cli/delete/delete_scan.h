/* delete_scan.h - one scan of one server for kvstash-cli delete: SCAN, and UNLINK of each key.
 *
 * Each key has a command of its own, so that neither its slot nor the user's rights to it concern
 * another key.
 *
 * Process: kvstash-cli. Fails: with a sentence in the job's `error`.
 */
#ifndef KVSTASH_CLI_DELETE_SCAN_H
#define KVSTASH_CLI_DELETE_SCAN_H

#include "cli/delete/slot_coverage.h"
#include "cli/link.h"
#include "cli/progress.h"
#include "cli/tool_options.h"

enum delete_result {
    DELETE_DONE,
    DELETE_AGAIN,  /* the server is away, or refuses for a moment */
    DELETE_FAILED, /* another try would not help */
};

struct delete_job {
    const struct tool_options *options;
    struct progress progress;
    uint64_t keys;               /* deleted so far; in a dry run, found in this pass */
    uint64_t scans;              /* SCAN commands so far */
    uint64_t denied;             /* keys of this pass that the user may not delete */
    bool uses_del;               /* the server or the user has no UNLINK */
    bool has_lost_replies;       /* so `keys` may be too low */
    struct slot_set redirected;  /* in this pass; see slot_coverage_add */
    char denial[LINK_ERROR_MAX]; /* the server's words for a denied key */
    char error[LINK_ERROR_MAX];
};

/* Sends a command of `argc` C strings. With DELETE_DONE the caller owns *reply, which has this
 * type; else it is NULL. */
enum delete_result delete_ask(struct delete_job *job, struct link *link, int argc,
    const char *const *words, enum resp_type type, struct resp_value **reply);
/* claims: those of this primary of a cluster; it leaves keys of other slots. NULL: no cluster. */
enum delete_result delete_scan(
    struct delete_job *job, struct link *link, const struct slot_claims *claims);

#endif
