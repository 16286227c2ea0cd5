/* type_json_seq.c - large documents: tokens in the leaves of a sequence (shm/index/shm_seq.h).
 *
 *   | head | used, depth, least, starts | marks | tokens | free |
 *
 * A leaf's marks and its three words on depth are those of struct json_piece; they follow from its tokens and the depth in
 * front of them, which a change of whole values leaves as it is. So a change touches the leaves that it lies
 * in, and no other.
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T; bytes behind the used ones need no note,
 * those given up do. Fails: tx->want.
 */
#include "lib/base/xassert.h"
#include "shm/shm_crash.h"
#include "types/json/type_json_parts.h"
#include "runtime/value/type_leaf.h"

#define LEAF_BYTES 2048u
#define NOWHERE_DEEP UINT16_MAX /* `least` of a leaf of end marks */

struct leaf_sh {
    struct shm_leaf_sh head;
    uint16_t used; /* bytes of tokens */
    uint8_t depth;
    uint8_t marks; /* JSON_MARKS; 0 in leaves of release 0.4.0, whose depth had this byte too */
    uint16_t least, starts;
    uint16_t mark[]; /* the tokens follow */
};

#define HEAD (sizeof(struct leaf_sh) + JSON_MARKS * sizeof(uint16_t)) /* of a new leaf */
#define FULL (LEAF_BYTES - HEAD)

static size_t
head_size(const struct leaf_sh *f)
{
    return sizeof *f + f->marks * sizeof f->mark[0];
}

static uint8_t *
tokens_in(const struct leaf_sh *f)
{
    return (uint8_t *)(uintptr_t)f + head_size(f);
}

static struct leaf_sh *
leaf_of(const struct shm_path *p)
{
    return (struct leaf_sh *)(void *)p->leaf;
}

static struct json_piece
piece_of(const struct leaf_sh *f, uint32_t first)
{
    return (struct json_piece){.bytes = tokens_in(f),
        .marks = f->marks ? f->mark : NULL,
        .first = first,
        .count = f->head.count,
        .depth = f->depth,
        .least = f->least == NOWHERE_DEEP ? UINT32_MAX : f->least,
        .starts = f->starts,
        .used = f->used};
}

/* The marks and the words on depth, from the tokens. Returns the depth behind them. */
static uint32_t
measure(struct leaf_sh *f)
{
    struct json_piece p = piece_of(f, 0);
    uint32_t depth = json_piece_measure(&p, f->marks ? f->mark : NULL);
    f->least = p.least == UINT32_MAX ? NOWHERE_DEEP : (uint16_t)p.least;
    f->starts = (uint16_t)p.starts;
    return depth;
}

void
type_json_seq_find(struct json_doc *d, uint32_t token, struct json_piece *piece)
{
    struct type_json *j = (struct type_json *)d;
    bool same = j->path.leaf && token - j->first < j->path.leaf->count;
    bool next = j->path.leaf && token == j->first + j->path.leaf->count;
    shm_region_rest(j->seq.region);
    if (next && shm_seq_next(&j->seq, &j->path))
        j->first = token;
    else if (!same)
        j->first = token - shm_seq_at(&j->seq, token, &j->path);
    *piece = piece_of(leaf_of(&j->path), j->first);
}

/* ---- fresh leaves ---------------------------------------------------------------------------- */

/* With the first tokens of a run, up to `aim` bytes, in a block of at least `room`. *depth: in front of them,
 * then behind. NULL: tx->want. */
static struct leaf_sh *
leaf_new(const struct shm_seq *s, const uint8_t *run, size_t used, size_t aim, size_t room,
    uint32_t *depth)
{
    size_t n = 0, size;
    unsigned count = 0;
    while (n < used && n < aim && n + (size = json_token_size(run + n)) <= FULL) {
        n += size;
        count++;
    }
    struct leaf_sh *f = (void *)shm_seq_leaf_new(
        s, HEAD + n > room ? HEAD + n : room, TYPE_LEAF_JSON);
    if (!f)
        return NULL;
    f->head.count = (uint16_t)count;
    f->used = (uint16_t)n;
    f->depth = (uint8_t)*depth;
    f->marks = JSON_MARKS;
    memcpy(tokens_in(f), run, n);
    *depth = measure(f);
    return f;
}

/* Hangs a run into fresh leaves, in the place of `gone` ones, from the path's on. `before`: tokens in front. */
static bool
deal(const struct shm_seq *s, struct shm_path *p, unsigned gone, uint64_t before,
    const uint8_t *run, size_t used, uint32_t depth)
{
    bool one = used > FULL && used <= 2 * FULL; /* a leaf that was full: halves have room again */
    size_t aim = one ? used / 2 : FULL, room = gone ? LEAF_BYTES * 3 / 4 : 0;
    for (size_t at = 0; at < used;) {
        struct shm_seq_new new[SHM_SEQ_NEW_MAX];
        unsigned n = 0;
        shm_region_progress(s->region);
        if (at > 0) {
            shm_seq_at(s, before - 1, p);
            new[n++] = (struct shm_seq_new){p->leaf, NULL};
            gone = 1;
        }
        while (n < SHM_SEQ_NEW_MAX && at < used) {
            struct leaf_sh *f = leaf_new(s, run + at, used - at, aim, room, &depth);
            if (!f)
                return false;
            at += f->used;
            before += f->head.count;
            new[n++] = (struct shm_seq_new){&f->head, NULL};
        }
        SHM_POINT();
        if (!shm_seq_splice(s, p, gone, new, n))
            return false;
    }
    return true;
}

bool
type_json_seq_fill(const struct shm_seq *s, const uint8_t *run, size_t used)
{
    struct shm_path p = {0};
    return deal(s, &p, 0, 0, run, used, 0);
}

/* ---- changing a leaf ------------------------------------------------------------------------- */

/* What is to become of a leaf: `old` bytes at `at`, which are `gone` tokens, give way to a run of n. */
struct edit {
    const uint8_t *run;
    size_t used, at, old;
    uint32_t n, gone;
    uint32_t depth; /* in front of the place */
};

static bool
edit_anew(const struct shm_seq *s, struct shm_path *p, uint64_t before, const struct edit *e)
{
    const struct leaf_sh *f = leaf_of(p);
    struct buf all = {0};
    buf_append(&all, tokens_in(f), e->at);
    buf_append(&all, e->run, e->used);
    buf_append(&all, tokens_in(f) + e->at + e->old, f->used - e->at - e->old);
    if (buf_failed(&all))
        s->tx->want = SHM_WANT_HEAP;
    bool ok = !buf_failed(&all) &&
        deal(s, p, 1, before, (const uint8_t *)all.data, all.len, e->at ? f->depth : e->depth);
    buf_destroy(&all);
    return ok;
}

/* One token for another of the same size, and no container for a scalar: nothing else changes. */
static bool
is_plain(const struct leaf_sh *f, const struct edit *e)
{
    const uint8_t *old = tokens_in(f) + e->at;
    return e->run && e->n == 1 && e->gone == 1 && e->used == e->old &&
        (*e->run == *old || (!json_token_opens(e->run) && !json_token_opens(old)));
}

static bool
edit_here(const struct shm_seq *s, struct shm_path *p, const struct edit *e)
{
    if (!shm_seq_own(s, p))
        return false;
    struct leaf_sh *f = leaf_of(p);
    uint8_t *to = tokens_in(f) + e->at;
    if (is_plain(f, e))
        return shm_tx_write(s->tx, to, e->run, e->used);
    size_t behind = f->used - e->at - e->old;
    if (!shm_tx_note(s->tx, f, head_size(f)) || !shm_tx_note(s->tx, to, f->used - e->at))
        return false;
    memmove(to + e->used, to + e->old, behind);
    if (e->used)
        memcpy(to, e->run, e->used);
    f->used = (uint16_t)(f->used - e->old + e->used);
    f->head.count = (uint16_t)(f->head.count - e->gone + e->n);
    if (e->at == 0)
        f->depth = (uint8_t)e->depth;
    measure(f);
    SHM_POINT();
    return shm_seq_recount(s, p);
}

/* Joins a leaf that has become short with a neighbour, if they fit together. */
static bool
join(const struct shm_seq *s, struct shm_path *p)
{
    if (leaf_of(p)->used >= FULL / 4)
        return true;
    const struct leaf_sh *right = (const void *)shm_seq_pair(s, p), *left = leaf_of(p);
    if (!right || left->used + right->used > FULL * 3 / 4)
        return true;
    uint8_t all[FULL];
    memcpy(all, tokens_in(left), left->used);
    memcpy(all + left->used, tokens_in(right), right->used);
    return deal(s, p, 2, shm_seq_before(s, p), all, (size_t)left->used + right->used, left->depth);
}

/* Replaces `gone` tokens from byte `at` of the path's leaf on; it has as many. */
static bool
edit(const struct shm_seq *s, struct shm_path *p, uint64_t before, size_t at, uint32_t gone,
    const uint8_t *run, size_t used, uint32_t depth)
{
    const struct leaf_sh *f = leaf_of(p);
    struct edit e = {.run = run,
        .used = used,
        .at = at,
        .n = json_run_tokens(run, used),
        .gone = gone,
        .depth = depth};
    while (gone-- > 0)
        e.old += json_token_size(tokens_in(f) + e.at + e.old);
    size_t was = f->used, would = was - e.old + used;
    if (would == 0)
        return shm_seq_splice(s, p, 1, NULL, 0);
    if (head_size(f) + would > LEAF_BYTES ||
        head_size(f) + would > shm_block_size(s->region, shm_off_of(s->region, f)))
        return edit_anew(s, p, before, &e);
    return edit_here(s, p, &e) && (would >= was || join(s, p));
}

static size_t
byte_of(const struct shm_path *p, uint32_t token)
{
    size_t at = 0;
    while (token-- > 0)
        at += json_token_size(tokens_in(leaf_of(p)) + at);
    return at;
}

/* Lets `n` tokens go. */
static bool
cut(const struct shm_seq *s, uint64_t index, uint64_t n, uint32_t depth)
{
    while (n > 0) {
        struct shm_path p;
        uint32_t i = shm_seq_at(s, index, &p), here = p.leaf->count - i,
                 m = n < here ? (uint32_t)n : here;
        if (m == p.leaf->count) {
            if (!shm_seq_cut(s, index, n, &n))
                return false;
            continue;
        }
        if (!edit(s, &p, index - i, byte_of(&p, i), m, NULL, 0, depth))
            return false;
        n -= m;
    }
    return true;
}

bool
type_json_seq_splice(
    struct type_json *j, const struct json_at *at, uint32_t gone, const uint8_t *run, size_t used)
{
    uint32_t index = at->index, depth = at->depth;
    size_t byte = at->byte;
    const struct shm_seq *s = &j->seq;
    struct shm_path p;
    uint32_t i = shm_seq_at(s, index, &p), here = p.leaf->count - i;
    j->path.leaf = NULL;
    if (gone > here) { /* what lies in further leaves goes first */
        if (!cut(s, (uint64_t)index + here, gone - here, depth))
            return false;
        gone = here;
        i = shm_seq_at(s, index, &p);
        byte = byte_of(&p, i);
    }
    bool ok = used ? edit(s, &p, index - i, byte, gone, run, used, depth)
                   : cut(s, index, gone, depth);
    j->doc.tokens = (uint32_t)s->sh->count;
    return ok;
}

/* ---- check ----------------------------------------------------------------------------------- */

static bool
has_its_marks(const struct leaf_sh *f)
{
    uint16_t marks[JSON_MARKS];
    struct json_piece p = piece_of(f, 0);
    if (!f->marks)
        return true;
    memcpy(marks, f->mark, sizeof marks); /* those behind the last token stay */
    json_piece_measure(&p, marks);
    return memcmp(marks, f->mark, sizeof marks) == 0;
}

static const char *
check_leaf(const struct shm_region *r, const struct shm_leaf_sh *leaf, size_t room, shm_ref_fn *fn,
    void *arg)
{
    const struct leaf_sh *f = (const void *)leaf;
    unsigned count = 0;
    size_t at = 0;
    (void)r;
    (void)arg;
    if ((f->marks != 0 && f->marks != JSON_MARKS) || head_size(f) + f->used > room)
        return "a leaf of a JSON document is longer than its block";
    if (!fn)
        return NULL;
    for (size_t n; at < f->used; at += n, count++)
        if ((n = json_token_size(tokens_in(f) + at)) > f->used - at)
            return "a token of a JSON document is damaged";
    if (count != leaf->count)
        return "a leaf of a JSON document has a wrong token count";
    return has_its_marks(f) ? NULL : "a leaf of a JSON document has wrong marks";
}

void
type_json_init(void)
{
    static const struct shm_leaf_ops ops = {.check = check_leaf};
    shm_seq_set_leaf_ops(TYPE_LEAF_JSON, &ops);
}
