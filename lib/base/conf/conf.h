/* conf.h - the syntaxes of configuration files, libconfig's and redis.conf's, read into plain entries.
 *
 *     server: { port = 6380; bind = ["127.0.0.1", "-::1"]; };
 *
 * An entry is a name in a group with its value as one text; an array, list or inner group becomes words with blanks between
 * them (an inner group: name, value, name, value). What names mean is the caller's.
 *
 * Process: master, at the start and at SIGHUP. Locks: none. Fails: returned, with file and line.
 */
#ifndef KVSTASH_BASE_CONF_H
#define KVSTASH_BASE_CONF_H

#include <stdbool.h>
#include <stddef.h>

#define CONF_TEXT_MAX 65536       /* of one value: a user may have many rules */
#define CONF_FILE_MAX (1u << 20)  /* of a file */
#define CONF_ERROR_MAX 512
#define CONF_OWN "#!kvstash: " /* begins a line of a redis.conf that redis-server is to take for a comment */

struct conf_entry {
    const char *group, *name; /* group: NULL outside of all */
    const char *text;         /* numbers without quotes in plain digits, true and false as yes and no */
    const char *written;      /* the same with these as the file has them: 007, 0x1F, 1e3, true */
    unsigned count;           /* words that the value was written as */
    const char *file;
    unsigned line;
    bool is_list;             /* the value was written as a list, perhaps of one word */
    bool is_wrapped;          /* YAML: the value has no quotes and continues on another line */
};

/* Called for each entry in the order of the file; false stops the reading (the callee has said why). */
typedef bool conf_entry_fn(void *arg, const struct conf_entry *e);

/* False: a mistake in the syntax, with the message in error; or fn returned false, with error empty. text ends at n; any
 * bytes are allowed. */
bool conf_read_text(const char *text, size_t n, const char *file, conf_entry_fn *fn, void *arg, char error[CONF_ERROR_MAX]);
/* The same for Redis's own syntax: a name and its values on a line, which CONF_OWN may begin. Groups are NULL. */
bool conf_redis_read_text(const char *text, size_t n, const char *file, conf_entry_fn *fn, void *arg, char error[CONF_ERROR_MAX]);

/* The values of a line alone, as an entry's text has them: without quotes, and one blank between two. False: unbalanced quotes, or they do not fit. */
bool conf_redis_words(const char *text, size_t n, char *to, size_t size);

/* False with the message in error: it has NUL bytes, as UTF-16 without a byte-order mark does. True: error is empty. */
bool conf_is_text(const char *text, size_t n, const char *file, char error[CONF_ERROR_MAX]);

/* Whose syntax is it? Seen by the first words; an empty text is libconfig's. */
bool conf_is_redis(const char *text, size_t n);

/* A whole file as UTF-8, NUL-terminated and owned by the caller; NULL with the message in error. "-": standard input. */
char *conf_load(const char *path, size_t *n, char error[CONF_ERROR_MAX]);

#endif
