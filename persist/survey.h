/* survey.h - which files a data directory holds, and how new what is in them is: for the decision from where to start.
 *
 * Only heads and the end of the last increment are read, whatever the files' size. A file that cannot be read, or is damaged where
 * it was looked at, is told as such; whether that matters is the decision's (master/start/boot.h).
 *
 * Process: master, before it forks. Locks: the directory's flock. Fails: told for each file.
 */
#ifndef KVSTASH_PERSIST_SURVEY_H
#define KVSTASH_PERSIST_SURVEY_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "lib/base/kept.h"
#include "persist/last_save.h"
#include "persist/dbfile_seen.h"
#include "runtime/server/loading.h"

#define SURVEY_WHY_MAX 10240u

struct survey_file {
    bool there;
    bool ours;               /* it tells a lineage */
    uint8_t lineage[16];
    uint64_t ticket;         /* ours: the newest that it tells, 0: none */
    bool has_ticket;         /* of a snapshot: it tells one, if only 0 */
    uint64_t log_ticket;     /* a snapshot contains all of the log that ends with this ticket; 0: it does not say */
    bool unlogged;           /* a snapshot from when the log was off: newer than a log, it has what that never had */
    bool continued;          /* a log whose end another program wrote, whether or not ours wrote what is before it */
    /* A tool wrote it, such as kvstash-cli export, which does not know whose data these are. A server states its lineage or used-mem. */
    bool exported;
    uint64_t group; /* the ID of the group whose member saved it; 0: it does not say */
    uint64_t bytes;          /* all files of a log together */
    struct kept_file file;   /* of a snapshot */
    uint64_t fingerprint;    /* of the content of a file in the data directory (dbfile_seen.h); 0: it is absent, or cannot be read */
    bool unpacked;           /* a reader needs a copy of it on the disk (load_file.h) */
    bool looks_whole;        /* it begins and ends as a snapshot does */
    bool is_empty;           /* a snapshot without keys and libraries */
    bool saved;              /* it is the snapshot that a server of this directory wrote last */
    bool former;             /* such a server left it behind when it saved under another dbfilename */
    /* wall clock, by the file system. When it got its name or its content, whichever was later: no later than that; and when anything about
     * it was changed, the owner too */
    int64_t put_ns, changed_ns;
    int64_t written_ns;      /* the last write to it, or to any file of a log; wall clock */
    char path[LOADING_PATH_MAX]; /* RDB file, manifest, or old append-only file; filled also if it is not there */
    char kept[LOADING_PATH_MAX]; /* of the directory's snapshot: the name under which it stays if it is passed over */
    char why[SURVEY_WHY_MAX];    /* not "": it cannot be used, in a sentence with file and remedy */
};

struct survey {
    struct survey_file rdb;
    struct survey_file log;     /* of many files: its manifest */
    struct survey_file log_old; /* an append-only file by itself, as before Redis 7 */
    bool log_loose;             /* the log's directory has files of its name, but no manifest */
    enum last_save_log log_kind; /* what the directory's note says of the log */
    bool log_fits_snapshot;     /* by that note, the snapshot is the one that the log's server loaded or saved last; or there is none */
    bool tells_saved;           /* the directory knows which snapshot was written last */
};

/* Has a server with this lineage written the file? */
static inline bool
survey_is_of(const struct survey_file *f, const uint8_t lineage[16])
{
    return f->there && f->ours && memcmp(f->lineage, lineage, sizeof f->lineage) == 0;
}

/* Does the snapshot contain every write of the log? */
static inline bool
survey_snapshot_has_log(const struct survey *s)
{
    return survey_is_of(&s->rdb, s->log.lineage) && s->rdb.ticket >= s->log.ticket;
}

struct survey_names {
    const char *dir, *dbfilename, *appenddirname, *appendfilename;
};

void survey_take(struct survey *s, const struct survey_names *names);
/* Only the fingerprint, the length and the times of a snapshot in that directory. Any thread may call it. */
struct dbfile_seen_file survey_look(int dir, const char *name);
/* What a named file is: RDB, manifest or append-only file. A directory stands for the log whose own it is, or for the log or the
 * snapshot in a copy of a data directory. NOTHING: f->why. */
enum loading_source survey_named(struct survey_file *f, const char *path, const struct survey_names *names);
/* The same for a manifest of any name. */
enum loading_source survey_manifest(struct survey_file *f, const char *path);
/* Names the first files in the directory that look like data, and are none that a start looks at. False: there are none. */
bool survey_others(const struct survey_names *names, char *text, size_t size);

/* Makes an old append-only file the base of a log of many files, as Redis 7 does: directory, manifest, then the file moved. False:
 * why tells. Done again after a crash in the middle it goes on. */
bool survey_upgrade(struct survey *s, const struct survey_names *names, char why[SURVEY_WHY_MAX]);

#endif
