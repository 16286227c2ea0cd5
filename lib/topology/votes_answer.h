/* votes_answer.h - a member's answer to a candidate. replica/votes.h has its text form. */
#ifndef KVSTASH_TOPOLOGY_VOTES_ANSWER_H
#define KVSTASH_TOPOLOGY_VOTES_ANSWER_H

#include "lib/topology/election.h"
#include "lib/topology/member_list.h"

#define VOTES_RUN_ID 40u

struct votes_answer {
    int granted; /* it has promised the candidate's token */
    uint64_t promised, data, offset;
    int complete;
    uint64_t last_primary_token;   /* token of its last term as primary, which has ended; 0: none */
    long lasts_ms;                 /* how long it is still bound to its last primary */
    int alive;                     /* it is a primary, or has a live one, or loads a full sync */
    uint64_t group;                /* votes_group of its list */
    char server[VOTES_RUN_ID + 1]; /* its run id: the candidate is a member too, and asks itself */
    enum election_memory memory;
    bool unserved;           /* it is no primary that serves clients */
    uint64_t primary_token;  /* its token as primary; 0: it is not the primary */
    uint64_t desired;        /* votes_group of its quorum-members */
    unsigned write_quorum;   /* the parameter */
    struct member_list list; /* votes_list */
    enum election_keys keys;
    uint64_t origin;
    uint64_t ancestry;       /* of its data, also if it has lost them; 0: not known */
    uint64_t ancestry_since; /* as in struct token_file */
    bool outside; /* its tokens of data and last term are from sentinels, or from a former group */
};

#endif
