/* catalog.h - keeps the definitions of search indexes (the catalog) the same on all cluster nodes.
 *
 * catalog_log.h stores the catalog in etcd; tasks_catalog.c changes it for clients. Each primary's
 * agent compares its server with it, and sends the commands that are missing
 * (search/commands/search_cluster.h). These reach replicas and files as usual. The agent reads etcd
 * first, so an outdated copy never drops an index.
 *
 * The catalog wins, so a dropped index does not come back with a node that was down. But a node
 * adds the indexes that the catalog lacks if it has just joined or restored a backup, or if etcd
 * has no catalog. A node that knows no other has only its server's definitions.
 *
 * Until a server has received the catalog once, its cluster map has a flag, and it answers TRYAGAIN
 * for an index that it does not know.
 *
 * Process: sentinel, as a cluster's node. Fails: logged; it tries again each second.
 */
#ifndef KVSTASH_SENTINEL_CATALOG_H
#define KVSTASH_SENTINEL_CATALOG_H

#include "sentinel/node/catalog_log.h"
#include "sentinel/node/node.h"

struct catalog {
    struct catalog_log log; /* as last read from etcd */

    uint64_t sent, answered; /* numbers of transactions, of which one runs at a time */
    uint64_t written;        /* the last one that has changed the catalog */
    bool is_busy;
    int64_t failed_ms;
    struct catalog_change *change; /* the task of tasks_catalog.c; NULL: none */

    /* ---- this node's server ---- */
    struct peer *server; /* not own_server_peer: CLIENT PAUSE may delay these commands */
    enum { CATALOG_IDLE, CATALOG_ASKS_SERVER, CATALOG_ASKS_ETCD } step;
    uint64_t awaited;  /* CATALOG_ASKS_ETCD: the transaction */
    int64_t due_ms;    /* of the next comparison */
    bool has_offered;  /* it has no more indexes to add to the catalog */
    bool has_matched;  /* it has had the catalog since this node joined */
    char refusal[256]; /* its last error, until it equals the catalog */
};

void catalog_open(struct sentinel *s);
void catalog_close(struct sentinel *s);
void catalog_turn(struct sentinel *s);
/* Takes an item that was read from etcd. Ignores keys that are not the catalog's. */
void catalog_take(struct sentinel *s, const struct store_item *item);
/* Forgets the catalog, because etcd was replaced or has lost its data. */
void catalog_restart(struct sentinel *s);

/* Has etcd answered the transaction with this number, or a later one? If not, this starts a read;
 * call it again. The next transaction has the number `sent` + 1. */
bool catalog_is_read(struct sentinel *s, uint64_t number);
/* Replaces the catalog unless another node has changed it. Returns false if it cannot send a
 * transaction now. Otherwise the transaction has the number `sent`; after catalog_is_read,
 * `written` or `log.task` shows whether it succeeded. */
bool catalog_write(struct sentinel *s, const struct catalog_edit *edit);
/* Sends a server the commands that turn one catalog into another, and returns how many. `answer`
 * gets `s`. */
unsigned catalog_send_changes(struct sentinel *s, struct peer *server, const struct buf *from,
    const struct buf *to, peer_answer *answer);

#endif
