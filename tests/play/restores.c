/* restores.c - see restores.h. */
#include "tests/play/restores.h"

#include <string.h>

#include "lib/topology/backup_rule.h"
#include "lib/base/xassert.h"
#include "tests/play/judge.h"
#include "tests/play/play.h"
#include "tests/play/voter.h"

#define TEXTS 12 /* distinct arguments; fewer than the receipts that the data can hold */
#define ORDERS 64
#define WRITES 4096
#define OPERATOR NODES /* the tool of kvstash-cli restore */
#define NOBODY (-1)
#define WINDOW_MOST ((RESTORE_WINDOW_S + 10) * SECOND) /* on the slowest clock */

/* ---- data ------------------------------------------------------------------------------------ */

/* The state of the data after one write of a restore. */
struct content {
    struct history at;
    struct restore_receipts receipts;
    bool marked;
    /* ---- the model ---- */
    uint64_t closed;   /* orders that must not replace these data; bits */
    uint64_t restored; /* those of them that were carried out */
    unsigned marker;   /* the disk of the member that has set the mark; 0: the operator has */
    unsigned order;    /* the order for which the mark was set */
};
static struct content writes[WRITES];
static unsigned written;

static const struct content *
content_of(struct history log)
{
    static const struct content none;
    for (unsigned k = written; k-- > 0;)
        if (history_shared(log, writes[k].at) == writes[k].at.end)
            return &writes[k];
    return &none;
}

static struct content *
write_on(int primary)
{
    struct history *log = &group.server[primary].log;
    xassert(written < WRITES);
    writes[written] = *content_of(*log);
    log->end++;
    writes[written].at = *log;
    return &writes[written++];
}

/* ---- servers and their tools ----------------------------------------------------------------- */

/* The file that an argument names, on storage that the members share. */
static struct path {
    uint64_t file;
    struct restore_receipts stated;
    unsigned order;
} paths[TEXTS + 1];
static unsigned texts, orders, disks;
static uint64_t numbers; /* the last ID given to a file or a receipt */

enum step { ENDED, LOOKS, CHECKS, IMPORTS, AWAITS };

static struct tool {
    /* ---- the member's configuration, and kvstash.restored ---- */
    unsigned text; /* 0: it has no argument */
    bool lacks_file;
    unsigned disk;
    struct {
        uint64_t argument, receipt, file;
    } note;
    /* ---- its process ---- */
    /* since when it serves, on its own clock and in true time; 0: it has not served */
    int64_t served_at, served_world;
    bool undecided;
    struct backup_order order;
    struct restore_receipts stated;
    unsigned number; /* of the operator's order */
    enum step step;
    int primary;
    uint64_t token;
    unsigned life; /* of that primary */
    int64_t until;
    struct restore_receipt receipt;
    struct history awaited;
} tools[NODES + 1];

void
restores_begin(void)
{
    memset(tools, 0, sizeof tools);
    written = texts = orders = disks = 0;
    numbers = 0;
    for (int i = 0; i < NODES; i++)
        tools[i].disk = ++disks;
}

void
restores_note_start(int i, bool new_disk)
{
    struct tool *t = &tools[i];
    if (new_disk) {
        memset(&t->note, 0, sizeof t->note);
        t->disk = ++disks;
    }
    const uint64_t file = t->text == 0 || t->lacks_file ? 0 : paths[t->text].file;
    const bool spent = t->note.argument == t->text;
    t->served_at = 0;
    t->undecided = t->text != 0 && !spent;
    t->step = t->text != 0 ? LOOKS : ENDED;
    t->number = paths[t->text].order;
    t->order = (struct backup_order){.argument = t->text,
        .file = file,
        .spent = spent,
        .released = spent ? 0 : t->note.receipt,
        .is_new_file = spent && file != 0 && t->note.file != 0 && file != t->note.file};
    t->stated = paths[t->text].stated;
}

void
restores_note_end(int i)
{
    struct tool *t = &tools[i];
    t->step = ENDED;
    if (t->undecided || written == 0)
        return;
    const uint64_t newest = content_of(group.server[i].log)->receipts.all[0].id;
    t->note.receipt = newest ? newest : t->note.receipt;
    t->note.file = t->note.argument == t->order.argument ? t->note.file : 0;
    t->note.argument = t->order.argument;
}

static void
note_decision(struct tool *t, uint64_t file)
{
    t->undecided = false;
    t->note.argument = t->order.argument;
    t->note.file = file;
}

static bool
reaches(int tool, int i)
{
    return voter_runs(i) && (tool == OPERATOR || (world_hears(tool, i) && world_hears(i, tool)));
}

static int64_t
served_s(int i)
{
    return tools[i].served_at ? (world_clock(i) - tools[i].served_at) / SECOND : -1;
}

static bool
is_connected(const struct tool *t)
{
    const struct voter *primary = &group.server[t->primary];
    return t->step > LOOKS && !primary->dead && primary->life == t->life &&
        primary->v.primary_token == t->token;
}

static bool
has_run(int primary)
{
    for (const struct tool *t = tools; t <= &tools[OPERATOR]; t++)
        if (t->primary == primary && t->step < AWAITS && is_connected(t))
            return true;
    return false;
}

static enum backup_verdict
decide(int i)
{
    struct tool *t = &tools[i];
    const struct content *now = content_of(group.server[t->primary].log);
    struct backup_group g = {.runs = has_run(t->primary),
        .marked = now->marked,
        .has_keys = odds(80),
        .receipts = now->receipts,
        .served_s = -1};
    for (int k = 0; k < group.n; k++) {
        if (!reaches(i, k) || (k != t->primary && !(group.server[i].desired >> k & 1)))
            continue;
        g.served_s = served_s(k) > g.served_s ? served_s(k) : g.served_s;
        g.spent |= !tools[k].undecided && tools[k].order.argument == t->order.argument;
    }
    const struct backup_decision d = backup_decide(&(struct backup_facts){
        .order = &t->order, .stated = &t->stated, .group = &g, .new_id = ++numbers});
    const enum backup_verdict verdict = d.verdict;
    t->receipt = d.receipt;
    const bool is_own = now->marked && now->marker == t->disk && now->order == t->number;
    if (is_own && !g.runs && t->undecided && t->order.file != 0 && verdict != BACKUP_COUNTS)
        judge_fail(&tally.nobody, "%d does not finish its own restore", i);
    return verdict;
}

static void
judge_restore(int i)
{
    const struct tool *t = &tools[i];
    const struct content *now = content_of(group.server[t->primary].log);
    if (now->closed >> t->number & 1)
        judge_fail(&tally.lost, "the forgotten argument of %d replaces newer data", i);
    if (!now->marked && tools[t->primary].served_at != 0 &&
        world_now() - tools[t->primary].served_world > WINDOW_MOST)
        judge_fail(&tally.lost, "the argument of %d replaces the data of a running group", i);
    tally.resumed += now->marked;
}

static void
write_receipt(struct tool *t)
{
    struct content *next = write_on(t->primary);
    if (t->order.file != 0 && t->receipt.id == numbers)
        next->closed |= UINT64_C(1) << t->number;
    restore_receipts_add(&next->receipts, t->receipt);
    t->awaited = next->at;
    t->step = AWAITS;
    tally.refused++;
}

static void
count_faults(void)
{
    bool is_cut = false, is_down = false;
    for (int a = 0; a < group.n; a++) {
        is_down |= is_member(a) && !voter_runs(a);
        for (int b = 0; b < group.n; b++)
            is_cut |= is_member(a) && is_member(b) && !world_hears(a, b);
    }
    tally.on_broken_network += is_cut;
    tally.without_member += is_down;
}

static void
look_for_primary(int i)
{
    struct tool *t = &tools[i];
    int primary = 0;
    while (primary < group.n && !(reaches(i, primary) && voter_answers(primary)))
        primary++;
    if (primary == group.n)
        return;
    t->primary = primary;
    t->token = group.server[primary].v.primary_token;
    t->life = group.server[primary].life;
    const enum backup_verdict verdict = i == OPERATOR ? BACKUP_COUNTS : decide(i);
    if (verdict == BACKUP_SPENT || verdict == BACKUP_LATE)
        write_receipt(t);
    if (verdict != BACKUP_COUNTS)
        return;
    trace("%d begins a restore on %d", i, primary);
    count_faults();
    for (struct tool *other = tools; i == OPERATOR && other < t; other++)
        if (other->primary == primary && other->step > LOOKS)
            other->step = LOOKS;
    if (i != OPERATOR)
        judge_restore(i);
    t->step = CHECKS;
    t->until = world_now() + between(0, SECOND);
}

static void
write_step(int i)
{
    struct tool *t = &tools[i];
    struct content *next = write_on(t->primary);
    next->marked = t->step == CHECKS;
    next->marker = t->disk;
    next->order = t->number;
    t->step = next->marked ? IMPORTS : AWAITS;
    t->until = world_now() + between(0, (group.large ? 90 : 3) * SECOND);
    t->awaited = next->at;
    trace("%d %s on %d", i, next->marked ? "sets the mark" : "ends its restore", t->primary);
    tally.restores += !next->marked;
    if (next->marked || i == OPERATOR)
        return;
    restore_receipts_add(&next->receipts, t->receipt);
    next->closed |= UINT64_C(1) << t->number;
    next->restored |= UINT64_C(1) << t->number;
}

static void
step_tool(int i)
{
    struct tool *t = &tools[i];
    if (t->step > LOOKS && (!is_connected(t) || (!reaches(i, t->primary) && odds(10))))
        t->step = i == OPERATOR && odds(30) ? ENDED : LOOKS;
    if (t->step == LOOKS)
        look_for_primary(i);
    if (t->step <= LOOKS || !reaches(i, t->primary) || !voter_answers(t->primary))
        return;
    if (t->step == AWAITS && judge_is_confirmed(t->awaited)) {
        t->step = ENDED;
        note_decision(t, t->order.file);
    } else if (t->step != AWAITS && world_now() >= t->until &&
        (t->step == CHECKS || judge_is_confirmed(t->awaited))) {
        write_step(i);
    }
}

void
restores_tick(void)
{
    for (int i = 0; i < group.n; i++) {
        struct tool *t = &tools[i];
        if (t->served_at == 0 && voter_runs(i) &&
            (voter_answers(i) || group.server[i].link.state == LINK_STREAMS)) {
            t->served_at = world_clock(i);
            t->served_world = world_now();
        }
    }
    for (int i = 0; i < group.n; i++) {
        struct tool *t = &tools[i];
        if (t->step == ENDED || !voter_runs(i))
            continue;
        step_tool(i);
        if (t->undecided && served_s(i) > RESTORE_WINDOW_S && !has_run(i) &&
            !content_of(group.server[i].log)->marked)
            note_decision(t, 0);
    }
    if (tools[OPERATOR].step != ENDED)
        step_tool(OPERATOR);
}

/* ---- operators ------------------------------------------------------------------------------- */

/* Stores a new backup of other servers under the path `text`. Stops the members in `some`, and all
 * that already have this argument; they use it at their next start. Returns the order's number. */
static unsigned
give_order(unsigned text, unsigned some)
{
    trace("%x get the argument %u, for order %u", some, text, orders + 1);
    for (int i = 0; i < group.n; i++) {
        if (!(some >> i & 1) && tools[i].text != text)
            continue;
        voter_end(i, AFTER_SHUTDOWN);
        tools[i].text = text;
        tools[i].lacks_file = i != __builtin_ctz(some) && odds(30);
    }
    paths[text] = (struct path){.file = ++numbers, .order = ++orders};
    return orders;
}

static void
start_in_any_order(int64_t within)
{
    for (int i = 0; i < group.n; i++)
        play_restart_in(i, between(MS, within));
}

/* The nightly backup overwrites the files of all arguments that the group has used. */
static void
back_up(void)
{
    const int primary = play_primary();
    const struct content *now = content_of(group.server[primary < 0 ? 0 : primary].log);
    for (unsigned text = 1; text <= texts && primary >= 0 && !now->marked; text++) {
        if (!(now->closed >> paths[text].order & 1))
            continue;
        trace("a backup of %d overwrites the file of argument %u", primary, text);
        paths[text].file = ++numbers;
        paths[text].stated = now->receipts;
    }
}

static unsigned
some_members(void)
{
    const unsigned some = (unsigned)between(0, 1 << group.n) & group.members;
    return some ? some : group.members;
}

void
restores_play(void)
{
    if (orders == ORDERS - 1 || written > WRITES / 2)
        return;
    if (odds(20)) {
        tools[OPERATOR].step = LOOKS;
    } else if (odds(40)) {
        back_up();
    } else if (odds(30)) {
        for (int i = 0; i < group.n; i++)
            tools[i].text = odds(80) ? 0 : tools[i].text;
    } else {
        const bool is_new = texts == 0 || (texts < TEXTS && odds(40));
        give_order(is_new ? ++texts : (unsigned)between(1, texts + 1), some_members());
        for (int i = 0, all = odds(60); i < group.n && all; i++)
            voter_end(i, odds(80) ? AFTER_SHUTDOWN : AFTER_POWER_CUT);
        start_in_any_order(8 * SECOND);
    }
}

static bool
has_restored(unsigned order)
{
    const int primary = play_primary();
    return primary >= 0 && (content_of(group.server[primary].log)->restored >> order & 1);
}

void
restores_start_from_backup(void)
{
    if (group.large || group.changes || texts == TEXTS || orders == ORDERS - 1)
        return;
    tally.faults++;
    world_heal();
    world_calm(true);
    tools[OPERATOR].step = ENDED;
    for (int i = 0; i < group.n; i++) {
        voter_start(i);
        voter_end(i, AFTER_SHUTDOWN);
        tools[i].text = 0;
    }
    const unsigned order = give_order(++texts, some_members());
    const int64_t until = world_now() + RESTORE_WINDOW_S * SECOND;
    start_in_any_order(odds(50) ? SECOND : 30 * SECOND);
    while (!has_restored(order) && world_now() < until && !judge_has_failed)
        play_run(SECOND / 2);
    if (!has_restored(order))
        judge_fail(&tally.nobody, "nobody leads with the backup");
    for (int i = 0; i < group.n; i++)
        voter_start(i);
    world_calm(false);
}
