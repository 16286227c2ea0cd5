/* json_regex.h - the regular expressions of filters: =~, match() and search(); and of ARGREP.
 *
 * The syntax is PCRE2's. As in RedisJSON, \w, \d and \b know all of Unicode, and $ matches only at
 * the very end. A match counts its steps (json_work.h), so it reports progress and has a bound. The
 * time grows linearly with the text, unless the pattern needs backtracking: back references,
 * lookaround, atomic groups and the like.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_JSON_JSON_REGEX_H
#define KVSTASH_JSON_JSON_REGEX_H

#include "lib/base/buf.h"
#include "lib/json/json_work.h"

#define JSON_REGEX_MAX 4096u /* bytes of a pattern */
#define JSON_REGEX_ERROR_MAX 128u

enum json_regex_use {
    JSON_REGEX_OPERATOR, /* =~ finds a match anywhere */
    JSON_REGEX_SEARCH,   /* so does search(), whose dot matches neither CR nor LF (RFC 9485) */
    JSON_REGEX_MATCH,    /* match() is search() for the whole text */
    JSON_REGEX_LEGACY,   /* =~ of release 0.4.0 (json_legacy.h); its matches count no steps */
    JSON_REGEX_BYTES, /* as =~, for any bytes in pattern and text; the caller limits the length */
};

enum json_regex_status {
    JSON_REGEX_UNSET,
    JSON_REGEX_READY,
    JSON_REGEX_INVALID,
    JSON_REGEX_TOO_LARGE,
    JSON_REGEX_NO_MEMORY,
};

/* A compiled pattern. Zero at first. */
struct json_regex {
    struct buf pattern;
    enum json_regex_use use;
    enum json_regex_status status;
    int error;           /* INVALID: PCRE2's code */
    void *backtracking;  /* READY: PCRE2's compiled pattern */
    void *automaton;     /* the same for its DFA matcher; NULL until a text needs it */
    void *context;       /* PCRE2's state for matching; NULL until the first text */
    void *result;        /* likewise; it keeps the memory for backtracking */
    bool regular;        /* there is an automaton, or one can be made */
    bool refers_back;    /* the pattern has back references */
    bool has_script_run; /* (*sr:...), whose end reads all that the group has matched */
    /* steps that the backtracking matcher may spend on one item of the pattern */
    uint32_t item_steps;
    /* steps that it may spend on each byte of a text before the automaton runs */
    uint32_t linear_steps;
    uint32_t class_bytes; /* of the longest class, if it has characters beyond ASCII */
};

/* Compiles a pattern in UTF-8, unless r already has it. Counts the steps; the caller looks at
 * work->stop. */
enum json_regex_status json_regex_compile(struct json_regex *r, enum json_regex_use use,
    const char *pattern, size_t n, struct json_work *work);
/* Says why the pattern is INVALID or TOO_LARGE. */
void json_regex_error(const struct json_regex *r, char text[JSON_REGEX_ERROR_MAX]);
/* Does the text, which is UTF-8, match? r is READY. Also false if the work stops. */
bool json_regex_matches(struct json_regex *r, const char *text, size_t n, struct json_work *work);
void json_regex_free(struct json_regex *r);

#endif
