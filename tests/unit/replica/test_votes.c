/* test_votes.c - what members of a group say to each other, and what they keep on the disk. */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "replication/replica/token_file.h"
#include "replication/replica/votes.h"
#include "replication/replicator/fsync_offset.h"
#include "lib/topology/lease_rules.h"
#include "lib/topology/data_token.h"

static uint64_t
mark_in(const char *name, const char *text)
{
    struct resp_arg words[2] = {
        {.data = name, .len = strlen(name)}, {.data = text, .len = strlen(text)}};
    struct resp_request q = {.argc = 2, .argv = words};
    return votes_mark(&q);
}

Test(votes, a_mark_is_a_ping_with_a_token)
{
    cr_expect_eq(mark_in("PING", "kvstash:18"), 18);
    cr_expect_eq(mark_in("ping", "kvstash:4611686018427387903"), DATA_TOKEN_MOST);
    cr_expect_eq(mark_in("PING", "kvstash:4611686018427387904"), 0);
    cr_expect_eq(mark_in("PING", "kvstash:18446744073709551615"), 0);
    cr_expect_eq(mark_in("PING", "kvstash:"), 0);
    cr_expect_eq(mark_in("PING", "hello"), 0);
    cr_expect_eq(mark_in("PING", "kvstash:1234567890123456789012345"), 0);
    cr_expect_eq(mark_in("ECHO", "kvstash:18"), 0);
    cr_expect_eq(mark_in("PING", "kvstash:18x"), 0);
}

Test(votes, an_answer_is_read_as_it_was_written)
{
    struct votes_answer a = {.granted = 1,
                            .promised = UINT64_MAX,
                            .data = 17,
                            .offset = 1ull << 50,
                            .complete = 1,
                            .last_primary_token = 16,
                            .lasts_ms = 1250,
                            .alive = 1,
                            .group = UINT64_MAX,
                            .primary_token = UINT64_MAX},
                        b;
    char line[VOTES_ANSWER_MAX];
    memset(a.server, 'f', REPLICA_ID);
    votes_write(&a, line);
    cr_assert(votes_read(line, &b));
    cr_expect(b.granted && b.complete && b.alive);
    cr_expect_eq(b.promised, a.promised);
    cr_expect_eq(b.data, a.data);
    cr_expect_eq(b.offset, a.offset);
    cr_expect_eq(b.last_primary_token, a.last_primary_token);
    cr_expect_eq(b.lasts_ms, a.lasts_ms);
    cr_expect_eq(b.group, a.group);
    cr_expect_eq(b.primary_token, a.primary_token);
    cr_expect_str_eq(b.server, a.server);
    a.lasts_ms = 1000000;
    votes_write(&a, line);
    cr_expect_not(votes_read(line, &b), "a candidate would wait for ever");
    cr_expect_not(votes_read("OK", &b));
    cr_expect_not(votes_read("granted=1 promised=2", &b));
}

Test(votes, a_list_of_members_is_read_as_it_was_written)
{
    struct votes_answer a = {.server = "f", .write_quorum = 2}, b;
    struct member_list list;
    char line[VOTES_ANSWER_MAX];
    a.list = (struct member_list){.version = {UINT64_MAX, UINT64_MAX}, .named = true};
    memset(a.list.text, 'x', sizeof a.list.text - 1);
    votes_write(&a, line);
    cr_assert(votes_read(line, &b));
    cr_expect(b.write_quorum == 2 && b.list.named && b.list.version.step == UINT64_MAX);
    cr_expect_str_eq(b.list.text, a.list.text);
    memcpy(line + strlen(line), "x", 2);
    cr_expect(votes_read(line, &b) && b.list.version.token == 0, "a list that is too long is none");
    cr_expect(member_list_read(&list, "7 1 0 a:1 [::1]:2\nled 3\n") && !list.named);
    cr_expect_str_eq(list.text, "a:1 [::1]:2");
    cr_expect_not(member_list_read(&list, "7 1 1"));
    cr_expect_not(member_list_read(&list, "7 1 1  \n"));
}

Test(votes, lists_of_one_group_share_two_members)
{
    cr_expect(member_list_is_related("a:1 b:1 c:1", "A:1 d:1 b:1"));
    cr_expect(member_list_is_related("a:1", "a:1 b:1"));
    cr_expect_not(member_list_is_related("a:1 b:1 c:1", "a:1 b:2 e:1"));
    cr_expect_not(member_list_is_related("", "a:1"));
    cr_expect(membership_has_moved(3, 2) && !membership_has_moved(4, 2));
    cr_expect_eq(membership_next(0x7, 0xb, 0xb, 3), 0x3, "a full list shrinks first");
}

Test(votes, answers_are_those_of_0_10_0)
{
    static const char answer[] =
        "outside keys=1 origin=abc id=7 ancestry=5 since=3 granted=1 promised=18 data=17 "
        "offset=4242 complete=1 led=16 lasts-ms=1250 alive=0 group=9ae16a3b2f90404f server=0123 "
        "memory=0 alone-ms=1 forgets=0 leads=2 wish=f write-quorum=2 list=9 1 1 a:1 b:1";
    char line[VOTES_ANSWER_MAX];
    struct votes_answer a;
    cr_assert(votes_read(answer, &a));
    cr_expect(a.outside && a.keys == 1 && a.origin == 0xabc && a.list.id == 7 && a.ancestry == 5);
    cr_expect(a.granted && a.promised == 18 && a.data == 17 && a.offset == 4242 &&
        a.last_primary_token == 16);
    votes_write(&a, line);
    cr_expect_str_eq(line, answer);
    cr_expect_not(votes_read(strstr(answer, "granted="), &a), "an answer of 0.5.0 lacks facts");
}

Test(votes, a_file_with_an_impossible_token_is_refused)
{
    static const char *const files[] = {"promised -1\n", "promised 18446744073709551615\n",
        "promised 1\ndata 18446744073709551615 0\n", "promised 1\nled 18446744073709551615\n",
        "promised 1\nlist 18446744073709551615 0 1 a:1 b:1 c:1\n"};
    char dir[] = "/tmp/kvstash-test-XXXXXX", path[64];
    struct token_file f;
    cr_assert(mkdtemp(dir));
    snprintf(path, sizeof path, "%s/kvstash.token", dir);
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        FILE *file = fopen(path, "w");
        cr_assert(file && fputs(files[i], file) >= 0 && fclose(file) == 0);
        cr_expect(!token_file_read(&f, dir) && errno == EINVAL, "%s", files[i]);
    }
    cr_assert(unlink(path) == 0 && rmdir(dir) == 0);
}

Test(votes, files_of_released_programs_are_read)
{
    char dir[] = "/tmp/kvstash-test-XXXXXX", path[64];
    struct token_file f;
    cr_assert(mkdtemp(dir));
    snprintf(path, sizeof path, "%s/kvstash.token", dir);
    int fd = open(path, O_WRONLY | O_CREAT, 0600);
    static const char file[] = "promised 18\nmanaged mymaster\ndata 17 4000\nled 16\n";
    cr_assert(fd >= 0 && write(fd, file, strlen(file)) == (ssize_t)strlen(file));
    close(fd);
    cr_assert(token_file_read(&f, dir));
    cr_expect(f.promised == 18 && f.managed && f.data == 17 && f.from == 4000 &&
        f.last_primary_token == 16);
    cr_expect_eq(f.end.next, 0, "nobody has said that it is whole");
    f.end = (struct token_end){.next = 7, .offset = 4242, .region = 0x1234};
    f.memory = (struct token_memory){.etcd = "e", .known_as = "mymaster", .leases_ms = 24000};
    memset(f.end.id, 'a', sizeof f.end.id - 1);
    cr_assert(token_file_write(&f, dir) && token_file_read(&f, dir));
    cr_expect(f.end.next == 7 && f.end.offset == 4242 && strlen(f.end.id) == 40);
    cr_expect_str_eq(f.memory.known_as, "mymaster");
    cr_expect_eq(f.memory.leases_ms, 24000);
    cr_assert(token_file_check_end(dir, 0x1234) && token_file_read(&f, dir));
    cr_expect_eq(f.end.next, 7);
    cr_assert(token_file_check_end(dir, 0x1235) && token_file_read(&f, dir));
    cr_expect_eq(f.end.next, 0, "6b70a199 had the data, and may have acknowledged more");
    unlink(path);
    rmdir(dir);
}

/* A start after a power cut goes on at this offset: it may not have run more. */
Test(votes, records_on_the_disk_have_exactly_the_stream_up_to_the_offset)
{
    struct fsync_offset s;
    fsync_offset_begin(&s);
    fsync_offset_note(&s, 9, 100, 3);
    fsync_offset_note(&s, 12, 200, 4);
    cr_assert(fsync_offset_advance(&s, 11));
    cr_expect(s.offset == 100 && s.next == 10 && s.db == 3, "record 10 has some of what follows");
    fsync_offset_note(&s, 12, 214, 5);
    cr_assert(fsync_offset_advance(&s, 13));
    cr_expect(s.offset == 214 && s.next == 13 && s.db == 5);
}

Test(votes, a_promise_lasts_as_the_rules_say)
{
    cr_expect_eq(VOTES_PROMISE_NS, lease_rules_promise(VOTES_LEASE_NS));
}

Test(votes, a_promise_outlives_its_server)
{
    char dir[] = "/tmp/kvstash-test-XXXXXX", path[64];
    struct token_file f = {.promised = 1};
    cr_assert(mkdtemp(dir));
    snprintf(path, sizeof path, "%s/kvstash.token", dir);
    cr_expect(token_file_read(&f, dir));
    cr_expect_eq(f.promised, 0, "nothing was promised yet");
    for (int i = 0; i < 3; i++) { /* not managed, by a group without a name, by one with a name */
        struct token_file said = {.promised = 18,
            .managed = i > 0,
            .data = 17,
            .from = UINT64_MAX,
            .last_primary_token = 9 * (i > 1)};
        if (i == 2)
            memset(said.group, 'g', sizeof said.group - 1);
        cr_assert(token_file_write(&said, dir));
        cr_assert(token_file_read(&f, dir));
        cr_expect_eq(f.promised, 18);
        cr_expect_eq(f.managed, i > 0);
        cr_expect_str_eq(f.group, said.group);
        cr_expect(f.data == 17 && f.from == UINT64_MAX &&
            f.last_primary_token == said.last_primary_token);
    }
    struct token_file full = {.promised = DATA_TOKEN_MOST,
        .managed = true,
        .data = DATA_TOKEN_MOST,
        .from = UINT64_MAX,
        .last_primary_token = DATA_TOKEN_MOST};
    memset(full.group, 'g', sizeof full.group - 1);
    memset(full.memory.etcd, 'e', sizeof full.memory.etcd - 1);
    memset(full.memory.etcd_at, 's', sizeof full.memory.etcd_at - 1);
    memset(full.memory.members, 'm', sizeof full.memory.members - 1);
    memset(full.memory.known_as, 'k', sizeof full.memory.known_as - 1);
    memset(full.memory.sentinels, 's', sizeof full.memory.sentinels - 1);
    full.memory.leases_ms = 86400000;
    full.restored = true;
    full.end = (struct token_end){UINT64_MAX, UINT64_MAX, UINT64_MAX, "", true, 65535};
    memset(full.end.id, 'a', sizeof full.end.id - 1);
    cr_assert(token_file_write(&full, dir) && token_file_read(&f, dir));
    cr_expect(token_memory_is_same(&f.memory, &full.memory), "the longest texts are kept whole");
    cr_expect(f.promised == DATA_TOKEN_MOST && f.data == DATA_TOKEN_MOST && f.from == UINT64_MAX);
    cr_expect(f.last_primary_token == DATA_TOKEN_MOST && f.managed);
    cr_expect(f.end.has_db && f.end.db == 65535);
    full.promised = 100;
    cr_assert(
        token_file_write(&full, dir) && token_file_restore(dir, 7, 9) && token_file_read(&f, dir));
    cr_expect(f.restored && f.promised == 100 && f.from == 7 && f.last_primary_token == 0);
    cr_expect(f.data > (uint64_t)time(NULL), "others may have taken the time of day as token");
    cr_expect_leq(time(NULL) - (int64_t)(f.data - ELECTION_FORCED_STEP), 60);
    cr_expect_str_eq(f.memory.etcd, full.memory.etcd);
    int fd = open(path, O_WRONLY | O_TRUNC);
    cr_assert(fd >= 0 && write(fd, "garbage", 7) == 7);
    close(fd);
    cr_expect_not(token_file_read(&f, dir), "another file is not taken for a promise");
    unlink(path);
    cr_assert(token_file_restore(dir, 7, 9) && token_file_read(&f, dir));
    cr_expect(f.restored && f.data != 0 && f.promised == 0 && f.argument == 9, "a new disk");
    unlink(path);
    rmdir(dir);
    cr_expect_not(token_file_write(&f, dir));
}

/* Its token is above all others, and its tag may be the one that the group's newer data have. */
Test(votes, a_pending_backup_of_0_7_0_counts_as_data_from_outside)
{
    struct votes_answer a = {.server = "id", .data = 9, .ancestry = UINT64_C(1) << 63 | 5}, b;
    char line[VOTES_ANSWER_MAX];
    votes_write(&a, line);
    cr_expect(votes_read(line, &b) && b.outside && b.ancestry == 0);
}
