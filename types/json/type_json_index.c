/* type_json_index.c - the indexes of large objects (see type_json_index.h).
 *
 * A record is a key and a value. The key's leading bits are the index's number, so the records of
 * one index stand together, and one cut drops them:
 *
 *     | id : 31 | 0 | 0 : 32    |    how many groups were ever begun
 *     | id : 31 | 0 | i : 32    |    tokens of the groups from i - lowest_bit(i) to i - 1
 *     | id : 31 | 1 | hash : 32 |    the group of a member; several may have the same key,
 *                                  and stand in any order
 *
 * A sum of 0 has no record, so an object that keeps losing old members and gaining new ones does
 * not grow. Offsets count tokens from the object's first key on.
 *
 * Process: workers, loaders. Locks, Crash, Fails: see the header.
 */
#include "types/json/type_json_index.h"

#include "lib/base/xassert.h"
#include "shm/index/shm_records.h"
#include "types/json/type_json_parts.h"

#define MEMBERS_MIN (TYPE_JSON_INDEX_MIN / 2) /* of an object that has an index */
#define TOKENS_MIN (2 * MEMBERS_MIN)          /* below such an object */
#define GROUP_TOKENS 32u                      /* a group that has so many takes no further member */
#define GROUP_MEMBERS (GROUP_TOKENS / 2)      /* so it has at most these */
#define GROUPS_MAX (1u << 31)                 /* then the index is made anew */
#define ID_SHIFT 33
#define ID_MAX (UINT32_MAX >> 1)
#define NAMES (1ull << 32)
#define REBUILD_PART 8u    /* adding an eighth of the members takes as long as a new index */
#define STEPS_PER_FIND 64u /* of json_work.h */
#define MEMBERS_PER_PROGRESS 4096u

struct record {
    uint64_t key, value;
};

/* The index of one object. */
struct index {
    struct type_json *j;
    struct shm_records records;
    uint64_t base; /* the key of its first record */
};

static struct index
index_of(struct type_json *j, uint32_t id)
{
    struct index x = {
        .j = j, .records = {.seq = j->seq, .width = 2}, .base = (uint64_t)id << ID_SHIFT};
    x.records.seq.sh = j->index;
    x.records.seq.words = 1;
    return x;
}

static bool
no_memory(const struct index *x)
{
    x->records.seq.tx->want = SHM_WANT_HEAP;
    return false;
}

/* How many records of the whole sequence stand in front of this key. */
static uint64_t
rank_of(const struct index *x, uint64_t key)
{
    struct shm_record_place p;
    shm_records_find(&x->records, &key, NULL, &p);
    return shm_records_rank(&x->records, &p);
}

/* The rank behind the index's last record. */
static uint64_t
end_of(const struct index *x)
{
    uint64_t next = x->base + (1ull << ID_SHIFT);
    return next ? rank_of(x, next) : x->records.seq.sh->count;
}

/* ---- groups ---------------------------------------------------------------------------------- */

static uint32_t
lowest_bit(uint32_t i)
{
    return i & -i;
}

/* Returns sum number i, or for 0 the number of groups. *p is for set_sum. */
static uint32_t
find_sum(const struct index *x, uint32_t i, struct shm_record_place *p)
{
    uint64_t key = x->base | i;
    return shm_records_find(&x->records, &key, NULL, p) ? (uint32_t)p->record[1] : 0;
}

static bool
set_sum(const struct index *x, uint32_t i, struct shm_record_place *p, uint32_t was, uint32_t sum)
{
    const uint64_t record[] = {x->base | i, sum};
    if (was == 0)
        return shm_records_insert(&x->records, p, record);
    return sum ? shm_records_write(&x->records, p, 1, &record[1], 1)
               : shm_records_remove(&x->records, p);
}

static bool
write_sum(const struct index *x, uint32_t i, uint32_t sum)
{
    struct shm_record_place p;
    uint32_t was = find_sum(x, i, &p);
    return set_sum(x, i, &p, was, sum);
}

static uint32_t
groups_of(const struct index *x)
{
    struct shm_record_place p;
    return find_sum(x, 0, &p);
}

/* find_sum, where *p is the place of sum number i + distance. Unless groups between them are empty,
 * the record lies so many places in front, often in the same leaf. */
static uint32_t
find_earlier_sum(const struct index *x, uint32_t i, uint32_t distance, struct shm_record_place *p)
{
    if (p->record && distance <= p->at && p->at < p->path.leaf->count) {
        p->record -= distance * x->records.width;
        p->at -= distance;
        if (p->record[0] == (x->base | i))
            return (uint32_t)p->record[1];
    }
    return find_sum(x, i, p);
}

/* The offset at which a group begins. */
static uint32_t
offset_of(const struct index *x, uint32_t group)
{
    struct shm_record_place p;
    if (group == 0)
        return 0;
    uint32_t offset = find_sum(x, group, &p);
    for (uint32_t i = group; i > lowest_bit(i); i -= lowest_bit(i))
        offset += find_earlier_sum(x, i - lowest_bit(i), lowest_bit(i), &p);
    return offset;
}

/* Adds tokens to the group that has this offset, and tells which one that is. The search for it
 * goes down the tree, and the sums that it cannot pass are those that include the group. */
static bool
resize_group(const struct index *x, uint32_t offset, int64_t tokens, uint32_t *group)
{
    uint32_t groups = groups_of(x);
    xassert(groups > 0);
    *group = 0;
    for (uint32_t step = 1u << (31 - __builtin_clz(groups)); step > 0; step /= 2) {
        struct shm_record_place p;
        if (step > groups - *group)
            continue;
        uint32_t sum = find_sum(x, *group + step, &p);
        if (sum <= offset) {
            offset -= sum;
            *group += step;
        } else if (!set_sum(x, *group + step, &p, sum, (uint32_t)(sum + tokens))) {
            return false;
        }
    }
    xassert(*group < groups);
    return true;
}

/* ---- names ----------------------------------------------------------------------------------- */

/* The hash is keyed with the region's secret, so clients cannot choose names that collide. */
static uint32_t
hash_of(const struct index *x, const char *name, size_t n)
{
    return (uint32_t)shm_table_field_position(x->records.seq.region, name, n);
}

static bool
hash_key(const struct index *x, const struct json_at *key, uint32_t *hash)
{
    struct buf whole = {0};
    size_t n;
    const char *name = json_at_string(key, &whole, &n);
    bool ok = name != NULL;
    *hash = ok ? hash_of(x, name, n) : 0;
    buf_destroy(&whole);
    return ok || no_memory(x);
}

/* Moves to the next record. False: it has another key. */
static bool
next_of_same_key(const struct index *x, struct shm_record_place *p)
{
    uint64_t key = p->record[0];
    return shm_records_next(&x->records, p) && p->record[0] == key;
}

static void
pass_member(struct json_at *key)
{
    json_at_pass(key);
    json_at_pass(key);
}

/* Compares the names from a group's first one on, and moves to the value. */
static bool
find_in_group(const struct index *x, struct json_at *at, uint32_t group, const char *name, size_t n,
    uint32_t *key)
{
    uint32_t below = json_token_below(json_at_token(at)), end = at->index + below;
    uint32_t offset = offset_of(x, group);
    if (offset >= below) /* the region's check meets damaged sums here */
        return false;
    json_at_go(at, at->index + 1 + offset, at->depth + 1);
    for (uint32_t i = 0; i < GROUP_MEMBERS && at->index < end; i++, pass_member(at)) {
        if (json_at_is_name(at, name, n)) {
            *key = at->index;
            json_at_pass(at);
            return true;
        }
    }
    return false;
}

bool
type_json_index_find(struct json_at *object, const char *name, size_t n, uint32_t *key)
{
    const struct json_at head = *object;
    struct index x = index_of(
        (struct type_json *)head.doc, json_token_index_id(json_at_token(&head)));
    struct shm_record_place p;
    uint64_t sought = x.base | NAMES | hash_of(&x, name, n);
    head.doc->walked += STEPS_PER_FIND + n / sizeof(uint64_t);
    for (bool more = shm_records_find(&x.records, &sought, NULL, &p); more;
         more = next_of_same_key(&x, &p)) {
        *object = head;
        if (find_in_group(&x, object, (uint32_t)p.record[1], name, n, key))
            return true;
    }
    return false;
}

/* ---- making and dropping --------------------------------------------------------------------- */

/* One above the last index. 0: none is left, so the object must do without. */
static uint32_t
next_id(struct type_json *j)
{
    struct index x = index_of(j, 0);
    struct shm_record_place p;
    if (j->index->count == 0)
        return 1;
    shm_records_at(&x.records, j->index->count - 1, &p);
    uint32_t last = (uint32_t)(p.record[0] >> ID_SHIFT);
    return last < ID_MAX ? last + 1 : 0;
}

/* Sorts by the hashes, a byte at a time: comparing would take as long as parsing the object. The
 * records end where they began. `spare` has room for as many. */
static void
sort_names(const struct index *x, struct record *names, struct record *spare, uint32_t n)
{
    for (unsigned shift = 0; shift < 32; shift += 8) {
        uint32_t start[256 + 1] = {0};
        for (uint32_t i = 0; i < n; i++)
            start[(uint8_t)(names[i].key >> shift) + 1]++;
        for (unsigned byte = 0; byte < 256; byte++)
            start[byte + 1] += start[byte];
        for (uint32_t i = 0; i < n; i++) {
            if (i % MEMBERS_PER_PROGRESS == 0)
                shm_region_progress(x->records.seq.region);
            spare[start[(uint8_t)(names[i].key >> shift)]++] = names[i];
        }
        struct record *sorted = spare;
        spare = names;
        names = sorted;
    }
}

/* Fills in a record for each member, and one for each group with the offset of the group's end.
 * The first of `sums` gets the number of groups. */
static bool
list_members(const struct index *x, struct json_at key, uint32_t members, struct record *names,
    struct record *sums)
{
    uint32_t first = key.index + 1, group_start = first, groups = 1, hash;
    json_at_step(&key);
    for (uint32_t i = 0; i < members; i++) {
        if (key.index - group_start >= GROUP_TOKENS) {
            group_start = key.index;
            groups++;
        }
        if (!hash_key(x, &key, &hash))
            return false;
        names[i] = (struct record){x->base | NAMES | hash, groups - 1};
        pass_member(&key);
        sums[groups] = (struct record){x->base | groups, key.index - first};
    }
    sums[0] = (struct record){x->base, groups};
    return true;
}

static bool
append_records(const struct index *x, const struct record *records, size_t n)
{
    return shm_records_append(&x->records, &records->key, n);
}

/* Appends all records of a new index. */
static bool
fill(const struct index *x, const struct json_at *object, uint32_t members)
{
    struct buf room = {0};
    if (!buf_reserve(&room, (2 * (size_t)members + 1) * sizeof(struct record)))
        return no_memory(x);
    struct record *names = (struct record *)(void *)room.data, *sums = names + members;
    bool ok = list_members(x, *object, members, names, sums);
    uint32_t groups = ok ? (uint32_t)sums[0].value : 0;
    for (uint32_t i = groups; i > 0; i--) /* from ends to sums */
        sums[i].value -= i == lowest_bit(i) ? 0 : sums[i - lowest_bit(i)].value;
    ok = ok && append_records(x, sums, groups + 1ul);
    if (ok)
        sort_names(x, names, sums, members);
    ok = ok && append_records(x, names, members);
    buf_destroy(&room);
    return ok;
}

/* Writes the index's number into the object's head. Places are outdated afterwards. */
static bool
set_id(struct type_json *j, const struct json_at *object, uint32_t id)
{
    uint8_t head[JSON_INDEXED_HEAD_MAX];
    struct json_token t;
    json_token_read(json_at_token(object), &t);
    j->spliced = true;
    return type_json_seq_splice(
        j, object, 1, head, json_token_write_indexed_head(head, t.below, t.count, id));
}

static uint32_t
members_of(const struct json_at *object)
{
    struct json_token t;
    json_token_read(json_at_token(object), &t);
    return t.count;
}

/* Gives an object a new index if it has enough members, and else a head without one. */
static bool
make(struct type_json *j, const struct json_at *object)
{
    uint32_t members = members_of(object), id = members >= MEMBERS_MIN ? next_id(j) : 0;
    struct index x = index_of(j, id);
    return (id == 0 || fill(&x, object, members)) && set_id(j, object, id);
}

static bool
drop(struct type_json *j, uint32_t id)
{
    struct index x = index_of(j, id);
    uint64_t first = rank_of(&x, x.base);
    return shm_records_cut(&x.records, first, end_of(&x) - first);
}

/* ---- whole values ---------------------------------------------------------------------------- */

static void
go_to(struct type_json *j, struct json_at *at, uint32_t token, uint32_t depth)
{
    json_at_root(at, &j->doc);
    json_at_go(at, token, depth);
}

static void
enter(struct json_at *container)
{
    json_at_step(container);
    container->depth++;
}

/* Moves on to an object that has an index or needs one. False: there is none in front of `end`. */
static bool
find_large_object(struct json_at *at, uint32_t end)
{
    while (at->index < end) {
        const uint8_t *token = json_at_token(at);
        enum json_kind kind = json_token_below(token) > TOKENS_MIN ? json_at_kind(at) : JSON_NULL;
        if (kind == JSON_OBJECT &&
            (json_token_index_id(token) || members_of(at) >= TYPE_JSON_INDEX_MIN))
            return true;
        at->depth -= json_token_ends(token);
        if (kind == JSON_OBJECT || kind == JSON_ARRAY)
            enter(at);
        else
            json_at_pass(at);
    }
    return false;
}

bool
type_json_index_values(struct type_json *j, uint32_t first, uint32_t depth, uint32_t n)
{
    struct json_at at;
    if (n <= TOKENS_MIN)
        return true;
    for (go_to(j, &at, first, depth); find_large_object(&at, first + n);
         go_to(j, &at, at.index + 1, at.depth + 1))
        if (!make(j, &at))
            return false;
    return true;
}

bool
type_json_index_drop_values(struct type_json *j, const struct json_at *from, uint32_t n)
{
    if (n <= TOKENS_MIN || j->index->count == 0)
        return true;
    for (struct json_at at = *from; find_large_object(&at, from->index + n); enter(&at)) {
        uint32_t id = json_token_index_id(json_at_token(&at));
        if (id && !drop(j, id))
            return false;
    }
    return true;
}

/* ---- single members -------------------------------------------------------------------------- */

bool
type_json_index_remove(struct type_json *j, const struct json_place *object,
    const struct json_at *key, uint32_t tokens)
{
    struct json_at head;
    struct shm_record_place p;
    uint32_t group, hash;
    type_json_go(j, object, &head);
    if (!json_at_is_indexed(&head))
        return true;
    struct index x = index_of(j, json_token_index_id(json_at_token(&head)));
    if (!hash_key(&x, key, &hash) ||
        !resize_group(&x, key->index - head.index - 1, -(int64_t)tokens, &group))
        return false;
    uint64_t sought = x.base | NAMES | hash;
    bool found = shm_records_find(&x.records, &sought, NULL, &p);
    while (found && p.record[1] != group)
        found = next_of_same_key(&x, &p);
    xassert(found);
    return shm_records_remove(&x.records, &p);
}

/* Adds the object's last member, which lies between these offsets. No other sum includes the last
 * group, so only its own changes. */
static bool
add_member(const struct index *x, uint32_t hash, uint32_t start, uint32_t end)
{
    struct shm_record_place p;
    uint32_t groups = groups_of(x);
    if (start - offset_of(x, groups - 1) >= GROUP_TOKENS && !write_sum(x, 0, ++groups))
        return false;
    if (!write_sum(x, groups, end - offset_of(x, groups - lowest_bit(groups))))
        return false;
    const uint64_t record[] = {x->base | NAMES | hash, groups - 1};
    shm_records_find(&x->records, record, NULL, &p);
    return shm_records_insert(&x->records, &p, record);
}

static bool
add_members(const struct index *x, const struct json_at *object, uint32_t first, int64_t members)
{
    struct json_at key = *object;
    uint32_t origin = object->index + 1, hash;
    for (json_at_go(&key, first, object->depth + 1); members > 0; members--) {
        uint32_t start = key.index - origin;
        if (!hash_key(x, &key, &hash))
            return false;
        pass_member(&key);
        if (!add_member(x, hash, start, key.index - origin))
            return false;
    }
    xassert(json_token_ends(json_at_token(&key)));
    return true;
}

bool
type_json_index_recounted(struct type_json *j, const struct json_place *object, uint32_t inside,
    int64_t tokens, int64_t members)
{
    struct json_at head;
    type_json_go(j, object, &head);
    uint32_t id = json_token_index_id(json_at_token(&head)), count = members_of(&head), group;
    struct index x = index_of(j, id);
    if (id == 0)
        return make(j, &head);
    if (count < MEMBERS_MIN || members > count / REBUILD_PART ||
        (members > 0 && groups_of(&x) >= GROUPS_MAX))
        return drop(j, id) && make(j, &head);
    if (members > 0)
        return add_members(&x, &head, inside, members);
    xassert(members >= -1); /* type_json_index_remove has seen that one */
    return members < 0 || resize_group(&x, inside - head.index - 1, tokens, &group);
}

/* ---- the region's check ---------------------------------------------------------------------- */

static bool
finds_all_members(const struct json_at *object)
{
    struct json_at key = *object;
    struct buf whole = {0};
    bool ok = true;
    enter(&key);
    for (uint32_t left = members_of(object); ok && left > 0; left--, pass_member(&key)) {
        struct json_at at = *object;
        uint32_t found;
        size_t n;
        const char *name = json_at_string(&key, &whole, &n);
        ok = !name || (type_json_index_find(&at, name, n, &found) && found == key.index);
    }
    buf_destroy(&whole);
    return ok;
}

const char *
type_json_index_check(const struct type_at *v)
{
    struct type_at value = *v;
    struct type_json j;
    struct json_at at;
    uint64_t records = 0;
    type_json_open(&j, &value);
    if (!j.index)
        return NULL;
    for (json_at_root(&at, &j.doc); find_large_object(&at, j.doc.tokens); enter(&at)) {
        if (!json_at_is_indexed(&at))
            continue;
        struct index x = index_of(&j, json_token_index_id(json_at_token(&at)));
        if (offset_of(&x, groups_of(&x)) != json_token_below(json_at_token(&at)) - 1)
            return "the index of a JSON object has a wrong token count";
        if (end_of(&x) - rank_of(&x, x.base | NAMES) != members_of(&at) || !finds_all_members(&at))
            return "the index of a JSON object does not match its members";
        records += end_of(&x) - rank_of(&x, x.base);
    }
    return records == j.index->count ? NULL : "a JSON document has an index without an object";
}
