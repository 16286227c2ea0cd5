/* test_oom_resync.c - when a replica that lacks memory may give up its data for a full sync. */
#include <criterion/criterion.h>

#include "replication/replicator/oom_resync.h"

#define CAPACITY 1000u

static bool
fits(struct oom_resync_room room, const char *const *lines)
{
    struct oom_resync s = {0};
    while (*lines)
        oom_resync_take_info(&s, *lines++);
    room.capacity = CAPACITY;
    return oom_resync_data_fit(&s, &room);
}

#define FITS(room, ...) fits(room, (const char *const[]){__VA_ARGS__, NULL})

static const struct oom_resync_room plain = {0}, of_redis = {.primary_is_redis = true},
                                    compressing = {.compresses = true};

Test(starved, an_unknown_size_does_not_fit)
{
    cr_assert_not(FITS(plain, "-NOPERM no permissions", "used_memory_rss:1"));
}

Test(starved, the_data_must_leave_a_margin)
{
    cr_assert(FITS(plain, "used_memory:750"));
    cr_assert_not(FITS(plain, "used_memory:751"));
    cr_assert(FITS(of_redis, "used_memory:500"));
    cr_assert_not(FITS(of_redis, "used_memory:501"));
    cr_assert(FITS(of_redis, "used_memory:900", "mem_total_replication_buffers:400"));
}

Test(starved, compressed_values_count_as_they_are_stored_here)
{
    cr_assert_not(FITS(plain, "used_memory:300", "cold_plain_bytes:900", "cold_memory_bytes:100"));
    cr_assert(
        FITS(compressing, "used_memory:300", "cold_plain_bytes:900", "cold_memory_bytes:100"));
}
