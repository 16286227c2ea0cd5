/* message.h - what the played servers say to each other, and what the play says to them. */
#ifndef KVSTASH_PLAY_MESSAGE_H
#define KVSTASH_PLAY_MESSAGE_H

#include "tests/play/history.h"
#include "lib/topology/election.h"
#include "lib/topology/membership.h"

struct list {
    struct membership_version version;
    unsigned members; /* bits */
    uint64_t id;
};

enum message_kind {
    MESSAGE_TICK,   /* a node's timer */
    MESSAGE_LIST,   /* somebody writes `members` into a server's configuration */
    MESSAGE_BACK,   /* a server that ended starts again */
    MESSAGE_STREAM, /* a leader's stream, with its token */
    MESSAGE_ACK,    /* how much of it a follower has */
    MESSAGE_ASK,    /* a candidate asks what a member has, and to hold for its token */
    MESSAGE_ANSWER,
    MESSAGE_FETCH, /* a candidate wants the data of the member that has the newest */
    MESSAGE_GIVE,
};

struct message {
    int64_t at, until; /* when it arrives; it is not tried again after `until` */
    uint64_t number;
    enum message_kind kind;
    int from, to;
    unsigned life; /* of the receiver: it dies with the process */
    uint64_t token, promised, data;
    int64_t clock;     /* of the node that began the exchange */
    bool yes;          /* ASK: by order. ACK: it has the data. ANSWER: it holds */
    bool alive;        /* ANSWER: it leads, or its leader lives. ACK: it has lost its promises */
    uint64_t leads;    /* ANSWER: the token under which it leads; 0: none */
    unsigned members;  /* quorum-members, */
    int64_t since;     /* and when they last changed */
    struct list list;  /* the list in force */
    unsigned place;    /* ASK, ANSWER: of the asked member in the candidate's list */
    uint64_t handover; /* STREAM: the primary's request. ACK: the places that the replica reaches */
    struct history log;
    struct election_answer answer;
};

#endif
