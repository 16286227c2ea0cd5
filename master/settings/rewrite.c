/* rewrite.c - the configuration file written (see rewrite.h).
 *
 * The values in force are copied when nobody is changing them, each that differs from what the file says is edited in its place
 * (lib/base/conf/conf_edit.c), and the result is read back as a start would read it. Only a text that then says what is in force is
 * written; if editing does not lead there, the file is composed anew and has to pass the same test.
 */
#include "master/settings/rewrite.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/conf/conf.h"
#include "lib/base/conf/conf_edit.h"
#include "lib/base/conf/conf_yaml.h"
#include "lib/base/fd.h"
#include "lib/base/file_mode.h"
#include "lib/base/log/log.h"
#include "master/settings/rewrite_users.h"
#include "master/settings/users.h"

#define SNAPSHOT_TRIES 1000
#define PATH_BYTES 4200

/* Too large for the stack. */
static struct settings in_file;
static struct config_sh live;
/* Did anybody say how many? Else the number is the machine's, or the region's, and would count as given in the file. */
static bool workers_given, shards_given;
static bool offloads_cut; /* a small region has none, whatever was asked for */

/* ---- what is in force ------------------------------------------------------------------------------------------------- */

/* A copy during which nobody changed anything: the master takes no lock. */
static bool
take_snapshot(const struct config_page_sh *page)
{
    for (int i = 0; i < SNAPSHOT_TRIES; i++) {
        if (config_snapshot(page, &live))
            return true;
        nanosleep(&(struct timespec){.tv_nsec = 100000}, NULL);
    }
    return false;
}

static void
text_of(const struct config_sh *c, int id, char text[PARAM_TEXT_MAX])
{
    struct param_value v = {0};
    config_get(c, id, &v);
    param_format(&params[id], &v, text);
}

/* Is it a value that a file says, and can say? */
static bool
is_written(int id)
{
    if (id == PARAM_REPLICAOF && config_value(&live, PARAM_CLUSTER_ENABLED))
        return false; /* the cluster says it, and a start refuses a file that does */
    if ((params[id].flags & PARAM_HIDDEN) || (id == PARAM_WORKERS && !workers_given) || (id == PARAM_SHARDS && !shards_given) ||
        (id == PARAM_OFFLOAD_WORKERS && offloads_cut))
        return false;
    /* a password with a NUL: the default user's line has its hash */
    return !(params[id].flags & PARAM_BINARY) || strlen(live.text[params[id].text]) == (size_t)config_value(&live, (enum param_id)id);
}

static bool
differs(int id)
{
    char now[PARAM_TEXT_MAX], file[PARAM_TEXT_MAX];
    text_of(&live, id, now);
    text_of(&in_file.values, id, file);
    return is_written(id) && strcmp(now, file) != 0;
}

/* ---- as the file writes it ------------------------------------------------------------------------------------------------ */

static bool
is_plain_number(const struct param *p, const char *text)
{
    return (p->kind == PARAM_INT || p->kind == PARAM_MEMORY) && strlen(text) <= 9 && !(p->words[0] && isalpha((unsigned char)text[0]));
}

/* A word of redis.conf needs no quotes? */
static bool
is_plain_word(const struct param *p, const char *text)
{
    return text[0] && !strpbrk(text, "\"'\\#\t\r\n") && ((p->flags & PARAM_MULTI) || !strchr(text, ' '));
}

static void
render(struct buf *out, int id, bool redis)
{
    char text[PARAM_TEXT_MAX];
    text_of(&live, id, text);
    if (redis && id == PARAM_REPLICAOF && !text[0])
        buf_append_str(out, "no one"); /* redis-server takes no other text for nobody */
    else if (redis ? is_plain_word(&params[id], text) : is_plain_number(&params[id], text))
        buf_append_str(out, text);
    else
        conf_edit_quote(out, text, redis);
}

static bool
edit(struct buf *text, int id, bool redis)
{
    const struct param *p = &params[id];
    struct buf value;
    buf_init(&value);
    render(&value, id, redis);
    buf_append(&value, "", 1);
    bool ok = !buf_failed(&value) && (redis ? conf_edit_set_redis(text, p->name, p->alias, buf_head(&value), p->flags & PARAM_OWN ? CONF_OWN : "")
                                            : conf_edit_set(text, param_group_names[p->group], p->name, buf_head(&value)));
    buf_destroy(&value);
    return ok;
}

/* Makes the text say what is in force; in_file is what it says so far. False: it does not, afterwards. */
static bool
edit_text(struct buf *text, const char *path, bool redis, bool all)
{
    char error[SETTINGS_ERROR_MAX];
    bool ok = true;
    for (int id = 0; id < PARAM_COUNT && ok; id++)
        if (all ? is_written(id) : differs(id))
            ok = edit(text, id, redis);
    if (!ok || !settings_read_text(&in_file, buf_head(text), buf_pending(text), path, redis, error))
        return false;
    for (int id = 0; id < PARAM_COUNT; id++)
        if (differs(id))
            return false;
    return true;
}

/* ---- the file ---------------------------------------------------------------------------------------------------------------- */

/* Only root may give a file away; another user may only choose one of its own groups. The systemd units allow fchownat, but not fchown. */
static void
copy_owner(int fd, const struct stat *replaced)
{
    if (fchownat(fd, "", replaced->st_uid, replaced->st_gid, AT_EMPTY_PATH) != 0)
        (void)!fchownat(fd, "", (uid_t)-1, replaced->st_gid, AT_EMPTY_PATH);
}

int
rewrite_replace(const char *path, const struct buf *text)
{
    char aside[PATH_BYTES + 32];
    struct stat st;
    const bool is_new = stat(path, &st) != 0;
    snprintf(aside, sizeof aside, "%s.new-%d", path, (int)getpid());
    int fd = file_mode_create(AT_FDCWD, aside, O_WRONLY | O_TRUNC | O_NOFOLLOW, file_mode_after(AT_FDCWD, path));
    if (fd < 0)
        return errno;
    bool ok = is_new || file_mode_copy(fd, st.st_mode);
    if (ok && !is_new)
        copy_owner(fd, &st);
    ok = ok && fd_write_all(fd, buf_head(text), buf_pending(text)) && fsync(fd) == 0;
    int error = ok ? 0 : errno;
    close(fd);
    if (ok && (rename(aside, path) != 0 || !fd_sync_parent(path)))
        error = errno;
    if (error)
        unlink(aside);
    return error;
}

int
rewrite_file(
    const struct options *o, const struct settings *asked, struct config_page_sh *page, struct buf *users, bool all)
{
    char error[SETTINGS_ERROR_MAX] = "no memory", path[PATH_BYTES];
    const char *named = o->redis_conf ? o->redis_conf : o->file;
    struct buf text;
    shards_given = asked->source[PARAM_SHARDS] != SETTINGS_DEFAULT;
    size_t n;
    char *real = realpath(named, NULL); /* a link stays one */
    snprintf(path, sizeof path, "%s", real ? real : named);
    free(real);
    char *old = conf_load(path, &n, error);
    if (!old && access(path, F_OK) == 0)
        return EACCES;
    if (!o->redis_conf && conf_is_yaml(named, old ? old : "", n)) {
        free(old);
        return EMEDIUMTYPE;
    }
    bool redis = o->redis_conf || (old && conf_is_redis(old, n)), consistent = take_snapshot(page);
    workers_given = asked->source[PARAM_WORKERS] != SETTINGS_DEFAULT || /* or by CONFIG SET */
        config_value(&live, PARAM_WORKERS) != settings_number(asked, PARAM_WORKERS);
    offloads_cut = config_value(&live, PARAM_OFFLOAD_WORKERS) != settings_number(asked, PARAM_OFFLOAD_WORKERS);
    const char *requirepass = live.text[params[PARAM_REQUIREPASS].text];
    if (!consistent || (!redis && !rewrite_users_are_plain(users, requirepass))) {
        free(old);
        return consistent ? EOPNOTSUPP : EAGAIN;
    }
    buf_init(&text);
    buf_append(&text, old ? old : "", n);
    free(old);
    bool ok = settings_read_text(&in_file, buf_head(&text), n, path, redis, error) && edit_text(&text, path, redis, all);
    if (!ok && !in_file.directives) { /* which would be lost */
        buf_clear(&text, 0);
        buf_append_str(&text, "# Written by CONFIG REWRITE.\n");
        ok = settings_read_text(&in_file, "", 0, path, redis, error) && edit_text(&text, path, redis, all);
    }
    if (ok && redis && buf_pending(users)) {
        snprintf(error, sizeof error, "see above, or there is no memory");
        ok = rewrite_users(&text, users) && settings_read_text(&in_file, buf_head(&text), buf_pending(&text), path, redis, error);
        if (!ok)
            log_warning("the users cannot be written to the configuration file: %s", error);
        else if (users_repeated(&in_file)) {
            log_warning("the users cannot be written: some are defined in a file that %s includes: move them to the main file or to an aclfile", path);
            ok = false;
        } else if (rewrite_users_drop_plain(&text, requirepass)) /* only now: no included file has that user */
            rewrite_users_drop_plain(users, requirepass);
    }
    int result = ok ? rewrite_replace(path, &text) : EINVAL;
    buf_destroy(&text);
    return result;
}
