/* loader.c - the order of a load: which files, one after the other, and how the parts wait for each other (see loader.h).
 *
 * Waiting is short, or long because another part has more to do: it spins a little, then sleeps in steps.
 */
#include "persist/loader.h"

#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/pause.h"
#include "runtime/memory/borrow.h"
#include "runtime/memory/cold.h"
#include "runtime/memory/evict.h"
#include "lib/format/aof_manifest.h"
#include "lib/format/aof_group.h"
#include "persist/load_aof.h"
#include "persist/load_file.h"
#include "persist/load_rdb.h"
#include "shm/alloc/shm_span.h"
#include "shm/alloc/shm_supply.h"
#include "shm/alloc/shm_waste.h"
#include "shm/tx/shm_bare.h"

#define SPINS 2000u
#define STEP_NS 20000
#define MEGA 1048576.0
#define WITH_HEADROOM 1.2 /* times the data: with the headroom, and the unused ends of spans */

void
loader_init(struct loader *l, struct engine *e, unsigned own, unsigned parts)
{
    xassert(parts >= 1 && parts <= LOADING_PARTS_MAX && own < parts);
    *l = (struct loader){.engine = e, .sh = &e->control->loading, .own = own, .parts = parts};
    l->session = (struct session){.resp = 2, .flags = SESSION_AUTHENTICATED | SESSION_NO_TOUCH, .fd = -1};
    buf_init(&l->replies);
    evict_refresh(e, (uint32_t)(clock_wall_ms() / 1000));
}

void
loader_release(struct loader *l)
{
    buf_destroy(&l->replies);
    free(l->session.name);
    l->session.name = NULL;
}

void
loader_rest(const struct loader *l, unsigned keys)
{
    int64_t delay_us;
    while (keys-- > 0 && (delay_us = config_number(l->engine, PARAM_KEY_LOAD_DELAY)) > 0 && !loader_given_up(l)) {
        shm_region_progress(l->engine->region);
        nanosleep(&(struct timespec){.tv_sec = delay_us / 1000000, .tv_nsec = delay_us % 1000000 * 1000}, NULL);
    }
}

/* ---- parts wait for each other ---------------------------------------------------------------------------------------- */

bool
loader_await(struct loader *l, unsigned other, uint64_t place)
{
    const struct loading_part_sh *p = &l->sh->part[other];
    for (unsigned tries = 0; atomic_load_explicit(&p->at, memory_order_acquire) < place; tries++) {
        if (loader_given_up(l) || (tries % SPINS == 0 && l->stopped && l->stopped(l->arg)))
            return false;
        shm_region_progress(l->engine->region);
        if (tries < SPINS)
            pause_briefly();
        else
            nanosleep(&(struct timespec){.tv_nsec = STEP_NS}, NULL);
    }
    return true;
}

bool
loader_meet(struct loader *l, uint32_t parts, uint64_t offset, bool *mine)
{
    unsigned first = (unsigned)__builtin_ctz(parts);
    /* At a place that was used before, nobody would wait, and two parts would change the same data. */
    xassert(l->base + offset >= l->met);
    l->met = l->base + offset + 1;
    *mine = first == l->own;
    loader_at(l, offset);
    if (!*mine)
        return loader_await(l, first, l->base + offset + 1);
    for (uint32_t left = parts & (parts - 1); left; left &= left - 1)
        if (!loader_await(l, (unsigned)__builtin_ctz(left), l->base + offset))
            return false;
    shm_bare_own(parts, l->parts);
    return true;
}

void
loader_met(struct loader *l, uint64_t offset)
{
    shm_bare_own(1u << l->own, l->parts);
    loader_at(l, offset + 1);
}

/* ---- small things ------------------------------------------------------------------------------------------------------- */

bool
loader_make_room(struct loader *l, bool alone, uint64_t bytes)
{
    unsigned step = alone ? 1 : l->parts;
    if (l->room.step != step)
        l->room = (struct room_loader){.first = l->own, .step = step};
    return (alone && l->own != 0) || (load_cold_tend(l) && room_make_for_loader(&l->room, l->engine, bytes));
}

static bool
loader_borrow(void *arg)
{
    struct loader *l = arg;
    l->is_full = !borrow_for_data(l->engine);
    return !l->is_full;
}

uint64_t
loader_used_bytes(const struct loader *l)
{
    const struct shm_region *r = l->engine->region;
    uint64_t used = 0;
    for (unsigned shard = l->own; shard < r->nshards; shard += l->parts)
        used += r->shards[shard].used_bytes + (l->engine->tx.active ? (uint64_t)l->engine->tx.used_delta[shard] : 0);
    return used;
}

const char *
loader_memory_remedy(const struct loader *l, double data_bytes)
{
    static char text[LOADER_REMEDY_MAX];
    const struct shm_region *r = l->engine->region;
    const uint64_t filled = atomic_load(&r->header->committed_limit);
    const uint64_t has = shm_region_bytes(r, MIN(filled, atomic_load(&l->engine->control->region_extents)));
    const double needs = MAX(data_bytes, (double)(filled * SHM_EXTENT_BYTES)) * WITH_HEADROOM +
        (double)(shm_region_bytes(r, 0) + shm_span_reserve(r) * SHM_SPAN_BYTES);
    const int n = !l->is_full ? 0 : snprintf(text, sizeof text, "the region has %.0f MB, and about %.0f MB are missing: ", (double)has / MEGA,
        (needs - (double)has) / MEGA);
    snprintf(text + n, sizeof text - (size_t)n, "raise region-size, enlarge /dev/shm, raise the cgroup limit, %sor add memory%s",
        config_number(l->engine, PARAM_WORKERS) > 2 ? "lower workers, " : "",
        cold_is_asked(l->engine->control) ? "" : "; if the data come from a server with cold-compression, set that");
    return text;
}

bool
loader_read_lineage(const char text[32], uint8_t lineage[16])
{
    static const char digits[] = "0123456789abcdef";
    for (unsigned i = 0; i < 16; i++) {
        const char *high = memchr(digits, text[2 * i], 16), *low = memchr(digits, text[2 * i + 1], 16);
        if (!high || !low)
            return false;
        lineage[i] = (uint8_t)((high - digits) << 4 | (low - digits));
    }
    return true;
}

uint64_t
loader_read_number(const char *text, size_t n)
{
    char digits[24] = "";
    memcpy(digits, text, n < sizeof digits - 1 ? n : sizeof digits - 1);
    return strtoull(digits, NULL, 10);
}

void
loader_saw_ticket(struct loader *l, const uint8_t lineage[16], uint64_t ticket)
{
    uint64_t seen = atomic_load(&l->sh->ticket);
    if (memcmp(lineage, l->engine->region->header->lineage, 16) != 0)
        return;
    while (ticket > seen && !atomic_compare_exchange_weak(&l->sh->ticket, &seen, ticket))
        ;
}

bool
loader_cut_torn(struct loader *l)
{
    bool cut = atomic_load(&l->sh->goes_on) != 0;
    if (!l->torn)
        return true;
    if (cut && truncate(l->torn_path, (off_t)l->torn_at) != 0) {
        loading_fail(l->sh, "%s: the file is incomplete from byte %lu on, and cannot be truncated: %s; make it writable by the server's user, or "
            "truncate it with kvstash-cli check --fix", l->torn_path, (unsigned long)l->torn_at, strerror(errno));
        return false;
    }
    log_warning("%s: the end of the file is incomplete, as after a machine crash: loaded up to byte %lu%s. " LOADER_REMEDY_EDITED, l->torn_path,
        (unsigned long)l->torn_at, cut ? ", and truncated there" : "; the file stays as it is");
    return true;
}

/* ---- files ------------------------------------------------------------------------------------------------------------------ */

/* The first error counts, and a reader would report the zeros as damage in the file. */
static void
fail_for_read_error(void *sh, const char *why)
{
    loading_fail(sh, "%s", why);
}

/* A loader has one file open at a time. False: the load has failed. */
static bool
open_file(struct loader *l, struct load_file *f, const char *path)
{
    static char why[LOADING_PATH_MAX + 256];
    if (!load_file_open(f, path, why, sizeof why)) {
        loading_fail(l->sh, "%s", why);
        return false;
    }
    if (f->unpacked && f->n > atomic_load(&l->sh->total_bytes)) /* the master knew its packed length */
        atomic_store(&l->sh->total_bytes, f->n);
    f->on_error = fail_for_read_error;
    f->arg = l->sh;
    return true;
}

/* ---- the files of a log --------------------------------------------------------------------------------------------------- */

/* The files to load, in their order. Returns how many. */
static size_t
files_in_order(const struct aof_manifest *m, const struct aof_file **file)
{
    size_t n = 0;
    if (aof_manifest_base(m))
        file[n++] = aof_manifest_base(m);
    for (size_t i = 0; i < m->files; i++)
        if (m->file[i].type == AOF_FILE_INCREMENT)
            file[n++] = &m->file[i];
    return n;
}

static bool
read_manifest(struct loader *l, struct aof_manifest *m)
{
    struct load_file f;
    struct aof_error error = {0};
    aof_manifest_init(m);
    if (!open_file(l, &f, l->sh->path))
        return false;
    enum aof_manifest_result got = aof_manifest_parse(m, f.bytes, f.n, &error);
    if (!load_file_close(&f))
        got = AOF_MANIFEST_BAD;
    if (got == AOF_MANIFEST_BAD)
        loading_fail(l->sh, "%s: line %u: %s; correct the manifest, or move the directory away", l->sh->path, error.line, error.text);
    else if (got == AOF_MANIFEST_NO_MEMORY)
        loading_fail(l->sh, "%s: out of memory while reading it", l->sh->path);
    return got == AOF_MANIFEST_OK;
}

static enum load_result
load_one(struct loader *l, const char *path, bool last)
{
    struct load_file f;
    if (!open_file(l, &f, path))
        return LOAD_FAILED;
    load_file_all(&f);
    enum load_result result = load_aof(l, &f, last);
    l->base += f.n;
    if (!load_file_close(&f))
        return LOAD_FAILED;
    if (result == LOAD_DONE) /* else its shards are half changed, and no other part may enter them */
        loader_at(l, 0);
    return result;
}

/* Has a kv-stash begun this increment? Then it has loaded the files before it, and served. */
static bool
is_own_increment(struct loader *l, const char *name)
{
    struct load_file f;
    struct aof_line line;
    char path[LOADING_PATH_MAX], why[LOADING_PATH_MAX + 256];
    if (!load_file_beside(l->sh->path, name, path) || !load_file_open(&f, path, why, sizeof why))
        return false; /* its load reports that */
    aof_line_read(&line, f.bytes, f.n, NULL);
    return load_file_close(&f) && line.kind == AOF_LINE_HEAD;
}

static enum load_result
load_log(struct loader *l)
{
    struct aof_manifest m;
    char path[LOADING_PATH_MAX];
    enum load_result result = LOAD_FAILED;
    if (!read_manifest(l, &m))
        return LOAD_FAILED;
    const struct aof_file **file = calloc(m.files + 1, sizeof *file);
    size_t n = file ? files_in_order(&m, file) : 0;
    if (!file)
        loading_fail(l->sh, "out of memory while listing the files in %s", l->sh->path);
    else if (l->sh->restore.stops && (n == 0 || strcmp(file[0]->name, l->sh->restore.first) != 0))
        loading_fail(l->sh, "%s: a running server has just rewritten this append-only file; start again", l->sh->path);
    else
        result = LOAD_DONE;
    const bool continued = n > 1 && is_own_increment(l, file[n - 1]->name);
    for (size_t i = 0; i < n && result == LOAD_DONE && !loader_is_past_stop(l, 0); i++) {
        l->served = continued && i + 1 < n;
        if (load_file_beside(l->sh->path, file[i]->name, path)) {
            result = load_one(l, path, i + 1 == n);
            continue;
        }
        loading_fail(l->sh, "%s: the path of %s is too long; move the directory", l->sh->path, file[i]->name);
        result = LOAD_FAILED;
    }
    free(file);
    aof_manifest_destroy(&m);
    return result;
}

static enum load_result
load_snapshot(struct loader *l)
{
    struct load_file f;
    size_t end;
    if (!open_file(l, &f, l->sh->path))
        return LOAD_FAILED;
    load_file_all(&f);
    enum load_result result = load_rdb(l, &f, false, &end);
    return load_file_close(&f) ? result : LOAD_FAILED;
}

enum load_result
loader_run(struct loader *l)
{
    enum load_result result = LOAD_DONE;
    l->base = l->met = 0;
    l->torn = l->served = l->is_full = false;
    l->keys = l->expired = l->commands = l->errors = 0;
    l->session.db = 0;
    l->room = (struct room_loader){0};
    l->cold = (struct load_cold){.sampled_bytes = l->engine->tx.grown};
    l->engine->tx.broken = false;
    shm_waste_reset();
    shm_supply_on_full(l->checks ? NULL : loader_borrow, l);
    shm_bare_own(1u << l->own, l->parts);
    switch (atomic_load(&l->sh->source)) {
    case LOADING_RDB:
        result = load_snapshot(l);
        break;
    case LOADING_AOF:
        result = load_log(l);
        break;
    case LOADING_AOF_OLD:
        result = load_one(l, l->sh->path, true);
        break;
    default:
        break;
    }
    xassert_debug(result != LOAD_DONE || !l->engine->tx.active);
    shm_supply_on_full(NULL, NULL);
    shm_bare_own(1, 1);
    atomic_store(&l->sh->part[l->own].keys, l->keys);
    atomic_store(&l->sh->part[l->own].expired, l->expired);
    atomic_store(&l->sh->part[l->own].commands, l->commands);
    if (!l->checks)
        atomic_store(&l->sh->part[l->own].skipped, l->errors);
    return result;
}
