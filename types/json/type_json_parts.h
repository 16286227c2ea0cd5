/* type_json_parts.h - what the files type_json*.c share; nobody else includes it. */
#ifndef KVSTASH_TYPES_TYPE_JSON_PARTS_H
#define KVSTASH_TYPES_TYPE_JSON_PARTS_H

#include "types/json/type_json.h"

enum type_json_encoding {
    TYPE_JSON_RUN = 1,     /* in the entry */
    TYPE_JSON_SEQ = 2,     /* a sequence of tokens alone; only release 0.4.0 made these */
    TYPE_JSON_INDEXED = 3, /* that sequence, and one with the indexes of its large objects */
};
#define TYPE_JSON_SEQUENCES 2u

/* The value part of a large document's entry. T. */
struct type_json_sh {
    shm_off root;  /* struct type_root_sh */
    uint64_t text; /* bytes of its text, which files have in front of it */
};

/* type_json_make with the tokens of another document, whose text has so many bytes. */
bool type_json_make_again(struct type_at *v, const uint8_t *run, size_t used, uint64_t text);
/* Appends a piece of json_split.h, other than the first. False: tx->want, or if that is nothing, the
 * piece does not fit the document, which stays as it was. */
bool type_json_append_piece(struct type_at *v, uint64_t depth, const char *text, size_t n);
/* A json_doc's find. */
void type_json_seq_find(struct json_doc *d, uint32_t token, struct json_piece *piece);
/* Hangs a whole document into an empty sequence. */
bool type_json_seq_fill(const struct shm_seq *s, const uint8_t *run, size_t used);
/* Puts a run in the place of `gone` tokens from `at` on. Both open and end the same, so no depth
 * changes behind them. */
bool type_json_seq_splice(
    struct type_json *j, const struct json_at *at, uint32_t gone, const uint8_t *run, size_t used);

#endif
