/* type_vectors_layout.c - builds a member's entry, and reads members that are too large for one
 * block (contract and picture: type_vectors_parts.h).
 *
 * Process: workers, persister, loaders. Locks: building needs the shard's; reading needs none, and
 * checks every offset before it follows it. Crash: class T. Fails: tx->want.
 */
#include "runtime/value/type_field.h"
#include "types/vector/type_vectors_parts.h"

_Static_assert(MEMBER_MAX <= SHM_BLOB_LEAF * SHM_BLOB_FANOUT, "a member's blob has one index");

/* ---- building -------------------------------------------------------------------------------- */

const char *
type_vectors_limit(const struct type_vectors *s, size_t attributes)
{
    if (s->exact > TYPE_VECTORS_CODE_MAX)
        return "a vector may have at most 16384 bytes: 4096 dimensions with NOQUANT, 16384 with Q8";
    if (attributes > TYPE_VECTORS_ATTRIBUTES_MAX)
        return "an element's attributes may have at most 65536 bytes";
    if (sizeof(struct type_vectors_node_sh) + LINKS_BYTES(2u * s->words.m) > NODE_AND_LINKS_MAX)
        return "an element's links may have at most 8192 bytes; use a smaller M";
    return NULL;
}

shm_off
type_vectors_new_member(
    struct type_vectors *s, const char *name, size_t len, const struct member_parts *parts)
{
    static char value[MEMBER_MAX];
    struct type_vectors_node_sh node = parts->node;
    struct string_plan plan;
    size_t attributes_at = sizeof node + s->row + parts->links_len;
    xassert(sizeof node + parts->links_len <= NODE_AND_LINKS_MAX);
    xassert(!type_vectors_limit(s, parts->attributes_len));
    type_string_plan_raw(
        &plan, value, attributes_at + parts->attributes_len, type_string_key_part(len));
    bool is_large = plan.encoding == TYPE_STRING_BLOB;
    size_t links_at = sizeof node + (is_large ? 0 : s->row);
    size_t code_at = sizeof node + (is_large ? parts->links_len : 0);
    node.rest_at = (uint16_t)(links_at + parts->links_len);
    memcpy(value, &node, sizeof node);
    memcpy(value + links_at, parts->links, parts->links_len);
    memcpy(value + code_at, parts->code, s->row);
    memcpy(value + attributes_at, parts->attributes, parts->attributes_len);
    return type_field_new(s->at->tx, s->at->shard, name, len, &plan);
}

/* ---- reading large members ------------------------------------------------------------------- */

/* The bytes from `at` to the end of their leaf, and in *n how many these are. NULL: no leaf. */
static const char *
leaf_at(const struct type_vectors *s, const struct view *v, uint32_t at, uint32_t *n)
{
    uint32_t in = at % SHM_BLOB_LEAF, left = v->len - (at - in);
    uint32_t bytes = left < SHM_BLOB_LEAF ? left : SHM_BLOB_LEAF;
    uint64_t off = v->blob;
    if (v->len > SHM_BLOB_LEAF)
        off = child_at(s->region, off, at / SHM_BLOB_LEAF);
    const char *leaf = memory_at(s->region, off, bytes);
    *n = bytes - in;
    return leaf ? leaf + in : NULL;
}

bool
type_vectors_view_large(const struct type_vectors *s, struct view *v)
{
    struct shm_blob_sh blob;
    uint32_t first_leaf;
    memcpy(&blob, v->at, sizeof blob);
    keep_copy();
    if (blob.root == 0 || blob.len < sizeof v->node || blob.len > MEMBER_MAX)
        return false;
    v->blob = blob.root;
    v->len = (uint32_t)blob.len;
    v->at = leaf_at(s, v, 0, &first_leaf);
    if (!v->at)
        return false;
    memcpy(&v->node, v->at, sizeof v->node);
    keep_copy();
    v->links = sizeof v->node;
    v->code = v->node.rest_at;
    v->attributes = v->code + s->row;
    return v->links <= v->code && v->code <= first_leaf && v->attributes <= v->len;
}

void
type_vectors_copy_large(
    const struct type_vectors *s, const struct view *v, uint32_t at, uint32_t n, char *to)
{
    xassert(at + n <= v->len);
    for (uint32_t done = 0, piece; done < n; done += piece) {
        const char *from = leaf_at(s, v, at + done, &piece);
        piece = piece < n - done ? piece : n - done;
        if (from)
            memcpy(to + done, from, piece);
        else
            memset(to + done, 0, piece);
    }
}

/* A product over the pieces would save the copy. But the sum of floats would then depend on where
 * the leaves end, and so on the member's level, which differs between a primary and its replicas. */
const char *
type_vectors_code_large(const struct type_vectors *s, const struct view *v, uint32_t at, uint32_t n)
{
    static _Alignas(64) char code[TYPE_VECTORS_ROW_MAX];
    xassert(n <= sizeof code);
    type_vectors_copy_large(s, v, v->code + at, n, code);
    return code;
}
