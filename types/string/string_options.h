/* string_options.h - what may stand behind a string's value: under which condition it is stored, and
 * when it ends.
 *
 * SET, GETEX, MSETEX, DELEX and INCREX take their options from one table, so that each word means the
 * same in all of them and is refused beside the same others. Of an option that is given twice the last
 * one counts, as in Redis; a second comparison is a syntax error.
 *
 * Process: workers. Locks: none, but string_holds needs the key's.
 */
#ifndef KVSTASH_COMMAND_STRING_OPTIONS_H
#define KVSTASH_COMMAND_STRING_OPTIONS_H

#include "runtime/exec/keyspace.h"

enum string_option {
    STRING_NX = 1 << 0,
    STRING_XX = 1 << 1,
    STRING_IFEQ = 1 << 2,
    STRING_IFNE = 1 << 3,
    STRING_IFDEQ = 1 << 4,
    STRING_IFDNE = 1 << 5,
    STRING_GET = 1 << 6,
    STRING_KEEPTTL = 1 << 7,
    STRING_PERSIST = 1 << 8,
    STRING_EX = 1 << 9,
    STRING_PX = 1 << 10,
    STRING_EXAT = 1 << 11,
    STRING_PXAT = 1 << 12,
    STRING_ENX = 1 << 13, /* the expiry is set only if the key has none */
    STRING_SATURATE = 1 << 14,
    STRING_BYINT = 1 << 15,
    STRING_BYFLOAT = 1 << 16,
    STRING_LBOUND = 1 << 17,
    STRING_UBOUND = 1 << 18,
};
#define STRING_COMPARES (STRING_IFEQ | STRING_IFNE | STRING_IFDEQ | STRING_IFDNE)
#define STRING_TIMES (STRING_EX | STRING_PX | STRING_EXAT | STRING_PXAT)

struct string_options {
    unsigned flags; /* enum string_option */
    /* The arguments that follow the words; 0: there is none. */
    int time, compare, by, lower, upper;
    uint64_t digest; /* IFDEQ and IFDNE: the one to compare with */
};

/* Whose options they are. */
enum string_taker {
    STRING_OF_SET = 1 << 0,
    STRING_OF_GETEX = 1 << 1,
    STRING_OF_MSETEX = 1 << 2,
    STRING_OF_DELEX = 1 << 3,
    STRING_OF_INCREX = 1 << 4,
};

/* Reads the arguments from this one on. False: an error was replied. */
bool string_options_read(
    struct cmd *c, int from, enum string_taker taker, struct string_options *o);
/* The moment that the options name, in ms since 1970; -1: none. False: an error was replied. */
bool string_options_time(struct cmd *c, const struct string_options *o, int64_t *when_ms);
/* May the command change this key, by NX, XX and the comparisons? The value's type is the caller's to
 * check if options compare it. */
bool string_holds(struct cmd *c, const struct string_options *o, const struct key_ref *ref);

/* XXH3 with 64 bits over the string's bytes, as DIGEST tells it.
 * Source: https://github.com/Cyan4973/xxHash/blob/dev/doc/xxhash_spec.md */
uint64_t string_digest(const struct string_view *v);

#endif
