/* test_further_type.c - a value whose type has a number beyond the four bits of an entry.
 *
 * The table of types and the commands of count-min sketches are compiled here with the last number
 * in the place of their own. The linker then takes neither from its library.
 */
#include <criterion/criterion.h>

#include "shm/index/shm_entry.h"
#include "tests/lib/rig.h"

#define SHM_TYPE_COUNT_MIN (SHM_TYPES - 1)
#include "runtime/value/type_row.c"     /* NOLINT(bugprone-suspicious-include) */
#include "types/sketch/cmd_count_min.c" /* NOLINT(bugprone-suspicious-include) */

static struct rig further_rig;

static void
expect_reply(const char *line, const char *begin)
{
    struct buf got = {0};
    rig_do(&further_rig, line, &got);
    cr_expect(got.len >= strlen(begin) && memcmp(got.data, begin, strlen(begin)) == 0, "%s: %.*s",
        line, (int)got.len, got.data);
    buf_destroy(&got);
}

Test(further_type, an_entry_tells_each_number_beside_any_flags)
{
    uint64_t block[8];
    struct shm_entry_sh *e = (struct shm_entry_sh *)(void *)block;
    for (unsigned type = 0; type < SHM_TYPES; type++) {
        if (type == SHM_TYPE_FURTHER)
            continue;
        shm_entry_build(e, type, 15, SHM_ENTRY_OWN | SHM_ENTRY_MEMBER_TTL, 0, "k", 1, 16, 5);
        cr_assert(shm_entry_type(e) == type && shm_entry_encoding(e) == 15);
        for (unsigned other = 0; other < SHM_TYPES; other++)
            cr_assert(other == SHM_TYPE_FURTHER || shm_entry_is(e, other) == (other == type));
        cr_assert_eq(e->type, type < 15 ? type : 15);
        cr_assert(type >= 15 || !(e->flags & SHM_ENTRY_FURTHER), "older entries are as they were");
    }
}

Test(further_type, generic_commands_keep_its_type)
{
    static const char *const made[] = {"CMS.INITBYDIM a 10 2", "CMS.INITBYDIM a 20000 4"};
    rig_open(&further_rig, 24);
    for (size_t i = 0; i < sizeof made / sizeof *made; i++) { /* in the entry; in a blob */
        rig_do(&further_rig, made[i], NULL);
        rig_do(&further_rig, "CMS.INCRBY a x 7; PEXPIRE a 5000; RENAME a b; COPY b c", NULL);
        rig_do(&further_rig, "PERSIST c; RESTORE d 0 @dump:c", NULL);
        expect_reply("TYPE d", "+CMSk-TYPE");
        expect_reply("CMS.QUERY d x", "*1\r\n:7");
        expect_reply("GET d", "-WRONGTYPE");
        expect_reply("BF.ADD d x", "-WRONGTYPE");
        rig_check(&further_rig, "with values of a further type");
        rig_do(&further_rig, "DEL b c d; !reclaim-all", NULL);
    }
    rig_check(&further_rig, "after they were deleted");
    rig_close(&further_rig);
}
