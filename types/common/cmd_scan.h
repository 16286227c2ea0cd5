/* cmd_scan.h - the options that SCAN and its relatives share. */
#ifndef KVSTASH_COMMAND_CMD_SCAN_H
#define KVSTASH_COMMAND_CMD_SCAN_H

#include "runtime/call/cmd.h"

#define CMD_SCAN_COUNT 10 /* without COUNT */

struct cmd_scan_options {
    int64_t count;                /* entries to look at, about; the caller's default where it is not told */
    const struct resp_arg *match; /* pattern of names; NULL: all */
    int type;                     /* argument that names a type; 0: all */
    const char *names_word;       /* the caller's: the option that leaves values out; NULL: none */
    bool names_only;              /* it was given */
};

/* Reads COUNT, MATCH and (if has_type) TYPE from argument `first` on. False: the error reply was written. */
bool cmd_scan_options(struct cmd *c, int first, bool has_type, struct cmd_scan_options *o);

/* Writes the cursor for the position at which a scan goes on; that is the range's end if it is done. */
typedef void cmd_scan_cursor_fn(struct cmd *c, uint64_t next, const void *arg);
/* Replies as SCAN does, with keys from position `from` to before `end`; 0 is the end of all. It takes the locks. */
void cmd_scan_range(struct cmd *c, const struct cmd_scan_options *o, uint64_t from, uint64_t end, cmd_scan_cursor_fn *out_cursor,
    const void *arg);

/* The one slot of all keys that match. KEYSLOT_ANY: several slots, no pattern (NULL), or no cluster. */
unsigned cmd_scan_slot(const struct cmd *c, const struct resp_arg *match);

#endif
