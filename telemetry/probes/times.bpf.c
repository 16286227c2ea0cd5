/* times.bpf.c - runs in the kernel for kvstash-trace: turns probes into histograms.
 *
 * base/probes.h lists the probes. `threads` has each thread's current operation. A thread that has
 * begun a command is a worker's, and from then on its time without a core is counted too.
 * kvstash-trace reads the maps at the end.
 */
#include <stdbool.h>

#include <linux/bpf.h>
#include <linux/ptrace.h>

#include <bpf/bpf_core_read.h>
#include <bpf/bpf_helpers.h>
#include <bpf/bpf_tracing.h>
#include <bpf/usdt.bpf.h>

#include "telemetry/probes/times.h"

/* The two members that this program reads; the kernel's BTF gives their offsets. */
struct task_struct {
    int pid;
    unsigned int __state;
} __attribute__((preserve_access_index));

struct thread {
    __u64 command, commit, sync, snapshot; /* when each began; 0: it is not under way */
    __u64 lock_ns, commit_ns;              /* of the command under way */
    __u64 off;                             /* when it lost its core */
    __u32 why;                             /* enum times_what */
    __u32 worker;                          /* 1: it runs commands */
};

struct {
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(max_entries, 1024);
    __type(key, __u32);
    __type(value, struct thread);
} threads SEC(".maps");

struct {
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(max_entries, 8192);
    __type(key, struct times_key);
    __type(value, struct times);
} all_times SEC(".maps");

static const struct times none;
static const struct thread fresh;

static __u32
step_of(__u64 ns)
{
    __u32 step = 0;
    for (int bits = 32; bits > 0; bits /= 2)
        if (ns >> bits) {
            step += bits;
            ns >>= bits;
        }
    return step < TIMES_STEPS ? step : TIMES_STEPS - 1;
}

static void
count_time(struct times_key *key, __u64 ns)
{
    struct times *t = bpf_map_lookup_elem(&all_times, key);
    if (!t) {
        bpf_map_update_elem(&all_times, key, &none, BPF_NOEXIST);
        t = bpf_map_lookup_elem(&all_times, key);
    }
    __u32 step = step_of(ns);
    if (!t || step >= TIMES_STEPS)
        return;
    __sync_fetch_and_add(&t->count[step], 1);
    __sync_fetch_and_add(&t->ns, ns);
}

static void
count_number(__u32 what, __u32 number, __u64 ns)
{
    struct times_key key = {.what = what, .number = number};
    count_time(&key, ns);
}

static struct thread *
own_thread(void)
{
    __u32 tid = (__u32)bpf_get_current_pid_tgid();
    struct thread *t = bpf_map_lookup_elem(&threads, &tid);
    if (t)
        return t;
    bpf_map_update_elem(&threads, &tid, &fresh, BPF_NOEXIST);
    return bpf_map_lookup_elem(&threads, &tid);
}

/* ---- commands -------------------------------------------------------------------------------- */

SEC("usdt//proc/self/exe:kvstash:command__start")
int
BPF_USDT(command__start)
{
    struct thread *t = own_thread();
    if (t) {
        t->worker = 1;
        t->command = bpf_ktime_get_ns();
        t->lock_ns = t->commit_ns = 0;
    }
    return 0;
}

SEC("usdt//proc/self/exe:kvstash:command__done")
int
BPF_USDT(command__done, const char *name)
{
    struct thread *t = own_thread();
    struct times_key key = {.what = TIMES_COMMAND};
    if (!t || t->command == 0)
        return 0;
    __u64 ns = bpf_ktime_get_ns() - t->command;
    bpf_probe_read_user_str(key.name, sizeof key.name, name);
    count_time(&key, ns);
    if (t->lock_ns) {
        key.what = TIMES_LOCK;
        count_time(&key, t->lock_ns);
    }
    if (t->commit_ns) {
        key.what = TIMES_COMMIT;
        count_time(&key, t->commit_ns);
    }
    t->command = 0;
    return 0;
}

SEC("usdt//proc/self/exe:kvstash:lock__wait")
int
BPF_USDT(lock__wait, long shard, long ns)
{
    struct thread *t = own_thread();
    if (t && t->command)
        t->lock_ns += ns;
    count_number(TIMES_SHARD, shard, ns);
    return 0;
}

SEC("usdt//proc/self/exe:kvstash:commit__start")
int
BPF_USDT(commit__start)
{
    struct thread *t = own_thread();
    if (t)
        t->commit = bpf_ktime_get_ns();
    return 0;
}

SEC("usdt//proc/self/exe:kvstash:commit__done")
int
BPF_USDT(commit__done)
{
    struct thread *t = own_thread();
    if (t && t->commit)
        t->commit_ns += bpf_ktime_get_ns() - t->commit;
    return 0;
}

/* ---- the disk -------------------------------------------------------------------------------- */

SEC("usdt//proc/self/exe:kvstash:sync__start")
int
BPF_USDT(sync__start)
{
    struct thread *t = own_thread();
    if (t)
        t->sync = bpf_ktime_get_ns();
    return 0;
}

SEC("usdt//proc/self/exe:kvstash:sync__done")
int
BPF_USDT(sync__done)
{
    struct thread *t = own_thread();
    if (t && t->sync)
        count_number(TIMES_SYNC, 0, bpf_ktime_get_ns() - t->sync);
    return 0;
}

SEC("usdt//proc/self/exe:kvstash:snapshot__start")
int
BPF_USDT(snapshot__start)
{
    struct thread *t = own_thread();
    if (t)
        t->snapshot = bpf_ktime_get_ns();
    return 0;
}

SEC("usdt//proc/self/exe:kvstash:snapshot__done")
int
BPF_USDT(snapshot__done)
{
    struct thread *t = own_thread();
    if (t && t->snapshot)
        count_number(TIMES_SNAPSHOT, 0, bpf_ktime_get_ns() - t->snapshot);
    return 0;
}

/* ---- the core -------------------------------------------------------------------------------- */

SEC("tp_btf/sched_switch")
int
BPF_PROG(on_switch, bool preempted, struct task_struct *from, struct task_struct *to)
{
    __u32 tid = from->pid;
    __u64 now = bpf_ktime_get_ns();
    struct thread *t = bpf_map_lookup_elem(&threads, &tid);
    if (t && t->worker) {
        t->off = now;
        t->why = preempted || from->__state == 0 ? TIMES_READY
            : t->command                         ? TIMES_INSIDE
                                                 : TIMES_IDLE;
    }
    tid = to->pid;
    t = bpf_map_lookup_elem(&threads, &tid);
    if (t && t->off) {
        count_number(t->why, tid, now - t->off);
        t->off = 0;
    }
    return 0;
}

char may_call[] SEC("license") = "GPL";
