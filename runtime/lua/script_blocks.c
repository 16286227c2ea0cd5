/* script_blocks.c - keeps free lists of small blocks (see script_blocks.h). */
#include "runtime/lua/script_blocks.h"

#include <stdlib.h>
#include <string.h>

/* Blocks kept of each size: scripts reuse what one garbage collection frees until the next. With
 * the sanitizers it keeps none, so that they see the use of a freed block. */
#ifdef __SANITIZE_ADDRESS__
#define KEPT_MAX 0u
#else
#define KEPT_MAX 1024u
#endif

static size_t
steps_of(size_t size)
{
    return size / SCRIPT_BLOCK_STEP + (size % SCRIPT_BLOCK_STEP > 0);
}

static void *
take_block(struct script_blocks *b, size_t steps)
{
    struct script_free *f = &b->free[steps];
    void *block = f->first;
    if (!block)
        return malloc(steps * SCRIPT_BLOCK_STEP);
    memcpy(&f->first, block, sizeof f->first);
    __builtin_prefetch(f->first, 1);
    f->count--;
    return block;
}

static void
release_block(struct script_blocks *b, void *block, size_t steps)
{
    if (!block)
        return;
    if (steps == 0 || steps > SCRIPT_BLOCK_SIZES || b->free[steps].count >= KEPT_MAX) {
        free(block);
        return;
    }
    struct script_free *f = &b->free[steps];
    memcpy(block, &f->first, sizeof f->first);
    f->first = block;
    f->count++;
}

void *
script_blocks_resize(struct script_blocks *b, void *old, size_t old_size, size_t size)
{
    size_t from = old ? steps_of(old_size) : 0, to = steps_of(size);
    if (size == 0) {
        release_block(b, old, from);
        return NULL;
    }
    if (to > SCRIPT_BLOCK_SIZES && (!old || from > SCRIPT_BLOCK_SIZES))
        return realloc(old, size);
    if (old && from == to)
        return old;
    void *block = to > SCRIPT_BLOCK_SIZES ? malloc(size) : take_block(b, to);
    if (!block || !old)
        return block;
    memcpy(block, old, old_size < size ? old_size : size);
    release_block(b, old, from);
    return block;
}

void
script_blocks_destroy(struct script_blocks *b)
{
    for (size_t steps = 1; steps <= SCRIPT_BLOCK_SIZES; steps++)
        while (b->free[steps].first)
            free(take_block(b, steps));
}
