/* wait.c - see wait.h. */
#include "runtime/watch/wait.h"

#include "runtime/server/mail.h"
#include "shm/index/shm_blob.h"

int64_t
wait_start_ns(const struct shm_region *r, const struct shm_observer_sh *o)
{
    int64_t start_ns;
    xassert(o->what.len >= sizeof start_ns);
    shm_blob_read(r, &o->what, o->what.len - sizeof start_ns, (char *)&start_ns, sizeof start_ns);
    return start_ns;
}

void
wait_send(struct engine *e, struct shm_mail_address to, const struct wait_message *letter,
    const char *bytes, size_t n)
{
    uint64_t *cell = wait_cell(e, to.slot, letter->cell);
    struct buf b;
    buf_init(&b);
    buf_append(&b, letter, sizeof *letter);
    buf_append(&b, bytes, n);
    if (buf_failed(&b))
        e->tx.want = SHM_WANT_HEAP;
    else if (shm_tx_set64(&e->tx, cell, wait_word(letter->number, WAIT_SERVED)))
        shm_mail_send(&e->tx, &to, 1, MAIL_SERVED, SHM_MAIL_REACH, buf_head(&b), buf_pending(&b));
    buf_destroy(&b);
}
