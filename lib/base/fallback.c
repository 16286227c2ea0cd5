/* fallback.c - see fallback.h. */
#include "lib/base/fallback.h"

#include <errno.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

const struct fallback fallbacks[FALLBACKS] = {
#define FALLBACK(ID, name, LEVEL, effect, remedy) {name, LOG_LEVEL_##LEVEL, effect, remedy},
#include "lib/base/tbl_fallbacks.h"
};

/* Every process may write all of it, so readers rely on nothing in `cause`. */
struct fallback_state {
    _Atomic uint8_t is_used, is_logged;
    char cause[FALLBACK_CAUSE_MAX];
};

static struct fallback_state *states; /* [FALLBACKS]; NULL: this program is no server */

bool
fallbacks_open(void)
{
    void *page = mmap(NULL, FALLBACKS * sizeof *states, PROT_READ | PROT_WRITE,
        MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    states = page == MAP_FAILED ? NULL : page;
    return states != NULL;
}

void
fallback_use(enum fallback_id id, const char *format, ...)
{
    if (!states)
        return;
    const int error = errno;
    const struct fallback *row = &fallbacks[id];
    char cause[FALLBACK_CAUSE_MAX] = "";
    va_list ap;
    va_start(ap, format);
    vsnprintf(cause, sizeof cause, format, ap);
    va_end(ap);
    memcpy(states[id].cause, cause, sizeof cause);
    atomic_store(&states[id].is_used, 1);
    if (!atomic_exchange(&states[id].is_logged, 1))
        log_line(
            row->level, "fallback %s: %s (%s); %s", row->name, row->effect, cause, row->remedy);
    errno = error;
}

void
fallback_end(enum fallback_id id)
{
    if (states)
        atomic_store(&states[id].is_used, 0);
}

bool
fallback_is_used(enum fallback_id id)
{
    return states && atomic_load(&states[id].is_used);
}

void
fallback_cause(enum fallback_id id, char cause[FALLBACK_CAUSE_MAX])
{
    memset(cause, 0, FALLBACK_CAUSE_MAX);
    if (states)
        memcpy(cause, states[id].cause, FALLBACK_CAUSE_MAX - 1);
    for (char *c = cause; *c; c++)
        if (*c < ' ' || *c > '~')
            *c = '?';
}
