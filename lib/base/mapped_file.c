/* mapped_file.c - see mapped_file.h.
 *
 * The kernel reports a read error in a mapping by SIGBUS. While files are open, this module handles
 * that signal, and passes on each one that does not concern them.
 */
#include "lib/base/mapped_file.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

static _Thread_local struct mapped_file *open_files;
static pthread_mutex_t handler_lock = PTHREAD_MUTEX_INITIALIZER;
static unsigned handler_users;        /* open files of all threads */
static struct sigaction other_action; /* for SIGBUS, while no file is open */
static size_t page_bytes;

/* False: the address is not in this file, or there is no memory for the zeros. */
static bool
replace_rest(struct mapped_file *m, uintptr_t address)
{
    const size_t at = (address - (uintptr_t)m->bytes) / page_bytes * page_bytes;
    const int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED;
    if (at >= m->n ||
        mmap((void *)((uintptr_t)m->bytes + at), m->n - at, PROT_READ, flags, -1, 0) == MAP_FAILED)
        return false;
    m->readable = at;
    if (m->on_error)
        m->on_error(m->arg);
    return true;
}

/* A fault that is not handled here happens again after the return. */
static void
on_bus_error(int number, siginfo_t *info, void *context)
{
    const int error = errno;
    const bool sent = info->si_code <= 0;
    struct mapped_file *m = sent ? NULL : open_files;
    (void)context;
    while (m && !replace_rest(m, (uintptr_t)info->si_addr))
        m = m->next;
    if (!m)
        sigaction(SIGBUS, &other_action, NULL);
    if (sent)
        raise(number);
    errno = error;
}

static void
take_handler(void)
{
    const struct sigaction action = {
        .sa_sigaction = on_bus_error, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    pthread_mutex_lock(&handler_lock);
    if (handler_users++ == 0) {
        page_bytes = (size_t)sysconf(_SC_PAGESIZE);
        sigaction(SIGBUS, &action, &other_action);
    }
    pthread_mutex_unlock(&handler_lock);
}

static void
drop_handler(void)
{
    pthread_mutex_lock(&handler_lock);
    if (--handler_users == 0)
        sigaction(SIGBUS, &other_action, NULL);
    pthread_mutex_unlock(&handler_lock);
}

bool
mapped_file_open(struct mapped_file *m, int fd, size_t n)
{
    *m = (struct mapped_file){.bytes = ""};
    if (n == 0)
        return true;
    const void *bytes = mmap(NULL, n, PROT_READ, MAP_PRIVATE, fd, 0);
    if (bytes == MAP_FAILED)
        return false;
    *m = (struct mapped_file){.bytes = bytes, .n = n, .readable = n, .next = open_files};
    open_files = m;
    take_handler();
    return true;
}

bool
mapped_file_is_whole(const struct mapped_file *m)
{
    atomic_signal_fence(memory_order_seq_cst); /* the reads come first; pairs with on_bus_error */
    return m->readable == m->n;
}

void
mapped_file_close(struct mapped_file *m)
{
    if (m->n == 0)
        return;
    struct mapped_file **link = &open_files;
    while (*link != m)
        link = &(*link)->next;
    *link = m->next;
    drop_handler();
    munmap((void *)(uintptr_t)m->bytes, m->n);
    *m = (struct mapped_file){.bytes = ""};
}
