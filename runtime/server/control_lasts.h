/* control_lasts.h - carries values of the control page over to the next program at an upgrade: the
 * state of the append-only file and of saves, the count of changes, and what commands have set.
 *
 * The rest of the page is reset when another program takes over the region (shm_page.h). So the
 * members of struct control_sh may change between versions: each page begins with a list of the
 * offsets of its carried values, under numbers that never change. To carry another value, add a row
 * to control_lasts.c or to its part (part.h).
 *
 * Process: master, at a start. Locks: none; no other process runs.
 */
#ifndef KVSTASH_SERVER_CONTROL_LASTS_H
#define KVSTASH_SERVER_CONTROL_LASTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CONTROL_LASTS_MAX 64u

/* Regions store these numbers, so never change or reuse one. */
enum control_last {
    LAST_CHANGES = 1,
    LAST_APPENDONLY,
    LAST_SAVED_CHANGES,
    LAST_SAVED_FILE,
    LAST_DURABLE,
    LAST_AOF_STATE,
    LAST_PLACE,
    LAST_PLACE_NOW,
    LAST_OTHER_LOG,
    LAST_START,
    LAST_START_TICKET,
    LAST_AOF_CURRENT_SIZE,
    LAST_AOF_BASE_SIZE,
    LAST_AOF_RECORDS,
    LAST_LOG_CHANGES,
    LAST_NEXT_CLIENT,
    LAST_LRFU_TIME,
    LAST_REPLICA_IDS, /* from here on they are rows of parts */
    LAST_REPLICA_WANTED,
    LAST_REPLICA_ROLE,
    LAST_REPLICA_APPLIED,
    LAST_REPLICA_STREAM,
    LAST_VOTES,
    LAST_MANAGED,
    LAST_MANAGED_OTHERS,
    LAST_USERS,
    LAST_REQUIREPASS, /* from here on they are rows in control_lasts.c again */
    LAST_SAVED_TIME,
    LAST_SAVE_SCHEDULED,
    LAST_EXPIRES_OWN,
    LAST_ACTIVE_EXPIRE_OFF,
    LAST_SUMS_OFF,
    LAST_SCRIPTS_CALL_ALL,
    LAST_KNOWN_SNAPSHOT,
    LAST_FILED_TICKET,
    LAST_SYNC_IS_OPEN,
    LAST_SEEN_FILES,
    LAST_FORMER_EXTENTS,
    LAST_RECEIVED,
    LAST_REPLICA_HISTORY, /* a row of its part */
    LAST_MANAGED_IN_SYNC, /* likewise */
    LAST_CONFIG_NOTE,     /* from here on they are rows in control_lasts.c again */
    LAST_SAVE_FAILED,
    LAST_REFUSE_WRITES,
    LAST_REPLICA_LACKS_DB, /* a row of its part */
    LAST_SAVE_ERRNO,
};

/* One carried value: `words` words of `bytes` bytes each, `step` bytes apart. If there are several,
 * the new page gets their sum in the first. */
struct control_last_sh {
    uint32_t number; /* enum in control_lasts.c */
    uint32_t words, bytes, step;
    uint64_t at; /* offset in the page */
};

/* The page's first member. */
struct control_lasts_sh {
    uint64_t program; /* build_id() of the program that made the page */
    uint32_t count;
    uint32_t letters; /* the format of its mail: CONN_TABLE_VERSION; 0: unknown */
    struct control_last_sh last[CONTROL_LASTS_MAX];
};

struct control_sh;
struct shm_region;

/* Writes the list into a new page. */
void control_lasts_list(struct control_sh *c);
/* A shm_page_fill_fn and shm_upgrade_fn: writes the list, and copies the carried values from the
 * old page. */
void control_lasts_take(const void *old, void *new, uint32_t core_version);
/* Was the region's page made by another program than this one? */
bool control_lasts_is_foreign(const struct shm_region *r);
/* Can this program read the messages in the region's mailboxes (server/mail.h)? */
bool control_lasts_know_letters(const struct shm_region *r);
/* Returns the size of the page that the release with this core version makes for this number of
 * workers; 0 if its page has a list, so that the size does not matter. */
size_t control_lasts_released_bytes(uint32_t core_version, unsigned workers);

#endif
