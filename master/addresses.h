/* addresses.h - where `bind` has the server listen: its words become addresses in digits.
 *
 * A word is an address, a name, "*" (all of IPv4) or "::*" (all of IPv6); with a '-' in front the
 * machine need not have it. A name stands for all addresses that it has and the machine has too.
 *
 * A name server may take its time. The start waits for it; while clients are served, a process of
 * its own does.
 *
 * Process: master. Locks: none. Fails: a name that is none, too many addresses: returned.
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
/* What '-' forgives: does this errno of a socket say that the machine has no such address or
 * protocol? */
bool addresses_is_missing(int error);

/* Waits for name servers. False: to->error. */
bool addresses_find(struct addresses *to, const char *bind);
/* The same without waiting. False: not known yet, to be called again with the same words; there is
 * one search at a time, the last that was asked for. */
bool addresses_look(struct addresses *to, const char *bind);

#endif
