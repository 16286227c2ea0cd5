/* ttl_rule.h - gives written keys the default and the maximum time to live of database-ttl.
 *
 *     ttl_rule_refresh      between transactions: reads the parameter
 *     ttl_rule_note      from keyspace_changed: adds the key to a list in private memory
 *     ttl_rule_apply     before the commit: sets the expiries, and logs a PEXPIREAT for each
 *
 * The rule waits for the end of the transaction, so that MULTI and scripts behave as without it:
 * after INCR, TTL still answers -1 and EXPIRE NX still succeeds. Commands are logged as ever, and
 * the PEXPIREAT follows in the same record. Every version of kv-stash and Redis can replay that.
 *
 * Only the writes of a primary's clients count. Loaders, replicas, slots that arrive and a restore note
 * nothing, since their keys come with the times that another server gave them.
 *
 * Process: workers. Locks: the noted keys' shards, which the transaction has until it ends.
 * Crash: the expiry commits with the write, or neither does. Fails: tx->want.
 */
#ifndef KVSTASH_EXEC_TTL_RULE_H
#define KVSTASH_EXEC_TTL_RULE_H

#include "runtime/exec/keyspace.h"

/* Only for ttl_rule_refresh. */
void ttl_rule_read(struct engine *e);
/* Updates the rules, and EVENTS_TTL_RULE in exec_state.events. May take CONFIG. A process that
 * holds locks keeps the rules that it has. */
static inline void
ttl_rule_refresh(struct engine *e)
{
    if (__builtin_expect((config_number(e, PARAM_DATABASE_TTL) | e->exec.ttl.rules.n) != 0, 0))
        ttl_rule_read(e);
}

/* The command has changed this key. Call it only with EVENTS_TTL_RULE. */
void ttl_rule_note(struct cmd *c, const struct key_ref *key);
/* Applies the rules to the keys that the transaction has noted since the last call. Their writes
 * must be logged already. */
void ttl_rule_apply(struct cmd *c);
/* Only for ttl_rule_finish. */
void ttl_rule_finish_noted(struct cmd *c);
/* The same as ttl_rule_apply, if the commit follows. It empties the list. */
static inline void
ttl_rule_finish(struct cmd *c)
{
    if (__builtin_expect(c->engine->exec.ttl.list.len != 0, 0))
        ttl_rule_finish_noted(c);
}

/* For a savepoint: remember how much the running transaction has noted, and return to that. */
struct ttl_rule_mark {
    size_t noted, applied;
};
struct ttl_rule_mark ttl_rule_mark(struct engine *e);
void ttl_rule_rollback(struct engine *e, struct ttl_rule_mark mark);

#endif
