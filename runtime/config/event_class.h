/* event_class.h - classes of keyspace events, and their letters in notify-keyspace-events.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_SERVER_EVENT_CLASS_H
#define KVSTASH_SERVER_EVENT_CLASS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Classes of events, each with its letter of notify-keyspace-events. */
enum keyspace_class {
    KEYSPACE_GENERIC = 1 << 0,       /* g */
    KEYSPACE_STRING = 1 << 1,        /* $ */
    KEYSPACE_LIST = 1 << 2,          /* l */
    KEYSPACE_SET = 1 << 3,           /* s */
    KEYSPACE_HASH = 1 << 4,          /* h */
    KEYSPACE_ZSET = 1 << 5,          /* z */
    KEYSPACE_EXPIRED = 1 << 6,       /* x */
    KEYSPACE_EVICTED = 1 << 7,       /* e */
    KEYSPACE_STREAM = 1 << 8,        /* t */
    KEYSPACE_MODULE = 1 << 9,        /* d */
    KEYSPACE_NEW = 1 << 10,          /* n: a key was created */
    KEYSPACE_MISS = 1 << 11,         /* m: a key that was read is not there */
    KEYSPACE_OVERWRITTEN = 1 << 14,  /* o: a key's whole value was replaced */
    KEYSPACE_TYPE_CHANGED = 1 << 15, /* c: and the new value is of another type */
    KEYSPACE_ARRAY = 1 << 16,        /* a */
};
/* The channels on which events are published. */
#define EVENTS_BY_KEY (1 << 12)   /* K */
#define EVENTS_BY_EVENT (1 << 13) /* E */
/* Likewise, with the fields of a hash (runtime/exec/field_events.h). */
#define EVENTS_FIELDS_BY_KEY (1 << 17)   /* S */
#define EVENTS_FIELDS_BY_EVENT (1 << 18) /* T */
#define EVENTS_FIELDS_BY_FIELD (1 << 19) /* I */
#define EVENTS_FIELDS_BY_BOTH (1 << 20)  /* V */
#define EVENTS_FIELDS (0xF << 17)        /* any of these */
/* In exec_state.events alone, so that one test covers everything that may follow a change. */
#define EVENTS_TRACKED (1 << 21)  /* some client tracks keys (runtime/watch/interest.h) */
#define EVENTS_FOLLOWED (1 << 22) /* a part that is no index has key_changed (part.h) */

#define EVENTS_STAMPED (1 << 23)  /* maxmemory-policy goes by the time of a key's last change */
#define EVENTS_STREAMED (1 << 24) /* change-stream has rules (runtime/exec/change_events.h) */
#define EVENTS_TTL_RULE (1 << 25) /* database-ttl is set (runtime/exec/ttl_rule.h) */

#define KEYSPACE_ALL ((KEYSPACE_NEW - 1) | KEYSPACE_ARRAY) /* the classes of the letter A */

/* Parses the letters into bits. False: one of them is unknown. */
bool events_parse(const char *letters, size_t n, int64_t *events);
/* The usual form, as CONFIG GET shows it. */
#define EVENTS_TEXT_MAX 22
void events_format(int64_t events, char text[EVENTS_TEXT_MAX]);

#endif
