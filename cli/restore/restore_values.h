/* restore_values.h - lets the primaries judge the values of a file (command/cmd_precheck.h).
 *
 * Every server holds strings, lists, sets, sorted sets, hashes and streams. So only values of other
 * types go to their primary, which takes them, refuses them, or leaves them out as a start would.
 *
 * The primaries also build a sample of all values, and say how much memory each took. The sample
 * has the keys that lie at equal distances in the file, so a key's chance grows with its size, and
 * a small file is weighed whole.
 *
 * Process: kvstash-cli. Fails: false, with a sentence in s->error.
 */
#ifndef KVSTASH_CLI_RESTORE_VALUES_H
#define KVSTASH_CLI_RESTORE_VALUES_H

#include "cli/restore/restore_plan.h"

struct restore_values {
    struct restore_servers *servers;
    struct restore_plan *plan;     /* gets the keys that are left out */
    struct restore_batch *batches; /* one for each primary */
    uint64_t stride;               /* bytes of the file between two samples */
    uint64_t payload_max;          /* bytes; the tool builds a longer value from commands */
};

/* Call restore_values_end in either case. */
bool restore_values_begin(struct restore_values *v, struct restore_servers *s,
    struct restore_plan *plan, uint64_t file_bytes, uint64_t payload_max);
/* False: this user may not ask the primary. */
bool restore_values_are_judged(const struct restore_values *v, unsigned primary);
/* Is a value of so many bytes short enough for a primary to build it as a sample? */
bool restore_values_can_weigh(const struct restore_values *v, uint64_t bytes);
/* `key` begins at the place `from` of the file, and takes at least least_bytes of memory. The
 * file's value is `scale` times as large as the one in `key`. */
bool restore_values_add(struct restore_values *v, unsigned primary, const struct item *key,
    double scale, uint64_t from, uint64_t least_bytes);
/* Waits for all answers. */
bool restore_values_drain(struct restore_values *v);
/* Then: the memory that the primary's keys will take, in bytes; rather too little than too much. */
uint64_t restore_values_bytes(const struct restore_values *v, unsigned primary);
void restore_values_end(struct restore_values *v);

#endif
