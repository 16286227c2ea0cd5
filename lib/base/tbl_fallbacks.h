/* tbl_fallbacks.h - the table of features that a machine may refuse, and the server can do without
 * (see fallback.h).
 *
 *     FALLBACK(ID, name, LEVEL, effect, remedy)
 *
 * INFO lists the names, so they never change. Rows with one name are causes that exclude each
 * other. LEVEL is WARNING if clients, data or a setting suffer, and NOTICE if that is usual or only
 * costs time. tests/server/master/test_fallbacks.py fails until a new row has a case there, and its
 * name stands in docs/details/machines.md.
 */
#define UNSHARED                                                                                   \
    ", so a worker's clients are disconnected when it dies, an upgrade disconnects all, and long " \
    "commands stay in their worker"

FALLBACK(SHARING_LIMIT, "shared_descriptors", WARNING,
    "the open file limit is too low for this many workers" UNSHARED,
    "raise the limit (ulimit -n), or use fewer workers")
FALLBACK(SHARING_CALLS, "shared_descriptors", WARNING,
    "this system does not let processes share descriptors" UNSHARED,
    "allow the system calls clone, get_robust_list and close_range")
FALLBACK(SHARING_LIBRARY, "shared_descriptors", WARNING,
    "this C library does not let processes share descriptors" UNSHARED,
    "upgrade kv-stash, or report the library's version")
FALLBACK(SHARING_TABLE, "shared_descriptors", WARNING, "cannot make the connection table" UNSHARED,
    "remove the limits on file size and address space (ulimit -f, ulimit -v)")
FALLBACK(SHARED_BUFFERS, "shared_buffers", WARNING,
    "cannot map the clients' shared buffers, so a worker's death disconnects busy and TLS clients",
    "raise the limit on address space (ulimit -v)")
FALLBACK(MAXCLIENTS, "maxclients", WARNING, "fewer clients can connect than were configured",
    "raise the open file limit (ulimit -n)")
FALLBACK(PROCESSES, "processes", WARNING,
    "the server runs with fewer processes than it wants, so it has no standby and cannot upgrade",
    "raise the limits on processes (pids.max, TasksMax, ulimit -u), open files and memory")
FALLBACK(SEAL, "seal_workers", WARNING,
    "cannot restrict the workers' system calls, running as with seal-workers no",
    "allow the system call seccomp, and use a build with libseccomp")
FALLBACK(OOM_SCORE, "oom_score", WARNING,
    "cannot set an out-of-memory score, so oom-score-adj is not fully applied",
    "raise oom-score-adj-values, or give the server CAP_SYS_RESOURCE")
FALLBACK(DIRECTORY_LOCK, "directory_lock", WARNING,
    "cannot lock the data directory, continuing without the lock",
    "make sure that no other server uses this directory")
FALLBACK(DIRECTORY_SYNC, "directory_sync", WARNING,
    "the file system cannot sync a directory, so a power cut may undo the last save or rewrite",
    "put the data directory on a local disk")
FALLBACK(CONTROL_GROUPS, "control_groups", WARNING,
    "cannot read /proc/self/cgroup, so the server does not know its container's limits",
    "mount /proc, or set region-size and workers")
FALLBACK(DATA_DIRECTORY, "data_directory", NOTICE,
    "the data directory is not writable and persistence is off: data are kept in memory only",
    "to save them, choose a writable directory with --dir")
FALLBACK(REGION_FILE, "region_file", NOTICE,
    "/dev/shm is too small for the data, so they are kept in memory that is freed when the server "
    "stops: if all its processes are killed, data not in a snapshot or append-only file are lost, "
    "as with redis-server",
    "make /dev/shm larger: see CONTAINERS in kvstash(8)")
FALLBACK(REGION_GROWTH, "region_growth", NOTICE,
    "the region has no spare addresses, so a larger region-size needs a restart",
    "remove the limits on file size and address space (ulimit -f, ulimit -v)")
FALLBACK(MEMORY_RELEASE, "memory_release", NOTICE,
    "the region's file system cannot punch holes, so freed memory does not return to the system",
    "put the region on a tmpfs")
FALLBACK(WORKERS, "worker_per_core", NOTICE, "the default is fewer workers than cores",
    "for more, raise that limit or set workers")
FALLBACK(HUGE_PAGES, "huge_pages", NOTICE,
    "the region gets no huge pages, so lookups are slower and page tables larger",
    "use Linux 6.1 or later with transparent huge pages of 2 MiB, or reserve huge pages")
FALLBACK(IO_URING, "io_uring", NOTICE,
    "io_uring is not available, so each read or write of a socket takes a system call",
    "allow io_uring on Linux 5.10 or later, in a build with liburing")
FALLBACK(DIRECT_IO, "direct_io", NOTICE,
    "snapshots go through the page cache, which takes more processor time",
    "use Linux 6.1 or later, and a file system with O_DIRECT")
FALLBACK(FUTEX_WAITV, "futex_waitv", NOTICE, "the standby has to poll for deaths every 5 ms",
    "allow the system call futex_waitv on Linux 5.16 or later")
FALLBACK(TIME_SLICES, "time_slices", NOTICE,
    "background work cannot ask for long time slices, so it may delay a worker on its core",
    "allow the system call sched_setattr on Linux 6.12 or later")
FALLBACK(SCHED_YIELD, "sched_yield", NOTICE,
    "a save cannot yield its core, so it may delay a worker there",
    "allow the system call sched_yield")
FALLBACK(SETRLIMIT, "setrlimit", NOTICE, "the server cannot raise its own open file limit",
    "allow the system calls setrlimit and prlimit64, or raise the soft limit (ulimit -Sn)")
FALLBACK(LOG_PIPE, "log_pipe", NOTICE,
    "the pipe for log records is small, so more lines of a burst are dropped",
    "raise fs.pipe-max-size and fs.pipe-user-pages-soft")

#undef UNSHARED
#undef FALLBACK
