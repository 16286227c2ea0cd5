/* message.h - the messages between simulated voting servers, and the events that the test sends
 * them.
 */
#ifndef KVSTASH_PLAY_MESSAGE_H
#define KVSTASH_PLAY_MESSAGE_H

#include "tests/play/history.h"
#include "lib/topology/promise.h"

enum message_kind {
    MESSAGE_LIST,   /* an operator writes `desired` into a server's configuration */
    MESSAGE_BACK,   /* a dead server starts again */
    MESSAGE_HELLO,  /* a replica opens a link: REPLCONF kvstash-token */
    MESSAGE_OFFER,  /* the reply */
    MESSAGE_SYNC,   /* PSYNC */
    MESSAGE_STREAM, /* the primary's stream */
    MESSAGE_ACK,    /* how much of it a replica has */
    MESSAGE_ASK,    /* a candidate asks for a member's state, and for its vote */
    MESSAGE_ANSWER,
    MESSAGE_FETCH, /* a candidate wants the data of the member that has the newest */
    MESSAGE_GIVE,
};

/* The sender sets only the fields of its kind. Sets of nodes are bits. */
struct message {
    struct message *next; /* for the lists of world.c */
    int64_t until;        /* it is not tried again after this time */
    enum message_kind kind;
    int from, to;
    unsigned life;             /* the receiver's process; a later one does not get the message */
    uint64_t link;             /* the connection */
    uint64_t token;            /* all but ACK and ANSWER */
    uint64_t id;               /* the ID of the sender's group */
    unsigned members, desired; /* its list in force, and its quorum-members */
    struct history log;        /* OFFER, STREAM, ACK, FETCH, GIVE */
    uint64_t handover; /* STREAM: the primary's request. ACK: the places that the replica reaches */
    bool ordered;      /* ASK */
    unsigned place;    /* ASK, ANSWER: of the asked member in the candidate's list */
    int64_t desired_since_ms;          /* SYNC */
    struct membership_version version; /* OFFER, SYNC: of the primary's list */
    struct promise_offer offer;        /* OFFER */
    struct votes_answer answer;        /* ANSWER */
};

#endif
