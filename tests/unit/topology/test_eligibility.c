/* test_eligibility.c - who may lead without votes, and which positions in files count for that. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "lib/topology/data_token.h"
#include "lib/topology/eligibility.h"

enum { PRIMARY, REPLICA, OTHER, SERVERS };
enum history { RAN, KILLED, SHUT_DOWN, REBOOTED, POWER_CUT, HISTORIES };

static struct eligibility_server s[SERVERS];
static struct eligibility r[SERVERS];
static struct eligibility_group g;

/* All servers are silent. */
static void
begin(bool is_cluster, enum persistence persistence, unsigned write_quorum)
{
    g = (struct eligibility_group){s, SERVERS, .is_cluster = is_cluster, .had_lease = true,
        .timeout_ms = 3000, .validity = 10, .durability = {persistence, write_quorum}};
    for (int i = 0; i < SERVERS; i++)
        s[i] = (struct eligibility_server){.obeys = true,
            .priority = 100,
            .was_primary = i == PRIMARY,
            .listed = i != PRIMARY,
            .was_linked = i != PRIMARY};
}

static void
answer(int i, enum history history, uint64_t offset)
{
    s[i].reported = s[i].answers = s[i].holds = true;
    s[i].complete = history != POWER_CUT;
    s[i].restarted = history != RAN;
    s[i].shut_down = history == SHUT_DOWN || history == REBOOTED;
    s[i].from_files = s[i].stated = history >= REBOOTED;
    s[i].token = 5;
    s[i].offset = offset;
    s[i].durability = g.durability;
}

/* Returns the candidates that hold, as bits. */
static unsigned
decide(void)
{
    unsigned set = 0;
    eligibility_decide(&g, r);
    for (int i = 0; i < SERVERS; i++)
        set |= (unsigned)(s[i].holds && r[i].obstacles == 0) << i;
    return set;
}

Test(eligibility, in_sync_the_newest_data_win_at_an_unknown_address_too)
{
    begin(true, PERSISTENCE_SYNCED_LOG, 0);
    g.in_sync = g.all_answer = g.all_compared = true;
    answer(REPLICA, RAN, 100);
    answer(OTHER, POWER_CUT, 200);
    s[OTHER].synced = true;
    s[OTHER].listed = s[OTHER].was_linked = false;
    cr_expect_eq(decide(), 1u << OTHER);
}

Test(eligibility, in_sync_older_data_wait_until_a_returned_node_is_reached)
{
    for (unsigned n = 0; n < 4; n++) {
        const unsigned older = n & 1 ? PRIMARY : REPLICA;
        begin(true, PERSISTENCE_SYNCED_LOG, 0);
        g.in_sync = g.all_answer = g.all_compared = true;
        answer(older, older == PRIMARY ? POWER_CUT : RAN, 100);
        answer(OTHER, POWER_CUT, 200);
        s[OTHER].was_primary = n == 2;
        s[OTHER].listed = n < 2;
        s[OTHER].synced = s[OTHER].missed = s[OTHER].manual = true;
        cr_expect_eq(decide(), 0, "case %u", n);
        s[OTHER].missed = false;
        const unsigned primary = older == PRIMARY ? PRIMARY : OTHER;
        cr_expect_eq(decide(), s[primary].was_primary ? 1u << primary : 0, "case %u", n);
        s[OTHER].manual = false;
        cr_expect_eq(decide(), 1u << OTHER, "case %u", n);
    }
}

Test(eligibility, in_sync_a_manual_replica_does_not_let_the_oldest_data_win)
{
    for (unsigned n = 0; n < 4; n++) {
        begin(true, PERSISTENCE_LOG, 0);
        g.in_sync = g.all_answer = g.all_compared = true;
        answer(PRIMARY, POWER_CUT, n & 2 ? 250 : 100);
        answer(REPLICA, n & 1 ? POWER_CUT : RAN, 200);
        answer(OTHER, POWER_CUT, 300);
        s[REPLICA].synced = n & 1;
        s[PRIMARY].synced = s[OTHER].synced = s[OTHER].manual = true;
        cr_expect_eq(decide(), 1u << (n & 2 ? PRIMARY : REPLICA), "case %u", n);
        s[PRIMARY].token = s[PRIMARY].offset = 0;
        cr_expect_eq(decide() & 1u << REPLICA, 0, "case %u", n);
    }
}

Test(eligibility, in_sync_only_a_synced_and_complete_node_leads_alone)
{
    for (unsigned n = 0; n < 2 * 2 * HISTORIES; n++) {
        const int i = n & 1 ? PRIMARY : REPLICA;
        const enum history history = n / 4;
        begin(true, PERSISTENCE_LOG, 0);
        g.in_sync = s[i].ordered = true;
        s[i].synced = n & 2;
        answer(i, history, 100);
        cr_expect_eq(decide() != 0, s[i].synced && history != POWER_CUT, "case %u", n);
        s[i].ordered = false;
        cr_expect_eq(decide() != 0, s[i].synced && history != POWER_CUT, "case %u", n);
        s[i].ordered = s[i].forced = true;
        cr_expect_eq(decide(), 1u << i, "case %u", n);
    }
}

Test(eligibility, in_sync_the_newest_node_leads_if_all_answer_and_none_is_in_sync)
{
    begin(true, PERSISTENCE_LOG, 0);
    g.in_sync = s[PRIMARY].synced = true;
    answer(PRIMARY, POWER_CUT, 100);
    answer(REPLICA, RAN, 200);
    cr_expect_eq(decide(), 0);
    answer(OTHER, RAN, 150);
    g.all_compared = true;
    cr_expect_eq(decide(), 1u << REPLICA);
    g.replaces_primary = true;
    cr_expect_eq(decide(), 0, "a planned failover promotes a node that is not in sync");
    s[OTHER].synced = true;
    s[OTHER].listed = false; /* another node has got its address */
    cr_expect_eq(decide(), 1u << OTHER);
}

Test(eligibility, in_sync_a_backup_leads_as_without_the_option)
{
    begin(true, PERSISTENCE_LOG, 0);
    g.in_sync = s[PRIMARY].synced = s[REPLICA].synced = s[REPLICA].restored = true;
    answer(REPLICA, REBOOTED, 1);
    s[REPLICA].token = 1000;
    cr_expect_eq(decide(), 0, "a replica's backup replaces a silent primary");
    answer(PRIMARY, REBOOTED, 100);
    cr_expect_eq(decide(), 1u << REPLICA);
}

Test(eligibility, which_replica_replaces_a_silent_primary)
{
    static const struct {
        bool is_cluster, was_linked;
        struct durability durability;
        const char *is_promoted; /* for each history */
    } rows[] = {
        {true, true, {PERSISTENCE_SNAPSHOTS, 1}, "yy---"},
        {true, true, {PERSISTENCE_LOG, 1}, "yy--y"},
        {true, false, {PERSISTENCE_LOG, 1}, "y----"},
        {true, true, {PERSISTENCE_NONE, 1}, "yyy-y"},
        {true, false, {PERSISTENCE_NONE, 1}, "yyy--"},
        {false, false, {PERSISTENCE_SNAPSHOTS, 1}, "yyyyy"},
    };
    for (unsigned i = 0; i < sizeof rows / sizeof *rows; i++) {
        for (enum history h = RAN; h < HISTORIES; h++) {
            begin(rows[i].is_cluster, rows[i].durability.persistence,
                rows[i].durability.write_quorum);
            answer(REPLICA, h, 100);
            s[REPLICA].was_linked = rows[i].was_linked;
            cr_expect_eq(decide() != 0, rows[i].is_promoted[h] == 'y', "row %u, history %d", i, h);
            g.validity = 0;
            cr_expect(decide() || !g.is_cluster);
            g.validity = 10;
            s[REPLICA].ordered = true;
            cr_expect(decide());
        }
    }
}

Test(eligibility, a_link_counts_as_old_by_the_time_before_the_primary_failed)
{
    for (int is_cluster = 0; is_cluster < 2; is_cluster++) {
        begin(is_cluster, PERSISTENCE_SNAPSHOTS, 1);
        answer(REPLICA, RAN, 100);
        g.primary_down_ms = 100000;
        s[REPLICA].link_down_ms = is_cluster ? 143000 : 130000;
        cr_expect(decide());
        s[REPLICA].link_down_ms++;
        cr_expect(!decide());
        g.validity = 0;
        cr_expect_eq(decide() != 0, is_cluster);
    }
}

Test(eligibility, a_replica_without_files_waits_for_a_primary_that_has_some)
{
    begin(true, PERSISTENCE_LOG, 1);
    answer(REPLICA, POWER_CUT, 0);
    s[REPLICA].durability.persistence = PERSISTENCE_NONE;
    cr_expect(!decide());
}

Test(eligibility, if_all_answer_the_newest_leads_whatever_has_happened)
{
    for (unsigned n = 0; n < 2 * 6 * HISTORIES * HISTORIES * HISTORIES; n++) {
        const unsigned newest = n / 2 % 3, second = (newest + 1 + n / 6 % 2) % 3;
        begin(n % 2, PERSISTENCE_SNAPSHOTS, 2);
        for (unsigned i = 0, rest = n / 12; i < SERVERS; i++, rest /= HISTORIES)
            answer((int)i, rest % HISTORIES, i == newest ? 300 : i == second ? 200 : 100);
        if (g.is_cluster)
            s[second].priority = 1;
        cr_assert_eq(decide(), 1u << newest, "case %u", n);
    }
}

Test(eligibility, a_newer_replica_that_may_not_lead_bars_nobody)
{
    for (unsigned n = 0; n < 2 * 2 * 2 * HISTORIES * HISTORIES * HISTORIES; n++) {
        const unsigned newer = n & 1 ? PRIMARY : REPLICA;
        begin(true, PERSISTENCE_SNAPSHOTS, 1);
        g.all_answer = true;
        for (unsigned i = 0, rest = n / 8; i < SERVERS; i++, rest /= HISTORIES)
            answer((int)i, rest % HISTORIES, i == OTHER ? 300 : i == newer ? 200 : 100);
        s[OTHER].listed = n & 2;
        s[OTHER].priority = n & 6 ? 0 : 100;
        cr_assert_eq(decide(), 1u << newer, "case %u", n);
    }
}

Test(eligibility, a_stale_replica_beats_an_older_one_that_would_lead)
{
    begin(true, PERSISTENCE_SNAPSHOTS, 1);
    answer(REPLICA, RAN, 100);
    answer(OTHER, POWER_CUT, 200);
    cr_expect_eq(decide(), 1u << OTHER);
    cr_expect_eq(r[OTHER].memory, ELECTION_WHOLE);
    s[REPLICA].ordered = true;
    cr_expect_eq(decide(), 1u << REPLICA);
}

Test(eligibility, files_that_may_be_of_an_earlier_primary_do_not_beat_a_running_replica)
{
    begin(true, PERSISTENCE_SNAPSHOTS, 1);
    answer(PRIMARY, POWER_CUT, 900);
    answer(REPLICA, RAN, 100);
    s[PRIMARY].stated = false;
    cr_expect(decide() & 1u << REPLICA);
    cr_expect_eq(r[PRIMARY].memory, ELECTION_LACKS);
}

Test(eligibility, without_an_offset_a_primarys_log_counts_as_new_and_its_snapshot_as_old)
{
    begin(true, PERSISTENCE_LOG, 1);
    answer(PRIMARY, POWER_CUT, 0);
    answer(REPLICA, REBOOTED, 100);
    s[PRIMARY].stated = false;
    cr_expect_eq(decide(), 1u << PRIMARY);
    s[PRIMARY].durability.persistence = PERSISTENCE_SNAPSHOTS;
    cr_expect_eq(decide(), 1u << REPLICA);
}

/* Returns the token that counts as stated. */
static uint64_t
load(const struct token_file *f, const char *name, uint64_t token)
{
    char group[TOKEN_FILE_GROUP];
    snprintf(group, sizeof group, "%s", name);
    struct votes_sh v = {.loaded = {data_token_managed_id(group), token, 900}};
    bool whole;
    data_token_load(&v, f, &(struct data_token_files){1, 900, true}, &whole);
    cr_assert_eq(v.data, v.loaded.token ?: f->data);
    return v.loaded.token;
}

Test(eligibility, only_the_own_shards_positions_count)
{
    struct token_file f = {.managed = true, .group = "own", .data = 5, .from = 100};
    cr_expect_eq(load(&f, "own", 4), 4);
    cr_expect_eq(load(&f, "own", 6), 0);
    cr_expect_eq(load(&f, "other", 4), 0);
    f.list.version.token = f.list.id = 2; /* it votes now */
    cr_expect_eq(load(&f, "own", 4), 0);
}

static void
begin_with_list(bool is_cluster, enum persistence persistence, unsigned write_quorum)
{
    begin(is_cluster, persistence, write_quorum);
    answer(PRIMARY, POWER_CUT, 200);
    g.in_sync = s[PRIMARY].synced = true;
}

Test(eligibility, the_only_copy_waits_if_its_log_had_paused)
{
    begin_with_list(false, PERSISTENCE_LOG, 1);
    g.synced = 1;
    cr_expect_eq(decide(), 1u << PRIMARY);
    g.durability.persistence = PERSISTENCE_SNAPSHOTS; /* as its last renewal says */
    cr_expect_eq(decide(), 0);
}

Test(eligibility, validity_factor_0_ends_no_wait_of_a_number_or_of_in_sync)
{
    for (unsigned write_quorum = 0; write_quorum <= 2; write_quorum++) {
        begin_with_list(true, PERSISTENCE_LOG, write_quorum);
        g.synced = 2;
        g.validity = 0;
        cr_expect_eq(decide() != 0, write_quorum == 1, "%u", write_quorum);
    }
}
