/* test_slot_coverage.c - when kvstash-cli delete may stop scanning a cluster. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "cli/delete/slot_coverage.h"

#define LINE_MAX_BYTES 128

static struct slot_survey last;
static struct slot_coverage coverage;
static struct slot_set redirected;

/* Two primaries with these slots. `second` is the id of the second one, and `epoch` its epoch. */
static struct slot_survey *
survey(const char *of_a, const char *second, int epoch, const char *of_second)
{
    static struct slot_survey s;
    struct slot_claims own;
    char line[LINE_MAX_BYTES];
    s = (struct slot_survey){0};
    snprintf(line, sizeof line, "a ::1:1@2 myself,master - 0 0 1 connected %s", of_a);
    cr_assert(slot_survey_add(&s, line, &own));
    snprintf(
        line, sizeof line, "%s :3@4 myself,master - 0 0 %d connected %s", second, epoch, of_second);
    cr_assert(slot_survey_add(&s, line, &own));
    return &s;
}

static bool
pass_ends_with(const struct slot_survey *after)
{
    bool is_complete = slot_coverage_add(&coverage, &last, after, &redirected);
    last = *after;
    redirected = (struct slot_set){0};
    return is_complete;
}

static struct slot_survey *
at_rest(int epoch)
{
    return survey("0-99", "b", epoch, "100-16383");
}

Test(slot_coverage, a_quiet_cluster_takes_one_pass)
{
    last = *at_rest(2);
    cr_assert(pass_ends_with(at_rest(2)));
}

Test(slot_coverage, a_slot_that_has_moved_is_scanned_again)
{
    last = *at_rest(2);
    cr_assert_not(pass_ends_with(survey("0-100", "b", 2, "101-16383")));
    cr_assert(pass_ends_with(survey("0-100", "b", 2, "101-16383")));
}

Test(slot_coverage, a_slot_may_have_moved_there_and_back)
{
    last = *at_rest(2);
    cr_assert_not(pass_ends_with(at_rest(4)));
    slot_set_add(&redirected, 7);
    cr_assert_not(pass_ends_with(at_rest(4)));
    cr_assert(pass_ends_with(at_rest(4)));
}

Test(slot_coverage, an_open_slot_takes_two_passes)
{
    last = *survey("0-99 [100-<-b]", "b", 2, "100-16383 [100->-a]");
    cr_assert_not(pass_ends_with(&last));
    cr_assert(pass_ends_with(&last));
}

Test(slot_coverage, a_new_primary_begins_all_again)
{
    last = *at_rest(2);
    cr_assert_not(pass_ends_with(at_rest(3)));
    cr_assert_not(pass_ends_with(survey("0-99", "c", 4, "100-16383")));
    cr_assert_eq(coverage.passes[0], 0);
}

Test(slot_coverage, it_ends_while_other_slots_go_on_moving)
{
    char of_a[16], of_b[16];
    int passes = 0;
    last = *at_rest(2);
    do {
        cr_assert_lt(passes++, 5);
        snprintf(of_a, sizeof of_a, "0-%d", 99 + passes);
        snprintf(of_b, sizeof of_b, "%d-16383", 100 + passes);
    } while (!pass_ends_with(survey(of_a, "b", 2 + passes, of_b)));
    cr_assert_eq(passes, 4); /* the slot that has moved in the second pass needs two more */
}

Test(slot_coverage, bad_lines_are_refused)
{
    static const char *const slots[] = {
        "16384", "5-4", "1-", "-1", "x", "[16384->-a]", "[1]", "1x"};
    struct slot_claims own;
    char line[LINE_MAX_BYTES];
    cr_assert_not(slot_survey_add(&last, "a :1@2 master - 0 0 1", &own));
    for (size_t i = 0; i < sizeof slots / sizeof slots[0]; i++) {
        snprintf(line, sizeof line, "a :1@2 master - 0 0 1 connected %s", slots[i]);
        cr_assert_not(slot_survey_add(&last, line, &own), "%s", slots[i]);
    }
}
