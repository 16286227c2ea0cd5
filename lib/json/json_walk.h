/* json_walk.h - a cursor over a document's tokens (json_token.h), wherever they are stored.
 *
 * A document comes in pieces: one for a small one, and for a large one those in which it is stored.
 * A piece says how deep its least deep tokens are and how many these are, so the way to the
 * 10,000th element of an array skips pieces without reading them.
 *
 *     struct json_at at;
 *     json_at_root(&at, &doc);
 *     if (json_at_member(&at, "items", 5) && json_at_child(&at, 9999)) ... json_at_token(&at)
 *
 * Process: any. Locks: those of the memory. The document must not change meanwhile.
 */
#ifndef KVSTASH_JSON_JSON_WALK_H
#define KVSTASH_JSON_JSON_WALK_H

#include "lib/json/json_token.h"
#include "lib/json/json_work.h"

/* A piece may list the byte offsets of so many of its tokens, evenly spaced from its first one on.
 * A move to a token begins at the last of these before it. */
#define JSON_MARKS 8u

/* Depth: the root is 0, and a token's members are one deeper; an end mark is as deep as the token
 * that it closes. */
struct json_piece {
    const uint8_t *bytes;
    const uint16_t *marks; /* JSON_MARKS of them; NULL: it has none */
    uint32_t first, count; /* number of its first token; how many it has */
    uint32_t depth;        /* in front of its first token */
    uint32_t least;        /* of tokens that are no end marks; UINT32_MAX: there are none */
    uint32_t starts;       /* tokens of that depth, without end marks */
    uint32_t used;         /* bytes of all its tokens; 0: not known */
};

struct json_at;
struct json_doc {
    uint32_t tokens;
    /* The piece that has this token. It stays as it is until the document changes. */
    void (*find)(struct json_doc *d, uint32_t token, struct json_piece *piece);
    /* json_at_member for an object whose head names an index. NULL: the document has no indexes, and
     * such a head is a leftover of the document that it was copied from. */
    bool (*member)(struct json_at *object, const char *name, size_t n, uint32_t *key);
    struct json_piece whole; /* for documents of one piece: json_doc_whole */
    uint64_t walked;         /* steps of moves that json_at_count has not yet counted */
};

/* One value, which lies in one piece. */
void json_doc_whole(struct json_doc *d, const uint8_t *run);
/* Fills in depth, least and starts from a piece's bytes and the depth in front of it. Returns the depth
 * after it. `marks` gets those of the piece, which then has less than 64 KiB; it may be NULL. */
uint32_t json_piece_measure(struct json_piece *p, uint16_t marks[JSON_MARKS]);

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
/* Moves to any token, whose depth the caller knows. */
void json_at_go(struct json_at *a, uint32_t index, uint32_t depth);
/* The same without a search, to a token whose `byte` the caller has noted. The document has not
 * changed since. */
void json_at_jump(struct json_at *a, uint32_t index, uint32_t byte, uint32_t depth);
/* Moves to the next token, and does not update the depth. After the last token, the place must not
 * be used. */
void json_at_step(struct json_at *a);
/* Moves past a value or a key. */
void json_at_pass(struct json_at *a);
/* Moves from a container to its member number i; in an object, keys and values both count. False:
 * it has fewer. */
bool json_at_child(struct json_at *a, uint32_t i);
/* Moves from a value of an array to the token `end`, at which a later value begins or the array
 * ends. Returns how many values it has passed. The place must not be used afterwards. */
uint32_t json_at_count_before(struct json_at *a, uint32_t end);
/* Moves from an object to the value of a key, whose place is *key. False: it has none. */
bool json_at_member(struct json_at *a, const char *name, size_t n, uint32_t *key);

/* Does json_at_member find this object's members without passing the others? */
static inline bool
json_at_is_indexed(const struct json_at *a)
{
    return json_token_index_id(json_at_token(a)) && a->doc->member;
}
/* Is the key at this place that name? */
bool json_at_is_name(const struct json_at *key, const char *name, size_t n);

/* The string or key at this place, in one piece: in the document, or assembled in `whole`. NULL:
 * there was no memory. */
const char *json_at_string(const struct json_at *a, struct buf *whole, size_t *n);
/* Appends the value's tokens. With `work` it counts the steps of copying and printing them, and
 * returns false if the work stops. Either of `to` and `work` may be NULL. */
bool json_at_copy(const struct json_at *a, struct buf *to, struct json_work *work);

/* Counts these steps, and those of all moves in the document since the last call. False: the work
 * has stopped. */
static inline bool
json_at_count(const struct json_at *a, struct json_work *work, uint64_t steps)
{
    steps += a->doc->walked;
    a->doc->walked = 0;
    return json_work_add(work, steps);
}

/* Reads a string or key where it lies:
 *
 *     for (json_parts_begin(&p, &at); json_parts_fill(&p); json_parts_take(&p, p.n))
 *         ... p.bytes, p.n
 */
struct json_parts {
    const char *bytes;
    uint32_t n;        /* bytes there */
    uint32_t left;     /* bytes of the string that have not been taken, these among them */
    struct json_at at; /* of a long string: the token that was read last */
};

void json_parts_begin(struct json_parts *p, const struct json_at *string);
/* Moves to the next part if this one is used up. False: the string has ended. */
bool json_parts_fill(struct json_parts *p);
static inline void
json_parts_take(struct json_parts *p, uint32_t n)
{
    p->bytes += n;
    p->n -= n;
    p->left -= n;
}

#endif
