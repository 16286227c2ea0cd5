/* subnets.c - see subnets.h. */
#include "lib/base/subnets.h"

#include <arpa/inet.h>
#include <string.h>

#include "lib/base/decimal.h"

#define MAPPED_BITS 96u /* stand before the IPv4 address */

static struct in6_addr
map_ipv4(struct in_addr four)
{
    struct in6_addr six = {.s6_addr = {[10] = 0xff, [11] = 0xff}};
    memcpy(six.s6_addr + MAPPED_BITS / 8, &four, sizeof four);
    return six;
}

bool
subnets_read_one(const char *word, size_t len, struct subnet *to)
{
    char text[INET6_ADDRSTRLEN];
    struct in_addr four;
    const char *slash = memchr(word, '/', len);
    size_t n = slash ? (size_t)(slash - word) : len;
    if (n >= sizeof text || memchr(word, '\0', n))
        return false;
    memcpy(text, word, n);
    text[n] = '\0';
    bool is_four = inet_pton(AF_INET, text, &four) == 1;
    if (is_four)
        to->address = map_ipv4(four);
    else if (inet_pton(AF_INET6, text, &to->address) != 1)
        return false;
    int64_t most = is_four ? 32 : 128, bits = most;
    if (slash && (!decimal_read(slash + 1, len - n - 1, &bits) || bits < 0 || bits > most))
        return false;
    to->bits = (unsigned)bits + (is_four ? MAPPED_BITS : 0);
    return true;
}

void
subnets_read(const char *text, struct subnets *to)
{
    to->n = 0;
    for (const char *at = text; *at && to->n < SUBNETS_MAX; at += strspn(at, " ")) {
        size_t len = strcspn(at, " ");
        to->n += subnets_read_one(at, len, &to->at[to->n]);
        at += len;
    }
}

static bool
subnet_contains(const struct subnet *s, const struct in6_addr *a)
{
    unsigned whole = s->bits / 8, rest = s->bits % 8;
    if (IN6_IS_ADDR_V4MAPPED(a) && s->bits < MAPPED_BITS)
        return false;
    return memcmp(a, &s->address, whole) == 0 &&
        (rest == 0 || (a->s6_addr[whole] ^ s->address.s6_addr[whole]) >> (8 - rest) == 0);
}

bool
subnets_contain(const struct subnets *all, const struct sockaddr_storage *peer)
{
    struct sockaddr_in four;
    struct sockaddr_in6 six;
    if (peer->ss_family != AF_INET && peer->ss_family != AF_INET6)
        return false;
    memcpy(&four, peer, sizeof four);
    memcpy(&six, peer, sizeof six);
    const struct in6_addr a = peer->ss_family == AF_INET ? map_ipv4(four.sin_addr) : six.sin6_addr;
    for (unsigned i = 0; i < all->n; i++)
        if (subnet_contains(&all->at[i], &a))
            return true;
    return false;
}
