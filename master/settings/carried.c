/* carried.c - see carried.h.
 *
 * The file: name, asked, live, each with a NUL behind it, for each parameter. The users' lines stand in
 * the place of `asked`, under a name that no parameter has.
 */
#include "master/settings/carried.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "master/settings/carried_users.h"
#include "master/settings/users.h"
#include "master/start/headcount.h"
#include "replication/replica/replica.h"
#include "runtime/server/control.h"

#define FILE_MAX (1 << 30)
#define USERS "user"
#define DEFAULT_WORKERS "default-workers" /* older programs skip a name that they do not know */

static struct config_sh asked; /* what files and options said last */
/* Those whose value has come from the program before, or for which the file has changed: the value
 * with which the server started is no longer what this machine makes of the file's. */
static bool carried[PARAM_COUNT];

static const char *
text_of(const struct config_sh *c, int id, char text[PARAM_TEXT_MAX])
{
    struct param_value v = {0};
    config_get(c, id, &v);
    param_format(&params[id], &v, text);
    return text;
}

static void
put(struct buf *b, const char *text)
{
    buf_append(b, text, strlen(text) + 1);
}

static bool
is_equal(const struct config_sh *a, const struct config_sh *b, int id)
{
    char text_a[PARAM_TEXT_MAX], text_b[PARAM_TEXT_MAX];
    return strcmp(text_of(a, id, text_a), text_of(b, id, text_b)) == 0;
}

static void
note_asked(const struct config_sh *now, int id)
{
    struct param_value v = {0};
    carried[id] |= !is_equal(&asked, now, id);
    config_get(now, id, &v);
    config_put(&asked, id, &v);
}

void
carried_reloaded(const struct settings *now)
{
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
    config_copy(&live, &control->config.live);
    for (int id = 0; id < PARAM_COUNT; id++)
        if (is_equal(&now.values, &live, id))
            note_asked(&now.values, id);
    if (is_equal(&now.values, &live, PARAM_REPLICAOF))
        replica_rewritten(control);
    if (buf_pending(users) > 0 && now.users_len > 0)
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
    snprintf(said, sizeof said, "%u", headcount_default(begun));
    put(&b, DEFAULT_WORKERS);
    put(&b, said);
    put(&b, "");
    for (int id = 0; id < PARAM_COUNT; id++) {
        text_of(&begun->values, id, was);
        text_of(&asked, id, said);
        text_of(&live, id, now);
        if ((params[id].flags & PARAM_IMMUTABLE) || strcmp(now, said) == 0 ||
            (strcmp(now, was) == 0 && !carried[id])) /* the machine had no more to give */
            continue;
        if (atomic_load(&control->config.reload_whole) && control->config.reload_marked[id])
            continue; /* the file's value is about to replace it */
        put(&b, params[id].name);
        put(&b, said);
        put(&b, now);
    }
    put(&b, USERS);
    buf_append(&b, buf_head(users), buf_pending(users));
    put(&b, ""); /* the end of the lines */
    put(&b, "");
    errno = ENOMEM;
    int fd = buf_failed(&b) ? -1 : memfd_create("kvstash-settings", MFD_CLOEXEC);
    if (fd >= 0 && !fd_write_all(fd, buf_head(&b), buf_pending(&b))) {
        close(fd);
        fd = -1;
    }
    buf_destroy(&b);
    return fd;
}

/* 0.9.0 does not state its default. The number that it had before a CONFIG SET stands for that. */
static void
take_default_workers(struct settings *s, const char *number)
{
    static bool is_taken;
    if (is_taken)
        return;
    is_taken = true;
    headcount_inherit(s, (unsigned)strtoul(number, NULL, 10));
    note_asked(&s->values, PARAM_WORKERS);
}

static void
take_one(struct settings *s, const char *name, const char *said, const char *live)
{
    char own[PARAM_TEXT_MAX], why[PARAM_ERROR_MAX];
    struct param_value v = {0};
    int id = param_find(name, strlen(name));
    if (id == PARAM_WORKERS || strcmp(name, DEFAULT_WORKERS) == 0)
        take_default_workers(s, said);
    if (id < 0 || strcmp(text_of(&s->values, id, own), said) != 0)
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
    if (fd < 0 || fstat(fd, &st) != 0 || st.st_size <= 0 || st.st_size > FILE_MAX)
        return;
    char *text = malloc((size_t)st.st_size), *end = text + st.st_size;
    if (!text || pread(fd, text, (size_t)st.st_size, 0) != st.st_size || end[-1] != '\0') {
        free(text);
        return;
    }
    for (const char *p = text; p < end;) {
        const char *word[3] = {"", "", ""};
        for (int i = 0; i < 3 && p < end; i++, p += strlen(p) + 1)
            word[i] = p;
        if (strcmp(word[0], USERS) == 0)
            carried_users_take(word[1]);
        else
            take_one(s, word[0], word[1], word[2]);
    }
    free(text);
}
