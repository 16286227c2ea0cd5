/* test_script_memory.c - what a process keeps between scripts: the names of their texts, and small
 * blocks. Both are played with random sizes from a seed.
 */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "runtime/lua/script_blocks.h"
#include "runtime/lua/script_sha.h"

#define ROUNDS 20000
#define TEXTS 300u  /* more than are kept, so they take each other's places */
#define BLOCKS 200u /* in use at once */

static unsigned
below(unsigned n)
{
    static unsigned long state = 7;
    state = state * 6364136223846793005ul + 1442695040888963407ul;
    return (unsigned)(state >> 33) % n;
}

Test(memory, a_kept_text_has_the_same_name)
{
    struct script_shas *shas = calloc(1, sizeof *shas);
    char text[TEXTS + 8], made[SCRIPT_SHA], kept[SCRIPT_SHA];
    for (unsigned i = 0; i < ROUNDS; i++) {
        unsigned n = below(TEXTS);
        memset(text, (int)('a' + n % 7), sizeof text);
        script_sha(text, n, made);
        script_shas_find(shas, text, n, kept);
        cr_assert_arr_eq(kept, made, SCRIPT_SHA, "round %u: a text of %u letters", i, n);
    }
    script_shas_destroy(shas);
    free(shas);
}

static void
check(const unsigned char *block, size_t size, unsigned char mark)
{
    for (size_t i = 0; i < size; i++)
        cr_assert_eq(block[i], mark, "byte %zu of %zu is another block's", i, size);
}

Test(memory, a_block_keeps_its_bytes)
{
    struct script_blocks b = {0};
    struct {
        unsigned char *at;
        size_t size;
    } used[BLOCKS] = {0};
    for (unsigned i = 0; i < ROUNDS; i++) {
        unsigned n = below(BLOCKS);
        size_t size = below(3) ? below(300) : 0, old = used[n].size;
        used[n].at = script_blocks_resize(&b, used[n].at, old, size);
        cr_assert((used[n].at != NULL) == (size > 0));
        check(used[n].at, old < size ? old : size, (unsigned char)n);
        if (size > 0)
            memset(used[n].at, (int)n, size);
        used[n].size = size;
    }
    for (unsigned n = 0; n < BLOCKS; n++) {
        check(used[n].at, used[n].size, (unsigned char)n);
        script_blocks_resize(&b, used[n].at, used[n].size, 0);
    }
    script_blocks_destroy(&b);
}
