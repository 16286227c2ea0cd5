/* start_data.c - see start_data.h. */
#include "master/start/start_data.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/file_mode.h"
#include "lib/base/log/log.h"
#include "lib/base/supervise.h"
#include "lib/base/xassert.h"
#include "master/handover.h"
#include "master/start/worker_count.h"
#include "master/start/identity.h"
#include "master/start/loss_note.h"
#include "master/supervise/resize.h"
#include "master/start/restored.h"
#include "master/start/start_load.h"
#include "master/start/start_log.h"
#include "persist/load_verify.h"
#include "persist/region_save.h"
#include "replication/replica/token_file.h"
#include "runtime/server/control.h"
#include "shm/log/shm_ring.h"
#include "shm/log/shm_ring_back.h"
#include "shm/shm_damage.h"

#define POOL_AT_START 4 /* extents committed before anybody serves */
#define LOOK_NS 20000000
#define TOKEN_FAULT                                                                                \
    "kvstash.token cannot be written, so a group could not tell a backup from other data; check "  \
    "permissions and free disk space in the data directory"

__attribute__((format(printf, 2, 3))) static bool
set_error(struct start_data *d, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    vsnprintf(d->why, sizeof d->why, format, ap);
    va_end(ap);
    return false;
}

/* Closes the region that was found, and leaves it unchanged. Returns false. */
static bool
fail_keeping_region(struct start_data *d)
{
    shm_region_close(d->region, false);
    return false;
}

/* Removes a region that was just created, and so holds nothing. Returns false. */
static bool
fail_removing_region(struct start_data *d, const char *why)
{
    shm_region_close(d->region, true);
    return set_error(d, "%s", why);
}

/* ---- settings -------------------------------------------------------------------------------- */

struct region_wish
start_data_wish(const struct start_data *d)
{
    const struct settings *s = d->settings;
    const char *path = settings_text(s, PARAM_REGION);
    enum param_id port = settings_number(s, PARAM_PORT) ? PARAM_PORT : PARAM_TLS_PORT;
    return (struct region_wish){.dir = settings_text(s, PARAM_DIR),
        .dbfilename = settings_text(s, PARAM_DBFILENAME),
        .port = (unsigned)settings_number(s, port),
        .path = path[0] ? path : NULL,
        .keep = settings_number(s, PARAM_REGION_KEEP) != 0,
        .bytes = (uint64_t)settings_number(s, PARAM_REGION_SIZE),
        .shards = (unsigned)settings_number(s, PARAM_SHARDS),
        .shards_given = s->source[PARAM_SHARDS] != SETTINGS_DEFAULT,
        .databases = (unsigned)settings_number(s, PARAM_DATABASES),
        .workers = heritage_workers(d->heritage) - d->heritage->offloads,
        .offloads = d->heritage->offloads,
        .more_indexers = (unsigned)settings_number(s, PARAM_SEARCH_INDEXERS) - 1,
        .hugepages = (enum shm_hugepages)settings_number(s, PARAM_HUGEPAGES),
        .cluster = settings_number(s, PARAM_CLUSTER_ENABLED) != 0,
        .nameless = d->nameless};
}

static struct survey_names
names_of_files(const struct start_data *d)
{
    const struct settings *s = d->settings;
    return (struct survey_names){.dir = settings_text(s, PARAM_DIR),
        .dbfilename = settings_text(s, PARAM_DBFILENAME),
        .appenddirname = settings_text(s, PARAM_APPENDDIRNAME),
        .appendfilename = settings_text(s, PARAM_APPENDFILENAME)};
}

/* An existing region keeps the value with which it was created, whatever the settings say now. */
static void
keep_geometry(const struct start_data *d, enum param_id id, uint32_t has)
{
    if (settings_number(d->settings, id) == has)
        return;
    if (d->settings->source[id] != SETTINGS_DEFAULT)
        log_warning("%s is %ld, but the region was made with %u, which stays in effect",
            params[id].name, (long)settings_number(d->settings, id), has);
    settings_set_number(d->settings, id, has);
}

/* An existing region may have no room for so many workers. */
static void
fit_workers(struct start_data *d, unsigned most, uint64_t bytes)
{
    if (settings_number(d->settings, PARAM_WORKERS) > most) {
        log_warning("workers is %ld, but the region was made with room for %u: using that many "
                    "until the region is recreated",
            (long)settings_number(d->settings, PARAM_WORKERS), most);
        settings_set_number(d->settings, PARAM_WORKERS, most);
    }
    if (region_open_is_small(bytes))
        settings_set_number(d->settings, PARAM_OFFLOAD_WORKERS, 0);
    resize_set_worker_slots(d->heritage, (unsigned)settings_number(d->settings, PARAM_WORKERS),
        (unsigned)settings_number(d->settings, PARAM_OFFLOAD_WORKERS), handover_work().places,
        most);
}

/* Loaders leave the indexers their slots. */
static void
fit_loaders(struct start_data *d)
{
    const unsigned wanted = MIN(start_load_slots(), worker_count_loaders(d->settings, d->heritage));
    const unsigned taken = heritage_slots(d->heritage);
    const unsigned least = d->choice.what == BOOT_LOAD ? 1 : 0;
    const unsigned most = d->region->nslots > taken ? d->region->nslots - taken : least;
    d->heritage->count[SHM_PROC_LOADER] = wanted < most ? wanted : most;
}

/* Indexers come last, so they get the slots that all other processes leave: at least one. */
static void
fit_indexers(struct start_data *d)
{
    unsigned *count = &d->heritage->count[SHM_PROC_INDEXER];
    const unsigned most = d->region->nslots - heritage_first(d->heritage, SHM_PROC_INDEXER);
    if (*count <= most)
        return;
    log_warning("search-indexers is %u, but the region was made with room for %u: using that many "
                "until the region is recreated",
        *count, most);
    settings_set_number(d->settings, PARAM_SEARCH_INDEXERS, most);
    *count = most;
}

/* The cooler comes after them. */
static void
fit_cooler(struct start_data *d)
{
    if (heritage_slots(d->heritage) > d->region->nslots)
        d->heritage->count[SHM_PROC_COOLER] = 0;
}

/* ---- the choice ---------------------------------------------------------------------------------- */

static uint64_t
last_ticket(const struct boot_choice *c)
{
    if (c->what == BOOT_LOAD)
        return c->file->ours ? c->file->ticket : 0;
    return c->what == BOOT_EMPTY ? 0 : UINT64_MAX;
}

/* Would a start without --restore-from have the data of the last restore, or later ones? Not if the
 * region was lost before a file had them. */
static bool
has_restored_data(const struct boot_choice *c, const struct restored *last)
{
    if (c->what == BOOT_LOAD)
        return c->file->ours && c->file->ticket >= last->ticket;
    return c->what != BOOT_EMPTY;
}

static bool
is_member(const struct start_data *d)
{
    return settings_text(d->settings, PARAM_QUORUM_MEMBERS)[0];
}

/* Gathers the facts for backup_rule.h. With --restore-until it does not read the log yet. */
static struct backup_start
gather_backup_facts(
    struct start_data *d, struct boot_facts *facts, const struct survey_names *names)
{
    struct token_file token;
    struct backup_start s = {.argument = d->argument,
        .has_until = d->restore_until != NULL,
        .note = restored_read(names->dir),
        .kind = BACKUP_LOG,
        .is_cluster_node = settings_number(d->settings, PARAM_CLUSTER_ENABLED),
        .is_managed = token_file_read(&token, names->dir) && token.managed};
    s.has_outlived = has_restored_data(&d->choice, &s.note.last);
    if (s.has_until) {
        s.argument = restored_checksum_until(d->restore_from, &d->until);
        return s;
    }
    facts->forced = survey_named(&d->named, d->restore_from, names);
    s.kind = restored_kind(facts->forced);
    s.may_be_own = restored_may_be_own(&d->named, names->dir);
    return s;
}

static void
ignore_backup(struct start_data *d, const char *dir)
{
    log_warning("--restore-from has no effect: an earlier start had %s, or another file under "
                "that path, so the server keeps its present data. To restore that file now, "
                "run kvstash-cli restore, or delete %s/" RESTORED_NAME " and start again",
        d->restore_from, dir);
    if (d->restore_until && d->until.kind == RESTORE_UNTIL_LAST_FLUSH)
        log_warning("last-flush counts once; to undo a later flush, use --restore-until "
                    "flush@TIME, as kvstash-cli check %s lists it",
            d->restore_from);
    d->restore_from = NULL;
}

/* False: d->why. */
static bool
choose_backup(struct start_data *d, struct boot_facts *facts, const struct survey_names *names)
{
    struct restore_until *u = &d->until;
    xassert(!is_member(d));
    if (d->restore_until && !restore_until_read(u, d->restore_until))
        return set_error(d, "%s. Nothing is changed", u->why);
    struct backup_start start = gather_backup_facts(d, facts, names);
    const struct backup_decision decision = restored_decide(&start, &d->named);
    if (decision.verdict == BACKUP_SPENT) {
        ignore_backup(d, names->dir);
        return true;
    }
    if (d->restore_until && !restore_until_find(u, d->restore_from, names))
        return set_error(d, "%s. Nothing is changed", u->why);
    if (decision.verdict == BACKUP_NO_NOTE) {
        restored_explain(d->why, sizeof d->why, names->dir, d->restore_from, start.note.error);
        return false;
    }
    xassert(decision.verdict == BACKUP_COUNTS);
    if (d->restore_until) {
        facts->forced = survey_manifest(&d->named, u->manifest);
        facts->until = u->load;
    }
    d->backup.checksum = decision.file;
    facts->named = &d->named;
    boot_decide(&d->choice, facts);
    return true;
}

/* A member starts from its own data, because its backup may turn out not to count. But these data
 * must not keep it from starting: they may be the reason for the restore. */
static void
give_up_unusable_data(struct start_data *d, struct boot_facts *facts)
{
    const struct boot_choice *c = &d->choice;
    char why[sizeof c->text];
    if (c->what == BOOT_REFUSE)
        snprintf(why, sizeof why, "%s", c->text);
    else if (c->what != BOOT_LOAD || c->upgrade ||
        load_verify_files(c->source, c->path, why, sizeof why))
        return;
    facts->gives_up = true;
    boot_decide(&d->choice, facts);
    if (c->what != BOOT_REFUSE)
        log_warning("this member's own data cannot be used: %s", why);
}

static struct boot_facts
gather_facts(const struct start_data *d)
{
    return (struct boot_facts){.region = d->found,
        .ended = d->place.ended,
        .goes_on = handover_is_resumed(),
        .appendonly = config_requires_log(&d->settings->values),
        .allows_log = config_allows_default_log(&d->settings->values),
        .default_log = config_has_default_log(&d->settings->values),
        .saves = settings_number(d->settings, PARAM_SAVE) > 0,
        .needs_own_log = is_member(d) || settings_number(d->settings, PARAM_CLUSTER_ENABLED),
        .files = &d->files};
}

void
start_data_choose_kept(struct start_data *d)
{
    const struct boot_facts facts = gather_facts(d);
    xassert(d->choice.what == BOOT_ATTACH);
    boot_decide_kept(&d->choice, &facts);
}

bool
start_data_choose(struct start_data *d)
{
    struct shm_error e;
    const struct region_wish w = start_data_wish(d);
    const struct survey_names names = names_of_files(d);
    if (!region_open_look(d->region, &w, &d->place, &d->found, &e))
        return set_error(d, "%s", e.text);
    survey_take(&d->files, &names);
    struct boot_facts facts = gather_facts(d);
    boot_decide(&d->choice, &facts);
    start_log_verify(d, &facts);
    if (d->awaits_backup)
        give_up_unusable_data(d, &facts);
    d->own_ticket = last_ticket(&d->choice);
    if (d->restore_from && !choose_backup(d, &facts, &names))
        return fail_keeping_region(d);
    if (d->choice.what == BOOT_REFUSE) {
        set_error(d, "%s", d->choice.text);
        return fail_keeping_region(d);
    }
    d->is_only_damaged = !d->nameless && damaged_region_is_reason(&d->choice, &facts);
    if (d->choice.what == BOOT_ATTACH)
        fit_workers(d, resize_workers_max(d->heritage, d->region), shm_region_room(d->region));
    else
        fit_workers(d, (unsigned)params[PARAM_WORKERS].max, region_open_bytes(&w, d->place.path));
    return true;
}

/* ---- data that the start does not use -------------------------------------------------------- */

/* The start gives up a region with data only for files that are whole. That includes a region that
 * it cannot serve, because a start with the right setting may. */
static bool
verify_files(struct start_data *d)
{
    char why[SURVEY_WHY_MAX];
    bool has_data = d->found.found == BOOT_FOUND_VALID || d->found.found == BOOT_FOUND_USELESS;
    if (d->choice.what != BOOT_LOAD || !has_data)
        return true;
    log_notice("verifying %s before it replaces the data in the region", d->choice.path);
    return load_verify_files(d->choice.source, d->choice.path, why, sizeof why) ||
        set_error(d, "%s. %s", why, d->choice.way_back);
}

/* Builds a name such as dump.rdb.kept-20261220-094226, with the time when the region's server died.
 * False: no such name is free. */
static bool
name_for_region(const struct start_data *d, char name[PARAM_TEXT_MAX])
{
    const char *dir = settings_text(d->settings, PARAM_DIR);
    char file[2 * PARAM_TEXT_MAX], path[2 * PARAM_TEXT_MAX];
    snprintf(file, sizeof file, "%s/%.255s", dir, settings_text(d->settings, PARAM_DBFILENAME));
    /* the directory's snapshot gets its second name only after this */
    const bool is_free = kept_new_name(AT_FDCWD, file, KEPT_FILE, d->found.alive_ns / 1000000000,
        d->files.rdb.kept, path, sizeof path);
    snprintf(name, PARAM_TEXT_MAX, "%s", path + strlen(dir) + 1);
    return is_free;
}

/* The result that the process that saves the region returns to the master. */
struct save_result {
    struct region_saved file;
    char why[SHM_ERROR_BYTES];
};

/* A child process saves it, because the master follows no offset in the region. */
static bool
save_region(struct start_data *d, const char *name)
{
    int status = -1,
        dir = open(settings_text(d->settings, PARAM_DIR), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct save_result *saved = mmap(
        NULL, sizeof *saved, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    pid_t pid = dir < 0 || saved == MAP_FAILED ? -1 : fork();
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        const mode_t mode = file_mode_after(dir, settings_text(d->settings, PARAM_DBFILENAME));
        _exit(
            !region_save(d->region, dir, name, mode, &saved->file, saved->why, sizeof saved->why));
    }
    while (pid > 0 && waitpid(pid, &status, WNOHANG) == 0) {
        supervise_extend("Saving the region's data before replacing them");
        nanosleep(&(struct timespec){.tv_nsec = LOOK_NS}, NULL);
    }
    if (status != 0)
        set_error(d, "%s; to start without these data, remove the region %s. Nothing is changed",
            pid < 0                                  ? strerror(errno)
                : WIFEXITED(status) && saved->why[0] ? saved->why
                                                     : "the process that reads them died",
            d->found.path);
    else
        d->kept.saved = saved->file;
    if (saved != MAP_FAILED)
        munmap(saved, sizeof *saved);
    if (dir >= 0)
        close(dir);
    return status == 0;
}

static bool
save_beside_files(struct start_data *d)
{
    struct shm_error e;
    char *name = d->kept.name, why[1024];
    const char *dir = settings_text(d->settings, PARAM_DIR);
    if (!region_open_attach(d->region, REGION_OPEN_TRIES, &e))
        return set_error(d, "%s", e.text);
    if (!name_for_region(d, name))
        return set_error(d, "%s has too many files named %s; move some away", dir, name);
    const bool was_damaged = shm_damage_is_known(d->region);
    bool saved = save_region(d, name);
    if (!saved && !was_damaged && shm_damage_is_known(d->region))
        saved = save_region(d, name);
    if (!saved) {
        snprintf(why, sizeof why, "%.1000s", d->why);
        return set_error(d, "cannot save the unused region's data to %s/%s: %s", dir, name, why);
    }
    const bool damaged = shm_damage_is_known(d->region);
    log_warning("the %lu %s region %s are kept as %s/%s; to restore them, start once with "
                "--restore-from that file",
        (unsigned long)(damaged ? d->kept.saved.keys : d->found.keys),
        damaged ? "readable keys in the damaged" : "keys in the", d->found.path, dir, name);
    return true;
}

/* Saves a region that the start does not use beside the files. */
static bool
keep_region(struct start_data *d)
{
    return !d->choice.keep_region || d->nameless || d->is_only_damaged || save_beside_files(d);
}

/* This may change the choice. The older files need to be whole only if it does not. */
static bool
salvage_damaged_region(struct start_data *d)
{
    const struct survey_names names = names_of_files(d);
    if (!save_beside_files(d))
        return false;
    if (damaged_region_start(&d->kept, &d->choice, &d->files, &names,
            config_requires_log(&d->settings->values),
            settings_text(d->settings, PARAM_SAVE)[0] != '\0')) {
        d->own_ticket = UINT64_MAX;
        return d->choice.what != BOOT_REFUSE || set_error(d, "%s", d->choice.text);
    }
    if (verify_files(d))
        return true;
    char path[2 * PARAM_TEXT_MAX];
    snprintf(path, sizeof path, "%s/%s", names.dir, d->kept.name);
    unlink(path); /* the region stays, and each restart would add a copy */
    return false;
}

bool
start_data_salvage(struct start_data *d)
{
    snprintf(d->found.path, sizeof d->found.path, "%s", d->region->path);
    d->found.alive_ns = clock_wall_ms() * 1000000;
    return save_beside_files(d);
}

/* An append-only file of the old form becomes the base of a log. */
static bool
upgrade_log(struct start_data *d)
{
    const struct survey_names names = names_of_files(d);
    return !d->choice.upgrade || survey_upgrade(&d->files, &names, d->why);
}

/* A snapshot that the start does not load gets a second name; a save may then replace it, and
 * otherwise keeps it first. */
static void
keep_snapshot(struct start_data *d)
{
    const struct survey_file *rdb = &d->files.rdb;
    bool keep = d->choice.keep_snapshot;
    if (keep && !kept_make(AT_FDCWD, rdb->path, rdb->kept))
        log_warning("%s is not loaded, and cannot be linked to %s: %s", rdb->path, rdb->kept,
            strerror(errno));
    else if (keep)
        log_notice("%s contains data that are not loaded: it is kept as %s", rdb->path, rdb->kept);
    if (!keep || kept_stat(AT_FDCWD, rdb->kept).inode)
        d->may_replace = kept_stat(AT_FDCWD, rdb->path);
}

/* Notes the files that this start has found, so that no later start takes them for a restore. But
 * if appendonly makes it ignore a lone snapshot, a start without that setting still loads that
 * file, unless a client has written. */
static void
note_files(const struct start_data *d)
{
    const struct survey *s = &d->files;
    struct persist_seen_sh *seen = &((struct control_sh *)d->region->shared)->persist.seen;
    const bool is_lone = d->choice.what == BOOT_EMPTY && !d->awaits_backup;
    dbfile_seen_start(seen, settings_text(d->settings, PARAM_DBFILENAME),
        is_lone ? 0 : s->rdb.fingerprint, s->rdb.file.inode,
        s->log.fingerprint ? s->log.fingerprint : s->log_old.fingerprint, clock_wall_ms());
    if (is_lone)
        seen->arrived = s->rdb.fingerprint;
}

/* ---- the region ---------------------------------------------------------------------------------- */

/* Creates a region, in the state that the choice asks for. */
static bool
make_region(struct start_data *d, const struct region_wish *w)
{
    struct shm_error e;
    struct shm_region *r = d->region;
    /* the region that was found is removed now, so a file must have its keys */
    xassert_debug(d->found.keys == 0 || d->nameless || d->kept.name[0]);
    if (d->found.found == BOOT_FOUND_VALID && !d->choice.keep_region)
        log_notice("the region %s is discarded: it has no keys", r->path);
    if (!region_open_create(r, w, &d->place, &e))
        return set_error(d, "%s", e.text);
    keep_geometry(d, PARAM_SHARDS, r->nshards);
    unsigned has = (unsigned)atomic_load(
        &r->header->committed_extents); /* the first one showed its pages */
    if (shm_region_commit(r, POOL_AT_START - has) != POOL_AT_START - has)
        return fail_removing_region(d,
            "not enough memory for the smallest region; free memory, enlarge /dev/shm, or raise "
            "the cgroup memory limit");
    note_files(d);
    /* so that files which are given up now are never taken for newer ones */
    atomic_store(&r->header->ticket, d->choice.ticket + 1);
    if (d->choice.what == BOOT_LOAD) {
        atomic_store(&r->header->state, SHM_REGION_LOADING);
        return true;
    }
    if (!d->nameless && !identity_write(r, w->dir, &e))
        return fail_removing_region(d, e.text);
    const struct config_sh *values = &d->settings->values;
    if (config_wants_log(values) &&
        !persist_start_log(r, values, heritage_rings(d->heritage), PERSIST_START_EMPTY, &e))
        return fail_removing_region(d, e.text);
    atomic_store(&r->header->state, SHM_REGION_READY);
    return true;
}

/* The directory's log belongs to other data, so the persister moves it aside and begins a new
 * one. */
static void
forget_log(struct persist_sh *p)
{
    memset(p->place, 0, sizeof p->place);
    atomic_store(&p->start, PERSIST_START_BASE);
}

static bool
attach_region(struct start_data *d, const struct region_wish *w)
{
    struct shm_error e;
    struct shm_region *r = d->region;
    xassert_debug(d->found.found == BOOT_FOUND_VALID && !d->restore_from);
    if (!region_open_attach(r, REGION_OPEN_TRIES, &e))
        return set_error(d, "%s", e.text);
    const struct shm_dir_location_sh home = *shm_dir_location(r->header);
    region_find_note(r->header, w);
    if (!d->nameless && !identity_write(r, w->dir, &e)) {
        *shm_dir_location(r->header) = home;
        return set_error(d, "%s", e.text);
    }
    d->attached = true;
    shm_ring_back_trim_alone(r);
    /* an older program may have had fewer processes that write */
    if (shm_ring_logging(r) && !shm_ring_commit(r, heritage_rings(d->heritage), &e))
        return set_error(d, "%s", e.text);
    if (d->choice.keep_log && config_wants_log(&d->settings->values))
        forget_log(&((struct control_sh *)r->shared)->persist);
    atomic_store(&r->header->state, SHM_REGION_READY); /* or GATED, by a process that is now dead */
    keep_geometry(d, PARAM_SHARDS, r->nshards);
    keep_geometry(d, PARAM_DATABASES, r->databases);
    return true;
}

/* The lost-TOKEN.aof files hold the only copy of their writes, so the server never deletes them. */
static void
log_lost_writes(const char *dir)
{
    char inside[PARAM_TEXT_MAX + 1];
    struct kept_usage lost = {0};
    snprintf(inside, sizeof inside, "%s/", dir);
    if (kept_measure(AT_FDCWD, inside, KEPT_LOST, &lost) && lost.count > 0)
        log_warning(
            "%s has lost-TOKEN.aof files (%u, with %lu bytes) holding writes that a new primary "
            "lacked. The server never deletes them: replay them if needed, then delete them",
            dir, (unsigned)lost.count, (unsigned long)lost.bytes);
}

static void
log_restore(const struct start_data *d, const char *dir)
{
    const struct restored last = restored_read(dir).last;
    if (d->restore_from && d->restore_until)
        restore_until_log(&d->until);
    if (d->restore_from && d->restore_until && settings_text(d->settings, PARAM_REPLICAOF)[0])
        log_warning("this server is a replica, so its primary will replace the restored data; to "
                    "keep them, restore without replicaof");
    if (d->restore_from || is_member(d) || last.checksum == 0 ||
        has_restored_data(&d->choice, &last))
        return;
    if (d->choice.what == BOOT_EMPTY || restored_checksum(d->choice.file) != last.checksum)
        log_warning("the server does NOT have the data of the last --restore-from: they were never "
                    "saved to disk. To repeat that restore, start with the same options%s "
                    "delete %s/" RESTORED_NAME,
            d->argument != 0 ? ", but first" : "; to silence this warning,", dir);
}

static void
log_choice(const struct start_data *d)
{
    const struct survey_names names = names_of_files(d);
    char others[2048];
    log_notice("%s", d->choice.text);
    log_restore(d, names.dir);
    log_lost_writes(names.dir);
    if (d->found.damaged && d->choice.what != BOOT_ATTACH)
        log_warning("the region %s is not used, because its data are damaged", d->found.path);
    if (d->choice.warning[0])
        log_warning("%s", d->choice.warning);
    if (d->choice.what == BOOT_EMPTY && survey_others(&names, others, sizeof others))
        log_warning("ignored in %s, because no setting refers to it: %s; to load it, stop the "
                    "server and start once with --restore-from that file",
            names.dir, others);
    if (d->place.lost[0])
        log_warning(
            "the previous server of %s did not shut down cleanly, and its region %s is gone, as "
            "after a reboot or a restart of a container with its own /dev/shm: data not saved to "
            "disk are lost; see CONTAINERS in kvstash(8) for how to keep the region",
            settings_text(d->settings, PARAM_DIR), d->place.lost);
}

/* Has a server of an earlier version had the data since kvstash.token was written? Then the files may lack writes
 * that it acknowledged. */
static void
check_token_file(const char *dir)
{
    struct identity id;
    struct shm_error e;
    if (!identity_read(&id, dir, &e))
        log_warning("%s", e.text);
    else if (id.region[0] && !token_file_check_end(dir, strtoull(id.region, NULL, 16)))
        log_warning("%s/kvstash.token cannot be written: %s; check permissions and free disk space",
            dir, strerror(errno));
}

/* Does the directory still have the node's cluster file? Then the disk is not new, and the operator
 * has deleted the other files in order to restore. */
static bool
keeps_node_id(const struct start_data *d)
{
    struct stat folder, map;
    const int dir = open(settings_text(d->settings, PARAM_DIR), O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0)
        return false;
    const bool keeps = settings_number(d->settings, PARAM_CLUSTER_ENABLED) &&
        fstatat(dir, settings_text(d->settings, PARAM_CLUSTER_CONFIG_FILE), &map, 0) == 0 &&
        fstat(dir, &folder) == 0 && map.st_dev == folder.st_dev;
    close(dir);
    return keeps;
}

bool
start_data_take(struct start_data *d)
{
    const struct region_wish w = start_data_wish(d);
    if (!(d->is_only_damaged ? salvage_damaged_region(d) : verify_files(d)))
        return fail_keeping_region(d);
    loss_note_open(w.dir, d->restore_from || d->kept.is_loaded);
    log_choice(d);
    if (!keep_region(d) || !upgrade_log(d))
        return fail_keeping_region(d);
    if (d->choice.what == BOOT_ATTACH)
        note_files(d); /* first, because a second name changes the snapshot's times */
    keep_snapshot(d);
    bool restores = d->restore_from && d->choice.what == BOOT_LOAD;
    bool settled = d->nameless || token_file_undo_restore(w.dir, d->own_ticket);
    if (d->choice.what == BOOT_LOAD)
        check_token_file(w.dir);
    if (!settled || (restores && !token_file_keep(w.dir))) {
        set_error(d, TOKEN_FAULT);
        return fail_keeping_region(d);
    }
    region_find_sweep(&w);
    if (!(d->choice.what == BOOT_ATTACH ? attach_region(d, &w) : make_region(d, &w)))
        return false;
    /* only now: a start that finds the old region must not take it for the backup */
    if (restores &&
        !token_file_restore(w.dir, d->choice.ticket + 1, keeps_node_id(d) ? 0 : d->receipt))
        return fail_removing_region(d, TOKEN_FAULT);
    fit_loaders(d);
    fit_indexers(d);
    fit_cooler(d);
    return true;
}

void
start_data_undo_restore(const struct start_data *d)
{
    const char *dir = settings_text(d->settings, PARAM_DIR);
    if (d->restore_from && !token_file_undo_restore(dir, d->choice.ticket))
        log_warning("%s/kvstash.token cannot be written: %s; check permissions and free disk space",
            dir, strerror(errno));
}
