/* start_load.c - the load of files at a start (see start_load.h).
 *
 * The master only starts loaders and looks at their words in the region: they read the files, and one that dies has a successor
 * that goes on from what the words say is done.
 */
#include "master/start/start_load.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "master/start/identity.h"
#include "master/start/restored.h"
#include "master/start/limits.h"
#include "persist/history_file.h"
#include "replication/replica/replica.h"
#include "runtime/server/control.h"
#include "runtime/server/order.h"
#include "runtime/server/received.h"
#include "runtime/server/restoring.h"
#include "shm/tx/shm_gate.h"
#include "shm/tx/shm_mode.h"

#define TELL_NS 1000000000LL
#define MEGA 1048576.0

static struct loading_sh *
words_of(const struct start_load *s)
{
    return &((struct control_sh *)s->heritage->region->shared)->loading;
}

/* Each loader reads the whole file, so more of them than cores that this server may use would only cost. */
unsigned
start_load_slots(void)
{
    unsigned cores = limits_cores();
    if (cores < 2)
        return 1;
    return cores < LOADING_PARTS_MAX ? cores : LOADING_PARTS_MAX;
}

static const struct config_sh *
config_of(const struct start_load *s)
{
    return &((struct control_sh *)s->heritage->region->shared)->config.live;
}

/* Is an append-only file to be written? It may be said otherwise while the load runs. */
static bool
is_wanted(const struct start_load *s)
{
    return config_wants_log(config_of(s));
}

/* Is it the directory's own append-only file that is loaded, and is it to be written? Then it goes on behind what it holds; otherwise it
 * begins anew with a base. */
static bool
goes_on(const struct start_load *s)
{
    const struct config_sh *live = config_of(s);
    const struct loading_sh *l = words_of(s);
    char own[LOADING_PATH_MAX];
    if (!is_wanted(s) || atomic_load(&l->source) != LOADING_AOF || l->restore.stops ||
        atomic_load(&((struct control_sh *)s->heritage->region->shared)->persist.other_log))
        return false;
    int n = snprintf(own, sizeof own, "%s/%s/%s.manifest", s->dir, live->text[PARAM_TEXT_APPENDDIRNAME], live->text[PARAM_TEXT_APPENDFILENAME]);
    return n < (int)sizeof own && strcmp(own, l->path) == 0;
}

void
start_load_begin(struct start_load *s, const struct boot_choice *c)
{
    struct loading_sh *l = words_of(s);
    xassert_debug(c->what == BOOT_LOAD && c->source != LOADING_NOTHING);
    xassert_debug(s->heritage->count[SHM_PROC_LOADER] > 0 && s->heritage->count[SHM_PROC_LOADER] <= LOADING_PARTS_MAX);
    memset(l, 0, sizeof *l);
    snprintf(l->path, sizeof l->path, "%s", c->path);
    atomic_store(&l->source, c->source);
    l->restore = c->restore;
    atomic_store(&l->goes_on, goes_on(s));
    atomic_store(&l->parts, c->bytes < LOADING_SMALL_BYTES || c->unpacked ? 1 : s->heritage->count[SHM_PROC_LOADER]);
    atomic_store(&l->total_bytes, c->bytes);
    atomic_store(&l->started_ms, clock_wall_ms());
    atomic_store(&l->started_ns, clock_ns());
    atomic_store(&l->attempt, 1);
    atomic_store(&l->phase, LOADING_RUNS);
    s->told_ns = clock_ns();
    s->runs = true;
}

/* The sum of a member over all parts. */
static unsigned long
sum(const struct loading_sh *l, size_t member)
{
    unsigned long n = 0;
    for (unsigned i = 0; i < atomic_load(&l->parts); i++)
        n += atomic_load((const _Atomic uint64_t *)(const void *)((const char *)&l->part[i] + member));
    return n;
}
#define SUM(l, member) sum(l, offsetof(struct loading_part_sh, member))

static bool
all_finished(const struct loading_sh *l)
{
    for (unsigned i = 0; i < atomic_load(&l->parts); i++)
        if (atomic_load(&l->part[i].finished) != atomic_load(&l->attempt))
            return false;
    return true;
}

static void
tell_progress(struct start_load *s)
{
    struct loading_progress p = loading_progress(words_of(s));
    if (clock_ns() - s->told_ns < TELL_NS)
        return;
    s->told_ns = clock_ns();
    log_notice("loading: %.0f of %.0f MB (%.0f %%), about %ld s to go", (double)p.loaded / MEGA, (double)p.total / MEGA, p.percent, (long)p.eta_s);
}

static void
note_backup(struct start_load *s)
{
    s->backup.ticket = atomic_fetch_add(&s->heritage->region->header->ticket, 1);
    if (config_value(config_of(s), PARAM_CLUSTER_ENABLED) && !restored_note_keys(s->dir))
        log_warning("cannot write to %s: %s; restored keys of other nodes' slots stay on this node",
            s->dir, strerror(errno));
    if (!restored_note(s->dir, &s->backup))
        log_warning("%s/" RESTORED_NAME " cannot be written: %s; the next start with --restore-from loads the backup again", s->dir,
            strerror(errno));
}

static const char *
end(struct start_load *s)
{
    static struct shm_error e;
    struct loading_sh *l = words_of(s);
    struct shm_header_sh *h = s->heritage->region->header;
    uint64_t ticket = atomic_load(&l->ticket);
    s->runs = false;
    if (ticket >= atomic_load(&h->ticket))
        atomic_store(&h->ticket, ticket + 1);
    if (!s->nameless && !identity_write(s->heritage->region, s->dir, &e))
        return e.text;
    if (s->backup.checksum && !s->nameless)
        note_backup(s);
    l->restore = (struct loading_restore){0};
    if (atomic_load(&l->goes_on) && is_wanted(s) && !persist_start_log(s->heritage->region, config_of(s), heritage_rings(s->heritage), PERSIST_START_FILES, &e))
        return e.text;
    atomic_store(&l->keys, SUM(l, keys));
    atomic_store(&l->expired, SUM(l, expired));
    struct control_sh *control = s->heritage->region->shared;
    atomic_store(&control->persist.save.changes, control_changes(control)); /* what was loaded is saved already */
    if (s->backup.checksum && !s->nameless)
        received_note_load(control, SUM(l, keys));
    else if (atomic_load(&l->source) == LOADING_AOF && !config_requires_log(config_of(s)))
        received_note_load(control, SUM(l, keys) + SUM(l, commands)); /* the snapshot is older */
    replica_loaded(s->heritage->region, heritage_rings(s->heritage));
    history_file_load(s->heritage->region, s->dir);
    atomic_store(&l->phase, LOADING_DONE);
    shm_gate_open(s->heritage->region);
    log_notice("%s loaded in %.3f seconds by %u processes: %lu keys from snapshots, %lu commands; %lu keys had expired", l->path,
        loading_progress(l).passed_s, atomic_load(&l->parts), SUM(l, keys), SUM(l, commands), SUM(l, expired));
    loading_tell_skipped(l);
    restoring_warn(control);
    return NULL;
}

/* A leader's copy that cannot be loaded comes again, and the persister empties this server until then. */
static bool
loads_copy(const struct start_load *s)
{
    const struct order_sh *o = order_of(s->heritage->region->shared, ORDER_RELOAD);
    return order_is_open(o) && (order_last(o).what & LOADING_RELOAD_COPY);
}

/* Keeps the note's other lines current, so that the next start recognizes a forgotten argument. */
static void
note_argument(struct start_load *s)
{
    const struct shm_region *r = s->heritage->region;
    const uint64_t receipt = atomic_load(&((struct control_sh *)r->shared)->members) ? restoring_receipt(r->shared) : 0;
    bool replicates = s->argument != 0 &&
        (shm_mode_role(r) == SHM_ROLE_REPLICA || replica_count(replica_shared(r->shared), REPLICA_IS_ONLINE, 0) > 0);
    bool is_current = s->noted.known && (s->noted.replicated || !replicates) && (receipt == 0 || receipt == s->noted.receipt);
    if (s->nameless || s->undecided || is_current)
        return;
    const struct restore_note note = restored_read(s->dir);
    const struct restored_argument was = note.argument;
    bool same = was.checksum == s->argument && (was.known || note.last.checksum == 0);
    s->noted = (struct restored_argument){.known = true, .checksum = s->argument, .replicated = replicates || (same && was.replicated),
        .receipt = receipt ? receipt : was.receipt, .file = same ? was.file : 0};
    if ((!same || s->noted.replicated != was.replicated || s->noted.receipt != was.receipt) && !restored_note_argument(s->dir, &s->noted))
        log_warning("%s/" RESTORED_NAME " cannot be written: %s; remove --restore-from before the next start", s->dir, strerror(errno));
}

/* Only the operator may give up the writes that the snapshot lacks. */
static const char *
explain_failure(const struct start_load *s)
{
    const struct loading_sh *l = words_of(s);
    if (s->runs && atomic_load(&l->source) == LOADING_AOF && !s->backup.checksum && !config_requires_log(config_of(s)))
        log_warning("the append-only file cannot be loaded with these settings. Start with the former ones; or start once with "
            "--appendonly no, which loads the snapshot, without the later writes");
    return l->error;
}

const char *
start_load_watch(struct start_load *s)
{
    struct loading_sh *l = words_of(s);
    if (atomic_load(&l->phase) == LOADING_FAILED && !loads_copy(s))
        return explain_failure(s);
    const char *failed = s->runs && all_finished(l) ? end(s) : NULL;
    if (s->runs)
        tell_progress(s);
    else if (!failed)
        note_argument(s);
    return failed;
}
