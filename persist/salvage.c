/* salvage.c - see salvage.h.
 *
 * The check does not cover the bytes inside each kind of value, so a reader may still crash. It
 * only reads the region, and so the process can jump back and go on with the next key.
 */
#include "persist/salvage.h"

#include <errno.h>
#include <setjmp.h>
#include <signal.h>

#include "lib/base/log/log.h"
#include "lib/format/rdb_value.h"
#include "runtime/value/type_save.h"
#include "runtime/value/type_value.h"
#include "search/store/search_files.h"
#include "shm/log/shm_ring.h"
#include "shm/shm_damage.h"

struct salvage {
    struct shm_check_part check;
    unsigned db;
    struct rdb_write *write;
    const struct shm_entry_sh *key;
    bool (*rendered)(void *arg);
    void *arg;
    bool obeys_rules;  /* the key passes the check of its type */
    bool is_whole;     /* it was rendered */
    uint64_t doubtful; /* keys that were rendered although they fail that check */
    bool failed;
    int error;
};

/* ---- surviving a crash ----------------------------------------------------------------------- */

static sigjmp_buf *crash_return; /* global, for the signal handler */

static void
salvage_on_signal(int number)
{
    if (crash_return)
        siglongjmp(*crash_return, 1);
    signal(number, SIG_DFL);
    raise(number);
}

static void
salvage_on_assert(const char *last_words)
{
    (void)last_words;
    salvage_on_signal(SIGABRT);
}

/* False: fn has crashed. */
static bool
call_guarded(void (*fn)(void *arg), void *arg)
{
    sigjmp_buf here, *const outer = crash_return;
    if (sigsetjmp(here, 0) != 0) {
        crash_return = outer;
        return false;
    }
    crash_return = &here;
    fn(arg);
    crash_return = outer;
    return true;
}

void
salvage_begin(struct shm_region *r, struct shm_cut *cut)
{
    static const int fatal[] = {SIGSEGV, SIGBUS, SIGFPE};
    const struct sigaction a = {.sa_handler = salvage_on_signal, .sa_flags = SA_NODEFER};
    for (size_t i = 0; i < sizeof fatal / sizeof fatal[0]; i++)
        sigaction(fatal[i], &a, NULL);
    xassert_set_hook(salvage_on_assert);
    shm_damage_open_shards(r);
    /* the changes have taken no ticket, but this file is newer */
    if (!shm_ring_used_for(r, SHM_RING_FILE))
        atomic_fetch_add(&r->header->ticket, 1);
    cut->ticket = atomic_load(&r->header->ticket);
    for (unsigned shard = 0; shard < r->nshards; shard++) {
        cut->timed += r->shards[shard].timed != 0;
        for (unsigned db = 0; db < r->databases; db++)
            cut->arrays += shm_region_dbroot(r, shard, db)->arrays;
    }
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
    if (call_guarded(render_indexes, &(struct indexes){r, out}) && !buf_failed(out))
        return;
    log_warning("the search indexes in the damaged region cannot be read; create them again");
    buf_destroy(out);
}

/* ---- keys ------------------------------------------------------------------------------------ */

static bool
accept_reference(void *arg, enum shm_ref kind, shm_off block, const void *what)
{
    (void)arg;
    (void)kind;
    (void)block;
    (void)what;
    return true;
}

static void
check_rules(void *arg)
{
    struct salvage *s = arg;
    s->obeys_rules = !type_value_check(s->check.region, s->key, SIZE_MAX, accept_reference, NULL);
}

/* Does the reader of RDB files accept the key's value? */
static bool
is_valid_as_rdb(const struct salvage *s)
{
    struct buf parts = {0}, bytes = {0};
    struct rdb_value value = {.depth = RDB_DEEP};
    struct type_at v;
    type_at_open(&v, s->check.region, s->check.shard, (struct shm_entry_sh *)(uintptr_t)s->key);
    v.limits.entries = RDB_WRITE_LIST_NODES;
    type_save_value(&parts, &v, s->write->dialect);
    if (!buf_failed(&parts))
        type_save_write(&bytes, parts.data, parts.len, RDB_PLAIN);
    struct rdb_read in = {.bytes = (const uint8_t *)bytes.data, .n = bytes.len};
    const bool ok = bytes.len > 0 && !buf_failed(&bytes) &&
        rdb_value_read(&value, type_save_form(s->key, false, s->write->dialect), &in) &&
        in.at == in.n;
    rdb_value_free(&value);
    buf_destroy(&parts);
    buf_destroy(&bytes);
    return ok;
}

static void
render_key(void *arg)
{
    struct salvage *s = arg;
    const struct type_walk_sink sink = rdb_write_sink(s->write);
    const bool is_sound = call_guarded(check_rules, s) && s->obeys_rules;
    s->is_whole = (is_sound || is_valid_as_rdb(s)) && sink.entry(sink.arg, s->db, s->key) &&
        s->write->copies.len <= UINT32_MAX;
    s->doubtful += s->is_whole && !is_sound;
    if (s->is_whole)
        rdb_write_settle(s->write);
}

static void
on_readable_key(void *arg, const struct shm_entry_sh *key)
{
    struct salvage *s = arg;
    if (s->failed)
        return;
    s->key = key;
    rdb_write_settle(s->write); /* the output may have been sent since */
    if (call_guarded(render_key, s) && s->is_whole) {
        s->failed = !s->rendered(s->arg);
        s->error = errno;
        return;
    }
    rdb_write_undo(s->write);
    s->write->copies.failed = false;
}

/* The sum may be wrong instead of a time, and one time is not worth all writes since the last
 * save. */
static void
salvage_tree(void *arg)
{
    struct salvage *s = arg;
    if (!shm_check_readable_keys(&s->check, s->db, on_readable_key))
        log_warning("the expiry times in shard %u of database %u do not add up, so a key there may "
                    "expire too early or too late; the former snapshot has its earlier state",
            s->check.shard, s->db);
}

bool
salvage_keys(struct shm_region *r, struct rdb_write *w, bool (*rendered)(void *arg), void *arg)
{
    struct salvage s = {.write = w, .rendered = rendered, .arg = arg};
    s.check = (struct shm_check_part){.region = r, .entry = type_value_check_references, .arg = &s};
    for (s.db = 0; s.db < r->trees; s.db++)
        for (s.check.shard = 0; s.check.shard < r->nshards && !s.failed; s.check.shard++)
            call_guarded(salvage_tree, &s);
    if (s.doubtful > 0)
        log_warning("%lu keys can be read although they fail the check of their type, so they may "
                    "have wrong elements; the former snapshot has their earlier state",
            (unsigned long)s.doubtful);
    errno = s.error;
    return !s.failed;
}

static void
find_shared_block(void *arg)
{
    struct salvage *s = arg;
    s->failed = shm_check_has_shared_block(&s->check);
}

bool
salvage_is_faithful(struct shm_region *r)
{
    struct salvage s = {.check = {.region = r, .entry = type_value_check_references}};
    s.failed = shm_damage_has_half_change(r);
    for (; s.check.shard < r->nshards && !s.failed; s.check.shard++)
        /* the keys were readable, so a crash here says nothing about them */
        call_guarded(find_shared_block, &s);
    return !s.failed;
}
