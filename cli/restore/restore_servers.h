/* restore_servers.h - the primaries whose data a restore replaces, and a connection to each.
 *
 * Process: kvstash-cli. Fails: false or NULL, with a sentence in `error`.
 */
#ifndef KVSTASH_CLI_RESTORE_SERVERS_H
#define KVSTASH_CLI_RESTORE_SERVERS_H

#include <limits.h>
#include <pthread.h>

#include "cli/tool_options.h"
#include "cli/transfer/primaries.h"
#include "cli/transfer/value_pieces.h"
#include "lib/format/restore_receipts.h"

#define RESTORE_SILENT_MAX 64u
#define RESTORE_NAME_SHOWN 100u /* bytes of a key in a message */
#define RESTORE_ERROR_MAX (3 * LINK_ERROR_MAX)

struct restore_server {
    struct link link;
    pthread_mutex_t turn;         /* held from a request on `link` to its reply (restore_pings.h) */
    char name[LINK_HOST_MAX + 8]; /* "host:port", or a socket's path */
    bool marked;                  /* an earlier run has left its data incomplete */
    uint64_t log_bytes;           /* that the restore adds to an append-only file, at least */
    uint64_t snapshot_bytes;      /* of a snapshot of the new data, about; 0: not known */
    uint64_t evicted_keys;        /* its count before the import */
    /* By the numbers of its replicas: the check got no answer. Clients would wait for a new try. */
    bool is_silent[RESTORE_SILENT_MAX];
};

struct restore_replica {
    struct restore_server server;
    char host[LINK_HOST_MAX];
    bool is_open; /* false: the tool cannot reach it */
};

struct restore_servers {
    struct primaries *primaries; /* NULL: there is no cluster */
    struct restore_server *all;
    unsigned count;
    struct value_pieces_rules pieces; /* the check finds them (restore_requests.h) */
    uint32_t links_needed;    /* without a cluster: a bit for each of the import's connections */
    char host[LINK_HOST_MAX]; /* of the primary that a replica has named */
    char kept[PATH_MAX];      /* the file with the former data; "": there is none */
    char error[RESTORE_ERROR_MAX];
};

/* Connects to all primaries of the cluster; without --cluster to the server, or to its primary if
 * it is a read-only replica. `s` is zeroed. Call restore_servers_close in either case. */
bool restore_servers_open(struct restore_servers *s, const struct tool_options *o);
void restore_servers_close(struct restore_servers *s);
/* Does each slot still have the same primary? */
bool restore_servers_are_current(struct restore_servers *s);
/* Connects to the replica with this number in the primary's reply to INFO. False: there are no
 * more. Otherwise the caller closes its link. */
bool restore_servers_open_replica(struct restore_replica *replica,
    const struct restore_server *primary, const struct resp_value *info, unsigned number);

/* Sends the words, which end with NULL. The caller destroys the reply, which may be an error. NULL:
 * the connection is lost. Either failure is also put into s->error. */
struct resp_value *restore_servers_ask(
    struct restore_servers *s, struct restore_server *to, const char *const *words);
/* The same for a command that must succeed, and whose reply says no more. */
bool restore_servers_tell(
    struct restore_servers *s, struct restore_server *to, const char *const *words);
/* Sends KVSTASH RESTORE with this step and the receipt to the only primary. */
bool restore_servers_tell_receipt(
    struct restore_servers *s, const char *step, const struct restore_receipt *receipt);
#define RESTORE_WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

/* The value of a field in a reply to INFO, up to the reply's end; "": it has none. */
const char *restore_servers_field(const struct resp_value *info, const char *name);
/* The same as a number; 0: it has none. */
uint64_t restore_servers_number(const struct resp_value *info, const char *name);
/* As restore_servers_field, for the line about the replica with this number. */
const char *restore_servers_replica_line(const struct resp_value *info, unsigned number);
/* The value of a parameter. False, and "": the server does not tell it to this user. */
bool restore_servers_parameter(struct restore_servers *s, struct restore_server *server,
    const char *name, char value[PATH_MAX]);
/* The options with which another tool reaches this server. They borrow from `o` and `server`. */
struct tool_options restore_servers_options(
    const struct tool_options *o, const struct restore_server *server);
/* Sets s->error, and returns false. */
__attribute__((format(printf, 2, 3))) bool restore_servers_fail(
    struct restore_servers *s, const char *format, ...);

#endif
