/* test_endpoint.c - names of hosts: a sentinel must not stand still for a name server again and again. */
#include <criterion/criterion.h>
#include <netdb.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/endpoint.h"

static unsigned asked; /* questions to a name server */
static int64_t now_ms = 1000000, takes_ms;

int64_t
clock_ms(void)
{
    return now_ms;
}

int
getaddrinfo(
    const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **found)
{
    static struct sockaddr_in at = {.sin_family = AF_INET};
    static struct addrinfo info = {
        .ai_family = AF_INET, .ai_addr = (struct sockaddr *)&at, .ai_addrlen = sizeof at};
    (void)service;
    if (hints->ai_flags & AI_NUMERICHOST)
        return EAI_NONAME;
    asked++;
    now_ms += takes_ms;
    at.sin_addr.s_addr = htonl(0x0a000001);
    *found = &info;
    return strcmp(host, "kv1") == 0 ? 0 : EAI_NONAME;
}

void
freeaddrinfo(struct addrinfo *found)
{
    (void)found;
}

Test(endpoint, an_answer_counts_for_a_while)
{
    struct endpoint e;
    for (unsigned i = 0; i < 100; i++) {
        cr_assert_eq(endpoint_set(&e, "kv1", 7000, true), ENDPOINT_OK);
        cr_assert_str_eq(e.ip, "10.0.0.1");
        cr_assert_eq(endpoint_set(&e, "gone", 7000, true), ENDPOINT_UNKNOWN);
    }
    cr_expect_eq(asked, 2);
    now_ms += 6000;
    endpoint_set(&e, "kv1", 7000, true);
    cr_expect_eq(asked, 3, "it may have another address now");
}

Test(endpoint, a_slow_name_server_is_asked_seldom)
{
    struct endpoint e;
    int64_t began = now_ms;
    takes_ms = 10000;
    for (; now_ms < began + 1000000; now_ms += 100)
        endpoint_set(&e, "gone", 7000, true);
    cr_expect_leq(asked, 10, "it was asked %u times", asked);
}
