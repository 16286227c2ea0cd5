/* moves.c - see moves.h. */
#include "sentinel/node/slots/moves.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/front/client.h"
#include "sentinel/groups/groups.h"
#include "sentinel/node/home.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/mesh.h"
#include "sentinel/node/slots/moves_away.h"
#include "sentinel/node/slots/moves_program.h"
#include "sentinel/node/slots/moves_saved.h"
#include "sentinel/node/slots/moves_sweep.h"
#include "sentinel/node/node_change.h"
#include "sentinel/node/node_leaders.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/tls.h"
#include "sentinel/node/slots/libraries.h"
#include "sentinel/node/slots/strays.h"

#define KEPT 32u /* moves that have ended */
#define RETRIES_MAX 5u
#define RETRY_MS 2000
#define SAVED_MS 100    /* between two looks at whether the owner has saved */
#define TELL_MS 200     /* from one message to the other node's agent to the next, */
#define TOLD_MS 60000   /* and for so long after the end */
#define UNREAD_MAX 100u /* messages that it has not answered */

struct slot_move {
    struct slot_move *next; /* an older one */
    struct sentinel *sentinel;
    struct moves_facts facts;
    char from[SENTINEL_ID + 1]; /* the group that has the slots */
    int64_t hands_ms;           /* since when clients wait; this and what follows: monotonic */
    int64_t not_before_ms;
    int64_t near_ms;       /* since when the program waits for `go`; 0: it does not */
    int64_t told_ms;       /* when the other node's agent was last told of it, */
    enum moves_state told; /* and what */
    bool known;            /* that one knows how it ended */
    /* of the roster, and of the other and the own group, before clients waited: if they have changed
     * since, the other node may have served the slots again, or another one may lead here */
    int64_t strikes;
    uint64_t epoch, own_epoch;
    bool notes;       /* the engine is asked to note that copies may stay here */
    bool proposed;    /* the engine may have been asked to give the slots to this group */
    uint64_t version; /* of the map that has the slots here */
    struct moves_program program;
    char receipt[ROSTER_RECEIPT]; /* "": the source need not wait for a save (moves_saved.h) */
};

struct moves {
    struct slot_move *first; /* the newest */
    struct moves_away *away; /* the other way round */
    struct moves_sweep *sweep;
    struct moves_saved *saved;
    bool asks;         /* other nodes have been asked to take slots, */
    bool cancels;      /* or to stop; */
    unsigned canceled; /* so many moves are to end */
};

static bool
is_over(const struct slot_move *m)
{
    return moves_is_over(&m->facts);
}

static void
end(struct slot_move *m, enum moves_state state)
{
    moves_enter(&m->facts, state);
    if (state == MOVES_FAILED)
        log_warning("importing slots from %.8s failed: %s", m->facts.source, m->facts.why);
    else if (state == MOVES_DONE)
        log_notice("imported %u slots from %.8s; their clients waited for %" PRId64 " ms",
            slot_set_count(&m->facts.slots), m->facts.source, m->facts.pause_ms);
}

/* ---- the program ----------------------------------------------------------------------------- */

/* Some times; then it has failed. */
static void
try_again(struct slot_move *m)
{
    if (m->facts.retries == RETRIES_MAX) {
        end(m, MOVES_FAILED);
        return;
    }
    m->facts.retries++;
    m->near_ms = 0;
    m->facts.left = 0;
    moves_enter(&m->facts, MOVES_WAITS);
    m->not_before_ms = clock_ms() + RETRY_MS;
}

static void
program_ended(void *arg, const char *why)
{
    struct slot_move *m = arg;
    if (is_over(m))
        return; /* the reason is known, and the program only says what it was told */
    if (why)
        moves_note(&m->facts, "%s", why);
    if (m->facts.state == MOVES_ENDS)
        end(m, MOVES_DONE);
    else if (m->facts.state < MOVES_CHANGES)
        try_again(m);
    /* else the change that is under way decides */
}

static const char *
change(struct sentinel *s, struct roster *r, void *arg)
{
    struct slot_move *m = arg;
    const char *own = node_group_in(s, r);
    const struct roster_node *leader = node_leader(s, m->from);
    if (m->facts.state != MOVES_CHANGES || r->strikes != m->strikes ||
        node_epoch_of(s, m->from) != m->epoch || clock_ms() - m->hands_ms > MOVES_CONSENT_MS)
        return "ERR the slot handover expired before it was recorded";
    if (!node_leads(s) || node_epoch_of(s, own) != m->own_epoch)
        return "ERR this node is no longer a primary, or was re-elected during the migration";
    struct roster_unsaved unsaved = {0};
    memcpy(unsaved.id, m->facts.id, sizeof unsaved.id);
    memcpy(unsaved.receipt, m->receipt, sizeof unsaved.receipt);
    for (int slot = -1; (slot = slot_set_next(&m->facts.slots, slot)) >= 0;) {
        if (roster_is_owner(r, slot, own))
            continue;
        if (!roster_is_owner(r, slot, m->from) || !leader ||
            strcmp(leader->id, m->facts.source) != 0)
            return "ERR the slots have another owner now";
        roster_give(r, slot, own);
        roster_add_leftover(r, m->from, (unsigned)slot);
        slot_set_add(&unsaved.slots, (unsigned)slot);
    }
    if (m->receipt[0])
        roster_add_unsaved(r, &unsaved);
    m->proposed = true;
    return NULL;
}

static void
changed(struct sentinel *s, void *arg, const char *wrong)
{
    struct slot_move *m = arg;
    if (wrong && m->proposed) /* the engine may have taken it all the same */
        moves_sweep_doubt(s->node->moves->sweep);
    if (wrong) {
        moves_program_answer(&m->program, m->proposed ? "" : "stop\n");
        moves_note(&m->facts, "%s", wrong);
        end(m, MOVES_FAILED);
        return;
    }
    moves_enter(&m->facts, MOVES_TELLS);
    m->version = home_touch(s);
    s->hurries = true;
}

/* One move runs at a time. A server of 0.9.0 answers with an error. */
static void
take_receipt(void *arg, const struct resp_value *v)
{
    const struct sentinel *s = arg;
    const bool has = v->type == RESP_BULK && v->len < ROSTER_RECEIPT;
    for (struct slot_move *m = s->node->moves->first; m; m = m->next)
        if (m->facts.state == MOVES_HANDS || m->facts.state == MOVES_CHANGES)
            snprintf(
                m->receipt, sizeof m->receipt, "%.*s", has ? (int)v->len : 0, has ? v->text : "");
}

/* Only now the other node lets clients wait: so whatever takes the slots back comes later. */
static void
let_hand(struct slot_move *m)
{
    const struct sentinel *s = m->sentinel;
    m->hands_ms = clock_ms();
    m->strikes = s->node->roster.strikes;
    m->epoch = node_epoch_of(s, m->from);
    m->own_epoch = node_epoch_of(s, node_own_group(s));
    moves_enter(&m->facts, MOVES_HANDS);
    snprintf(
        m->receipt, sizeof m->receipt, "0"); /* if the answer is late, the source still waits */
    home_order(m->sentinel, take_receipt, m->sentinel, "RECEIVED", &m->facts.slots, NULL);
    moves_program_say(&m->program, "go\n");
}

/* Libraries come last, so that those are included which were loaded during the copy. */
static void
try_to_hand(struct slot_move *m)
{
    if (m->facts.state != MOVES_FOLLOWS || m->near_ms == 0)
        return;
    const char *error = libraries_copy_from(m->sentinel, m->from, m->near_ms);
    if (!error)
        return;
    if (error[0])
        moves_note(&m->facts,
            "the target may lack function libraries (run FUNCTION LOAD there): %s", error);
    let_hand(m);
}

/* The keys are here, and clients wait. */
static void
begin_change(struct slot_move *m)
{
    moves_enter(&m->facts, MOVES_CHANGES);
    node_change_led(m->sentinel, m->from, change, changed, m);
}

/* What the program says (cli/transfer/take_slots.h). */
static void
take_line(void *arg, const char *line)
{
    struct slot_move *m = arg;
    enum moves_state state = m->facts.state;
    if (state == MOVES_COPIES && strncmp(line, "copied ", 7) == 0)
        moves_enter(&m->facts, MOVES_FOLLOWS);
    else if (state == MOVES_FOLLOWS && strncmp(line, "behind ", 7) == 0)
        m->facts.left = strtoull(line + 7, NULL, 10);
    else if (state == MOVES_FOLLOWS && strcmp(line, "near") == 0)
        m->near_ms = clock_ms();
    else if (state == MOVES_HANDS && strcmp(line, "ready") == 0)
        begin_change(m);
    try_to_hand(m);
}

/* "host:port" */
static void
put_address(const struct sentinel *s, const struct roster_node *n, char text[ENDPOINT_TEXT])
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
words(const struct sentinel *s, const struct roster_node *source, const struct slot_set *wanted)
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
start(struct slot_move *m, const struct roster_node *source)
{
    char **argv = words(m->sentinel, source, &m->facts.slots);
    bool good = moves_program_start(&m->program, argv, m->sentinel->node->password);
    int why = errno;
    names_clear(&argv);
    errno = why;
    return good;
}

/* ---- the list -------------------------------------------------------------------------------- */

/* Before the first key comes: if all dies then, the next agent knows what was left here (moves_sweep.h). */
static const char *
note(struct sentinel *s, struct roster *r, void *arg)
{
    const struct slot_move *m = arg;
    const char *own = node_group_in(s, r);
    for (int slot = -1; (slot = slot_set_next(&m->facts.slots, slot)) >= 0;) {
        if (roster_leaves(r, slot)) /* keys that came so would be deleted with the copies */
            return "some of the slots are now being migrated key by key";
        if (roster_owner(r, slot) && !roster_is_owner(r, slot, own))
            roster_add_leftover(r, own, (unsigned)slot);
    }
    return roster_find(r, s->id) ? NULL : "this node is no longer a member of the cluster";
}

static void
noted(struct sentinel *s, void *arg, const char *wrong)
{
    struct slot_move *m = arg;
    const struct roster_node *source = roster_find(&s->node->roster, m->facts.source);
    m->notes = false;
    for (int slot = -1; !wrong && (slot = slot_set_next(&m->facts.slots, slot)) >= 0;)
        imports_drop(s, slot); /* else copies of a broken move would stay */
    if (is_over(m) || (!wrong && source && start(m, source)))
        return;
    if (wrong || !source)
        moves_note(&m->facts, "%s", wrong ? wrong : "the source node has left the cluster");
    else
        moves_note(&m->facts, "cannot start the migration process: %s", strerror(errno));
    try_again(m);
}

static bool
has_only_saved_copy(const struct sentinel *s, const struct slot_set *slots)
{
    const struct roster *r = &s->node->roster;
    for (int slot = -1; (slot = slot_set_next(slots, slot)) >= 0;)
        if (roster_is_unsaved(r, (unsigned)slot) && roster_has_leftover(r, node_own_group(s), slot))
            return true;
    return false;
}

static void
begin(struct slot_move *m)
{
    const struct sentinel *s = m->sentinel;
    const struct roster_node *source = node_leader(s, m->from);
    if (!source || !node_leads(s)) {
        moves_note(
            &m->facts, "%s", source ? "this node is not a primary" : "no primary owns the slots");
        end(m, MOVES_FAILED);
        return;
    }
    if (has_only_saved_copy(s, &m->facts.slots)) {
        moves_note(&m->facts, MOVES_SAVED_AWAITED);
        m->not_before_ms = clock_ms() + SAVED_MS;
        return;
    }
    if (strcmp(m->facts.why, MOVES_SAVED_AWAITED) == 0)
        m->facts.why[0] = '\0';
    if (!strays_are_counted(m->sentinel, m->not_before_ms)) {
        m->sentinel->hurries = true;
        return;
    }
    if (strays_are_in(s, &m->facts.slots)) {
        moves_note(&m->facts,
            "the target has stray keys in these slots, which would be deleted: first "
            "run " STRAYS_REMEDY);
        end(m, MOVES_FAILED);
        return;
    }
    memcpy(m->facts.source, source->id, sizeof m->facts.source);
    m->facts.started_ms = m->facts.started_ms ? m->facts.started_ms : clock_wall_ms();
    moves_enter(&m->facts, MOVES_COPIES);
    m->notes = true;
    node_change(m->sentinel, note, noted, m);
}

/* The own server goes by the new map: the program sends the waiting clients here. */
static void
finish(struct slot_move *m)
{
    m->facts.pause_ms = clock_ms() - m->hands_ms;
    m->facts.left = 0;
    moves_enter(&m->facts, MOVES_ENDS);
    moves_program_answer(&m->program, "done\n");
    if (!m->program.pid)
        end(m, MOVES_DONE);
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

/* The slots of one group, in a move of their own. */
static struct slot_move *
add(struct sentinel *s, const char *from, const struct slot_set *slots)
{
    struct slot_move *m = need(sizeof *m);
    const struct roster_node *leader = node_leader(s, from);
    *m = (struct slot_move){.next = s->node->moves->first, .sentinel = s};
    m->not_before_ms = clock_ms();
    m->facts.created_ms = clock_wall_ms();
    moves_enter(&m->facts, MOVES_WAITS);
    m->program = (struct moves_program){
        .loop = s->loop, .heard = take_line, .ended = program_ended, .arg = m};
    moves_program_open(&m->program);
    sentinel_make_id(m->facts.id);
    memcpy(m->facts.dest, s->id, sizeof m->facts.dest);
    if (leader)
        memcpy(m->facts.source, leader->id, sizeof m->facts.source);
    snprintf(m->from, sizeof m->from, "%s", from);
    roster_slots(&s->node->roster, from, &m->facts.slots);
    slot_set_keep(&m->facts.slots, slots);
    s->node->moves->first = m;
    return m;
}

bool
moves_has(const struct sentinel *s, unsigned slot)
{
    for (const struct slot_move *m = s->node->moves->first; m; m = m->next)
        if (!is_over(m) && slot_set_has(&m->facts.slots, slot))
            return true;
    return false;
}

bool
moves_may_write(const struct sentinel *s, unsigned slot)
{
    for (const struct slot_move *m = s->node->moves->first; m; m = m->next)
        if ((!is_over(m) || m->program.pid) && slot_set_has(&m->facts.slots, slot))
            return true;
    return false;
}

/* What speaks against it; NULL: nothing. */
static const char *
refusal(const struct sentinel *s, const struct slot_set *slots)
{
    const struct roster *r = &s->node->roster;
    if (s->node->state == NODE_JOINS)
        return "TRYAGAIN This node is still rejoining its cluster";
    if (!node_leads(s))
        return "ERR Only a primary can import slots";
    for (int slot = -1; (slot = slot_set_next(slots, slot)) >= 0;) {
        const char *owner = roster_owner(r, slot);
        if (!owner)
            return "ERR Some slots have no owner: assign them with CLUSTER ADDSLOTS";
        if (strcmp(owner, node_own_group(s)) == 0)
            return "ERR This node is already the owner of some of the slots";
        if (roster_marked(r, slot, owner))
            return "ERR Some slots are already being migrated key by key: cancel that with CLUSTER "
                   "SETSLOT STABLE";
        if (moves_has(s, (unsigned)slot))
            return "ERR Some slots are already being imported by this node";
    }
    return NULL;
}

const char *
moves_take(struct sentinel *s, char *const *ranges, const char **why)
{
    const struct roster *r = &s->node->roster;
    struct slot_set slots = {{0}};
    const struct slot_move *m = NULL;
    int first, last;
    for (; *ranges; ranges++)
        if (roster_read_range(*ranges, &first, &last))
            for (; first <= last; first++)
                slot_set_add(&slots, (unsigned)first);
    *why = slot_set_count(&slots) ? refusal(s, &slots) : "ERR Invalid or out of range slot";
    for (int slot = -1; !*why && (slot = slot_set_next(&slots, slot)) >= 0;)
        if (!moves_has(s, (unsigned)slot))
            m = add(s, roster_owner(r, slot), &slots);
    forget_old(s->node->moves);
    return m ? m->facts.id : NULL;
}

static struct slot_move *
find(const struct sentinel *s, const char *id, size_t len)
{
    struct slot_move *m = s->node->moves->first;
    while (m && (len != SENTINEL_ID || memcmp(m->facts.id, id, len) != 0))
        m = m->next;
    return m;
}

static bool
cancel(struct slot_move *m)
{
    if (m->facts.state >= MOVES_CHANGES)
        return false; /* it is nearly done */
    end(m, MOVES_CANCELED);
    moves_program_answer(&m->program, "stop\n"); /* it may be about to ask */
    moves_program_stop(&m->program);
    return true;
}

bool
moves_cancel(struct sentinel *s, const char *id, bool leave, unsigned *n)
{
    struct moves *all = s->node->moves;
    if (!all->cancels) {
        all->canceled = moves_away_cancel(all->away, id);
        for (struct slot_move *m = all->first; m && !leave; m = m->next)
            all->canceled += (!id || strcmp(m->facts.id, id) == 0) && cancel(m);
    }
    all->cancels = moves_away_cancels(all->away);
    *n = all->canceled;
    return !all->cancels;
}

/* ---- the nodes that have the slots ----------------------------------------------------------- */

bool
moves_give(struct sentinel *s, char *const *words, char *why, size_t size)
{
    struct moves *all = s->node->moves;
    if (!all->asks && !moves_away_ask(all->away, words, why, size))
        return true;
    all->asks = !moves_away_answered(all->away, why, size);
    return !all->asks;
}

/* The other node's agent has noted how far it is. */
static void
told(void *arg, const struct resp_value *v)
{
    const char *state = v->type == RESP_SIMPLE ? strchr(v->text, ' ') : NULL;
    struct slot_move *m = state ? find(arg, v->text, (size_t)(state - v->text)) : NULL;
    if (!m)
        return;
    m->facts.heard_ms = clock_wall_ms();
    if (strcmp(state + 1, "cancel") == 0)
        cancel(m);
    else if (is_over(m))
        m->known = strcmp(state + 1, moves_state_name(m->facts.state)) == 0;
}

static void
tell(struct slot_move *m)
{
    struct sentinel *s = m->sentinel;
    const struct roster_node *source = roster_find(&s->node->roster, m->facts.source);
    struct buf line;
    if (m->known || !source || (m->told == m->facts.state && clock_ms() - m->told_ms < TELL_MS))
        return;
    struct peer *to = mesh_peer(s, source);
    m->known = is_over(m) && clock_wall_ms() - m->facts.ended_ms > TOLD_MS;
    m->told = m->facts.state;
    m->told_ms = clock_ms();
    if (peer_waits(to) > UNREAD_MAX)
        return;
    buf_init(&line);
    moves_write(&m->facts, true, &line);
    buf_append(&line, "", 1);
    peer_ask(to, told, s, "SENTINEL", "NODE", "LEAVES", buf_head(&line), NULL);
    buf_destroy(&line);
}

void
moves_answer_leaves(struct client *c, const struct request *q)
{
    char text[MOVES_ANSWER];
    if (moves_away_hear(c->sentinel->node->moves->away, q->argv[3], text))
        resp_out_simple(&c->out, text);
    else
        resp_out_error(&c->out, "ERR Invalid slot migration status line");
}

/* The slots that the asker has; NULL: *why. */
static struct slot_move *
take_from(struct sentinel *s, const char *source, const struct slot_set *slots, const char **why)
{
    const struct roster *r = &s->node->roster;
    const struct roster_node *from = roster_find(r, source);
    const struct roster_node *leader = from ? node_leader(s, from->group) : NULL;
    *why = leader && leader == from ? refusal(s, slots)
                                    : "ERR The requesting node is not a primary";
    for (int slot = -1; !*why && (slot = slot_set_next(slots, slot)) >= 0;)
        if (!roster_is_owner(r, slot, from->group))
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
    if (!m && q->len[3] == SENTINEL_ID && strspn(q->argv[3], "0123456789abcdef") == SENTINEL_ID &&
        slot_set_read(&slots, q->argv[5], q->len[5]))
        m = take_from(s, q->argv[4], &slots, &why);
    if (!m) {
        resp_out_error(&c->out, why);
        return;
    }
    memcpy(m->facts.id, q->argv[3], SENTINEL_ID);
    forget_old(s->node->moves);
    buf_init(&line);
    moves_write(&m->facts, true, &line);
    resp_out_bulk(&c->out, buf_head(&line), buf_pending(&line));
    buf_destroy(&line);
}

/* ---- the list -------------------------------------------------------------------------------- */

struct shown {
    const struct moves_facts *facts;
    bool leaves;
};

/* Those that are not over come first: a list that is too long ends early. */
static int
compare(const void *one, const void *two)
{
    const struct moves_facts *a = ((const struct shown *)one)->facts;
    const struct moves_facts *b = ((const struct shown *)two)->facts;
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
        list[n++] = (struct shown){&m->facts, false};
    }
    for (const struct moves_facts *f = NULL; (f = moves_away_next(all->away, f));) {
        list = need_more(list, (n + 1) * sizeof *list);
        list[n++] = (struct shown){f, true};
    }
    if (n > 0)
        qsort(list, n, sizeof *list, compare);
    for (size_t i = 0; i < n; i++)
        if (!id || strcmp(list[i].facts->id, id) == 0)
            moves_write(list[i].facts, list[i].leaves, out);
    free(list);
}

/* ---- turns ----------------------------------------------------------------------------------- */

void
moves_turn(struct sentinel *s)
{
    struct slot_move *next = NULL;
    bool runs = false;
    for (struct slot_move *m = s->node->moves->first; m; m = m->next) {
        try_to_hand(m);
        if (m->facts.state == MOVES_TELLS && home_knows(s, m->version))
            finish(m);
        s->hurries |= m->facts.state == MOVES_TELLS; /* clients wait: a turn behind each event */
        runs |= m->program.pid != 0 || m->notes ||
            (m->facts.state > MOVES_WAITS && m->facts.state < MOVES_DONE);
        if (m->facts.state == MOVES_WAITS && clock_ms() >= m->not_before_ms)
            next = m; /* the oldest */
        tell(m);
    }
    if (next && !runs)
        begin(next);
    moves_saved_turn(s->node->moves->saved);
    moves_sweep_turn(s->node->moves->sweep);
    moves_away_turn(s->node->moves->away);
}

void
moves_open(struct sentinel *s)
{
    s->node->moves = need(sizeof *s->node->moves);
    s->node->moves->away = moves_away_open(s);
    s->node->moves->sweep = moves_sweep_open(s);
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
    moves_away_close(s->node->moves->away);
    moves_saved_close(s->node->moves->saved);
    moves_sweep_close(s->node->moves->sweep);
    free(s->node->moves);
}
