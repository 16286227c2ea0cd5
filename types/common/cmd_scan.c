/* cmd_scan.c - walks over the keys of a database and their number: SCAN, KEYS, RANDOMKEY, DBSIZE.
 *
 * Keys stand in the order of their positions, shard after shard; SCAN's cursor is the leading part of a position, so a key
 * that is there all the time is met whatever the table does meanwhile. SCAN holds one shard's lock at a time and not for
 * long; KEYS shows one moment and holds all of them.
 *
 * Process: workers. Locks: taken here. Crash: only RANDOMKEY changes anything, in transactions of its own.
 */
#include <stdlib.h>
#include <strings.h>
#include <sys/param.h>

#include "lib/base/glob.h"
#include "lib/base/keyslot.h"
#include "types/common/cmd_rows.h"
#include "types/common/cmd_scan.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/exec_refuse.h"
#include "runtime/exec/exec_slots.h"
#include "runtime/exec/keyspace.h"
#include "runtime/long/long_read.h"
#include "runtime/value/type_value.h"

#define CURSOR_SHIFT 12     /* a cursor is the leading 52 bits of a position: below 2^53 */
#define SCAN_HOLD 256u      /* entries looked at before the lock is dropped for others */
#define STEP_ENTRIES 16u    /* that count as one small step of a long read (long_read.h) */
#define DBSIZE_TRIES 3      /* without locks */
#define RANDOM_TRIES 100    /* keys met by chance; then the first one that is not expired */

/* ---- collecting names -------------------------------------------------------------------------------------------- */

struct scan {
    struct cmd *c;
    const struct resp_arg *match; /* NULL: all */
    int type;                     /* argument with the type; 0: all */
    struct buf names;             /* as bulk strings, in a buffer of their own: the count comes before them */
    struct resp_out found;
    uint64_t count;               /* names found */
    uint64_t seen;                /* entries looked at */
    uint64_t last;                /* the highest position that counts */
};

static bool
is_expired(struct cmd *c, const struct shm_entry_sh *e)
{
    return (e->flags & SHM_ENTRY_EXPIRES) && cmd_now(c) > shm_entry_expiry(e);
}

/* Is the value of the type that was asked for, in whatever case? */
static bool
is_asked_for(const struct scan *s, const struct shm_entry_sh *e)
{
    if (!s->type)
        return true;
    const char *name = type_value_name(e);
    return cmd_arg_len(s->c, s->type) == strlen(name) && strncasecmp(cmd_arg(s->c, s->type), name, strlen(name)) == 0;
}

/* A name that does not lie in its entry is compared when it has been copied. */
static bool
may_match(const struct scan *s, const struct shm_entry_sh *e)
{
    return !s->match || (e->flags & SHM_ENTRY_KEYBLOB) ||
        glob_match(s->match->data, s->match->len, shm_entry_key(e), shm_entry_klen(e));
}

/* Of an entry that may match. Only a cluster looks at the position. */
static void
collect(struct scan *s, uint64_t position, const struct shm_entry_sh *e)
{
    struct string_view key;
    size_t mark = s->names.len;
    if (is_expired(s->c, e) || exec_cluster_is_elsewhere(s->c->engine, position) || !is_asked_for(s, e))
        return;
    type_string_view_key(&key, s->c->engine->region, e);
    char *to = resp_out_bulk_begin(&s->found, key.len);
    if (!to)
        return;
    type_string_copy(&key, 0, to, key.len);
    if (s->match && (e->flags & SHM_ENTRY_KEYBLOB) && !glob_match(s->match->data, s->match->len, to, key.len))
        buf_truncate(&s->names, mark);
    else
        s->count++;
}

static void
scan_one(void *arg, uint64_t position, struct shm_place *p)
{
    struct scan *s = arg;
    s->seen++;
    if (position <= s->last && may_match(s, p->entry))
        collect(s, position, p->entry);
}

static void
scan_init(struct scan *s, struct cmd *c)
{
    *s = (struct scan){.c = c, .last = UINT64_MAX};
    buf_init(&s->names);
    s->found = (struct resp_out){.buf = &s->names, .version = c->out->version};
}

/* The names as one array; gives the buffer back. */
static void
scan_reply(struct scan *s)
{
    resp_out_array(s->c->out, s->count);
    if (s->names.failed)
        s->c->out->buf->failed = true;
    resp_out_raw(s->c->out, buf_head(&s->names), buf_pending(&s->names));
    buf_destroy(&s->names);
}

/* ---- SCAN and KEYS -------------------------------------------------------------------------------------------------- */

/* Walks on from a position until `want` entries were seen and the cursor has moved; *next is where to go on then, 0 at the end.
 * At a busy shard a long walk ends early. A short one returns false and runs again (tx->want): clients count on one call
 * for a small database, as in Redis. */
static bool
scan_from(struct scan *s, uint64_t *next, uint64_t want)
{
    struct shm_region *r = s->c->engine->region;
    uint64_t position = *next, first = position >> CURSOR_SHIFT;
    do {
        uint16_t shard = (uint16_t)shm_region_shard(r, position);
        struct shm_tree t = shm_tree_of_db(r, shard, s->c->db);
        uint64_t until = s->seen + SCAN_HOLD;
        until = until < want ? until : want;
        if (!cmd_enter_read(s->c, shard)) {
            if (s->seen < SCAN_HOLD || position >> CURSOR_SHIFT == first)
                return false;
            s->c->tx->want = SHM_WANT_NOTHING; /* what was seen is an answer */
            break;
        }
        while (shm_table_scan(&t, &position, scan_one, s) && s->seen < until && position <= s->last)
            ;
        cmd_leave_read(s->c);
    } while (position != 0 && position <= s->last && (s->seen < want || position >> CURSOR_SHIFT == first));
    *next = position;
    return true;
}

/* "*" is none: it alone finds the empty key. */
static const struct resp_arg *
pattern(const struct cmd *c, int arg)
{
    return cmd_arg_is(c, arg, "*") ? NULL : &c->argv[arg];
}

unsigned
cmd_scan_slot(const struct cmd *c, const struct resp_arg *match)
{
    return c->engine->cluster && match ? keyslot_of_pattern(match->data, match->len) : KEYSLOT_ANY;
}

/* The positions of all keys that may match; *end is 0 behind the last one. */
static void
positions_of(const struct cmd *c, const struct resp_arg *match, uint64_t *begin, uint64_t *end)
{
    const unsigned slot = cmd_scan_slot(c, match);
    *begin = slot == KEYSLOT_ANY ? 0 : shm_table_keyslot_begin(slot);
    *end = slot == KEYSLOT_ANY ? 0 : shm_table_keyslot_begin(slot + 1);
}

bool
cmd_scan_options(struct cmd *c, int first, bool has_type, struct cmd_scan_options *o)
{
    for (int i = first; i < c->argc; i++) {
        bool has_value = i + 1 < c->argc;
        if (o->names_word && cmd_arg_is(c, i, o->names_word)) {
            o->names_only = true;
            continue;
        }
        if (has_value && cmd_arg_is(c, i, "count")) {
            if (!cmd_arg_int(c, i + 1, &o->count))
                return false;
            has_value = o->count >= 1;
        } else if (has_value && cmd_arg_is(c, i, "match")) {
            o->match = pattern(c, i + 1);
        } else if (has_value && has_type && cmd_arg_is(c, i, "type")) {
            o->type = i + 1;
        } else {
            has_value = false;
        }
        if (!has_value) {
            cmd_error_syntax(c);
            return false;
        }
        i++;
    }
    return true;
}

void
cmd_scan_range(struct cmd *c, const struct cmd_scan_options *o, uint64_t from, uint64_t end, cmd_scan_cursor_fn *out_cursor, const void *arg)
{
    struct scan s;
    scan_init(&s, c);
    s.match = o->match;
    s.type = o->type;
    s.last = end - 1;
    if (!scan_from(&s, &from, (uint64_t)o->count)) {
        buf_destroy(&s.names);
        return;
    }
    resp_out_array(c->out, 2);
    out_cursor(c, from == 0 || from > s.last ? end : from, arg);
    scan_reply(&s);
}

static void
out_number_cursor(struct cmd *c, uint64_t next, const void *end)
{
    resp_out_bulk_int(c->out, next == *(const uint64_t *)end ? 0 : (int64_t)(next >> CURSOR_SHIFT));
}

void
cmd_scan(struct cmd *c)
{
    uint64_t cursor, begin, end;
    struct cmd_scan_options options = {.count = CMD_SCAN_COUNT};
    if (!cmd_arg_cursor(c, 1, &cursor) || !cmd_scan_options(c, 2, true, &options))
        return;
    positions_of(c, options.match, &begin, &end);
    cmd_scan_range(c, &options, MAX(cursor << CURSOR_SHIFT, begin), end, out_number_cursor, &end);
}

struct walk {
    struct scan *scan;
    uint64_t from; /* the walk has seen all positions before this one */
};

/* To learn a key's position means to hash it. That is needed only in a cluster, and where the segment was merged with one that
 * the walk has seen, while others had the locks. */
static void
scan_segment(void *arg, struct shm_segment_sh *segment)
{
    const struct walk *w = arg;
    const struct engine *e = w->scan->c->engine;
    const bool needs_position = e->exec.cluster || segment->prefix < w->from;
    const struct shm_entry_sh *entries[SHM_SEGMENT_BUCKETS_MAX * SHM_BUCKET_SLOTS];
    unsigned n = 0;
    xassert(segment->buckets <= SHM_SEGMENT_BUCKETS_MAX);
    for (unsigned b = 0; b < segment->buckets; b++) {
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            if (!segment->bucket[b].slot[i])
                continue;
            entries[n] = shm_at(e->region, segment->bucket[b].slot[i] << 16 >> 16);
            __builtin_prefetch(entries[n++]);
        }
    }
    w->scan->seen += n;
    for (unsigned i = 0; i < n; i++) {
        if (!may_match(w->scan, entries[i]))
            continue;
        uint64_t position = needs_position ? shm_table_key_position(e->region, entries[i]) : w->from;
        if (position >= w->from)
            collect(w->scan, position, entries[i]);
    }
}

/* Collects every key that matches. All shards are held. */
static void
scan_all(struct scan *s)
{
    struct shm_region *r = s->c->engine->region;
    uint64_t position, end;
    positions_of(s->c, s->match, &position, &end);
    do {
        struct shm_tree t = shm_tree_of_db(r, shm_region_shard(r, position), s->c->db);
        for (bool more = true; more && position <= end - 1;) {
            uint64_t seen = s->seen;
            more = shm_table_walk(&t, &position, scan_segment, &(struct walk){s, position});
            for (uint64_t steps = (s->seen - seen) / STEP_ENTRIES; steps > 0; steps--)
                shm_region_rest(r);
        }
        cmd_progress(s->c);
    } while (position != 0 && position <= end - 1);
}

/* Positions of keys that were created or deleted while KEYS looked at others. */
struct changed {
    uint64_t *position; /* ascending */
    size_t n;
    struct scan now; /* the names that are there at the end */
};

static int
compare_positions(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

static bool
has_changed(const struct changed *ch, uint64_t position)
{
    return ch->n > 0 && bsearch(&position, ch->position, ch->n, sizeof position, compare_positions);
}

static void
scan_changed(void *arg, uint64_t position, struct shm_place *p)
{
    struct changed *ch = arg;
    if (has_changed(ch, position))
        scan_one(&ch->now, position, p);
}

/* All shards are held, and stay so. False: no private memory. */
static bool
look_again(struct changed *ch, struct cmd *c)
{
    struct shm_region *r = c->engine->region;
    const struct buf *noted = long_read_changed(c->engine);
    size_t n = buf_pending(noted) / sizeof *ch->position;
    if (n == 0)
        return !buf_failed(noted);
    ch->position = buf_failed(noted) ? NULL : malloc(n * sizeof *ch->position);
    if (!ch->position)
        return false;
    memcpy(ch->position, buf_head(noted), n * sizeof *ch->position);
    qsort(ch->position, n, sizeof *ch->position, compare_positions);
    ch->n = n;
    for (uint64_t i = 0, next = 0; i < n; i++) {
        if (i > 0 && ch->position[i] < next) /* it was met among its neighbours */
            continue;
        struct shm_tree t = shm_tree_of_db(r, shm_region_shard(r, ch->position[i]), c->db);
        next = ch->position[i];
        shm_table_scan(&t, &next, scan_changed, ch);
        if (next == 0)
            break;
    }
    return true;
}

/* Leaves out the names that may have changed, and adds those that are there. */
static void
correct(struct scan *s, struct changed *ch)
{
    const struct engine *e = s->c->engine;
    char *to = s->names.data + s->names.off, *end = s->names.data + s->names.len, *next;
    for (char *at = to; ch->n > 0 && at < end; at = next) {
        char *name;
        size_t len = strtoul(at + 1, &name, 10); /* "$3\r\nabc\r\n" */
        name += 2;
        next = name + len + 2;
        if (has_changed(ch, shm_table_position(e->region, name, len, e->cluster))) {
            s->count--;
            continue;
        }
        memmove(to, at, (size_t)(next - at));
        to += next - at;
    }
    if (ch->n > 0)
        buf_truncate(&s->names, (size_t)(to - s->names.data));
    buf_append(&s->names, buf_head(&ch->now.names), buf_pending(&ch->now.names));
    s->names.failed |= ch->now.names.failed;
    s->count += ch->now.count;
}

void
cmd_keys(struct cmd *c)
{
    struct scan s;
    struct changed ch = {.n = 0};
    scan_init(&s, c);
    scan_init(&ch.now, c);
    ch.now.match = s.match = pattern(c, 1);
    if (!cmd_enter_all_read(c))
        return;
    bool now = long_read_begin(c);
    if (now) {
        scan_all(&s);
        s.names.failed |= !look_again(&ch, c);
    }
    cmd_leave_read(c);
    if (now) {
        correct(&s, &ch);
        scan_reply(&s);
    }
    buf_destroy(&ch.now.names);
    free(ch.position);
}

/* ---- DBSIZE ----------------------------------------------------------------------------------------------------------- */

/* In a cluster, of the one database: keys that are another node's. */
static uint64_t
count_elsewhere(const struct cmd *c)
{
    const struct exec_cluster *q = c->engine->exec.cluster;
    return q ? q->count_elsewhere(c->engine) : 0;
}

static uint64_t
shard_count(const struct cmd *c, unsigned shard)
{
    return *(volatile uint64_t *)&shm_region_dbroot(c->engine->region, shard, c->db)->tree.count;
}

/* The sum of one moment, without locks: no shard changed between two readings of all sequences. */
static bool
count_unlocked(const struct cmd *c, uint64_t *sum)
{
    const struct shm_region *r = c->engine->region;
    uint64_t seen[SHM_SHARDS_MAX];
    *sum = 0;
    for (unsigned i = 0; i < r->nshards; i++) {
        seen[i] = atomic_load_explicit(&r->locks[i].seq, memory_order_acquire);
        if (seen[i] & 1)
            return false;
    }
    for (unsigned i = 0; i < r->nshards; i++)
        *sum += shard_count(c, i);
    *sum -= count_elsewhere(c);
    atomic_thread_fence(memory_order_acquire); /* pairs with the release fences behind odd sequences in shm_tx_enter */
    for (unsigned i = 0; i < r->nshards; i++)
        if (atomic_load_explicit(&r->locks[i].seq, memory_order_relaxed) != seen[i])
            return false;
    return true;
}

void
cmd_dbsize(struct cmd *c)
{
    uint64_t n;
    bool done = false;
    for (int i = 0; i < DBSIZE_TRIES && !done; i++)
        done = count_unlocked(c, &n);
    if (!done) {
        if (!cmd_enter_all_read(c))
            return;
        n = 0;
        for (unsigned i = 0; i < c->engine->region->nshards; i++)
            n += shard_count(c, i);
        n -= count_elsewhere(c);
        cmd_leave_read(c);
    }
    resp_out_int(c->out, (int64_t)n);
}

/* ---- RANDOMKEY ---------------------------------------------------------------------------------------------------------- */

/* A shard, each with a chance by its share of the keys. False: there are none. */
static bool
random_shard(struct cmd *c, uint16_t *shard)
{
    uint64_t n[SHM_SHARDS_MAX], sum = 0;
    unsigned shards = c->engine->region->nshards;
    for (unsigned i = 0; i < shards; i++)
        sum += n[i] = shard_count(c, i);
    if (sum == 0)
        return false;
    uint64_t nth = rand_below(&c->engine->exec.random, sum);
    for (*shard = 0; nth >= n[*shard]; ++*shard)
        nth -= n[*shard];
    return true;
}

/* Deletes a key if it is expired still. False: tx->want. */
static bool
delete_expired(struct cmd *c, uint16_t shard, const struct buf *name)
{
    struct key_ref ref;
    if (!cmd_begin(c, shard))
        return false;
    keyspace_find(c, c->db, buf_head(name), buf_pending(name), true, &ref);
    return cmd_commit(c);
}

/* Puts a key of the shard that was met by chance into `name`. False: the shard is empty (or was emptied meanwhile), or tx->want.
 * hidden: clients do not see it; because it is expired, or another node's. */
static bool
meet_key(struct cmd *c, uint16_t shard, struct buf *name, bool *hidden, bool *expired)
{
    struct shm_place p;
    struct string_view key;
    struct shm_tree t = shm_tree_of_db(c->engine->region, shard, c->db);
    const uint64_t random[2] = {rand_next(&c->engine->exec.random), rand_next(&c->engine->exec.random)};
    if (!cmd_enter_read(c, shard))
        return false;
    bool met = shm_table_random(&t, random, &p);
    if (met) {
        bool elsewhere = c->engine->exec.cluster && exec_cluster_is_elsewhere(c->engine, shm_table_key_position(t.region, p.entry));
        *expired = !elsewhere && is_expired(c, p.entry);
        *hidden = elsewhere || *expired;
        type_string_view_key(&key, c->engine->region, p.entry);
        buf_clear(name, SIZE_MAX);
        if (buf_reserve(name, key.len)) {
            type_string_copy(&key, 0, name->data, key.len);
            name->len = key.len;
        }
    }
    cmd_leave_read(c);
    return met;
}

static void
first_found(void *arg, uint64_t position, struct shm_place *p)
{
    struct scan *s = arg;
    if (s->count == 0)
        scan_one(s, position, p);
}

/* After many hidden ones: the first key that is not, or null. */
static void
reply_first(struct cmd *c)
{
    struct shm_region *r = c->engine->region;
    struct scan s;
    uint64_t position = 0, n;
    if (c->engine->exec.cluster && count_unlocked(c, &n) && n == 0) { /* a node that just gets its first slots */
        resp_out_null(c->out);
        return;
    }
    scan_init(&s, c);
    do {
        uint16_t shard = (uint16_t)shm_region_shard(r, position);
        struct shm_tree t = shm_tree_of_db(r, shard, c->db);
        if (!cmd_enter_read(c, shard)) {
            buf_destroy(&s.names);
            return;
        }
        while (shm_table_scan(&t, &position, first_found, &s) && s.count == 0)
            ;
        cmd_leave_read(c);
    } while (position != 0 && s.count == 0);
    if (s.count == 0)
        resp_out_null(c->out);
    resp_out_raw(c->out, buf_head(&s.names), buf_pending(&s.names));
    buf_destroy(&s.names);
}

void
cmd_randomkey(struct cmd *c)
{
    struct buf name;
    bool hidden = true, expired = false;
    uint16_t shard;
    buf_init(&name);
    bool stopped = false; /* tx->want */
    for (int i = 0; i < RANDOM_TRIES && hidden && !stopped && random_shard(c, &shard); i++) {
        bool met = meet_key(c, shard, &name, &hidden, &expired);
        bool deletes = expired && !exec_keeps_keys(c->engine); /* a follower's leader does */
        stopped = met ? deletes && !delete_expired(c, shard, &name) : c->tx->want == SHM_WANT_LOCK;
    }
    if (stopped) {
        buf_destroy(&name);
        return;
    }
    if (hidden)
        reply_first(c);
    else
        resp_out_bulk(c->out, buf_pending(&name) ? buf_head(&name) : "", buf_pending(&name)); /* the empty name has no bytes */
    if (buf_failed(&name))
        c->out->buf->failed = true;
    buf_destroy(&name);
}
