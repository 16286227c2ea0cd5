/* mail.h - the kinds and formats of the messages that processes send to each other's mailboxes
 * (shm_mail.h).
 *
 * After an upgrade the new program reads the messages of the old one, so any change here needs a
 * new CONN_TABLE_VERSION (conn_table.h).
 */
#ifndef KVSTASH_SERVER_MAIL_H
#define KVSTASH_SERVER_MAIL_H

#include <stdint.h>

enum mail_kind {
    MAIL_PUBLISHED, /* for subscribers: publish.h */
    MAIL_SERVED,    /* for a blocked client: waiting.h */
    MAIL_CHANGED,   /* a key that clients may hold in caches was changed: interest.h */
    /* an invalidation that a client redirects to another one: tracking_redirect.h */
    MAIL_HANDED_ON,
    /* for the cluster's other nodes: publish.h. Only the replicator's mailbox gets it, and programs
     * that do not know this kind never open that mailbox */
    MAIL_BROADCAST,
    MAIL_KINDS,
};

/* MAIL_PUBLISHED and MAIL_BROADCAST; the channel and the text follow. */
struct mail_published {
    uint64_t count; /* the number that PUBLISH replies; 0 for a broadcast */
    uint32_t channel_len;
    uint32_t kind; /* enum channels_kind */
};

/* MAIL_CHANGED; the key follows. */
struct mail_changed {
    uint64_t client : 48; /* the client that changed the key; 0: none */
    uint64_t db_plus_1 : 16;
    uint64_t one : 56; /* 0: all keys, and none follows; else 1 + the change's number (cached.h) */
    uint64_t slot : 8; /* the worker that gave that number; the client may have moved since */
};

#endif
