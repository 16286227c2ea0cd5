/* addresses.h - resolves the words of `bind` to numeric addresses.
 *
 * A word is an address, a name, "*" (all of IPv4) or "::*" (all of IPv6); with a '-' in front the
 * machine need not have it. A name stands for all addresses that it has and the machine has too.
 *
 * A name server may be slow. A start waits for it; while the server serves clients, a child process
 * waits instead.
 *
 * Process: master. Locks: none. Fails: an unknown name, too many addresses: returned.
 */
#ifndef KVSTASH_MASTER_ADDRESSES_H
#define KVSTASH_MASTER_ADDRESSES_H

#include <stdbool.h>

#include "runtime/server/heritage.h"

#define ADDRESS_TEXT_MAX 64 /* an IPv6 address with its interface */
#define ADDRESSES_ERROR_MAX 400

struct address {
    char text[ADDRESS_TEXT_MAX]; /* digits, "*" or "::*" */
    bool optional;
};

struct addresses {
    unsigned count;
    struct address at[HERITAGE_ADDRESSES_MAX]; /* each once */
    char error[ADDRESSES_ERROR_MAX];           /* what is wrong with which word, or "" */
};

/* Is it "*" or "::*"? */
bool addresses_is_all(const char *word);
/* Does this errno of a socket mean that the machine has no such address or protocol? A '-' before
 * the word forgives such an error. */
bool addresses_is_missing(int error);

/* Waits for name servers. False: to->error. */
bool addresses_find(struct addresses *to, const char *bind);
/* The same without waiting. False: the result is not known yet; call again with the same words.
 * Only one lookup runs at a time, for the words of the last call. */
bool addresses_find_async(struct addresses *to, const char *bind);

#endif
