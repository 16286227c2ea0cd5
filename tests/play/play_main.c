/* play_main.c - the command line of the simulator for voting servers (scripts/play).
 *
 *     play seeds COUNT FIRST [RULE]   simulates COUNT groups, and lists each one that fails
 *     play FAULTS FIRST [RULE]        injects this many faults, up to the first failure
 *     play show SEED [RULE]           prints what happens to one group
 *     play rules [PLAY]               the rules of this play, or of sentinels, clusters, formation
 *
 * FIRST is the first seed. RULE (topology/tbl_rules.h) is switched off, so that a check must fail.
 */
#include <inttypes.h>
#include <setjmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "lib/base/xassert.h"
#include "lib/topology/rule.h"
#include "tests/play/judge.h"
#include "tests/play/play.h"
#include "tests/play/world.h"

#define PROGRESS 1000 /* seeds between two lines of progress */

enum rule rule_left_out;

enum shown_by { VOTERS, SENTINELS, CLUSTERS, FORMATION };
static const struct {
    const char *name, *text;
    enum shown_by play;
} rules[RULE_COUNT] = {
#define RULE_ROW(name, play, text) [RULE_##name] = {#name, text, play},
#include "lib/topology/tbl_rules.h"
#undef RULE_ROW
};

static jmp_buf next_seed;

static int
find_rule(const char *name)
{
    for (int i = 1; i < RULE_COUNT; i++)
        if (strcasecmp(rules[i].name, name) == 0)
            return i;
    fprintf(stderr, "play: lib/topology/tbl_rules.h has no rule '%s'\n", name);
    exit(2);
}

static enum shown_by
which_play(const char *name)
{
    return strcmp(name, "sentinels") == 0 ? SENTINELS
        : strcmp(name, "clusters") == 0   ? CLUSTERS
        : strcmp(name, "formation") == 0  ? FORMATION
                                          : VOTERS;
}

static uint64_t
read_number(const char *text)
{
    char *end;
    uint64_t n = strtoull(text, &end, 10);
    if (text[0] >= '0' && text[0] <= '9' && *end == '\0')
        return n;
    fprintf(stderr, "play: expected a number, not '%s'; scripts/play shows the usage\n", text);
    exit(2);
}

static void
on_assertion(const char *text)
{
    uint64_t count = 0;
    judge_fail(&count, "%.*s", (int)strcspn(text, "\n"), text);
    longjmp(next_seed, 1);
}

static bool
play_seed(uint64_t seed, uint64_t faults)
{
    if (setjmp(next_seed) == 0)
        play_group(seed, faults);
    if (judge_has_failed)
        printf("%s: scripts/play show %" PRIu64 " %s\n", judge_verdict, seed,
            rule_left_out ? rules[rule_left_out].name : "");
    return !judge_has_failed;
}

static void
print_tally(void)
{
    printf("%" PRIu64 " faults, %" PRIu64 " leaders. Two that answer: %" PRIu64
           ", confirmed writes lost: %" PRIu64 ", nobody leads: %" PRIu64
           ", changes without a fault: %" PRIu64 "\n",
        tally.faults, tally.primaries, tally.two_answer, tally.lost, tally.nobody, tally.restless);
    printf("losses of writes that no member's disk had: %" PRIu64
           ", that an operator forced: %" PRIu64
           "; longest time without a leader after a fault: %.1f s\n",
        tally.on_no_disk, tally.forced, (double)tally.longest_us / SECOND);
    printf("restores: %" PRIu64 ", begun again at a mark: %" PRIu64
           ", arguments without effect: %" PRIu64 "\n",
        tally.restores, tally.resumed, tally.refused);
    printf("restores begun on a broken network: %" PRIu64 ", while a member was down: %" PRIu64
           "\n",
        tally.on_broken_network, tally.without_member);
}

static bool
play_seeds(uint64_t count, uint64_t first)
{
    uint64_t failed = 0;
    for (uint64_t n = 1; n <= count; n++) {
        failed += !play_seed(first + n - 1, UINT64_MAX);
        if (n % PROGRESS == 0 || n == count)
            printf("%" PRIu64 " of %" PRIu64 " seeds, %" PRIu64 " failed, %.1f s of CPU time\n", n,
                count, failed, (double)clock() / CLOCKS_PER_SEC);
    }
    return failed == 0;
}

static bool
play_faults(uint64_t faults, uint64_t seed)
{
    while (tally.faults < faults)
        if (!play_seed(seed++, faults))
            return false;
    return true;
}

int
main(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "rules") == 0) {
        for (int i = 1; i < RULE_COUNT; i++)
            if (rules[i].play == which_play(argc > 2 ? argv[2] : ""))
                printf("%s\n", rules[i].name);
        return 0;
    }
    bool seeds = argc > 1 && strcmp(argv[1], "seeds") == 0;
    argc -= seeds;
    argv += seeds;
    world_traces = argc > 1 && strcmp(argv[1], "show") == 0;
    uint64_t count = world_traces ? 1 : argc > 1 ? read_number(argv[1]) : 2000;
    uint64_t first = argc > 2 ? read_number(argv[2]) : 1;
    rule_left_out = argc > 3 ? (enum rule)find_rule(argv[3]) : RULE_NONE;
    setvbuf(stdout, NULL, _IOLBF, 0);
    xassert_set_hook(on_assertion);
    bool passed = seeds || world_traces ? play_seeds(count, first) : play_faults(count, first);
    print_tally();
    return !passed;
}
