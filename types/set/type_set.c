/* type_set.c - which of its encodings a set has, when it passes from one to the next, and integers
 * in the entry (see type_set.h).
 *
 * Integers lie one behind the other, as wide as the widest needs (2, 4 or 8 bytes), and are found
 * by halving. A change of width makes all anew, as does a change of encoding; everything else moves
 * what is behind its place.
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T, undone. Fails: tx->want.
 */
#include "types/set/type_set.h"

#include "lib/base/decimal.h"
#include "runtime/value/type_build.h"
#include "runtime/value/type_entry.h"
#include "runtime/value/type_members.h"
#include "runtime/value/type_run.h"
#include "types/set/type_set_leaf.h"
#include "types/set/type_set_seq.h"
#include "types/set/type_set_snapshot.h"

static unsigned
encoding_of(const struct type_at *v)
{
    return v->entry ? shm_entry_encoding(v->entry) : 0;
}

static bool
is_tree(const struct type_at *v)
{
    const unsigned trees = 1u << TYPE_SET_TREE | 1u << TYPE_SET_TREE_INTS |
        1u << TYPE_SET_TIMED_TREE;
    return trees >> encoding_of(v) & 1;
}

static bool
is_seq(const struct type_at *v)
{
    return encoding_of(v) == TYPE_SET_SEQ;
}

static bool
is_timed_pack(const struct type_at *v)
{
    return __builtin_expect(encoding_of(v) == TYPE_SET_TIMED_PACK, 0);
}

/* ---- integers in the entry ------------------------------------------------------------------- */

#define INTS_HEAD 1u

struct ints {
    uint8_t *at; /* the first; NULL: there are none */
    unsigned width;
    size_t n;
};

static struct ints
ints_of(const struct shm_entry_sh *e)
{
    if (!e)
        return (struct ints){0};
    uint8_t *value = (uint8_t *)shm_entry_value(e);
    return (struct ints){
        .at = value + INTS_HEAD, .width = *value, .n = (shm_entry_vlen(e) - INTS_HEAD) / *value};
}

static int64_t
int_at(const struct ints *s, size_t i)
{
    int16_t two;
    int32_t four;
    int64_t eight;
    const uint8_t *p = s->at + i * s->width;
    switch (s->width) {
    case sizeof two:
        memcpy(&two, p, sizeof two);
        return two;
    case sizeof four:
        memcpy(&four, p, sizeof four);
        return four;
    default:
        memcpy(&eight, p, sizeof eight);
        return eight;
    }
}

/* Where the number is, or would be put in. */
static bool
ints_find(const struct ints *s, int64_t number, size_t *place)
{
    size_t from = 0, to = s->n;
    while (from < to) {
        size_t middle = from + (to - from) / 2;
        if (int_at(s, middle) < number)
            from = middle + 1;
        else
            to = middle;
    }
    *place = from;
    return from < s->n && int_at(s, from) == number;
}

/* The new entry has room for `more` integers, if the caller knows of any. */
static bool
ints_rebuild(struct type_at *v, const struct ints *s, size_t place, int64_t number, unsigned width,
    size_t more)
{
    size_t now = INTS_HEAD + (s->n + 1) * width;
    size_t room = now + (more ? more * width : type_entry_slack(now));
    if (room > INTS_HEAD + TYPE_SET_INTS_MAX)
        room = INTS_HEAD + TYPE_SET_INTS_MAX;
    if (!v->grow(v, TYPE_SET_INTS, room))
        return false;
    uint8_t *to = (uint8_t *)shm_entry_value(v->entry); /* a fresh block: no notes */
    *to++ = (uint8_t)width;
    if (s->n > 0 && width == s->width) {
        memcpy(to, s->at, place * width);
        memcpy(to + (place + 1) * width, s->at + place * width, (s->n - place) * width);
    } else {
        for (size_t i = 0; i < s->n; i++) {
            int64_t each = int_at(s, i);
            memcpy(to + (i + (i >= place)) * width, &each, width);
        }
    }
    memcpy(to + place * width, &number, width);
    return type_entry_set_shape(v->tx, v->entry, TYPE_SET_INTS, now);
}

static bool
ints_insert(struct type_at *v, const struct ints *s, size_t place, int64_t number, size_t more)
{
    unsigned need = type_set_int_width(number), width = need > s->width ? need : s->width;
    size_t now = INTS_HEAD + (s->n + 1) * width, behind = (s->n - place) * width;
    if (width != s->width || !type_entry_fits(v->region, v->entry, now))
        return ints_rebuild(v, s, place, number, width, more);
    uint8_t *at = s->at + place * width;
    if ((behind && !shm_tx_note_value(v->tx, at, behind)) ||
        !type_entry_set_shape(v->tx, v->entry, TYPE_SET_INTS, now))
        return false;
    memmove(at + width, at, behind);
    memcpy(at, &number, width);
    return true;
}

static bool
ints_remove(struct type_at *v, const struct ints *s, size_t place)
{
    uint8_t *at = s->at + place * s->width;
    size_t behind = (s->n - place - 1) * s->width;
    if (!shm_tx_note_value(v->tx, at, behind + s->width) ||
        !type_entry_set_shape(v->tx, v->entry, TYPE_SET_INTS, INTS_HEAD + (s->n - 1) * s->width))
        return false;
    memmove(at, at + s->width, behind);
    return true;
}

/* A view of one, whose digits are its own. */
static void
view_int(struct string_view *view, int64_t number)
{
    *view = (struct string_view){0};
    view->len = type_string_render_int(number, view->digits);
}

/* ---- runs ------------------------------------------------------------------------------------ */

static size_t
run_find(const struct type_at *v, const struct type_element *e)
{
    size_t used = type_run_used(v->entry);
    return type_elements_find(v->region, type_run_bytes(v->entry), used, 0, 1, e);
}

static int
run_add(struct type_at *v, const struct type_element *e)
{
    size_t used = type_run_used(v->entry);
    if (run_find(v, e) < used)
        return 0;
    return type_run_edit(v, TYPE_SET_RUN, type_run_count(v->entry) + 1, used, 0, e, 1) ? 1 : -1;
}

/* ---- from one encoding to the next ----------------------------------------------------------- */

static int
add_to_large(struct type_at *v, const char *bytes, size_t n)
{
    if (!is_seq(v))
        return type_members_set(v, bytes, n, NULL, 0);
    return type_set_snapshot_has(v) ? type_set_snapshot_add(v, bytes, n)
                                    : type_set_seq_add(v, bytes, n);
}

/* Adds the members of an entry that has given way and was small. */
static bool
take_over(struct type_at *v, const struct shm_entry_sh *old)
{
    struct string_view view;
    if (!old)
        return true;
    if (shm_entry_encoding(old) == TYPE_SET_INTS) {
        struct ints s = ints_of(old);
        for (size_t i = 0; i < s.n; i++) {
            view_int(&view, int_at(&s, i));
            if (add_to_large(v, view.digits, view.len) < 0)
                return false;
        }
        return true;
    }
    const uint8_t *run = type_run_bytes(old);
    for (size_t at = 0; at < type_run_used(old); at += type_elements_size(run + at)) {
        size_t n;
        type_elements_view(&view, v->region, run + at);
        if (add_to_large(v, view.len ? type_string_piece(&view, 0, &n) : "", view.len) < 0)
            return false;
    }
    return true;
}

static bool
to_tree(struct type_at *v, unsigned encoding)
{
    const struct shm_entry_sh *old = v->entry;
    return (encoding == TYPE_SET_SEQ ? type_set_seq_begin(v) : type_members_begin(v, encoding)) &&
        take_over(v, old);
}

#define RUN_FRAME_BYTES 3u /* around a member of TYPE_SET_SHORT_MAX bytes in a run */

static bool
has_mostly_long_members(const struct shm_entry_sh *e)
{
    size_t count = 0;
    if (!e || shm_entry_encoding(e) != TYPE_SET_RUN)
        return false;
    for (size_t at = 0, size; at < type_run_used(e); at += size) {
        size = type_elements_size(type_run_bytes(e) + at);
        count += size > TYPE_SET_SHORT_MAX + RUN_FRAME_BYTES;
    }
    return 2 * count > type_run_count(e);
}

/* The encoding for a set that outgrows its entry with a member of n bytes. Long members need their
 * own blocks anyway, and take less in a TREE. */
static unsigned
large_encoding(const struct type_at *v, size_t n)
{
    size_t average = ((v->entry ? shm_entry_vlen(v->entry) : 0) + n) / (type_set_length(v) + 1);
    const bool is_long = average > TYPE_SET_SHORT_MAX || has_mostly_long_members(v->entry);
    return is_long ? TYPE_SET_TREE : TYPE_SET_SEQ;
}

#define INT_ELEMENT_MAX (LISTPACK_HEAD_MAX + 1u)

/* Integers become a run, which has room for them: see run_has_room. */
static bool
ints_to_run(struct type_at *v)
{
    struct ints s = ints_of(v->entry);
    uint8_t run[TYPE_SET_RUN_MAX * INT_ELEMENT_MAX], *end = run;
    struct type_element e;
    uint32_t count = (uint32_t)s.n;
    for (size_t i = 0; i < s.n; i++) {
        type_element_of_int(&e, int_at(&s, i));
        end = type_element_write(end, &e);
    }
    size_t used = (size_t)(end - run);
    if (!v->grow(v, TYPE_SET_RUN, TYPE_RUN_HEAD + used))
        return false;
    memcpy(shm_entry_value(v->entry), &count, sizeof count); /* a fresh block: no notes */
    memcpy(type_run_bytes(v->entry), run, used);
    return type_entry_set_shape(v->tx, v->entry, TYPE_SET_RUN, TYPE_RUN_HEAD + used);
}

/* Does the set, with this member more, fit a run? */
static bool
run_has_room(const struct type_at *v, const struct type_element *e)
{
    size_t n = type_set_length(v);
    size_t used = encoding_of(v) == TYPE_SET_RUN ? type_run_used(v->entry) : n * INT_ELEMENT_MAX;
    return n < TYPE_SET_RUN_MAX && !type_element_is_long(e) &&
        used + e->size <= TYPE_ELEMENTS_ENTRY_MAX;
}

/* ---- adding ---------------------------------------------------------------------------------- */

/* Adds a member to a set that shows hashtable from now on. */
static int
add_string(struct type_at *v, const char *bytes, size_t n)
{
    struct type_element e;
    unsigned encoding = encoding_of(v);
    if (encoding == TYPE_SET_TREE_INTS) {
        if (!type_entry_set_shape(v->tx, v->entry, TYPE_SET_TREE, shm_entry_vlen(v->entry)))
            return -1;
    } else if (encoding != TYPE_SET_TREE && encoding != TYPE_SET_SEQ) {
        if (__builtin_expect(encoding >= TYPE_SET_TIMED_TREE, 0))
            return type_set_add_until(v, bytes, n, TYPE_MEMBERS_KEEP_EXPIRY);
        type_element_of(&e, bytes, n);
        if (encoding == TYPE_SET_RUN && run_find(v, &e) < type_run_used(v->entry))
            return 0;
        if (!run_has_room(v, &e)) {
            if (!to_tree(v, large_encoding(v, n)))
                return -1;
        } else if (!v->entry) {
            return type_run_edit(v, TYPE_SET_RUN, 1, 0, 0, &e, 1) ? 1 : -1;
        } else {
            return encoding == TYPE_SET_RUN || ints_to_run(v) ? run_add(v, &e) : -1;
        }
    }
    return add_to_large(v, bytes, n);
}

/* Adds an integer to a set of such: in the entry, or as a member where that is full. */
static int
add_int(struct type_at *v, int64_t number, const char *bytes, size_t n, size_t more)
{
    struct ints s = {0};
    size_t place = 0;
    if (encoding_of(v) != TYPE_SET_TREE_INTS) {
        s = ints_of(v->entry);
        if (ints_find(&s, number, &place))
            return 0;
    } else if (type_set_has(v, bytes, n)) {
        return 0;
    }
    if ((int64_t)type_set_length(v) >= v->limits.entries)
        return add_string(v, bytes, n);
    unsigned need = type_set_int_width(number), width = need > s.width ? need : s.width;
    if (encoding_of(v) != TYPE_SET_TREE_INTS && (s.n + 1) * width <= TYPE_SET_INTS_MAX)
        return ints_insert(v, &s, place, number, more) ? 1 : -1;
    if (encoding_of(v) != TYPE_SET_TREE_INTS && !to_tree(v, TYPE_SET_TREE_INTS))
        return -1;
    return type_members_set(v, bytes, n, NULL, 0);
}

int
type_set_add(struct type_at *v, const char *bytes, size_t n)
{
    return type_set_add_expecting(v, bytes, n, 0);
}

int
type_set_add_expecting(struct type_at *v, const char *bytes, size_t n, size_t more)
{
    unsigned encoding = encoding_of(v);
    int64_t number;
    bool ints = encoding == 0 || encoding == TYPE_SET_INTS || encoding == TYPE_SET_TREE_INTS;
    return ints && decimal_read(bytes, n, &number) ? add_int(v, number, bytes, n, more)
                                                   : add_string(v, bytes, n);
}

int
type_set_remove(struct type_at *v, const char *bytes, size_t n)
{
    struct type_element e;
    int64_t number;
    size_t place;
    if (!v->entry)
        return 0;
    if (is_seq(v))
        return type_set_snapshot_has(v) ? type_set_snapshot_remove(v, bytes, n)
                                        : type_set_seq_remove(v, bytes, n);
    if (is_tree(v))
        return type_members_remove(v, bytes, n);
    if (encoding_of(v) == TYPE_SET_INTS) {
        struct ints s = ints_of(v->entry);
        if (!decimal_read(bytes, n, &number) || !ints_find(&s, number, &place))
            return 0;
        return ints_remove(v, &s, place) ? 1 : -1;
    }
    if (is_timed_pack(v))
        return type_hash_delete(v, bytes, n);
    type_element_of(&e, bytes, n);
    place = run_find(v, &e);
    if (place == type_run_used(v->entry))
        return 0;
    size_t size = type_elements_size(type_run_bytes(v->entry) + place);
    return type_run_edit(v, TYPE_SET_RUN, type_run_count(v->entry) - 1, place, size, NULL, 0) ? 1
                                                                                              : -1;
}

/* ---- reading --------------------------------------------------------------------------------- */

uint64_t
type_set_length(const struct type_at *v)
{
    if (!v->entry)
        return 0;
    if (is_seq(v))
        return type_set_seq_length(v);
    if (is_tree(v))
        return type_members_length(v);
    if (encoding_of(v) == TYPE_SET_INTS)
        return ints_of(v->entry).n;
    return is_timed_pack(v) ? type_hash_length(v) : type_run_count(v->entry);
}

bool
type_set_has(const struct type_at *v, const char *bytes, size_t n)
{
    struct type_element e;
    struct string_view none;
    int64_t number;
    size_t place;
    if (!v->entry)
        return false;
    if (is_seq(v))
        return type_set_seq_has(v, bytes, n);
    if (is_tree(v))
        return type_members_get(v, bytes, n, &none);
    if (encoding_of(v) == TYPE_SET_INTS) {
        struct ints s = ints_of(v->entry);
        return decimal_read(bytes, n, &number) && ints_find(&s, number, &place);
    }
    if (is_timed_pack(v))
        return type_hash_get(v, bytes, n, &none);
    type_element_of(&e, bytes, n);
    return run_find(v, &e) < type_run_used(v->entry);
}

struct names {
    type_set_fn *fn;
    void *arg;
};

static bool
give_name(void *arg, const struct string_view *name, const struct string_view *value)
{
    const struct names *n = arg;
    (void)value;
    return n->fn(n->arg, name);
}

bool
type_set_each(const struct type_at *v, type_set_fn *fn, void *arg)
{
    struct string_view view;
    bool ok = true;
    if (!v->entry)
        return true;
    if (is_seq(v))
        return type_set_seq_each(v, fn, arg);
    if (is_tree(v))
        return type_members_each(v, give_name, &(struct names){fn, arg});
    if (encoding_of(v) == TYPE_SET_INTS) {
        struct ints s = ints_of(v->entry);
        for (size_t i = 0; ok && i < s.n; i++) {
            view_int(&view, int_at(&s, i));
            ok = fn(arg, &view);
        }
        return ok;
    }
    if (is_timed_pack(v))
        return type_hash_each(v, give_name, &(struct names){fn, arg});
    const uint8_t *run = type_run_bytes(v->entry);
    for (size_t at = 0; ok && at < type_run_used(v->entry); at += type_elements_size(run + at)) {
        type_elements_view(&view, v->region, run + at);
        ok = fn(arg, &view);
    }
    return ok;
}

static bool
go_on(void *arg, const struct string_view *member)
{
    const struct names *n = arg;
    n->fn(n->arg, member);
    return true;
}

uint64_t
type_set_scan(const struct type_at *v, uint64_t cursor, type_set_fn *fn, void *arg)
{
    struct names all = {fn, arg};
    if (is_seq(v))
        return type_set_seq_scan(v, cursor, go_on, &all);
    if (is_tree(v))
        return type_members_scan(v, cursor, give_name, &all);
    type_set_each(v, go_on, &all);
    return 0;
}

bool
type_set_random(const struct type_at *v, struct rand *r, struct string_view *member)
{
    struct string_view none;
    if (is_tree(v) || is_timed_pack(v)) {
        const uint64_t numbers[2] = {rand_next(r), rand_next(r)};
        return is_tree(v) ? type_members_random(v, numbers, member, &none)
                          : type_hash_random(v, numbers, member, &none);
    }
    uint64_t i = rand_below(r, type_set_length(v));
    if (is_seq(v)) {
        type_set_seq_at(v, i, member);
        return true;
    }
    if (encoding_of(v) == TYPE_SET_INTS) {
        struct ints s = ints_of(v->entry);
        view_int(member, int_at(&s, i));
        return true;
    }
    const uint8_t *run = type_run_bytes(v->entry);
    size_t at = type_elements_seek(run, type_run_used(v->entry), type_run_count(v->entry), i);
    type_elements_view(member, v->region, run + at);
    return true;
}

/* ---- the row --------------------------------------------------------------------------------- */

static bool
give_member(void *arg, const struct string_view *member)
{
    struct type_sink *to = arg;
    struct rdb_piece p = {.kind = RDB_PIECE_ELEMENT, .expires_ms = -1};
    return type_sink_string(to, 0, &p.value, member) && to->piece(to->arg, &p);
}

static bool
give_field_as_member(void *arg, const struct rdb_piece *field)
{
    const struct type_sink *to = arg;
    const struct rdb_piece p = {
        .kind = RDB_PIECE_ELEMENT, .value = field->name, .expires_ms = field->expires_ms};
    return to->piece(to->arg, &p);
}

static bool
give(const struct type_at *v, struct type_sink *to)
{
    if (!type_set_is_timed(v))
        return type_set_each(v, give_member, to);
    struct type_sink fields = {.piece = give_field_as_member, .arg = to};
    const bool ok = type_hash_timed_give(v, &fields);
    to->whole[0].failed |= buf_failed(&fields.whole[0]);
    type_sink_free(&fields);
    return ok;
}

enum { TAKEN }; /* in struct type_take's state: how many pieces have come */

static bool
take(struct type_take *t, const struct rdb_piece *p)
{
    if (t->state[TAKEN]++ == 0)
        type_take_limits(t);
    if (t->timed)
        return type_set_become_timed(&t->at) &&
            type_set_add_until(&t->at, rdb_string_bytes(&p->value), p->value.len, p->expires_ms) >
            0;
    return type_set_build_add(t, rdb_string_bytes(&p->value), p->value.len);
}

/* A command may name a member twice, but pieces may not. */
static bool
finish(struct type_take *t)
{
    return type_set_build_finish(t) && type_set_length(&t->at) >= t->state[TAKEN];
}

/* The copy of a set that has shrunk, or has long members, may get another encoding. */
static bool
copy(struct type_take *t, const struct type_at *from)
{
    if (t->count <= TYPE_SET_RUN_MAX || type_set_seq_has_long_members(from))
        return type_build_from_pieces(t, from);
    return type_set_seq_copy(&t->at, from);
}

static const char *
check_ints(const struct shm_entry_sh *e)
{
    size_t n = shm_entry_vlen(e);
    unsigned width = n ? *(const uint8_t *)shm_entry_value(e) : 0;
    if ((width != 2 && width != 4 && width != 8) || (n - INTS_HEAD) % width)
        return "a set's integers are damaged";
    struct ints s = ints_of(e);
    for (size_t i = 1; i < s.n; i++)
        if (int_at(&s, i - 1) >= int_at(&s, i))
            return "a set's integers are out of order";
    return NULL;
}

static const char *
check(const struct shm_entry_sh *e)
{
    if (shm_entry_encoding(e) >= TYPE_SET_TIMED_TREE)
        return type_hash_timed_check(e);
    if (e->flags & SHM_ENTRY_MEMBER_TTL)
        return "a set's encoding and its member expiry flag disagree";
    if (shm_entry_encoding(e) == TYPE_SET_INTS)
        return check_ints(e);
    return shm_entry_encoding(e) == TYPE_SET_RUN ? type_run_check(e, 1) : NULL;
}

const struct type_ops type_set_ops = {
    .name = "set",
    .has_members = true,
    .sequences = 1,
    .encoding = {[TYPE_SET_INTS] = {"intset", TYPE_BODY_INLINE},
        [TYPE_SET_RUN] = {"hashtable", TYPE_BODY_INLINE},
        [TYPE_SET_TREE] = {"hashtable", TYPE_BODY_ROOT, .lacks = 1},
        [TYPE_SET_TREE_INTS] = {"intset", TYPE_BODY_ROOT, .lacks = 1},
        [TYPE_SET_SEQ] = {"hashtable", TYPE_BODY_ROOT, .in_leaves = true},
        [TYPE_SET_TIMED_TREE] = {"hashtable", TYPE_BODY_ROOT, .lacks = 1},
        [TYPE_SET_TIMED_PACK] = {"listpackex", TYPE_BODY_INLINE}},
    .length = type_set_length,
    .give = give,
    .take = take,
    .finish = finish,
    .copy = copy,
    .save_leaves = type_set_snapshot_save,
    .check = check,
    .check_sequences = type_set_seq_check,
};
