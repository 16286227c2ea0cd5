/* boot.c - which data a start loads (see boot.h).
 *
 * Nothing here looks at a disk or a region. Each source has a function that says whether it is to be taken and why, and they are asked in
 * their order; so every choice stands in one place with its words for the log.
 */
#include "master/start/boot.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/xassert.h"

/* A server that dies may have put files into the directory so long after its last sign of life: its processes give one ten times a second. */
#define LATE_NS 500000000LL

/* ---- whose a region is ------------------------------------------------------------------------------------------------------ */

enum boot_whose
boot_whose(enum boot_identity identity, enum boot_home home, bool in_place)
{
    bool here = home == BOOT_HOME_HERE || home == BOOT_HOME_REPLACED || home == BOOT_HOME_COVERED || (home == BOOT_HOME_UNTOLD && in_place);
    switch (identity) {
    case BOOT_IDENTITY_REGION:
        return home == BOOT_HOME_THERE ? BOOT_OTHERS : BOOT_OWN; /* THERE: this directory is a copy of the region's */
    case BOOT_IDENTITY_DATA:
        return here || home == BOOT_HOME_GONE ? BOOT_OLDER : BOOT_OTHERS; /* GONE: this directory, a copy, is what is left */
    case BOOT_IDENTITY_NEW:
        if (home == BOOT_HOME_REPLACED)
            return BOOT_NOBODYS;
        break;
    default:
        break;
    }
    return home == BOOT_HOME_HERE ? BOOT_FORMER : home == BOOT_HOME_GONE ? BOOT_NOBODYS : BOOT_OTHERS;
}

/* ---- words --------------------------------------------------------------------------------------------------------------------- */

__attribute__((format(printf, 3, 4))) static void
say(struct boot_choice *c, enum boot_what what, const char *format, ...)
{
    va_list ap;
    c->what = what;
    va_start(ap, format);
    vsnprintf(c->text, sizeof c->text, format, ap);
    va_end(ap);
}

__attribute__((format(printf, 2, 3))) static void
warn(struct boot_choice *c, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    vsnprintf(c->warning, sizeof c->warning, format, ap);
    va_end(ap);
}

/* The directory's files, by rank. */
#define FILES 3u
static const struct survey_file *
file_of(const struct boot_facts *f, unsigned i)
{
    const struct survey *s = f->files;
    return i == 0 ? &s->log : i == 1 ? &s->log_old : &s->rdb;
}

/* How new a file is, in words. */
static const char *
age(const struct survey_file *f, char text[128])
{
    if (f->ours)
        snprintf(text, 128, "lineage %02x%02x%02x%02x, ticket %lu", f->lineage[0], f->lineage[1], f->lineage[2], f->lineage[3],
            (unsigned long)f->ticket);
    else
        snprintf(text, 128, "written by another program: position unknown");
    return text;
}

static const char *
region_age(const struct boot_region *r, char text[128])
{
    snprintf(text, 128, "lineage %02x%02x%02x%02x, ticket %lu", r->lineage[0], r->lineage[1], r->lineage[2], r->lineage[3],
        (unsigned long)r->ticket);
    return text;
}

static void
load(struct boot_choice *c, enum loading_source source, const struct survey_file *f, const char *why)
{
    char text[128];
    c->source = source;
    c->path = f->path;
    c->file = f;
    c->bytes = f->bytes;
    c->unpacked = f->unpacked;
    say(c, BOOT_LOAD, "starting from %s (%s): %s", f->path, age(f, text), why);
}

/* ---- from files ------------------------------------------------------------------------------------------------------------------ */

/* Was the snapshot saved after the log had been switched off? One that was saved beside the log may be newer too, after a power failure: the log
 * has then lost what appendfsync lets it lose, and is loaded all the same. */
static bool
is_stale(const struct survey *s)
{
    return s->log.there && s->log.ours && s->rdb.unlogged && survey_is_of(&s->rdb, s->log.lineage) && s->rdb.ticket > s->log.ticket;
}

/* Is the log a later state of the snapshot's data? */
static bool
continues_snapshot(const struct boot_facts *f)
{
    const struct survey *s = f->files;
    if (!f->allows_log || !s->log.there || s->log.why[0] || f->log_is_unfit)
        return false;
    if (!s->rdb.there && f->default_log)
        return true; /* whoever wrote it: these are the only data */
    if (!s->rdb.there && !f->saves)
        return false; /* no save would ever replace it, so its old data would return at each start */
    /* Without a note the log is of 0.10.0, or was switched off. */
    const bool fits = s->log_kind != LAST_SAVE_NO_LOG ? s->log_fits_snapshot
                                                      : f->default_log && !f->ended && s->rdb.saved && survey_is_of(&s->rdb, s->log.lineage);
    return fits && s->log.ours && !s->log.continued && !survey_snapshot_has_log(s);
}

/* Has somebody copied the snapshot here after the log had ended? A copy of the whole directory looks the same. */
static bool
was_put_after_log(const struct survey *s)
{
    return s->rdb.there && !s->rdb.saved && s->rdb.put_ns > s->log.written_ns;
}

/* The default log may have paused long before the snapshot, or have lost its end. */
static bool
outdates_default_log(const struct survey *s)
{
    return s->log_kind == LAST_SAVE_DEFAULT_LOG && s->log_fits_snapshot && s->log.there && s->log.ours && !s->log.continued && !s->rdb.why[0] &&
        survey_is_of(&s->rdb, s->log.lineage) && s->rdb.ticket >= s->log.ticket;
}

/* Is appendonly new at this start? The last server then shut down without a log, so its snapshot
 * has all data. After a crash it may not, and a member must not vote as if it had a log. A newer
 * snapshot lacks the writes of a log that its server has passed over. */
static bool
begins_log(const struct boot_facts *f)
{
    const struct survey *s = f->files;
    const bool has_log = s->log.there || s->log_old.there || s->log_loose;
    return f->ended && s->rdb.there && s->rdb.ours && s->rdb.unlogged && !s->rdb.why[0] &&
        (!has_log || (is_stale(s) && s->rdb.log_ticket != 0 && s->rdb.log_ticket == s->log.ticket));
}

/* appendonly is yes, and the directory has no log. */
static void
without_log(struct boot_choice *c, const struct boot_facts *f)
{
    const struct survey *s = f->files;
    const bool takes_snapshot = !f->needs_own_log || begins_log(f);
    if (takes_snapshot && s->rdb.why[0])
        say(c, BOOT_REFUSE, "%s", s->rdb.why);
    else if (takes_snapshot && s->rdb.there)
        load(c, LOADING_RDB, &s->rdb, "appendonly is yes, but there is only this snapshot");
    else
        say(c, BOOT_EMPTY, "starting empty: appendonly is yes, and there is neither a live region nor an append-only file");
    if (s->log_loose)
        warn(c, "%s is missing, so the files beside it are NOT loaded, but they are kept; to load them, stop the server, run kvstash-cli check "
            "--fix on their directory, and start once with --restore-from that directory", s->log.path);
    else if (c->what == BOOT_LOAD)
        warn(c, "%s is missing, so a new append-only file begins with the snapshot's data; if there should be one, stop the server and put "
            "it back", s->log.path);
    else if (s->rdb.there)
        warn(c, "%s exists but is NOT loaded, because appendonly is yes, and other servers may have newer data; it is kept as %s: to load it, "
            "stop the server and start once with --restore-from that file", s->rdb.path, s->rdb.kept);
}

static void
from_log(struct boot_choice *c, const struct boot_facts *f, const char *why)
{
    const struct survey *s = f->files;
    char log[128], rdb[128];
    const struct survey_file *bad = s->log.why[0] ? &s->log : !s->log.there && s->log_old.why[0] ? &s->log_old : NULL;
    if (bad) {
        say(c, BOOT_REFUSE, "%s", bad->why);
    } else if (outdates_default_log(s)) {
        load(c, LOADING_RDB, &s->rdb, "appendonly is yes, but this snapshot has all that the append-only file has");
    } else if (s->log.there && begins_log(f)) {
        load(c, LOADING_RDB, &s->rdb, "appendonly is yes, but this snapshot was saved without it");
    } else if (is_stale(s)) {
        say(c, BOOT_REFUSE, "appendonly is yes, but %s holds changes that the append-only file %s lacks (snapshot: %s; log: %s); to use the snapshot, "
            "start with --restore-from %s; to use the append-only file, move the snapshot away", s->rdb.path, s->log.path, age(&s->rdb, rdb),
            age(&s->log, log), s->rdb.path);
    } else if (s->log.there) {
        load(c, LOADING_AOF, &s->log, why);
    } else if (s->log_old.there) {
        load(c, LOADING_AOF, &s->log_old, "appendonly is yes; this old-format file becomes the base of a multi-part append-only file");
        c->upgrade = true;
        c->path = s->log.path;
    } else {
        without_log(c, f);
    }
}

/* May another program, such as Redis with appendonly yes, have written the log after the snapshot? Its files tell no position, and a
 * copy changes their times. So the operator must choose. A package's first start leaves an empty snapshot, whose time proves nothing.
 * A cache is often empty, and leaves that log where it is. */
static bool
may_be_later_foreign_log(const struct boot_facts *f, const struct survey_file *log)
{
    const struct survey_file *rdb = &f->files->rdb;
    return log->there && !log->why[0] && (!log->ours || log->continued) && rdb->there &&
        (!rdb->ours || (rdb->is_empty && f->default_log) || log->written_ns > rdb->written_ns);
}

static void
from_snapshot(struct boot_choice *c, const struct boot_facts *f, const char *why)
{
    const struct survey *s = f->files;
    if (continues_snapshot(f)) {
        load(c, LOADING_AOF, &s->log, "it has writes that no snapshot has");
        if (was_put_after_log(s))
            warn(c, "%s may have been put here, but the append-only file continues it, so it is kept as %s; to go back to it, stop the "
                "server and start once with --restore-from that file", s->rdb.path, s->rdb.kept);
        return;
    }
    const struct survey_file *log = s->log.there ? &s->log : &s->log_old;
    if (s->rdb.why[0])
        say(c, BOOT_REFUSE, "%s", s->rdb.why);
    else if (f->allows_log && may_be_later_foreign_log(f, log))
        say(c, BOOT_REFUSE, "another program wrote the append-only file %s, which may be newer than the snapshot %s; to load the "
            "append-only file, set appendonly yes; to load the snapshot, move the append-only file away", log->path, s->rdb.path);
    else if (s->rdb.there)
        load(c, LOADING_RDB, &s->rdb, why);
    else
        say(c, BOOT_EMPTY, "starting empty: there is neither a live region nor the snapshot %s", s->rdb.path);
    if (c->what != BOOT_REFUSE && f->allows_log && s->log.why[0])
        warn(c, "the append-only file is kept but NOT loaded, so the server may lack the writes since its last snapshot. %s", s->log.why);
    if (c->what == BOOT_REFUSE || f->appendonly || !log->there || log->why[0] || f->log_is_unfit || outdates_default_log(s))
        return;
    warn(c, "the append-only file %s exists but is not loaded, because %s", log->path,
        f->allows_log && !s->rdb.there && !f->saves ? "save is empty, and there is no snapshot"
            : f->allows_log ? "appendonly is not yes, and it does not continue this snapshot" : "appendonly is no");
}

/* As Redis does: the log if there is to be one, else the snapshot. */
static void
from_files(struct boot_choice *c, const struct boot_facts *f, const char *why)
{
    if (f->appendonly)
        from_log(c, f, why ? why : "appendonly is yes, and there is no live region");
    else
        from_snapshot(c, f, why ? why : "there is no live region, and appendonly is not yes");
}

static void
from_named(struct boot_choice *c, const struct boot_facts *f)
{
    char mine[128];
    if (f->region.found == BOOT_FOUND_USELESS && !f->region.keepable) {
        say(c, BOOT_REFUSE, "%s", f->region.why); /* its data would be lost */
        return;
    }
    if (f->gives_up) {
        say(c, BOOT_EMPTY, "starting empty: the group gets the data of --restore-from when it has a primary");
        return;
    }
    if (f->forced == LOADING_NOTHING) {
        say(c, BOOT_REFUSE, "--restore-from: %s", f->named->why);
        return;
    }
    load(c, f->forced, f->named, "requested with --restore-from");
    c->restore = f->until;
    /* no rewrite deletes a backup, nor a log that moves aside */
    c->restore.read_only = f->until.stops || strcmp(f->named->path, f->files->log.path) != 0;
    if (f->until.stops)
        c->bytes = f->until.bytes;
    if (f->region.found == BOOT_FOUND_VALID)
        warn(c, "the region %s (%s) is replaced by the restored data", f->region.path, region_age(&f->region, mine));
    if (f->region.found == BOOT_FOUND_ELSEWHERE && !f->region.why[0])
        warn(c, "the data in the region %s are replaced by the restored data; remove that file to free its memory", f->region.path);
}

/* ---- with a region --------------------------------------------------------------------------------------------------------------- */

/* Is it the very file that the region's server has written, loaded or kept? kvstash.saved may speak of a server on another machine, if the
 * directory has gone on in another region since. */
static bool
is_left_by_server(const struct boot_facts *f)
{
    const struct survey_file *rdb = &f->files->rdb;
    return kept_is_same(&rdb->file, &f->region.file) || (f->region.whose == BOOT_OWN && (rdb->saved || (rdb->former && !f->region.knows_name)));
}

/* Did the file get its name, or its content, after the death of the region's server? */
static bool
is_later(const struct boot_region *r, const struct survey_file *f)
{
    return f->put_ns > r->alive_ns + (r->whose == BOOT_OWN ? LATE_NS : 0);
}

/* Has it changes that the region lacks? */
static bool
is_newer(const struct boot_region *r, const struct survey_file *f)
{
    return survey_is_of(f, r->lineage) && f->ticket > r->ticket;
}

/* Has the snapshot a ticket that the server's last save may have? */
static bool
has_own_ticket(const struct boot_region *r, const struct survey_file *rdb)
{
    return r->whose == BOOT_OWN && survey_is_of(rdb, r->lineage) && rdb->has_ticket && !is_newer(r, rdb) &&
        (rdb->ticket == r->known_ticket || rdb->ticket >= r->known_floor);
}

/* May a backup job have read it from the region's server, by an export or as a replica? */
static bool
may_be_export(const struct boot_region *r, const struct survey_file *rdb)
{
    return rdb->looks_whole && (rdb->exported || (survey_is_of(rdb, r->lineage) && !rdb->has_ticket));
}

/* Has somebody replaced the content of the snapshot since the region's last write? */
enum verdict { UNCHANGED, REPLACED, UNCLEAR };

/* For a region that has no fingerprint: it is of a version before 0.9.0, or its server began with another dbfilename. */
static enum verdict
judge_by_traces(const struct boot_facts *f)
{
    const struct boot_region *r = &f->region;
    const struct survey_file *rdb = &f->files->rdb;
    const bool same_length = r->file.inode != 0 && rdb->bytes == r->file.bytes;
    if (same_length && rdb->file.changed_ns == r->file.changed_ns)
        return UNCHANGED;
    if (has_own_ticket(r, rdb) && (r->knows_name || rdb->ticket == r->ticket || is_left_by_server(f) || !f->files->tells_saved))
        return UNCHANGED;
    if (is_newer(r, rdb) || (r->knows_name && rdb->changed_ns < r->file.changed_ns))
        return REPLACED; /* the server's last save would have overwritten so old a file: the whole directory was restored */
    if (rdb->changed_ns <= r->alive_ns)
        return UNCHANGED;
    const bool is_earlier_save = r->knows_name && survey_is_of(rdb, r->lineage) && rdb->has_ticket;
    return may_be_export(r, rdb) || (same_length && !is_earlier_save && !rdb->saved) ? UNCLEAR : REPLACED;
}

static enum verdict
judge_snapshot(const struct boot_facts *f)
{
    const struct boot_region *r = &f->region;
    const struct survey_file *rdb = &f->files->rdb;
    if (!rdb->there || (r->adopted && survey_is_of(rdb, r->lineage) && !is_newer(r, rdb)))
        return UNCHANGED;
    if (f->appendonly && f->files->log.there) /* Redis ignores the snapshot then, but another machine may have served without the log */
        return r->whose == BOOT_OLDER && is_newer(r, rdb) ? REPLACED : UNCHANGED;
    if (!r->watched || rdb->fingerprint == 0)
        return judge_by_traces(f);
    struct persist_seen_sh seen = r->seen;
    const struct dbfile_seen_file file = {rdb->fingerprint, rdb->put_ns, rdb->changed_ns, rdb->bytes, rdb->file.inode};
    dbfile_seen_recognize(&seen, &file);
    const bool had_arrived = seen.arrived == rdb->fingerprint, saw_other = seen.arrived != 0 || seen.outdated != 0;
    dbfile_seen_check(&seen, &file, 0);
    if (dbfile_seen_is_superseded(&seen, rdb->fingerprint) || (seen.saving && has_own_ticket(r, rdb)))
        return UNCHANGED;
    if (seen.own == 0 && r->keys > 0 && survey_is_of(rdb, r->lineage) && !is_newer(r, rdb) && is_left_by_server(f))
        return UNCHANGED; /* an older version's last save, which was away when this one started */
    if (!rdb->looks_whole && saw_other && !is_later(r, rdb))
        return UNCHANGED; /* the server's death has cut an export off */
    /* Backup jobs run beside an idle server, too. */
    return had_arrived && (may_be_export(r, rdb) || !rdb->looks_whole) ? UNCHANGED : REPLACED;
}

/* Did clients write after another directory had taken the place of the server's own? Then the files that were in it are outdated. */
static bool
wrote_after_swap(const struct boot_region *r)
{
    return r->whose == BOOT_OWN && r->seen.swapped_ms != 0 && r->seen.wrote_ms >= r->seen.swapped_ms;
}

/* May an operator have meant to go back to the snapshot that is passed over? Then it is kept, and the log says how to load it. */
static bool
may_be_wanted(const struct boot_facts *f)
{
    return !is_left_by_server(f) || (!f->appendonly && !f->goes_on && is_later(&f->region, &f->files->rdb));
}

/* Does the log end as the region's persister left it? */
static bool
is_own_log(const struct boot_region *r, const struct survey_file *log)
{
    return survey_is_of(log, r->lineage) && !log->continued && log->ticket >= r->log_ticket;
}

static bool
log_came(const struct boot_facts *f)
{
    const struct boot_region *r = &f->region;
    const struct survey_file *log = f->files->log.there ? &f->files->log : &f->files->log_old;
    if (is_newer(r, log))
        return true;
    if (!log->there || (r->adopted && survey_is_of(log, r->lineage)))
        return false;
    /* Whatever its time says: clocks differ. But a log that another machine went on with may look like the region's own. */
    if (r->log_begun && !log->why[0] && (r->whose == BOOT_OWN || !is_own_log(r, log)))
        return !is_own_log(r, log);
    if (r->whose == BOOT_OWN && r->log_ends_before != 0 && is_own_log(r, log) && log->ticket + 1 >= r->log_ends_before)
        return false;
    return log->fingerprint != r->seen.log && !(r->moved && survey_is_of(log, r->lineage)) && is_later(r, log);
}

/* Has a server with another region written the log, and crashed? */
static bool
has_gone_on_elsewhere(const struct boot_facts *f)
{
    return is_newer(&f->region, &f->files->log) || (f->region.whose == BOOT_OLDER && log_came(f));
}

static void
attach(struct boot_choice *c, const struct boot_facts *f)
{
    const struct boot_region *r = &f->region;
    char mine[128];
    say(c, BOOT_ATTACH, "starting from the region %s (%s): it has the newest data", r->path, region_age(r, mine));
    const struct survey_file *rdb = &f->files->rdb, *file = f->appendonly && f->files->log.there ? &f->files->log : rdb;
    const bool is_foreign = file->there && (!file->ours || file->continued);
    if (!is_foreign)
        file = rdb;
    if (file->there && !file->why[0] && (is_foreign || (!f->goes_on && may_be_wanted(f))))
        warn(c, "%s is not loaded, because the region still holds the data. To load the file instead, start once with --restore-from %s", file->path,
            file->kept[0] ? file->kept : file->path);
}

/* Must the files take a damaged region's place? Not if it has a log: the last writes may be in its rings only, and the server repairs it. */
static bool
is_beyond_repair(const struct boot_facts *f)
{
    return f->region.damaged && !((f->appendonly || f->default_log) && f->region.log_on && f->files->log.there);
}

/* Where the region's data are if the chosen file cannot be used, and how to go on with them. */
static void
tell_way_back(struct boot_choice *c, const struct boot_facts *f)
{
    const struct boot_region *r = &f->region;
    bool attaches = !r->damaged && (r->whose == BOOT_OWN || (r->whose == BOOT_OLDER && !f->ended));
    snprintf(c->way_back, sizeof c->way_back, "Nothing is changed: the data are still in the region %s. %s", r->path,
        f->named ? "To use them, start without --restore-from"
        : attaches ? "To use them, move the file away"
                   : "To recover them, move the file away: the next start saves them as a snapshot and logs how to load it");
}

static void
from_newest(struct boot_choice *c, const struct boot_facts *f)
{
    static const char came[] = "it was put into the directory after the previous server's last write";
    static const char anew[] = "the directory was emptied after the previous server died";
    const struct survey *s = f->files;
    bool log = f->appendonly && (s->log.there || s->log_old.there || !s->rdb.there);
    const bool are_outdated = wrote_after_swap(&f->region);
    const bool was_there = !is_later(&f->region, &s->rdb) || s->rdb.fingerprint == f->region.seen.arrived;
    const enum verdict snapshot = are_outdated && was_there ? UNCHANGED : judge_snapshot(f);
    if (f->goes_on)
        attach(c, f);
    else if (f->region.whose == BOOT_FORMER && log)
        from_log(c, f, anew);
    else if (f->region.whose == BOOT_FORMER)
        from_snapshot(c, f, anew);
    else if (f->appendonly && !are_outdated && log_came(f))
        from_log(c, f, came);
    else if (snapshot == REPLACED || (!are_outdated && continues_snapshot(f) && has_gone_on_elsewhere(f)))
        from_snapshot(c, f, came);
    else if (f->region.whose == BOOT_OLDER && f->ended)
        from_files(c, f, "a server with another region has used the directory since, and shut down cleanly");
    else if (snapshot == UNCLEAR)
        say(c, BOOT_REFUSE, "%s was changed after the previous server died, and this start cannot tell whether it is a backup to restore. To load it, "
            "start once with --restore-from %s", s->rdb.path, s->rdb.path);
    else if (is_beyond_repair(f))
        from_files(c, f, "the data in the region are damaged");
    else
        attach(c, f);
    size_t n = strlen(c->text);
    if (c->what == BOOT_REFUSE)
        snprintf(c->text + n, sizeof c->text - n, ". %s", c->way_back);
}

/* ---- what is passed over ----------------------------------------------------------------------------------------------------------- */

/* A file that cannot be read is told of also if the start can do without it. */
static void
warn_of_unreadable(struct boot_choice *c, const struct boot_facts *f)
{
    for (unsigned i = 0; i < FILES && !c->warning[0]; i++)
        if (file_of(f, i)->why[0])
            warn(c, "ignoring a file that this start does not need: %s", file_of(f, i)->why);
}

static uint64_t
newest_ticket(const struct boot_facts *f)
{
    uint64_t newest = f->region.ticket;
    for (unsigned i = 0; i < FILES; i++)
        if (file_of(f, i)->ours && file_of(f, i)->ticket > newest)
            newest = file_of(f, i)->ticket;
    return newest;
}

static bool
is_loaded(const struct boot_choice *c, const struct survey_file *f)
{
    return c->what == BOOT_LOAD && strcmp(c->path, f->path) == 0;
}

/* May the next save replace the directory's snapshot? If it is what the data come from, or an earlier state of them that their server saved. A
 * directory of an older version does not tell which one that was: then what has no change that the data lack is taken for it. */
static bool
is_replaceable(const struct boot_choice *c, const struct boot_facts *f)
{
    const struct survey_file *rdb = &f->files->rdb, *log = &f->files->log;
    if (is_loaded(c, rdb) || (f->named && kept_is_same(&rdb->file, &f->named->file)))
        return true;
    if (f->named || c->what == BOOT_EMPTY || rdb->why[0])
        return false;
    if (c->what == BOOT_ATTACH)
        return !may_be_wanted(f);
    if (!f->appendonly)
        return !was_put_after_log(f->files); /* the loaded log continues it, but somebody may want to go back to it */
    if (rdb->unlogged && !survey_is_of(rdb, log->lineage))
        return false; /* the loaded log is another server's, and never had these writes */
    return f->files->tells_saved ? rdb->saved : survey_is_of(rdb, log->lineage) && rdb->ticket <= log->ticket;
}

/* Is it certain that the data have every write of a log that is switched off? A higher ticket does not prove it: an earlier start may have
 * passed the log over. Version 0.5.0 could begin a new log without a new ticket, so the manifest must also be older than the snapshot. */
static bool
contains_log(const struct boot_choice *c, const struct boot_facts *f)
{
    const struct survey_file *rdb = &f->files->rdb, *log = &f->files->log;
    const struct boot_region *r = &f->region;
    if (f->named || log->why[0] || f->log_is_unfit) /* later writes may stand behind the damage */
        return false;
    if (is_loaded(c, rdb) && outdates_default_log(f->files))
        return true;
    if (f->appendonly || log->continued)
        return false;
    if (c->what == BOOT_ATTACH)
        return r->whose == BOOT_OWN && r->log_begun && is_own_log(r, log) && !is_newer(r, log);
    return is_loaded(c, rdb) && survey_is_of(log, rdb->lineage) && rdb->log_ticket != 0 && rdb->log_ticket == log->ticket && log->put_ns <= rdb->put_ns;
}

/* Everything that this start does not go on with stays somewhere. */
void
boot_decide_kept(struct boot_choice *c, const struct boot_facts *f)
{
    const struct boot_region *r = &f->region;
    c->keep_region = (r->found == BOOT_FOUND_VALID || r->keepable) && c->what != BOOT_ATTACH && r->keys > 0;
    c->keep_snapshot = f->files->rdb.kept[0] && !is_replaceable(c, f);
    const bool is_default = f->files->log_kind == LAST_SAVE_DEFAULT_LOG && !f->files->log.continued;
    /* The server may delete the default log, so that one does not continue a log of appendonly yes. */
    const bool own = c->what == BOOT_ATTACH && (f->appendonly || (f->default_log && is_default)) && (r->log_follows || is_own_log(r, &f->files->log));
    const bool continues = is_loaded(c, &f->files->log) && !f->until.stops && (f->appendonly || f->named || is_default);
    const bool is_unfinished = is_default && f->files->log_fits_snapshot && is_loaded(c, &f->files->rdb); /* its first base was cut off */
    c->contains_log = !own && contains_log(c, f);
    const bool may_replace = c->contains_log && (is_default || !f->default_log);
    c->keep_log = (f->files->log_loose && !is_unfinished) || (f->files->log.there && !may_replace);
    c->keep_log = c->keep_log && !own && !continues;
}

void
boot_decide(struct boot_choice *c, const struct boot_facts *f)
{
    const struct boot_region *r = &f->region;
    memset(c, 0, sizeof *c);
    c->ticket = newest_ticket(f);
    tell_way_back(c, f);
    if (r->found == BOOT_FOUND_FOREIGN)
        say(c, BOOT_REFUSE, "%s", r->why);
    else if (f->named || f->gives_up)
        from_named(c, f);
    else if ((r->found == BOOT_FOUND_USELESS && (r->whose != BOOT_FORMER || !r->keepable)) || (r->found == BOOT_FOUND_ELSEWHERE && r->why[0]))
        say(c, BOOT_REFUSE, "%s", r->why);
    else if (r->found == BOOT_FOUND_ELSEWHERE)
        say(c, BOOT_REFUSE, "the newest data of this directory are in the region %s, where its last server left them; start with --region %s, as the "
            "user who owns it, to use them, or with --restore-from to load a file instead", r->path, r->path);
    else if (r->found == BOOT_FOUND_VALID)
        from_newest(c, f);
    else if (r->loads_snapshot && f->files->rdb.there)
        from_snapshot(c, f, "the previous start had begun to load it instead of the append-only file");
    else
        from_files(c, f, NULL);
    if (c->what == BOOT_REFUSE)
        return;
    xassert(c->what != BOOT_ATTACH || (r->found == BOOT_FOUND_VALID && !f->named && !f->gives_up));
    warn_of_unreadable(c, f);
    boot_decide_kept(c, f);
}
