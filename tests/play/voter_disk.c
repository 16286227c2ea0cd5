/* voter_disk.c - simulates a voting server's files, and what a shutdown, a crash or a power cut
 * leaves of them (voter.h).
 */
#include <stdio.h>
#include <string.h>

#include "tests/play/judge.h"
#include "tests/play/restores.h"
#include "tests/play/voter_internal.h"

/* ---- addresses ------------------------------------------------------------------------------- */

const char *
text_of(unsigned nodes)
{
    static char texts[1 << NODES][4 * NODES + 1];
    char *text = texts[nodes];
    if (text[0])
        return text;
    for (int k = 0, n = 0; k < NODES; k++)
        if (nodes >> k & 1)
            n += snprintf(text + n, sizeof *texts - (size_t)n, "%s%c:1", n ? " " : "", 'a' + k);
    return text;
}

unsigned
nodes_of(const char *text)
{
    unsigned nodes = 0;
    for (; *text; text++)
        nodes |= *text >= 'a' ? 1u << (*text - 'a') : 0;
    return nodes;
}

const struct replica_role *
address_of(int i)
{
    static const struct replica_role at[NODES] = {{"a", 1}, {"b", 1}, {"c", 1}, {"d", 1}, {"e", 1}};
    return &at[i];
}

unsigned
place_of(int i, unsigned nodes)
{
    return nodes >> i & 1 ? (unsigned)__builtin_popcount(nodes & ((2u << i) - 1)) : 0;
}

/* ---- kvstash.token --------------------------------------------------------------------------- */

static bool
write_file(void *file, const struct token_file *next)
{
    *(struct token_file *)file = *next;
    return true;
}

struct votes_store
disk_of(int i)
{
    struct voter *x = &group.server[i];
    return (struct votes_store){&x->v, &x->file, (uint64_t)x->log.end, write_file, &x->file};
}

void
disk_promise(int i, uint64_t token)
{
    struct voter *x = &group.server[i];
    if (token > x->v.promised)
        x->v.promised = x->file.promised = token;
}

/* Messages carry lists as bits, so the text is kept in the order of the nodes. */
static void
apply_list(int i)
{
    struct voter *x = &group.server[i];
    member_list_copy(&x->v.list, &x->file.list);
    x->members = x->v.list.version.token ? nodes_of(x->v.list.text) : x->desired;
    memcpy(x->v.list.text, text_of(x->members), strlen(text_of(x->members)) + 1);
    link_close_replicas(i);
    list_change_find_self(&x->v, &x->v.list);
    x->list_since = x->log.end;
}

void
disk_adopt(int i, const struct member_list *list)
{
    struct voter *x = &group.server[i];
    if (member_list_is_same(list, &x->v.list))
        return;
    member_list_copy(&x->file.list, list);
    apply_list(i);
}

static void
read_desired(int i)
{
    struct voter *x = &group.server[i];
    const struct votes_store disk = disk_of(i);
    const char *text = text_of(x->desired);
    memcpy(x->desired_lists[i].text, text, strlen(text) + 1);
    x->desired_lists[i].since_ms = list_change_note_desired(&disk, text, world_now() / MS);
}

void
voter_set_members(int i, unsigned members)
{
    struct voter *x = &group.server[i];
    if (x->desired == members)
        return;
    trace("%d has other quorum-members: %x", i, members);
    x->desired = members;
    if (x->dead)
        return;
    read_desired(i);
    if (x->v.list.version.token == 0)
        apply_list(i);
    if (x->role != PRIMARY)
        link_drop(i); /* the next link carries the new quorum-members */
}

/* ---- starting and stopping ------------------------------------------------------------------- */

/* Simulated files have only one log sequence number: they are either complete or incomplete. */
static void
load_files(int i)
{
    struct voter *x = &group.server[i];
    bool whole;
    x->v = (struct votes_sh){.promised = x->file.promised,
        .known = 1,
        .acked_ns = own_ns(i),
        .end = x->file.end,
        .loaded = x->position,
        .ancestry = x->file.ancestry,
        .ancestry_since = x->file.ancestry_since,
        .next_ancestry = x->file.ancestry};
    x->file.end.next = 0;
    x->role = ALONE;
    x->down_at = world_clock(i);
    const struct votes_store disk = disk_of(i);
    uint64_t token = data_token_load(
        &x->v, &x->file, &(struct data_token_files){.next = 1, .known = true}, &whole);
    data_token_set(&disk, token, whole);
}

static void
start_process(int i)
{
    struct voter *x = &group.server[i];
    size_t kept = offsetof(struct voter, ordered);
    memset((char *)x + kept, 0, sizeof *x - kept);
    x->dead = false;
    x->life++;
    x->wrote = world_now();
    if (x->role != PRIMARY) {
        x->v.own = (struct replica_role){0};
        link_drop(i);
    }
    read_desired(i);
    apply_list(i);
    world_set_timer(i, between(MS, 100 * MS));
}

void
voter_begin(int i, unsigned desired, uint64_t promised)
{
    struct voter *x = &group.server[i];
    *x = (struct voter){.desired = desired, .life = x->life, .file.promised = promised};
    load_files(i);
    start_process(i);
}

void
voter_end(int i, enum comes_back comes)
{
    static const char *const how[] = {
        "is killed", "ends in order", "loses its power", "dies with its disk"};
    struct voter *x = &group.server[i];
    if (x->dead)
        return;
    trace("%d %s", i, how[comes]);
    restores_note_end(i);
    x->dead = true;
    x->stopped = false;
    x->comes = comes;
    x->link.number = 0;
    link_close_replicas(i);
    bool synced = comes != AFTER_POWER_CUT || group.always;
    x->file.end.next = synced && x->v.complete;
    int64_t unsynced_ms = odds(10) ? 60000 : 1000; /* the disk may be slow */
    int64_t lost = synced ? 0 : between(0, unsynced_ms) - (world_now() - x->wrote) / MS;
    x->position = (struct token_position){x->v.list.id, x->v.list.version.token ? x->v.data : 0, 0};
    if (lost > 0 && x->log.end > 0 && x->position.token != 0) {
        x->log = history_truncate(x->log, x->log.end > lost ? x->log.end - lost : 0);
        x->file.copied = true;
        if (history_token(x->log) < x->position.token)
            x->position.token = history_token(x->log);
    }
}

/* The disk comes from the primary of another group, which has had more elections than this one. */
static void
insert_foreign_disk(int i)
{
    struct voter *x = &group.server[i];
    uint64_t token = x->v.promised + (uint64_t)between(1, 50);
    trace("the disk of %d has left another group", i);
    x->file = (struct token_file){
        .promised = token, .data = token, .last_primary_token = token, .end.next = 1};
    x->log = history_begin_term(x->log, 0);
    x->log.end = 1000;
    x->foreign_disk = false;
}

void
voter_start(int i)
{
    static const char *const how[] = {
        "with its region", "from files", "from files, after a power cut", "with nothing"};
    struct voter *x = &group.server[i];
    if (!x->dead)
        return;
    trace("%d is back %s", i, how[x->comes]);
    if (x->comes == WITH_NOTHING) {
        x->file = (struct token_file){0};
        x->log = (struct history){0};
        x->position = (struct token_position){0};
        if (x->foreign_disk)
            insert_foreign_disk(i);
    }
    if (x->comes != WITH_REGION)
        load_files(i);
    start_process(i);
    restores_note_start(i, x->comes == WITH_NOTHING);
}
