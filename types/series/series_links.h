/* series_links.h - how the source and the destination of a rule name each other.
 *
 * The source has the rule with the destination's name, and the destination has the source's name.
 * A link counts only while both are series of the same database and agree. So DEL, expiry and
 * eviction need no code: the other end keeps a dead link until a writing command meets it.
 *
 * The other end may lie in a shard that the command does not hold. Then these functions ask for it
 * and fail (tx->want), and the command runs again. A writing command that calls them needs
 * CMD_FOLLOWS_LINKS in its row.
 *
 * Process: all that run commands. Locks: the key's shard. Crash: changes are the transaction's.
 */
#ifndef KVSTASH_TYPES_SERIES_LINKS_H
#define KVSTASH_TYPES_SERIES_LINKS_H

#include "types/series/series_key.h"

/* Does the command hold the shard of the key with this name? If not, it has asked for it. */
bool series_links_reach(struct cmd *c, struct series_text name);
/* The same for all that a series names. */
bool series_links_reach_all(struct cmd *c, const struct series *s);

/* Opens the destination of one of the source's rules. `name` must outlive *destination. False: the
 * link is dead, or series_failed. */
bool series_links_destination(struct cmd *c, struct series_key *source, struct series_text name,
    bool for_write, struct series_key *destination);
/* Opens the source of a series for reading, and finds its rule. False: as above, or there is
 * none. */
bool series_links_source(struct cmd *c, struct series_key *destination, struct series_key *source,
    struct series_rule *rule);
/* The series' labels with the links that count; the rules lie in `rules`. False: series_failed. */
bool series_links_alive(
    struct cmd *c, struct series_key *key, struct series_pack *rules, struct series_meta *meta);
/* The open bucket that the series' source has for it, as LATEST shows it. False: there is none with
 * a value, or series_failed. */
bool series_links_latest(struct cmd *c, struct series_key *destination, struct sample *latest);

/* ---- for RENAME and COPY of a series ---- */

/* Before the change: have the other ends room for the new name? False: an error was replied, or
 * series_failed. Both references are good afterwards. */
bool series_links_allow_rename(struct cmd *c, struct key_ref *from, struct key_ref *to);
/* After it: tells the other ends the new name. False: series_failed. */
bool series_links_renamed(struct cmd *c, const struct key_ref *from, const struct key_ref *to);
/* A copy that was just made loses its links. False: series_failed. */
bool series_links_clear(struct cmd *c, const struct key_ref *copy);

#endif
