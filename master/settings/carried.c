/* carried.c - see carried.h.
 *
 * The file: name, asked, live, each with a NUL behind it, for each parameter.
 */
#include "master/settings/carried.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/fd.h"
#include "lib/base/log/log.h"

#define FILE_MAX (3 * PARAM_COUNT * PARAM_TEXT_MAX)

/* Those whose value has come from the program before: what the server started with is no default of
 * this machine then. */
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

int
carried_write(
    const struct settings *begun, const struct settings *asked, const struct config_page_sh *page)
{
    static struct config_sh live; /* too large for the stack */
    char was[PARAM_TEXT_MAX], said[PARAM_TEXT_MAX], now[PARAM_TEXT_MAX];
    struct buf b;
    buf_init(&b);
    config_copy(&live, &page->live);
    for (int id = 0; id < PARAM_COUNT; id++) {
        text_of(&begun->values, id, was);
        text_of(&asked->values, id, said);
        text_of(&live, id, now);
        if ((params[id].flags & PARAM_IMMUTABLE) || strcmp(now, said) == 0 ||
            (strcmp(now, was) == 0 && !carried[id])) /* the machine had no more to give */
            continue;
        put(&b, params[id].name);
        put(&b, said);
        put(&b, now);
    }
    int fd = memfd_create("kvstash-settings", MFD_CLOEXEC);
    if (fd >= 0 && !fd_write_all(fd, buf_head(&b), buf_pending(&b))) {
        close(fd);
        fd = -1;
    }
    buf_destroy(&b);
    return fd;
}

static void
take_one(struct settings *s, const char *name, const char *said, const char *live)
{
    char own[PARAM_TEXT_MAX], why[PARAM_ERROR_MAX];
    struct param_value v = {0};
    int id = param_find(name, strlen(name));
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
        take_one(s, word[0], word[1], word[2]);
    }
    free(text);
}
