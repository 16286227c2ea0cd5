/* shm_account.h - counts how many of a shard's bytes belong to each database.
 *
 * A shard has accounts only while somebody needs them (database-limit). Blocks carry no mark of
 * their database. Instead a transaction names a payer, and what it allocates and frees from then on
 * goes to the payer's account. A look-up for writing names its database, so commands do nothing.
 * Code that allocates in a shard for another purpose names SHM_PAYER_NONE meanwhile.
 *
 * A block stays in its account until it is freed. So each item of the reclaim list, and each keep
 * of a snapshot, remembers its account, and the process that frees it names that account as the
 * payer. SWAPDB exchanges the databases' accounts, and these references stay right.
 *
 * An account has two sums. `bytes` is exact, and the region's check recounts it. `live` leaves out
 * what only waits to be freed or saved; it is what a limit applies to. Nobody knows the exact size
 * of a large value when it is unlinked, so `live` falls by an estimate. It is exact again as soon
 * as the shard's reclaim list is empty and no snapshot keeps anything there.
 *
 * Process: all that change the region. Locks: the shard's, except for shm_account_live. Crash:
 * class T. Fails: tx->want; the commit refuses then.
 */
#ifndef KVSTASH_SHM_SHM_ACCOUNT_H
#define KVSTASH_SHM_SHM_ACCOUNT_H

#include "shm/tx/shm_tx.h"

/* A payer is SHM_PAYER_NONE, shm_payer_of_db or shm_payer_of_remains. */
#define SHM_PAYER_NONE 0u
#define SHM_PAYER_REMAINS 0x8000u

/* Accounts have the numbers 1 .. databases in each shard; 0 is none. */
struct shm_account_sh {
    uint64_t bytes;  /* of account number row + 1 */
    int64_t live;    /* likewise; below 0 if an estimate was too high */
    uint64_t number; /* of the account that database number `row` has now */
};

/* T. shm_shard_sh.db_bytes refers to the first block. */
struct shm_accounts_sh {
    uint64_t next;      /* the block with the next SHM_ACCOUNTS_PER_BLOCK rows; 0: none */
    uint64_t estimated; /* in the first block: 1 if some `live` may differ from its `bytes` */
    struct shm_account_sh row[];
};
#define SHM_ACCOUNTS_PER_BLOCK 256u

/* For changes of a database's keys. The tree of function libraries has no account. */
static inline unsigned
shm_payer_of_db(unsigned db)
{
    return db + 1;
}

/* For work on blocks that no longer belong to an account's keys: unlinked values, a snapshot's old
 * versions. */
static inline unsigned
shm_payer_of_remains(unsigned account)
{
    return account ? SHM_PAYER_REMAINS | account : SHM_PAYER_NONE;
}

/* Charges the present payer with what the transaction has allocated and freed so far. */
void shm_account_charge(struct shm_tx *tx);

/* Names the payer from now on, also for later transactions. Returns the previous one. */
static inline unsigned
shm_account_pay(struct shm_tx *tx, unsigned payer)
{
    unsigned before = tx->payer;
    if (__builtin_expect(before != payer, 0)) {
        shm_account_charge(tx);
        tx->payer = (uint16_t)payer;
    }
    return before;
}

/* Does the shard have accounts? Without its lock this is a hint. */
static inline bool
shm_account_any(const struct shm_region *r, unsigned shard)
{
    return *(const volatile uint64_t *)&r->shards[shard].db_bytes != 0;
}

/* The number of a payer's account in a locked shard; 0: it has none. */
unsigned shm_account_number(const struct shm_region *r, unsigned shard, unsigned payer);
/* The row of a locked shard that has accounts; 0 <= row < databases. */
struct shm_account_sh *shm_account_row(const struct shm_region *r, unsigned shard, unsigned row);
/* A database's live bytes in all shards that have accounts. It takes no lock, so the sum is exact
 * except for transactions under way. */
uint64_t shm_account_live(const struct shm_region *r, unsigned db);

/* Notes that about so many bytes have left the payer's keys, and will be freed later. */
bool shm_account_leave(struct shm_tx *tx, unsigned shard, uint64_t bytes);
/* Notes that the database has lost all its keys. */
bool shm_account_flush(struct shm_tx *tx, unsigned shard, unsigned db);
/* Notes that two databases exchange their keys. */
bool shm_account_swap(struct shm_tx *tx, unsigned shard, unsigned a, unsigned b);

/* Gives a shard accounts, as the first change of the transaction. No snapshot may keep anything in
 * it. bytes: of each database's tree with all that it refers to (shm_check_db_bytes). */
bool shm_account_open(struct shm_tx *tx, unsigned shard, const uint64_t *bytes);
/* Does nothing wait to be freed or saved in the shard? Then nothing refers to its accounts. */
bool shm_account_is_settled(const struct shm_region *r, unsigned shard);
/* Takes the accounts from a settled shard, as the only change of the transaction. */
bool shm_account_close(struct shm_tx *tx, unsigned shard);

/* ---- for transactions themselves ---- */

/* The commit has freed the blocks of a shard with accounts, and charges the payer with the rest. */
bool shm_account_commit(struct shm_tx *tx, unsigned shard);
/* The transaction is back at a savepoint, before which everything was charged. */
void shm_account_rewind(struct shm_tx *tx);
/* The transaction was undone. */
void shm_account_forget(struct shm_tx *tx);

#endif
