/* starved.h - a replica whose stream finds no memory at one offset, again and again.
 *
 * A transaction may need more memory while it runs than its result does, and the primary may have
 * deleted much since. A full sync passes over that part of the stream. But it gives up the
 * replica's data, so the replica first asks the primary for INFO memory, and takes a full sync only
 * if those data fit here by a wide margin: old data are better than none.
 *
 * Process: replicator. Locks: none. Crash: the successor counts the failures from 0.
 */
#ifndef KVSTASH_REPLICATOR_STARVED_H
#define KVSTASH_REPLICATOR_STARVED_H

#include <stdbool.h>
#include <stdint.h>

struct starved {       /* all zero: no failure so far */
    uint64_t offset;   /* at which the stream has failed last */
    unsigned failures; /* there, in a row */
    /* From the primary's INFO, in bytes; `used` 0: it has not told. */
    uint64_t used, buffers, cold_plain, cold_stored;
};

/* What this server can take. */
struct starved_room {
    uint64_t capacity;  /* in bytes */
    bool compresses;    /* cold-compression */
    bool follows_redis; /* the primary's figures may be those of Redis */
};

/* The command or transaction at this offset has found no memory. */
void starved_note(struct starved *s, uint64_t offset);
/* Has that happened twice at this offset? Then the caller asks for INFO memory. */
bool starved_is_stuck(const struct starved *s, uint64_t offset);
/* Has it become stuck by the last failure? */
bool starved_is_news(const struct starved *s);
/* Takes a line of the reply. Unknown lines do no harm. */
void starved_take_info(struct starved *s, const char *line);
/* Do the primary's data fit? False, too, if it has not told their size. */
bool starved_data_fit(const struct starved *s, const struct starved_room *room);

#endif
