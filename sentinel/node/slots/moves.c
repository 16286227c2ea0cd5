/* moves.c - see moves.h. */
#include "sentinel/node/slots/moves.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/front/client.h"
#include "sentinel/groups/groups.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/peer_links.h"
#include "sentinel/node/slots/moves_export.h"
#include "sentinel/node/slots/moves_program.h"
#include "sentinel/node/slots/moves_saved.h"
#include "sentinel/node/slots/moves_cleanup.h"
#include "sentinel/node/map_edit.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/tls.h"
#include "sentinel/node/slots/libraries.h"
#include "sentinel/node/slots/stray_keys.h"

#define KEPT 32u /* moves that have ended */
#define RETRIES_MAX 5u
#define RETRY_MS 2000
#define STOP_MS 2000        /* then the program of an attempt that is over is killed */
#define SAVED_MS 100        /* between two checks whether the owner has saved */
#define REPORT_MS 200       /* between two reports to the source's agent */
#define REPORT_END_MS 60000 /* a move's end is reported for so long at most */
#define UNREAD_MAX 100u     /* reports that the source has not answered */

struct slot_move {
    struct slot_move *next; /* an older one */
    struct sentinel *sentinel;
    struct moves_status status;
    char from[SENTINEL_ID + 1]; /* the group that has the slots */
    int64_t handover_ms;        /* since when clients wait; all times here are monotonic */
    int64_t not_before_ms;
    int64_t over_ms;           /* when its last attempt ended */
    int64_t near_ms;           /* since when the program waits for `go`; 0: it does not */
    int64_t reported_ms;       /* when the last report went to the source */
    enum moves_state reported; /* the state in that report */
    bool known;                /* the source knows the outcome */
    /* The map's fencing counter, and the epochs of the source and of this group, from before the
     * pause. If one has changed, the source may have served the slots again, or this group may have
     * another primary. */
    int64_t fence;
    uint64_t epoch, own_epoch;
    bool notes;       /* etcd is being asked to record possible leftovers here */
    bool proposed;    /* etcd may have been asked to assign the slots to this group */
    uint64_t version; /* of the map that gives this node the slots */
    struct moves_program program;
    bool awaits_receipt;
    char receipt[STORED_MAP_RECEIPT]; /* "": the source need not wait for a save (moves_saved.h) */
};

struct moves {
    struct slot_move *first;      /* the newest */
    struct moves_export *exports; /* moves whose source is this node */
    struct moves_cleanup *cleanup;
    struct moves_saved *saved;
    bool asks;         /* other nodes have been asked to take slots, */
    bool cancels;      /* or to stop; */
    unsigned canceled; /* so many moves are to end */
    /* The server may still have unread writes of a failed program, or of an earlier agent's. */
    bool must_revoke;
    bool revokes; /* KVSTASH FILL REVOKE was sent */
};

static bool
is_over(const struct slot_move *m)
{
    return moves_is_over(&m->status);
}

static void
end_move(struct slot_move *m, enum moves_state state)
{
    moves_set_state(&m->status, state);
    m->over_ms = clock_ms();
    if (state == MOVES_FAILED)
        log_warning("importing slots from %.8s failed: %s", m->status.source, m->status.why);
    else if (state == MOVES_DONE)
        log_notice("imported %u slots from %.8s; their clients waited for %" PRId64 " ms",
            slot_set_count(&m->status.slots), m->status.source, m->status.pause_ms);
}

/* ---- the program ----------------------------------------------------------------------------- */

static bool
has_attempt(const struct slot_move *m)
{
    return m->status.state != MOVES_WAITS && !is_over(m);
}

/* After RETRIES_MAX retries the move fails. */
static void
try_again(struct slot_move *m)
{
    if (m->status.retries == RETRIES_MAX) {
        end_move(m, MOVES_FAILED);
        return;
    }
    log_notice(
        "importing slots from %.8s will be tried again: %s", m->status.source, m->status.why);
    m->status.retries++;
    m->near_ms = 0;
    m->awaits_receipt = false;
    m->status.left = 0;
    moves_set_state(&m->status, MOVES_WAITS);
    m->over_ms = clock_ms();
    m->not_before_ms = m->over_ms + RETRY_MS;
}

static void
program_ended(void *arg, const char *why)
{
    struct slot_move *m = arg;
    m->sentinel->node->moves->must_revoke |= why != NULL;
    if (!has_attempt(m) || m->status.state == MOVES_COMMITS)
        return; /* the reason is known, or the pending etcd transaction decides */
    if (why)
        moves_set_error(&m->status, "%s", why);
    if (m->status.state == MOVES_ENDS)
        end_move(m, MOVES_DONE);
    else if (m->status.state < MOVES_COMMITS)
        try_again(m);
}

static void
writes_revoked(void *arg, const struct resp_value *v)
{
    struct moves *all = arg;
    (void)v;
    all->must_revoke = all->revokes = false;
}

static void
revoke_writes(struct sentinel *s)
{
    struct moves *all = s->node->moves;
    struct peer *own_server = own_server_peer(s);
    if (!own_server || (all->revokes && peer_pending(own_server) > 0))
        return; /* else a reconnection has lost the answer */
    all->revokes = true;
    peer_ask(own_server, writes_revoked, all, "KVSTASH", "FILL", "REVOKE", NULL);
}

/* Ordinary events void a handover too: a new replica raises its shard's epoch, and any node that
 * joins or restarts raises the fencing counter. */
static const char *
assign_slots(struct sentinel *s, struct stored_map *r, void *arg)
{
    struct slot_move *m = arg;
    const char *own = node_group_in(s, r);
    const struct stored_node *primary = node_primary(s, m->from);
    if (m->status.state != MOVES_COMMITS || r->fence != m->fence ||
        node_epoch_of(s, m->from) != m->epoch || clock_ms() - m->handover_ms > MOVES_CONSENT_MS)
        return "ERR the slot handover expired before it was recorded";
    if (!node_is_primary(s) || node_epoch_of(s, own) != m->own_epoch)
        return "ERR this node is no longer a primary, or was re-elected during the migration";
    struct stored_map_unsaved unsaved = {0};
    memcpy(unsaved.id, m->status.id, sizeof unsaved.id);
    memcpy(unsaved.receipt, m->receipt, sizeof unsaved.receipt);
    for (int slot = -1; (slot = slot_set_next(&m->status.slots, slot)) >= 0;) {
        if (stored_map_is_owner(r, slot, own))
            continue;
        if (!stored_map_is_owner(r, slot, m->from) || !primary ||
            strcmp(primary->id, m->status.source) != 0)
            return "ERR the slots have another owner now";
        stored_map_assign(r, slot, own);
        stored_map_add_leftover(r, m->from, (unsigned)slot);
        slot_set_add(&unsaved.slots, (unsigned)slot);
    }
    if (m->receipt[0])
        stored_map_add_unsaved(r, &unsaved);
    m->proposed = true;
    return NULL;
}

/* etcd may have committed the failed transaction, or may still do so. Only the map after a fencing
 * shows who keeps the slots, so the move waits for that, however long it takes. */
static void
handover_fenced(struct sentinel *s, void *arg, const char *wrong)
{
    struct slot_move *m = arg;
    const int first = slot_set_next(&m->status.slots, -1);
    if (wrong)
        map_edit_fence(s, handover_fenced, m);
    else if (stored_map_is_owner(&s->node->map, first, node_own_group(s)))
        end_move(m, MOVES_DONE);
    else
        try_again(m);
}

static void
slots_assigned(struct sentinel *s, void *arg, const char *wrong)
{
    struct slot_move *m = arg;
    if (wrong) {
        moves_program_send_last(&m->program, m->proposed ? "" : "stop\n");
        moves_set_error(&m->status, "%s", wrong);
        if (m->proposed)
            map_edit_fence(s, handover_fenced, m);
        else
            try_again(m);
        return;
    }
    moves_set_state(&m->status, MOVES_SENDS_MAP);
    m->version = own_server_update_map(s);
    s->hurries = true;
}

/* The source pauses its clients only after `go`. So any fencing that resumes the slots comes after
 * the values that are noted here. */
static void
begin_handover(struct slot_move *m)
{
    const struct sentinel *s = m->sentinel;
    m->handover_ms = clock_ms();
    m->fence = s->node->map.fence;
    m->epoch = node_epoch_of(s, m->from);
    m->own_epoch = node_epoch_of(s, node_own_group(s));
    moves_set_state(&m->status, MOVES_PAUSES);
    moves_program_send(&m->program, "go\n");
}

/* One move runs at a time. */
static void
take_receipt(void *arg, const struct resp_value *v)
{
    const struct sentinel *s = arg;
    const bool has = v->type == RESP_BULK && v->len < STORED_MAP_RECEIPT;
    for (struct slot_move *m = s->node->moves->first; m; m = m->next) {
        if (m->status.state != MOVES_REPLICATES || !m->awaits_receipt)
            continue;
        snprintf(m->receipt, sizeof m->receipt, "%.*s", has ? (int)v->len : 0, has ? v->text : "");
        begin_handover(m);
    }
}

/* Libraries come last, so that those are included which were loaded during the copy. */
static void
try_handover(struct slot_move *m)
{
    if (m->status.state != MOVES_REPLICATES || m->near_ms == 0)
        return;
    const struct peer *own_server = own_server_peer(m->sentinel);
    if (m->awaits_receipt && own_server && peer_pending(own_server) > 0)
        return; /* else a reconnection has lost the answer */
    const char *error = libraries_copy_from(m->sentinel, m->from, m->near_ms);
    if (!error)
        return;
    if (error[0])
        moves_set_error(&m->status,
            "the target may lack function libraries (run FUNCTION LOAD there): %s", error);
    m->awaits_receipt = own_server_send_slots(
        m->sentinel, take_receipt, m->sentinel, "RECEIVED", &m->status.slots, NULL);
}

/* The keys are here, and clients wait. */
static void
begin_commit(struct slot_move *m)
{
    moves_set_state(&m->status, MOVES_COMMITS);
    m->proposed = false;
    map_edit_guarded(m->sentinel, m->from, assign_slots, slots_assigned, m);
}

/* Handles a line of the program's output (cli/transfer/take_slots.h). */
static void
take_line(void *arg, const char *line)
{
    struct slot_move *m = arg;
    enum moves_state state = m->status.state;
    if (state == MOVES_COPIES && strncmp(line, "copied ", 7) == 0)
        moves_set_state(&m->status, MOVES_REPLICATES);
    else if (state == MOVES_REPLICATES && strncmp(line, "behind ", 7) == 0)
        m->status.left = strtoull(line + 7, NULL, 10);
    else if (state == MOVES_REPLICATES && strcmp(line, "near") == 0)
        m->near_ms = clock_ms();
    else if (state == MOVES_PAUSES && strcmp(line, "ready") == 0)
        begin_commit(m);
    try_handover(m);
}

/* "host:port" */
static void
put_address(const struct sentinel *s, const struct stored_node *n, char text[ENDPOINT_TEXT])
{
    struct endpoint at;
    node_endpoint(s, n, &at);
    endpoint_text(&at, false, text);
}

static void
add_tls(const struct sentinel *s, char ***argv)
{
    static const char *const flags[][2] = {
        {"--cert", "tls-cert-file"}, {"--key", "tls-key-file"}, {"--cacert", "tls-ca-cert-file"}};
    names_add(argv, "--tls");
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        if (!tls_file(s, flags[i][1])[0])
            continue;
        names_add(argv, flags[i][0]);
        names_add(argv, tls_file(s, flags[i][1]));
    }
}

static char **
words(const struct sentinel *s, const struct stored_node *source, const struct slot_set *wanted)
{
    const struct node *n = s->node;
    char **argv = NULL, from[ENDPOINT_TEXT], port[16];
    struct buf slots;
    buf_init(&slots);
    slot_set_write(wanted, &slots);
    buf_append(&slots, "", 1);
    put_address(s, source, from);
    snprintf(port, sizeof port, "%d", n->server.port);
    names_add(&argv, MOVES_PROGRAM);
    names_add(&argv, "-h");
    names_add(&argv, n->server.ip);
    names_add(&argv, "-p");
    names_add(&argv, port);
    if (n->password && n->user) {
        names_add(&argv, "--user");
        names_add(&argv, n->user);
    }
    if (s->settings.tls_links)
        add_tls(s, &argv);
    names_add(&argv, "take-slots");
    names_add(&argv, "--from");
    names_add(&argv, from);
    names_add(&argv, buf_head(&slots));
    buf_destroy(&slots);
    return argv;
}

/* False: errno. */
static bool
start(struct slot_move *m, const struct stored_node *source)
{
    char **argv = words(m->sentinel, source, &m->status.slots);
    bool good = moves_program_start(&m->program, argv, m->sentinel);
    int why = errno;
    names_clear(&argv);
    errno = why;
    return good;
}

/* ---- beginning and ending moves -------------------------------------------------------------- */

/* Records the slots as leftovers before the first key arrives, so that after a crash the next agent
 * knows which keys to delete (moves_cleanup.h). */
static const char *
record_leftovers(struct sentinel *s, struct stored_map *r, void *arg)
{
    const struct slot_move *m = arg;
    const char *own = node_group_in(s, r);
    for (int slot = -1; (slot = slot_set_next(&m->status.slots, slot)) >= 0;) {
        /* the cleanup would delete keys that came by MIGRATE */
        if (stored_map_migrates_to(r, slot))
            return "some of the slots are now being migrated key by key";
        if (!stored_map_is_owner(r, slot, m->from))
            return "the slots have another owner now";
        stored_map_add_leftover(r, own, (unsigned)slot);
    }
    return stored_map_find(r, s->id) ? NULL : "this node is no longer a member of the cluster";
}

static void
leftovers_recorded(struct sentinel *s, void *arg, const char *wrong)
{
    struct slot_move *m = arg;
    const struct stored_node *source = stored_map_find(&s->node->map, m->status.source);
    m->notes = false;
    for (int slot = -1; !wrong && (slot = slot_set_next(&m->status.slots, slot)) >= 0;)
        imports_drop(s, slot); /* else copies of a broken move would stay */
    if (is_over(m) || (!wrong && source && start(m, source)))
        return;
    if (wrong || !source)
        moves_set_error(&m->status, "%s", wrong ? wrong : "the source node has left the cluster");
    else
        moves_set_error(&m->status, "cannot start the migration process: %s", strerror(errno));
    try_again(m);
}

static bool
has_only_saved_copy(const struct sentinel *s, const struct slot_set *slots)
{
    const struct stored_map *r = &s->node->map;
    for (int slot = -1; (slot = slot_set_next(slots, slot)) >= 0;)
        if (stored_map_is_unsaved(r, (unsigned)slot) &&
            stored_map_has_leftover(r, node_own_group(s), slot))
            return true;
    return false;
}

static void
begin_move(struct slot_move *m)
{
    const struct sentinel *s = m->sentinel;
    const struct stored_node *source = node_primary(s, m->from);
    if (!source || !node_is_primary(s)) {
        moves_set_error(
            &m->status, "%s", source ? "this node is not a primary" : "no primary owns the slots");
        end_move(m, MOVES_FAILED);
        return;
    }
    if (has_only_saved_copy(s, &m->status.slots)) {
        moves_set_error(&m->status, MOVES_SAVED_AWAITED);
        m->not_before_ms = clock_ms() + SAVED_MS;
        return;
    }
    if (strcmp(m->status.why, MOVES_SAVED_AWAITED) == 0)
        m->status.why[0] = '\0';
    if (!stray_keys_are_counted(m->sentinel, m->not_before_ms)) {
        m->sentinel->hurries = true;
        return;
    }
    if (stray_keys_are_in(s, &m->status.slots)) {
        moves_set_error(&m->status,
            "the target has stray keys in these slots: delete them with KVSTASH CLEAR, "
            "or to keep them " STRAY_KEYS_REMEDY);
        end_move(m, MOVES_FAILED);
        return;
    }
    memcpy(m->status.source, source->id, sizeof m->status.source);
    m->status.started_ms = m->status.started_ms ? m->status.started_ms : clock_wall_ms();
    moves_set_state(&m->status, MOVES_COPIES);
    m->notes = true;
    map_edit(m->sentinel, record_leftovers, leftovers_recorded, m);
}

/* This node's server has the new map, so the program has the paused clients redirected here. */
static void
finish_move(struct slot_move *m)
{
    m->status.pause_ms = clock_ms() - m->handover_ms;
    m->status.left = 0;
    moves_set_state(&m->status, MOVES_ENDS);
    moves_program_send_last(&m->program, "done\n");
    if (!m->program.pid)
        end_move(m, MOVES_DONE);
}

static void
forget_old(struct moves *all)
{
    unsigned n = 0;
    for (struct slot_move **place = &all->first, *m; (m = *place);) {
        n += is_over(m);
        if (n <= KEPT || !is_over(m) || m->program.pid || m->notes) {
            place = &m->next;
            continue;
        }
        *place = m->next;
        moves_program_close(&m->program);
        free(m);
    }
}

/* Adds a move for those of the slots that the group `from` owns. */
static struct slot_move *
add(struct sentinel *s, const char *from, const struct slot_set *slots)
{
    struct slot_move *m = need(sizeof *m);
    const struct stored_node *primary = node_primary(s, from);
    *m = (struct slot_move){.next = s->node->moves->first, .sentinel = s};
    m->not_before_ms = clock_ms();
    m->status.created_ms = clock_wall_ms();
    moves_set_state(&m->status, MOVES_WAITS);
    m->program = (struct moves_program){
        .loop = s->loop, .on_output = take_line, .ended = program_ended, .arg = m};
    moves_program_open(&m->program);
    sentinel_make_id(m->status.id);
    memcpy(m->status.dest, s->id, sizeof m->status.dest);
    if (primary)
        memcpy(m->status.source, primary->id, sizeof m->status.source);
    snprintf(m->from, sizeof m->from, "%s", from);
    stored_map_slots(&s->node->map, from, &m->status.slots);
    slot_set_intersect(&m->status.slots, slots);
    s->node->moves->first = m;
    return m;
}

/* until_exit: a move that is over counts while its program still runs. */
static bool
is_moving(const struct sentinel *s, unsigned slot, bool until_exit)
{
    for (const struct slot_move *m = s->node->moves->first; m; m = m->next)
        if ((!is_over(m) || (until_exit && m->program.pid)) && slot_set_has(&m->status.slots, slot))
            return true;
    return false;
}

bool
moves_has(const struct sentinel *s, unsigned slot)
{
    return is_moving(s, slot, false);
}

bool
moves_may_write(const struct sentinel *s, unsigned slot)
{
    return s->node->moves->must_revoke || is_moving(s, slot, true);
}

/* Returns the error reply if this node cannot import the slots, or NULL. */
static const char *
refusal(const struct sentinel *s, const struct slot_set *slots)
{
    const struct stored_map *r = &s->node->map;
    if (s->node->state == NODE_JOINS)
        return "TRYAGAIN This node is still rejoining its cluster";
    if (!node_is_primary(s))
        return "ERR Only a primary can import slots";
    for (int slot = -1; (slot = slot_set_next(slots, slot)) >= 0;) {
        const char *owner = stored_map_owner(r, slot);
        if (!owner)
            return "ERR Some slots have no owner: assign them with CLUSTER ADDSLOTS";
        if (strcmp(owner, node_own_group(s)) == 0)
            return "ERR This node is already the owner of some of the slots";
        if (stored_map_find_mark(r, slot, owner))
            return "ERR Some slots are already being migrated key by key: cancel that with CLUSTER "
                   "SETSLOT STABLE";
        if (moves_has(s, (unsigned)slot))
            return "ERR Some slots are already being imported by this node";
    }
    return NULL;
}

const char *
moves_begin_import(struct sentinel *s, char *const *ranges, const char **why)
{
    const struct stored_map *r = &s->node->map;
    struct slot_set slots = {{0}};
    const struct slot_move *m = NULL;
    int first, last;
    for (; *ranges; ranges++)
        if (stored_map_read_range(*ranges, &first, &last))
            for (; first <= last; first++)
                slot_set_add(&slots, (unsigned)first);
    *why = slot_set_count(&slots) ? refusal(s, &slots) : "ERR Invalid or out of range slot";
    for (int slot = -1; !*why && (slot = slot_set_next(&slots, slot)) >= 0;)
        if (!moves_has(s, (unsigned)slot))
            m = add(s, stored_map_owner(r, slot), &slots);
    forget_old(s->node->moves);
    return m ? m->status.id : NULL;
}

static struct slot_move *
find(const struct sentinel *s, const char *id, size_t len)
{
    struct slot_move *m = s->node->moves->first;
    while (m && (len != SENTINEL_ID || memcmp(m->status.id, id, len) != 0))
        m = m->next;
    return m;
}

static bool
cancel(struct slot_move *m)
{
    if (m->status.state >= MOVES_COMMITS)
        return false; /* it is already committing */
    end_move(m, MOVES_CANCELED);
    moves_program_send_last(&m->program, "stop\n"); /* the program may be about to wait for input */
    moves_program_signal(&m->program, SIGTERM);
    return true;
}

bool
moves_cancel(struct sentinel *s, const char *id, bool leave, unsigned *n)
{
    struct moves *all = s->node->moves;
    if (!all->cancels) {
        all->canceled = moves_export_cancel(all->exports, id);
        for (struct slot_move *m = all->first; m && !leave; m = m->next)
            all->canceled += (!id || strcmp(m->status.id, id) == 0) && cancel(m);
    }
    all->cancels = moves_export_cancels(all->exports);
    *n = all->canceled;
    return !all->cancels;
}

/* ---- messages between source and target ------------------------------------------------------ */

bool
moves_begin_export(struct sentinel *s, char *const *words, char *why, size_t size)
{
    struct moves *all = s->node->moves;
    if (!all->asks && !moves_export_ask(all->exports, words, why, size))
        return true;
    all->asks = !moves_export_answered(all->exports, why, size);
    return !all->asks;
}

/* Handles the source's answer to a progress report. */
static void
reported(void *arg, const struct resp_value *v)
{
    const char *state = v->type == RESP_SIMPLE ? strchr(v->text, ' ') : NULL;
    struct slot_move *m = state ? find(arg, v->text, (size_t)(state - v->text)) : NULL;
    if (!m)
        return;
    m->status.heard_ms = clock_wall_ms();
    if (strcmp(state + 1, "cancel") == 0)
        cancel(m);
    else if (is_over(m))
        m->known = strcmp(state + 1, moves_state_name(m->status.state)) == 0;
}

static void
report_to_source(struct slot_move *m)
{
    struct sentinel *s = m->sentinel;
    const struct stored_node *source = stored_map_find(&s->node->map, m->status.source);
    struct buf line;
    if (m->known || !source ||
        (m->reported == m->status.state && clock_ms() - m->reported_ms < REPORT_MS))
        return;
    struct peer *to = peer_links_get(s, source);
    m->known = is_over(m) && clock_wall_ms() - m->status.ended_ms > REPORT_END_MS;
    m->reported = m->status.state;
    m->reported_ms = clock_ms();
    if (peer_pending(to) > UNREAD_MAX)
        return;
    buf_init(&line);
    moves_write(&m->status, true, &line);
    buf_append(&line, "", 1);
    peer_ask(to, reported, s, "SENTINEL", "NODE", "LEAVES", buf_head(&line), NULL);
    buf_destroy(&line);
}

void
moves_answer_leaves(struct client *c, const struct request *q)
{
    char text[MOVES_ANSWER];
    if (moves_export_take_status(c->sentinel->node->moves->exports, q->argv[3], text))
        resp_out_simple(&c->out, text);
    else
        resp_out_error(&c->out, "ERR Invalid slot migration status line");
}

/* Adds a move that its source has requested. NULL: *why is the error reply. */
static struct slot_move *
take_from(struct sentinel *s, const char *source, const struct slot_set *slots, const char **why)
{
    const struct stored_map *r = &s->node->map;
    const struct stored_node *from = stored_map_find(r, source);
    const struct stored_node *primary = from ? node_primary(s, from->group) : NULL;
    *why = primary && primary == from ? refusal(s, slots)
                                      : "ERR The requesting node is not a primary";
    for (int slot = -1; !*why && (slot = slot_set_next(slots, slot)) >= 0;)
        if (!stored_map_is_owner(r, slot, from->group))
            *why = "ERR Some slots belong to another node";
    return *why ? NULL : add(s, from->group, slots);
}

void
moves_answer_take(struct client *c, const struct request *q)
{
    struct sentinel *s = c->sentinel;
    struct slot_move *m = find(s, q->argv[3], q->len[3]);
    struct slot_set slots;
    struct buf line;
    const char *why = "ERR Invalid migration ID or slot list";
    if (!m && q->len[3] == SENTINEL_ID && is_sentinel_id(q->argv[3]) &&
        slot_set_read(&slots, q->argv[5], q->len[5]))
        m = take_from(s, q->argv[4], &slots, &why);
    if (!m) {
        resp_out_error(&c->out, why);
        return;
    }
    memcpy(m->status.id, q->argv[3], SENTINEL_ID);
    forget_old(s->node->moves);
    buf_init(&line);
    moves_write(&m->status, true, &line);
    resp_out_bulk(&c->out, buf_head(&line), buf_pending(&line));
    buf_destroy(&line);
}

/* ---- listing moves --------------------------------------------------------------------------- */

struct shown {
    const struct moves_status *status;
    bool leaves;
};

/* Unfinished moves come first, because a long list is truncated. */
static int
compare(const void *one, const void *two)
{
    const struct moves_status *a = ((const struct shown *)one)->status;
    const struct moves_status *b = ((const struct shown *)two)->status;
    if (moves_is_over(a) != moves_is_over(b))
        return moves_is_over(a) - moves_is_over(b);
    return (a->created_ms < b->created_ms) - (a->created_ms > b->created_ms);
}

void
moves_describe(const struct sentinel *s, const char *id, struct buf *out)
{
    const struct moves *all = s->node->moves;
    struct shown *list = NULL;
    size_t n = 0;
    for (const struct slot_move *m = all->first; m; m = m->next) {
        list = need_more(list, (n + 1) * sizeof *list);
        list[n++] = (struct shown){&m->status, false};
    }
    for (const struct moves_status *f = NULL; (f = moves_export_next(all->exports, f));) {
        list = need_more(list, (n + 1) * sizeof *list);
        list[n++] = (struct shown){f, true};
    }
    if (n > 0)
        qsort(list, n, sizeof *list, compare);
    for (size_t i = 0; i < n; i++)
        if (!id || strcmp(list[i].status->id, id) == 0)
            moves_write(list[i].status, list[i].leaves, out);
    free(list);
}

/* ---- turns ----------------------------------------------------------------------------------- */

void
moves_turn(struct sentinel *s)
{
    struct slot_move *next = NULL;
    bool runs = false;
    for (struct slot_move *m = s->node->moves->first; m; m = m->next) {
        try_handover(m);
        if (m->status.state == MOVES_SENDS_MAP && own_server_has_map(s, m->version))
            finish_move(m);
        if (!has_attempt(m) && clock_ms() - m->over_ms > STOP_MS)
            moves_program_signal(&m->program, SIGKILL); /* it waits for a server that hangs */
        /* clients wait: run a turn after each event */
        s->hurries |= m->status.state == MOVES_SENDS_MAP;
        runs |= m->program.pid != 0 || m->notes || has_attempt(m);
        if (m->status.state == MOVES_WAITS && clock_ms() >= m->not_before_ms)
            next = m; /* the oldest */
        report_to_source(m);
    }
    if (s->node->moves->must_revoke)
        revoke_writes(s);
    else if (next && !runs)
        begin_move(next);
    moves_saved_turn(s->node->moves->saved);
    moves_cleanup_turn(s->node->moves->cleanup);
    moves_export_turn(s->node->moves->exports);
}

void
moves_open(struct sentinel *s)
{
    s->node->moves = need(sizeof *s->node->moves);
    s->node->moves->must_revoke = true;
    s->node->moves->exports = moves_export_open(s);
    s->node->moves->cleanup = moves_cleanup_open(s);
    s->node->moves->saved = moves_saved_open(s);
}

void
moves_close(struct sentinel *s)
{
    for (struct slot_move *m = s->node->moves->first, *next; m; m = next) {
        next = m->next;
        moves_program_close(&m->program);
        free(m);
    }
    moves_export_close(s->node->moves->exports);
    moves_saved_close(s->node->moves->saved);
    moves_cleanup_close(s->node->moves->cleanup);
    free(s->node->moves);
}
