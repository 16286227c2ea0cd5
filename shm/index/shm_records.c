/* shm_records.c - records in the leaves of a sequence (see shm_records.h).
 *
 * A leaf has room before and after its records, so a removal at either end moves nothing, and a
 * change in the middle moves the shorter side. A full leaf is copied into fresh ones, which need no
 * undo records. First it grows into a larger block. After that it splits: at the new record if that
 * is at an end of the sequence or insertions are sequential, so that leaves stay full; else in
 * halves. A leaf that is less than a quarter full joins a neighbour.
 *
 * Process, Locks, Crash, Fails: as shm_seq.c.
 */
#include "shm/index/shm_records.h"

#include "shm/shm_crash.h"

#define HEAD sizeof(struct shm_records_leaf_sh)
#define RECORDS_MAX ((SHM_RECORDS_BYTES - HEAD) / 8) /* of one word */

static struct shm_records_leaf_sh *
leaf_of(const struct shm_path *p)
{
    return (struct shm_records_leaf_sh *)(void *)p->leaf;
}

static uint64_t *
record_of(const struct shm_records *t, const struct shm_records_leaf_sh *f, unsigned i)
{
    return (uint64_t *)(uintptr_t)f->word + (size_t)(f->from + i) * t->width;
}

static unsigned
room_in(const struct shm_records *t, size_t bytes)
{
    return (unsigned)((bytes - HEAD) / (8u * t->width));
}

/* ---- finding -------------------------------------------------------------------------------------- */

/* Moves a place after a leaf's last record to the next leaf's first. False: there is no next
 * leaf. */
static bool
normalize_place(const struct shm_records *t, struct shm_record_place *p)
{
    if (p->at < p->path.leaf->count)
        return true;
    if (!shm_seq_next(&t->seq, &p->path))
        return false;
    p->at = 0;
    return true;
}

void
shm_records_at(const struct shm_records *t, uint64_t index, struct shm_record_place *p)
{
    p->at = shm_seq_at(&t->seq, index, &p->path);
    p->record = record_of(t, leaf_of(&p->path), p->at);
}

bool
shm_records_next(const struct shm_records *t, struct shm_record_place *p)
{
    if (p->record && p->at + 1 < p->path.leaf->count) {
        p->record = record_of(t, leaf_of(&p->path), ++p->at);
        return true;
    }
    if (p->record && normalize_place(t, p))
        p->at++;
    struct shm_record_place next = *p;
    p->record = NULL;
    if (!normalize_place(t, &next))
        return false;
    *p = next;
    p->record = record_of(t, leaf_of(&p->path), p->at);
    return true;
}

bool
shm_records_prev(const struct shm_records *t, struct shm_record_place *p)
{
    if (p->at == 0) {
        if (!shm_seq_prev(&t->seq, &p->path))
            return false;
        p->at = p->path.leaf->count;
    }
    p->record = record_of(t, leaf_of(&p->path), --p->at);
    return true;
}

uint64_t
shm_records_rank(const struct shm_records *t, const struct shm_record_place *p)
{
    return t->seq.sh->root ? shm_seq_before(&t->seq, &p->path) + p->at : 0;
}

/* Compares a record with the sought one. */
static int
compare_record(
    const struct shm_records *t, const uint64_t *record, const uint64_t *key, const void *sought)
{
    for (unsigned i = 0; i < t->seq.words; i++)
        if (record[i] != key[i])
            return record[i] < key[i] ? -1 : 1;
    return t->tie && sought ? t->tie(t->seq.region, record, sought) : 0;
}

struct tie {
    const struct shm_records *records;
    const uint64_t *key;
    const void *sought;
};

static int
tie_first(const struct shm_seq *s, const struct shm_leaf_sh *leaf, const void *sought)
{
    const struct tie *tie = sought;
    const struct shm_records_leaf_sh *f = (const struct shm_records_leaf_sh *)(const void *)leaf;
    (void)s;
    return compare_record(tie->records, record_of(tie->records, f, 0), tie->key, tie->sought);
}

bool
shm_records_find(const struct shm_records *t, const uint64_t *key, const void *sought,
    struct shm_record_place *p)
{
    const struct tie tie = {t, key, sought};
    p->record = NULL;
    p->at = 0;
    if (!shm_seq_find(&t->seq, key, t->tie && sought ? tie_first : NULL, &tie, &p->path))
        return false;
    const struct shm_records_leaf_sh *f = leaf_of(&p->path);
    const uint64_t *records = record_of(t, f, 0), first = key[0];
    size_t width = t->width;
    unsigned low = 0, high = f->head.count;
    while (low < high) {
        unsigned middle = (low + high) / 2;
        const uint64_t *record = records + middle * width; /* its first word mostly decides */
        if (*record != first ? *record < first : compare_record(t, record, key, sought) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    p->at = low;
    struct shm_record_place found = *p;
    if (!normalize_place(t, &found))
        return false;
    p->record = record_of(t, leaf_of(&found.path), found.at);
    return compare_record(t, p->record, key, sought) == 0;
}

/* ---- changes within a leaf, which is owned ------------------------------------------------------------ */

static bool
note_records(const struct shm_records *t, struct shm_records_leaf_sh *f, unsigned from, unsigned n)
{
    return shm_tx_note(t->seq.tx, record_of(t, f, from), 8u * n * t->width);
}

/* Moves n records by some places; the caller has noted the bytes that they overwrite. */
static void
shift_records(const struct shm_records *t, struct shm_records_leaf_sh *f, unsigned from, unsigned n,
    int places)
{
    uint64_t *p = record_of(t, f, from);
    memmove(p + places * (int)t->width, p, 8u * n * t->width);
    SHM_POINT();
}

static bool
insert_in_leaf(
    const struct shm_records *t, struct shm_records_leaf_sh *f, unsigned i, const uint64_t *record)
{
    unsigned n = f->head.count;
    bool front = f->from > 0 && (i < n / 2 || f->from + n == f->room);
    if (!shm_tx_note(t->seq.tx, f, HEAD) || !note_records(t, f, front ? 0 : i, front ? i : n - i))
        return false;
    shift_records(t, f, front ? 0 : i, front ? i : n - i, front ? -1 : 1);
    f->from -= front;
    f->head.count++;
    f->last = (uint16_t)i;
    memcpy(record_of(t, f, i), record, 8u * t->width);
    SHM_POINT();
    return true;
}

/* Removes m records, of which the leaf has more. It notes their places, because these may be
 * written again before the commit. */
static bool
remove_from_leaf(const struct shm_records *t, struct shm_records_leaf_sh *f, unsigned i, unsigned m)
{
    unsigned n = f->head.count, behind = n - i - m;
    bool front = i < behind;
    if (!shm_tx_note(t->seq.tx, f, HEAD) ||
        !note_records(t, f, front ? 0 : i, front ? i + m : n - i))
        return false;
    shift_records(t, f, front ? 0 : i + m, front ? i : behind, front ? (int)m : -(int)m);
    f->from += front ? m : 0;
    f->head.count = (uint16_t)(n - m);
    SHM_POINT();
    return true;
}

/* ---- rebuilding leaves ----------------------------------------------------------------------- */

/* A fresh leaf with n records, and with room for `spare` more unless it is full; `front`: they are expected in front.
 * NULL: tx->want. */
static struct shm_leaf_sh *
leaf_new(
    const struct shm_records *t, const uint64_t *records, unsigned n, unsigned spare, bool front)
{
    static const size_t sizes[] = {
        SHM_RECORDS_BYTES / 4, SHM_RECORDS_BYTES * 3 / 4, SHM_RECORDS_BYTES};
    unsigned size = 0;
    while (size < 2 && n + spare > room_in(t, sizes[size]))
        size++;
    struct shm_records_leaf_sh *f = (void *)shm_seq_leaf_new(&t->seq, sizes[size], t->kind);
    if (!f)
        return NULL;
    f->room = (uint16_t)room_in(t, sizes[size]);
    f->from = front ? (uint16_t)(f->room - n) : 0;
    f->last = (uint16_t)(front ? 0 : n - 1);
    f->unused = 0;
    f->head.count = (uint16_t)n;
    f->head.refers = t->kind != 0;
    memcpy(record_of(t, f, 0), records, 8u * n * t->width);
    return &f->head;
}

static bool
is_end_leaf(const struct shm_records *t, const struct shm_path *p, bool last)
{
    struct shm_path beside = *p;
    return !(last ? shm_seq_next : shm_seq_prev)(&t->seq, &beside);
}

/* Where a full leaf with n records splits for an insertion at place i: how many of the n + 1 go
 * into the first leaf. */
static unsigned
split_point(const struct shm_records *t, const struct shm_path *p, unsigned i)
{
    const struct shm_records_leaf_sh *f = leaf_of(p);
    unsigned n = f->head.count;
    if (f->room < room_in(t, SHM_RECORDS_BYTES))
        return n + 1;
    if (i == n && (i == f->last + 1u || is_end_leaf(t, p, true)))
        return n;
    if (i == 0 && (f->last == 0 || is_end_leaf(t, p, false)))
        return 1;
    return i == f->last + 1u ? i + 1 : (n + 1) / 2;
}

/* Replaces `gone` leaves by fresh ones with these records: the first `cut` in one, the others in
 * another. */
static bool
replace_leaves(const struct shm_records *t, struct shm_path *p, unsigned gone, const uint64_t *all,
    unsigned n, unsigned cut)
{
    struct shm_seq_new new[2];
    const uint64_t *behind = all + (size_t)cut * t->width;
    new[0] = (struct shm_seq_new){leaf_new(t, all, cut, 1, cut == 1 && n > 2), all};
    new[1] = (struct shm_seq_new){cut < n ? leaf_new(t, behind, n - cut, 1, false) : NULL, behind};
    return new[0].leaf && (cut == n || new[1].leaf) &&
        shm_seq_splice(&t->seq, p, gone, new, cut < n ? 2 : 1);
}

bool
shm_records_insert(const struct shm_records *t, struct shm_record_place *p, const uint64_t *record)
{
    uint64_t all[RECORDS_MAX + SHM_RECORDS_WIDTH];
    if (!t->seq.sh->root)
        return replace_leaves(t, &p->path, 0, record, 1, 1);
    struct shm_records_leaf_sh *f = leaf_of(&p->path);
    unsigned n = f->head.count, w = t->width;
    if (n < f->room)
        return shm_seq_own(&t->seq, &p->path) &&
            insert_in_leaf(t, leaf_of(&p->path), p->at, record) &&
            shm_seq_recount(&t->seq, &p->path);
    memcpy(all, record_of(t, f, 0), 8u * p->at * w);
    memcpy(all + (size_t)p->at * w, record, 8u * w);
    memcpy(all + (size_t)(p->at + 1) * w, record_of(t, f, p->at), 8u * (n - p->at) * w);
    return replace_leaves(t, &p->path, 1, all, n + 1, split_point(t, &p->path, p->at));
}

bool
shm_records_append(const struct shm_records *t, const uint64_t *records, size_t n)
{
    unsigned full = room_in(t, SHM_RECORDS_BYTES);
    for (unsigned some; n > 0; records += (size_t)some * t->width, n -= some) {
        some = n < full ? (unsigned)n : full;
        struct shm_leaf_sh *leaf = leaf_new(t, records, some, 0, false);
        if (!leaf || !shm_seq_append(&t->seq, leaf, records))
            return false;
    }
    return true;
}

/* Joins the path's leaf with a neighbour if both are sparse. */
static bool
join_sparse_leaves(const struct shm_records *t, struct shm_path *p)
{
    uint64_t all[RECORDS_MAX];
    unsigned full = room_in(t, SHM_RECORDS_BYTES), n = p->leaf->count;
    if (n >= full / 4)
        return true;
    struct shm_leaf_sh *other = shm_seq_pair(&t->seq, p);
    if (!other || p->leaf->count + other->count > full * 3 / 4)
        return true;
    const struct shm_records_leaf_sh *left = leaf_of(p), *right = (const void *)other;
    n = left->head.count;
    memcpy(all, record_of(t, left, 0), 8u * n * t->width);
    memcpy(all + (size_t)n * t->width, record_of(t, right, 0), 8u * right->head.count * t->width);
    n += right->head.count;
    return replace_leaves(t, p, 2, all, n, n);
}

/* Removes m records from place `at` of the path's leaf on. */
static bool
remove_some(const struct shm_records *t, struct shm_path *p, unsigned at, unsigned m)
{
    if (m == p->leaf->count)
        return shm_seq_splice(&t->seq, p, 1, NULL, 0);
    return shm_seq_own(&t->seq, p) && remove_from_leaf(t, leaf_of(p), at, m) &&
        shm_seq_recount(&t->seq, p) && join_sparse_leaves(t, p);
}

bool
shm_records_remove(const struct shm_records *t, struct shm_record_place *p)
{
    xassert(p->record && normalize_place(t, p));
    return remove_some(t, &p->path, p->at, 1);
}

bool
shm_records_write(const struct shm_records *t, struct shm_record_place *p, unsigned word,
    const uint64_t *words, unsigned n)
{
    xassert(p->record && normalize_place(t, p) && word + n <= t->width);
    if (!shm_seq_own(&t->seq, &p->path))
        return false;
    uint64_t *record = record_of(t, leaf_of(&p->path), p->at);
    p->record = record;
    return shm_tx_write(t->seq.tx, record + word, words, 8u * n);
}

bool
shm_records_cut(const struct shm_records *t, uint64_t index, uint64_t n)
{
    uint64_t left = n;
    if (n > 0 && !shm_seq_cut(&t->seq, index, n, &left))
        return false;
    while (left > 0) { /* in two leaves at most */
        struct shm_path p;
        unsigned at = shm_seq_at(&t->seq, index, &p), here = p.leaf->count - at;
        unsigned m = left < here ? (unsigned)left : here;
        if (!remove_some(t, &p, at, m))
            return false;
        left -= m;
    }
    return true;
}

struct copying {
    const struct shm_records *to;
    shm_records_copy_fn *fn;
    void *arg;
};

/* A shm_seq_copied_fn. */
static void
update_copied_leaf(void *arg, struct shm_leaf_sh *leaf)
{
    const struct copying *c = arg;
    struct shm_records_leaf_sh *f = (struct shm_records_leaf_sh *)(void *)leaf;
    for (unsigned i = 0; i < f->head.count; i++) {
        uint64_t *last = record_of(c->to, f, i) + c->to->width - 1;
        *last = c->fn(c->arg, *last);
    }
}

bool
shm_records_copy(
    const struct shm_records *t, const struct shm_seq_sh *from, shm_records_copy_fn *fn, void *arg)
{
    struct copying c = {t, fn, arg};
    return shm_seq_copy(&t->seq, from, update_copied_leaf, &c);
}
