/* test_boot.c - which data a start loads: the rules of boot.h as tables, each combination once. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "master/start/boot.h"

#define DEATH_NS 1000000000000LL /* of the region's server; its last change had ticket 100 */
#define DEATH_MS (DEATH_NS / 1000000)
#define MINUTE_NS 60000000000LL

static struct boot_choice choice;
static struct survey survey;

/* ---- whose a region is ------------------------------------------------------------------------- */

/* The region's directory is ... (columns), and this directory's identity ... (rows): o its own region,
 * p an older (past) one of it, f from before it was emptied (former), n nobody's, - another's. */
Test(boot, whose_region)
{
    /* this one, replaced, covered, there, gone, emptied, unseen, untold */
    static const char *const rows[BOOT_IDENTITIES] = {
        [BOOT_IDENTITY_NEW] = "fn--n---",
        [BOOT_IDENTITY_REGION] = "ooo-oooo",
        [BOOT_IDENTITY_DATA] = "ppp-p--p",
        [BOOT_IDENTITY_OTHER] = "f---n---",
    };
    static const char letters[] = {[BOOT_OWN] = 'o',
        [BOOT_OLDER] = 'p',
        [BOOT_FORMER] = 'f',
        [BOOT_NOBODYS] = 'n',
        [BOOT_OTHERS] = '-'};
    for (int identity = 0; identity < BOOT_IDENTITIES; identity++)
        for (int home = 0; home < BOOT_HOMES; home++) {
            char got = letters[boot_whose(identity, home, true)];
            cr_assert_eq(
                got, rows[identity][home], "identity %d, home %d: %c", identity, home, got);
        }
    /* of an older version's region only the place tells that this directory had it */
    cr_assert_eq(boot_whose(BOOT_IDENTITY_DATA, BOOT_HOME_UNTOLD, false), BOOT_OTHERS);
    cr_assert_eq(boot_whose(BOOT_IDENTITY_REGION, BOOT_HOME_UNTOLD, false), BOOT_OWN);
}

/* ---- region x files x directory ---------------------------------------------------------------- */

/* What a file is, compared with the region. All but the server's own came since its death. */
enum file { ABSENT, OWN, OLDER, NEWER, STRANGE, FOREIGN, FILES };

static void
make_file(struct survey_file *f, enum file what, const char *path)
{
    memset(f, 0, sizeof *f);
    snprintf(f->path, sizeof f->path, "%s", path);
    f->there = f->looks_whole = what != ABSENT;
    f->ours = what != ABSENT && what != FOREIGN;
    f->continued = what == FOREIGN;
    memset(f->lineage, what == STRANGE ? 2 : 1, sizeof f->lineage);
    f->ticket = what == OWN ? 95
        : what == OLDER     ? 50
        : what == NEWER     ? 110
        : what == STRANGE   ? 70
                            : 0;
    f->bytes = 1000;
    f->file = (struct kept_file){.inode = (uint64_t)what, .bytes = 1000};
    f->saved = what == OWN;
    f->has_ticket = f->ours;
    f->fingerprint = (uint64_t)what;
    f->put_ns = f->changed_ns = what == OWN ? DEATH_NS - MINUTE_NS : DEATH_NS + MINUTE_NS;
}

static struct boot_facts
facts(enum boot_found found, enum boot_whose whose, bool ended, enum file log, enum file rdb,
    bool appendonly)
{
    struct boot_facts f = {.appendonly = appendonly, .ended = ended, .files = &survey};
    memset(&survey, 0, sizeof survey);
    make_file(&survey.log, log, "/d/appendonlydir/appendonly.aof.manifest");
    make_file(&survey.log_old, ABSENT, "/d/appendonly.aof");
    make_file(&survey.rdb, rdb, "/d/dump.rdb");
    if (rdb != ABSENT)
        snprintf(survey.rdb.kept, sizeof survey.rdb.kept, "/d/dump.rdb.kept-1");
    survey.tells_saved = true;
    f.region = (struct boot_region){.found = found,
        .watched = true,
        .seen = {.own = OWN, .looked_ms = DEATH_MS - 100, .wrote_ms = DEATH_MS - 50},
        .whose = whose,
        .why = "the region /dev/shm/r is of no use; remedy",
        .path = "/dev/shm/r",
        .ticket = 100,
        .keys = 7,
        .alive_ns = DEATH_NS,
        .log_begun = appendonly,
        .log_ticket = 90};
    memset(f.region.lineage, 1, sizeof f.region.lineage);
    return f;
}

static struct boot_facts
region_facts(enum boot_whose whose, bool ended, enum file log, enum file rdb, bool appendonly)
{
    return facts(whose == BOOT_OTHERS ? BOOT_FOUND_NONE : BOOT_FOUND_VALID, whose, ended, log, rdb,
        appendonly);
}

/* "R": the region, "F": the snapshot, "L": the log, "E": nothing, "X": refused; "+": the region's data are
 * kept beside it. */
static const char *
shown(void)
{
    static char text[3];
    static const char letters[] = {[BOOT_ATTACH] = 'R', [BOOT_EMPTY] = 'E', [BOOT_REFUSE] = 'X'};
    text[0] = choice.what == BOOT_LOAD ? choice.source == LOADING_RDB ? 'F' : 'L'
                                       : letters[choice.what];
    text[1] = choice.keep_region ? '+' : '\0';
    return text;
}

struct row {
    const char *name;
    enum boot_whose whose;
    bool ended;         /* the directory's last server */
    const char *wanted; /* for each kind of file, as shown() tells it */
};

static void
check(const struct row *rows, size_t n, bool appendonly)
{
    for (size_t i = 0; i < n; i++)
        for (int file = 0; file < FILES; file++) {
            const struct row *r = &rows[i];
            struct boot_facts f = region_facts(r->whose, r->ended, appendonly ? file : ABSENT,
                appendonly ? ABSENT : file, appendonly);
            boot_decide(&choice, &f);
            const char *wanted = r->wanted + file * 3;
            cr_assert(strncmp(shown(), wanted, strcspn(wanted, " ")) == 0 &&
                    strlen(shown()) == strcspn(wanted, " "),
                "%s, file %d: %s: %s", r->name, file, shown(), choice.text);
            cr_assert_neq(choice.text[0], '\0');
        }
}

/* clang-format off */
Test(boot, snapshots)
{
    static const struct row rows[] = {
        /* the directory's region, and its last server        absent, its own, older, newer, strange, foreign */
        {"no region",                 BOOT_OTHERS,  true,  "E  F  F  F  F  F"},
        {"its own, killed",           BOOT_OWN,     false, "R  R  F+ F+ F+ F+"},
        {"its own, kept at the end",  BOOT_OWN,     true,  "R  R  F+ F+ F+ F+"},
        {"went on elsewhere, killed", BOOT_OLDER,   false, "R  R  F+ F+ F+ F+"},
        {"went on elsewhere, ended",  BOOT_OLDER,   true,  "E+ F+ F+ F+ F+ F+"},
        {"emptied",                   BOOT_FORMER,  true,  "E+ F+ F+ F+ F+ F+"},
    };
    check(rows, sizeof rows / sizeof rows[0], false);
}

Test(boot, logs)
{
    static const struct row rows[] = {
        {"no region",                 BOOT_OTHERS,  true,  "E  L  L  L  L  L"},
        {"its own, killed",           BOOT_OWN,     false, "R  R  L+ L+ L+ L+"},
        {"its own, kept at the end",  BOOT_OWN,     true,  "R  R  L+ L+ L+ L+"},
        {"went on elsewhere, killed", BOOT_OLDER,   false, "R  R  L+ L+ L+ L+"},
        {"went on elsewhere, ended",  BOOT_OLDER,   true,  "E+ L+ L+ L+ L+ L+"},
        {"emptied",                   BOOT_FORMER,  true,  "E+ L+ L+ L+ L+ L+"},
    };
    check(rows, sizeof rows / sizeof rows[0], true);
}
/* clang-format on */

/* With appendonly yes the log counts before the snapshot, as in Redis. */
Test(boot, both_files)
{
    static const struct {
        enum file log, rdb;
        const char *wanted;
        bool keep_log, keep_snapshot;
    } cases[] = {
        {OWN, OWN, "R", false, false},
        {OWN, OLDER, "R", false, true},
        {OLDER, OWN, "L+", false, false},
        {OLDER, STRANGE, "L+", false, true},
        {ABSENT, FOREIGN, "F+", false, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct boot_facts f = region_facts(BOOT_OWN, false, cases[i].log, cases[i].rdb, true);
        boot_decide(&choice, &f);
        cr_assert_str_eq(shown(), cases[i].wanted, "case %zu: %s", i, choice.text);
        cr_assert_eq(choice.keep_log, cases[i].keep_log, "case %zu", i);
        cr_assert_eq(choice.keep_snapshot, cases[i].keep_snapshot, "case %zu", i);
    }
}

/* ---- when a file came -------------------------------------------------------------------------- */

static void
set_times(int64_t put_ms, int64_t changed_ms)
{
    survey.rdb.put_ns = DEATH_NS + put_ms * 1000000;
    survey.rdb.changed_ns = DEATH_NS + changed_ms * 1000000;
}

/* No time counts for a file that the server has seen. */
Test(boot, content_decides)
{
    static const int64_t times_ms[] = {-60000, -70, -20, 1, 60000};
    for (unsigned i = 0; i < 5 * 5 * 2; i++)
        for (int file = OWN; file < FILES; file++) {
            const bool wrote_since = i / 25;
            struct boot_facts f = region_facts(BOOT_OWN, false, ABSENT, file, false);
            f.region.seen.arrived = file == OWN ? 0 : survey.rdb.fingerprint;
            f.region.seen.wrote_ms = wrote_since ? DEATH_MS : DEATH_MS - 1000;
            survey.rdb.saved = false;
            set_times(times_ms[i % 5], times_ms[i / 5 % 5]);
            boot_decide(&choice, &f);
            cr_assert_str_eq(shown(), file == OWN || wrote_since ? "R" : "F+", "%u %d", i, file);
            survey.rdb.exported = true;
            boot_decide(&choice, &f);
            cr_assert_str_eq(shown(), "R", "%u %d", i, file);
            cr_assert(choice.keep_snapshot);
            cr_assert(strstr(choice.warning, "--restore-from /d/dump.rdb.kept-1"));
        }
}

Test(boot, file_that_came_after_the_last_look)
{
    static const struct {
        const char *name;
        int64_t put_ms, changed_ms; /* since the death */
        const char *wanted;
    } cases[] = {
        {"before the last write", -70, -70, "R"},
        {"the same, with a new owner since", -70, 60000, "R"},
        {"with a coarse time stamp", -103, -103, "R"},
        {"just before the last write", -51, -51, "R"},
        {"after the last write", -20, -20, "F+"},
        {"by cp -p after the death", -60000, 1, "F+"},
        {"with a restored volume", -60000, -60000, "F+"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct boot_facts f = region_facts(BOOT_OWN, false, ABSENT, OLDER, false);
        set_times(cases[i].put_ms, cases[i].changed_ms);
        boot_decide(&choice, &f);
        cr_assert_str_eq(shown(), cases[i].wanted, "%s: %s", cases[i].name, choice.text);
    }
}

/* It was away when the server took over the region of a version without fingerprints. */
Test(boot, own_snapshot_that_has_no_fingerprint)
{
    for (int file = OWN; file < FILES; file++) {
        struct boot_facts f = region_facts(BOOT_OWN, false, ABSENT, file, false);
        f.region.seen.own = 0;
        f.region.seen.arrived = survey.rdb.fingerprint;
        f.region.seen.wrote_ms = DEATH_MS - 1000;
        boot_decide(&choice, &f);
        cr_assert_str_eq(shown(), file == OWN ? "R" : "F+", "%d: %s", file, choice.text);
    }
}

/* By cp -p after the death. Another file had changed the directory just before the last write. */
Test(boot, file_that_was_overwritten)
{
    struct boot_facts f = region_facts(BOOT_OWN, false, ABSENT, OLDER, false);
    f.region.seen.inode = survey.rdb.file.inode;
    set_times(-70, 60000);
    boot_decide(&choice, &f);
    cr_assert_str_eq(shown(), "F+", "%s", choice.text);
}

/* The server died after the rename of its snapshot, and before it had noted the fingerprint. */
Test(boot, save_that_was_not_noted)
{
    for (int file = OWN; file < FILES; file++) {
        struct boot_facts f = region_facts(BOOT_OWN, false, ABSENT, file, false);
        f.region.seen.own = FILES;
        f.region.seen.saving = 1;
        f.region.known_ticket = f.region.known_floor = 90;
        boot_decide(&choice, &f);
        cr_assert_str_eq(shown(), file == OWN ? "R" : "F+", "%d: %s", file, choice.text);
    }
}

/* Its ticket may be lower than the region's, and kvstash.saved names it. */
Test(boot, snapshot_of_another_machine)
{
    struct boot_facts f = region_facts(BOOT_OLDER, false, ABSENT, OLDER, false);
    survey.rdb.saved = true;
    for (int watched = 0; watched < 2; watched++) {
        f.region.watched = watched;
        boot_decide(&choice, &f);
        cr_assert_str_eq(shown(), "F+", "%s", choice.text);
    }
}

/* A start with appendonly yes, after a server that did not write the log. */
Test(boot, touched_log_that_was_off)
{
    struct boot_facts f = region_facts(BOOT_OWN, false, OLDER, ABSENT, true);
    f.region.log_begun = false;
    f.region.seen.log = survey.log.fingerprint;
    boot_decide(&choice, &f);
    cr_assert_str_eq(shown(), "R", "%s", choice.text);
}

/* The persister has written the manifest, and has died before it could note that. */
Test(boot, touched_log_that_was_just_begun)
{
    for (unsigned lacks = 0; lacks < 2; lacks++) { /* then it is an older backup */
        struct boot_facts f = region_facts(BOOT_OWN, false, OLDER, ABSENT, true);
        f.region.log_begun = false;
        f.region.log_ticket = 0;
        f.region.log_follows = true;
        f.region.log_ends_before = survey.log.ticket + 1 + lacks;
        boot_decide(&choice, &f);
        cr_assert_eq(choice.what, lacks ? BOOT_LOAD : BOOT_ATTACH, "%s", choice.text);
    }
}

/* All files of a directory that was copied to another disk are new. If they lack what the server had
 * written, the copy is a backup, unless --region hands the region to it. */
Test(boot, moved_directory)
{
    struct boot_facts f = region_facts(BOOT_OWN, false, OWN, OLDER, true);
    f.region.moved = true;
    survey.log.put_ns = DEATH_NS + MINUTE_NS;
    boot_decide(&choice, &f);
    cr_assert_str_eq(shown(), "R", "%s", choice.text);
    make_file(&survey.log, OLDER, "/d/appendonlydir/appendonly.aof.manifest");
    boot_decide(&choice, &f);
    cr_assert_str_eq(shown(), "L+", "%s", choice.text);
    f.region.adopted = true;
    boot_decide(&choice, &f);
    cr_assert_str_eq(shown(), "R", "%s", choice.text);
}

/* Its server saved 1000 bytes with ticket 95, a minute before its death. */
Test(boot, region_without_fingerprints)
{
    static const struct {
        const char *name;
        enum file file;
        uint64_t bytes;
        bool exported, same_time;
        int64_t changed_ms;
        const char *wanted[2]; /* of 0.7.0, which notes no ticket; of 0.8.0 */
    } cases[] = {
        {"copied with its times", OWN, 1000, false, true, 1000, {"R", "R"}},
        {"touched", OWN, 1000, false, false, 1000, {"X", "R"}},
        {"a backup", OLDER, 900, false, false, 1000, {"F+", "F+"}},
        {"a backup of the same length", OLDER, 1000, false, false, 1000, {"X", "F+"}},
        {"a backup beside the running server", OLDER, 900, false, false, -1000, {"R", "R"}},
        {"a restored volume", OLDER, 900, false, false, -90000, {"R", "F+"}},
        {"an export", FOREIGN, 900, true, false, -1000, {"R", "R"}},
        {"an export with a new owner", FOREIGN, 900, true, false, 1000, {"X", "X"}},
        {"another server's", FOREIGN, 900, false, false, 1000, {"F+", "F+"}},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        for (int knows = 0; knows < 2; knows++) {
            struct boot_facts f = region_facts(BOOT_OWN, false, ABSENT, cases[i].file, false);
            f.region.watched = survey.rdb.saved = false;
            f.region.file = (struct kept_file){1, FILES, 1000, DEATH_NS - MINUTE_NS};
            f.region.knows_name = knows;
            f.region.known_ticket = f.region.known_floor = knows ? 95 : 0;
            survey.rdb.bytes = cases[i].bytes;
            survey.rdb.exported = cases[i].exported;
            survey.rdb.file.changed_ns = cases[i].same_time ? f.region.file.changed_ns : 0;
            set_times(cases[i].changed_ms, cases[i].changed_ms);
            boot_decide(&choice, &f);
            cr_assert_str_eq(shown(), cases[i].wanted[knows], "%s: %s", cases[i].name, choice.text);
            cr_assert(choice.what != BOOT_REFUSE ||
                (strstr(choice.text, "--restore-from /d/dump.rdb") &&
                    strstr(choice.text, "move the file away")));
        }
}

/* ---- what is passed over ----------------------------------------------------------------------- */

/* No save and no log replaces a file that was not loaded. */
Test(boot, snapshot_is_kept)
{
    static const struct {
        const char *name;
        enum boot_whose whose; /* OTHERS: there is no region */
        enum file log, rdb;
        bool appendonly, put_before, keep;
    } cases[] = {
        {"it is loaded", BOOT_OTHERS, ABSENT, OLDER, false, false, false},
        {"the server saved it", BOOT_OWN, ABSENT, OWN, false, false, false},
        {"the server saved it beside the log", BOOT_OTHERS, OWN, OWN, true, false, false},
        {"a backup beside the log", BOOT_OTHERS, OWN, OLDER, true, false, true},
        {"a member begins empty", BOOT_OTHERS, ABSENT, OWN, true, false, true},
        {"it was put there while the server ran", BOOT_OWN, ABSENT, OLDER, false, true, true},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct boot_facts f = region_facts(
            cases[i].whose, false, cases[i].log, cases[i].rdb, cases[i].appendonly);
        f.needs_own_log = true;
        if (cases[i].put_before)
            f.region.seen.outdated = survey.rdb.fingerprint;
        boot_decide(&choice, &f);
        cr_assert_eq(choice.keep_snapshot, cases[i].keep, "%s: %s", cases[i].name, choice.text);
    }
}

/* A directory of an older version does not tell what its server saved last. */
Test(boot, snapshot_of_an_older_version)
{
    struct boot_facts f = region_facts(BOOT_OTHERS, true, OWN, OLDER, true);
    survey.tells_saved = false;
    boot_decide(&choice, &f);
    cr_assert(!choice.keep_snapshot);
    struct boot_facts killed = region_facts(BOOT_OWN, false, ABSENT, OLDER, false);
    survey.tells_saved = killed.region.watched = false;
    survey.rdb.put_ns = survey.rdb.changed_ns = DEATH_NS + 1000000; /* saved right before */
    boot_decide(&choice, &killed);
    cr_assert_str_eq(shown(), "R", "%s", choice.text);
    f = region_facts(BOOT_OTHERS, true, OWN, STRANGE, true);
    survey.tells_saved = false;
    snprintf(survey.rdb.kept, sizeof survey.rdb.kept, "/d/dump.rdb.kept-1");
    boot_decide(&choice, &f);
    cr_assert(choice.keep_snapshot);
}

/* A server that was killed when it had loaded another program's log, and had not begun to write. */
Test(boot, loaded_log_is_followed)
{
    struct boot_facts f = region_facts(BOOT_OWN, false, FOREIGN, ABSENT, true);
    f.region.log_begun = false;
    f.region.log_follows = true;
    survey.log.put_ns = DEATH_NS - MINUTE_NS;
    boot_decide(&choice, &f);
    cr_assert_str_eq(shown(), "R", "%s", choice.text);
    cr_assert(!choice.keep_log);
}

/* The files of a log that lacks its manifest would be written over. */
Test(boot, log_without_manifest)
{
    struct boot_facts f = region_facts(BOOT_OTHERS, true, ABSENT, ABSENT, true);
    survey.log_loose = true;
    boot_decide(&choice, &f);
    cr_assert_str_eq(shown(), "E", "%s", choice.text);
    cr_assert(choice.keep_log && strstr(choice.warning, "check --fix"));
}

/* What a new region changes is newer than all that was left aside for it. */
Test(boot, tickets_go_on)
{
    struct boot_facts f = region_facts(BOOT_OTHERS, true, ABSENT, NEWER, true);
    f.needs_own_log = true;
    boot_decide(&choice, &f);
    cr_assert_eq(choice.what, BOOT_EMPTY);
    cr_assert_eq(choice.ticket, 110);
}

/* A start that was to take a backup for the log was killed while it loaded. */
Test(boot, load_that_was_cut_off)
{
    struct boot_facts f = region_facts(BOOT_OTHERS, false, OWN, OLDER, true);
    f.region.loads_snapshot = true;
    boot_decide(&choice, &f);
    cr_assert_str_eq(shown(), "F", "%s", choice.text);
    cr_assert(choice.keep_log);
}

/* A member of a group that has lost its log must not vote with an older snapshot. */
Test(boot, lone_snapshot_with_appendonly)
{
    for (int i = 0; i < 4 * (FILES - 1); i++) {
        struct boot_facts f = region_facts(BOOT_OTHERS, false, ABSENT, OWN + i / 4, true);
        f.needs_own_log = i & 1;
        survey.log_loose = i & 2;
        boot_decide(&choice, &f);
        cr_assert_str_eq(shown(), f.needs_own_log ? "E" : "F", "case %d: %s", i, choice.text);
        cr_assert_eq(choice.keep_snapshot, f.needs_own_log, "case %d", i);
        cr_assert_eq(choice.keep_log, survey.log_loose, "case %d", i);
        cr_assert_neq(choice.warning[0], 0, "case %d", i);
    }
}

/* ---- appendonly auto --------------------------------------------------------------------------- */

static struct boot_facts
default_facts(enum boot_whose whose, enum file log, enum file rdb, enum last_save_log kind)
{
    struct boot_facts f = region_facts(whose, false, log, rdb, false);
    f.allows_log = f.default_log = f.saves = f.region.log_begun = true;
    survey.log_kind = kind;
    survey.log_fits_snapshot = kind != LAST_SAVE_NO_LOG;
    return f;
}

/* Compares each combination with a start that has `appendonly no`. */
Test(boot, default_log_is_loaded_only_if_it_continues_the_snapshot)
{
    unsigned loads = 0;
    for (unsigned i = 0; i < FILES * FILES * 3 * 4; i++) {
        const enum file log = i % FILES, rdb = i / FILES % FILES;
        const enum last_save_log kind = i / (FILES * FILES) % 3;
        const bool is_replaced = i / (FILES * FILES * 3) & 1, is_unfit = i / (FILES * FILES * 6);
        struct boot_facts f = default_facts(BOOT_OTHERS, log, rdb, kind);
        survey.log_fits_snapshot &= !is_replaced || rdb == ABSENT;
        survey.log.written_ns = survey.rdb.put_ns;
        f.log_is_unfit = is_unfit;
        boot_decide(&choice, &f);
        const bool is_kin = survey.rdb.ours && survey.rdb.lineage[0] == survey.log.lineage[0];
        const bool is_ahead = survey.log.ours && !(is_kin && survey.rdb.ticket >= survey.log.ticket);
        const bool fits = kind == LAST_SAVE_NO_LOG ? rdb == OWN && is_kin : !is_replaced;
        const bool counts = !is_unfit && (rdb == ABSENT ? log != ABSENT : is_ahead && fits);
        if (log == FOREIGN && rdb != ABSENT)
            continue; /* the next test has these */
        cr_assert_str_eq(shown(), counts ? "L" : rdb == ABSENT ? "E" : "F", "case %u", i);
        /* The server may delete only a default log that it has loaded, or whose data it has. */
        const bool may_go = kind == LAST_SAVE_DEFAULT_LOG && survey.log_fits_snapshot &&
            survey.log.ours && !is_unfit && (counts || !is_ahead);
        cr_assert_eq(choice.keep_log, log != ABSENT && !may_go, "case %u", i);
        cr_assert_not(choice.keep_snapshot, "case %u", i);
        survey.rdb.saved = false;
        survey.rdb.put_ns = survey.log.written_ns + 1;
        boot_decide(&choice, &f);
        cr_assert(choice.keep_snapshot || rdb == ABSENT || strcmp(shown(), "L") != 0, "case %u", i);
        loads += counts;
    }
    cr_assert_gt(loads, 0);
}

Test(boot, later_log_of_another_program_needs_a_choice)
{
    for (unsigned i = 0; i < (FILES - 1) * 8; i++) {
        const bool is_later = i & 1, is_auto = i & 2, is_single_file = i & 4;
        struct boot_facts f = default_facts(BOOT_OTHERS, ABSENT, OWN + i / 8, LAST_SAVE_NO_LOG);
        struct survey_file *log = is_single_file ? &survey.log_old : &survey.log;
        make_file(log, FOREIGN, "/d/log");
        log->written_ns = survey.rdb.written_ns + is_later;
        f.allows_log = is_auto;
        f.default_log = false; /* as in a cache */
        boot_decide(&choice, &f);
        cr_assert_str_eq(shown(), is_auto && (is_later || !survey.rdb.ours) ? "X" : "F", "%u", i);
    }
}

Test(boot, default_log_beside_a_region)
{
    static const struct {
        enum boot_whose whose;
        enum file log, rdb;
        bool fits;
        const char *wanted;
        bool keep_log;
    } cases[] = {
        {BOOT_OWN, OWN, OWN, true, "R", false},
        {BOOT_OWN, OLDER, OWN, true, "R", true},
        {BOOT_OWN, OWN, FOREIGN, false, "F+", true},
        {BOOT_OWN, OWN, OLDER, true, "L+", false}, /* the whole directory was put back */
        {BOOT_OLDER, NEWER, OWN, true, "L+", false},
        {BOOT_OLDER, OWN, OWN, true, "R", false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct boot_facts f = default_facts(
            cases[i].whose, cases[i].log, cases[i].rdb, LAST_SAVE_DEFAULT_LOG);
        survey.log_fits_snapshot = cases[i].fits;
        boot_decide(&choice, &f);
        cr_assert_str_eq(shown(), cases[i].wanted, "case %zu: %s", i, choice.text);
        cr_assert_eq(choice.keep_log, cases[i].keep_log, "case %zu", i);
    }
}

Test(boot, appendonly_yes_does_not_load_a_default_log_that_is_behind)
{
    struct boot_facts f = region_facts(BOOT_OTHERS, false, OLDER, OWN, true);
    survey.log_kind = LAST_SAVE_DEFAULT_LOG;
    survey.log_fits_snapshot = true;
    boot_decide(&choice, &f);
    cr_assert_str_eq(shown(), "F", "%s", choice.text);
    cr_assert_not(choice.keep_log);
}

/* ---- refusals ---------------------------------------------------------------------------------- */

Test(boot, a_damaged_region_is_taken_only_with_its_log)
{
    static const struct {
        bool appendonly, log_on, goes_on;
        enum file log, rdb;
        const char *wanted;
    } rows[] = {
        {false, false, false, ABSENT, OWN, "F+"},
        {false, false, false, ABSENT, ABSENT, "E+"},
        {false, false, true, ABSENT, OWN, "R"},
        {true, true, false, OWN, OWN, "R"},
        {true, false, false, OWN, ABSENT, "L+"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct boot_facts f =
            region_facts(BOOT_OWN, false, rows[i].log, rows[i].rdb, rows[i].appendonly);
        f.region.damaged = true;
        f.region.log_on = rows[i].log_on;
        f.goes_on = rows[i].goes_on;
        boot_decide(&choice, &f);
        cr_assert_str_eq(shown(), rows[i].wanted, "row %zu: %s", i, choice.text);
    }
}

/* The log was switched off, and later changes are in the snapshot alone: both are told, and what to do. */
Test(boot, stale_log)
{
    struct boot_facts f = region_facts(BOOT_OTHERS, true, OWN, NEWER, true);
    survey.rdb.unlogged = true;
    boot_decide(&choice, &f);
    cr_assert_eq(choice.what, BOOT_REFUSE);
    const char *const parts[] = {"/d/dump.rdb", "/d/appendonlydir/appendonly.aof.manifest",
        "ticket 95", "ticket 110", "--restore-from /d/dump.rdb"};
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        cr_assert(strstr(choice.text, parts[i]), "%s is not in: %s", parts[i], choice.text);
}

/* A damaged file stops a start that needs it, and only that. */
Test(boot, damaged_file)
{
    struct boot_facts f = region_facts(BOOT_OWN, false, OWN, ABSENT, true);
    snprintf(survey.log.why, sizeof survey.log.why, "/d/log: damaged at byte 7; remedy");
    boot_decide(&choice, &f);
    cr_assert_eq(choice.what, BOOT_ATTACH);
    cr_assert(strstr(choice.warning, "damaged at byte 7"), "%s", choice.warning);
    survey.log.put_ns = DEATH_NS + MINUTE_NS; /* somebody has put it there */
    boot_decide(&choice, &f);
    cr_assert_eq(choice.what, BOOT_REFUSE);
    cr_assert(strstr(choice.text, "damaged at byte 7") && strstr(choice.text, "/dev/shm/r"), "%s",
        choice.text);
    f.region.found = BOOT_FOUND_NONE;
    boot_decide(&choice, &f);
    cr_assert_eq(choice.what, BOOT_REFUSE);
}

Test(boot, old_log_is_upgraded)
{
    struct boot_facts f = region_facts(BOOT_OTHERS, true, ABSENT, OLDER, true);
    make_file(&survey.log_old, FOREIGN, "/d/appendonly.aof");
    boot_decide(&choice, &f);
    cr_assert_str_eq(shown(), "L");
    cr_assert(choice.upgrade);
    cr_assert_str_eq(choice.path, survey.log.path);
    make_file(&survey.log, FOREIGN, "/d/appendonlydir/appendonly.aof.manifest");
    boot_decide(&choice, &f);
    cr_assert(!choice.upgrade);
}

/* --restore-from is above everything but a region that is another's. */
Test(boot, named_file)
{
    static struct survey_file named;
    static const struct {
        enum boot_found found;
        const char *plain, *forced;
    } cases[] = {
        {BOOT_FOUND_NONE, "L", "F"},
        {BOOT_FOUND_VALID, "R", "F+"},
        {BOOT_FOUND_USELESS, "X", "X"}, /* its data would be lost */
        {BOOT_FOUND_ELSEWHERE, "X", "F"},
        {BOOT_FOUND_FOREIGN, "X", "X"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct boot_facts f = facts(cases[i].found, BOOT_OWN, false, OWN, OWN, true);
        boot_decide(&choice, &f);
        cr_assert_str_eq(shown(), cases[i].plain, "case %zu: %s", i, choice.text);
        make_file(&named, OLDER, "/backup/x.rdb");
        f.named = &named;
        f.forced = LOADING_RDB;
        boot_decide(&choice, &f);
        cr_assert_str_eq(shown(), cases[i].forced, "case %zu: %s", i, choice.text);
        cr_assert(choice.what == BOOT_REFUSE || choice.keep_snapshot);
        f.region.keepable = cases[i].found == BOOT_FOUND_USELESS;
        boot_decide(&choice, &f);
        cr_assert_eq(choice.what == BOOT_REFUSE, cases[i].found == BOOT_FOUND_FOREIGN);
        cr_assert_eq(choice.keep_region, f.region.keepable || cases[i].found == BOOT_FOUND_VALID);
        f.forced = LOADING_NOTHING;
        boot_decide(&choice, &f);
        cr_assert_eq(choice.what, BOOT_REFUSE);
    }
}

/* Whatever a start finds, it gives no region with keys up that it has not kept, and a refusal that names the
 * region tells a way that keeps them too. */
Test(boot, no_region_is_lost)
{
    for (int found = BOOT_FOUND_VALID; found <= BOOT_FOUND_USELESS; found++)
        for (int whose = BOOT_OWN; whose <= BOOT_FORMER; whose++)
            for (int files = 0; files < FILES * FILES * 8; files++) {
                struct boot_facts f = facts((enum boot_found)found, (enum boot_whose)whose,
                    files % 2, (enum file)(files / 8 % FILES), (enum file)(files / 8 / FILES),
                    files / 2 % 2);
                f.region.keepable = found == BOOT_FOUND_USELESS && files / 4 % 2;
                if (found == BOOT_FOUND_VALID && files / 4 % 2)
                    snprintf(survey.rdb.why, sizeof survey.rdb.why, "/d/dump.rdb: damaged; remedy");
                boot_decide(&choice, &f);
                bool stays = choice.what == BOOT_ATTACH || choice.what == BOOT_REFUSE;
                cr_assert(stays || choice.keep_region, "%d %d %d: %s", found, whose, files,
                    choice.text);
                if (choice.what != BOOT_REFUSE || found != BOOT_FOUND_VALID)
                    continue;
                make_file(&survey.rdb, ABSENT, "/d/dump.rdb"); /* as the message says */
                boot_decide(&choice, &f);
                cr_assert(choice.what == BOOT_ATTACH || choice.keep_region, "%s", choice.text);
            }
}

/* Data in a place that the parameters do not name are told of, also if they are given up. */
Test(boot, region_elsewhere)
{
    static struct survey_file named;
    struct boot_facts f = facts(BOOT_FOUND_ELSEWHERE, BOOT_OWN, false, ABSENT, OLDER, false);
    char why[sizeof f.region.why];
    strcpy(why, f.region.why);
    f.region.why[0] = '\0';
    boot_decide(&choice, &f);
    cr_assert(strstr(choice.text, "--region /dev/shm/r"));
    make_file(&named, OLDER, "/backup/x.rdb");
    f.named = &named;
    f.forced = LOADING_RDB;
    boot_decide(&choice, &f);
    cr_assert(strstr(choice.warning, "/dev/shm/r"));
    strcpy(f.region.why, why); /* the directory is a copy, and the region its original's */
    f.named = NULL;
    boot_decide(&choice, &f);
    cr_assert_str_eq(choice.text, f.region.why);
    f.named = &named;
    boot_decide(&choice, &f);
    cr_assert_str_eq(shown(), "F");
    cr_assert_str_eq(choice.warning, "");
}
