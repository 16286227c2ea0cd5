/* history.h - data of the played servers: a list of writes, of which only the length is kept.
 *
 * Each leader begins a term behind the data that it had. So two histories are the same up to the place
 * where one of them took another leader's term.
 */
#ifndef KVSTASH_PLAY_HISTORY_H
#define KVSTASH_PLAY_HISTORY_H

#include <stdint.h>

struct history {
    int term;    /* 0: that of the first leader */
    int64_t end; /* so many writes */
};

/* Forgets all terms. */
void history_begin(void);
/* A new leader goes on behind these data. */
struct history history_begin_term(struct history h, uint64_t token);
/* The token of the leader that wrote the end of these data; 0: none did. */
uint64_t history_token(struct history h);
/* So many writes from the front are the same. */
int64_t history_shared(struct history a, struct history b);
struct history history_truncate(struct history h, int64_t end);
/* The primary of this term has confirmed its writes up to h.end. */
void history_confirm(struct history h);
/* The end of the last write that got a reply. A later primary may have kept writes without one. */
int64_t history_confirmed(struct history h);

#endif
