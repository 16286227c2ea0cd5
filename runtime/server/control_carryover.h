/* control_carryover.h - carries values of the control page over to the next program at an upgrade:
 * the state of the append-only file and of saves, the count of changes, and what commands have set.
 *
 * The rest of the page is reset when another program takes over the region (shm_page.h). So the
 * members of struct control_sh may change between versions: each page begins with a list of the
 * offsets of its carried values, under numbers that never change. To carry another value, add a row
 * to control_carryover.c or to its part (part.h).
 *
 * Process: master, at a start. Locks: none; no other process runs.
 */
#ifndef KVSTASH_SERVER_CONTROL_CARRYOVER_H
#define KVSTASH_SERVER_CONTROL_CARRYOVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CONTROL_CARRYOVER_MAX 64u

/* Regions store these numbers, so never change or reuse one. */
enum control_carryover_id {
    CARRYOVER_CHANGES = 1,
    CARRYOVER_APPENDONLY,
    CARRYOVER_SAVED_CHANGES,
    CARRYOVER_SAVED_FILE,
    CARRYOVER_DURABLE,
    CARRYOVER_AOF_STATE,
    CARRYOVER_PLACE,
    CARRYOVER_PLACE_NOW,
    CARRYOVER_OTHER_LOG,
    CARRYOVER_START,
    CARRYOVER_START_TICKET,
    CARRYOVER_AOF_CURRENT_SIZE,
    CARRYOVER_AOF_BASE_SIZE,
    CARRYOVER_AOF_RECORDS,
    CARRYOVER_LOG_CHANGES,
    CARRYOVER_NEXT_CLIENT,
    CARRYOVER_LRFU_TIME,
    CARRYOVER_REPLICA_IDS, /* from here on they are rows of parts */
    CARRYOVER_REPLICA_WANTED,
    CARRYOVER_REPLICA_ROLE,
    CARRYOVER_REPLICA_APPLIED,
    CARRYOVER_REPLICA_STREAM,
    CARRYOVER_VOTES,
    CARRYOVER_MANAGED,
    CARRYOVER_MANAGED_OTHERS,
    CARRYOVER_USERS,
    CARRYOVER_REQUIREPASS, /* from here on they are rows in control_carryover.c again */
    CARRYOVER_SAVED_TIME,
    CARRYOVER_SAVE_SCHEDULED,
    CARRYOVER_EXPIRES_OWN,
    CARRYOVER_ACTIVE_EXPIRE_OFF,
    CARRYOVER_SUMS_OFF,
    CARRYOVER_SCRIPTS_CALL_ALL,
    CARRYOVER_KNOWN_SNAPSHOT,
    CARRYOVER_FILED_TICKET,
    CARRYOVER_SYNC_IS_OPEN,
    CARRYOVER_SEEN_FILES,
    CARRYOVER_FORMER_EXTENTS,
    CARRYOVER_RECEIVED,
    CARRYOVER_REPLICA_HISTORY, /* a row of its part */
    CARRYOVER_MANAGED_IN_SYNC, /* likewise */
    CARRYOVER_CONFIG_NOTE,     /* from here on they are rows in control_carryover.c again */
    CARRYOVER_SAVE_FAILED,
    CARRYOVER_REFUSE_WRITES,
    CARRYOVER_REPLICA_LACKS_DB, /* a row of its part */
    CARRYOVER_SAVE_ERRNO,
    CARRYOVER_PUBLISH_QUEUED, /* a row of its part */
};

/* One carried value: `words` words of `bytes` bytes each, `step` bytes apart. If there are several,
 * the new page gets their sum in the first. */
struct control_carryover_value_sh {
    uint32_t number; /* enum in control_carryover.c */
    uint32_t words, bytes, step;
    uint64_t at; /* offset in the page */
};

/* The page's first member. */
struct control_carryover_sh {
    uint64_t program; /* build_id() of the program that made the page */
    uint32_t count;
    uint32_t mail_format; /* the format of its mail: CONN_TABLE_VERSION; 0: unknown */
    struct control_carryover_value_sh last[CONTROL_CARRYOVER_MAX];
};

struct control_sh;
struct shm_region;

/* Writes the list into a new page. */
void control_carryover_list(struct control_sh *c);
/* A shm_page_fill_fn and shm_upgrade_fn: writes the list, and copies the carried values from the
 * old page. */
void control_carryover_copy(const void *old, void *new, uint32_t core_version);
/* Was the region's page made by another program than this one? */
bool control_carryover_is_foreign(const struct shm_region *r);
/* Can this program read the messages in the region's mailboxes (server/mail.h)? */
bool control_carryover_can_read_mail(const struct shm_region *r);
/* Returns the size of the page that the release with this core version makes for this number of
 * workers; 0 if its page has a list, so that the size does not matter. */
size_t control_carryover_released_bytes(uint32_t core_version, unsigned workers);

#endif
