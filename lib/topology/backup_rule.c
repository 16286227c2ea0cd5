/* backup_rule.c - see backup_rule.h. */
#include "lib/topology/backup_rule.h"

#include "lib/base/crc.h"
#include "lib/base/xassert.h"

#define TAG_VALUES (1u << 21) /* version 0.7.0 has fixed the size of an ancestry's tags */

static struct backup_decision
verdict(enum backup_verdict v)
{
    return (struct backup_decision){.verdict = v};
}

/* A note of version 0.7.0 does not record its argument, so it matches any. */
static bool
has_run_with_argument(const struct backup_start *s)
{
    const struct restore_note *n = &s->note;
    return n->argument.known ? n->argument.checksum == s->argument
                             : n->last.checksum != 0 && !s->has_until;
}

/* With --restore-until the options stand for the log, which may have grown or moved since. */
static bool
needs_checksum(const struct backup_start *s)
{
    return !s->has_until && s->kind != BACKUP_UNREADABLE;
}

/* ---- a server that is no member -------------------------------------------------------------- */

/* A later backup of the server's own data may have overwritten the file. Servers that replicate
 * have different lineages, so for them any file may be one. */
static bool
is_forgotten(const struct backup_start *s)
{
    return !s->has_until && has_run_with_argument(s) &&
        (s->note.argument.replicated || s->is_cluster_node || s->may_be_own);
}

static struct backup_decision
decide_at_server(const struct backup_start *s)
{
    const uint64_t last = s->note.last.checksum;
    uint64_t file = s->has_until ? s->argument : 0;
    if (is_forgotten(s)) {
        /* Sentinels would prefer a backup to the newer data of this server's replicas. */
        if (last == 0 || (s->note.argument.replicated && s->is_managed))
            return verdict(BACKUP_SPENT);
        file = last; /* if the restored data were lost, a later backup repeats that restore */
    } else if (needs_checksum(s)) {
        if (!s->is_read)
            return verdict(BACKUP_READ_FILE);
        file = s->file;
    }
    if (last != 0 && last == file && s->has_outlived)
        return verdict(BACKUP_SPENT);
    if (s->note.error != 0)
        return verdict(BACKUP_NO_NOTE);
    return (struct backup_decision){.verdict = BACKUP_COUNTS, .file = file};
}

/* ---- a member, at its start ------------------------------------------------------------------ */

/* The operator may have corrected any other backup than the member's own since an earlier start. */
static enum backup_staging
choose_staging(const struct backup_start *s, bool spent)
{
    if (s->was_staged && (s->is_own_file || s->kind == BACKUP_UNREADABLE || spent))
        return BACKUP_STAGED;
    if (s->has_until || s->kind == BACKUP_LOG)
        return BACKUP_TO_CONVERT;
    return s->is_own_file ? BACKUP_TO_LINK : BACKUP_IN_PLACE;
}

/* The path of a forgotten argument may change, as when a volume is mounted elsewhere. */
static struct backup_decision
order_with_file(const struct backup_start *s, struct backup_decision d)
{
    const struct restore_note *n = &s->note;
    struct backup_order *o = &d.order;
    o->file = needs_checksum(s) ? s->file : s->argument;
    if (o->file != 0 && n->argument.checksum != 0 && n->last.checksum == o->file) {
        o->spent = true;
        o->released = 0;
    }
    if (!o->spent && !s->has_tool)
        return verdict(BACKUP_NO_TOOL);
    o->is_new_file = d.staging == BACKUP_IN_PLACE && !s->may_be_own && o->spent && o->file != 0 &&
        n->argument.file != 0 && o->file != n->argument.file;
    o->is_new_disk = !s->has_files;
    d.is_awaited = (!o->spent || o->is_new_disk) && o->file != 0 && s->has_tool;
    /* The primary may lack this member's skip settings. But a file that is probably not needed must
     * not keep the member from starting. */
    if (s->may_skip && d.is_awaited && d.staging != BACKUP_STAGED)
        d.staging = d.staging == BACKUP_IN_PLACE ? BACKUP_TO_FILTER : BACKUP_TO_CONVERT;
    return d;
}

/* A spent argument counts again only if the group has lost all its data, which it cannot have while
 * this member has files. So its file is seldom needed, and a missing tool stops no start. */
static struct backup_decision
decide_at_member(const struct backup_start *s)
{
    const bool spent = s->is_upgrade || s->note.last.checksum == s->argument ||
        has_run_with_argument(s);
    struct backup_decision d = {.verdict = BACKUP_ASK_GROUP,
        .order = {.argument = s->argument,
            .spent = spent,
            .released = spent ? 0 : s->note.argument.receipt}};
    if (s->note.error != 0 && !spent)
        return verdict(BACKUP_NO_NOTE);
    if (s->is_upgrade || s->kind == BACKUP_ABSENT) /* all members may have the same arguments */
        return d;
    const enum backup_staging staging = choose_staging(s, spent);
    const bool makes_snapshot = staging == BACKUP_TO_CONVERT || staging == BACKUP_TO_LINK;
    if (s->kind == BACKUP_UNREADABLE && staging == BACKUP_IN_PLACE)
        return spent ? d : verdict(BACKUP_NO_FILE);
    if (makes_snapshot && spent && (s->has_files || s->has_until))
        return d;
    if (needs_checksum(s) && !s->is_read)
        return verdict(BACKUP_READ_FILE);
    d.staging = staging;
    return order_with_file(s, d);
}

/* ---- a member's tool ------------------------------------------------------------------------- */

/* Members may have the same file under different paths. NULL: no receipt binds this member. */
static const struct restore_receipt *
find_receipt(const struct backup_order *o, const struct backup_group *g)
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
is_refresh(const struct backup_facts *f)
{
    const struct backup_order *o = f->order;
    const struct restore_receipts *r = &f->group->receipts;
    for (const struct restore_receipt *x = r->all; x < r->all + r->count; x++)
        if (x->file == o->file)
            return false;
    return o->is_new_file && !is_own_backup(f->stated, r);
}

/* Version 0.7.0 writes no receipt, but derives a tag from the file's checksum. A member on a new
 * disk has no other evidence of that restore. */
static bool
has_tag_of_file(const struct backup_order *o, const struct backup_group *g)
{
    const int64_t until_s = 0; /* no --restore-until */
    const uint64_t tag = crc64(o->file, &until_s, sizeof until_s) % TAG_VALUES;
    for (uint64_t tags = g->ancestry; tags != 0; tags /= TAG_VALUES)
        if (tags % TAG_VALUES == tag)
            return true;
    return false;
}

static enum backup_verdict
decide_in_group(const struct backup_facts *f, struct restore_receipt *receipt)
{
    const struct backup_order *o = f->order;
    const struct backup_group *g = f->group;
    xassert(o->argument != 0 && f->new_id != 0 && g->receipts.count <= RESTORE_RECEIPTS_MAX);
    xassert(o->spent ? o->released == 0 : !o->is_new_file);
    xassert(o->file != 0 || !o->is_new_file);
    const struct restore_receipt *found = find_receipt(o, g);
    const bool is_late = g->served_s > RESTORE_WINDOW_S;
    const bool is_wanted = o->file != 0 && (!found || is_refresh(f));
    *receipt = (struct restore_receipt){.id = f->new_id, .argument = o->argument, .file = o->file};
    if (g->runs)
        return BACKUP_WAIT;
    if (g->marked) /* no client is served, and nothing is left to lose */
        return is_wanted ? BACKUP_COUNTS : BACKUP_WAIT;
    if (found && is_wanted)
        return is_late ? BACKUP_LATE : BACKUP_COUNTS;
    if (found && found->argument == o->argument)
        *receipt = *found;
    /* The data lack the receipt if an earlier version has restored them, or if all were lost. */
    const bool was_used = o->spent || (g->spent && g->receipts.count == 0) ||
        (o->is_new_disk && o->file != 0 && has_tag_of_file(o, g));
    if (found || (was_used && (g->has_keys || is_late)))
        return BACKUP_SPENT;
    if (is_late)
        return BACKUP_LATE;
    return is_wanted ? BACKUP_COUNTS : BACKUP_WAIT; /* another member may have the file */
}

/* ---- a sentinel ------------------------------------------------------------------------------ */

/* All servers keep the same receipts, so one with data can answer for those that are silent. Those
 * may be lost for good, which is when a backup is needed most. A shard needs no receipts: a node on
 * a new disk has a new ID, so its backup never counts against the shard's data. */
static enum backup_verdict
decide_among_peers(const struct backup_peers *p)
{
    if (p->is_shard && !p->had_lease)
        return BACKUP_COUNTS;
    if (p->is_shard ? p->has_witness : p->has_keeper)
        return BACKUP_SPENT;
    if (p->has_witness)
        return BACKUP_COUNTS;
    return p->misses_one || (p->is_alone && !p->is_shard) ? BACKUP_WAIT : BACKUP_COUNTS;
}

struct backup_decision
backup_decide(const struct backup_facts *f)
{
    xassert(!!f->start + !!f->group + !!f->peers == 1);
    if (f->start) {
        xassert(f->start->argument != 0);
        return f->start->is_member ? decide_at_member(f->start) : decide_at_server(f->start);
    }
    struct backup_decision d = {0};
    d.verdict = f->group ? decide_in_group(f, &d.receipt) : decide_among_peers(f->peers);
    return d;
}
