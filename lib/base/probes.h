/* probes.h - the USDT probes of the provider kvstash, for tracing tools.
 *
 * Each is one instruction that does nothing, until bpftrace, perf or kvstash-trace puts a breakpoint
 * there; its arguments are what the code has at hand anyway. Without sys/sdt.h, or configured with
 * --disable-probes, there is nothing.
 *
 *   probe                      arguments           when
 *   command__start                                 a client's request begins
 *   command__done              char *name          it has run; name as in COMMAND ("config|get")
 *   lock__wait                 shard, ns           a lock that another process had was waited for
 *   commit__start, commit__done                    a client's transaction commits
 *   snapshot__start, snapshot__done                a snapshot of the data is written
 *   sync__start, sync__done                        the append-only file is synced to the disk
 *   eviction                   bytes               a key was evicted to make room
 *
 * Names, arguments and their order never change, because users' scripts depend on them.
 */
#ifndef KVSTASH_BASE_PROBES_H
#define KVSTASH_BASE_PROBES_H

#ifdef KVSTASH_PROBES
#include <sys/sdt.h>
#define PROBE(name) DTRACE_PROBE(kvstash, name)
#define PROBE_1(name, a) DTRACE_PROBE1(kvstash, name, a)
#define PROBE_2(name, a, b) DTRACE_PROBE2(kvstash, name, a, b)
#else
#define PROBE(name) ((void)0)
#define PROBE_1(name, a) ((void)(a))
#define PROBE_2(name, a, b) ((void)(a), (void)(b))
#endif

#endif
