/* slot_saves.c - see slot_saves.h. */
#include "replication/cluster/slot_saves.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/cluster/handover.h"
#include "replication/replica/replica_info.h"
#include "runtime/server/received.h"
#include "shm/tx/shm_mode.h"

#define RECEIPT_TEXT (24u + HISTORY_TEXT)

static uint64_t
count_keys(const struct engine *e, const struct slot_set *slots)
{
    const volatile uint32_t *keys = e->region->keyslots;
    uint64_t n = 0;
    for (int slot = -1; (slot = slot_set_next(slots, slot)) >= 0;)
        n += keys[slot];
    return n;
}

/* A slot without keys counts too: the last snapshot may have keys from when it was here before. */
static void
compare_owners(struct engine *e, const struct cluster_map_sh *m)
{
    struct cluster_sh *s = cluster_shared(e->control);
    const volatile uint32_t *keys = e->region->keyslots;
    const struct cluster_node_sh *myself = cluster_map_myself(m);
    const bool is_replica = myself->flags & CLUSTER_REPLICA;
    const bool is_unlinked = is_replica &&
        atomic_load(&replica_shared(e->control)->upstream.state) != UPSTREAM_CONNECTED;
    struct slot_set elsewhere = s->elsewhere;
    bool gains = false, loses = false;
    for (unsigned slot = 0; slot < CLUSTER_SLOTS; slot++) {
        const unsigned owner = m->owner[slot];
        const bool is_elsewhere = owner != m->myself && owner != myself->master;
        if (owner == CLUSTER_NOBODY || is_elsewhere == slot_set_has(&elsewhere, slot))
            continue;
        if (is_elsewhere) {
            loses |= keys[slot] != 0;
            slot_set_add(&elsewhere, slot);
        } else {
            gains |= keys[slot] != 0 || !is_unlinked; /* a new replica saves its full sync */
            slot_set_remove(&elsewhere, slot);
        }
    }
    if (gains)
        received_ask_save(e->control);
    s->elsewhere = elsewhere;
    if (loses || !is_replica)
        atomic_store(&s->awaits_deletions, is_replica);
}

void
slot_saves_note_map(
    struct engine *e, const struct cluster_map_sh *old, const struct cluster_map_sh *new)
{
    /* An upgrade carries only the map. */
    if (old && slot_set_next(&cluster_shared(e->control)->elsewhere, -1) < 0)
        compare_owners(e, old);
    compare_owners(e, new);
}

void
slot_saves_check(struct engine *e)
{
    struct cluster_sh *s = cluster_shared(e->control);
    if (e->slot != 0 || !atomic_load(&s->awaits_deletions) || count_keys(e, &s->elsewhere) > 0)
        return;
    received_ask_save(e->control);
    atomic_store(&s->awaits_deletions, 0);
}

/* ---- KVSTASH RECEIVED ------------------------------------------------------------------------ */

static void
reply_receipt(struct cmd *c, uint64_t keys)
{
    const struct control_sh *control = c->engine->control;
    const struct history_list now = {.count = 1, .end = {replica_end(replica_shared(control))}};
    char place[HISTORY_TEXT], text[RECEIPT_TEXT];
    snprintf(text, sizeof text, "%" PRIu64 "%s", keys, history_write(&now, place));
    if (keys > 0 && received_has_files(control))
        resp_out_bulk_str(c->out, text);
    else
        resp_out_null(c->out);
}

/* The number of keys alone proves nothing: clients add and delete keys, and an old snapshot may have
 * former ones. It only confirms a log's offset, which stands still while there is no stream. */
static bool
continues(const struct replica_sh *r, const struct history_end *then, bool has_as_many)
{
    struct history_list h = history_get(&r->history);
    history_add(&h, replica_end(r));
    const struct history_end *now = history_find(&h, then->id);
    return now && now->offset >= then->offset && (now->is_exact || has_as_many);
}

static void
check_receipt(struct cmd *c, uint64_t keys)
{
    const struct control_sh *control = c->engine->control;
    char text[RECEIPT_TEXT] = "", *place;
    if (cmd_arg_len(c, 3) < sizeof text)
        memcpy(text, cmd_arg(c, 3), cmd_arg_len(c, 3));
    const uint64_t had = strtoull(text, &place, 10);
    const struct history_list then = history_read(place);
    if (place == text || then.count != 1)
        cmd_error(c, "ERR The receipt must be a reply of KVSTASH RECEIVED");
    else if (!continues(replica_shared(control), &then.end[0], keys >= had))
        resp_out_int(c->out, -1);
    else
        resp_out_int(c->out, (int64_t)atomic_load(&control->persist.received.asked));
}

void
cmd_kvstash_received(struct cmd *c)
{
    const struct engine *e = c->engine;
    struct slot_set slots;
    if (!cluster_is_on(c) || (c->argc > 2 && !handover_slots(c, &slots)))
        return;
    if (c->argc == 3 && !replica_info_wait(c)) /* the receipt's offset must include the keys */
        return;
    if (c->argc > 4)
        cmd_error_syntax(c);
    else if (!e->map || shm_mode_role(e->region) != SHM_ROLE_PRIMARY ||
        atomic_load(&e->region->header->state) != SHM_REGION_READY)
        cmd_error(c, "TRYAGAIN This node is not a primary that has loaded its data");
    else if (c->argc == 2)
        resp_out_int(c->out, (int64_t)atomic_load(&e->control->persist.received.saved));
    else if (c->argc == 3)
        reply_receipt(c, count_keys(e, &slots));
    else
        check_receipt(c, count_keys(e, &slots));
}
