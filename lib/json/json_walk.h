/* json_walk.h - moving about in a document's tokens (json_token.h), wherever they lie.
 *
 * A document is given out in pieces: one for a small one, and for a large one those in which it is
 * stored. A piece says how deep its least deep tokens are and how many these are, so the way to the
 * 10,000th element of an array passes over pieces without a look into them.
 *
 *     struct json_at at;
 *     json_at_root(&at, &doc);
 *     if (json_at_member(&at, "items", 5) && json_at_child(&at, 9999)) ... json_at_token(&at)
 *
 * Process: any. Locks: those of the memory. Nothing changes meanwhile.
 */
#ifndef KVSTASH_JSON_JSON_WALK_H
#define KVSTASH_JSON_JSON_WALK_H

#include "lib/json/json_token.h"

/* Depth: the root is 0, what a token opens is one deeper; an end mark is as deep as what it ends. */
struct json_piece {
    const uint8_t *bytes;
    uint32_t first, count; /* number of its first token; how many it has */
    uint32_t depth;        /* in front of its first token */
    uint32_t least;        /* of tokens that are no end marks; UINT32_MAX: there are none */
    uint32_t starts;       /* tokens of that depth, without end marks */
    uint32_t used;         /* bytes of all its tokens; 0: not known */
};

struct json_doc {
    uint32_t tokens;
    /* The piece that has this token. It stays as it is until the document changes. */
    void (*find)(struct json_doc *d, uint32_t token, struct json_piece *piece);
    struct json_piece whole; /* for documents of one piece: json_doc_whole */
};

/* One value, which lies in one piece. */
void json_doc_whole(struct json_doc *d, const uint8_t *run);
/* Fills in depth, least and starts from a piece's bytes and the depth in front of it. Returns the depth
 * behind it. */
uint32_t json_piece_measure(struct json_piece *p);

/* A token's place. May be copied. */
struct json_at {
    struct json_doc *doc;
    struct json_piece piece;
    uint32_t index; /* number of the token */
    uint32_t byte;  /* where it is in the piece */
    uint32_t depth;
};

static inline const uint8_t *
json_at_token(const struct json_at *a)
{
    return a->piece.bytes + a->byte;
}
static inline enum json_kind
json_at_kind(const struct json_at *a)
{
    return json_token_kind(json_at_token(a));
}
void json_at_root(struct json_at *a, struct json_doc *d);
/* To any token, whose depth the caller knows. */
void json_at_go(struct json_at *a, uint32_t index, uint32_t depth);
/* To the next token; its depth is not followed. There is one, or the place must not be used. */
void json_at_step(struct json_at *a);
/* Over a value, or a key, to what is behind it. */
void json_at_pass(struct json_at *a);
/* From a container to what is in it, number i; in an object keys and values count. False: it has less. */
bool json_at_child(struct json_at *a, uint32_t i);
/* From an object to the value of a key, whose place is *key. Returns which member it is, from 1 on; 0: it
 * has none. */
uint32_t json_at_member(struct json_at *a, const char *name, size_t n, uint32_t *key);

/* The string or key at this place, in one piece: where it lies or put together in `whole`. NULL: there
 * was no memory. */
const char *json_at_string(const struct json_at *a, struct buf *whole, size_t *n);
/* Are these two values the same? Objects are in any order of their members, and 1 is 1.0 unless `strict`. */
bool json_at_equal(const struct json_at *a, const struct json_at *b, bool strict);
/* Appends the value's tokens. */
void json_at_copy(const struct json_at *a, struct buf *to);

#endif
