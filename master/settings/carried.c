/* carried.c - see carried.h.
 *
 * For each parameter the file has name, asked and live, each followed by a NUL. The users' lines
 * stand in the place of `asked`, under a name that no parameter has.
 *
 * For a parameter, the note's `live` is UNNAMED if no file or option named it. For the users it has
 * the lines that count as long as the region has edits that no worker has applied. Lines that do not
 * fit are replaced by checksums.
 */
#include "master/settings/carried.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "master/settings/carried_users.h"
#include "master/settings/users.h"
#include "master/start/worker_count.h"
#include "replication/replica/replica.h"
#include "runtime/acl/acl_store.h"
#include "runtime/server/control.h"
#include "shm/tx/shm_recover.h"

#define FILE_MAX (1 << 30)
#define USERS "user"
#define USERS_CHECKSUM "user-checksum"
#define UNNAMED "unnamed"
#define CHECKSUM_TEXT 17
#define DEFAULT_WORKERS "default-workers" /* the name of no parameter */

/* These keep clients out, or keep data from being evicted, overwritten or lost. A replica's login
 * is among them because its primary keeps a changed password. */
static const enum param_id protecting[] = {PARAM_REQUIREPASS, PARAM_PROTECTED_MODE, PARAM_BIND,
    PARAM_MASTERUSER, PARAM_MASTERAUTH, PARAM_MAXMEMORY, PARAM_MAXMEMORY_POLICY,
    PARAM_AUTO_MAXMEMORY, PARAM_REGION_SIZE, PARAM_DATABASE_LIMIT, PARAM_DATABASE_TTL, PARAM_SAVE,
    PARAM_STOP_WRITES_ON_BGSAVE_ERROR, PARAM_APPENDONLY, PARAM_APPENDFSYNC, PARAM_AOF_KEEP_HOURS,
    PARAM_AOF_KEEP_MAX_SIZE, PARAM_AOF_DISABLE_AUTO_GC, PARAM_MIN_REPLICAS_TO_WRITE,
    PARAM_MIN_REPLICAS_MAX_LAG, PARAM_WRITE_QUORUM, PARAM_REPLICA_READ_ONLY};
#define PROTECTING (sizeof protecting / sizeof protecting[0])
_Static_assert((PROTECTING + 2) * (PARAM_TEXT_MAX + 64) <= CONFIG_NOTE_BYTES, "the note has room");

struct entry {
    const char *name, *said, *live;
};

static struct config_sh asked; /* the values that files and options gave last */
/* Marks a parameter whose value has come from the previous program, or has changed in the file. Its
 * value at the start is then no longer the file's value as fitted to this machine. */
static bool carried[PARAM_COUNT];
static bool is_named[PARAM_COUNT]; /* by a file or an option, at the start or since */

static const char *
text_of(const struct config_sh *c, int id, char text[PARAM_TEXT_MAX])
{
    struct param_value v = {0};
    config_get(c, id, &v);
    param_format(&params[id], &v, text);
    return text;
}

static void
put_string(struct buf *b, const char *text)
{
    buf_append(b, text, strlen(text) + 1);
}

static void
put_text(struct buf *b, const struct buf *text)
{
    buf_append(b, buf_head(text), buf_pending(text));
    put_string(b, "");
}

/* Reads one entry and moves *at past it. end[-1] is a NUL. */
static struct entry
read_entry(const char **at, const char *end)
{
    const char *word[3] = {"", "", ""};
    for (int i = 0; i < 3 && *at < end; i++, *at += strlen(*at) + 1)
        word[i] = *at;
    return (struct entry){word[0], word[1], word[2]};
}

/* Is the file's value about to replace the one in force? */
static bool
is_reloading(const struct control_sh *control, int id)
{
    return atomic_load(&control->config.reload_whole) && control->config.reload_marked[id];
}

static bool
is_same_value(const struct config_sh *a, const struct config_sh *b, int id)
{
    char text_a[PARAM_TEXT_MAX], text_b[PARAM_TEXT_MAX];
    return strcmp(text_of(a, id, text_a), text_of(b, id, text_b)) == 0;
}

static void
note_asked(const struct config_sh *now, int id)
{
    struct param_value v = {0};
    carried[id] |= !is_same_value(&asked, now, id);
    config_get(now, id, &v);
    config_put(&asked, id, &v);
}

static void
note_names(const struct settings *now)
{
    for (int id = 0; id < PARAM_COUNT; id++)
        is_named[id] |= now->source[id] != SETTINGS_DEFAULT;
}

void
carried_reloaded(const struct settings *now)
{
    note_names(now);
    for (int id = 0; id < PARAM_COUNT; id++)
        if (!(params[id].flags & PARAM_LISTENS)) /* these wait for the next program */
            note_asked(&now->values, id);
}

void
carried_rewritten(const struct options *o, struct control_sh *control, const struct buf *users)
{
    static struct settings now; /* too large for the stack */
    static struct config_sh live;
    char error[SETTINGS_ERROR_MAX];
    if (!settings_load(&now, o, error))
        return; /* the next program will refuse it, too */
    note_names(&now);
    config_copy(&live, &control->config.live);
    for (int id = 0; id < PARAM_COUNT; id++)
        if (is_same_value(&now.values, &live, id))
            note_asked(&now.values, id);
    if (is_same_value(&now.values, &live, PARAM_REPLICAOF))
        replica_rewritten(control);
    if (users)
        carried_users_note(users, users_all_channels(&now));
}

int
carried_write(const struct settings *begun, const struct control_sh *control)
{
    const struct buf *users = carried_users_lines(control);
    static struct config_sh live; /* too large for the stack */
    char was[PARAM_TEXT_MAX], said[PARAM_TEXT_MAX], now[PARAM_TEXT_MAX];
    struct buf b;
    buf_init(&b);
    config_copy(&live, &control->config.live);
    snprintf(said, sizeof said, "%u", worker_count_default(begun));
    put_string(&b, DEFAULT_WORKERS);
    put_string(&b, said);
    put_string(&b, "");
    for (int id = 0; id < PARAM_COUNT; id++) {
        text_of(&begun->values, id, was);
        text_of(&asked, id, said);
        text_of(&live, id, now);
        if ((params[id].flags & PARAM_IMMUTABLE) || strcmp(now, said) == 0 ||
            (strcmp(now, was) == 0 && !carried[id])) /* the start fitted it to the machine */
            continue;
        if (is_reloading(control, id))
            continue;
        put_string(&b, params[id].name);
        put_string(&b, said);
        put_string(&b, now);
    }
    put_string(&b, USERS);
    put_text(&b, users);
    put_string(&b, "");
    errno = ENOMEM;
    int fd = buf_failed(&b) ? -1 : memfd_create("kvstash-settings", MFD_CLOEXEC);
    if (fd >= 0 && !fd_write_all(fd, buf_head(&b), buf_pending(&b))) {
        close(fd);
        fd = -1;
    }
    buf_destroy(&b);
    return fd;
}

static void
take_default_workers(struct settings *s, const char *number)
{
    worker_count_inherit(s, (unsigned)strtoul(number, NULL, 10));
    note_asked(&s->values, PARAM_WORKERS);
}

/* The previous release reports its own default for a parameter that no file or option names. */
static bool
was_default(int id, const char *said)
{
    return (id == PARAM_APPENDONLY && strcmp(said, "no") == 0) ||
        (id == PARAM_WRITE_QUORUM && strcmp(said, "1") == 0);
}

static bool
is_edited(const struct settings *s, int id, const char *said)
{
    char own[PARAM_TEXT_MAX];
    return strcmp(text_of(&s->values, id, own), said) != 0 &&
        !(s->source[id] == SETTINGS_DEFAULT && was_default(id, said));
}

static void
restore_value(struct settings *s, const char *name, const char *said, const char *live)
{
    char why[PARAM_ERROR_MAX];
    struct param_value v = {0};
    int id = param_find(name, strlen(name));
    if (id < 0 || is_edited(s, id, said))
        return;
    config_get(&s->values, id, &v);
    if (!param_parse_text(&params[id], live, strlen(live), &v, why)) {
        log_warning("cannot keep the value of %s set with CONFIG SET: %s", name, why);
        return;
    }
    config_put(&s->values, id, &v);
    carried[id] = true;
}

void
carried_take(int fd, struct settings *s)
{
    struct stat st;
    config_copy(&asked, &s->values);
    note_names(s);
    if (fd < 0 || fstat(fd, &st) != 0 || st.st_size <= 0 || st.st_size > FILE_MAX)
        return;
    char *text = malloc((size_t)st.st_size), *end = text + st.st_size;
    if (!text || pread(fd, text, (size_t)st.st_size, 0) != st.st_size || end[-1] != '\0') {
        free(text);
        return;
    }
    for (const char *p = text; p < end;) {
        const struct entry e = read_entry(&p, end);
        if (strcmp(e.name, USERS) == 0)
            carried_users_take(e.said);
        else if (strcmp(e.name, DEFAULT_WORKERS) == 0)
            take_default_workers(s, e.said);
        else
            restore_value(s, e.name, e.said, e.live);
    }
    free(text);
}

/* ---- through a crash ------------------------------------------------------------------------- */

static const char *
checksum_of(const struct buf *lines, char text[CHECKSUM_TEXT])
{
    snprintf(text, CHECKSUM_TEXT, "%" PRIx64, crc64(0, buf_head(lines), buf_pending(lines)));
    return text;
}

static void
put_users(struct buf *b, const struct control_sh *control)
{
    const struct buf *said = carried_users_said(), *unapplied = carried_users_lines(control);
    const size_t more = unapplied == said ? 0 : buf_pending(unapplied);
    char text[CHECKSUM_TEXT];
    if (buf_pending(b) + sizeof USERS + buf_pending(said) + more + 2 > CONFIG_NOTE_BYTES) {
        put_string(b, USERS_CHECKSUM);
        put_string(b, checksum_of(said, text));
        put_string(b, checksum_of(unapplied, text));
        return;
    }
    put_string(b, USERS);
    put_text(b, said);
    buf_append(b, buf_head(unapplied), more);
    put_string(b, "");
}

static void
publish_note(struct config_note_sh *note, const char *text, size_t len)
{
    const uint64_t next = atomic_load(&note->now) + 1;
    xassert(len <= CONFIG_NOTE_BYTES);
    memcpy(note->copy[next % 2].text, text, len);
    note->copy[next % 2].len = len;
    atomic_store(&note->now, next);
}

static void
put_asked(struct buf *b, int id)
{
    char said[PARAM_TEXT_MAX];
    put_string(b, params[id].name);
    put_string(b, text_of(&asked, id, said));
    put_string(b, is_named[id] ? "" : UNNAMED);
}

void
carried_note(struct control_sh *control)
{
    struct buf b;
    buf_init(&b);
    for (size_t i = 0; i < PROTECTING; i++)
        put_asked(&b, protecting[i]);
    put_asked(&b, PARAM_ACL_REPLICATE);
    put_users(&b, control);
    if (buf_failed(&b))
        log_warning("no memory to note the configuration in the region: after a crash, a start may "
                    "undo what CONFIG SET and ACL have changed");
    else
        publish_note(&control->config.note, buf_head(&b), buf_pending(&b));
    buf_destroy(&b);
    atomic_store(&control->config.is_filled, 1);
}

void
carried_forget(struct control_sh *control)
{
    publish_note(&control->config.note, "", 0);
}

/* False: the note has none of this name, or is damaged. */
static bool
find_noted(const struct control_sh *control, const char *name, struct entry *e)
{
    const struct config_note_sh *note = &control->config.note;
    const uint64_t now = atomic_load(&note->now) % 2, len = note->copy[now].len;
    const char *at = note->copy[now].text;
    if (len == 0 || len > CONFIG_NOTE_BYTES || at[len - 1] != '\0')
        return false;
    for (const char *end = at + len; at < end;) {
        *e = read_entry(&at, end);
        if (strcmp(e->name, name) == 0)
            return true;
    }
    return false;
}

static void
resume_parameter(const struct control_sh *control, struct settings *s, int id, const char *live)
{
    struct entry e;
    if (!find_noted(control, params[id].name, &e) || strcmp(e.said, live) == 0 ||
        is_reloading(control, id) || (is_named[id] && strcmp(e.live, UNNAMED) == 0))
        return;
    restore_value(s, e.name, e.said, live);
    if (carried[id])
        log_notice("%s stays as CONFIG SET left it before the crash; after a shutdown the "
                   "configuration counts",
            e.name);
}

/* A job may have switched saves or the log off for a bulk load, and the crash has ended that job. */
static bool
turns_persistence_off(const struct config_sh *values, int id)
{
    return id == PARAM_SAVE ? config_value(values, id) == 0
                            : id == PARAM_APPENDONLY && !config_requires_log(values);
}

void
carried_resume_parameters(const struct shm_region *region, struct settings *s)
{
    const struct control_sh *control = region->shared;
    const struct config_page_sh *page = &control->config;
    static struct config_sh values; /* too large for the stack */
    char live[PARAM_TEXT_MAX];
    if (control_carryover_is_foreign(region) || !atomic_load(&page->is_filled))
        return;
    config_copy(&values, atomic_load(&page->next_whole) ? &page->next : &page->live);
    for (size_t i = 0; i < PROTECTING; i++)
        if (protecting[i] != PARAM_REQUIREPASS && !turns_persistence_off(&values, protecting[i]))
            resume_parameter(control, s, protecting[i], text_of(&values, protecting[i], live));
}

static const char *
noted_users(const struct control_sh *control, const struct entry *e)
{
    return acl_store_edits(control) & ACL_EDITED_USERS ? e->live : e->said;
}

static void
resume_by_checksum(const char *checksum)
{
    char own[CHECKSUM_TEXT];
    if (strcmp(checksum_of(carried_users_said(), own), checksum) == 0)
        carried_users_take_unedited();
    else
        log_warning("the configuration's users were edited, and are too many to compare: they "
                    "replace those that commands had changed before the crash");
}

static void
take_noted_users(const struct control_sh *control)
{
    struct entry e;
    if (find_noted(control, USERS, &e))
        carried_users_take(noted_users(control, &e));
    else if (find_noted(control, USERS_CHECKSUM, &e))
        resume_by_checksum(noted_users(control, &e));
}

static bool
had_asked_for_replicated_users(const struct control_sh *control)
{
    struct entry e;
    return find_noted(control, params[PARAM_ACL_REPLICATE].name, &e) && strcmp(e.said, "yes") == 0;
}

bool
carried_resume_users(
    const struct shm_region *region, struct settings *s, char error[SETTINGS_ERROR_MAX])
{
    const struct control_sh *control = region->shared;
    char live[PARAM_TEXT_MAX];
    const bool all_channels = users_all_channels(s);
    /* That edit is the way back in after a lost password. */
    if (!settings_number(s, PARAM_ACL_REPLICATE) && had_asked_for_replicated_users(control))
        return users_begin(s, all_channels, error);
    snprintf(live, sizeof live, "%.*s", PARAM_TEXT_MAX - 1,
        control->config.live.text[PARAM_TEXT_REQUIREPASS]);
    resume_parameter(control, s, PARAM_REQUIREPASS, live);
    if (settings_number(s, PARAM_ACL_REPLICATE)) /* the file and the data have the users */
        return true;
    if (shm_recover_keeps_users(region))
        take_noted_users(control);
    return users_begin(s, all_channels, error);
}
