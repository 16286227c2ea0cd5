/* data_token.h - tracks which primary wrote a server's data, and whether the data are complete.
 *
 * The data carry that primary's election token, and elections compare these tokens. Under sentinels
 * a restored backup gets one above all that were issued. A voting member restores by ordinary
 * writes instead (cli/restore/restore_member.h).
 *
 * Process: the replicator; the master and the loader at a start. Locks, clocks, sockets: none.
 * Fails: if the disk cannot be written, the files later have no token, or that of an older primary.
 */
#ifndef KVSTASH_TOPOLOGY_DATA_TOKEN_H
#define KVSTASH_TOPOLOGY_DATA_TOKEN_H

#include "lib/topology/election.h"
#include "lib/topology/votes_state.h"

/* A higher token in a file or a message is garbage: the next elections would exhaust the range. */
#define DATA_TOKEN_MOST (UINT64_MAX >> 2)

/* The server has loaded a full sync or its files. complete: they have all that it has
 * acknowledged. */
void data_token_set(const struct votes_store *s, uint64_t token, bool complete);
/* The server is the primary with this token, and its data belong to that term from now on. */
void data_token_own(const struct votes_store *s, uint64_t token);
/* The primary's stream has brought its token. caught_up: the data have reached the offset at which
 * that stream ended when the link began. */
void data_token_hear(const struct votes_store *s, uint64_t token, bool caught_up);
/* A candidate copies a member with newer data. Do its own data stay complete? */
bool data_token_stays_whole(const struct votes_sh *v);
enum election_memory data_token_memory(const struct votes_sh *v);

/* The ID with which a server that does not vote states positions in its files; never 0. It keeps
 * other shards and voting groups from taking them for their own. */
uint64_t data_token_managed_id(const char name[TOKEN_FILE_GROUP]);

/* A server of a group has loaded its files. */
struct data_token_files {
    uint64_t next;   /* the first log sequence number that they lack */
    uint64_t offset; /* in the stream; 0: not known */
    bool known;      /* they are this group's */
};
/* Returns their token; 0: not known. *whole: they end exactly at v->end. Clears v->loaded unless it
 * is a position under that token. */
uint64_t data_token_load(struct votes_sh *v, const struct token_file *f,
    const struct data_token_files *files, bool *whole);

/* ---- backups, under sentinels ---- */

/* Prepares the file for a start with a backup. now_s: seconds since 1970. */
void data_token_restore(struct token_file *f, uint64_t now_s);
bool data_token_is_restored(const struct token_file *f, uint64_t token);
/* A backup's token, until the group adopts it or this server replicates a primary; 0: none. */
uint64_t data_token_backup(const struct votes_store *s);
/* The group has gone on without the backup, which does not count any more. */
void data_token_drop_backup(const struct votes_store *s);

/* ---- tokens from outside the group ---- */

/* Does a voting server have its token from sentinels, or from a group that it has left? */
bool data_token_is_outside(const struct votes_store *s);
/* The group has a primary without these data, so they count as keys from before the group. */
void data_token_drop_outside(const struct votes_store *s);

#endif
