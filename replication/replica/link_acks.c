/* link_acks.c - see link_acks.h. */
#include "replication/replica/link_acks.h"

#include <string.h>
#include <strings.h>

#include "lib/base/clock.h"
#include "lib/base/decimal.h"
#include "lib/base/tcp_count.h"
#include "replication/replica/quorum.h"
#include "runtime/server/process.h"
#include "shm/shm_proc.h"

bool
link_acks_is_word(const struct resp_arg *a, const char *word)
{
    return a->len == strlen(word) && strncasecmp(a->data, word, a->len) == 0;
}

bool
link_acks_option(const struct resp_request *q, int i, const char *word, uint64_t *number)
{
    int64_t n;
    if (q->argc < i + 2 || !link_acks_is_word(&q->argv[i], word) ||
        !decimal_read(q->argv[i + 1].data, q->argv[i + 1].len, &n) || n < 0)
        return false;
    *number = (uint64_t)n;
    return true;
}

void
link_acks_sent(const struct engine *e, struct downstream_sh *f, uint64_t from)
{
    if (f->node[0] && f->times.probe_ms == 0 && quorum_needs_replicas(e))
        ack_times_sent(&f->times, from, clock_ms());
}

void
link_acks_heard(struct downstream_sh *f)
{
    const int64_t now_ms = clock_ms();
    atomic_store(&f->acked_ms, now_ms);
    ack_times_heard(&f->times, now_ms);
    atomic_store_explicit(&f->silent_ms, 0, memory_order_relaxed);
}

/* An acknowledgement may lie unread for a worker's whole turn, which is no delay of the replica.
 * Only a late one is worth the system call. */
static int64_t
arrival_ms(const struct ack_times *t, int fd)
{
    const int64_t now_ms = clock_ms();
    if (t->probe_ms == 0 || now_ms - t->probe_ms <= 1)
        return now_ms;
    const int64_t arrived_ms = now_ms - tcp_count_quiet_ms(fd);
    return arrived_ms > t->probe_ms ? arrived_ms : t->probe_ms;
}

enum link_ack
link_acks_take(
    const struct replica_sh *r, struct downstream_sh *f, const struct resp_request *q, int fd)
{
    uint64_t offset, synced;
    if (!link_acks_is_word(&q->argv[0], "replconf") || !link_acks_option(q, 1, "ack", &offset))
        return LINK_ACK_NONE;
    if (offset > replica_offset(r))
        return LINK_ACK_BEYOND;
    ack_times_acked(&f->times, offset, arrival_ms(&f->times, fd));
    atomic_store(&f->acked, offset);
    /* a higher one is from an earlier stream */
    if (link_acks_option(q, 3, "fack", &synced) && synced <= offset)
        atomic_store(&f->synced, synced);
    return LINK_ACK_TAKEN;
}

void
link_acks_wake_workers(const struct heritage *h, const struct engine *e)
{
    struct replica_sh *r = replica_shared(e->control);
    atomic_fetch_add(&r->acks, 1);
    for (unsigned i = 0; i < e->control->workers; i++)
        if (i != e->slot && atomic_load(&r->awaited[i]) != 0)
            process_want(h, i, SHM_PROC_WANTED_LOOK);
}
