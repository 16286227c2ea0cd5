/* value_digest.c - see value_digest.h.
 *
 * The digest is a sum of one hash for each piece, so the order of pieces counts only where the hash
 * includes a number or an ID.
 */
#include "cli/move/value_digest.h"

#include "cli/move/digest_steps.h"
#include "cli/move/module_digest.h"

#define HLL_MAGIC "HYLL"
#define HLL_CACHE_FROM 8u
#define HLL_HEADER_BYTES 16u

struct summing {
    struct value_digest *digest;
    enum rdb_family family;
    int64_t horizon_ms;
    uint64_t number;          /* of the next element of a list, or field of a stream */
    uint64_t group, consumer; /* hashes of the names that the next pieces belong to */
};

static uint64_t
with_id(uint64_t hash, struct rdb_id id)
{
    return digest_number(digest_number(hash, id.ms), id.seq);
}

static uint64_t
hash_of_string(uint64_t hash, const struct rdb_string *text)
{
    const char *bytes = rdb_string_bytes(text);
    if (text->len < HLL_HEADER_BYTES || memcmp(bytes, HLL_MAGIC, strlen(HLL_MAGIC)) != 0)
        return digest_text(hash, text);
    return XXH3_64bits_withSeed(bytes + HLL_HEADER_BYTES, text->len - HLL_HEADER_BYTES,
        XXH3_64bits_withSeed(bytes, HLL_CACHE_FROM, hash));
}

static uint64_t
with_expiry(struct summing *s, uint64_t hash, int64_t expires_ms)
{
    s->digest->has_times |= expires_ms >= 0;
    const bool is_gone = expires_ms >= 0 && expires_ms <= s->horizon_ms;
    return is_gone ? 0 : digest_number(hash, (uint64_t)expires_ms);
}

static uint64_t
hash_of_piece(struct summing *s, const struct rdb_piece *p)
{
    const uint64_t seed = digest_number(s->family, p->kind);
    switch (p->kind) {
    case RDB_PIECE_STRING:
        return hash_of_string(seed, &p->value);
    case RDB_PIECE_ELEMENT:
        return s->family == RDB_LIST ? digest_number(digest_text(seed, &p->value), s->number++)
                                     : with_expiry(s, digest_text(seed, &p->value), p->expires_ms);
    case RDB_PIECE_SCORED:
        return digest_real(digest_text(seed, &p->value), p->score);
    case RDB_PIECE_FIELD: {
        const uint64_t field = digest_text(digest_text(seed, &p->name), &p->value);
        return s->family == RDB_STREAM ? digest_number(field, s->number++)
                                       : with_expiry(s, field, p->expires_ms);
    }
    case RDB_PIECE_ENTRY:
    case RDB_PIECE_STREAM:
        return digest_number(with_id(seed, p->id), p->count);
    case RDB_PIECE_GROUP:
        s->group = digest_text(seed, &p->name);
        return with_id(s->group, p->id);
    case RDB_PIECE_CONSUMER:
        s->consumer = digest_text(s->group, &p->name);
        return 0;
    case RDB_PIECE_PENDING:
        return with_id(s->consumer, p->id);
    case RDB_PIECE_CURSOR:
        return digest_number(seed, p->count);
    case RDB_PIECE_INDEXED:
        return digest_number(digest_text(seed, &p->value), p->count);
    default:
        return 0;
    }
}

static bool
add_piece(void *arg, const struct rdb_piece *piece)
{
    struct summing *s = arg;
    s->digest->sum += hash_of_piece(s, piece);
    return true;
}

bool
value_digest_of(struct rdb_value *reader, const struct item *item, int64_t horizon_ms,
    struct value_digest *digest)
{
    struct summing s = {
        .digest = digest, .family = rdb_form(item->form)->family, .horizon_ms = horizon_ms};
    struct rdb_read r = rdb_read_of(item->value.data, 0, item->value.len);
    *digest = (struct value_digest){0};
    if (s.family == RDB_MODULE)
        return module_digest_of(reader, item, digest);
    reader->depth = RDB_HEADS;
    reader->fn = add_piece;
    reader->arg = &s;
    const bool ok = rdb_value_read(reader, item->form, &r);
    reader->arg = NULL;
    return ok;
}
