/* settings_image.c - handles the two variables that the container image sets besides its defaults.
 *
 * KVSTASH_FORMER_DIR is where images up to 0.5.0 kept the data, whatever the configuration file
 * said. KVSTASH_EXTRA_PORT is a second port for a server whose port nobody has chosen.
 *
 * Process: master. Fails: returned.
 */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/decimal.h"
#include "lib/base/host_port.h"
#include "master/start/data_dir.h"
#include "master/settings/settings.h"
#include "master/start/start_dir.h"

/* When the file was last written; 0: it does not exist. */
static int64_t
written_ns(const char *dir, const char *file)
{
    char name[PATH_MAX], path[2 * PATH_MAX];
    struct stat st;
    snprintf(name, sizeof name, "%s/%s", dir, file);
    start_dir_path(path, sizeof path, name);
    return stat(path, &st) == 0 ? st.st_mtim.tv_sec * 1000000000LL + st.st_mtim.tv_nsec : 0;
}

/* When a server last started or stopped with this data directory; 0: never. */
static int64_t
last_use_ns(const char *dir)
{
    return written_ns(dir, "kvstash.id");
}

/* Older images forced the directory with KVSTASH_DIR, so their lock file lacks the mark "unnamed".
 * A start that is not forced sets the mark, and a later change of `dir` then counts as in Redis. */
static void
keep_directory(struct settings *s, const char *former)
{
    const char *dir = settings_text(s, PARAM_DIR);
    if (start_dir_is_same(former, dir) || last_use_ns(former) <= last_use_ns(dir))
        return;
    if (!s->dir_unnamed || data_dir_is_unnamed(former)) {
        settings_warn(s,
            "%s: dir is %s, so the data of an earlier start in %s are not loaded; to load them, "
            "start with KVSTASH_DIR=%s",
            s->where[PARAM_DIR], dir, former, former);
        return;
    }
    settings_warn(s,
        "%s: dir is %s, but the server keeps using %s, where an earlier start stored its data. To "
        "switch, stop the server and move all files from %s to %s; to leave them behind, start "
        "once with KVSTASH_DIR=%s",
        s->where[PARAM_DIR], dir, former, former, dir, dir);
    settings_set_text(s, PARAM_DIR, former);
    s->dir_unnamed = false;
}

/* The name may come from a file or variable that older images did not read. */
static void
keep_snapshot_name(struct settings *s, const char *former)
{
    const char *name = settings_text(s, PARAM_DBFILENAME);
    const char *usual = params[PARAM_DBFILENAME].fallback;
    if (!last_use_ns(former) || data_dir_is_unnamed(former) || written_ns(former, name) ||
        !written_ns(former, usual))
        return;
    settings_warn(s,
        "%s: dbfilename is %s, but the server keeps using %s/%s, where an earlier start stored its "
        "data. To switch, stop the server and rename that file",
        s->where[PARAM_DBFILENAME], name, former, usual);
    settings_set_text(s, PARAM_DBFILENAME, usual);
    s->dir_unnamed = false;
}

void
settings_keep_former_dir(struct settings *s)
{
    const char *former = getenv(SETTINGS_FORMER_DIR);
    if (!former || former[0] != '/')
        return;
    s->dir_unnamed = s->source[PARAM_DIR] <= SETTINGS_FILE;
    keep_directory(s, former);
    if (start_dir_is_same(former, settings_text(s, PARAM_DIR)))
        keep_snapshot_name(s, former);
}

static bool
is_port_used(const struct settings *s, int64_t port)
{
    static const enum param_id ports[] = {
        PARAM_PORT, PARAM_LEADER_PORT, PARAM_SENTINEL_PORT, PARAM_CLUSTER_PORT};
    static const enum param_id places[] = {
        PARAM_PROMETHEUS_LISTEN, PARAM_SENTINEL_PROMETHEUS_LISTEN};
    bool used = false;
    for (size_t i = 0; i < sizeof ports / sizeof ports[0]; i++)
        used |= settings_number(s, ports[i]) == port;
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        const char *taken = host_port_split(settings_text(s, places[i])).port;
        used |= taken && strtol(taken, NULL, 10) == port;
    }
    return used;
}

bool
settings_read_extra_port(struct settings *s, char error[SETTINGS_ERROR_MAX])
{
    const char *text = getenv(SETTINGS_EXTRA_PORT);
    int64_t port;
    if (!text || !text[0])
        return true;
    if (!decimal_read(text, strlen(text), &port) || port < 0 || port > 65535)
        return settings_fail(error,
            SETTINGS_EXTRA_PORT " is '%.64s'; allowed: a port up to 65535, or 0 for none", text);
    if (s->source[PARAM_PORT] == SETTINGS_DEFAULT && !settings_number(s, PARAM_TLS_PORT) &&
        !is_port_used(s, port))
        s->extra_port = (unsigned)port;
    return true;
}
