/* own_address.h - finds the address at which a local process reaches this server. */
#ifndef KVSTASH_BASE_OWN_ADDRESS_H
#define KVSTASH_BASE_OWN_ADDRESS_H

#include <stdio.h>
#include <string.h>

/* Writes the first address of the setting `bind` into `ip`; for a wildcard, that of the
 * loopback. */
static inline void
own_address_of(const char *bind, char *ip, size_t size)
{
    const char *first = bind + (bind[0] == '-');
    snprintf(ip, size, "%.*s", (int)strcspn(first, " "), first);
    if (!ip[0] || strcmp(ip, "*") == 0 || strcmp(ip, "0.0.0.0") == 0)
        snprintf(ip, size, "127.0.0.1");
    else if (strcmp(ip, "::*") == 0 || strcmp(ip, "::") == 0)
        snprintf(ip, size, "::1");
}

#endif
