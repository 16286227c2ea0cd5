/* json_match.h - where a path (json_path.h) leads in a document.
 *
 * Matches come in RedisJSON's order: what a step finds in one place stands in front of what it finds in the
 * next, and `..` looks into a container before it goes deeper. Each knows the container that it is in, so
 * that who changes it can correct what the containers around it count.
 *
 * Process: any. Locks: those of the document. Time: a path that leads to very many places is given up
 * (JSON_MATCH_LONG), so that it can neither hold a lock for long nor fill the memory.
 */
#ifndef KVSTASH_JSON_JSON_MATCH_H
#define KVSTASH_JSON_JSON_MATCH_H

#include "lib/json/json_path.h"
#include "lib/json/json_regex.h"
#include "lib/json/json_walk.h"

#define JSON_PLACES_MAX (1u << 22)
#define JSON_NOWHERE UINT32_MAX

struct json_place {
    uint32_t index;  /* of the value's token */
    uint32_t member; /* of its key's, in an object; else the same */
    uint32_t parent; /* the place of the container that it is in; JSON_NOWHERE: it is the root */
    uint32_t depth;
};

enum json_matched { JSON_MATCH_DONE, JSON_MATCH_LONG, JSON_MATCH_MEMORY };

/* Zero at first; used again for the next path. */
struct json_matches {
    /* called now and then, NULL: nobody asks; false: the work ends, as if it were too much */
    bool (*rest)(void *arg);
    void *arg;
    struct buf places; /* struct json_place: all that were met on the way */
    uint32_t first, n; /* the matches are the last ones */
    /* while it runs */
    enum json_matched status;
    uint64_t work; /* tokens that were looked at */
    struct json_doc *doc;
    const struct json_path *path;
    struct buf text[2]; /* what is compared */
    struct json_regex regex;
};

enum json_matched json_match(
    struct json_matches *m, const struct json_path *path, struct json_doc *doc);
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
/* Counts tokens that the caller is about to look at because of these matches. False: they are too many. */
bool json_match_work(struct json_matches *m, uint64_t tokens);
/* Adds a place that the caller has found, as the last one. False: there are too many, or no memory. */
bool json_match_add(struct json_matches *m, const struct json_place *p);
/* Moves to a match, or any other place. */
static inline void
json_match_go(const struct json_place *p, struct json_at *at)
{
    json_at_go(at, p->index, p->depth);
}
void json_match_free(struct json_matches *m);

#endif
