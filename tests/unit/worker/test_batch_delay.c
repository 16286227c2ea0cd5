/* test_batch_delay.c - a worker pauses only for many clients, none of which is in a hurry. */
#include <criterion/criterion.h>

#include "worker/batch_delay.h"

static struct batch_delay c = {.most_s = 150e-6};
static double now_s = 1;

/* So many clients send in turns, one every `step_s`. Returns the longest interval. */
static double
play(unsigned clients, double step_s)
{
    double longest = 0;
    for (unsigned i = 0; i < 100; i++) {
        now_s += step_s;
        batch_delay_note(&c, now_s, clients * step_s);
        if (batch_delay_interval(&c, now_s) > longest)
            longest = batch_delay_interval(&c, now_s);
    }
    return longest;
}

Test(collect, few_clients_never_wait)
{
    for (unsigned clients = 1; clients <= 3; clients++)
        for (unsigned step_us = 1; step_us < 10000; step_us *= 2)
            cr_assert(play(clients, step_us / 1e6) == 0);
}

Test(collect, rare_requests_never_wait)
{
    cr_assert(play(1000, 1e-3) == 0);
}

Test(collect, many_clients_wait_within_the_limit)
{
    double interval = play(1000, 20e-6);
    cr_assert(interval > 0 && interval < c.most_s);
    cr_assert(batch_delay_interval(&c, now_s + 0.01) == 0, "the load has ended");
    c.most_s = 0;
    play(1000, 20e-6);
    cr_assert(play(1000, 20e-6) == 0);
}

Test(collect, one_quick_client_ends_the_pauses)
{
    cr_assert(play(1000, 20e-6) > 0);
    batch_delay_note(&c, now_s, c.most_s + 20e-6); /* it has waited for one pause */
    cr_assert(batch_delay_interval(&c, now_s) == 0);
}
