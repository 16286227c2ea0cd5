/* votes_answer.h - a member's answer to a candidate. replica/votes.h has its text form. */
#ifndef KVSTASH_TOPOLOGY_VOTES_ANSWER_H
#define KVSTASH_TOPOLOGY_VOTES_ANSWER_H

#include "lib/topology/election.h"
#include "lib/topology/member_list.h"

#define VOTES_RUN_ID 40u

struct votes_answer {
    int granted; /* it holds for the candidate's token */
    uint64_t promised, data, offset;
    int complete;
    uint64_t led;   /* the last token under which it led, and does no more; 0: none */
    long lasts_ms;  /* so long it still holds for its last leader */
    int alive;      /* it leads, or has a leader that lives, or copies its data */
    uint64_t group; /* votes_group of its list */
    char server[VOTES_RUN_ID + 1]; /* its run id: the candidate is a member too, and asks itself */
    /* programs up to 6b70a199 do not say these; votes_read guesses `leads`: */
    enum election_memory memory;
    bool unserved;  /* it is no primary that serves clients */
    int forgets;    /* it has lost its promises, and made none since; for 0.6.0 and older */
    uint64_t leads; /* the token under which it leads; 0: it does not */
    /* programs up to 5a9b743c do not say these, which count as 0 and "": */
    uint64_t wish;           /* votes_group of its quorum-members */
    unsigned write_quorum;   /* the parameter */
    struct member_list list; /* votes_list */
    /* programs up to 0.5.0 do not say these, which count as 0: */
    enum election_keys keys;
    uint64_t origin;
    /* programs up to 0.6.0 do not say these: */
    uint64_t ancestry;       /* of its data, also if it has lost them; 0: not known */
    uint64_t ancestry_since; /* as in struct token_file */
    bool outside; /* `data` and `led` are tokens of sentinels, or of a group that it has left */
};

#endif
