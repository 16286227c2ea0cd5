/* test_move.c - the pure parts of kvstash-cli move: its record, rules, digests, and slots. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "cli/move/move_rules.h"
#include "cli/move/move_slots.h"
#include "cli/move/value_digest.h"
#include "lib/format/rdb_out.h"

#define OLD_ID "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define NEW_ID "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define MOVE 7000123u

static struct move_shard from, to[2];
static struct move_facts facts;

/* Two target shards at the offsets 100 and 200 of a stream that ends at 300. */
static void
follow(void)
{
    from = (struct move_shard){.run_id = "1", .keys = 10, .end = {OLD_ID, 300, 0}};
    for (unsigned i = 0; i < 2; i++)
        to[i] = (struct move_shard){.run_id = "2",
            .keys = 5,
            .record = {MOVE_FOLLOWING, 1, MOVE, 50, 8, 9, 1, {{OLD_ID, 100 * (i + 1), 0}}}};
    facts = (struct move_facts){&from, to, 1, 2, .source = 8, .map = 9};
}

static enum move_step
step(void)
{
    return move_rules_decide(&facts).step;
}

Test(move, a_record_is_read_whole_or_not_at_all, .init = follow)
{
    static struct move_record read;
    struct buf code = {0};
    move_record_write(&to[1].record, &code);
    cr_assert(move_record_read(&read, code.data, code.len));
    cr_assert(read.state == MOVE_FOLLOWING && read.move == MOVE && read.run == 50);
    cr_assert(read.count == 1 && read.position[0].offset == 200);
    for (size_t len = 0; len < code.len; len++)
        cr_assert(!move_record_read(&read, code.data, len) || read.count == 0);
    for (size_t at = 0; at < code.len; at++) {
        const char was = code.data[at];
        code.data[at] = '\r';
        cr_assert(!move_record_read(&read, code.data, code.len), "byte %zu", at);
        code.data[at] = was;
    }
    buf_destroy(&code);
}

Test(move, it_resumes_only_if_the_source_has_what_each_shard_has, .init = follow)
{
    cr_assert(step() == MOVE_STEP_RESUME);
    from.end = (struct move_position){NEW_ID, 900, 0};
    cr_assert(step() == MOVE_STEP_COPY);
    for (uint64_t end = 0; end < 300; end++) {
        from.former_end = (struct move_position){OLD_ID, end, 0};
        cr_assert(step() == (end >= 200 ? MOVE_STEP_RESUME : MOVE_STEP_COPY));
    }
}

Test(move, any_doubt_costs_a_copy_that_keeps_the_data)
{
    for (int doubt = 0; doubt < 5; doubt++) {
        follow();
        to[1].record.count -= doubt == 0;
        facts.map += doubt == 1;
        facts.is_stale = doubt == 2;
        if (doubt == 3)
            to[1] = (struct move_shard){.has_indexes = true};
        from.end.offset = doubt == 4 ? 199 : 300;
        const struct move_verdict v = move_rules_decide(&facts);
        cr_assert(v.step == MOVE_STEP_COPY && v.why && v.keeps && v.must_not_halve, "%d", doubt);
        cr_assert(v.move == MOVE);
    }
    to[0].record.state = MOVE_COPYING;
    cr_assert(!move_rules_decide(&facts).keeps, "a part of a copy is worth no file");
}

Test(move, keys_without_a_record_are_replaced_only_on_request, .init = follow)
{
    to[0].record = to[1].record = (struct move_record){0};
    cr_assert(step() == MOVE_STEP_REFUSE);
    facts.replaces = true;
    cr_assert(step() == MOVE_STEP_COPY && move_rules_decide(&facts).keeps);
    facts.replaces = false;
    to[0].is_fenced = to[1].is_fenced = true;
    cr_assert(step() == MOVE_STEP_COPY && move_rules_decide(&facts).keeps);
}

Test(move, a_switched_shard_without_keys_refuses_the_stream, .init = follow)
{
    to[1] = (struct move_shard){.record.state = MOVE_SWITCHED};
    cr_assert(step() == MOVE_STEP_REFUSE);
    facts.replaces = true;
    from.record.state = MOVE_SWITCHED;
    cr_assert(step() == MOVE_STEP_COPY);
}

Test(move, replace_spares_a_target_that_is_switched_while_the_tool_waits, .init = follow)
{
    facts.replaces = true;
    facts.run = 50;
    cr_assert(step() == MOVE_STEP_COPY);
    for (int is_kvstash = 0; is_kvstash < 2; is_kvstash++) {
        to[0].record = (struct move_record){.state = is_kvstash ? MOVE_SWITCHED : MOVE_NONE};
        cr_assert(step() == MOVE_STEP_REFUSE);
    }
}

Test(move, a_switch_is_finished_only_if_no_shard_may_have_lost_writes, .init = follow)
{
    static const struct {
        enum move_state first, second;
        uint64_t keys; /* of the first */
        bool is_kvstash, is_fenced, holds;
    } cases[] = {{MOVE_SWITCHING, MOVE_SWITCHING, 5, true, true, true},
        {MOVE_SWITCHING, MOVE_SWITCHING, 5, true, false, false},
        {MOVE_SWITCHING, MOVE_FOLLOWING, 5, true, true, false},
        {MOVE_SWITCHED, MOVE_SWITCHING, 0, true, true, true},
        {MOVE_SWITCHED, MOVE_SWITCHING, 5, true, false, false},
        {MOVE_SWITCHED, MOVE_SWITCHED, 5, true, true, true},
        {MOVE_SWITCHED, MOVE_FOLLOWING, 5, true, true, false},
        {MOVE_SWITCHED, MOVE_NONE, 5, true, true, false},
        {MOVE_NONE, MOVE_SWITCHING, 5, false, true, true},
        {MOVE_NONE, MOVE_SWITCHING, 0, false, true, false}};
    from.fence_tag = MOVE % MOVE_FENCE_TAGS;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        to[0].record.state = cases[i].first;
        to[0].keys = cases[i].keys;
        to[1].record.state = cases[i].second;
        from.is_fenced = cases[i].is_fenced;
        cr_assert(move_rules_switch_holds(&facts, cases[i].is_kvstash) == cases[i].holds, "%zu", i);
    }
}

Test(move, a_switch_does_not_hold_under_a_newer_fence, .init = follow)
{
    from.is_fenced = true;
    from.fence_tag = (MOVE + 1) % MOVE_FENCE_TAGS;
    facts.number = MOVE + 1;
    to[0].record.state = to[1].record.state = MOVE_SWITCHING;
    for (size_t i = 0; i < 2; i++) {
        cr_assert(!move_rules_switch_holds(&facts, true), "%zu", i);
        to[i].record.move = MOVE + 1;
    }
    cr_assert(move_rules_switch_holds(&facts, true));
}

Test(move, a_fence_belongs_to_a_target_if_a_shard_or_the_tool_has_its_number, .init = follow)
{
    from.is_fenced = true;
    from.fence_tag = (MOVE + 1) % MOVE_FENCE_TAGS;
    cr_assert(
        step() == MOVE_STEP_REFUSE && strstr(move_rules_decide(&facts).why, "may lack writes"));
    uint64_t *const numbers[] = {&to[0].record.move, &to[1].record.move, &facts.number};
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        *numbers[i] = MOVE + 1;
        cr_assert(step() == MOVE_STEP_RESUME && move_rules_decide(&facts).move == MOVE + 1);
        *numbers[i] = MOVE;
    }
    facts.number = MOVE + 1;
    to[0] = to[1] = (struct move_shard){0};
    cr_assert(step() == MOVE_STEP_REFUSE, "an emptied target may have had its own writes");
}

Test(move, a_fence_counts_only_for_its_own_move, .init = follow)
{
    from.is_fenced = true;
    from.fence_tag = MOVE % MOVE_FENCE_TAGS;
    cr_assert(step() == MOVE_STEP_RESUME);
    from.fence_tag++;
    facts.replaces = true;
    cr_assert(step() == MOVE_STEP_REFUSE);
}

Test(move, another_source_or_a_later_tool_is_refused, .init = follow)
{
    facts.run = 50;
    cr_assert(step() == MOVE_STEP_RESUME);
    to[1].record.run++;
    cr_assert(step() == MOVE_STEP_REFUSE);
    follow();
    facts.source++;
    cr_assert(step() == MOVE_STEP_RESUME, "another name of the same source");
    from.end = (struct move_position){NEW_ID, 900, 0};
    cr_assert(step() == MOVE_STEP_REFUSE);
}

Test(move, half_of_the_keys_must_stay)
{
    cr_assert(move_rules_halves(0, 1) && move_rules_halves(1, 3) && move_rules_halves(49, 100));
    cr_assert(!move_rules_halves(0, 0) && !move_rules_halves(1, 2) && !move_rules_halves(50, 100));
}

/* ---- digests ---- */

/* 0: the value is refused. */
static uint64_t
digest_of_json(unsigned version, const char *document, size_t missing_bytes)
{
    struct buf value = {0};
    struct rdb_value reader = {0};
    struct value_digest digest;
    rdb_out_length(&value, rdb_form_module_id("ReJSON-RL", version));
    rdb_out_length(&value, RDB_MODULE_STRING);
    rdb_out_string(&value, document, strlen(document), RDB_PLAIN);
    rdb_out_length(&value, RDB_MODULE_EOF);
    const struct item item = {
        .form = RDB_FORM_MODULE_2, .value = {.data = value.data, .len = value.len - missing_bytes}};
    const bool ok = value_digest_of(&reader, &item, 0, &digest);
    rdb_value_free(&reader);
    buf_destroy(&value);
    return ok ? digest.sum : 0;
}

Test(move, a_document_has_one_digest_in_all_its_forms)
{
    const char *text = "{\"a\":[1,2],\"b\":true}";
    const uint64_t sum = digest_of_json(3, text, 0);
    cr_assert(sum != 0 && digest_of_json(4, "\242\141b\365\141a\202\1\2", 0) == sum, "CBOR");
    cr_assert(digest_of_json(3, "{ \"\\u0061\": [1e0, 2], \"b\": true }", 0) == sum);
    cr_assert(digest_of_json(3, "{\"a\":[[1],2],\"b\":true}", 0) != sum);
    cr_assert(digest_of_json(3, "0.3", 0) == digest_of_json(3, "0.30000000000000004", 0));
    cr_assert(digest_of_json(3, "9007199254740993", 0) != digest_of_json(3, "9007199254740992", 0));
    for (size_t missing = 1; missing < strlen(text) + 10; missing++)
        cr_assert(digest_of_json(3, text, missing) == 0);
}

/* ---- slots ---- */

static struct move_slots slots = {.shards = 2, .id = {OLD_ID, NEW_ID}};

/* Begins a round in which the two shards say this of themselves. */
static void
survey(const char *of_old, const char *of_new)
{
    char line[256];
    slots.busy = (struct slot_set){0};
    move_slots_begin_survey(&slots);
    for (unsigned i = 0; i < 2; i++) {
        snprintf(line, sizeof line, "%s :1@2 myself,master - 0 0 1 connected %s\n", slots.id[i],
            i == 0 ? of_old : of_new);
        cr_assert(move_slots_survey(&slots, i, line));
    }
    move_slots_end_survey(&slots);
}

Test(move, the_old_shards_deletion_never_counts)
{
    const char *const stages[][2] = {{"0-16383 [0->-" NEW_ID "]", "[0-<-" OLD_ID "]"},
        {"0-16383 [0->-" NEW_ID "]", "0"}, {"0-16383", "0"}, {"1-16383", "[0-<-" OLD_ID "]"},
        {"1-16383", "0"}};
    for (size_t i = 0; i < sizeof stages / sizeof stages[0]; i++) {
        memset(slots.owner, 0, sizeof slots.owner);
        slots.by_value = (struct slot_set){0};
        survey(stages[i][0], stages[i][1]);
        cr_assert(move_slots_is_by_value(&slots, 0, 0), "stage %zu", i);
        cr_assert(!move_slots_is_by_value(&slots, 0, 1));
        cr_assert(slots.claimer[0] == (i == 0 ? 0 : i == 4 ? 1 : MOVE_NOBODY));
        move_slots_settle(&slots);
        cr_assert(move_slots_await_settling(&slots) == (i == 4));
        cr_assert(move_slots_is_by_value(&slots, 1, 0), "its keys have not been read yet");
    }
    survey("1-16383", "0");
    move_slots_settle(&slots);
    cr_assert(!move_slots_is_by_value(&slots, 1, 0) && move_slots_is_by_value(&slots, 0, 0));
    cr_assert(!move_slots_await_settling(&slots), "a new copy would have that stray key again");
    move_slots_note_change(&slots, 1, 0);
    cr_assert(!move_slots_await_settling(&slots), "the owner's writes leave it there");
    move_slots_note_change(&slots, 0, 0);
    cr_assert(!move_slots_await_settling(&slots), "more stray keys may come or go");
    survey("1-16383", "0");
    cr_assert(move_slots_await_settling(&slots), "a new copy would not have them");
    move_slots_settle(&slots);
    cr_assert(!move_slots_await_settling(&slots));
    survey("1-16383 [1->-" NEW_ID "]", "0");
    survey("1-16383", "0");
    cr_assert(move_slots_await_settling(&slots), "a cancelled move counts too");
}

Test(move, a_stranger_with_slots_ends_the_survey)
{
    const char *own = OLD_ID " :1@2 myself,master - 0 0 1 connected 1-16383\n";
    char nodes[256];
    move_slots_begin_survey(&slots);
    snprintf(nodes, sizeof nodes, "%sc :3@4 master - 0 0 1 connected\n", own);
    cr_assert(move_slots_survey(&slots, 0, nodes));
    snprintf(nodes, sizeof nodes, "%sc :3@4 master - 0 0 1 connected 0\n", own);
    cr_assert(!move_slots_survey(&slots, 0, nodes));
}

Test(move, the_map_does_not_depend_on_the_numbers_of_shards)
{
    static uint16_t owner[SLOT_SET_SLOTS];
    uint16_t order[MOVE_SHARDS_MAX];
    uint64_t sum[3] = {0};
    for (unsigned turn = 0; turn < 3; turn++) {
        for (unsigned slot = 0; slot < SLOT_SET_SLOTS; slot++)
            owner[slot] = slot < 100 + turn / 2 ? 5 * (turn > 0) : 1;
        cr_assert(move_slots_order(owner, order, &sum[turn]) == 2 && order[0] == owner[0]);
    }
    cr_assert(sum[0] == sum[1] && sum[1] != sum[2]);
}
