/* tunnel_pool.c - see tunnel_pool.h. */
#include "sentinel/forward/tunnel_pool.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "lib/base/xassert.h"
#include "sentinel/need.h"

struct tunnel_thread {
    pthread_t id;
    struct ev_loop *loop;
    ev_async wake;
    struct tunnel_list attached;
    _Atomic unsigned count; /* of both lists */
    pthread_mutex_t lock;   /* for the next two */
    struct tunnel_list arrived;
    bool stops;
};

static void
tunnel_pool_on_wake(struct ev_loop *loop, ev_async *wake, int events)
{
    struct tunnel_thread *thread = wake->data;
    (void)events;
    pthread_mutex_lock(&thread->lock);
    for (struct tunnel *t; (t = LIST_FIRST(&thread->arrived));) {
        tunnel_move(t, &thread->attached);
        tunnel_attach(t, loop);
    }
    if (thread->stops)
        ev_break(loop, EVBREAK_ALL);
    pthread_mutex_unlock(&thread->lock);
}

static void *
tunnel_pool_run(void *loop)
{
    ev_run(loop, 0);
    return NULL;
}

static bool
start_thread(struct tunnel_thread *thread)
{
    thread->loop = ev_loop_new(EVBACKEND_EPOLL | EVFLAG_NOENV);
    if (!thread->loop)
        return false;
    thread->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    ev_async_init(&thread->wake, tunnel_pool_on_wake);
    thread->wake.data = thread;
    ev_async_start(thread->loop, &thread->wake);
    if (pthread_create(&thread->id, NULL, tunnel_pool_run, thread->loop) == 0)
        return true;
    ev_loop_destroy(thread->loop);
    return false;
}

bool
tunnel_pool_start(struct tunnel_pool *p, unsigned threads)
{
    xassert(p->threads == 0 && threads > 0);
    p->thread = need(threads * sizeof *p->thread);
    while (p->threads < threads && start_thread(&p->thread[p->threads]))
        p->threads++;
    return p->threads > 0;
}

void
tunnel_pool_stop(struct tunnel_pool *p, struct tunnel_list *to)
{
    for (unsigned i = 0; i < p->threads; i++) {
        struct tunnel_thread *thread = &p->thread[i];
        pthread_mutex_lock(&thread->lock);
        thread->stops = true;
        pthread_mutex_unlock(&thread->lock);
        ev_async_send(thread->loop, &thread->wake);
    }
    for (unsigned i = 0; i < p->threads; i++) {
        struct tunnel_thread *thread = &p->thread[i];
        pthread_join(thread->id, NULL);
        xassert(LIST_EMPTY(&thread->arrived));
        for (struct tunnel *t; (t = LIST_FIRST(&thread->attached));) {
            tunnel_detach(t);
            tunnel_move(t, to);
        }
        ev_loop_destroy(thread->loop);
    }
    free(p->thread);
    *p = (struct tunnel_pool){0};
}

void
tunnel_pool_add(struct tunnel_pool *p, struct tunnel *t)
{
    struct tunnel_thread *emptiest = p->thread;
    xassert(p->threads > 0);
    for (unsigned i = 1; i < p->threads; i++)
        if (atomic_load(&p->thread[i].count) < atomic_load(&emptiest->count))
            emptiest = &p->thread[i];
    t->count = &emptiest->count;
    atomic_fetch_add(t->count, 1);
    pthread_mutex_lock(&emptiest->lock);
    tunnel_move(t, &emptiest->arrived);
    pthread_mutex_unlock(&emptiest->lock);
    ev_async_send(emptiest->loop, &emptiest->wake);
}

unsigned
tunnel_pool_count(const struct tunnel_pool *p)
{
    unsigned n = 0;
    for (unsigned i = 0; i < p->threads; i++)
        n += atomic_load(&p->thread[i].count);
    return n;
}
