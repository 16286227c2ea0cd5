/* json_path.h - compiles a JSON path into a program, which json_match.h runs.
 *
 *     $.items[?(@.price < 10 && @.tags[0] == "new")].name        JSONPath: any number of matches
 *     .items[0].name      items[0]["name"]                       the old way: the first match
 *
 *   $ .name ['name'] ["name"] [n] [-n] [start:end:step] [*] .* ..     also several in one: ['a', 'b'] [0, 2]
 *   [?( )]   @ and $ with steps after them; numbers, texts, arrays, objects, true, false, null
 *            == != < <= > >= =~ (a regular expression), && || ! ( )
 *            length() count() value() match() search()
 *
 * A path is UTF-8. Quoted texts have JSON's escapes. Anything that the reader does not understand
 * is an error: an unknown escape or function, a function with arguments of the wrong type, a
 * regular expression that does not compile.
 *
 * The program is a row of nodes that name each other by their offset, 0 being none. Several
 * selectors of one step, as of ['a', 'b'], are linked by `next`, and so do steps.
 *
 * Source: RedisJSON's documentation and replies; RFC 9535 where these say nothing.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_JSON_JSON_PATH_H
#define KVSTASH_JSON_JSON_PATH_H

#include "lib/json/json_regex.h"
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
    bool deep; /* after `..`: it searches all descendants too */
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
    JSON_TEST_MATCHES,  /* =~, match() or search() */
    JSON_TEST_THERE,    /* left: a path that has a match */
    JSON_TEST_CONSTANT, /* left: whether it is true */
    /* values */
    JSON_TEST_CURRENT, /* @ with the steps `left` */
    JSON_TEST_ROOT,    /* $, likewise */
    JSON_TEST_LITERAL, /* a token run of `right` bytes, which follows this struct */
    JSON_TEST_LENGTH,  /* functions of `left` */
    JSON_TEST_COUNT,
    JSON_TEST_VALUE,
};

struct json_test {
    uint8_t operator;
    uint8_t use;   /* MATCHES: enum json_regex_use */
    bool fixed;    /* CURRENT, ROOT: names and indexes only */
    uint32_t slot; /* MATCHES: its number among the path's regexes; ROOT: among its `roots` */
    uint32_t left, right;
};

/* Zero at first; used again for the next text. */
struct json_path {
    struct buf program, scratch;
    struct buf regexes; /* struct json_regex; the next text uses them again if it has the same */
    uint32_t steps;     /* the first one; 0: the root itself */
    uint32_t roots;     /* how many paths in its filters begin with $ */
    bool old;           /* no JSONPath: replies are the first match alone */
    bool fixed;         /* names and indexes only: it has one match at most */
    /* Set by the caller for a path from a log or a stream. As in release 0.4.0, an unknown
     * escape is its letter, and an invalid regular expression or a lone literal is false. */
    bool lenient;
};

#define JSON_PATH_ERROR_MAX (JSON_REGEX_ERROR_MAX + 64u)

struct json_path_error {
    size_t at; /* the byte at which the text stops being a path */
    char why[JSON_PATH_ERROR_MAX];
};

static inline struct json_regex *
json_path_regex(const struct json_path *p, uint32_t slot)
{
    return (struct json_regex *)(void *)p->regexes.data + slot;
}

static inline const void *
json_path_node(const struct json_path *p, uint32_t at)
{
    return p->program.data + at;
}

/* False: the work has stopped, or else the text is no path, and *error says why. */
bool json_path_read(struct json_path *p, const char *text, size_t n, struct json_work *work,
    struct json_path_error *error);
/* Removes the last step, if it is one name; its bytes are valid until the next text. */
bool json_path_split(struct json_path *p, const char **name, size_t *n);
void json_path_free(struct json_path *p);

#endif
