/* type_stream_check.c - what leaves of streams refer to, and whether they are sound (see
 * type_stream.h).
 *
 * Process: all that free or check; the check trusts nothing. Locks: the shard's. Fails: want of
 * journal is returned.
 */
#include "types/stream/type_stream_parts.h"

/* ---- the run of a node ---- */

/* Goes through bytes that are not trusted; `at` stays where something is wrong. */
struct scan {
    const uint8_t *run;
    size_t used, at;
    bool wrong;
};

/* As type_elements_check, but a node holds its long strings itself, and never names a blob. */
static size_t
check_element(const uint8_t *p, size_t n)
{
    struct listpack_head h;
    uint8_t back[LISTPACK_BACK_MAX];
    if (n == 0 || !listpack_head_read(p, n, &h))
        return 0;
    if (h.content <= TYPE_ELEMENT_MAX)
        return type_elements_check(p, n);
    const size_t size = (size_t)h.bytes + h.content, nback = listpack_back_write(size, back);
    return size + nback <= n && memcmp(p + size, back, nback) == 0 ? size + nback : 0;
}

/* Most elements are short, and have the one form if they are a number that needs its size, or a
 * string that is no integer. Returns the size; 0 says nothing. */
static inline size_t
check_short(const uint8_t *p, size_t n)
{
    const size_t size = listpack_short_size(p, n);
    if (size <= 2)
        return size;
    if (p[0] >= 0xC0)
        return p[0] != 0xC0 || p[1] >= 0x80 ? size : 0;
    int64_t number;
    return p[1] > '9' || !decimal_read((const char *)p + 1, size - 2, &number) ? size : 0;
}

static inline const uint8_t *
scan_element(struct scan *s)
{
    const uint8_t *p = s->run + s->at;
    size_t size = s->wrong ? 0 : check_short(p, s->used - s->at);
    if (size == 0 && !s->wrong)
        size = check_element(p, s->used - s->at);
    s->wrong = size == 0;
    s->at += size;
    return p;
}

static inline int64_t
scan_number(struct scan *s)
{
    int64_t number = 0;
    const uint8_t *p = s->run + s->at;
    if (!s->wrong && s->used - s->at >= 2 && p[0] < 0x80 && p[1] == 1) { /* most are 0 to 127 */
        s->at += 2;
        return p[0];
    }
    scan_element(s);
    if (!s->wrong)
        s->wrong = !(
            p[0] < 0xE0 ? listpack_short_number(p, &number) : type_elements_int(p, &number));
    return number;
}

static inline void
scan_strings(struct scan *s, uint64_t n)
{
    for (; n > 0 && !s->wrong; n--)
        scan_element(s);
}

/* One entry; its id less the node's goes to *less. */
static bool
scan_entry(struct scan *s, uint64_t common, struct rdb_id *less)
{
    int64_t flags = scan_number(s);
    less->ms = (uint64_t)scan_number(s);
    less->seq = (uint64_t)scan_number(s);
    bool same = flags & TYPE_STREAM_FLAG_COMMON;
    uint64_t fields = same ? common : (uint64_t)scan_number(s);
    if (fields > s->used || flags < 0 || flags > 3)
        s->wrong = true;
    scan_strings(s, same ? fields : 2 * fields);
    s->wrong = scan_number(s) != (int64_t)(same ? fields + 3 : 2 * fields + 4) || s->wrong;
    return flags & TYPE_STREAM_FLAG_DELETED;
}

bool
type_stream_node_check(
    struct rdb_id id, const uint8_t *run, size_t used, uint64_t *entries, uint64_t *deleted)
{
    struct scan s = {.run = run, .used = used};
    uint64_t common = (uint64_t)scan_number(&s);
    struct rdb_id last = id;
    *entries = *deleted = 0;
    s.wrong |= common > used;
    scan_strings(&s, common);
    s.wrong = scan_number(&s) != 0 || s.wrong;
    while (!s.wrong && s.at < used) {
        struct rdb_id less, now;
        *deleted += scan_entry(&s, common, &less);
        now = (struct rdb_id){id.ms + less.ms, id.seq + less.seq};
        int order = type_stream_id_compare(now, last);
        s.wrong |= *entries == 0 ? order != 0 : order <= 0; /* the first has the node's id */
        last = now;
        ++*entries;
    }
    return !s.wrong && *entries > 0;
}

/* ---- leaves ---- */

static const char *
check_node(const struct shm_region *r, const struct shm_leaf_sh *head, size_t room, shm_ref_fn *fn,
    void *arg)
{
    const struct type_stream_leaf_sh *leaf = (const void *)head;
    uint64_t entries, deleted;
    (void)r, (void)arg;
    if (room < sizeof *leaf || leaf->used > room - sizeof *leaf)
        return "a node of a stream is longer than its block";
    if (!fn)
        return NULL;
    if (!type_stream_node_check(leaf->id, leaf->run, leaf->used, &entries, &deleted))
        return "a node of a stream is damaged";
    return entries == head->count && deleted == leaf->deleted
        ? NULL
        : "a node of a stream has a wrong entry count";
}

static bool
free_large(struct shm_tx *tx, unsigned shard, const struct shm_leaf_sh *head)
{
    struct type_element_blob_sh blob = type_stream_blob((const void *)head);
    return shm_blob_free(tx, shard, &blob.blob);
}

static void
blob_of_large(struct shm_leaf_sh *head, shm_leaf_blob_fn *fn, void *arg)
{
    struct type_stream_leaf_sh *leaf = (void *)head;
    fn(arg, leaf->run);
}

static const char *
check_large(const struct shm_region *r, const struct shm_leaf_sh *head, size_t room, shm_ref_fn *fn,
    void *arg)
{
    const struct type_stream_leaf_sh *leaf = (const void *)head;
    (void)r;
    if (room < sizeof *leaf + sizeof(struct type_element_blob_sh))
        return "a long entry of a stream is longer than its block";
    struct type_element_blob_sh blob = type_stream_blob(leaf);
    if (blob.blob.len != leaf->used || blob.blob.root == 0 || head->count != 1 || leaf->deleted ||
        !head->refers)
        return "a long entry of a stream is damaged";
    return fn(arg, SHM_REF_BLOB, blob.blob.root, &blob.blob) ? NULL
                                                             : "a long entry's blob is damaged";
}

void
type_stream_init(void)
{
    static const struct shm_leaf_ops node = {.check = check_node},
                                     large = {free_large, check_large, blob_of_large};
    shm_seq_set_leaf_ops(TYPE_LEAF_STREAM, &node);
    shm_seq_set_leaf_ops(TYPE_LEAF_STREAM_LARGE, &large);
    shm_seq_set_leaf_ops(TYPE_LEAF_STREAM_NAMES, &type_stream_names_ops);
}
