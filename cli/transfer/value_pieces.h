/* value_pieces.h - a large value as the short commands that make exactly this value, for a restore
 * (lib/format/restore_pieces.h). Only one long element, field or entry makes a long command.
 *
 * Process: kvstash-cli. Fails: a sentence.
 */
#ifndef KVSTASH_CLI_VALUE_PIECES_H
#define KVSTASH_CLI_VALUE_PIECES_H

#include "cli/transfer/value_commands.h"

/* What the servers of a restore take. With zeros, all values go whole. */
struct value_pieces_rules {
    uint64_t large_bytes; /* a longer value goes in pieces */
    uint64_t string_max;  /* bytes of a string that SETRANGE can make */
    uint32_t missing;     /* a bit for each of RESTORE_PIECES_COMMANDS that a server lacks */
    bool appends;         /* all servers know RESTORE ... APPEND */
};

/* The bytes of a key's value in the file, or, if that is more, those of its string or of a module's
 * longest string without compression. */
uint64_t value_pieces_unpacked_bytes(const struct item *item);
/* Is it a key with a large value? */
bool value_pieces_is_large(const struct value_pieces_rules *rules, const struct item *item);
/* Is it large and sound, do the servers know all commands for its pieces, and is none of them much
 * longer than the whole value? Reads all of a large value. */
bool value_pieces_apply(const struct value_pieces_rules *rules, const struct item *item);
/* Gives fn the commands for such a key. The first is EXISTS, which must return 0. False: fn has
 * stopped, or memory is short. */
bool value_pieces_make(const struct item *item, value_command_fn *fn, void *arg);
/* Makes a value with about 512 KB of the chunks of a time series, for an estimate of its memory. The
 * caller destroys `sample` in either case. False: the series is damaged, or memory is short. */
bool value_pieces_sample_series(const struct item *item, struct buf *sample);

#endif
