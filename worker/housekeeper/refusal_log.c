/* refusal_log.c - logs refused writes (see refusal_log.h). */
#include "worker/housekeeper/refusal_log.h"

#include <stdint.h>
#include <stdio.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "runtime/exec/refusal_text.h"

#define AGAIN_MS 30000 /* from one line to the next while it lasts */

static void
log_refusals(const struct engine *e, enum refusal_limit limit, bool still, uint64_t count)
{
    char why[REFUSAL_TEXT_MAX], so_far[48] = "";
    struct log_record r;
    refusal_text(e, limit, why);
    if (still)
        snprintf(so_far, sizeof so_far, ", %lu so far", (unsigned long)count);
    log_begin(&r, LOG_LEVEL_WARNING, "write commands are %srefused%s: %s", still ? "still " : "",
        so_far, why);
    log_put_said(&r, "limit", "%s", refusals_word(limit));
    log_put_said(&r, "refused", "%lu", (unsigned long)count);
    log_end(&r);
}

static void
log_refusals_ended(enum refusal_limit limit, uint64_t count, int64_t ms)
{
    struct log_record r;
    log_begin(&r, LOG_LEVEL_NOTICE,
        "write commands are accepted again (%s): %lu were refused within %ld s",
        refusals_word(limit), (unsigned long)count, (long)(ms / 1000 + 1));
    log_put_said(&r, "limit", "%s", refusals_word(limit));
    log_put_said(&r, "refused", "%lu", (unsigned long)count);
    log_end(&r);
}

static void
check_limit(struct refusal_spell *s, struct engine *e, enum refusal_limit limit, int64_t now)
{
    struct refusals is;
    refusals_read(e->region, limit, &is);
    const bool more = is.count != s->seen;
    if (s->since_ms == 0 && more) {
        *s = (struct refusal_spell){.before = s->seen, .since_ms = now, .told_ms = now};
        log_refusals(e, limit, false, is.count - s->before);
    } else if (s->since_ms != 0 && !more && !refusal_is_met(e, limit)) {
        log_refusals_ended(
            limit, is.count - s->before, is.last_ms > s->since_ms ? is.last_ms - s->since_ms : 0);
        s->since_ms = 0;
    } else if (s->since_ms != 0 && more && now - s->told_ms > AGAIN_MS) {
        s->told_ms = now;
        log_refusals(e, limit, true, is.count - s->before);
    }
    s->seen = is.count;
}

void
refusal_log_check(struct refusal_log *l, struct engine *e)
{
    int64_t now = clock_wall_ms();
    for (unsigned i = 0; i < REFUSAL_LIMITS; i++) {
        struct refusals is;
        if (l->begun) {
            check_limit(&l->spell[i], e, (enum refusal_limit)i, now);
            continue;
        }
        refusals_read(e->region, (enum refusal_limit)i, &is);
        l->spell[i].seen = is.count;
    }
    l->begun = true;
}
