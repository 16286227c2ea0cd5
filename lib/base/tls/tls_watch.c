/* tls_watch.c - see tls_watch.h. */
#include "lib/base/tls/tls_watch.h"

#include "lib/base/log/log.h"
#include "lib/base/murmur.h"
#include "lib/base/xassert.h"

#define CONFIRM_MS 1000

bool
tls_watch_is_due(struct tls_watch *w, int64_t interval_s, int64_t now_ms)
{
    if (interval_s == 0 || now_ms - w->read_ms < (w->confirming ? CONFIRM_MS : interval_s * 1000))
        return false;
    w->read_ms = now_ms;
    return true;
}

static uint64_t
hash_material(const struct tls_material *m)
{
    xassert(m->parts == TLS_PARTS);
    return murmur_64(m->text, m->end[TLS_PARTS - 1], 0) | 1;
}

bool
tls_watch_has_change(
    struct tls_watch *w, const struct tls_material *found, const struct tls_material *in_use)
{
    const uint64_t hash = found ? hash_material(found) : 0;
    const bool differs = hash != hash_material(in_use), repeats = hash == w->hash;
    w->hash = hash;
    w->confirming = differs && !repeats;
    w->warned = w->warned && repeats;
    return differs && repeats;
}

void
tls_watch_warn(struct tls_watch *w, const char *why)
{
    if (!w->warned)
        log_warning("TLS reload failed, keeping the current certificate: %s", why);
    w->warned = true;
}
