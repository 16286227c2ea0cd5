/* damaged_region.c - see damaged_region.h. */
#include "master/start/damaged_region.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "master/start/loss_note.h"
#include "persist/last_save.h"
#include "persist/load_verify.h"
#include "replication/replica/remedy.h"

bool
damaged_region_is_reason(const struct boot_choice *c, const struct boot_facts *f)
{
    struct boot_choice if_sound;
    struct boot_facts facts = *f;
    if (!f->region.damaged || c->what == BOOT_ATTACH)
        return false;
    facts.region.damaged = false;
    boot_decide(&if_sound, &facts);
    return if_sound.what == BOOT_ATTACH;
}

/* Does the salvaged file have all data, and can it be read? Fills in its path. */
static bool
is_usable(const struct damaged_region *k, const char *dir, char path[LOADING_PATH_MAX])
{
    char why[SURVEY_WHY_MAX];
    snprintf(path, LOADING_PATH_MAX, "%s/%s", dir, k->name);
    if (!k->saved.is_whole)
        return false;
    if (load_verify_files(LOADING_RDB, path, why, sizeof why))
        return true;
    log_warning("%s", why);
    return false;
}

/* False, with errno: the salvaged file still has its name. */
static bool
replace_snapshot(int dir, const char *salvaged, const char *dbfilename)
{
    char former[PARAM_TEXT_MAX];
    kept_name(dir, dbfilename, former, sizeof former);
    if (former[0] && !kept_make(dir, dbfilename, former))
        return false;
    const struct kept_file file = kept_stat(dir, salvaged);
    last_save_write(dir, LAST_SAVE_LATEST, &file);
    if (renameat(dir, salvaged, dir, dbfilename) != 0)
        return false;
    /* The file has no position in the replication stream, so sentinels may prefer a stale replica,
     * and a full sync then replaces the snapshot. */
    if (linkat(dir, dbfilename, dir, salvaged, 0) != 0)
        log_warning("cannot keep the name %s too: %s", salvaged, strerror(errno));
    log_warning("all keys could be read, so %s is now also %s, and needs no restore%s%s", salvaged,
        dbfilename, former[0] ? "; the former snapshot is kept as " : "", former);
    if (!fd_sync_names(dir))
        log_warning("cannot sync the data directory: %s", strerror(errno));
    return true;
}

static bool
make_snapshot(const struct damaged_region *k, const char *dir, const char *dbfilename)
{
    const int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool ok = fd >= 0 && replace_snapshot(fd, k->name, dbfilename);
    if (!ok)
        log_warning("cannot rename %s/%s to %s: %s", dir, k->name, dbfilename, strerror(errno));
    if (fd >= 0)
        close(fd);
    return ok;
}

bool
damaged_region_start(struct damaged_region *k, struct boot_choice *c, struct survey *files,
    const struct survey_names *names, bool appendonly, bool has_save_points)
{
    char path[LOADING_PATH_MAX];
    const bool usable = is_usable(k, names->dir, path);
    /* a cache that never saves must not find a snapshot at later starts */
    const bool is_snapshot = usable && !appendonly && (has_save_points || files->rdb.there) &&
        make_snapshot(k, names->dir, names->dbfilename);
    if (!is_snapshot) /* also for a start that fails before it has loaded the file */
        loss_note_write(names->dir, k->name, &k->saved);
    if (!usable)
        return false;
    struct boot_facts facts = {.appendonly = appendonly, .files = files};
    facts.region.ticket = c->ticket;
    survey_take(files, names);
    if (!is_snapshot) {
        facts.forced = survey_named(&k->file, path, names);
        facts.named = &k->file;
    }
    boot_decide(c, &facts);
    k->is_loaded = true;
    c->keep_region = true; /* it is not discarded */
    if (c->what == BOOT_LOAD)
        snprintf(c->text, sizeof c->text, "starting from %s: it has all keys of the damaged region",
            c->path);
    return true;
}

bool
damaged_region_stop(
    const struct damaged_region *k, const char *dir, const struct control_sh *control)
{
    const struct config_sh *live = &control->config.live;
    char path[LOADING_PATH_MAX];
    if (remedy_has_log(control))
        return false;
    if (!config_requires_log(live) && is_usable(k, dir, path) &&
        make_snapshot(k, dir, live->text[PARAM_TEXT_DBFILENAME]))
        return true;
    loss_note_write(dir, k->name, &k->saved);
    return false;
}
