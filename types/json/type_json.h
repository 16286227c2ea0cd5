/* type_json.h - JSON documents that are changed where they lie.
 *
 * A document is a run of tokens (json/json_token.h): in its entry up to 4000 bytes, beyond that in the
 * leaves of a sequence (shm/index/shm_seq.h), whose elements are the tokens. A change writes the tokens that
 * differ, and what the containers around them count. So it notes some 20 bytes for a number, however large
 * the document is. Large objects in a sequence have an index of their members (type_json_index.h).
 *
 *     struct type_json j;
 *     type_json_open(&j, &v);
 *     json_match(&matches, &path, &j.doc, &work);
 *     for (each match, the last one first)
 *         type_json_replace(&j, &matches, place, tokens, n) ...
 *     type_json_close(&j)
 *
 * From the last one to the first, because a change moves the numbers of all tokens behind it.
 *
 * Locks: the shard's; a document in an entry may be read on a private copy. Changing calls run inside a
 * transaction. Fails: tx->want.
 */
#ifndef KVSTASH_TYPES_TYPE_JSON_H
#define KVSTASH_TYPES_TYPE_JSON_H

#include "lib/json/json_match.h"
#include "shm/index/shm_seq.h"
#include "runtime/value/type_row.h"

#define TYPE_JSON_TOKENS_MAX (UINT32_MAX - 1) /* of a document; they have numbers of 32 bits */

/* A document that is open: for json/, and for changes. */
struct type_json {
    struct json_doc doc; /* first: json/ gives it back */
    struct type_at *at;
    struct shm_seq seq;       /* of a large one */
    struct shm_seq_sh *index; /* its indexes of members; NULL: it cannot have any */
    struct shm_path path;     /* to the leaf that was given out last; leaf NULL: none */
    uint32_t first;           /* number of that leaf's first token */
    uint64_t text;            /* bytes of the document's text; only of a large one */
    bool changed;             /* `text` differs from what is stored */
    bool spliced; /* tokens have changed since it was opened: a place's `byte` is outdated */
};

/* There is a value. */
void type_json_open(struct type_json *j, struct type_at *v);
/* Ends a row of changes. */
bool type_json_close(struct type_json *j);

/* About how many bytes the document's text has. */
uint64_t type_json_bytes(const struct type_json *j);
/* How many bytes the text of the value at this place has. Reads all of the value. */
uint64_t type_json_text_at(struct type_json *j, const struct json_place *place);
/* The same for tokens that are not stored yet. */
uint64_t type_json_text_length(const struct shm_region *r, const uint8_t *run, size_t used);
/* Is the document's text within its limit with so many bytes more? False: tx->want. */
bool type_json_may_grow(struct type_json *j, uint64_t bytes);
/* A quick test that sets nothing. False: it may fit or not. */
bool type_json_surely_fits(const struct type_json *j, uint64_t bytes);

/* Moves to a place of the matches, also after changes behind it. */
void type_json_go(struct type_json *j, const struct json_place *place, struct json_at *at);

/* Makes the value of v, which has none yet, from one value's tokens. */
bool type_json_make(struct type_at *v, const uint8_t *run, size_t used);

/* Puts another value in the place of this one. */
bool type_json_replace(struct type_json *j, const struct json_matches *m,
    const struct json_place *place, const uint8_t *run, size_t used);
/* Appends n bytes, at least one, to the string at this place. The time grows with n alone. */
bool type_json_append_string(struct type_json *j, const struct json_matches *m, uint32_t string,
    const char *bytes, size_t n);
/* Takes a value out of its array, or a member with its key out of its object. It is not the root. */
bool type_json_remove(
    struct type_json *j, const struct json_matches *m, const struct json_place *place);
/* Puts members into a container, in front of member i (at the end: as many as it has). The run has `members`
 * values, or keys with a value each. An object takes them only at its end. */
bool type_json_insert(struct type_json *j, const struct json_matches *m, uint32_t container,
    uint32_t i, const uint8_t *run, size_t used, uint32_t members);
/* Takes n members out of an array, from number i on; or all members out of an object. */
bool type_json_cut(
    struct type_json *j, const struct json_matches *m, uint32_t container, uint32_t i, uint32_t n);

#endif
