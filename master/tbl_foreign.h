/* tbl_foreign.h - names that redis.conf and valkey.conf have since Redis 7.0, and what becomes of them here; included by
 * directives.c with these defined:
 *
 *     FOREIGN(name, since, kind, usual, text)
 *
 * usual: the value with which a line asks for nothing, so that nothing is said of it; NULL: there is none.
 * text: of SAME the parameter that it is here; of IDLE why it has no effect; of UNSUPPORTED what would go wrong, and what to do.
 * A name may end with '*'. Facts: CONFIG GET of the servers named.
 */

/* ---- other names for parameters ---------------------------------------------------------------------------------------- */

/* ---- what would open the server or lose data if it were passed over ---------------------------------------------------- */

FOREIGN("tls-auth-clients-user", "Valkey 8.1", UNSUPPORTED, "off",
    "a client would be the user default, whatever his certificate says: leave it out, and let "
    "clients log in")
FOREIGN("unixsocketgroup", "Valkey 8.0", UNSUPPORTED, "",
    "the socket has the group that the server runs with: start the server with this one, and leave "
    "the line out")
FOREIGN("import-mode", "Valkey 8.1", UNSUPPORTED, "no",
    "keys would expire while they are imported: leave it out if that is meant")

/* ---- what it says is so here anyway ------------------------------------------------------------------------------------- */

FOREIGN("hide-user-data-from-log", "Redis 7.4", IGNORED, NULL,
    "only log-sample, which is off by default, shows requests")
FOREIGN("extended-redis-compatibility", "Valkey 8.0", IGNORED, NULL,
    "clients are always told what Redis 7.0 tells them")

/* ---- without effect -------------------------------------------------------------------------------------------------------- */

FOREIGN("locale-collate", "Redis 7.2", IDLE, "", "SORT ALPHA follows the environment's LC_COLLATE")
FOREIGN("set-max-listpack-entries", "Redis 7.2", IDLE, "128",
    "small sets of texts have no compact form of their own")
FOREIGN("set-max-listpack-value", "Redis 7.2", IDLE, "64",
    "small sets of texts have no compact form of their own")
FOREIGN("lazyexpire-nested-arbitrary-keys", "Redis 8.2", IDLE, "yes",
    "keys that expire within a command are always removed")
FOREIGN(
    "lua-enable-deprecated-api", "Redis 7.2", IDLE, "no", "scripts have the functions of Redis 7.0")
FOREIGN(
    "lua-enable-insecure-api", "Valkey 8.1", IDLE, "no", "scripts have the functions of Redis 7.0")
FOREIGN("max-new-connections-per-cycle", "Redis 7.4", IDLE, "10",
    "workers choose by themselves how many clients they accept at once")
FOREIGN("max-new-tls-connections-per-cycle", "Redis 7.4", IDLE, "1",
    "workers choose by themselves how many handshakes they do at once")
FOREIGN("events-per-io-thread", "Valkey 8.0", IDLE, "2", "workers take the place of threads")
FOREIGN("io-threads-always-active", "Valkey 8.0", IDLE, "no", "workers take the place of threads")
FOREIGN("prefetch-batch-max-size", "Valkey 8.0", IDLE, "16",
    "workers choose by themselves how many keys they look up at once")
FOREIGN(
    "min-io-threads-avoid-copy-reply", "Valkey 9.0", IDLE, "7", "workers take the place of threads")
FOREIGN("min-string-size-avoid-copy-reply*", "Valkey 9.0", IDLE, NULL,
    "workers take the place of threads")
FOREIGN("active-defrag-cycle-us", "Valkey 8.1", IDLE, "500",
    "active-defrag-cycle-min and -max say how much time moving takes")
FOREIGN("log-timestamp-format", "Valkey 8.0", IDLE, "legacy",
    "log-format chooses the form of the log's lines")
FOREIGN("rdb-version-check", "Valkey 8.1", IDLE, "strict",
    "a snapshot of a version that is not known here is refused")
FOREIGN("hash-seed", "Valkey 9.0", IDLE, "", "the order of SCAN does not follow from a seed")
FOREIGN("mptcp", "Valkey 9.0", IDLE, "no", "clients connect over TCP with one path")
FOREIGN("rdma-port", "Valkey 8.1", IDLE, "0", "clients connect over TCP, TLS or a unix socket")
FOREIGN("rdma-*", "Valkey 8.1", IDLE, NULL, "clients connect over TCP, TLS or a unix socket")
FOREIGN("tls-auto-reload-interval", "Valkey 9.1", IDLE, "0",
    "certificates are read anew at SIGHUP and CONFIG SET")
FOREIGN("enable-debug-assert", "Valkey 8.0", IDLE, "no", "it is for the server's own tests")
FOREIGN("debug-context", "Valkey 8.0", IDLE, "", "it is for the server's own tests")

/* ---- replication, cluster ------------------------------------------------------------------------------------------------ */

FOREIGN("repl-rdb-channel", "Redis 8.0", IDLE, "yes",
    "a full copy and what follows it use one connection")
FOREIGN("repl-mptcp", "Valkey 9.0", IDLE, "no", "replication uses TCP")
FOREIGN("replica-full-sync-buffer-limit", "Redis 8.0", IDLE, "0",
    "the server followed keeps what is written during a full copy")
FOREIGN("dual-channel-replication-enabled", "Valkey 8.0", IDLE, "no",
    "a full copy and what follows it use one connection")
FOREIGN("cluster-announce-human-nodename", "Redis 7.2", IDLE, "", "nodes are told by their ids")
FOREIGN("cluster-announce-client-*", "Valkey 8.0", IDLE, NULL,
    "all clients get the address of cluster-announce-ip")
FOREIGN("cluster-blacklist-ttl", "Valkey 8.0", IDLE, "60",
    "a node that was removed does not come back by itself")
FOREIGN("cluster-compatibility-sample-ratio", "Redis 8.0", IDLE, "0",
    "it counts commands for statistics alone")
FOREIGN("cluster-config-save-behavior", "Valkey 9.1", IDLE, "sync",
    "the cluster's records are not kept in a file of this node")
FOREIGN("cluster-manual-failover-timeout", "Valkey 8.1", IDLE, "5000",
    "a failover by hand has the time that SENTINEL gives it")
FOREIGN("lookahead", "Redis 8.8", IDLE, "16", "workers look ahead by 64 requests")
FOREIGN("key-memory-histograms", "Redis 8.8", IDLE, "no", "INFO has no histograms of keys' sizes")
FOREIGN("slowlog-entry-max-argc", "Redis 8.8", IDLE, "32", "the slow log keeps 32 arguments")
FOREIGN("slowlog-entry-max-string-len", "Redis 8.8", IDLE, "128",
    "the slow log keeps 128 bytes of an argument")
FOREIGN("aof-load-corrupt-tail-max-size", "Redis 8.8", IDLE, "0",
    "a damaged log stops the start, and kvstash-cli check --fix repairs it")
FOREIGN("cluster-message-gossip-perc", "Valkey 9.0", IDLE, "10", "nodes do not gossip")
FOREIGN("cluster-ping-interval", "Redis 7.2", IDLE, "0", "nodes do not gossip")
FOREIGN("cluster-slot-migration-*", "Redis 8.4", IDLE, NULL,
    "moves of slots have limits of their own, and the last 32 are remembered")
FOREIGN("slot-migration-max-failover-repl-bytes", "Valkey 9.0", IDLE, "0",
    "a move of slots ends when the target has everything")

/* ---- of the modules that come with Redis 8 -------------------------------------------------------------------------------- */

FOREIGN("vset-force-single-threaded-execution", "Redis 8.8", IDLE, "no",
    "a search runs in one thread anyway")
FOREIGN("array-*", "Redis 8.8", IDLE, NULL, "there are no arrays")
FOREIGN("search-*", "Redis 8.0", IDLE, NULL, "it belongs to a module, and modules cannot be loaded")
FOREIGN("bf-*", "Redis 8.0", IDLE, NULL, "it belongs to a module, and modules cannot be loaded")
FOREIGN("cf-*", "Redis 8.0", IDLE, NULL, "it belongs to a module, and modules cannot be loaded")
FOREIGN("ts-*", "Redis 8.0", IDLE, NULL, "it belongs to a module, and modules cannot be loaded")

/* ---- of older versions ------------------------------------------------------------------------------------------------------- */

FOREIGN("gopher-enabled", "Redis 6.0", IDLE, "no", "Gopher is not spoken")
#undef FOREIGN
