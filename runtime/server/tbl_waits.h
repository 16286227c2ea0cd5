/* tbl_waits.h - the table of wait events; included by wait_event.h and .c with WAIT defined.
 *
 *     WAIT(ID, name, limit_ms, sentence)
 *
 * `name` appears in INFO waits, in the label of the metrics and on the status page, so it never
 * changes. After `limit_ms` the request stops waiting for this reason; the code that holds it reads
 * the limit as WAIT_ID_LIMIT_MS. With 0 the wait lasts as long as its cause. The sentence tells an
 * operator what the request waits for, and what helps.
 *
 * tests/server/worker/test_wait_events.py provokes each row, and compares the table in
 * docs/troubleshooting.md with this one.
 */
/* rows, not statements: */
/* clang-format off */

/* other commands and clients */
WAIT(LOCK, "lock", 0,
    "A long command, script or transaction holds the key's shard. SLOWLOG names it.")
WAIT(OFFLOAD, "offload", 10000,
    "A long command waits for an offload worker. Raise offload-workers.")
WAIT(COMMAND, "command", 0,
    "The command waits for its own work elsewhere, as SAVE and MIGRATE do.")
WAIT(OUTPUT, "output", 0,
    "The client does not read its replies, so others go first.")
WAIT(MAILBOX, "mailbox", 0,
    "A worker is behind with messages for its subscribers or caching clients.")
WAIT(INDEXER, "indexer", 0,
    "A search index is behind the writes. Index fewer fields, or add cores.")

/* memory */
WAIT(EVICTION, "eviction", 0,
    "A write waits for room below maxmemory or database-limit. Raise the limit.")
WAIT(DEFRAG, "defrag", 50,
    "Fast writers wait while fragmented memory is compacted. Raise maxmemory.")
WAIT(COMPRESSION, "compression", 5000,
    "Memory is full, and cold-compression is still freeing some. Add memory.")
WAIT(REGION, "region", 10000,
    "The region is full, and memory may yet become free. Add memory, or delete keys.")
WAIT(ALLOCATION, "allocation", 0,
    "The housekeeper is late with new pages. Check for a CPU limit or swapping.")

/* saves and the disk */
WAIT(SNAPSHOT, "snapshot", 1000,
    "A save near maxmemory slows writers to its own speed. Use a faster disk.")
WAIT(LOG, "log", 0,
    "The append-only file or the replication stream is behind. Use a faster disk.")
WAIT(FSYNC, "fsync", 0,
    "With appendfsync always, a reply waits for the disk.")
WAIT(LOADING, "loading", 0,
    "The data are being loaded or replaced. A longer load answers LOADING.")

/* other servers */
WAIT(BACKPRESSURE, "backpressure", 0,
    "A replica is behind with writes, or a cluster's node with messages. Check its link.")
WAIT(QUORUM, "quorum", 0,
    "A reply waits until replicas have the write, for repl-timeout at most.")
WAIT(FAILOVER, "failover", 0,
    "The server has just changed its role, or waits for its lease as primary.")
WAIT(SLOT_MOVE, "slot_move", 0,
    "The key, or its slot, is being handed over to another node.")

/* operators */
WAIT(PAUSE, "pause", 0,
    "CLIENT PAUSE, or a planned change of the primary, holds the request.")
WAIT(SHUTDOWN, "shutdown", 0,
    "The server is shutting down, and takes no more writes.")
