/* restore_keep.h - saves the data that a restore is about to replace.
 *
 * The copy is a snapshot (snapshot.h) on the tool's machine, so `kvstash-cli restore` can bring it
 * back. Data that an earlier run has left incomplete are not saved. If only some primaries of a
 * cluster have such data, each of the others gets a file of its own. No file is overwritten.
 *
 * Process: kvstash-cli. Fails: false, with a sentence in s->error.
 */
#ifndef KVSTASH_CLI_RESTORE_KEEP_H
#define KVSTASH_CLI_RESTORE_KEEP_H

#include "cli/restore/restore_servers.h"

/* Call it between BEGIN and MARK. o->at.first joins the run. `backup` is the restored file.
 * If one file has all former data, s->kept names it afterwards. */
bool restore_keep(struct restore_servers *s, const struct tool_options *o, const char *backup);

#endif
