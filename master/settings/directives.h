/* directives.h - lists the lines of a redis.conf, and the options of redis-server, that are not
 * parameters. Those of later versions, and of Valkey, are the rows of tbl_foreign.h.
 *
 * Process: master. Locks: none. Fails: returns a sentence with the remedy, and changes nothing.
 */
#ifndef KVSTASH_MASTER_DIRECTIVES_H
#define KVSTASH_MASTER_DIRECTIVES_H

#include <stdbool.h>
#include <stddef.h>

#define DIRECTIVES_MAX 112

enum directive_kind {
    DIRECTIVE_INCLUDE,     /* reads another file */
    DIRECTIVE_USER,        /* a user of the access control lists */
    DIRECTIVE_RENAME,      /* a command gets another name, or none */
    DIRECTIVE_MODULE,      /* loadmodule: the module's own row counts; `text` if it has none */
    DIRECTIVE_BUILT_IN,    /* a module whose commands are there; its arguments are parameters,
                              or with `text` are idle */
    DIRECTIVE_SAME,        /* the parameter `text` by another name */
    DIRECTIVE_IGNORED,     /* accepted silently, without effect */
    DIRECTIVE_IDLE,        /* accepted without effect, and logged once; `text` says why */
    DIRECTIVE_UNSUPPORTED, /* refused; `text` says what to do */
};

struct directive {
    const char *name; /* "rdma-*": all names with this prefix */
    enum directive_kind kind;
    const char *text;
    const char *usual; /* the value that needs no feature; NULL: there is none */
    const char *since; /* the first server that has it; NULL: Redis 7.0 */
};

extern const struct directive directives[]; /* the last has no name */

/* By its name, in any case; NULL: there is none. */
const struct directive *directive_find(const char *name, size_t len);

/* For the manual: the word that stands before `text`, such as "Refused". Static. */
const char *directive_outcome(const struct directive *d);

/* The row of the module whose file has this path of len bytes; NULL: it is not known. */
const struct directive *directive_of_module(const char *path, size_t len);
/* The parameter that an argument of a built-in module sets; NULL: there is none. */
const char *directive_module_param(const char *argument);

/* Translates a parameter's value from the words of later versions to our nearest one. */
const char *directive_word(const char *name, const char *word);

#endif
