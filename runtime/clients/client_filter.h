/* client_filter.h - parses and applies the filters of CLIENT LIST and CLIENT KILL.
 *
 *     CLIENT LIST TYPE normal NOT-USER ann IDLE 60
 *
 * Each pair of a word and its value is a condition, and a client matches if all are true. The words
 * are those of Redis 8 and Valkey 9.
 *
 * Process: workers. Locks: none. Crash: private memory.
 */
#ifndef KVSTASH_CLIENTS_CLIENT_FILTER_H
#define KVSTASH_CLIENTS_CLIENT_FILTER_H

#include "runtime/call/cmd.h"
#include "runtime/clients/clients.h"

#define CLIENT_CONDITIONS_MAX 28 /* each word once, and once with NOT- before it */

struct client_word;
struct client_condition {
    const struct client_word *word;
    bool negated;
    const struct resp_arg *value;
    int64_t number; /* of a word that takes one */
    struct buf ids; /* of ID: uint64_t each, in ascending order */
};

/* Zeroed, but for skip_me, before client_filter_read. */
struct client_filter {
    unsigned n;
    struct client_condition condition[CLIENT_CONDITIONS_MAX];
    bool skip_me; /* the calling client never matches */
    uint64_t me;
    int64_t now_ms;
};

/* Parses the arguments from `first` on. False: it has replied with an error. Free *f in any
 * case. */
bool client_filter_read(struct cmd *c, int first, struct client_filter *f);
void client_filter_free(struct client_filter *f);
bool client_filter_fits(const struct client_filter *f, const struct client_view *v);

#endif
