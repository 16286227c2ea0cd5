/* exec_savepoint.h - savepoints: rolls back what a script or the commands of an EXEC have done,
 * while their transaction continues with its locks.
 *
 * The region, the log's record and the mail belong to the transaction (shm_tx_rollback_to). This
 * module adds what commands leave in private memory until the commit. It does not undo the
 * statistics, the slow log or MONITOR, which only report that they ran.
 *
 * Process: workers. Locks: those of the transaction, which it keeps. Crash: the transaction's.
 */
#ifndef KVSTASH_EXEC_EXEC_SAVEPOINT_H
#define KVSTASH_EXEC_EXEC_SAVEPOINT_H

#include "runtime/call/cmd.h"
#include "runtime/exec/ttl_rule.h"

struct exec_savepoint {
    bool in_tx;              /* else the transaction begins later, if at all */
    struct shm_savepoint at; /* large, so it is written only with in_tx */
    uint64_t dirty, freed_lazily, expired, expired_fields;
    unsigned ready_count, db;
    struct ttl_rule_mark ttl;
};

/* `outer` runs other commands (exec_block.h). A failure stands in tx->want. */
void exec_savepoint_set(struct exec_savepoint *sp, struct cmd *outer);
/* Undoes all that has happened since. It cannot fail, and it clears tx->want. */
void exec_savepoint_rollback(const struct exec_savepoint *sp, struct cmd *outer);
/* Declares that no rollback to it follows, so the transaction may reuse the memory that one would
 * need. */
static inline void
exec_savepoint_release(const struct exec_savepoint *sp, struct cmd *outer)
{
    if (sp->in_tx && outer->tx->active)
        shm_tx_release(outer->tx, &sp->at);
}

/* Does the reply that begins at `mark` call for a rollback? An error inside an array does not. */
static inline bool
exec_savepoint_is_error(const struct resp_out *out, size_t mark)
{
    return out->buf->len > mark && out->buf->data[mark] == '-';
}

#endif
