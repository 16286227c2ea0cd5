/* test_subnets.c - each prefix length of priority-subnets, for each form of an address. */
#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/subnets.h"

/* Does the subnet contain the address, if this one of its bits is flipped? -1: none is. */
static bool
contains(const char *subnet, int bits, const char *address, int flipped)
{
    struct sockaddr_in four = {.sin_family = AF_INET};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6};
    struct sockaddr_storage peer = {0};
    struct subnets all;
    char text[64];
    snprintf(text, sizeof text, "%s/%d", subnet, bits);
    subnets_read(text, &all);
    cr_assert_eq(all.n, 1, "%s", text);
    bool is_four = inet_pton(AF_INET, address, &four.sin_addr) == 1;
    cr_assert(is_four || inet_pton(AF_INET6, address, &six.sin6_addr) == 1);
    unsigned char *bytes = is_four ? (unsigned char *)&four.sin_addr : six.sin6_addr.s6_addr;
    if (flipped >= 0)
        bytes[flipped / 8] ^= 0x80 >> flipped % 8;
    if (is_four)
        memcpy(&peer, &four, sizeof four);
    else
        memcpy(&peer, &six, sizeof six);
    return subnets_contain(&all, &peer);
}

Test(subnets, only_the_prefix_counts_in_ipv4_and_its_mapped_form)
{
    const char *plain = "10.170.85.3", *mapped = "::ffff:10.170.85.3";
    for (int bits = 0; bits <= 32; bits++) {
        for (int flipped = 0; flipped < 32; flipped++) {
            cr_assert_eq(contains(plain, bits, plain, flipped), flipped >= bits);
            cr_assert_eq(contains(plain, bits, mapped, 96 + flipped), flipped >= bits);
            cr_assert_eq(contains(mapped, 96 + bits, plain, flipped), flipped >= bits);
        }
    }
}

Test(subnets, only_the_prefix_counts_in_ipv6)
{
    const char *address = "fd12:3456::a5:1";
    for (int bits = 0; bits <= 128; bits++)
        for (int flipped = 0; flipped < 128; flipped++)
            cr_assert_eq(contains(address, bits, address, flipped), flipped >= bits);
}

Test(subnets, the_families_stay_apart)
{
    cr_assert_not(contains("::", 0, "10.0.0.1", -1));
    cr_assert_not(contains("::", 0, "::ffff:10.0.0.1", -1));
    cr_assert_not(contains("0.0.0.0", 0, "::1", -1));
}
