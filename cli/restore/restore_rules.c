/* restore_rules.c - see restore_rules.h. */
#include "cli/restore/restore_rules.h"

#include "lib/base/crc.h"
#include "lib/base/xassert.h"

#define TAG_VALUES (1u << 21) /* version 0.7.0 has fixed the size of an ancestry's tags */

/* Members may have the same file under different paths. NULL: no receipt binds this member. */
static const struct restore_receipt *
find_receipt(const struct restore_order *o, const struct restore_group *g)
{
    const struct restore_receipts *r = &g->receipts;
    const uint64_t released = g->spent && !g->marked ? 0 : o->released;
    const struct restore_receipt *same_file = NULL;
    for (const struct restore_receipt *x = r->all; x < r->all + r->count; x++) {
        if (x->id == released)
            break;
        if (x->argument == o->argument)
            return x;
        if (o->file != 0 && x->file == o->file)
            same_file = x;
    }
    return same_file;
}

/* A failover may lose the first receipt after a backup has got it. The restore is then repeated,
 * and the backup states another history, but the same argument and file. */
static bool
is_own_backup(const struct restore_receipts *stated, const struct restore_receipts *r)
{
    for (const struct restore_receipt *x = r->all; x < r->all + r->count; x++)
        for (const struct restore_receipt *y = stated->all; y < stated->all + stated->count; y++)
            if (x->argument == y->argument && x->file == y->file)
                return true;
    return stated->history == r->history;
}

/* Another member may have restored the new file already, under any path. */
static bool
is_refresh(const struct restore_order *o, const struct restore_receipts *r)
{
    for (const struct restore_receipt *x = r->all; x < r->all + r->count; x++)
        if (x->file == o->file)
            return false;
    return o->is_new_file && !is_own_backup(&o->stated, r);
}

/* Version 0.7.0 writes no receipt, but takes a tag from the file's checksum. A member on a new disk
 * has nothing else that tells of that restore. */
static bool
has_tag_of_file(const struct restore_order *o, const struct restore_group *g)
{
    const int64_t until_s = 0; /* no --restore-until */
    const uint64_t tag = crc64(o->file, &until_s, sizeof until_s) % TAG_VALUES;
    for (uint64_t tags = g->ancestry; tags != 0; tags /= TAG_VALUES)
        if (tags % TAG_VALUES == tag)
            return true;
    return false;
}

enum restore_verdict
restore_rules_decide(const struct restore_order *o, const struct restore_group *g, uint64_t id,
    struct restore_receipt *receipt)
{
    xassert(o->argument != 0 && id != 0 && g->receipts.count <= RESTORE_RECEIPTS_MAX);
    xassert(o->spent ? o->released == 0 : !o->is_new_file);
    xassert(o->file != 0 || !o->is_new_file);
    const struct restore_receipt *found = find_receipt(o, g);
    const bool is_late = g->served_s > RESTORE_WINDOW_S;
    const bool is_wanted = o->file != 0 && (!found || is_refresh(o, &g->receipts));
    *receipt = (struct restore_receipt){.id = id, .argument = o->argument, .file = o->file};
    if (g->runs)
        return RESTORE_WAIT;
    if (g->marked) /* no client is served, and nothing is left to lose */
        return is_wanted ? RESTORE_DUE : RESTORE_WAIT;
    if (found && is_wanted)
        return is_late ? RESTORE_LATE : RESTORE_DUE;
    if (found && found->argument == o->argument)
        *receipt = *found;
    /* The data lack the receipt if an earlier version has restored them, or if all were lost. */
    const bool was_used = o->spent || (g->spent && g->receipts.count == 0) ||
        (o->is_new_disk && o->file != 0 && has_tag_of_file(o, g));
    if (found || (was_used && (g->has_keys || is_late)))
        return RESTORE_SPENT;
    if (is_late)
        return RESTORE_LATE;
    return is_wanted ? RESTORE_DUE : RESTORE_WAIT; /* another member may have the file */
}
