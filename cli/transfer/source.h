/* source.h - where export and import get their items from: a server, or a file of any kind that kvstash-cli reads.
 *
 * A file is told by its content (file_kind.h): RDB, append-only file or commands (with an RDB in front, or without), manifest of an
 * append-only log, for which its directory may stand, JSON lines. Process: kvstash-cli. Fails: a sentence in source->error says what, where and what to do.
 */
#ifndef KVSTASH_CLI_SOURCE_H
#define KVSTASH_CLI_SOURCE_H

#include "cli/transfer/filter.h"
#include "cli/transfer/item.h"
#include "cli/link.h"
#include "cli/progress.h"

#define SOURCE_ERROR_MAX 1024u

enum source_result {
    SOURCE_ITEM,
    SOURCE_SKIPPED, /* one item cannot be read, source->error says which and why; the next one may be asked for */
    SOURCE_END,
    SOURCE_FAILED,  /* nothing more can be read */
};

/* What a source has, but cannot give as items. The counts are complete at its end. */
struct source_missing {
    uint64_t indexes; /* definitions of search indexes, in all databases */
    uint64_t rules;   /* of the time series that were given: DUMP leaves them out */
    uint64_t unknown; /* time series whose rules the server refused to tell */
};

/* Who has written a file, as far as its AUX fields say. */
enum source_writer {
    SOURCE_BY_TOOL,   /* an export */
    SOURCE_BY_ALL,    /* the only shard; or snapshot --cluster, which joins all and drops their AUX fields */
    SOURCE_BY_SERVER, /* one server of 0.8.0 or older, or of Redis: it may be a node of a cluster */
    SOURCE_BY_NODE,   /* one node of a cluster with several shards */
};

/* What all sources have; each kind has more behind it. */
struct source {
    enum source_result (*next)(struct source *s, struct item *item);
    void (*close)(struct source *s);
    enum progress_unit unit;
    uint64_t total;       /* of bytes or keys; 0: not known */
    bool timed;           /* fields of its hashes expire, as a server says */
    uint64_t fingerprint; /* of a file: tells whether it is the one that an import began with */
    bool is_cut;          /* known at its end: JSON lines lack the last line of an export (value_json.h), as `note` says; or an RDB lacks its end */
    bool is_rdb;          /* known at its first item, or at its end */
    bool is_base;         /* known at its first item: commands may follow this RDB */
    enum source_writer writer; /* known at its end */
    struct source_missing missing;
    struct buf dictionary; /* of a compressed server's RDB, once its keys are read; else empty */
    char warning[SOURCE_ERROR_MAX]; /* what is to be told at the end, "" if nothing: something is missing */
    char note[SOURCE_ERROR_MAX]; /* the same of what may be as it was meant */
    char error[SOURCE_ERROR_MAX];
};

/* NULL with a sentence in error (SOURCE_ERROR_MAX bytes). trust: an RDB whose checksum does not fit is read all the same, with a
 * warning. */
struct source *source_open(const char *path, bool trust, char *error);
/* All keys of a server that the filter takes; other filters may be applied again. */
struct source *source_open_server(const struct link_address *address, const struct filter *filter, int64_t scan_count, char *error);
/* The same of all primaries of the cluster that the server is a node of. */
struct source *source_open_cluster(const struct link_address *address, const struct filter *filter, int64_t scan_count, char *error);
/* Warns on standard error of what the filter asks for and the source could not give. Returns
 * whether there is any. A filter of keys asks for no indexes, as it asks for no functions. */
bool source_warn_of_missing(const struct source *s, const struct filter *filter);
/* Frees the source, too. NULL is allowed. */
void source_close(struct source *s);

/* ---- the kinds, for source.c ---- */

struct file_map;
/* JSON lines; takes the map over. */
struct source *source_json_open(const char *path, struct file_map *map, char *error);
/* RDB, commands, manifest. */
struct source *source_files_open(const char *path, bool trust, char *error);
/* A file's size and what stands at its beginning and end. */
uint64_t source_fingerprint(const struct file_map *map);

#endif
