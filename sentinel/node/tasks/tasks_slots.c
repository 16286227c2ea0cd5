/* tasks_slots.c - runs CLUSTER ADDSLOTS, DELSLOTS, FLUSHSLOTS and SETSLOT. See tasks_own.h. */
#include "sentinel/node/tasks/tasks_own.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/names.h"
#include "sentinel/node/slots/migration_abort.h"
#include "sentinel/node/slots/empty_primary.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/slots/moves.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/peer_links.h"
#include "lib/topology/key_rules.h"
#include "sentinel/node/slots/libraries.h"
#include "sentinel/node/slots/stray_keys.h"

#define MASTERS_ONLY "ERR Please use SETSLOT only with masters."
#define OFFER_MS 1000 /* then the slot is marked; clients wait meanwhile */
#define DIGITS 24

const char *
tasks_refuse(struct sentinel *s, const char *format, ...)
{
    struct task *t = s->node->task;
    va_list ap;
    va_start(ap, format);
    vsnprintf(t->text, sizeof t->text, format, ap);
    va_end(ap);
    return t->text;
}

static const char *
add_slots(struct sentinel *s, struct stored_map *r, void *arg)
{
    const char *own = node_group_in(s, r);
    int slot, last;
    if (!node_is_primary(s))
        return "ERR A replica owns no slots: send this command to its primary";
    for (char **word = (char **)arg + 1; *word; word++) {
        if (!stored_map_read_range(*word, &slot, &last))
            return "ERR Invalid or out of range slot";
        for (; slot <= last; slot++) {
            if (stored_map_owner(r, slot) && !stored_map_is_owner(r, slot, own))
                return tasks_refuse(s, "ERR Slot %d is already busy", slot);
            if (!stored_map_owner(r, slot) && moves_has(s, (unsigned)slot))
                return tasks_refuse(s, "ERR Slot %d is being imported by CLUSTER MIGRATION", slot);
            if (!stored_map_owner(r, slot))
                stored_map_assign(r, slot, own);
        }
    }
    return NULL;
}

void
tasks_add_slots(struct sentinel *s)
{
    tasks_edit_map(s, add_slots);
}

/* A server whose agent has died may serve until its lease ends. */
bool
tasks_is_gone(const struct sentinel *s, const struct stored_node *primary)
{
    return node_is_down(s, primary, true) && !node_has_lease(s, primary->group);
}

/* Unassigns the slots that DELSLOTS names, or all of this node's for FLUSHSLOTS. DELSLOTS may also
 * take slots from a dead primary. Those of another live primary stay: a Redis node would forget
 * their owner, and learn it again a moment later. */
static const char *
drop_slots(struct sentinel *s, struct stored_map *r, void *arg)
{
    static char *const all[] = {"FLUSHSLOTS", "0-16383", NULL};
    char *const *words = arg;
    const char *own = node_group_in(s, r);
    bool some = strcmp(words[0], "DELSLOTS") == 0, is_primary = node_is_primary(s);
    int slot, last;
    for (char *const *word = (some ? words : all) + 1; *word; word++) {
        if (!stored_map_read_range(*word, &slot, &last))
            return "ERR Invalid or out of range slot";
        for (; slot <= last; slot++) {
            const char *owner = stored_map_owner(r, slot);
            const struct stored_node *primary = owner ? node_primary(s, owner) : NULL;
            bool has = is_primary &&
                stored_map_is_owner(r, slot, own); /* else another primary has them now */
            if (has || (some && (!primary || tasks_is_gone(s, primary))))
                stored_map_assign(r, slot, NULL);
        }
    }
    return NULL;
}

/* Is the primary of a slot that DELSLOTS names down, but may still have a lease? That lease ends
 * soon. */
static bool
awaits_lease_end(const struct sentinel *s, char *const *words)
{
    const struct stored_map *r = &s->node->map;
    int slot, last;
    for (; *words && stored_map_read_range(*words, &slot, &last); words++) {
        for (; slot <= last; slot++) {
            const char *owner = stored_map_owner(r, slot);
            const struct stored_node *primary = owner ? node_primary(s, owner) : NULL;
            if (primary && node_is_down(s, primary, false) && !tasks_is_gone(s, primary))
                return true;
        }
    }
    return false;
}

static void
dropped(struct sentinel *s, void *arg, const char *wrong)
{
    if (!wrong)
        empty_primary_note_delslots(s);
    tasks_edited(s, arg, wrong);
}

/* This node's server releases the slots first. */
void
tasks_drop_slots(struct sentinel *s)
{
    struct task *t = s->node->task;
    t->step = STEP_POLLS;
    if (strcmp(t->words[0], "DELSLOTS") == 0 && awaits_lease_end(s, t->words + 1))
        return;
    struct stored_map next = {0};
    stored_map_copy(&next, &s->node->map);
    const char *wrong = drop_slots(s, &next, t->words);
    bool waits = !wrong && s->node->state == NODE_MEMBER && release_dropped(s, &next);
    stored_map_clear(&next);
    if (wrong) {
        tasks_fail(s, "%s", wrong);
    } else if (!waits) {
        t->step = STEP_RUNS;
        map_edit_guarded(s, node_own_group(s), drop_slots, dropped, t->words);
    }
}

/* Commands name a shard by the ID of its primary. */
const char *
tasks_named_group(const struct sentinel *s, const struct stored_map *r, const char *id)
{
    const struct stored_node *n = stored_map_find(r, id);
    const struct stored_node *primary = n ? node_primary(s, n->group) : NULL;
    return primary && strcmp(primary->id, id) == 0 ? n->group : NULL;
}

/* Returns NULL if SETSLOT may set this state; else the error. */
static const char *
refuse_mark(struct sentinel *s, const struct stored_map *r, char *const *words)
{
    const char *how = words[2];
    int slot = atoi(words[1]);
    bool owns = stored_map_is_owner(r, slot, node_group_in(s, r));
    if (strcmp(how, "STABLE") == 0)
        return NULL;
    if (!words[3] || !tasks_named_group(s, r, words[3]))
        return "ERR Target node is not a master";
    if (strcmp(how, "IMPORTING") == 0 && owns)
        return tasks_refuse(s, "ERR I'm already the owner of hash slot %d", slot);
    if (strcmp(how, "MIGRATING") == 0 && !owns)
        return tasks_refuse(s, "ERR I'm not the owner of hash slot %d", slot);
    return NULL;
}

/* Returns the target shard of the key-by-key migration that this command would cancel; NULL:
 * none. */
static const char *
cancelled_target(const struct sentinel *s, const struct stored_map *r, char *const *words)
{
    int slot = atoi(words[1]);
    const char *to = stored_map_migrates_to(r, slot), *own = node_group_in(s, r);
    const char *named = words[3] ? tasks_named_group(s, r, words[3]) : NULL;
    bool owns = stored_map_is_owner(r, slot, own);
    if (strcmp(words[2], "STABLE") == 0) /* the owner may have marked it just now */
        return owns || !stored_map_owner(r, slot) ? to : own;
    if (strcmp(words[2], "NODE") == 0)
        return named && stored_map_is_owner(r, slot, named) ? to : NULL;
    bool other = to && named && strcmp(to, named) != 0;
    return other && owns && strcmp(words[2], "MIGRATING") == 0 ? to : NULL;
}

/* The slot keeps migrating as long as that shard has some of its keys (migration_abort.h). Returns
 * true if so, or if that is not known yet. */
static bool
keeps_migrating(struct sentinel *s)
{
    struct task *t = s->node->task;
    const char *to = cancelled_target(s, &s->node->map, t->words);
    int slot = atoi(t->words[1]);
    int64_t keys = to ? migration_abort_at(s, slot, to) : 0;
    t->now.silent = keys == MIGRATION_ABORT_SILENT;
    if (keys <= 0)
        return keys == MIGRATION_ABORT_WAITS;
    log_notice("slot %d stays open: the target primary has %" PRId64 " of its keys", slot, keys);
    if (strcmp(t->words[2], "MIGRATING") == 0)
        tasks_fail(s,
            "ERR Slot %d is migrating to another node, which has %" PRId64
            " of its keys: run redis-cli --cluster fix",
            slot, keys);
    else
        tasks_succeed(s);
    return true;
}

/* Returns an error if the slot is migrating to another shard than `to`, which may be NULL. That
 * shard may have keys, so the agent has to ask it first. */
static const char *
refuse_end(struct sentinel *s, const struct stored_map *r, int slot, const char *to)
{
    struct task *t = s->node->task;
    const char *goes = stored_map_migrates_to(r, slot);
    if (!goes || (to && strcmp(goes, to) == 0) || t->now.silent)
        return NULL;
    t->now.outdated = cancelled_target(s, r, t->words) != NULL;
    return tasks_refuse(s, "TRYAGAIN Slot %d is migrating to another node", slot);
}

/* redis-cli stops at the first error, and leaves its work half done. So if other nodes have changed
 * the slot since this one asked them, it asks them again. */
static void
edited(struct sentinel *s, void *arg, const char *wrong)
{
    struct task *t = s->node->task;
    if (!wrong || !t->now.outdated) {
        tasks_edited(s, arg, wrong);
        return;
    }
    t->text[0] = '\0';
    t->now.consents = false;
    t->step = STEP_POLLS;
}

/* ---- STABLE, IMPORTING, MIGRATING ------------------------------------------------------------ */

/* Is this IMPORTING, and has this node's server reported keys in the slot? */
static bool
holds_keys(char *const *words)
{
    return names_count(words) > 4 && strcmp(words[4], "KEYS") == 0 && key_marks_owner(1);
}

static const char *
set_mark(struct sentinel *s, struct stored_map *r, void *arg)
{
    char *const *words = arg;
    struct progress *now = &s->node->task->now;
    const char *other = words[3] ? tasks_named_group(s, r, words[3]) : NULL;
    const char *wrong = refuse_mark(s, r, words), *own = node_group_in(s, r);
    int slot = atoi(words[1]);
    const char *goes = stored_map_migrates_to(r, slot);
    bool comes = strcmp(words[2], "IMPORTING") == 0;
    now->outdated = false;
    if (!node_is_primary(s))
        return MASTERS_ONLY;
    if (!wrong && goes && (stored_map_is_owner(r, slot, own) || (!other && strcmp(goes, own) == 0)))
        wrong = refuse_end(s, r, slot, other);
    if (wrong)
        return wrong;
    now->outdated = comes && stored_map_has_leftover(r, own, slot);
    if (now->outdated)
        return tasks_refuse(s, "TRYAGAIN Old keys of slot %d are still being deleted", slot);
    r->fence += now->offer != OFFER_NONE; /* the server will serve the slot again: see marked() */
    if (!other)
        stored_map_unmark(r, slot, own);
    else if (!comes)
        stored_map_open_slot(r, slot, other);
    else if (holds_keys(words) && !goes && stored_map_is_owner(r, slot, other))
        stored_map_open_slot(r, slot, own);
    return NULL;
}

/* The tool moves keys as soon as it has the reply. A replica without the mark would report them as
 * missing. */
static void
await_replicas(struct sentinel *s)
{
    struct task *t = s->node->task;
    t->step = STEP_POLLS;
    if (!peer_links_await_replicas(s, t->now.revision))
        tasks_edited(s, NULL, NULL);
}

static void
marked(struct sentinel *s, void *arg, const char *wrong)
{
    char *const *words = arg;
    struct progress *now = &s->node->task->now;
    const char *other = words[3] ? tasks_named_group(s, &s->node->map, words[3]) : NULL;
    struct slot_set slots = {{0}};
    int slot = atoi(words[1]);
    slot_set_add(&slots, (unsigned)slot);
    if (!wrong && other && strcmp(words[2], "IMPORTING") == 0)
        imports_note(s, slot, other);
    /* STABLE; migration_abort.c has not done this for an unassigned slot */
    if (!wrong && !words[3])
        imports_drop(s, slot);
    if (!wrong && now->offer != OFFER_NONE) /* the offer is void now */
        release_keep(s, &slots);
    bool taken = other && now->offer != OFFER_NONE &&
        stored_map_is_owner(&s->node->map, slot, other); /* the target took the offer first */
    if (!wrong && strcmp(words[2], "MIGRATING") == 0) {
        now->revision = s->node->map.revision;
        await_replicas(s);
    } else {
        edited(s, arg, taken ? NULL : wrong);
    }
}

/* The server appends EMPTY to MIGRATING if it has no key in the slot. */
static bool
may_offer(struct sentinel *s)
{
    char *const *words = s->node->task->words;
    const struct stored_map *r = &s->node->map;
    return strcmp(words[2], "MIGRATING") == 0 && names_count(words) > 4 &&
        strcmp(words[4], "EMPTY") == 0 && s->node->state == NODE_MEMBER &&
        !refuse_mark(s, r, words) && !stored_map_find_mark(r, atoi(words[1]), node_own_group(s));
}

/* Offers an empty slot to its new primary (offers.h). Returns false if the caller must mark the
 * slot instead. */
static bool
offer(struct sentinel *s)
{
    struct task *t = s->node->task;
    struct progress *now = &t->now;
    const char *to = t->words[3] ? tasks_named_group(s, &s->node->map, t->words[3]) : NULL;
    const char *answer;
    int slot = atoi(t->words[1]);
    char fence[DIGITS], record[DIGITS];
    if (now->offer == OFFER_ENDED || (now->offer == OFFER_NONE && !may_offer(s)))
        return false;
    if (now->offer == OFFER_NONE)
        consent_begin(s, slot, &now->consent);
    now->offer = OFFER_GOES;
    if (to && stored_map_is_owner(&s->node->map, slot, to)) {
        tasks_succeed(s);
        return true;
    }
    bool late = clock_ms() - t->since_ms > OFFER_MS;
    enum request_result result = to && !late ? release_empty(s, slot, to) : REQUEST_REFUSED;
    if (result == REQUEST_DONE) {
        snprintf(fence, sizeof fence, "%" PRId64, now->consent.fence);
        snprintf(record, sizeof record, "%" PRId64, now->consent.record);
        result = agent_request_send(s, node_primary(s, to), "OFFER", slot,
            (const char *const[3]){now->consent.from, fence, record}, &answer);
    }
    if (result >= REQUEST_REFUSED)
        now->offer = OFFER_ENDED;
    return now->offer == OFFER_GOES; /* the map will show if the target takes it */
}

static bool
awaits_libraries(struct sentinel *s)
{
    const struct task *t = s->node->task;
    const struct stored_map *r = &s->node->map;
    return strcmp(t->words[2], "IMPORTING") == 0 && !refuse_mark(s, r, t->words) &&
        libraries_copy_from(s, tasks_named_group(s, r, t->words[3]), t->since_ms) == NULL;
}

/* IMPORTING would bring old keys of the slot back. Returns true if the task has to wait, or has
 * failed. */
static bool
meets_old_keys(struct sentinel *s)
{
    struct task *t = s->node->task;
    const int slot = atoi(t->words[1]);
    struct slot_set slots = {{0}};
    if (strcmp(t->words[2], "IMPORTING") != 0)
        return false;
    if (stored_map_has_leftover(&s->node->map, node_own_group(s), slot))
        return true;
    if (names_count(t->words) < 6 || strcmp(t->words[5], "FOREIGN") != 0)
        return false;
    t->now.counts_ms = t->now.counts_ms ?: clock_ms();
    if (!stray_keys_are_counted(s, t->now.counts_ms))
        return true;
    slot_set_add(&slots, (unsigned)slot);
    if (!stray_keys_are_in(s, &slots))
        return false;
    tasks_fail(s,
        "ERR This node has stray keys in slot %d, which may have been deleted since. Delete them "
        "with KVSTASH CLEAR (docs/cluster.md), or to keep them " STRAY_KEYS_REMEDY,
        slot);
    return true;
}

/* The edit is guarded, so a primary that was replaced marks nothing. */
static void
mark(struct sentinel *s)
{
    struct task *t = s->node->task;
    t->step = STEP_POLLS;
    if (meets_old_keys(s) || awaits_libraries(s) || keeps_migrating(s) || offer(s))
        return;
    t->step = STEP_RUNS;
    map_edit_guarded(s, node_own_group(s), set_mark, marked, t->words);
}

/* ---- NODE ------------------------------------------------------------------------------------ */

/* The slot gets another owner, with the consent of the one that has it. */
static const char *
set_owner(struct sentinel *s, struct stored_map *r, void *arg)
{
    char *const *words = arg;
    struct progress *now = &s->node->task->now;
    const char *next = tasks_named_group(s, r, words[3]);
    int slot = atoi(words[1]);
    now->outdated = false;
    if (!next)
        return "ERR Target node is not a master";
    const char *wrong = refuse_end(s, r, slot, stored_map_is_owner(r, slot, next) ? NULL : next);
    if (wrong)
        return wrong;
    if (stored_map_is_owner(r, slot, next)) {
        stored_map_unmark(r, slot, next);
        return NULL;
    }
    if (moves_has(s, (unsigned)slot))
        return tasks_refuse(s, "ERR Slot %d is being imported by CLUSTER MIGRATION", slot);
    now->outdated = !consent_is_valid(s, r, &now->consent);
    if (now->outdated)
        return tasks_refuse(s, "TRYAGAIN Slot %d has just changed owner", slot);
    stored_map_assign(r, slot, next);
    return NULL;
}

/* The slot may have another owner by now. */
static void
looked(struct sentinel *s, void *arg, const char *wrong)
{
    (void)arg;
    (void)wrong;
    s->node->task->now.consents = false;
    s->node->task->step = STEP_POLLS;
}

static void
set_slot_node(struct sentinel *s)
{
    struct task *t = s->node->task;
    const struct stored_map *r = &s->node->map;
    int slot = atoi(t->words[1]);
    if (!t->now.consents)
        consent_begin(s, slot, &t->now.consent);
    t->now.consents = true;
    t->step = STEP_POLLS;
    if (keeps_migrating(s))
        return;
    const char *owner = stored_map_owner(r, slot), *next = tasks_named_group(s, r, t->words[3]);
    const struct stored_node *primary = owner ? node_primary(s, owner) : NULL;
    const char *why = "";
    enum request_result result = REQUEST_DONE;
    if (primary && next && strcmp(owner, next) != 0 && s->node->state == NODE_MEMBER)
        result = strcmp(owner, node_own_group(s)) == 0
            ? release_slot(s, slot, next, &why)
            : agent_request_send(s, primary, "YIELD", slot, (const char *const[3]){next}, &why);
    if (result == REQUEST_WAITS)
        return;
    t->step = STEP_RUNS;
    if (result == REQUEST_DONE) {
        t->now.consent.at_ms = clock_ms();
        map_edit_guarded(s, t->now.consent.from, set_owner, edited, t->words);
    } else if (!t->now.looked) {
        t->now.looked = true;
        map_edit_refresh(s, looked, NULL);
    } else {
        tasks_fail(s, "ERR Slot %d was not released by its owner, %s:%d: %s", slot, primary->ip,
            primary->port, why);
    }
}

/* A move key by key has no receipt, so the former owner would delete the only saved copy. */
static bool
awaits_save(struct sentinel *s)
{
    struct task *t = s->node->task;
    const struct stored_map *r = &s->node->map;
    const int slot = atoi(t->words[1]);
    const char *next = strcmp(t->words[2], "NODE") == 0 ? tasks_named_group(s, r, t->words[3])
                                                        : NULL;
    const bool stays = strcmp(t->words[2], "STABLE") == 0 ||
        (next && stored_map_is_owner(r, slot, next));
    t->now.awaits_save = !stays && stored_map_is_unsaved(r, (unsigned)slot);
    return t->now.awaits_save;
}

void
tasks_set_slot(struct sentinel *s)
{
    char **words = s->node->task->words;
    bool moves = names_count(words) > 2;
    if (!moves || (strcmp(words[2], "STABLE") != 0 && !words[3]))
        tasks_fail(s, "ERR Invalid CLUSTER SETSLOT action or number of arguments");
    else if (s->node->task->now.revision)
        await_replicas(s);
    else if (awaits_save(s))
        s->node->task->step = STEP_POLLS;
    else if (strcmp(words[2], "NODE") == 0)
        set_slot_node(s);
    else if (!node_is_primary(s))
        tasks_fail(s, MASTERS_ONLY);
    else
        mark(s);
}
