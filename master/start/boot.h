/* boot.h - which data a start loads: the rules of docs/persistence.md, "Which data a start loads".
 *
 * The invariant: without --restore-from, a start serves the directory's sound region, unless the
 * file that Redis would load has other content than at the region's last write. Then it loads that
 * file. If it cannot know which is the case, it refuses. Whatever it passes over is kept.
 *
 * With `appendonly auto` that file is the snapshot. But where a start would load the snapshot, it
 * loads the log instead if that is a later state of it: the snapshot is still the one that the
 * log's server loaded or saved last, and the log's whole groups reach a higher log sequence number.
 *
 * The region knows a snapshot by its fingerprint (persist/dbfile_seen.h), and a log by its lineage and its
 * last log sequence number. The directory's identity says which region had its data last, and
 * whether that server shut down cleanly.
 *
 * Both functions are functions of facts alone, so that every combination can be tested. regions.h,
 * region_open.h and survey.h gather the facts. Process: master.
 */
#ifndef KVSTASH_MASTER_BOOT_H
#define KVSTASH_MASTER_BOOT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/kept.h"
#include "persist/survey.h"
#include "shm/shm_region.h"

#define BOOT_TEXT_MAX 20480u

/* ---- whose a region is ------------------------------------------------------------------------- */

/* Where the region's directory is, seen from the directory of a start. */
enum boot_home {
    BOOT_HOME_HERE,     /* it is this one, or this one stands in its place */
    BOOT_HOME_REPLACED, /* it went with a container, whose successor this start is */
    BOOT_HOME_COVERED,  /* this one has its path and address, and it may come back */
    BOOT_HOME_THERE,    /* it is another one, which still has the region's data */
    BOOT_HOME_GONE,     /* it was removed */
    BOOT_HOME_EMPTIED,  /* it is there, or one in its place, without the region's data: its next start keeps these */
    BOOT_HOME_UNSEEN,   /* it cannot be seen from here */
    BOOT_HOME_UNTOLD,   /* a region of an older version, which did not note it */
    BOOT_HOMES,
};

/* What the directory's identity says of the region. */
enum boot_identity {
    BOOT_IDENTITY_NEW,    /* there is none: the directory is new, or was emptied */
    BOOT_IDENTITY_REGION, /* this very region had its data last */
    BOOT_IDENTITY_DATA, /* the region has data of this directory, which has gone on in another one */
    BOOT_IDENTITY_OTHER, /* the directory has other data */
    BOOT_IDENTITIES,
};

/* In the order in which a start prefers them. */
enum boot_whose {
    BOOT_OWN,     /* the directory's, as its last server left it */
    BOOT_OLDER,   /* the directory's, which has gone on in another region since */
    BOOT_FORMER,  /* the directory had it before somebody emptied it */
    BOOT_NOBODYS, /* nobody can come back for it: the next start removes it */
    BOOT_OTHERS,  /* another directory's: it is left alone */
};

/* in_place: the region lies where this start would make one. */
enum boot_whose boot_whose(enum boot_identity identity, enum boot_home home, bool in_place);

/* ---- what a start finds ------------------------------------------------------------------------ */

enum boot_found {
    BOOT_FOUND_NONE,
    BOOT_FOUND_VALID,   /* can be served */
    BOOT_FOUND_USELESS, /* the directory's own, and cannot: why */
    BOOT_FOUND_ELSEWHERE, /* a parameter names another place, but the directory's data are in the region `path`; or
                           * this directory is a copy of the one that has that region (why) */
    BOOT_FOUND_FOREIGN, /* what lies in the place is not the directory's, or in use: why. Never touched */
};

/* The region. What stands behind `path` is known of a VALID one. */
struct boot_region {
    struct persist_seen_sh seen; /* of a VALID one */
    bool watched;                /* `seen` is about this start's dbfilename */
    enum boot_found found;
    bool
        loads_snapshot; /* NONE: a snapshot that somebody had put there was loaded, and that was cut off */
    char why[SHM_ERROR_BYTES];
    char path[256];
    enum boot_whose whose; /* OWN, OLDER or FORMER */
    uint8_t lineage[16];
    uint64_t ticket; /* of its last logged change; 0: none */
    uint64_t keys;   /* that it has, function libraries included */
    bool
        keepable; /* USELESS: only because of cluster-enabled, so its data can be kept; keys is known */
    int64_t alive_ns;      /* the last sign of life of its server; wall clock */
    bool moved;            /* that server had the directory under another path */
    bool adopted;          /* this directory is a copy of that one, and --region hands the region to it */
    struct kept_file file; /* the snapshot that it had written or loaded last, or kept */
    bool knows_name;       /* that one had this start's dbfilename */
    /* Its server may have left a snapshot with the first ticket, or with one from the second on.
     * Both are 0 if it does not know the file of that name. */
    uint64_t known_ticket, known_floor;
    bool damaged; /* shm/shm_damage.h */
    /* its append-only file */
    bool log_on;      /* its server was writing one that needs no new base */
    bool log_begun;   /* it has one of its own, with all changes up to log_ticket */
    bool log_follows; /* it has none yet, and what is there is its to go on with or to replace */
    uint64_t log_ticket;
    uint64_t log_ends_before; /* not begun: the log that it has left, or is just beginning, has all tickets below this; 0: unknown */
};

struct boot_facts {
    struct boot_region region;
    bool ended;   /* the directory's last server ended in order, on whatever machine */
    bool goes_on; /* it has not ended at all: another program takes its process over */
    bool appendonly;    /* it is yes */
    bool allows_log;    /* it is auto, so a log may be loaded, */
    bool default_log;   /* and one is to be written */
    bool saves;         /* there are save points */
    bool log_is_unfit;  /* read to its end, the log is damaged, or no newer than the snapshot */
    bool needs_own_log; /* a member or node that has lost its log must not vote with an older snapshot */
    const struct survey *files;
    /* --restore-from; NOTHING: not given (or named->why) */
    enum loading_source forced;
    const struct survey_file *named; /* NULL: not given */
    struct loading_restore until;    /* where --restore-until stops in it */
    bool gives_up; /* a member's own data cannot be used, and a backup is to replace them */
};

/* ---- the choice -------------------------------------------------------------------------------- */

enum boot_what {
    BOOT_ATTACH, /* serve the region that is there */
    BOOT_LOAD,   /* make a region and load `source` */
    BOOT_EMPTY,  /* make a region and begin with nothing */
    BOOT_REFUSE, /* text says why, and what to do */
};

struct boot_choice {
    enum boot_what what;
    enum loading_source source;
    const char *path; /* of what is loaded */
    const struct survey_file *file; /* what is known of that */
    struct loading_restore restore;
    uint64_t bytes;
    bool unpacked; /* each loader would make its own copy of the file, so only one runs */
    uint64_t
        ticket; /* LOAD, EMPTY: the newest that anything here tells; the new region's changes have later ones */
    bool upgrade; /* first make the old append-only file the base of a log */
    /* what is not gone on with: */
    bool keep_region;         /* first write the region's data beside the files */
    bool keep_snapshot;       /* first give the directory's snapshot its name `kept` */
    bool keep_log;            /* the directory's log must move aside before another one is begun */
    bool contains_log;        /* it is switched off, and the data have all its writes */
    char text[BOOT_TEXT_MAX]; /* for the log: what was chosen and why; REFUSE: the message */
    char warning[BOOT_TEXT_MAX]; /* "": none */
    char way_back[512]; /* a sentence for who cannot use the file: the region's data are there, and how to have them */
};

void boot_decide(struct boot_choice *c, const struct boot_facts *f);
/* Its last step: which regions and files the start keeps, given the data that it has chosen. */
void boot_decide_kept(struct boot_choice *c, const struct boot_facts *f);

#endif
