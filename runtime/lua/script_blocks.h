/* script_blocks.h - allocates small blocks for Lua, which takes and frees some in each script.
 *
 * Freed blocks are kept in lists by size, some of each, so most scripts need no call of the C
 * library. The caller passes the sizes, as Lua does, so a block has no head.
 *
 * Process: any that runs scripts; a struct script_blocks belongs to one VM. Locks: none.
 */
#ifndef KVSTASH_LUA_SCRIPT_BLOCKS_H
#define KVSTASH_LUA_SCRIPT_BLOCKS_H

#include <stddef.h>

#define SCRIPT_BLOCK_STEP 16u /* bytes between two sizes */
#define SCRIPT_BLOCK_SIZES 16u

struct script_blocks {
    struct script_free {
        void *first; /* each begins with the address of the next */
        unsigned count;
    } free[SCRIPT_BLOCK_SIZES + 1]; /* by size in steps */
};

/* As realloc; size 0 frees the block, and returns NULL. NULL else: no memory, and `old` is as it
 * was. */
void *script_blocks_resize(struct script_blocks *b, void *old, size_t old_size, size_t size);
/* Gives back what is kept. Blocks in use stay the caller's. */
void script_blocks_destroy(struct script_blocks *b);

#endif
