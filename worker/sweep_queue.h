/* sweep_queue.h - the queues of active and idle connections (sweep.h). Process: worker. */
#ifndef KVSTASH_WORKER_SWEEP_QUEUE_H
#define KVSTASH_WORKER_SWEEP_QUEUE_H

#include <stddef.h>
#include <sys/queue.h>

/* In each connection; zero at first. */
struct sweep_entry {
    TAILQ_ENTRY(sweep_entry) link;
    struct sweep_queue *queue; /* NULL: none */
};

struct sweep_queue {
    TAILQ_HEAD(, sweep_entry) entries; /* the next one to look at comes first */
    size_t count;
};

/* In the worker; zero at first. */
struct sweep {
    struct sweep_queue active, idle;
    size_t left;      /* active connections until this round ends */
    size_t idle_most; /* the greatest length of `idle` since it was empty */
};

/* Moves the entry to the end of a queue. NULL: takes it out. */
static inline void
sweep_move(struct sweep_entry *entry, struct sweep_queue *to)
{
    if (entry->queue) {
        TAILQ_REMOVE(&entry->queue->entries, entry, link);
        entry->queue->count--;
    }
    entry->queue = to;
    if (!to)
        return;
    if (to->count++ == 0)
        TAILQ_INIT(&to->entries);
    TAILQ_INSERT_TAIL(&to->entries, entry, link);
}

/* The connection is new, or something has happened to it. */
static inline void
sweep_activate(struct sweep *s, struct sweep_entry *entry)
{
    if (entry->queue != &s->active)
        sweep_move(entry, &s->active);
}

#endif
