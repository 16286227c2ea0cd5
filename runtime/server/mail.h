/* mail.h - what processes write to each other: the kinds of messages in mailboxes (shm_mail.h).
 *
 * They may lie there while another program takes over, which reads them: so a change of what is here
 * needs another CONN_TABLE_VERSION (conn_table.h).
 */
#ifndef KVSTASH_SERVER_MAIL_H
#define KVSTASH_SERVER_MAIL_H

#include <stdint.h>

enum mail_kind {
    MAIL_PUBLISHED, /* for clients that listen: publish.h */
    MAIL_SERVED,    /* for a client that waits: waiting.h */
    MAIL_CHANGED,   /* a key that clients may hold in caches was changed: interest.h */
    MAIL_HANDED_ON, /* what a client asked to have told to another one: tracking_redirect.h */
    /* for the cluster's other nodes: publish.h. Only the replicator's box has it, which programs that
     * do not know it never open */
    MAIL_BROADCAST,
    MAIL_KINDS,
};

/* MAIL_PUBLISHED and MAIL_BROADCAST; the channel and the text follow. */
struct mail_published {
    uint64_t count; /* told to who publishes; of a broadcast 0 */
    uint32_t channel_len;
    uint32_t kind; /* enum channels_kind */
};

/* MAIL_CHANGED; the key follows. */
struct mail_changed {
    uint64_t client : 48; /* whose command did it; 0: nobody's */
    uint64_t db_plus_1 : 16;
    uint64_t one : 56; /* 0: all keys, and none follows; else 1 + the change's number (cached.h) */
    uint64_t slot : 8; /* whose number that is; the client may have moved since. */
};

#endif
