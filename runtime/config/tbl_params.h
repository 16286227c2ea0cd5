/* tbl_params.h - the table of parameters; included by param.h and param.c with PARAM_NUMBER and
 * PARAM_TEXT defined.
 *
 *     PARAM_NUMBER(id, name, alias, kind, default, flags, group, sentence)
 *     PARAM_TEXT(id, name, alias, kind, default, flags, group, sentence)
 *
 * Flags without their PARAM_ prefix; 0: none. The parameters that every command reads come first,
 * so that they share cache lines.
 */

/* ---- read by every command ------------------------------------------------------------------------------------------ */

PARAM_NUMBER(MAXMEMORY, "maxmemory", NULL, MEMORY(0, INT64_MAX), "0", UNSIGNED, STORAGE,
    "Memory limit above which keys are evicted (maxmemory-policy) or commands that need more "
    "memory are refused; with 0, auto-maxmemory sets the limit.")
PARAM_NUMBER(AUTO_MAXMEMORY, "auto-maxmemory", NULL, BOOL, "yes", OWN, STORAGE,
    "Limit the data to about seven eighths of the region if maxmemory is 0 or more than that.")
PARAM_NUMBER(SLOWLOG_LOG_SLOWER_THAN, "slowlog-log-slower-than", "commandlog-execution-slower-than",
    INT(-1, INT64_MAX, "microseconds"), "10000", 0, OBSERVABILITY,
    "Commands slower than this go into the slow log; 0 logs all commands, -1 none.")
PARAM_NUMBER(LATENCY_MONITOR_THRESHOLD, "latency-monitor-threshold", NULL,
    INT(0, INT64_MAX, "milliseconds"), "0", 0, OBSERVABILITY,
    "Events that take at least this long are recorded for LATENCY; 0 disables this.")
PARAM_NUMBER(LATENCY_TRACKING, "latency-tracking", NULL, BOOL, "yes", 0, OBSERVABILITY,
    "Keep a histogram of each command's time, for INFO latencystats and LATENCY HISTOGRAM.")
PARAM_NUMBER(HASH_MAX_LISTPACK_ENTRIES, "hash-max-listpack-entries", "hash-max-ziplist-entries",
    INT(0, INT64_MAX, "fields"), "512", 0, STORAGE,
    "A hash with more fields permanently loses its compact encoding.")
PARAM_NUMBER(HASH_MAX_LISTPACK_VALUE, "hash-max-listpack-value", "hash-max-ziplist-value",
    MEMORY(0, INT64_MAX), "64", 0, STORAGE,
    "A hash with a longer field or value permanently loses its compact encoding.")
PARAM_NUMBER(PROTO_MAX_BULK_LEN, "proto-max-bulk-len", NULL, MEMORY(1 << 20, INT64_MAX), "512mb", 0,
    LIMITS, "The longest single argument that a request may have.")
PARAM_NUMBER(CLIENT_QUERY_BUFFER_LIMIT, "client-query-buffer-limit", NULL,
    MEMORY(1 << 20, INT64_MAX), "1gb", 0, LIMITS,
    "Disconnect a client whose unfinished request exceeds this size.")

/* ---- server ----------------------------------------------------------------------------------------------------------- */

PARAM_NUMBER(PORT, "port", NULL, INT(0, 65535, ""), "6380", LISTENS, SERVER,
    "TCP port to listen on for clients; 0 disables it.")
PARAM_TEXT(BIND, "bind", NULL, CHECKED(param_check_bind, "up to 16 addresses"), "* -::*",
    LISTENS | MULTI, SERVER,
    "Addresses or host names to listen on; a name means all its local addresses. A leading '-' "
    "marks an optional address, '*' is all of IPv4, '::*' all of IPv6.")
PARAM_TEXT(BIND_SOURCE_ADDR, "bind-source-addr", NULL, STRING, "", IDLE, SERVER,
    "Address from which connections to other servers are made.")
PARAM_TEXT(UNIXSOCKET, "unixsocket", NULL, STRING, "", IMMUTABLE, SERVER,
    "Path of a unix socket on which clients are served too; empty for none.")
PARAM_NUMBER(UNIXSOCKETPERM, "unixsocketperm", NULL, OCTAL(0, 0777), "0", IMMUTABLE, SERVER,
    "Mode of the unix socket, octal; 0 leaves it to the umask.")
PARAM_TEXT(UNIXSOCKETGROUP, "unixsocketgroup", NULL, STRING, "", IMMUTABLE | OWN, SERVER,
    "Name of the group that gets the unix socket; empty for the server's own group.")
PARAM_NUMBER(TCP_BACKLOG, "tcp-backlog", NULL, INT(0, INT32_MAX, "connections"), "511", IMMUTABLE,
    SERVER, "Connections that may wait to be accepted, for each worker.")
PARAM_NUMBER(TCP_KEEPALIVE, "tcp-keepalive", NULL, INT(0, INT32_MAX, "seconds"), "300", 0, SERVER,
    "Idle time before TCP keepalive probes are sent; 0 disables them.")
PARAM_NUMBER(TIMEOUT, "timeout", NULL, INT(0, INT32_MAX, "seconds"), "0", 0, SERVER,
    "Disconnect a client that has been idle for this long; 0 disables this.")
PARAM_NUMBER(PROTECTED_MODE, "protected-mode", NULL, BOOL, "yes", 0, SERVER,
    "Refuse clients from other machines while there is no password.")
PARAM_TEXT(REQUIREPASS, "requirepass", NULL, STRING, "", SECRET | BINARY, SERVER,
    "Password of the user 'default'; empty lets everybody in.")
PARAM_NUMBER(DAEMONIZE, "daemonize", NULL, BOOL, "no", IMMUTABLE, SERVER,
    "Go to the background once the server is ready, and write the process id into pidfile.")
PARAM_TEXT(PIDFILE, "pidfile", NULL, STRING, "", IMMUTABLE, SERVER,
    "File that holds the master's process id while it runs; a daemon without this uses kvstash.pid "
    "in its data directory.")
PARAM_NUMBER(SUPERVISED, "supervised", NULL, WORD("upstart", "systemd", "auto", "no"), "no",
    IMMUTABLE, SERVER,
    "Supervisor to notify when the server is ready, reloads or shuts down; auto detects it.")
PARAM_NUMBER(DATABASES, "databases", NULL, INT(1, INT32_MAX, ""), "16", IMMUTABLE, SERVER,
    "Number of databases that SELECT can choose; at most 16384.")
PARAM_NUMBER(WORKERS, "workers", NULL, INT(0, 100, "processes"), "0", ASKED | OWN, SERVER,
    "Number of processes that serve clients; 0 starts one per core, as far as memory and limits "
    "allow. Clients stay connected when it changes.")
PARAM_NUMBER(WORKER_BALANCE, "worker-balance", NULL, WORD("load", "even"), "load", OWN, SERVER,
    "With load, clients share as few workers as their load needs, which saves processor time. With "
    "even, all workers get the same number of clients.")
PARAM_NUMBER(REQUEST_BATCH_DELAY, "request-batch-delay", NULL, INT(0, 1000, "microseconds"), "0",
    OWN, SERVER,
    "While many clients are active, a worker may pause this long to read several requests at once. "
    "This saves processor time, but slows callers whose pools rotate. Values up to 50 disable it.")
PARAM_NUMBER(OFFLOAD_WORKERS, "offload-workers", NULL, INT(0, 16, "processes"), "4",
    IMMUTABLE | OWN, SERVER,
    "Maximum number of long commands that run at once, each in a separate process started on "
    "demand. With 0 they run in the workers and block their other clients. Regions below 256 MB "
    "have no such processes.")
PARAM_NUMBER(WORKER_TIMEOUT, "worker-timeout", NULL, INT(100, INT32_MAX, "milliseconds"), "5000",
    OWN, SERVER,
    "Kill and replace a process that blocks others and makes no progress for this long. One that a "
    "signal has stopped while it sends to replicas gets only 100 ms.")
PARAM_NUMBER(SHUTDOWN_TIMEOUT, "shutdown-timeout", NULL, INT(0, INT32_MAX, "seconds"), "25", 0,
    SERVER, "How long a shutdown waits for a replica to take over, and for replicas to catch up.")
PARAM_NUMBER(SHUTDOWN_ON_SIGINT, "shutdown-on-sigint", NULL,
    FLAGS("default", "save", "nosave", "now", "force"), "default", MULTI, SERVER,
    "SHUTDOWN options to use on SIGINT.")
PARAM_NUMBER(SHUTDOWN_ON_SIGTERM, "shutdown-on-sigterm", NULL,
    FLAGS("default", "save", "nosave", "now", "force"), "default", MULTI, SERVER,
    "SHUTDOWN options to use on SIGTERM.")
PARAM_NUMBER(ENABLE_DEBUG_COMMAND, "enable-debug-command", NULL, WORD("no", "yes", "local"), "no",
    IMMUTABLE, SERVER, "Who may use DEBUG: nobody, everybody, or clients on this machine.")
PARAM_NUMBER(ENABLE_MODULE_COMMAND, "enable-module-command", NULL, WORD("no", "yes", "local"), "no",
    IMMUTABLE, SERVER, "Who may use MODULE.")
PARAM_NUMBER(ENABLE_PROTECTED_CONFIGS, "enable-protected-configs", NULL, WORD("no", "yes", "local"),
    "no", IMMUTABLE, SERVER, "Who may set protected parameters with CONFIG SET.")
PARAM_NUMBER(HZ, "hz", NULL, INT_WITHIN(0, INT32_MAX, 1, 500, "a second"), "10", 0, SERVER,
    "How often per second idle background tasks check for work; limited to between 1 and 500. "
    "Above 10, an idle server does not doze.")
PARAM_NUMBER(DYNAMIC_HZ, "dynamic-hz", NULL, BOOL, "yes", IDLE, SERVER,
    "Do background work more often when there are many clients; in kv-stash it always adapts.")
PARAM_NUMBER(IO_URING, "io-uring", NULL, BOOL, "yes", IMMUTABLE | OWN, SERVER,
    "Read and write the sockets of many clients with one system call, where the kernel allows "
    "that.")
PARAM_NUMBER(SEAL_WORKERS, "seal-workers", NULL, BOOL, "yes", IMMUTABLE | OWN, SERVER,
    "Forbid running workers and the replicator to open files, create processes and execute "
    "programs; set to no for debugging tools.")
PARAM_NUMBER(IO_THREADS, "io-threads", NULL, INT(1, 128, "threads"), "1", IMMUTABLE | IDLE, SERVER,
    "Number of network I/O threads; kv-stash uses workers instead.")
PARAM_NUMBER(IO_THREADS_DO_READS, "io-threads-do-reads", NULL, BOOL, "no", IMMUTABLE | IDLE, SERVER,
    "Use I/O threads for reads too.")
PARAM_NUMBER(ALWAYS_SHOW_LOGO, "always-show-logo", NULL, BOOL, "no", IMMUTABLE | IDLE, SERVER,
    "Show a logo in the log.")
PARAM_NUMBER(SET_PROC_TITLE, "set-proc-title", NULL, BOOL, "yes", IMMUTABLE, SERVER,
    "Show each process's role in its title.")
PARAM_TEXT(PROC_TITLE_TEMPLATE, "proc-title-template", NULL,
    CHECKED(param_check_title, "text with title variables in braces"),
    "{title} {listen-addr} {server-mode}", 0, SERVER,
    "Template for the title of the master process.")
PARAM_TEXT(REDIS_VERSION, "redis-version", NULL,
    CHECKED(param_check_redis_version, "a version of Redis from 7.0 on, like 7.0.15"),
    CONTROL_REDIS, IMMUTABLE | OWN, SERVER,
    "Redis version reported to clients; many use newer commands only if it is high enough. Below "
    "7.2, replies that changed in 7.2 keep their old form.")
PARAM_TEXT(AVAILABILITY_ZONE, "availability-zone", NULL,
    CHECKED(param_check_line, "text without control characters"), "", 0, SERVER,
    "The server's availability zone. HELLO and INFO show it, so that clients can read from "
    "replicas in their own zone. If it is empty, HELLO omits it.")
PARAM_NUMBER(OOM_SCORE_ADJ, "oom-score-adj", NULL, WORD("no", "yes", "relative", "absolute"), "no",
    0, SERVER, "Set which of the server's processes the kernel kills first when memory runs out.")
PARAM_TEXT(OOM_SCORE_ADJ_VALUES, "oom-score-adj-values", NULL,
    CHECKED(param_check_oom_values, "three numbers from -2000 to 2000"), "0 200 800", MULTI, SERVER,
    "Scores for oom-score-adj: master process of a primary, master process of a replica, workers.")
PARAM_TEXT(SERVER_CPULIST, "server_cpulist", "server-cpulist", STRING, "", IMMUTABLE | IDLE, SERVER,
    "Cores on which clients are served.")
PARAM_TEXT(BIO_CPULIST, "bio_cpulist", "bio-cpulist", STRING, "", IMMUTABLE | IDLE, SERVER,
    "Cores for background work.")
PARAM_TEXT(AOF_REWRITE_CPULIST, "aof_rewrite_cpulist", "aof-rewrite-cpulist", STRING, "",
    IMMUTABLE | IDLE, SERVER, "Cores for the rewrite of the append-only file.")
PARAM_TEXT(BGSAVE_CPULIST, "bgsave_cpulist", "bgsave-cpulist", STRING, "", IMMUTABLE | IDLE, SERVER,
    "Cores for snapshots.")
PARAM_TEXT(IGNORE_WARNINGS, "ignore-warnings", NULL, STRING, "", IDLE, SERVER,
    "Start-up warnings to ignore.")
PARAM_NUMBER(SOCKET_MARK_ID, "socket-mark-id", NULL, INT(0, UINT32_MAX, ""), "0", IMMUTABLE | IDLE,
    SERVER, "Mark of the server's sockets for the packet filter.")
PARAM_TEXT(ACLFILE, "aclfile", NULL, STRING, "", IMMUTABLE, SERVER,
    "User file that ACL LOAD reads and ACL SAVE writes; if empty, users are defined in the "
    "configuration file.")
PARAM_NUMBER(ACL_PUBSUB_DEFAULT, "acl-pubsub-default", NULL, WORD("allchannels", "resetchannels"),
    "resetchannels", 0, SERVER, "Which channels a new user may use.")
PARAM_NUMBER(ACL_REPLICATE, "acl-replicate", NULL, BOOL, "no", OWN, SERVER,
    "Send changes of users to replicas and to all nodes of a cluster, and keep them over restarts; "
    "replicas refuse such changes.")
PARAM_NUMBER(PROPAGATION_ERROR_BEHAVIOR, "propagation-error-behavior", NULL,
    WORD("ignore", "panic", "panic-on-replicas"), "ignore", IDLE, SERVER,
    "What to do when a command from the replication stream fails.")
PARAM_NUMBER(DISABLE_THP, "disable-thp", NULL, BOOL, "yes", IMMUTABLE | IDLE, SERVER,
    "Keep transparent huge pages away from private memory; for the region see hugepages.")

/* ---- limits ------------------------------------------------------------------------------------------------------------- */

PARAM_NUMBER(MAXCLIENTS, "maxclients", NULL, INT(1, UINT32_MAX, "clients"), "10000", 0, LIMITS,
    "Maximum number of connected clients, over all workers.")
PARAM_NUMBER(MAXCLIENTS_RESERVED, "maxclients-reserved", NULL, INT(0, UINT32_MAX, "clients"), "0",
    OWN, LIMITS,
    "So many of the maxclients places are kept for clients of priority-subnets and the unix "
    "socket; without either of these, none are kept.")
PARAM_TEXT(PRIORITY_SUBNETS, "priority-subnets", NULL,
    CHECKED(param_check_subnets, "IPv4 and IPv6 addresses, each with an optional /prefix length"),
    "", MULTI | OWN, LIMITS,
    "New clients from these addresses may use the places of maxclients-reserved, unless they come "
    "through leader-port.")
PARAM_NUMBER(CLIENT_OUTPUT_BUFFER_LIMIT, "client-output-buffer-limit", NULL, OUTPUT_LIMIT,
    "normal 0 0 0 slave 256mb 64mb 60 pubsub 32mb 8mb 60", MULTI, LIMITS,
    "Limits on pending replies per client class: disconnect at once above the first size, or after "
    "the given seconds above the second; 0 is no limit.")
PARAM_NUMBER(MAXMEMORY_CLIENTS, "maxmemory-clients", NULL, PERCENT(-100, INT64_MAX), "0", 0, LIMITS,
    "Memory limit for all clients together, above which the largest are disconnected; n% is a "
    "share of maxmemory.")
PARAM_NUMBER(BUSY_REPLY_THRESHOLD, "busy-reply-threshold", "lua-time-limit",
    INT(0, INT64_MAX, "milliseconds"), "5000", 0, LIMITS,
    "When a script has run this long, clients that need its keys get BUSY.")
PARAM_NUMBER(SEARCH_TIMEOUT, "search-timeout", NULL, INT(0, INT32_MAX, "milliseconds"), "5000", OWN,
    LIMITS,
    "A search that takes longer, or waits longer for its index to be built, gets an error; 0 sets "
    "no limit. A query's TIMEOUT overrides it.")
PARAM_NUMBER(SEARCH_DEFAULT_DIALECT, "search-default-dialect", NULL, INT(1, 4, ""), "1", OWN,
    LIMITS, "Default DIALECT for searches.")
PARAM_NUMBER(SEARCH_DEFAULT_SCORER, "search-default-scorer", NULL,
    WORD("BM25STD", "BM25STD.TANH", "BM25STD.NORM", "BM25", "TFIDF", "TFIDF.DOCNORM", "DISMAX",
        "DOCSCORE"),
    "BM25STD", OWN, LIMITS, "Default SCORER for searches.")
PARAM_NUMBER(SEARCH_MIN_PREFIX, "search-min-prefix", NULL, INT(1, INT64_MAX, "bytes"), "2", OWN,
    LIMITS, "A shorter prefix, suffix or infix in a search matches nothing.")
PARAM_NUMBER(SEARCH_MAX_PREFIX_EXPANSIONS, "search-max-prefix-expansions", NULL,
    INT(1, INT64_MAX, "terms"), "65536", OWN, LIMITS,
    "A search gets an error if its prefixes, patterns and fuzzy words together match more terms. "
    "Values below the default have no effect.")
PARAM_NUMBER(SEARCH_MAX_SEARCH_RESULTS, "search-max-search-results", NULL,
    INT(-1, INT64_MAX, "rows"), "1000000", OWN, LIMITS,
    "Largest offset and count in the LIMIT of FT.SEARCH; -1 sets no limit.")
PARAM_NUMBER(SEARCH_MAX_AGGREGATE_RESULTS, "search-max-aggregate-results", NULL,
    INT(-1, INT64_MAX, "rows"), "-1", OWN, LIMITS,
    "Largest offset and count in a LIMIT of FT.AGGREGATE and FT.HYBRID; -1 sets no limit.")
PARAM_NUMBER(SEARCH_INDEXERS, "search-indexers", NULL, INT(1, 8, "processes"), "1", IMMUTABLE | OWN,
    LIMITS,
    "Number of processes that build and merge search indexes, if any exist. Each index belongs to "
    "one process, so more only help with several large indexes.")
PARAM_NUMBER(SCRIPT_KILL_ROLLBACK, "script-kill-rollback", NULL, BOOL, "no", OWN, LIMITS,
    "Allow killing scripts that have written data; their changes are rolled back.")
PARAM_NUMBER(ROLLBACK_ON_ERROR, "rollback-on-error", NULL, BOOL, "no", OWN, LIMITS,
    "New connections start with CLIENT ROLLBACK-ON-ERROR ON: a transaction or script that fails "
    "changes nothing.")
PARAM_NUMBER(BUSY_SCOPE, "busy-scope", NULL, WORD("shards", "server"), "shards", OWN, LIMITS,
    "Which clients get BUSY during a slow script: those that need its shards, or all.")
PARAM_NUMBER(TRACKING_TABLE_MAX_KEYS, "tracking-table-max-keys", NULL, INT(0, INT64_MAX, "keys"),
    "1000000", 0, LIMITS, "Maximum number of keys tracked for client-side caching.")
PARAM_NUMBER(ACLLOG_MAX_LEN, "acllog-max-len", NULL, INT(0, INT64_MAX, "entries"), "128", 0, LIMITS,
    "Refusals that ACL LOG keeps; at most 512.")

/* ---- storage ------------------------------------------------------------------------------------------------------------ */

PARAM_NUMBER(SHARDS, "shards", NULL, INT(1, 512, ""), "64", IMMUTABLE | OWN, STORAGE,
    "Number of keyspace partitions, each with its own lock; a power of two, fixed when the region "
    "is created. If unset, more than 8 workers get at least 8 each, and a small region has fewer.")
PARAM_TEXT(REGION, "region", NULL, STRING, "", IMMUTABLE | OWN, STORAGE,
    "Shared memory file; if empty, a file in /dev/shm specific to the data directory, or anonymous "
    "memory if /dev/shm has no more than 64 MB.")
PARAM_NUMBER(REGION_SIZE, "region-size", NULL, MEMORY(0, INT64_MAX), "0", ASKED | OWN, STORAGE,
    "Maximum size of the region, allocated on demand; 0 uses what the machine allows.")
PARAM_NUMBER(REGION_KEEP, "region-keep", NULL, BOOL, "no", OWN, STORAGE,
    "Keep the region after a clean shutdown, so that the next start reuses its data.")
PARAM_NUMBER(HUGEPAGES, "hugepages", NULL, WORD("auto", "always", "never"), "auto", IMMUTABLE | OWN,
    STORAGE, "Whether huge pages for the region are used if available, required, or never used.")
PARAM_NUMBER(MAXMEMORY_POLICY, "maxmemory-policy", NULL,
    WORD("volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl", "allkeys-lru",
        "allkeys-lfu", "allkeys-random", "noeviction", "allkeys-lrfu", "volatile-lrm",
        "allkeys-lrm"),
    "noeviction", 0, STORAGE,
    "Which keys to evict when maxmemory is reached. allkeys-lrfu, which Redis lacks, keeps "
    "those with the most expected hits per byte. The two lrm policies evict the least recently "
    "modified keys; reads do not count.")
PARAM_TEXT(DATABASE_LIMIT, "database-limit", NULL,
    CHECKED(database_limit_check, "triples of a database, bytes and a value of maxmemory-policy"),
    "", MULTI | OWN, STORAGE,
    "Triples of a database, its memory limit and its own maxmemory-policy. A database over its "
    "limit evicts its own keys or refuses its own writes; 0 bytes sets only the policy. Lines of "
    "a redis.conf and options add up; CONFIG SET replaces all triples.")
PARAM_NUMBER(MAXMEMORY_SAMPLES, "maxmemory-samples", NULL, INT(1, INT32_MAX, "keys"), "5", 0,
    STORAGE, "Number of keys sampled for each eviction; allkeys-lrfu takes three times as many.")
PARAM_NUMBER(MAXMEMORY_EVICTION_TENACITY, "maxmemory-eviction-tenacity", NULL, INT(0, 100, ""),
    "10", 0, STORAGE, "How much time eviction may take from serving clients.")
PARAM_NUMBER(LFU_LOG_FACTOR, "lfu-log-factor", NULL, INT(0, INT32_MAX, ""), "10", 0, STORAGE,
    "How slowly the LFU access counter grows.")
PARAM_NUMBER(LFU_DECAY_TIME, "lfu-decay-time", NULL, INT(0, INT32_MAX, "minutes"), "1", 0, STORAGE,
    "Time after which the LFU access counter decays.")
PARAM_NUMBER(LIST_MAX_LISTPACK_SIZE, "list-max-listpack-size", "list-max-ziplist-size",
    INT(INT32_MIN, INT32_MAX, ""), "-2", IDLE, STORAGE,
    "Size of a list's nodes: a number of elements, or -1 to -5 for 4 to 64 KiB.")
PARAM_NUMBER(LIST_COMPRESS_DEPTH, "list-compress-depth", NULL, INT(0, INT32_MAX, "nodes"), "0",
    IDLE, STORAGE, "Nodes at each end of a list that are not compressed; 0 compresses none.")
PARAM_NUMBER(SET_MAX_INTSET_ENTRIES, "set-max-intset-entries", NULL, INT(0, INT64_MAX, "members"),
    "512", 0, STORAGE,
    "A set of integers with more members permanently loses its compact encoding.")
PARAM_NUMBER(ZSET_MAX_LISTPACK_ENTRIES, "zset-max-listpack-entries", "zset-max-ziplist-entries",
    INT(0, INT64_MAX, "members"), "128", 0, STORAGE,
    "A sorted set with more members permanently loses its compact encoding.")
PARAM_NUMBER(ZSET_MAX_LISTPACK_VALUE, "zset-max-listpack-value", "zset-max-ziplist-value",
    MEMORY(0, INT64_MAX), "64", 0, STORAGE,
    "A sorted set with a longer member permanently loses its compact encoding.")
PARAM_NUMBER(HLL_SPARSE_MAX_BYTES, "hll-sparse-max-bytes", NULL, MEMORY(0, INT64_MAX), "3000", 0,
    STORAGE, "A larger HyperLogLog is converted permanently to the dense encoding.")
PARAM_NUMBER(STREAM_IDMP_DURATION, "stream-idmp-duration", NULL, INT(1, 86400, "seconds"), "100", 0,
    STORAGE,
    "How long a stream remembers what a producer has sent (XADD with IDMP), unless XCFGSET "
    "overrides it.")
PARAM_NUMBER(STREAM_IDMP_MAXSIZE, "stream-idmp-maxsize", NULL, INT(1, 10000, "ids"), "100", 0,
    STORAGE, "How many ids of each producer a stream remembers, unless XCFGSET overrides it.")
PARAM_NUMBER(STREAM_NODE_MAX_BYTES, "stream-node-max-bytes", NULL, MEMORY(0, INT64_MAX), "4096", 0,
    STORAGE, "Maximum bytes in a stream node; 0 leaves only the built-in limit of about 8000.")
PARAM_NUMBER(STREAM_NODE_MAX_ENTRIES, "stream-node-max-entries", NULL, INT(0, INT64_MAX, "entries"),
    "100", 0, STORAGE, "Entries in one node of a stream; 0 is no limit.")
PARAM_NUMBER(ACTIVEREHASHING, "activerehashing", NULL, BOOL, "yes", IDLE, STORAGE,
    "Spend idle time on growing tables; in kv-stash they grow in bounded steps as they are used.")
PARAM_NUMBER(COLD_COMPRESSION, "cold-compression", NULL, BOOL, "no", OWN, STORAGE,
    "Compress idle strings and values of hashes, of 96 bytes to 1 MiB; when memory is short, "
    "others too.")
PARAM_NUMBER(COLD_AFTER, "cold-after", NULL, INT(0, INT32_MAX, "seconds"), "60", OWN, STORAGE,
    "Time without a use after which cold-compression compresses a value.")
PARAM_NUMBER(ACTIVEDEFRAG, "activedefrag", NULL, BOOL, "no", 0, STORAGE,
    "Move values to undo fragmentation.")
PARAM_NUMBER(ACTIVE_DEFRAG_IGNORE_BYTES, "active-defrag-ignore-bytes", NULL, MEMORY(1, INT64_MAX),
    "100mb", 0, STORAGE, "Fragmentation below this is left alone.")
PARAM_NUMBER(ACTIVE_DEFRAG_THRESHOLD_LOWER, "active-defrag-threshold-lower", NULL,
    INT(0, 1000, "percent"), "10", 0, STORAGE, "Fragmentation at which defragmentation starts.")
PARAM_NUMBER(ACTIVE_DEFRAG_THRESHOLD_UPPER, "active-defrag-threshold-upper", NULL,
    INT(0, 1000, "percent"), "100", 0, STORAGE,
    "Fragmentation at which defragmentation uses maximum effort.")
PARAM_NUMBER(ACTIVE_DEFRAG_CYCLE_MIN, "active-defrag-cycle-min", NULL, INT(1, 99, "percent"), "1",
    0, STORAGE, "Share of a core for defragmentation at the lower threshold.")
PARAM_NUMBER(ACTIVE_DEFRAG_CYCLE_MAX, "active-defrag-cycle-max", NULL, INT(1, 99, "percent"), "25",
    0, STORAGE, "Share of a core for defragmentation at the upper threshold.")
PARAM_NUMBER(ACTIVE_DEFRAG_MAX_SCAN_FIELDS, "active-defrag-max-scan-fields", NULL,
    INT(1, INT64_MAX, "fields"), "1000", IDLE, STORAGE,
    "Larger collections are defragmented incrementally.")
PARAM_NUMBER(JEMALLOC_BG_THREAD, "jemalloc-bg-thread", NULL, BOOL, "yes", IDLE, STORAGE,
    "Enable jemalloc's background thread; kv-stash does not use jemalloc.")
PARAM_TEXT(BF_ERROR_RATE, "bf-error-rate", NULL,
    CHECKED(param_check_error_rate, "a number between 0 and 1"), "0.01", 0, STORAGE,
    "False positive rate of a Bloom filter created by BF.ADD; capped at 0.25.")
PARAM_NUMBER(BF_INITIAL_SIZE, "bf-initial-size", NULL, INT(1, 1 << 30, "items"), "100", 0, STORAGE,
    "Capacity of a Bloom filter created by BF.ADD.")
PARAM_NUMBER(BF_EXPANSION_FACTOR, "bf-expansion-factor", NULL, INT(0, 32768, ""), "2", 0, STORAGE,
    "How much larger each further layer of a full Bloom filter is; 0: it does not grow.")
PARAM_NUMBER(CF_INITIAL_SIZE, "cf-initial-size", NULL, INT(2, 1 << 30, "items"), "1024", 0, STORAGE,
    "Capacity of a cuckoo filter created by CF.ADD.")
PARAM_NUMBER(CF_BUCKET_SIZE, "cf-bucket-size", NULL, INT(1, 255, "items"), "2", 0, STORAGE,
    "Items per bucket of a cuckoo filter; more improve the fill rate but raise false positives.")
PARAM_NUMBER(CF_MAX_ITERATIONS, "cf-max-iterations", NULL, INT(1, 65535, ""), "20", 0, STORAGE,
    "Maximum number of items that an insert relocates before a cuckoo filter grows.")
PARAM_NUMBER(CF_EXPANSION_FACTOR, "cf-expansion-factor", NULL, INT(0, 32768, ""), "1", 0, STORAGE,
    "How much larger each further part of a full cuckoo filter is; 0: it does not grow.")
PARAM_NUMBER(CF_MAX_EXPANSIONS, "cf-max-expansions", NULL, INT(1, 65536, ""), "32", 0, STORAGE,
    "Maximum number of sub-filters in a cuckoo filter.")
PARAM_NUMBER(TS_RETENTION_POLICY, "ts-retention-policy", NULL, INT(0, INT64_MAX, "milliseconds"),
    "0", 0, STORAGE, "Default RETENTION of a new time series; 0 keeps all samples.")
PARAM_NUMBER(TS_DUPLICATE_POLICY, "ts-duplicate-policy", NULL,
    WORD("block", "last", "first", "min", "max", "sum"), "block", 0, STORAGE,
    "Default DUPLICATE_POLICY of a new time series.")
PARAM_TEXT(TS_COMPACTION_POLICY, "ts-compaction-policy", NULL,
    CHECKED(compaction_policy_check, "rules such as avg:1M:7d, separated by semicolons"), "", 0,
    STORAGE,
    "Compaction rules for each time series that TS.ADD, TS.INCRBY or TS.DECRBY creates, as "
    "aggregator:bucket:retention[:alignment] with the units m (milliseconds), s, M, h and d.")
PARAM_NUMBER(TS_ENCODING, "ts-encoding", NULL, WORD("compressed", "uncompressed"), "compressed", 0,
    STORAGE, "Default ENCODING of a new time series.")
PARAM_NUMBER(TS_CHUNK_SIZE_BYTES, "ts-chunk-size-bytes", NULL, INT(48, 1048576, "bytes"), "4096", 0,
    STORAGE, "Default CHUNK_SIZE of a new time series, rounded down to a multiple of 8.")
PARAM_NUMBER(TS_IGNORE_MAX_TIME_DIFF, "ts-ignore-max-time-diff", NULL,
    INT(0, INT64_MAX, "milliseconds"), "0", 0, STORAGE,
    "Default maximum time difference for IGNORE in a new time series.")
PARAM_TEXT(TS_IGNORE_MAX_VAL_DIFF, "ts-ignore-max-val-diff", NULL,
    CHECKED(param_check_difference, "a number that is not negative"), "0", 0, STORAGE,
    "Default maximum value difference for IGNORE in a new time series.")
PARAM_NUMBER(LAZYFREE_LAZY_EVICTION, "lazyfree-lazy-eviction", NULL, BOOL, "no", 0, STORAGE,
    "Free evicted values in the background; in kv-stash large values always are.")
PARAM_NUMBER(LAZYFREE_LAZY_EXPIRE, "lazyfree-lazy-expire", NULL, BOOL, "no", 0, STORAGE,
    "Free expired values in the background; in kv-stash large values always are.")
PARAM_NUMBER(LAZYFREE_LAZY_SERVER_DEL, "lazyfree-lazy-server-del", NULL, BOOL, "no", 0, STORAGE,
    "Free overwritten values in the background; in kv-stash large values always are.")
PARAM_NUMBER(LAZYFREE_LAZY_USER_DEL, "lazyfree-lazy-user-del", NULL, BOOL, "no", 0, STORAGE,
    "Let DEL work as UNLINK; in kv-stash it always does.")
PARAM_NUMBER(LAZYFREE_LAZY_USER_FLUSH, "lazyfree-lazy-user-flush", NULL, BOOL, "no", 0, STORAGE,
    "Let FLUSHALL and FLUSHDB work as with ASYNC; in kv-stash they always do.")

/* ---- ttl ---------------------------------------------------------------------------------------------------------------- */

PARAM_TEXT(DATABASE_TTL, "database-ttl", NULL,
    CHECKED(param_check_database_ttl, "triples of a database, DEFAULT and MAX in seconds"), "",
    MULTI | OWN, TTL,
    "Triples of a database, a default and a maximum time to live; 0 is none. A key that a write "
    "leaves without a time to live gets DEFAULT, or else MAX, and no written key keeps more than "
    "MAX. Lines of a redis.conf and options add up; CONFIG SET replaces all triples.")
PARAM_NUMBER(ACTIVE_EXPIRE_EFFORT, "active-expire-effort", NULL, INT(1, 10, ""), "1", 0, TTL,
    "How much work each background cycle may spend on removing expired keys.")

/* ---- persistence -------------------------------------------------------------------------------------------------------- */

PARAM_TEXT(DIR, "dir", NULL, STRING, "kvstash-data", IMMUTABLE | PROTECTED, PERSISTENCE,
    "Data directory; created if it is missing.")
PARAM_TEXT(SAVE, "save", NULL,
    CHECKED(param_check_save, "pairs of seconds (at least 1) and changes (at least 0)"),
    "3600 1 300 100 60 10000", MULTI, PERSISTENCE,
    "Pairs of seconds and changes: save a snapshot when both are reached; empty for never.")
PARAM_TEXT(DBFILENAME, "dbfilename", NULL,
    CHECKED(param_check_file_name, "a file name without a directory"), "dump.rdb", PROTECTED,
    PERSISTENCE, "Name of the snapshot in the data directory.")
PARAM_NUMBER(RDBCOMPRESSION, "rdbcompression", NULL, BOOL, "yes", 0, PERSISTENCE,
    "Compress strings in snapshots.")
PARAM_NUMBER(RDBCHECKSUM, "rdbchecksum", NULL, BOOL, "yes", IMMUTABLE, PERSISTENCE,
    "Write and check the checksum of snapshots.")
PARAM_NUMBER(SANITIZE_DUMP_PAYLOAD, "sanitize-dump-payload", NULL, WORD("no", "yes", "clients"),
    "no", 0, PERSISTENCE,
    "Fully validate values before loading them: for RESTORE (clients), or for files too (yes); "
    "with no, they are checked while loading.")
PARAM_NUMBER(RDB_DIALECT, "rdb-dialect", NULL, WORD("redis", "valkey"), "redis", OWN, PERSISTENCE,
    "Format of hashes with expiring fields in snapshots and DUMP: for Redis 7.4 and later, or "
    "Valkey 9 and later. Both read files without such hashes.")
PARAM_NUMBER(RDB_SKIP_UNKNOWN, "rdb-skip-unknown", NULL, BOOL, "no", OWN, PERSISTENCE,
    "When loading a snapshot or an append-only file, skip and log data of missing modules and "
    "values that exceed a limit; with no, the load fails.")
PARAM_TEXT(RDB_SKIP_MODULES, "rdb-skip-modules", NULL, STRING, "", OWN | MULTI, PERSISTENCE,
    "Like rdb-skip-unknown, but only for these space-separated modules: search, or the name "
    "in the load error. Keys that can be loaded are never skipped.")
PARAM_NUMBER(RDB_DEL_SYNC_FILES, "rdb-del-sync-files", NULL, BOOL, "no", IDLE, PERSISTENCE,
    "Remove snapshots that were made for replication only.")
PARAM_NUMBER(RDB_SAVE_INCREMENTAL_FSYNC, "rdb-save-incremental-fsync", NULL, BOOL, "yes", 0,
    PERSISTENCE, "Sync a snapshot incrementally while it is written.")
PARAM_NUMBER(STOP_WRITES_ON_BGSAVE_ERROR, "stop-writes-on-bgsave-error", NULL, BOOL, "yes", 0,
    PERSISTENCE, "Refuse writes while snapshots fail.")
PARAM_NUMBER(APPENDONLY, "appendonly", NULL, BOOL_OR_AUTO, "auto", 0, PERSISTENCE,
    "Write every change into the append-only file. With auto, a server with save points does so, "
    "unless it has an allkeys policy, cluster-enabled or quorum-members; that file pauses where "
    "it would hinder writes.")
PARAM_TEXT(APPENDFILENAME, "appendfilename", NULL,
    CHECKED(param_check_file_prefix, "a file name without a directory"), "appendonly.aof",
    IMMUTABLE, PERSISTENCE, "Prefix for the names of the append-only file's parts.")
PARAM_TEXT(APPENDDIRNAME, "appenddirname", NULL,
    CHECKED(param_check_file_name, "a name without a directory"), "appendonlydir", IMMUTABLE,
    PERSISTENCE, "Directory of the append-only file's parts, in the data directory.")
PARAM_NUMBER(APPENDFSYNC, "appendfsync", NULL, WORD("everysec", "always", "no"), "everysec", 0,
    PERSISTENCE,
    "When to sync writes to disk: once a second, before they are acknowledged, or when the "
    "operating system decides. always needs appendonly yes.")
PARAM_NUMBER(NO_APPENDFSYNC_ON_REWRITE, "no-appendfsync-on-rewrite", NULL, BOOL, "no", 0,
    PERSISTENCE, "Do not sync the append-only file while a snapshot or a rewrite runs.")
PARAM_NUMBER(AUTO_AOF_REWRITE_PERCENTAGE, "auto-aof-rewrite-percentage", NULL,
    INT(0, INT32_MAX, "percent"), "100", 0, PERSISTENCE,
    "Growth at which the append-only file is rewritten; 0 is never.")
PARAM_NUMBER(AUTO_AOF_REWRITE_MIN_SIZE, "auto-aof-rewrite-min-size", NULL, MEMORY(0, INT64_MAX),
    "64mb", 0, PERSISTENCE, "A smaller append-only file is not rewritten.")
PARAM_NUMBER(AOF_LOAD_TRUNCATED, "aof-load-truncated", NULL, BOOL, "yes", 0, PERSISTENCE,
    "Start even if the append-only file is truncated.")
PARAM_NUMBER(AOF_USE_RDB_PREAMBLE, "aof-use-rdb-preamble", NULL, BOOL, "yes", IDLE, PERSISTENCE,
    "Begin a rewritten append-only file with a snapshot.")
PARAM_NUMBER(AOF_TIMESTAMP_ENABLED, "aof-timestamp-enabled", NULL, BOOL, "no", IDLE, PERSISTENCE,
    "Write timestamps to the append-only file; kv-stash always does.")
PARAM_NUMBER(AOF_KEEP_HOURS, "aof-keep-hours", NULL, INT(0, 1000000, "hours"), "0", 0, PERSISTENCE,
    "How long to keep an append-only file replaced by a rewrite, for --restore-until; after "
    "FLUSHALL or FLUSHDB it is kept for at least an hour.")
PARAM_NUMBER(AOF_KEEP_MAX_SIZE, "aof-keep-max-size", NULL, MEMORY(0, INT64_MAX), "16gb", 0,
    PERSISTENCE, "Limit for all replaced append-only files together; 0 keeps none.")
PARAM_NUMBER(AOF_REWRITE_INCREMENTAL_FSYNC, "aof-rewrite-incremental-fsync", NULL, BOOL, "yes", 0,
    PERSISTENCE, "Sync the append-only file incrementally while it is rewritten.")
PARAM_NUMBER(AOF_DISABLE_AUTO_GC, "aof-disable-auto-gc", NULL, BOOL, "no", 0, PERSISTENCE,
    "Keep parts of the append-only file that are no longer needed.")

/* ---- replication -------------------------------------------------------------------------------------------------------- */

PARAM_TEXT(REPLICAOF, "replicaof", "slaveof", CHECKED(param_check_replicaof, "a host and a port"),
    "", IMMUTABLE | MULTI | VITAL, REPLICATION,
    "Host and port of the primary to replicate; REPLICAOF changes it.")
PARAM_TEXT(MASTERUSER, "masteruser", "primaryuser", STRING, "", SECRET, REPLICATION,
    "User name for authenticating with the primary.")
PARAM_TEXT(MASTERAUTH, "masterauth", "primaryauth", STRING, "", SECRET | BINARY, REPLICATION,
    "Password for authenticating with the primary.")
PARAM_NUMBER(REPLICA_SERVE_STALE_DATA, "replica-serve-stale-data", "slave-serve-stale-data", BOOL,
    "yes", 0, REPLICATION, "Serve clients while the link to the primary is down.")
PARAM_NUMBER(REPLICA_READ_ONLY, "replica-read-only", "slave-read-only", BOOL, "yes", 0, REPLICATION,
    "Refuse client writes on a replica.")
PARAM_NUMBER(REPLICA_LAZY_FLUSH, "replica-lazy-flush", "slave-lazy-flush", BOOL, "no", IDLE,
    REPLICATION, "Free the old data in the background during a full sync.")
PARAM_NUMBER(REPLICA_IGNORE_MAXMEMORY, "replica-ignore-maxmemory", "slave-ignore-maxmemory", BOOL,
    "yes", IDLE, REPLICATION, "Ignore maxmemory on a replica and leave eviction to the primary.")
PARAM_NUMBER(REPLICA_IGNORE_DISK_WRITE_ERRORS, "replica-ignore-disk-write-errors", NULL, BOOL, "no",
    IDLE, REPLICATION, "Keep a replica running when it cannot write its files.")
PARAM_NUMBER(REPLICA_PRIORITY, "replica-priority", "slave-priority", INT(0, INT32_MAX, ""), "100",
    0, REPLICATION, "Priority of this replica in a failover; with 0 it is never promoted.")
PARAM_NUMBER(REPLICA_ANNOUNCED, "replica-announced", NULL, BOOL, "yes", 0, REPLICATION,
    "Show this replica to Sentinel's clients.")
PARAM_TEXT(REPLICA_ANNOUNCE_IP, "replica-announce-ip", "slave-announce-ip",
    CHECKED(param_check_line, "text without control characters"), "", 0, REPLICATION,
    "Address that a replica announces.")
PARAM_NUMBER(REPLICA_ANNOUNCE_PORT, "replica-announce-port", "slave-announce-port",
    INT(0, 65535, ""), "0", 0, REPLICATION, "Port that a replica announces.")
PARAM_NUMBER(REPL_BACKLOG_SIZE, "repl-backlog-size", NULL, MEMORY_WITHIN(1, INT64_MAX, 16384),
    "1mb", 0, REPLICATION, "Size of the replication backlog, kept for replicas that reconnect.")
PARAM_NUMBER(REPL_BACKLOG_TTL, "repl-backlog-ttl", NULL, INT(0, INT64_MAX, "seconds"), "3600", 0,
    REPLICATION, "How long the backlog is kept with no replica connected; 0 is forever.")
PARAM_NUMBER(REPL_BACKPRESSURE, "repl-backpressure", NULL, BOOL, "no", OWN, REPLICATION,
    "Slow writers down to the pace of a replica that lags but still reads.")
PARAM_NUMBER(REPL_TIMEOUT, "repl-timeout", NULL, INT(1, INT32_MAX, "seconds"), "60", 0, REPLICATION,
    "A replication link that was silent for this long is considered down.")
PARAM_NUMBER(REPL_PING_REPLICA_PERIOD, "repl-ping-replica-period", "repl-ping-slave-period",
    INT(1, INT32_MAX, "seconds"), "10", 0, REPLICATION, "How often the primary pings its replicas.")
PARAM_NUMBER(REPL_DISABLE_TCP_NODELAY, "repl-disable-tcp-nodelay", NULL, BOOL, "no", IDLE,
    REPLICATION, "Send fewer, larger packets to replicas.")
PARAM_NUMBER(REPL_DISKLESS_SYNC, "repl-diskless-sync", NULL, BOOL, "yes", IDLE, REPLICATION,
    "Send full syncs without writing a file.")
PARAM_NUMBER(REPL_DISKLESS_SYNC_DELAY, "repl-diskless-sync-delay", NULL,
    INT(0, INT32_MAX, "seconds"), "5", IDLE, REPLICATION,
    "Wait this long for more replicas before a full sync.")
PARAM_NUMBER(REPL_DISKLESS_SYNC_MAX_REPLICAS, "repl-diskless-sync-max-replicas", NULL,
    INT(0, INT32_MAX, "replicas"), "0", IDLE, REPLICATION,
    "Start a full sync at once when this many replicas are waiting; 0 disables this.")
PARAM_NUMBER(REPL_DISKLESS_LOAD, "repl-diskless-load", NULL,
    WORD("disabled", "on-empty-db", "swapdb"), "disabled", IDLE, REPLICATION,
    "Load a full sync without a file; kv-stash does so whenever it cannot write one in dir.")
PARAM_NUMBER(MIN_REPLICAS_TO_WRITE, "min-replicas-to-write", "min-slaves-to-write",
    INT(0, INT32_MAX, "replicas"), "0", VITAL, REPLICATION,
    "Refuse writes when fewer replicas than this are connected.")
PARAM_NUMBER(MIN_REPLICAS_MAX_LAG, "min-replicas-max-lag", "min-slaves-max-lag",
    INT(0, INT32_MAX, "seconds"), "10", 0, REPLICATION,
    "A replica that lags more than this does not count for min-replicas-to-write.")
PARAM_NUMBER(WRITE_QUORUM, "write-quorum", NULL, INT_OR_WORDS(1, 65, "servers", "in-sync", "auto"),
    "auto", 0, REPLICATION,
    "With auto, a primary in a cluster or under kvstash-sentinel replies when the replicas that "
    "keep "
    "up have the write, and only they are promoted; a cache does not wait. in-sync has no "
    "exceptions. "
    "1 never waits. A higher number also waits for so many servers, this one included.")
PARAM_TEXT(QUORUM_MEMBERS, "quorum-members", NULL,
    CHECKED(param_check_members, "up to 9 host:port pairs"), "", MULTI, REPLICATION,
    "The data servers of this group, this one included. They elect the primary, so that no "
    "acknowledged write is lost.")
PARAM_NUMBER(QUORUM_BOOTSTRAP, "quorum-bootstrap", NULL, BOOL, "yes", OWN, REPLICATION,
    "Start a new group if no server of quorum-members belongs to one. Set it to no while you "
    "remove or replace members.")
PARAM_TEXT(GROUP, "group", NULL,
    CHECKED(param_check_group, "up to 100 letters, digits, '.', '_' and '-'"), "", IMMUTABLE | OWN,
    REPLICATION,
    "With quorum-members: the server starts its own sentinel, and clients ask the sentinels for "
    "this name.")
PARAM_NUMBER(LEADER_PORT, "leader-port", NULL, INT(0, 65535, ""), "0", IMMUTABLE | OWN, REPLICATION,
    "With group: connections to this port are forwarded to the primary, and closed when the "
    "primary changes; 0 opens none.")
PARAM_NUMBER(SENTINEL_PORT, "sentinel-port", NULL, INT(0, 65535, ""), "0", IMMUTABLE | OWN,
    REPLICATION, "With group: the sentinel's port; 0 is port + 20000.")
PARAM_NUMBER(SENTINEL_DOWN_AFTER, "sentinel-down-after-milliseconds", NULL,
    INT(100, INT32_MAX, "milliseconds"), "5000", IMMUTABLE | OWN, REPLICATION,
    "With group: a server that is silent for this long is considered down.")
PARAM_TEXT(SENTINEL_ENGINE, "sentinel-engine", NULL,
    CHECKED(param_check_line, "comma-separated URLs"), "", IMMUTABLE | OWN, REPLICATION,
    "With group: an etcd that you run; if it is empty, the sentinels start their own.")
PARAM_TEXT(SENTINEL_ENGINE_USER, "sentinel-engine-user", NULL, STRING, "", IMMUTABLE | OWN,
    REPLICATION, "With sentinel-engine: the user name, if that etcd has authentication enabled.")
PARAM_TEXT(SENTINEL_ENGINE_PASSWORD, "sentinel-engine-password", NULL, STRING, "",
    IMMUTABLE | OWN | SECRET, REPLICATION, "The password of sentinel-engine-user.")
PARAM_TEXT(SENTINEL_PROMETHEUS_LISTEN, "sentinel-prometheus-listen", NULL,
    CHECKED(param_check_listen, "a port, or an address, ':' and a port"), "", IMMUTABLE | OWN,
    REPLICATION, "With group: where the sentinel serves its page and its metrics.")

/* ---- observability ------------------------------------------------------------------------------------------------------ */

PARAM_NUMBER(LOGLEVEL, "loglevel", NULL, WORD("debug", "verbose", "notice", "warning"), "notice", 0,
    OBSERVABILITY, "Minimum severity of logged messages.")
PARAM_NUMBER(LOG_FORMAT, "log-format", NULL, WORD("text", "logfmt", "json"), "text", OWN,
    OBSERVABILITY,
    "Form of the log's lines: as redis-server writes them, as key=value, or as JSON.")
PARAM_NUMBER(LOG_SAMPLE, "log-sample", NULL, INT(0, INT32_MAX, "commands"), "0", OWN, OBSERVABILITY,
    "Log one in this many commands, and all that are slow or fail; 0 logs none.")
PARAM_NUMBER(OTEL_TRACES_EXPORTER, "otel-traces-exporter", NULL, WORD("none", "otlp"), "none",
    IMMUTABLE | OWN, OBSERVABILITY,
    "Whether requests are traced and their spans sent to an OpenTelemetry collector.")
PARAM_TEXT(OTEL_EXPORTER_OTLP_ENDPOINT, "otel-exporter-otlp-endpoint", NULL,
    CHECKED(param_check_endpoint, "http:// or https:// and a host"), "http://localhost:4318", OWN,
    OBSERVABILITY, "The collector's address; spans go to v1/traces below it.")
PARAM_TEXT(OTEL_EXPORTER_OTLP_HEADERS, "otel-exporter-otlp-headers", NULL, STRING, "", SECRET | OWN,
    OBSERVABILITY, "Headers for the collector: comma-separated, percent-encoded name=value pairs.")
PARAM_NUMBER(OTEL_EXPORTER_OTLP_TIMEOUT, "otel-exporter-otlp-timeout", NULL,
    INT(1, INT32_MAX, "milliseconds"), "10000", OWN, OBSERVABILITY,
    "How long the collector may take to answer.")
PARAM_TEXT(OTEL_TRACES_SAMPLER_ARG, "otel-traces-sampler-arg", NULL,
    CHECKED(param_check_ratio, "a number from 0 to 1"), "0.01", OWN, OBSERVABILITY,
    "Share of the requests without a traceparent that are traced.")
PARAM_TEXT(OTEL_SERVICE_NAME, "otel-service-name", NULL, STRING, "kvstash", OWN, OBSERVABILITY,
    "What the server is called in traces.")
PARAM_TEXT(LOGFILE, "logfile", NULL, STRING, "", IMMUTABLE, OBSERVABILITY,
    "Log file, reopened on SIGUSR1 or after it is moved; empty logs to standard output.")
PARAM_NUMBER(SYSLOG_ENABLED, "syslog-enabled", NULL, BOOL, "no", IMMUTABLE, OBSERVABILITY,
    "Log to syslog as well.")
PARAM_NUMBER(ACL_AUDIT, "acl-audit", NULL, BOOL, "no", OWN, OBSERVABILITY,
    "Log logins, denied requests and changes to users; passwords are never logged.")
PARAM_TEXT(SYSLOG_IDENT, "syslog-ident", NULL, STRING, "redis", IMMUTABLE, OBSERVABILITY,
    "Program name in syslog.")
PARAM_NUMBER(SYSLOG_FACILITY, "syslog-facility", NULL,
    WORD("user", "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7"),
    "local0", IMMUTABLE, OBSERVABILITY, "Syslog facility.")
PARAM_NUMBER(SLOWLOG_MAX_LEN, "slowlog-max-len", "commandlog-slow-execution-max-len",
    INT(0, INT64_MAX, "entries"), "128", 0, OBSERVABILITY, "Entries that the slow log keeps.")
PARAM_NUMBER(COMMANDLOG_REQUEST_LARGER_THAN, "commandlog-request-larger-than", NULL,
    INT(-1, INT64_MAX, "bytes"), "1048576", OWN, OBSERVABILITY,
    "A larger request goes into the log of large requests (COMMANDLOG); -1 logs none.")
PARAM_NUMBER(COMMANDLOG_LARGE_REQUEST_MAX_LEN, "commandlog-large-request-max-len", NULL,
    INT(0, INT64_MAX, "entries"), "128", OWN, OBSERVABILITY,
    "Entries that the log of large requests keeps.")
PARAM_NUMBER(COMMANDLOG_REPLY_LARGER_THAN, "commandlog-reply-larger-than", NULL,
    INT(-1, INT64_MAX, "bytes"), "1048576", OWN, OBSERVABILITY,
    "A command with a larger reply goes into the log of large replies (COMMANDLOG); -1 logs none.")
PARAM_NUMBER(COMMANDLOG_LARGE_REPLY_MAX_LEN, "commandlog-large-reply-max-len", NULL,
    INT(0, INT64_MAX, "entries"), "128", OWN, OBSERVABILITY,
    "Entries that the log of large replies keeps.")
PARAM_TEXT(LATENCY_TRACKING_INFO_PERCENTILES, "latency-tracking-info-percentiles", NULL,
    CHECKED(param_check_percentiles, "numbers from 0 to 100"), "50 99 99.9", MULTI, OBSERVABILITY,
    "Percentiles that INFO latencystats shows.")
PARAM_TEXT(PROMETHEUS_LISTEN, "prometheus-listen", NULL,
    CHECKED(param_check_listen, "a port, or an address, ':' and a port"), "", IMMUTABLE | OWN,
    OBSERVABILITY,
    "HTTP address for Prometheus (/metrics) and the status page. Log in as a user who may run "
    "INFO, or SLOWLOG GET for the page; /health and /ready need no login. A port alone listens on "
    "127.0.0.1; empty disables it.")
PARAM_NUMBER(PROMETHEUS_TLS, "prometheus-tls", NULL, BOOL, "no", IMMUTABLE | OWN, OBSERVABILITY,
    "Serve prometheus-listen over HTTPS, using tls-cert-file. Unless tls-auth-clients is no, a "
    "client with a certificate signed by a CA in tls-ca-cert-file needs no password.")
PARAM_NUMBER(NOTIFY_KEYSPACE_EVENTS, "notify-keyspace-events", NULL, EVENTS, "", 0, OBSERVABILITY,
    "Which changes of keys are published: K on a channel for each key, E on one for each event, of "
    "the classes g$lshzxetda (A: all of them), n, m, o, c. S, T, I and V also name the fields of "
    "hashes.")
PARAM_TEXT(CHANGE_STREAM, "change-stream", NULL,
    CHECKED(change_rule_check, "up to 8 rules of the words STREAM DB PATTERN CLASSES MAXLEN"), "",
    MULTI | OWN, OBSERVABILITY,
    "Rules of the form STREAM DB PATTERN CLASSES MAXLEN. Each event of these classes on a matching "
    "key adds an entry to the stream, in the transaction of the change. CLASSES are letters of "
    "Ag$lshzxetda, and v for the values of expired keys. Lines of a redis.conf and options add up; "
    "CONFIG SET replaces all rules. Not for clusters.")
PARAM_NUMBER(CRASH_LOG_ENABLED, "crash-log-enabled", NULL, BOOL, "yes", 0, OBSERVABILITY,
    "Log which command a crashed process ran, and its stack.")
PARAM_NUMBER(CRASH_MEMCHECK_ENABLED, "crash-memcheck-enabled", NULL, BOOL, "yes", IDLE,
    OBSERVABILITY, "Test the memory after a crash.")
PARAM_NUMBER(CRASH_CORE, "crash-core", NULL, BOOL, "no", IDLE | OWN, OBSERVABILITY,
    "Let a crashed process leave a core dump; its locks stay held while it is written.")
PARAM_NUMBER(USE_EXIT_ON_PANIC, "use-exit-on-panic", NULL, BOOL, "no", HIDDEN | IDLE, OBSERVABILITY,
    "Exit quietly after a failed assertion.")
PARAM_NUMBER(WATCHDOG_PERIOD, "watchdog-period", NULL, INT(0, INT32_MAX, "milliseconds"), "0",
    HIDDEN | IDLE, OBSERVABILITY, "Log a stack trace of a slow command.")
PARAM_NUMBER(RDB_KEY_SAVE_DELAY, "rdb-key-save-delay", NULL,
    INT(INT32_MIN, INT32_MAX, "microseconds"), "0", HIDDEN, PERSISTENCE,
    "Delay per key when saving, for tests.")
PARAM_NUMBER(KEY_LOAD_DELAY, "key-load-delay", NULL, INT(INT32_MIN, INT32_MAX, "microseconds"), "0",
    HIDDEN, PERSISTENCE, "Delay per key when loading, for tests.")
PARAM_NUMBER(LOADING_PROCESS_EVENTS_INTERVAL_BYTES, "loading-process-events-interval-bytes", NULL,
    INT(1024, INT32_MAX, ""), "2097152", HIDDEN | IDLE, PERSISTENCE,
    "How often clients are served while loading.")

/* ---- of later versions of Redis and Valkey: tools read and set them (for files alone: master/settings/tbl_foreign.h) ---- */

PARAM_TEXT(LOCALE_COLLATE, "locale-collate", NULL, STRING, "", IDLE | OWN, SERVER,
    "Locale in which SORT ALPHA compares; in kv-stash it follows the environment's LC_COLLATE.")
PARAM_NUMBER(HIDE_USER_DATA_FROM_LOG, "hide-user-data-from-log", NULL, BOOL, "no", OWN,
    OBSERVABILITY,
    "Keep requests out of the log. They stay out with either value, unless log-sample is on.")
PARAM_NUMBER(SET_MAX_LISTPACK_ENTRIES, "set-max-listpack-entries", NULL,
    INT(0, INT64_MAX, "members"), "128", IDLE | OWN, STORAGE,
    "Members of a set of strings in the compact form; in kv-stash that limit is fixed.")
PARAM_NUMBER(SET_MAX_LISTPACK_VALUE, "set-max-listpack-value", NULL, INT(0, INT64_MAX, "bytes"),
    "64", IDLE | OWN, STORAGE,
    "Longest member of a set of strings in the compact form; in kv-stash that limit is fixed.")
PARAM_NUMBER(MAX_NEW_CONNECTIONS_PER_CYCLE, "max-new-connections-per-cycle", NULL,
    INT(1, 1000, "connections"), "10", IDLE | OWN, SERVER,
    "Clients accepted at once; in kv-stash the workers choose.")
PARAM_NUMBER(MAX_NEW_TLS_CONNECTIONS_PER_CYCLE, "max-new-tls-connections-per-cycle", NULL,
    INT(1, 1000, "connections"), "1", IDLE | OWN, SERVER,
    "TLS clients accepted at once; in kv-stash the workers choose.")
PARAM_TEXT(CLUSTER_ANNOUNCE_HUMAN_NODENAME, "cluster-announce-human-nodename", NULL, STRING, "",
    IDLE | OWN, CLUSTER, "A name for this node in logs; in kv-stash nodes go by their ids.")
PARAM_NUMBER(AOF_LOAD_CORRUPT_TAIL_MAX_SIZE, "aof-load-corrupt-tail-max-size", NULL,
    INT(0, INT64_MAX, "bytes"), "0", IDLE | OWN, PERSISTENCE,
    "Maximum size of a damaged append-only file tail to drop; kv-stash refuses to start instead.")
PARAM_NUMBER(ARRAY_SLICE_SIZE, "array-slice-size", NULL, INT(1, INT32_MAX, "elements"), "4096",
    IDLE | OWN, STORAGE, "Tunes Redis's layout of arrays; kv-stash chooses its own.")
PARAM_NUMBER(ARRAY_SPARSE_KMAX, "array-sparse-kmax", NULL, INT(0, INT32_MAX, "elements"), "10",
    IDLE | OWN, STORAGE, "Tunes Redis's layout of arrays; kv-stash chooses its own.")
PARAM_NUMBER(ARRAY_SPARSE_KMIN, "array-sparse-kmin", NULL, INT(0, INT32_MAX, "elements"), "5",
    IDLE | OWN, STORAGE, "Tunes Redis's layout of arrays; kv-stash chooses its own.")
PARAM_NUMBER(CLUSTER_COMPATIBILITY_SAMPLE_RATIO, "cluster-compatibility-sample-ratio", NULL,
    INT(0, 100, "percent"), "0", IDLE | OWN, CLUSTER,
    "Share of commands that are checked for keys of several slots, for statistics.")
PARAM_NUMBER(CLUSTER_SLOT_MIGRATION_HANDOFF_MAX_LAG_BYTES,
    "cluster-slot-migration-handoff-max-lag-bytes", NULL, MEMORY(0, INT64_MAX), "1mb", IDLE | OWN,
    CLUSTER,
    "Lag at which moving slots are handed over; in kv-stash moves have limits of their own.")
PARAM_NUMBER(CLUSTER_SLOT_MIGRATION_WRITE_PAUSE_TIMEOUT,
    "cluster-slot-migration-write-pause-timeout", NULL, INT(0, INT64_MAX, "milliseconds"), "10000",
    IDLE | OWN, CLUSTER,
    "How long writes wait for moving slots; in kv-stash moves have limits of their own.")
PARAM_NUMBER(KEY_MEMORY_HISTOGRAMS, "key-memory-histograms", NULL, BOOL, "no", IDLE | OWN,
    OBSERVABILITY, "Keep histograms of the memory of keys for INFO.")
PARAM_NUMBER(LOOKAHEAD, "lookahead", NULL, INT(1, INT32_MAX, "requests"), "16", IDLE | OWN, SERVER,
    "Requests that are read ahead; in kv-stash the workers choose.")
PARAM_NUMBER(REPLICA_FULL_SYNC_BUFFER_LIMIT, "replica-full-sync-buffer-limit", NULL,
    MEMORY(0, INT64_MAX), "0", OWN, REPLICATION,
    "New writes that a replica stores while it loads a full sync; 0 is half of the free disk "
    "space.")
PARAM_NUMBER(SLOWLOG_ENTRY_MAX_ARGC, "slowlog-entry-max-argc", NULL, INT(2, INT32_MAX, "arguments"),
    "32", IDLE | OWN, OBSERVABILITY,
    "Arguments that an entry of the slow log keeps; in kv-stash always 32.")
PARAM_NUMBER(SLOWLOG_ENTRY_MAX_STRING_LEN, "slowlog-entry-max-string-len", NULL,
    MEMORY(1, INT64_MAX), "128", IDLE | OWN, OBSERVABILITY,
    "Bytes of an argument that the slow log keeps; in kv-stash always 128.")
PARAM_NUMBER(VSET_FORCE_SINGLE_THREADED_EXECUTION, "vset-force-single-threaded-execution", NULL,
    BOOL, "no", IDLE | OWN, STORAGE,
    "Run commands on vector sets without threads; in kv-stash they use none.")
PARAM_NUMBER(ACTIVE_DEFRAG_CYCLE_US, "active-defrag-cycle-us", NULL, INT(0, 100000, "microseconds"),
    "500", IDLE | OWN, STORAGE, "Length of one step of activedefrag; in kv-stash always 500.")
PARAM_NUMBER(CLUSTER_BLACKLIST_TTL, "cluster-blacklist-ttl", NULL, INT(0, INT64_MAX, "seconds"),
    "60", IDLE | OWN, CLUSTER,
    "How long a removed node is kept out; in kv-stash it never comes back by itself.")
PARAM_NUMBER(CLUSTER_MANUAL_FAILOVER_TIMEOUT, "cluster-manual-failover-timeout", NULL,
    INT(1, INT32_MAX, "milliseconds"), "5000", IDLE | OWN, CLUSTER,
    "Timeout of CLUSTER FAILOVER; kv-stash uses the one set with SENTINEL.")
PARAM_NUMBER(DUAL_CHANNEL_REPLICATION_ENABLED, "dual-channel-replication-enabled", NULL, BOOL, "no",
    IDLE | OWN, REPLICATION,
    "Send a full sync on a connection of its own; in kv-stash there is one connection.")
PARAM_NUMBER(EXTENDED_REDIS_COMPATIBILITY, "extended-redis-compatibility", NULL, BOOL, "no", OWN,
    SERVER, "Answer with Redis's names. The server does so with either value.")
PARAM_NUMBER(LOG_TIMESTAMP_FORMAT, "log-timestamp-format", NULL,
    WORD("legacy", "iso8601", "milliseconds"), "legacy", IDLE | OWN, OBSERVABILITY,
    "Form of the time in the log; in kv-stash log-format chooses it.")
PARAM_NUMBER(PREFETCH_BATCH_MAX_SIZE, "prefetch-batch-max-size", NULL, INT(0, 128, "keys"), "16",
    IDLE | OWN, SERVER, "Keys that are looked up at once; in kv-stash the workers choose.")
PARAM_NUMBER(RDB_VERSION_CHECK, "rdb-version-check", NULL, WORD("strict", "relaxed"), "strict",
    IDLE | OWN, PERSISTENCE,
    "Whether to try snapshots of unknown versions; kv-stash always reads them, as far as it "
    "knows their types.")
PARAM_NUMBER(TLS_AUTO_RELOAD_INTERVAL, "tls-auto-reload-interval", NULL,
    INT(0, INT32_MAX, "seconds"), "0", OWN, TLS,
    "How often the server looks for renewed certificates and keys; 0 for never.")

/* ---- tls ---------------------------------------------------------------------------------------------------------------- */

PARAM_NUMBER(TLS_PORT, "tls-port", NULL, INT(0, 65535, ""), "0", LISTENS, TLS,
    "Port on which clients are served over TLS; 0 for none.")
PARAM_TEXT(TLS_CERT_FILE, "tls-cert-file", NULL, STRING, "", 0, TLS, "The server's certificate.")
PARAM_TEXT(
    TLS_KEY_FILE, "tls-key-file", NULL, STRING, "", 0, TLS, "Key of the server's certificate.")
PARAM_TEXT(TLS_KEY_FILE_PASS, "tls-key-file-pass", NULL, STRING, "", SECRET, TLS,
    "Password for tls-key-file.")
PARAM_TEXT(TLS_CLIENT_CERT_FILE, "tls-client-cert-file", NULL, STRING, "", 0, TLS,
    "Certificate for connections to other servers.")
PARAM_TEXT(TLS_CLIENT_KEY_FILE, "tls-client-key-file", NULL, STRING, "", 0, TLS,
    "Private key for tls-client-cert-file.")
PARAM_TEXT(TLS_CLIENT_KEY_FILE_PASS, "tls-client-key-file-pass", NULL, STRING, "", SECRET, TLS,
    "Password for tls-client-key-file.")
PARAM_TEXT(TLS_CA_CERT_FILE, "tls-ca-cert-file", NULL, STRING, "", 0, TLS,
    "CA certificates used to verify clients and other servers.")
PARAM_TEXT(
    TLS_CA_CERT_DIR, "tls-ca-cert-dir", NULL, STRING, "", 0, TLS, "Directory of CA certificates.")
PARAM_TEXT(TLS_DH_PARAMS_FILE, "tls-dh-params-file", NULL, STRING, "", 0, TLS,
    "Parameters for old Diffie-Hellman ciphers.")
PARAM_NUMBER(TLS_AUTH_CLIENTS, "tls-auth-clients", NULL, WORD("no", "yes", "optional"), "yes", 0,
    TLS, "Whether clients must show a certificate.")
PARAM_NUMBER(TLS_AUTH_CLIENTS_USER, "tls-auth-clients-user", NULL, WORD("off", "CN", "URI"), "off",
    OWN, TLS,
    "Log a client in as the user that its certificate names: by the common name, or by a URI among "
    "the alternative names.")
PARAM_TEXT(
    TLS_PROTOCOLS, "tls-protocols", NULL, STRING, "", 0, TLS, "Versions of TLS that are allowed.")
PARAM_TEXT(TLS_CIPHERS, "tls-ciphers", NULL, STRING, "", 0, TLS, "Ciphers up to TLS 1.2.")
PARAM_TEXT(TLS_CIPHERSUITES, "tls-ciphersuites", NULL, STRING, "", 0, TLS, "Ciphers of TLS 1.3.")
PARAM_NUMBER(TLS_PREFER_SERVER_CIPHERS, "tls-prefer-server-ciphers", NULL, BOOL, "no", 0, TLS,
    "Choose the cipher by the server's order.")
PARAM_NUMBER(TLS_SESSION_CACHING, "tls-session-caching", NULL, BOOL, "yes", 0, TLS,
    "Let clients resume sessions.")
PARAM_NUMBER(TLS_SESSION_CACHE_SIZE, "tls-session-cache-size", NULL, INT(0, INT32_MAX, "sessions"),
    "20480", 0, TLS, "Sessions remembered.")
PARAM_NUMBER(TLS_SESSION_CACHE_TIMEOUT, "tls-session-cache-timeout", NULL,
    INT(0, INT32_MAX, "seconds"), "300", 0, TLS, "How long TLS sessions are cached.")
PARAM_NUMBER(TLS_REPLICATION, "tls-replication", NULL, BOOL, "no", 0, TLS,
    "Connect to the primary over TLS.")
PARAM_NUMBER(TLS_CLUSTER, "tls-cluster", NULL, BOOL, "no", 0, TLS,
    "Use TLS on the cluster's bus, and for MIGRATE unless it names a plain port.")

/* ---- cluster ------------------------------------------------------------------------------------------------------------ */

PARAM_NUMBER(CLUSTER_ENABLED, "cluster-enabled", NULL, BOOL, "no", IMMUTABLE | VITAL, CLUSTER,
    "Run as a cluster node.")
PARAM_NUMBER(CLUSTER_AGENT, "cluster-agent", NULL, BOOL, "yes", IMMUTABLE | OWN | HIDDEN, CLUSTER,
    "Start kvstash-sentinel --node, which talks to the other nodes; with no, another program must "
    "supply the cluster map.")
PARAM_TEXT(CLUSTER_CONFIG_FILE, "cluster-config-file", NULL, STRING, "nodes.conf", IMMUTABLE,
    CLUSTER, "File in which a node keeps what it knows of the cluster.")
PARAM_NUMBER(CLUSTER_PORT, "cluster-port", NULL, INT(0, 65535, ""), "0", IMMUTABLE, CLUSTER,
    "Port of the bus; 0 is port + 10000.")
PARAM_NUMBER(CLUSTER_NODE_TIMEOUT, "cluster-node-timeout", NULL, INT(0, INT64_MAX, "milliseconds"),
    "15000", 0, CLUSTER, "A node that was silent for this long is considered down.")
PARAM_TEXT(CLUSTER_MEMBERS, "cluster-members", NULL,
    CHECKED(param_check_nodes, "hosts, such as node-{0..5} or 10.0.0.1:6379"), "", MULTI | OWN,
    CLUSTER,
    "The nodes of the cluster, this one included. They form it by themselves, and a new, empty "
    "node replaces the one that had its name.")
PARAM_NUMBER(CLUSTER_REPLICAS, "cluster-replicas", NULL, INT(0, 999, "replicas"), "0", OWN, CLUSTER,
    "Replicas that each primary gets when nodes of cluster-members form or join the cluster.")
PARAM_TEXT(FAILURE_DOMAIN, "failure-domain", NULL,
    CHECKED(param_check_hostname, "letters, digits, '-' and '.'"), "", OWN, CLUSTER,
    "The machine or zone of this node; without it, its address. The members of etcd, and a primary "
    "and its replicas, get different ones if they can.")
PARAM_TEXT(CLUSTER_ANNOUNCE_IP, "cluster-announce-ip", NULL, STRING, "", 0, CLUSTER,
    "IP address that a node announces.")
PARAM_TEXT(CLUSTER_ANNOUNCE_HOSTNAME, "cluster-announce-hostname", NULL,
    CHECKED(param_check_hostname, "letters, digits, '-' and '.'"), "", 0, CLUSTER,
    "Host name that a node announces.")
PARAM_NUMBER(CLUSTER_ANNOUNCE_PORT, "cluster-announce-port", NULL, INT(0, 65535, ""), "0", 0,
    CLUSTER, "Port that a node announces.")
PARAM_NUMBER(CLUSTER_ANNOUNCE_TLS_PORT, "cluster-announce-tls-port", NULL, INT(0, 65535, ""), "0",
    0, CLUSTER, "TLS port that a node announces.")
PARAM_NUMBER(CLUSTER_ANNOUNCE_BUS_PORT, "cluster-announce-bus-port", NULL, INT(0, 65535, ""), "0",
    0, CLUSTER, "Port of the bus that a node announces.")
PARAM_NUMBER(CLUSTER_PREFERRED_ENDPOINT_TYPE, "cluster-preferred-endpoint-type", NULL,
    WORD("ip", "hostname", "unknown-endpoint"), "ip", 0, CLUSTER,
    "Type of endpoint that clients are redirected to.")
PARAM_NUMBER(CLUSTER_REQUIRE_FULL_COVERAGE, "cluster-require-full-coverage", NULL, BOOL, "yes", 0,
    CLUSTER, "Serve nothing while a slot has no owner.")
PARAM_NUMBER(CLUSTER_ALLOW_READS_WHEN_DOWN, "cluster-allow-reads-when-down", NULL, BOOL, "no", 0,
    CLUSTER, "Serve reads while the cluster is down.")
PARAM_NUMBER(CLUSTER_ALLOW_PUBSUBSHARD_WHEN_DOWN, "cluster-allow-pubsubshard-when-down", NULL, BOOL,
    "yes", 0, CLUSTER, "Serve sharded channels while the cluster is down.")
PARAM_NUMBER(CLUSTER_REPLICA_NO_FAILOVER, "cluster-replica-no-failover",
    "cluster-slave-no-failover", BOOL, "no", 0, CLUSTER,
    "Promote this replica only on CLUSTER FAILOVER, never automatically.")
PARAM_NUMBER(CLUSTER_REPLICA_VALIDITY_FACTOR, "cluster-replica-validity-factor",
    "cluster-slave-validity-factor", INT(0, INT32_MAX, ""), "10", 0, CLUSTER,
    "A replica disconnected for this many cluster-node-timeouts is not promoted automatically; 0 "
    "is no limit.")
PARAM_NUMBER(CLUSTER_ALLOW_REPLICA_MIGRATION, "cluster-allow-replica-migration", NULL, BOOL, "yes",
    0, CLUSTER,
    "Let replicas migrate to primaries with no working replica, and a primary that loses its last "
    "slot become a replica.")
PARAM_NUMBER(CLUSTER_MIGRATION_BARRIER, "cluster-migration-barrier", NULL,
    INT(0, INT32_MAX, "replicas"), "1", 0, CLUSTER,
    "Replicas that a primary must keep when one migrates away.")
PARAM_NUMBER(CLUSTER_DATABASES, "cluster-databases", NULL, INT(1, 1, "database"), "1",
    IMMUTABLE | OWN, CLUSTER,
    "Number of databases in cluster mode, always one; valkey-cli asks for it.")
PARAM_NUMBER(CLUSTER_SLOT_STATS_ENABLED, "cluster-slot-stats-enabled", NULL, BOOL, "no", OWN,
    CLUSTER,
    "Count time and bytes of the commands on each slot, for CLUSTER SLOT-STATS. Commands take a "
    "little longer then.")
PARAM_NUMBER(CLUSTER_LINK_SENDBUF_LIMIT, "cluster-link-sendbuf-limit", NULL, MEMORY(0, INT64_MAX),
    "0", UNSIGNED, CLUSTER,
    "Memory limit for published messages queued for other nodes; from half of it on, clients that "
    "publish much wait. 0 means 32mb.")

#undef PARAM_NUMBER
#undef PARAM_TEXT
