/* test_list_change.c - a primary's steps while closed links hide the lists of its replicas. */
#include <criterion/criterion.h>

#include "lib/topology/list_change.h"

#define TOKEN 7
#define NOW_MS 1000000

static struct votes_sh primary = {.primary_token = TOKEN, .own = {"a", 1}};
static struct member_list list = {{TOKEN, 1}, .id = 1, .named = true, .text = "a:1 b:1 c:1"};
static const struct desired_members three = {1, "a:1 b:1 c:1"}, four = {2, "a:1 b:1 c:1 d:1"};

/* The primary has the list `three`. The replicas with a list are connected, and have caught up. */
static enum list_change_action
step(const struct desired_members *b, const struct desired_members *c,
    const struct desired_members *d)
{
    static const char *const hosts[] = {"b", "c", "d"};
    const struct desired_members *desired_lists[] = {b, c, d};
    struct replica_role members[MEMBER_LIST_MOST];
    unsigned n = votes_split(list.text, members);
    struct replica_links links = {0};
    for (int i = 0; i < 3; i++) {
        const struct replica_role at = votes_announced(hosts[i], 1);
        if (desired_lists[i])
            links.link[links.n++] = (struct replica_link){.host = hosts[i],
                .port = 1,
                .member = votes_find(NULL, members, n, &at),
                .acked = 1,
                .heard_ms = NOW_MS,
                .desired = desired_lists[i],
                .votes = true};
    }
    const struct list_change_facts f = {
        .now_ms = NOW_MS, .has_lease = true, .list = &list, .desired = &three, .links = &links};
    struct list_change change;
    enum list_change_action action = list_change_step(&primary, &f, &change);
    if (action == LIST_CHANGE_ADOPT) {
        cr_assert(membership_is_newer(change.list.version, list.version));
        list = change.list;
        list_change_find_self(&primary, &list);
    }
    return action;
}

static void
announce(void)
{
    cr_assert_eq(step(&three, &four, &four), LIST_CHANGE_ADOPT);
    cr_assert(list.version.step & MEMBERSHIP_GROWS);
    cr_assert_str_eq(list.text, three.text);
}

Test(list_change, growth_stays_announced_until_the_member_with_the_list_is_back)
{
    announce();
    cr_expect_eq(step(NULL, NULL, NULL), LIST_CHANGE_WAIT);
    cr_expect_eq(step(&three, NULL, &four), LIST_CHANGE_WAIT);
    cr_expect_eq(step(&three, &four, &four), LIST_CHANGE_ADOPT);
    cr_expect_str_eq(list.text, four.text);
    cr_expect_not(list.version.step & MEMBERSHIP_GROWS);
}

/* Otherwise the group would need an operator after it has lost half its disks. */
Test(list_change, growth_that_is_called_off_is_no_longer_announced)
{
    announce();
    cr_expect_eq(step(&three, &three, NULL), LIST_CHANGE_ADOPT);
    cr_expect_not(list.version.step & MEMBERSHIP_GROWS);
    cr_expect_eq(step(NULL, NULL, NULL), LIST_CHANGE_DONE);
}

Test(list_change, the_old_line_of_a_removed_primary_does_not_add_it_again)
{
    static const struct desired_members two = {2, "b:1 c:1"}, on_new_disk = {0, "b:1 c:1"};
    cr_assert_eq(step(&two, &two, NULL), LIST_CHANGE_ADOPT);
    cr_assert_str_eq(list.text, two.text);
    cr_expect_eq(step(&on_new_disk, &on_new_disk, NULL), LIST_CHANGE_DONE);
}
