/* salvage.c - see salvage.h.
 *
 * The check does not cover the bytes inside each kind of value, so a reader may still crash. It
 * only reads the region, and so the process can jump back and go on with the next key.
 */
#include "persist/salvage.h"

#include <errno.h>
#include <setjmp.h>
#include <signal.h>

#include "runtime/value/type_value.h"
#include "search/store/search_files.h"
#include "shm/shm_damage.h"

struct salvage {
    struct shm_check_part check;
    unsigned db;
    struct rdb_write *write;
    const struct shm_entry_sh *key;
    bool (*rendered)(void *arg);
    void *arg;
    bool is_whole; /* the key was rendered */
    bool failed;
    int error;
};

/* ---- surviving a crash ----------------------------------------------------------------------- */

static sigjmp_buf *way_back; /* a signal handler has no other way to it */

static void
on_signal(int number)
{
    if (way_back)
        siglongjmp(*way_back, 1);
    signal(number, SIG_DFL);
    raise(number);
}

static void
on_assert(const char *last_words)
{
    (void)last_words;
    on_signal(SIGABRT);
}

/* False: fn has crashed. */
static bool
survives(void (*fn)(void *arg), void *arg)
{
    sigjmp_buf here, *const outer = way_back;
    if (sigsetjmp(here, 0) != 0) {
        way_back = outer;
        return false;
    }
    way_back = &here;
    fn(arg);
    way_back = outer;
    return true;
}

void
salvage_begin(struct shm_region *r, struct shm_cut *cut)
{
    static const int fatal[] = {SIGSEGV, SIGBUS, SIGFPE};
    const struct sigaction a = {.sa_handler = on_signal, .sa_flags = SA_NODEFER};
    for (size_t i = 0; i < sizeof fatal / sizeof fatal[0]; i++)
        sigaction(fatal[i], &a, NULL);
    xassert_set_hook(on_assert);
    shm_damage_open_shards(r);
    cut->ticket = atomic_load(&r->header->ticket);
    for (unsigned shard = 0; shard < r->nshards; shard++)
        cut->timed += r->shards[shard].timed != 0;
}

/* ---- search indexes -------------------------------------------------------------------------- */

struct indexes {
    const struct shm_region *region;
    struct buf *out;
};

static void
render_indexes(void *arg)
{
    const struct indexes *x = arg;
    search_files_write(x->region, x->out);
}

void
salvage_indexes(const struct shm_region *r, struct buf *out)
{
    if (!survives(render_indexes, &(struct indexes){r, out}) || buf_failed(out))
        buf_destroy(out);
}

/* ---- keys ------------------------------------------------------------------------------------ */

static void
render_key(void *arg)
{
    struct salvage *s = arg;
    const struct type_walk_sink sink = rdb_write_sink(s->write);
    s->is_whole = sink.entry(sink.arg, s->db, s->key) && s->write->copies.len <= UINT32_MAX;
    if (s->is_whole)
        rdb_write_settle(s->write);
}

static void
on_sound_key(void *arg, const struct shm_entry_sh *key)
{
    struct salvage *s = arg;
    if (s->failed)
        return;
    s->key = key;
    rdb_write_settle(s->write); /* the output may have been sent since */
    if (survives(render_key, s) && s->is_whole) {
        s->failed = !s->rendered(s->arg);
        s->error = errno;
        return;
    }
    rdb_write_undo(s->write);
    s->write->copies.failed = false;
}

static void
salvage_tree(void *arg)
{
    struct salvage *s = arg;
    shm_check_sound_keys(&s->check, s->db, on_sound_key);
}

bool
salvage_keys(struct shm_region *r, struct rdb_write *w, bool (*rendered)(void *arg), void *arg)
{
    struct salvage s = {.write = w, .rendered = rendered, .arg = arg};
    s.check = (struct shm_check_part){.region = r, .entry = type_value_check, .arg = &s};
    for (s.db = 0; s.db < r->trees; s.db++)
        for (s.check.shard = 0; s.check.shard < r->nshards && !s.failed; s.check.shard++)
            survives(salvage_tree, &s);
    errno = s.error;
    return !s.failed;
}
