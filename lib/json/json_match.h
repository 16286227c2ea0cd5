/* json_match.h - finds the values that a path (json_path.h) matches in a document.
 *
 * Matches come in RedisJSON's order: a step's matches in one place precede those in the next, and
 * `..` searches a container before it goes deeper. Each match names its container, so that a caller
 * that changes it can correct the counts of the containers around it.
 *
 * Comparisons follow RFC 9535: a path without a match equals only another one without a match, so
 * != is true for a missing member. Two rules come from RedisJSON: a path with several matches
 * fulfils a comparison if one of them does (and != is the opposite of ==), and false is less than
 * true.
 *
 * Process: any. Locks: those of the document. Time and memory: bounded by the work's limit
 * (json_work.h) and by JSON_PLACES_MAX.
 */
#ifndef KVSTASH_JSON_JSON_MATCH_H
#define KVSTASH_JSON_JSON_MATCH_H

#include "lib/json/json_path.h"
#include "lib/json/json_walk.h"

#define JSON_PLACES_MAX (1u << 22)
#define JSON_NOWHERE UINT32_MAX

struct json_place {
    uint32_t index;  /* of the value's token */
    uint32_t member; /* of its key's, in an object; else the same */
    uint32_t parent; /* the place of the container that it is in; JSON_NOWHERE: it is the root */
    uint32_t depth;
    uint32_t byte; /* of the value's token in its piece, until the document changes */
};

/* Zero at first; used again for the next path. */
struct json_matches {
    struct buf places; /* struct json_place: all that the path has visited */
    uint32_t first, n; /* the matches are the last ones */
    /* while it runs */
    struct json_work *work;
    const struct json_path *path;
    struct json_at root;
    struct buf roots;   /* where the fixed paths from $ in filters lead */
    struct buf text[2]; /* long strings in one piece */
};

/* False: the work has stopped. */
bool json_match(struct json_matches *m, const struct json_path *path, struct json_doc *doc,
    struct json_work *work);
static inline const struct json_place *
json_match_place(const struct json_matches *m, uint32_t number)
{
    return (const struct json_place *)(const void *)m->places.data + number;
}
/* Match number i. */
static inline const struct json_place *
json_match_at(const struct json_matches *m, uint32_t i)
{
    return json_match_place(m, m->first + i);
}
/* Adds a place that the caller has found, as the last one. False: the work has stopped. */
bool json_match_add(struct json_matches *m, const struct json_place *p);
/* Moves to a match, or any other place. */
static inline void
json_match_go(const struct json_place *p, struct json_at *at)
{
    json_at_go(at, p->index, p->depth);
}
/* The same without a search, while the document is as json_match saw it. */
static inline void
json_match_jump(const struct json_place *p, struct json_at *at)
{
    json_at_jump(at, p->index, p->byte, p->depth);
}
void json_match_free(struct json_matches *m);

#endif
