/* test_host_port.c - every form of HOST:PORT splits at the right place. */
#include <criterion/criterion.h>

#include "lib/base/host_port.h"

Test(host_port, splits_at_the_last_colon)
{
    static const struct {
        const char *text, *host, *port;
        size_t written_len;
    } cases[] = {
        {"example.org:6379", "example.org", "6379", 11},
        {"[::1]:6379", "::1", "6379", 5},
        {"::1:6379", "::1", "6379", 3},
        {"[fe80::1%eth0]:1", "fe80::1%eth0", "1", 14},
        {"/run/a:b.sock:0", "/run/a:b.sock", "0", 13},
        {":6379", "", "6379", 0},
        {"[]:6379", "", "6379", 2},
        {"[:6379", "[", "6379", 1},
        {"[::1:6379", "[::1", "6379", 4},
        {"::1]:6379", "::1]", "6379", 4},
        {"host:", "host", "", 4},
        {"host", "host", NULL, 4},
        {"", "", NULL, 0},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char host[32];
        const struct host_port at = host_port_split(cases[i].text);
        cr_assert(host_port_copy_host(&at, host, sizeof host), "%s", cases[i].text);
        cr_assert_str_eq(host, cases[i].host, "%s", cases[i].text);
        cr_assert_eq(at.written_len, cases[i].written_len, "%s", cases[i].text);
        if (!cases[i].port) {
            cr_assert(!at.port && at.port_len == 0, "%s", cases[i].text);
            continue;
        }
        cr_assert_str_eq(at.port, cases[i].port, "%s", cases[i].text);
        cr_assert_eq(at.port_len, strlen(cases[i].port), "%s", cases[i].text);
    }
}

Test(host_port, reads_no_byte_after_the_length)
{
    const char *list = "a:1 b:22";
    const struct host_port first = host_port_split_bytes(list, 3);
    cr_assert(first.host == list && first.host_len == 1);
    cr_assert(first.port == list + 2 && first.port_len == 1);
    cr_assert_null(host_port_split_bytes(list, 1).port);
}

Test(host_port, copies_a_host_whole_or_not_at_all)
{
    char room[4] = "old";
    const struct host_port fits = host_port_split("[::1]:1"), longer = host_port_split("four:1");
    cr_assert_not(host_port_copy_host(&longer, room, sizeof room));
    cr_assert_str_eq(room, "old");
    cr_assert(host_port_copy_host(&fits, room, sizeof room));
    cr_assert_str_eq(room, "::1");
}
