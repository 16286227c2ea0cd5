/* event.c - see event.h. */
#include "sentinel/groups/event.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "sentinel/front/channels.h"
#include "sentinel/groups/scripts.h"

#define TEXT_MAX 1024

static void
event_emit(struct sentinel *s, enum log_level level, const char *type, const struct group *g,
    const char *text)
{
    log_line(level, "%s %s", type, text);
    if (level != LOG_LEVEL_DEBUG)
        channels_publish(s, type, text);
    if (level == LOG_LEVEL_WARNING && g && g->notification_script)
        scripts_add(s, (const char *const[]){g->notification_script, type, text, NULL});
}

void
event_plain(struct sentinel *s, enum log_level level, const char *type, const struct group *g,
    const char *format, ...)
{
    char text[TEXT_MAX];
    va_list ap;
    va_start(ap, format);
    vsnprintf(text, sizeof text, format, ap);
    va_end(ap);
    event_emit(s, level, type, g, text);
}

/* " @ NAME 10.0.0.1 6379" */
static int
put_group(char *to, size_t room, const struct group *g)
{
    const struct endpoint *at = &g->primary->at;
    return snprintf(to, room, " @ %s %s %d", g->name,
        endpoint_shown(at, g->sentinel->settings.announce_names), at->port);
}

/* Describes the server. Returns the text's length. */
static int
put_member(char text[TEXT_MAX], const struct member *m)
{
    const struct group *g = m->group;
    bool is_primary = m == g->primary;
    const char *host = endpoint_shown(&m->at, g->sentinel->settings.announce_names);
    int n = snprintf(text, TEXT_MAX, "%s %s %s %d", is_primary ? "master" : "slave",
        is_primary ? g->name : m->name, host, m->at.port);
    return is_primary ? n : n + put_group(text + n, TEXT_MAX - (size_t)n, g);
}

void
event_member(enum log_level level, const char *type, const struct member *m)
{
    char text[TEXT_MAX];
    put_member(text, m);
    event_emit(m->group->sentinel, level, type, m->group, text);
}

void
event_member_text(
    enum log_level level, const char *type, const struct member *m, const char *format, ...)
{
    char text[TEXT_MAX];
    int n = put_member(text, m);
    va_list ap;
    va_start(ap, format);
    vsnprintf(text + n, sizeof text - (size_t)n, format, ap);
    va_end(ap);
    event_emit(m->group->sentinel, level, type, m->group, text);
}

void
event_other(
    enum log_level level, const char *type, const struct other_sentinel *o, const struct group *g)
{
    char text[TEXT_MAX];
    int n = snprintf(text, sizeof text, "sentinel %s %s %d", o->id,
        endpoint_shown(&o->at, g->sentinel->settings.announce_names), o->at.port);
    put_group(text + n, sizeof text - (size_t)n, g);
    event_emit(g->sentinel, level, type, g, text);
}

void
event_reconfig(const struct group *g, bool ran_failover, const struct endpoint *from,
    const struct endpoint *to)
{
    char from_port[16], to_port[16];
    bool names = g->sentinel->settings.announce_names;
    if (!g->reconfig_script)
        return;
    snprintf(from_port, sizeof from_port, "%d", from->port);
    snprintf(to_port, sizeof to_port, "%d", to->port);
    scripts_add(g->sentinel,
        (const char *const[]){g->reconfig_script, g->name, ran_failover ? "leader" : "observer",
            "start", endpoint_shown(from, names), from_port, endpoint_shown(to, names), to_port,
            NULL});
}
