/* conf_source.h - a file of libconfig's syntax with the files that it includes, as one text whose
 * numbers are kept as they were written.
 *
 * libconfig gives the value of a number and forgets its text: of the password 00417733 it keeps
 * 417733, and its releases before 1.7 cut numbers to 32 bits without a word. So each number, true
 * and false is taken out of the text, and its place in `written` is put there instead. Included
 * files are put into the text where their line stands, and `origins` tells whose lines are whose.
 *
 * Process: master. Locks: none. Fails: returned, with file and line.
 */
#ifndef KVSTASH_BASE_CONF_SOURCE_H
#define KVSTASH_BASE_CONF_SOURCE_H

#include "lib/base/buf.h"
#include "lib/base/conf/conf.h"

struct conf_source {
    struct buf text;    /* for libconfig; NUL-terminated */
    unsigned lines;     /* of the text so far */
    struct buf written; /* the numbers, each with a NUL behind it */
    struct buf origins; /* struct conf_origin, by line */
    struct buf files;   /* char *: the names of included files; owned */
};

/* From this line of the text on, lines come from there. */
struct conf_origin {
    unsigned line;
    const char *file;
    unsigned file_line;
};

/* Reads the text of a file, whose name has to stay. False with the message in error; close it in
 * either case. */
bool conf_source_open(struct conf_source *s, const char *text, size_t n, const char *file,
    char error[CONF_ERROR_MAX]);
void conf_source_close(struct conf_source *s);

/* Where a line of the text comes from. */
struct conf_origin conf_source_origin(const struct conf_source *s, unsigned line);
/* What was written where libconfig found this number. */
const char *conf_source_written(const struct conf_source *s, int place);
/* The same number in plain digits, true and false as yes and no. */
void conf_source_plain(const char *written, char plain[CONF_NUMBER_MAX]);

#endif
