/* conn_table.c - lays out the connection table, and changes the owners of its records (see
 * conn_table.h).
 */
#include "runtime/connections/conn_table.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/crypto.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/base/fallback.h"
#include "lib/base/xassert.h"
#include "shm/shm_crash.h"

#define PAGE 4096u /* of the layout; a machine may have larger ones */
#define SPARE_CONNS_MAX 65536u

_Static_assert(SHM_SLOTS_MAX < 256, "a slot's number fits into an owner word");

static struct {
    struct conn_table_sh *head; /* NULL: there is no table */
    struct conn_table_sh *seen; /* the same, but it stays after conn_table_leave */
    struct conn_sh *conn;
    struct conn_session_sh *session;
    struct conn_tls_sh *tls; /* NULL: only workers have it */
    int file;
    unsigned slot; /* this process's */
} table = {.file = -1, .slot = CONN_MASTER};

struct conn_mark conn_mark;

/* ---- layout: head, records, sessions, shared buffers, TLS, a note, transits, spills ---- */

static size_t
to_page(size_t n)
{
    return (n + PAGE - 1) / PAGE * PAGE;
}

static size_t
sessions_at(size_t conns)
{
    return to_page(sizeof *table.head) + to_page(conns * sizeof *table.conn);
}

static size_t
buffers_at(size_t conns)
{
    return sessions_at(conns) + to_page(2 * conns * sizeof *table.session);
}

/* It follows the shared buffers of all possible workers. */
static size_t
tls_at(size_t conns)
{
    return buffers_at(conns) + SHM_SLOTS_MAX * (size_t)CONN_BUFFERS * CONN_BUFFER_BYTES;
}

static size_t
note_at(size_t conns)
{
    return tls_at(conns) + to_page(conns * sizeof *table.tls);
}

static size_t
transits_at(size_t conns)
{
    return note_at(conns) + PAGE;
}

static size_t
spills_at(size_t conns)
{
    return transits_at(conns) + conns * CONN_TRANSITS * CONN_BUFFER_BYTES;
}

static size_t
large_transits_at(size_t conns)
{
    return spills_at(conns) + conns * CONN_SPILL_BYTES;
}

static size_t
end_at(size_t conns)
{
    return large_transits_at(conns) + conns * CONN_TRANSITS * CONN_SPILL_BYTES;
}

static size_t
machine_page(void)
{
    return (size_t)sysconf(_SC_PAGESIZE);
}

/* A few more records let transits and spills begin at a page of this machine. Otherwise each would
 * share its first page with its neighbour, and could not give it back. */
static unsigned
aligning_conns(unsigned least)
{
    const size_t page = machine_page();
    for (unsigned conns = least; conns < least + SPARE_CONNS_MAX; conns++)
        if (transits_at(conns) % page == 0)
            return conns;
    return least;
}

/* NULL: errno. */
static void *
map_part(int file, size_t at, size_t n)
{
    void *p = mmap(NULL, n, PROT_READ | PROT_WRITE, MAP_SHARED, file, (off_t)at);
    if (p == MAP_FAILED)
        return NULL;
    madvise(p, n, MADV_DONTDUMP);
    madvise(p, n, MADV_NOHUGEPAGE); /* with shmem_enabled=always, each buffer would take 2 MiB */
    return p;
}

/* Shared buffers and TLS records are only ever mapped, so they must begin at a page of this
 * machine. The buffers move up to one, and the TLS records down. Both use the room of the last
 * slot, which no worker has. */
static void *
map_for_worker(size_t at, size_t n)
{
    void *p = map_part(table.file, at, n);
    if (!p)
        fallback_use(FALLBACK_SHARED_BUFFERS, "%s", strerror(errno));
    return p;
}

static bool
map_table(int file, size_t conns)
{
    void *p = map_part(file, 0, buffers_at(conns));
    if (!p)
        return false;
    table.head = table.seen = p;
    table.conn = (void *)((char *)p + to_page(sizeof *table.head));
    table.session = (void *)((char *)p + sessions_at(conns));
    table.file = file;
    return true;
}

bool
conn_table_make(unsigned conns, unsigned workers)
{
    conns = aligning_conns(conns);
    int file = memfd_create("kvstash-connections", MFD_CLOEXEC);
    if (file < 0 || ftruncate(file, (off_t)end_at(conns)) != 0 || !map_table(file, conns)) {
        if (file >= 0)
            close(file);
        return false;
    }
    *table.head = (struct conn_table_sh){.magic = CONN_TABLE_MAGIC,
        .version = CONN_TABLE_VERSION,
        .conns = conns,
        .workers = workers,
        .buffers = CONN_BUFFERS,
        .buffer_bytes = CONN_BUFFER_BYTES};
    return true;
}

static bool
read_head(int file, struct conn_table_sh *head)
{
    return pread(file, head, sizeof *head, 0) == (ssize_t)sizeof *head &&
        head->magic == CONN_TABLE_MAGIC && head->version == CONN_TABLE_VERSION &&
        head->buffers == CONN_BUFFERS && head->buffer_bytes == CONN_BUFFER_BYTES;
}

bool
conn_table_fits(int file)
{
    struct conn_table_sh head;
    return read_head(file, &head);
}

/* A version may add parts at the table's end. They are empty in the table that it takes over. */
bool
conn_table_attach(int file)
{
    struct conn_table_sh head;
    return read_head(file, &head) && ftruncate(file, (off_t)end_at(head.conns)) == 0 &&
        map_table(file, head.conns);
}

unsigned
conn_table_blocked(void)
{
    unsigned n = 0;
    for (int fd = 0; fd <= conn_table_highest() && table.head; fd++) {
        const struct conn_sh *c = conn_table_of(fd);
        n += conn_owner_state(atomic_load(&c->owner)) == CONN_OPEN &&
            (conn_table_session(fd, atomic_load(&c->session))->marks & CONN_WAITS);
    }
    return n;
}

int
conn_table_file(void)
{
    return table.file;
}

/* If this fails, TLS connections end with this worker. */
static void
map_tls(void)
{
    size_t at = tls_at(table.head->conns), n = note_at(table.head->conns) - at;
    table.tls = map_for_worker(at - at % machine_page(), n);
}

void
conn_table_take(unsigned slot)
{
    if (!table.head)
        return;
    table.slot = slot;
    map_tls();
}

void
conn_table_leave(bool looks_on)
{
    if (!table.head)
        return;
    if (!looks_on) {
        munmap(table.head, buffers_at(table.head->conns));
        table.seen = NULL;
    }
    close(table.file);
    table.head = NULL;
    table.file = -1;
}

bool
conn_table_note(const void *bytes, size_t n)
{
    return table.head && n <= PAGE &&
        pwrite(table.file, bytes, n, (off_t)note_at(table.head->conns)) == (ssize_t)n;
}

bool
conn_table_noted(void *bytes, size_t n)
{
    static const char none[PAGE];
    return table.head && n <= PAGE &&
        pread(table.file, bytes, n, (off_t)note_at(table.head->conns)) == (ssize_t)n &&
        conn_table_note(none, n);
}

struct conn_table_sh *
conn_table(void)
{
    return table.head;
}

struct conn_sh *
conn_table_at(int fd)
{
    return table.head && fd >= 0 && (unsigned)fd < table.head->conns ? &table.conn[fd] : NULL;
}

struct conn_sh *
conn_table_of(int fd)
{
    struct conn_sh *c = conn_table_look(fd);
    xassert(c);
    return c;
}

struct conn_sh *
conn_table_look(int fd)
{
    return table.seen && fd >= 0 && (unsigned)fd < table.seen->conns ? &table.conn[fd] : NULL;
}

struct conn_session_sh *
conn_table_session(int fd, unsigned which)
{
    return &table.session[2 * (size_t)fd + which % 2];
}

struct conn_tls_sh *
conn_table_tls(int fd)
{
    return table.tls && conn_table_at(fd) ? &table.tls[fd] : NULL;
}

void
conn_table_wipe(int fd)
{
    struct conn_tls_sh *t = conn_table_tls(fd);
    if (!t)
        return;
    /* First: a half-wiped key is invalid. */
    atomic_store_explicit(&t->suite, 0, memory_order_release);
    SHM_POINT();
    OPENSSL_cleanse(t->way_in, sizeof t->way_in);
    OPENSSL_cleanse(t->way_out, sizeof t->way_out);
}

char *
conn_table_buffers(unsigned slot)
{
    size_t bytes = (size_t)CONN_BUFFERS * CONN_BUFFER_BYTES;
    xassert(slot < SHM_SLOTS_MAX - 1);
    const size_t first = roundup(buffers_at(table.head->conns), machine_page());
    return map_for_worker(first + slot * bytes, bytes);
}

off_t
conn_table_transit(int fd, enum conn_transit part)
{
    size_t number = (size_t)fd * CONN_TRANSITS + part;
    return (off_t)(transits_at(table.head->conns) + number * CONN_BUFFER_BYTES);
}

off_t
conn_table_spill(int fd)
{
    return (off_t)(spills_at(table.head->conns) + (size_t)fd * CONN_SPILL_BYTES);
}

off_t
conn_table_large_transit(int fd, enum conn_transit part)
{
    size_t number = (size_t)fd * CONN_TRANSITS + part;
    return (off_t)(large_transits_at(table.head->conns) + number * CONN_SPILL_BYTES);
}

int
conn_table_highest(void)
{
    return table.seen ? (int)atomic_load(&table.seen->highest) : 0;
}

/* ---- owners ---------------------------------------------------------------------------------- */

static uint32_t
owner_word(enum conn_state state, unsigned to, uint32_t tls)
{
    return (uint32_t)state | tls | table.slot << 9 | to << 17;
}

static void
raise_highest(uint32_t fd)
{
    _Atomic uint32_t *highest = &table.head->highest;
    uint32_t seen = atomic_load_explicit(highest, memory_order_relaxed);
    while (seen < fd && !atomic_compare_exchange_weak(highest, &seen, fd))
        ;
}

/* False: there is no record for it. */
static bool
set_owner(int fd, enum conn_state state, uint32_t tls)
{
    struct conn_sh *c = conn_table_at(fd);
    if (!c)
        return false;
    raise_highest((uint32_t)fd); /* first: a successor searches only up to there */
    atomic_store_explicit(&c->owner, owner_word(state, 0, tls), memory_order_release);
    return true;
}

int
conn_table_accept(int listener, struct sockaddr_storage *peer, socklen_t *len, bool tls)
{
    const int flags = SOCK_NONBLOCK | SOCK_CLOEXEC;
    if (!table.head)
        return accept4(listener, (struct sockaddr *)peer, len, flags);
    struct conn_slot_sh *own = &table.head->slot[table.slot];
    _Atomic uint32_t *accepts = &own->accepts;
    uint32_t before = atomic_load_explicit(accepts, memory_order_relaxed);
    /* Release: the second store follows the record's. A system call lies between the first store
     * and the accept that it announces. Pairs with worker/orphan_sockets.c. */
    atomic_store_explicit(
        &own->kind, tls ? CONN_ORPHAN_TLS : CONN_ORPHAN_CLEAR, memory_order_relaxed);
    atomic_store_explicit(accepts, before + 1, memory_order_release);
    SHM_POINT();
    int fd = accept4(listener, (struct sockaddr *)peer, len, flags), error = errno;
    SHM_POINT();
    if (fd >= 0 && !set_owner(fd, CONN_NEW, tls ? CONN_TLS : 0)) {
        close(fd);
        fd = -1;
        error = EMFILE;
    }
    SHM_POINT();
    atomic_store_explicit(accepts, before + 2, memory_order_release);
    SHM_POINT();
    errno = error;
    return fd;
}

void
conn_table_open(int fd)
{
    struct conn_sh *c = conn_table_at(fd);
    if (c)
        set_owner(fd, CONN_OPEN, atomic_load_explicit(&c->owner, memory_order_relaxed) & CONN_TLS);
}

void
conn_table_reset_tls(int fd)
{
    set_owner(fd, CONN_NEW, CONN_TLS);
}

void
conn_table_own(int fd)
{
    if (table.slot != CONN_MASTER)
        set_owner(fd, CONN_OWN, 0);
}

void
conn_table_disown(int fd)
{
    struct conn_sh *c = conn_table_at(fd);
    uint32_t own = owner_word(CONN_OWN, 0, 0);
    if (c)
        atomic_compare_exchange_strong(&c->owner, &own, CONN_FREE);
}

void
conn_table_close(int fd)
{
    struct conn_sh *c = conn_table_at(fd);
    if (c && (atomic_load_explicit(&c->owner, memory_order_relaxed) & CONN_TLS))
        conn_table_wipe(fd);
    if (!c || !set_owner(fd, CONN_CLOSING, 0)) {
        close(fd);
        return;
    }
    uint32_t own = owner_word(CONN_CLOSING, 0, 0);
    SHM_POINT();
    close(fd);
    SHM_POINT();
    /* Another process may have reused and recorded the number by now. */
    atomic_compare_exchange_strong(&c->owner, &own, CONN_FREE);
    SHM_POINT();
}

/* ---- to another worker ----------------------------------------------------------------------- */

void
conn_table_pass(int fd, unsigned slot)
{
    struct conn_sh *c = conn_table_of(fd);
    uint32_t tls = atomic_load_explicit(&c->owner, memory_order_relaxed) & CONN_TLS;
    atomic_store_explicit(&c->owner, owner_word(CONN_PASSED, slot, tls), memory_order_release);
    SHM_POINT();
}

/* The first to swap the word owns the connection: the receiver, or a successor of either end. */
bool
conn_table_receive(int fd, bool *tls)
{
    struct conn_sh *c = conn_table_at(fd);
    if (!c)
        return false;
    uint32_t seen = atomic_load(&c->owner);
    while (conn_owner_state(seen) == CONN_PASSED)
        if (atomic_compare_exchange_weak(
                &c->owner, &seen, owner_word(CONN_NEW, 0, seen & CONN_TLS))) {
            *tls = seen & CONN_TLS;
            SHM_POINT();
            return true;
        }
    return false;
}

void
conn_table_move(int fd, unsigned slot)
{
    struct conn_sh *c = conn_table_of(fd);
    uint32_t tls = atomic_load_explicit(&c->owner, memory_order_relaxed) & CONN_TLS;
    atomic_store_explicit(&c->owner, owner_word(CONN_MOVED, slot, tls), memory_order_release);
    SHM_POINT();
}

bool
conn_table_join(int fd)
{
    struct conn_sh *c = conn_table_at(fd);
    uint32_t seen = c ? atomic_load(&c->owner) : 0;
    bool joins = conn_owner_state(seen) == CONN_MOVED &&
        atomic_compare_exchange_strong(&c->owner, &seen, owner_word(CONN_OPEN, 0, seen & CONN_TLS));
    SHM_POINT();
    return joins;
}

bool
conn_table_serves(int fd)
{
    const struct conn_sh *c = conn_table_at(fd);
    return c && (atomic_load(&c->owner) & ~CONN_TLS) == owner_word(CONN_OPEN, 0, 0);
}

bool
conn_table_keep(int fd)
{
    bool tls;
    return conn_table_receive(fd, &tls);
}

bool
conn_table_claim(int fd, bool tls)
{
    uint32_t nobody = CONN_FREE;
    struct conn_sh *c = conn_table_at(fd);
    if (!c)
        return false;
    raise_highest((uint32_t)fd);
    return atomic_compare_exchange_strong(
        &c->owner, &nobody, owner_word(CONN_NEW, 0, tls ? CONN_TLS : 0));
}

/* ---- what a descriptor is -------------------------------------------------------------------- */

/* All copies of a descriptor share this flag, and a socket ignores it, except in sendfile. */
#define LINK_FLAG O_APPEND

bool
conn_table_mark_link(int fd)
{
    const int flags = fcntl(fd, F_GETFL);
    return flags >= 0 && fcntl(fd, F_SETFL, flags | LINK_FLAG) == 0;
}

bool
conn_table_is_client(int fd)
{
    struct sockaddr_storage a = {0};
    socklen_t len = sizeof a;
    if (getsockname(fd, (struct sockaddr *)&a, &len) != 0)
        return false;
    bool named = a.ss_family == AF_UNIX && len > sizeof(sa_family_t);
    len = sizeof a;
    return (named || a.ss_family == AF_INET || a.ss_family == AF_INET6) &&
        getpeername(fd, (struct sockaddr *)&a, &len) == 0 && !(fcntl(fd, F_GETFL) & LINK_FLAG);
}

bool
conn_table_is_workers(int fd)
{
    const struct conn_sh *c = conn_table_at(fd);
    return c && conn_owner_state(atomic_load(&c->owner)) == CONN_OWN;
}
