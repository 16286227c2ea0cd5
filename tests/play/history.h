/* history.h - models the data of a simulated voting server as a sequence of writes, of which only
 * the term and the length are stored.
 *
 * Each primary begins a new term at the end of its data. So two histories are equal up to the point
 * where their terms diverge.
 */
#ifndef KVSTASH_PLAY_HISTORY_H
#define KVSTASH_PLAY_HISTORY_H

#include <stdint.h>

struct history {
    int term;    /* 0: the initial term */
    int64_t end; /* the number of writes */
};

/* Forgets all terms. */
void history_begin(void);
/* Begins the term of a new primary at the end of these data. */
struct history history_begin_term(struct history h, uint64_t token);
/* Returns the token of the primary that wrote the end of these data, or 0 if none did. */
uint64_t history_token(struct history h);
/* Returns the length of the common prefix, in writes. */
int64_t history_shared(struct history a, struct history b);
struct history history_truncate(struct history h, int64_t end);
/* The primary of this term has confirmed its writes up to h.end. */
void history_confirm(struct history h);
/* The end of the last write that got a reply. A later primary may have kept writes without one. */
int64_t history_confirmed(struct history h);

#endif
