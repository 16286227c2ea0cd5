/* json_path.h - a path into documents: its text becomes a program, which json_match.h runs.
 *
 *     $.items[?(@.price < 10 && @.tags[0] == "new")].name        JSONPath: any number of matches
 *     .items[0].name      items[0]["name"]                       the old way: the first match
 *
 *   $ .name ['name'] ["name"] [n] [-n] [start:end:step] [*] .* ..     also several in one: ['a', 'b'] [0, 2]
 *   [?( )]   @ and $ with steps behind them; numbers, texts, arrays, objects, true, false, null
 *            == != < <= > >= =~ (a regular expression), && || ! ( )
 *
 * A path is UTF-8 and has at most 1024 conditions.
 *
 * The program is a row of nodes that name each other by their offset, 0 being none. Several selectors of
 * one step, as of ['a', 'b'], hang together by `next`, and so do steps.
 *
 * Source: RedisJSON's documentation and replies; RFC 9535 where these say nothing.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_JSON_JSON_PATH_H
#define KVSTASH_JSON_JSON_PATH_H

#include "lib/json/json_token.h"

enum json_select {
    JSON_SELECT_NAME,
    JSON_SELECT_INDEX,
    JSON_SELECT_SLICE,
    JSON_SELECT_ALL,
    JSON_SELECT_IF
};

struct json_selector {
    uint32_t next;
    uint8_t kind;             /* enum json_select */
    bool has_start, has_end;  /* SLICE */
    int64_t start, end, step; /* SLICE; INDEX: start. Below 0: from the end */
    uint32_t test;            /* IF: a struct json_test */
    uint32_t len;             /* NAME: that of the bytes, which follow this struct */
};

struct json_step {
    uint32_t next;
    uint32_t selectors;
    bool deep; /* behind `..`: in all that is below, too */
};

enum json_operator {
    JSON_TEST_OR,
    JSON_TEST_AND,
    JSON_TEST_NOT,
    JSON_TEST_EQUAL,
    JSON_TEST_UNEQUAL,
    JSON_TEST_LESS,
    JSON_TEST_LESS_EQUAL,
    JSON_TEST_MORE,
    JSON_TEST_MORE_EQUAL,
    JSON_TEST_MATCHES,
    JSON_TEST_THERE,   /* left: a path that has a match */
    JSON_TEST_CURRENT, /* a value: @ with the steps `left` */
    JSON_TEST_ROOT,    /* $, likewise */
    JSON_TEST_LITERAL, /* a token run of `right` bytes, which follows this struct */
};

struct json_test {
    uint8_t operator;
    uint32_t left, right;
};

/* Zero at first; used again for the next text. */
struct json_path {
    struct buf program, scratch;
    uint32_t steps; /* the first one; 0: the root itself */
    bool old;       /* no JSONPath: replies are the first match alone */
    bool fixed;     /* names and indexes only: it has one match at most */
};

static inline const void *
json_path_node(const struct json_path *p, uint32_t at)
{
    return p->program.data + at;
}

/* False: the text is no path, from byte *wrong on; or private memory was short (SIZE_MAX). */
bool json_path_read(struct json_path *p, const char *text, size_t n, size_t *wrong);
/* Takes the last step off, if it is one name; its bytes are good until the next text. */
bool json_path_split(struct json_path *p, const char **name, size_t *n);
void json_path_free(struct json_path *p);

#endif
