/* wait_words.h - reads the command of a blocked client from its observer (wait.h) into private
 * memory.
 *
 * Process: workers, housekeeper. Locks: needs the keys' shards. Crash: changes nothing shared.
 */
#ifndef KVSTASH_WATCH_WAIT_WORDS_H
#define KVSTASH_WATCH_WAIT_WORDS_H

#include "lib/resp/resp_parse.h"
#include "runtime/watch/wait.h"

struct wait_words { /* all zero: no command */
    struct wait_what head;
    struct resp_arg *argv; /* one allocation, with the bytes after the arguments */
};

/* Copies the observer's command. False: no private memory. The caller frees *w in either case. */
bool wait_words_read(
    const struct shm_region *r, const struct shm_observer_sh *o, struct wait_words *w);
/* The same for n > 0 waits of one XREAD or XREADGROUP, which differ only in their last two words,
 * the key and the id: *w is one command for all these streams. */
bool wait_words_join_streams(const struct shm_region *r, const struct shm_observer_sh *const *wait,
    size_t n, struct wait_words *w);
void wait_words_free(struct wait_words *w);

/* Are two XREADGROUPs the same, but for the consumer? Then both find something, or neither. */
bool wait_words_ask_the_same(const struct wait_words *a, const struct wait_words *b);

#endif
