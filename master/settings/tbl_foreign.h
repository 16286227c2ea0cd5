/* tbl_foreign.h - the table of names that redis.conf and valkey.conf have gained since Redis 7.0,
 * and how this server treats them. directives.c includes it with this macro defined:
 *
 *     FOREIGN(name, since, kind, usual, text)
 *
 * usual: the value that needs no feature, so that the log does not mention it; NULL: there is none.
 * text: for SAME, our parameter; for IDLE, why it has no effect; for UNSUPPORTED, what would go
 * wrong, and what to do. Names that tools also read and set by CONFIG are parameters instead
 * (runtime/config/tbl_params.h). A name may end with '*'. Sources: CONFIG GET of the servers named;
 * for Redis 8.10 and later and for Valkey 9.2, their release notes and pull requests.
 */

/* ---- other names for parameters ---------------------------------------------------------------------------------------- */

/* ---- refused, because ignoring them would open the server or lose data
 * ------------------------- */

FOREIGN("preload-file", "Redis 8.10", UNSUPPORTED, "",
    "the server would start without these data: remove the setting, and start once with "
    "--restore-from")
FOREIGN("tls-expected-peer-name", "Redis 8.10", UNSUPPORTED, "",
    "the names in other servers' certificates are not checked: remove the setting, and trust only "
    "an authority of your own")
FOREIGN("tls-groups", "Redis 8.12", UNSUPPORTED, "",
    "clients could use any of OpenSSL's default groups: remove the setting if that is acceptable")
FOREIGN("tls-alt-*", "Valkey 9.2", UNSUPPORTED, "",
    "clients get only the certificate of tls-cert-file: remove the setting if all accept that one")
FOREIGN("role", "Valkey 9.2", UNSUPPORTED, NULL,
    "there are no ACL roles: give each user the role's rules as a selector in parentheses")
FOREIGN("json-auto-create-deep-paths", "Redis 8.12", UNSUPPORTED, "no",
    "JSON.SET does not create missing parents: let the application create them, then remove the "
    "setting")
FOREIGN("import-mode", "Valkey 8.1", UNSUPPORTED, "no",
    "keys would expire while they are imported: remove the setting if that is acceptable")

/* ---- without effect -------------------------------------------------------------------------------------------------------- */

FOREIGN("lazyexpire-nested-arbitrary-keys", "Redis 8.2", IDLE, "yes",
    "keys that expire within a command are always removed")
FOREIGN(
    "lua-enable-deprecated-api", "Redis 7.2", IDLE, "no", "scripts have the functions of Redis 7.0")
FOREIGN(
    "lua-enable-insecure-api", "Valkey 8.1", IDLE, "no", "scripts have the functions of Redis 7.0")
FOREIGN("events-per-io-thread", "Valkey 8.0", IDLE, "2",
    "the server uses worker processes, not I/O threads")
FOREIGN("io-threads-always-active", "Valkey 8.0", IDLE, "no",
    "the server uses worker processes, not I/O threads")
FOREIGN("min-io-threads-avoid-copy-reply", "Valkey 9.0", IDLE, "7",
    "the server uses worker processes, not I/O threads")
FOREIGN("min-string-size-avoid-copy-reply*", "Valkey 9.0", IDLE, NULL,
    "the server uses worker processes, not I/O threads")
FOREIGN("hash-seed", "Valkey 9.0", IDLE, "", "the order of SCAN does not depend on a seed")
FOREIGN("mptcp", "Valkey 9.0", IDLE, "no", "Multipath TCP is not supported")
FOREIGN("rdma-port", "Valkey 8.1", IDLE, "0", "clients connect over TCP, TLS or a unix socket")
FOREIGN("rdma-*", "Valkey 8.1", IDLE, NULL, "clients connect over TCP, TLS or a unix socket")
FOREIGN("enable-debug-assert", "Valkey 8.0", IDLE, "no", "it is for the server's own tests")
FOREIGN("debug-context", "Valkey 8.0", IDLE, "", "it is for the server's own tests")
FOREIGN("backupdirname", "Redis 8.10", IDLE, "backupdir",
    "there is no BACKUP command: use kvstash-cli snapshot")
FOREIGN("backup-sealed-ttl", "Redis 8.10", IDLE, "0",
    "there is no BACKUP command: use kvstash-cli snapshot")
FOREIGN("hash-min-template-entries", "Redis 8.10", IDLE, "0", "hashes do not share field names")
FOREIGN("hash-max-template-entries", "Redis 8.10", IDLE, "0", "hashes do not share field names")
FOREIGN("hash-rdb-load-*", "Redis 8.10", IDLE, "0", "hashes do not share field names")
FOREIGN("bgsave-default-method", "Valkey 9.2", IDLE, NULL, "snapshots never fork")
FOREIGN("forkless-*", "Valkey 9.2", IDLE, NULL, "snapshots never fork")
FOREIGN("hotkeys-top-k", "Valkey 9.2", IDLE, "0", "use HOTKEYS START to find hot keys")
FOREIGN("hotkeys-*", "Valkey 9.2", IDLE, NULL, "use HOTKEYS START to find hot keys")
FOREIGN("priority-preemptive-poll-interval-us", "Valkey 9.2", IDLE, "2000",
    "replication has a process of its own")
FOREIGN("maxmemory-scripts", "Valkey 9.2", IDLE, "0", "cached scripts have no limit in bytes")
FOREIGN("off-cpu-tracking", "Redis 8.12", IDLE, "yes", "the slow log has no processor times")
FOREIGN("bitmap-default-roaring", "Redis 8.12", IDLE, "no", "bitmaps are strings")
FOREIGN("stream-stats", "Redis 8.12", IDLE, "no", "INFO has no section on streams")
FOREIGN("json-legacy-rdb-depth-limit", "Redis 8.12", IDLE, "no",
    "commands and files have the same limit of depth")

/* ---- replication, cluster ------------------------------------------------------------------------------------------------ */

FOREIGN("repl-rdb-channel", "Redis 8.0", IDLE, "yes",
    "a full sync and the replication stream share one connection")
FOREIGN("repl-compression", "Valkey 9.2", IDLE, "no", "the replication stream is not compressed")
FOREIGN("repl-compression*", "Valkey 9.2", IDLE, NULL, "the replication stream is not compressed")
FOREIGN(
    "repl-throttling-enabled", "Valkey 9.2", IDLE, "no", "a slow replica does not slow down writes")
FOREIGN("cluster-replica-priority", "Valkey 9.2", IDLE, "0",
    "a failover does not rank replicas by this number")
FOREIGN("repl-mptcp", "Valkey 9.0", IDLE, "no", "replication uses TCP")
FOREIGN("cluster-announce-client-*", "Valkey 8.0", IDLE, NULL,
    "all clients get the address of cluster-announce-ip")
FOREIGN("cluster-bus-port-protected-mode", "Redis 8.10", IDLE, "no",
    "nodes do not use the cluster bus of Redis")
FOREIGN("cluster-config-save-behavior", "Valkey 9.1", IDLE, "sync",
    "the cluster's records are not kept in a file of this node")
FOREIGN("cluster-message-gossip-perc", "Valkey 9.0", IDLE, "10", "nodes do not gossip")
FOREIGN("cluster-ping-interval", "Redis 7.2", IDLE, "0", "nodes do not gossip")
FOREIGN("cluster-slot-migration-*", "Redis 8.4", IDLE, NULL,
    "slot migrations have their own limits, and the last 32 are remembered")
FOREIGN("slot-migration-max-failover-repl-bytes", "Valkey 9.0", IDLE, "0",
    "a slot migration completes when the target has all the data")

/* ---- of the modules that come with Redis 8 -------------------------------------------------------------------------------- */

FOREIGN("array-*", "Redis 8.8", IDLE, NULL, "kv-stash chooses the layout of arrays itself")
FOREIGN("search-*", "Redis 8.0", IDLE, NULL,
    "search has only the settings that CONFIG GET search-* lists")
FOREIGN("bf-*", "Redis 8.0", IDLE, NULL, "it belongs to a module, and modules cannot be loaded")
FOREIGN("cf-*", "Redis 8.0", IDLE, NULL, "it belongs to a module, and modules cannot be loaded")
FOREIGN("ts-*", "Redis 8.0", IDLE, NULL, "time series are built in, and have no such setting")

/* ---- of Valkey's modules -------------------------------------------------------------------- */

FOREIGN("bf.bloom-capacity", "Valkey 8.1", SAME, NULL, "bf-initial-size")
FOREIGN("bf.bloom-expansion", "Valkey 8.1", SAME, NULL, "bf-expansion-factor")
FOREIGN("bf.bloom-fp-rate", "Valkey 8.1", SAME, NULL, "bf-error-rate")
FOREIGN("bf.*", "Valkey 8.1", IDLE, NULL, "Bloom filters are built in, and have no such setting")
FOREIGN("json.*", "Valkey 8.1", IDLE, NULL, "JSON is built in, and has no such setting")
FOREIGN("search.*", "Valkey 8.1", IDLE, NULL,
    "search has only the settings that CONFIG GET search-* lists")

/* ---- of older versions ------------------------------------------------------------------------------------------------------- */

FOREIGN("gopher-enabled", "Redis 6.0", IDLE, "no", "Gopher is not supported")
#undef FOREIGN
