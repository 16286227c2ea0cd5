/* region_open.c - see region_open.h.
 *
 * Process: master, before it forks workers. Locks: the region's flock. Crash: the identity is written before the region is
 * READY; a region that never was holds nothing and is made anew.
 */
#include "master/start/region_open.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/version.h"
#include "master/supervise/children.h"
#include "master/start/data_dir.h"
#include "master/handover.h"
#include "master/start/identity.h"
#include "master/start/limits.h"
#include "master/supervise/resize.h"
#include "persist/last_save.h"
#include "replication/replica/emptied.h"
#include "replication/replica/remedy.h"
#include "runtime/connections/conn_table.h"
#include "runtime/server/control.h"
#include "runtime/server/received.h"
#include "runtime/server/control_carryover.h"
#include "runtime/server/part.h"
#include "shm/shm_damage.h"
#include "shm/shm_mail.h"
#include "shm/shm_page.h"
#include "shm/shm_upgrade.h"

#define SHARD_BYTES (4u << 20) /* a shard is worth so much of a region */
#define SHARDS_LEAST 4u
#define SHARDS_A_WORKER 8u
#define SMALL_BYTES (256ull << 20)
#define FUTURE_NS 1000000000 /* a start itself sets a heartbeat slightly ahead (start_data.c) */
#define SPARE_SLOTS_SHARE 256 /* slots for more workers may take such a part of a region */

__attribute__((format(printf, 2, 3))) static bool
fail(struct shm_error *e, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    vsnprintf(e->text, sizeof e->text, format, ap);
    va_end(ap);
    return false;
}

bool
region_open_path(const struct region_wish *w, char path[256], struct shm_error *e)
{
    struct region_place place;
    if (!region_find(&place, w, e))
        return false;
    strcpy(path, place.path);
    return true;
}

/* ---- attach ------------------------------------------------------------------------------------------------------------ */

bool
region_open_claim(const struct shm_region *r, struct shm_error *e)
{
    if (!data_dir_lock(r->fd, r->path))
        return errno == EWOULDBLOCK ? fail(e, "a server runs on the region %s; stop it, or choose another with --region", r->path)
                                    : fail(e, "cannot lock the region %s: %s; choose another with --region", r->path, strerror(errno));
    if (shm_region_was_removed(r))
        return fail(e, "the region %s was removed by another server starting at the same time; choose another with --region", r->path);
    return true;
}

/* Do workers of this program go on with the clients of the one before? Then these miss no message. */
static bool
clients_stay(void)
{
    return handover_is_resumed() && conn_table_fits(handover_connections());
}

/* The common shard has the users and the scripts, so an upgrade keeps it even if no client stays. The new workers then find what
 * they would find after the death of the old ones. */
static void
recover_in_child(struct shm_region *r)
{
    if (clients_stay()) {
        shm_recover_data(r);
    } else if (handover_is_resumed()) {
        shm_recover_data(r);
        shm_mail_shut_all(r);
    } else {
        shm_recover_all(r);
    }
}

/* Finishes what the dead left, in a process of its own. Returns how that ended: 0, or the status of its death; -1: there was none (errno). */
static int
recover(struct shm_region *r)
{
    int status;
    handover_hold_alarm(true);
    pid_t pid = fork();
    if (pid == 0) {
        recover_in_child(r);
        _exit(0);
    }
    handover_watch_child(pid);
    handover_hold_alarm(false);
    bool ended = pid > 0 && waitpid(pid, &status, 0) == pid;
    handover_watch_child(0);
    return ended ? status : -1;
}

/* The first journal that is not finished is the one that recovery died on; behind them come the lists. */
static bool
tell_death(const struct shm_region *r, struct shm_error *e)
{
    char where[64] = "after the journals";
    for (unsigned slot = r->nslots; slot-- > 0;)
        if (atomic_load(&shm_region_journal(r, slot)->state) != SHM_JOURNAL_IDLE)
            snprintf(where, sizeof where, "on the journal of slot %u", slot);
    return fail(e, "the region %s is damaged: recovery crashes %s; remove the file to start from the data directory", r->path, where);
}

bool
region_open_attach(struct shm_region *r, unsigned tries, struct shm_error *e)
{
    for (int status = recover(r); status != 0; status = recover(r)) {
        if (status < 0)
            return fail(e, "cannot start a process to recover the region %s: %s; check memory and process limits, then start again", r->path, strerror(errno));
        if (--tries == 0)
            return tell_death(r, e);
    }
    shm_region_reset_locks(r);
    return true;
}

unsigned
region_open_workers(const struct shm_region *r)
{
    unsigned made = r->nslots > CHILDREN_OTHERS ? r->nslots - CHILDREN_OTHERS : 0;
    unsigned room = r->nslots - CHILDREN_LASTING, most = (unsigned)params[PARAM_WORKERS].max;
    size_t released = control_carryover_released_bytes(r->header->core_version, made);
    if (made == 0 || (released != 0 && r->header->shared_bytes != released))
        return 0;
    return room < most ? room : most;
}

bool
region_open_is_small(uint64_t bytes)
{
    return bytes < SMALL_BYTES;
}

/* Workers of both kinds, and no fewer places than the program before had (resize_set_worker_slots). */
static unsigned
workers_for(const struct region_wish *w, uint64_t bytes)
{
    unsigned workers = w->workers + (region_open_is_small(bytes) ? 0 : w->offloads), before = handover_work().places;
    return workers > before ? workers : before;
}

static size_t
page_bytes_for(const struct shm_region *r, const struct region_wish *w)
{
    unsigned most = region_open_workers(r), workers = workers_for(w, shm_region_room(r));
    return control_bytes(workers < most ? workers : most, r->databases);
}

/* A death in the middle of an upgrade leaves the old number and this program's page. */
static bool
is_foreign(const struct shm_region *r)
{
    return r->header->core_version < SHM_CORE_VERSION || control_carryover_is_foreign(r);
}

/* Was the monotonic clock of the last server ahead of this one's, as in another time namespace? Then its times in the control page lie in the
 * future, and work that waits for them would stand still. */
static bool
has_future_times(const struct shm_region *r)
{
    for (unsigned slot = 0; slot < r->nslots; slot++)
        if ((int64_t)atomic_load(&r->slots[slot].heartbeat_ns) > clock_ns() + FUTURE_NS)
            return true;
    return false;
}

static void
clear_future_heartbeats(struct shm_region *r)
{
    const uint64_t now = (uint64_t)clock_ns();
    for (unsigned slot = 0; slot < r->nslots; slot++)
        if (atomic_load(&r->slots[slot].heartbeat_ns) > now + FUTURE_NS)
            atomic_store(&r->slots[slot].heartbeat_ns, now);
}

static bool
needs_new_page(const struct shm_region *r, const struct region_wish *w)
{
    return is_foreign(r) || shm_page_place(r->header).bytes < page_bytes_for(r, w) || has_future_times(r);
}

/* A region that another program has served becomes one of this program, and one that had fewer workers gets room in its control page. */
static bool
upgrade(struct shm_region *r, const struct region_wish *w, struct shm_error *e)
{
    uint32_t from = r->header->core_version;
    size_t bytes = page_bytes_for(r, w);
    bool foreign = is_foreign(r);
    if (!needs_new_page(r, w))
        return true;
    if (!region_open_attach(r, REGION_OPEN_TRIES, e))
        return false;
    if (foreign && !clients_stay() && !control_carryover_can_read_mail(r)) /* else workers put back what was on the way to clients */
        shm_mail_reset(r);
    bool done = from < SHM_CORE_COMMON ? shm_upgrade(r, bytes, control_carryover_copy, e)
                                       : shm_page_renew(r, bytes, control_carryover_copy, e);
    if (!done)
        return false;
    clear_future_heartbeats(r);
    shm_upgrade_make_final(r);
    if (from < SHM_CORE_VERSION)
        log_notice("the region %s was converted from format %u to format %u; its data are unchanged", r->path, from, SHM_CORE_VERSION);
    return true;
}

bool
region_open_holds_nothing(const struct shm_region *r)
{
    uint32_t state = atomic_load(&r->header->state);
    return state == SHM_REGION_CREATING || state == SHM_REGION_LOADING;
}

/* Does a version serve the region from which this one cannot take over? 0.10.0 was the first to list CARRYOVER_REPLICA_HISTORY. */
static bool
is_of_too_old_server(const struct shm_region *r, struct shm_error *e)
{
    const struct control_carryover_sh *lasts = r->shared;
    const uint32_t count = r->header->core_version < SHM_CORE_VERSION ? 0 : lasts->count;
    for (uint32_t i = 0; i < count && i < CONTROL_CARRYOVER_MAX; i++)
        if (lasts->last[i].number == CARRYOVER_REPLICA_HISTORY)
            return false;
    fail(e, "the running server " VERSION_TOO_OLD);
    return true;
}

/* May the directory's own region be served? Else e tells why not. */
static bool
is_servable(const struct shm_region *r, const struct region_wish *w, struct shm_error *e)
{
    if (region_open_workers(r) == 0)
        return fail(e, "the region %s was made by another version of this program; start that one and let it save, or remove the file to start from "
            "the files in the data directory %s", r->path, w->dir);
    if (r->cluster != w->cluster)
        return fail(e, "the region %s was made with cluster-enabled %s, and stores its keys differently; start with cluster-enabled %s and stop the "
            "server with SIGTERM, which saves them, or remove the file to start from the files in the data directory %s",
            r->path, r->cluster ? "yes" : "no", r->cluster ? "yes" : "no", w->dir);
    return true;
}

/* What a file is to the directory. Maps and claims it if it can; NONE: it is a region without data. */
static enum boot_found
judge(struct shm_region *r, const struct region_wish *w, const struct region_place *p, struct shm_error *why)
{
    if (!shm_region_attach(r, p->path, why))
        return BOOT_FOUND_FOREIGN;
    if (handover_may_roll_back() && is_of_too_old_server(r, why)) /* another program has rehearsed */
        return BOOT_FOUND_FOREIGN;
    if (!region_open_claim(r, why))
        return BOOT_FOUND_FOREIGN;
    if (region_open_holds_nothing(r))
        return BOOT_FOUND_NONE;
    if (p->whose == BOOT_OTHERS) {
        fail(why, "the region %s does not belong to the data directory %s; correct --dir, or choose another --region; "
            "if nobody needs its data any more, remove that file", p->path, w->dir);
        return BOOT_FOUND_FOREIGN;
    }
    return is_servable(r, w, why) ? BOOT_FOUND_VALID : BOOT_FOUND_USELESS;
}

/* Was its creation cut off before it had a header? Then it has no memory, or only zeros in its first extent. */
static bool
is_blank(const char *path)
{
    static const char zeros[4096];
    char page[sizeof zeros];
    struct stat st;
    const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool blank = fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_uid == geteuid() && (st.st_mode & 0777) == 0600 &&
        (st.st_blocks == 0 || (st.st_blocks * S_BLKSIZE == SHM_EXTENT_BYTES && lseek(fd, SHM_EXTENT_BYTES, SEEK_DATA) < 0));
    for (off_t at = 0; blank && at < (st.st_blocks ? SHM_EXTENT_BYTES : 1); at += (off_t)sizeof page)
        blank = pread(fd, page, sizeof page, at) == (ssize_t)sizeof page && memcmp(page, zeros, sizeof page) == 0;
    close(fd);
    return blank;
}

/* What stands at the place. A server that is ending removes its region, and leaves its lock to who waited: then the place is looked at anew. */
static enum boot_found
judge_place(struct shm_region *r, const struct region_wish *w, const struct region_place *p, struct shm_error *why)
{
    struct stat st;
    if (p->there && lstat(p->path, &st) == 0 && S_ISREG(st.st_mode) && (st.st_size == 0 || is_blank(p->path)))
        unlink(p->path); /* a creation's first moments */
    while (p->there && lstat(p->path, &st) == 0) {
        enum boot_found found = judge(r, w, p, why);
        if (r->fd < 0 ? lstat(p->path, &st) == 0 : !shm_region_was_removed(r))
            return found;
        shm_region_close(r, false);
        why->text[0] = '\0';
    }
    return BOOT_FOUND_NONE;
}

/* Did its server load the directory's snapshot, though it was to have a log? Then somebody had put that there. */
static bool
loads_snapshot(const struct shm_region *r)
{
    const struct control_sh *c = r->shared;
    const struct config_sh *live = &c->config.live;
    char own[LOADING_PATH_MAX];
    if (atomic_load(&r->header->state) != SHM_REGION_LOADING || control_carryover_is_foreign(r) || !config_requires_log(live))
        return false;
    int n = snprintf(own, sizeof own, "%s/%s", live->text[PARAM_TEXT_DIR], live->text[PARAM_TEXT_DBFILENAME]);
    return n < (int)sizeof own && strncmp(own, c->loading.path, sizeof own) == 0;
}

/* Is no log of its own there yet? What its persister writes first stands behind the files that it was loaded from, or its server was told to have
 * a log, whose first base was to take the place of what is there. */
static bool
log_follows(const struct shm_region *r)
{
    const struct control_sh *c = r->shared;
    return persist_place(&c->persist).increment == 0 &&
        (atomic_load(&c->persist.start) == PERSIST_START_FILES || config_value(&c->config.live, PARAM_APPENDONLY) != 0);
}

/* When the last of its processes was there. Their clock does not stand still or jump, and is the same as ours since the machine's start. */
static int64_t
alive_ns(const struct shm_region *r)
{
    uint64_t last = 0;
    for (unsigned slot = 0; slot < r->nslots; slot++) {
        uint64_t beat = atomic_load(&r->slots[slot].heartbeat_ns);
        last = beat > last ? beat : last;
    }
    return clock_wall_ms() * 1000000 - (clock_ns() - (int64_t)last);
}

static uint64_t
keys_of(const struct shm_region *r)
{
    uint64_t keys = 0;
    for (unsigned shard = 0; shard < r->nshards; shard++)
        for (unsigned tree = 0; tree < r->trees; tree++)
            keys += shm_region_dbroot(r, shard, tree)->tree.count;
    return keys;
}

/* A failed full sync has left the data in the files alone, just as a kill during its load does. */
static bool
is_emptied(const struct shm_region *r)
{
    return !handover_is_resumed() && received_has_files(r->shared) &&
        emptied_by_full_sync(r->shared) && keys_of(r) == 0;
}

/* Is nothing wrong with it but cluster-enabled? */
static bool
is_of_other_order(const struct shm_region *r, const struct region_wish *w)
{
    return r->base && r->cluster != w->cluster && r->header->core_version >= SHM_CORE_CONVERTED && region_open_workers(r) != 0;
}

/* What the region says of its data. */
static void
describe(struct boot_region *found, const struct shm_region *r, const struct region_wish *w)
{
    const struct persist_sh *p = &((const struct control_sh *)r->shared)->persist;
    memcpy(found->lineage, r->header->lineage, sizeof found->lineage);
    found->ticket = atomic_load(&r->header->ticket) - 1;
    found->keys = keys_of(r);
    found->file = p->save.file;
    found->seen = p->seen;
    found->watched = strncmp(p->seen.name, w->dbfilename, sizeof p->seen.name) == 0;
    found->damaged = shm_damage_is_known(r);
    found->log_on = remedy_has_log(r->shared);
    found->log_begun = persist_place(p).increment > 0;
    found->log_follows = log_follows(r);
    const uint64_t filed = atomic_load(&p->filed_ticket), written = persist_place(p).ticket;
    found->log_ticket = filed != 0 && filed < written ? filed : written;
    if (!found->log_begun)
        found->log_ends_before = atomic_load(&p->start) != PERSIST_START_BASE ? p->start_ticket : filed + (filed != 0);
    found->knows_name = atomic_load(&p->save.known.name) == last_save_name(w->dbfilename);
    if (found->knows_name) {
        found->known_ticket = atomic_load(&p->save.known.ticket);
        found->known_floor = atomic_load(&p->save.known.floor);
    }
}

/* Is this directory a copy of one that is served in another container? This start has the lock of its own directory, so the region that it knows
 * is another's if that one cannot be reached by the same path. A region that cannot be opened is no such case: it may have the newest data. */
static bool
is_copy_of_served(const struct shm_region *r, const struct region_place *p)
{
    return r->fd >= 0 && (p->home == BOOT_HOME_UNSEEN || p->home == BOOT_HOME_UNTOLD || p->home == BOOT_HOME_GONE || p->home == BOOT_HOME_EMPTIED);
}

static void
tell_original(const struct region_wish *w, const struct region_place *p, struct shm_error *why)
{
    fail(why, "%.60s is a copy of %.60s, whose server was killed and left newer data: start it there, or here with --region %.255s to take them over, "
        "or with --restore-from to load a file instead", w->dir, p->copy_of, p->elsewhere);
}

bool
region_open_look(struct shm_region *r, const struct region_wish *w, struct region_place *place, struct boot_region *found, struct shm_error *e)
{
    struct shm_error why = {""};
    *found = (struct boot_region){.found = BOOT_FOUND_NONE};
    *r = (struct shm_region){.fd = -1};
    if (!region_find(place, w, e))
        return false;
    found->found = judge_place(r, w, place, &why);
    if (found->found == BOOT_FOUND_FOREIGN && !w->path && is_copy_of_served(r, place)) {
        shm_region_close(r, false);
        found->found = BOOT_FOUND_NONE;
    }
    if (place->copy_of[0])
        tell_original(w, place, &why);
    found->whose = place->whose;
    found->moved = !place->at_home;
    found->adopted = found->moved && w->path;
    found->alive_ns = r->base ? alive_ns(r) : 0;
    if (found->found == BOOT_FOUND_VALID && !upgrade(r, w, &why))
        found->found = BOOT_FOUND_USELESS;
    if (found->found == BOOT_FOUND_VALID && is_emptied(r))
        found->found = BOOT_FOUND_NONE;
    snprintf(found->why, sizeof found->why, "%s", why.text);
    if (found->found == BOOT_FOUND_FOREIGN)
        shm_region_close(r, false);
    found->loads_snapshot = found->found == BOOT_FOUND_NONE && r->base && loads_snapshot(r);
    if (found->found == BOOT_FOUND_NONE && place->elsewhere[0])
        found->found = BOOT_FOUND_ELSEWHERE;
    snprintf(found->path, sizeof found->path, "%s", place->elsewhere[0] ? place->elsewhere : place->path);
    found->keepable = found->found == BOOT_FOUND_USELESS && is_of_other_order(r, w);
    if (found->found == BOOT_FOUND_VALID)
        describe(found, r, w);
    else if (found->keepable)
        found->keys = keys_of(r);
    return true;
}

/* The new control page needs its memory while the old one still has its own. A file system without a size tells no blocks. */
static bool
has_room_for_page(const struct shm_region *r, const struct region_wish *w, struct shm_error *e)
{
    struct statvfs fs;
    size_t bytes = page_bytes_for(r, w);
    if (!needs_new_page(r, w) || fstatvfs(r->fd, &fs) != 0 || fs.f_blocks == 0 || (uint64_t)fs.f_bfree * fs.f_frsize >= bytes)
        return true;
    return fail(e, "the file system of the region %s is full: free %lu MB there, then try again", r->path, (unsigned long)(bytes >> 20) + 1);
}

bool
region_open_rehearse(const struct region_wish *w, const struct config_sh *c, struct shm_error *e)
{
    struct shm_region r;
    struct region_place p;
    if (!region_find(&p, w, e) || !shm_region_attach(&r, p.path, e))
        return false;
    bool can = region_open_holds_nothing(&r) ? fail(e, "the region %s is incomplete", p.path)
        : handover_is_resumed() && !handover_lock(r.fd)
        ? fail(e, "the configuration selects the region %s, but the server uses another one: changing it requires a restart", p.path)
        : !is_of_too_old_server(&r, e) && is_servable(&r, w, e) && resize_rehearse(&r, c, e) && has_room_for_page(&r, w, e);
    shm_region_close(&r, false);
    return can;
}

/* ---- create ------------------------------------------------------------------------------------------------------------ */

/* Takes the first extent, which shows what pages the region has. With `hugepages always`: are they not huge? */
static bool
huge_pages_missing(struct shm_region *r, const struct region_wish *w, struct shm_error *e)
{
    bool huge = shm_region_commit(r, 1) == 1 && r->header->page_kind != SHM_PAGES_4K;
    if (huge || w->hugepages != SHM_HUGEPAGES_ALWAYS)
        return false;
    fail(e, "hugepages is 'always', but %s gets no huge pages; reserve them (vm.nr_hugepages for the whole region-size, and a mounted hugetlbfs), or set hugepages auto", r->path);
    return true;
}

/* A power of two, as the wish is. Many workers get more, because two that write to one shard wait for each other. */
static unsigned
shards_for(const struct region_wish *w, uint64_t bytes)
{
    unsigned n = w->shards;
    while (!w->shards_given && n < SHM_SHARDS_MAX && n < SHARDS_A_WORKER * w->workers)
        n *= 2;
    while (!w->shards_given && n > SHARDS_LEAST && bytes / n < SHARD_BYTES)
        n /= 2;
    return n;
}

/* Slots for twice as many workers, and some. The addresses of a slot count as memory of the region: a small one has fewer. */
static unsigned
slots_for(const struct region_wish *w, uint64_t bytes)
{
    uint64_t room = bytes / SPARE_SLOTS_SHARE / (SHM_JOURNAL_BYTES + sizeof(struct shm_mailbox_sh));
    unsigned n = workers_for(w, bytes) + (room < w->workers ? (unsigned)room : w->workers) + w->more_indexers + CHILDREN_OTHERS;
    return n < SHM_SLOTS_MAX ? n : SHM_SLOTS_MAX;
}

/* The folder that a path lies in. */
static void
folder_of(char folder[256], const char *path)
{
    const char *slash = strrchr(path, '/');
    snprintf(folder, 256, "%.*s", slash ? (int)(slash - path) : 1, slash ? path : ".");
}

uint64_t
region_open_bytes(const struct region_wish *w, const char *path)
{
    char folder[256];
    folder_of(folder, path);
    return w->bytes ? w->bytes : limits_region_bytes(folder);
}

static bool
make(struct shm_region *r, const struct region_wish *w, const char *path, struct shm_error *e)
{
    char folder[256];
    uint8_t lineage[16];
    struct identity id;
    if (!identity_read(&id, w->dir, e))
        return false;
    folder_of(folder, path);
    uint64_t limit = limits_region_bytes(folder);
    uint64_t bytes = w->bytes ? w->bytes : limit;
    struct shm_region_options o = {.path = path, .bytes = bytes, .room = limits_machine_bytes(), .shards = shards_for(w, bytes),
        .databases = w->databases, .slots = slots_for(w, bytes), .shared_bytes = control_bytes(workers_for(w, bytes), w->databases), .hugepages = w->hugepages,
        .lineage = identity_lineage(&id, lineage) ? lineage : NULL,
        .cluster = w->cluster};
    if (!shm_region_create(r, &o, e)) {
        o.room = 0; /* a limit of addresses or file sizes may be in force (ulimit -v, -f) */
        if (!shm_region_create(r, &o, e))
            return false;
    }
    parts_later(r, workers_for(w, bytes));
    uint64_t extents = limit / SHM_EXTENT_BYTES;
    if (extents < atomic_load(&r->header->committed_limit))
        shm_region_limit(r, extents);
    return true;
}

/* Only the first extent has shown which pages the region gets. */
static void
leave_room_for_page_tables(struct shm_region *r)
{
    limits_expect_pages(r);
    uint64_t extents = limits_room(r).bytes / SHM_EXTENT_BYTES;
    if (extents < atomic_load(&r->header->committed_limit))
        shm_region_limit(r, extents);
}

/* Gives the region its name, which the region of another directory with the same path may have already. Who finds the name finds the lock
 * taken, so two servers may start at the same moment. */
static bool
give_name(struct shm_region *r, const struct region_wish *w, const struct region_place *place, struct shm_error *e)
{
    char path[256];
    for (unsigned n = 0; region_find_name(path, place, w, n); n++) {
        if (renameat2(AT_FDCWD, r->path, AT_FDCWD, path, RENAME_NOREPLACE) == 0) {
            strcpy(r->path, path);
            return true;
        }
        if (errno != EEXIST)
            return fail(e, "cannot create the region file %s: %s; choose another path with --region", path, strerror(errno));
    }
    return fail(e, "the region name %s and all its alternatives are taken; choose another with --region, or remove the regions that kvstash --regions "
        "shows as orphaned", place->path);
}

bool
region_open_create(struct shm_region *r, const struct region_wish *w, const struct region_place *place, struct shm_error *e)
{
    char path[256], folder[256];
    if (r->base)
        shm_region_close(r, true);
    folder_of(folder, place->path);
    if (w->path)
        strcpy(path, place->path);
    else
        snprintf(path, sizeof path, "%.200s/kvstash-%u-new-%d-%lx", folder, (unsigned)geteuid(), (int)getpid(),
            (unsigned long)clock_boot_ns()); /* containers may share the folder, and their servers the process's number */
    if (!make(r, w, path, e))
        return false;
    if (region_open_claim(r, e) && !huge_pages_missing(r, w, e)) {
        leave_room_for_page_tables(r);
        region_find_note(r->header, w);
        if (w->path || shm_region_is_unnamed(r) || give_name(r, w, place, e))
            return true;
    }
    shm_region_close(r, true);
    return false;
}
