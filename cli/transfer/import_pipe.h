/* import_pipe.h - requests of an import on their way to the server, and what becomes of the replies.
 *
 * Each request that is sent leaves a mark of what it was for. Replies are read when so many are open as --pipeline says. A key that is
 * built by commands is built under another name, and gets its own only when all of them succeeded: RENAMENX, or RENAME with --replace;
 * so nobody sees half a value, and an existing key is left alone. That is for --commands, and for values that are too large for one RESTORE.
 * A restore keeps clients out, so it builds large values under their own names (value_pieces.h).
 *
 * What is sent runs in its own database or not at all (import_links.h). A transaction goes over the connection of its first command.
 *
 * Process: kvstash-cli. Crash: a half-built key stays, under a name that the next import of the same item finds (build_name.h). Fails: a lost
 * connection, or an error that would befall all that follows (memory, rights, a follower), ends it with a sentence; after the latter what was
 * half built is taken away. Other errors are the item's own and are rejects.
 */
#ifndef KVSTASH_CLI_IMPORT_PIPE_H
#define KVSTASH_CLI_IMPORT_PIPE_H

#include <stdio.h>

#include "cli/transfer/build_name.h"
#include "cli/transfer/import_links.h"
#include "cli/transfer/field_times.h"
#include "cli/transfer/import_state.h"
#include "cli/transfer/item.h"
#include "cli/transfer/value_pieces.h"
#include "cli/tool_options.h"
#include "lib/format/rdb_value.h"

enum import_purpose {
    IMPORT_RESTORE,
    IMPORT_FUNCTION,
    IMPORT_INDEX,     /* FT.CREATE */
    IMPORT_INDEX_TRY, /* the same, but an index of that name only sets index_exists */
    IMPORT_INDEX_PART, /* a command behind it */
    IMPORT_COMMAND,
    IMPORT_SELECT,    /* inside a transaction */
    IMPORT_PART,      /* one of the commands that build a key; its reply counts only if it is an error */
    IMPORT_PART_LAST, /* behind the last one of them */
    IMPORT_ABSENT,    /* EXISTS, in front of the pieces of a restore */
    IMPORT_RENAME,
    IMPORT_CLEAN,     /* its reply does not count */
};

struct import_open {
    enum import_purpose purpose;
    struct import_link *link;
    bool moves_place;  /* when it is answered, all up to place is */
    bool spoiled;      /* PART_LAST: the key's commands could not all be made */
    uint64_t place, db;
    int64_t expires_ms; /* PART_LAST, RENAME: the key's; not above 0: never */
    size_t name;       /* bytes of its key, or of the command's first words, in names */
};

struct import_counts {
    uint64_t keys, functions, indexes, commands, existing, expired, doubtful, rejected;
};

/* A transaction of a log. Its MULTI is sent with the first command that is taken. */
struct import_multi {
    struct import_link *link; /* NULL: nothing of it was sent */
    uint64_t db;              /* that its commands are in by now */
    bool beyond;              /* it touches more than one database */
};

struct import_pipe {
    struct import_links links;
    struct import_link *link; /* that the request is for which is written */
    const struct tool_options *o;
    struct import_state *state;
    const char *rejects_path; /* NULL: they go to standard error */
    FILE *rejects;            /* NULL until the first */
    struct import_counts counts;
    struct value_pieces_rules pieces; /* a restore sets them after import_pipe_begin */
    /* own */
    struct buf names;
    struct import_open *open; /* a ring of cap */
    size_t cap, first, count;
    bool unsent;              /* something was written since all was sent */
    struct import_multi multi;
    struct build_names build_names;
    uint64_t failed_build;    /* place of the last key of which a command was answered with an error */
    uint64_t bulk_max;        /* the server's proto-max-bulk-len */
    const struct item *item;  /* that is being put; NULL: none */
    uint64_t place;           /* of what was put last */
    bool after_keys;          /* keys may still be under way to their names */
    bool index_exists;        /* see IMPORT_INDEX_TRY */
    struct rdb_value value;
    struct field_times times;
    enum field_times_reader reader, set_reader; /* the server: for hashes, for sets */
    uint64_t timeless;        /* hashes and sets that have lost their members' times */
    char first_timeless[FIELD_TIMES_TOLD_MAX + 128]; /* which, and which times */
    uint64_t doubt_from, doubt_to; /* places that an earlier run left in doubt */
    char error[2 * LINK_ERROR_MAX + 256];
    bool refused; /* by an error that would befall all that follows: what is under way is finished, nothing new begins */
    bool stopped; /* nothing can be sent any more */
};

/* Connects. False with p->error. */
bool import_pipe_begin(struct import_pipe *p, const struct tool_options *o, struct import_state *state, const char *rejects_path);
/* Is it a library with receipts or users? Those belong to the servers that wrote the file, and are not sent. */
bool import_pipe_skips(const struct item *item);
/* False with p->error: the import is over. */
bool import_pipe_put(struct import_pipe *p, const struct item *item);
/* Would import_pipe_put leave this key out, because its time has passed? */
bool import_pipe_is_expired(const struct import_pipe *p, const struct item *key);
/* Something of the source that cannot be read. */
bool import_pipe_reject(struct import_pipe *p, const struct item *item, const char *why);
/* Waits for all replies. False also if the server refuses all. */
bool import_pipe_drain(struct import_pipe *p);
/* Reads replies until so many are left. */
bool import_pipe_drain_to(struct import_pipe *p, size_t left);
void import_pipe_end(struct import_pipe *p);

#endif
