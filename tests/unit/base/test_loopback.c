/* test_loopback.c - which addresses belong to this machine alone. */
#include <arpa/inet.h>
#include <criterion/criterion.h>

#include "lib/base/loopback.h"

union address {
    struct sockaddr any;
    struct sockaddr_in four;
    struct sockaddr_in6 six;
};

static bool
four(const char *text)
{
    union address a = {.four = {.sin_family = AF_INET}};
    cr_assert_eq(inet_pton(AF_INET, text, &a.four.sin_addr), 1);
    return loopback_is(&a.any);
}

static bool
six(const char *text)
{
    union address a = {.six = {.sin6_family = AF_INET6}};
    cr_assert_eq(inet_pton(AF_INET6, text, &a.six.sin6_addr), 1);
    return loopback_is(&a.any);
}

Test(loopback, others_are_not_let_in_as_neighbours)
{
    cr_assert(four("127.0.0.1") && four("127.255.0.9"));
    cr_assert(!four("128.0.0.1") && !four("10.0.0.127") && !four("0.0.0.0"));
    cr_assert(six("::1") && six("::ffff:127.0.0.1"));
    cr_assert(!six("::") && !six("::2") && !six("::ffff:10.0.0.1") && !six("fe80::1"));
    cr_assert(loopback_is(&(union address){.any = {.sa_family = AF_UNIX}}.any));
}
