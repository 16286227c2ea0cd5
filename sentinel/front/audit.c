/* audit.c - see audit.h. */
#include "sentinel/front/audit.h"

#include "lib/acl/acl_user.h"
#include "lib/base/clock.h"
#include "lib/base/log/audit_line.h"
#include "lib/base/log/log_quota.h"

#define LINES 1000u /* in a period */
#define PERIOD_MS 1000

static struct log_quota quota;

static bool
audit_wants(const struct sentinel *s)
{
    return s->settings.audits && log_quota_take(&quota, LINES, PERIOD_MS, clock_ms());
}

void
audit_client(const struct client *c, const char *event, const char *who, const char *what)
{
    if (audit_wants(c->sentinel))
        audit_line_log(event, who ?: c->user->name, c->peer, what);
}

/* No quota applies, so that a flood of logins cannot hide a change. */
void
audit_change(const struct client *c, const struct request *q)
{
    struct audit_line line = {.event = "changed"};
    if (!c->sentinel->settings.audits)
        return;
    audit_line_append(line.who, c->user->name, c->user->name_len);
    audit_line_append(line.from, c->peer, strlen(c->peer));
    audit_line_append(line.what, q->argv[2], q->len[2]);
    for (int i = 3; i < q->argc; i++)
        audit_line_append_rule(&line, q->argv[i], q->len[i]);
    audit_line_write(&line);
}

void
audit_forwarded(const struct sentinel *s, const char *from, const char *seen_as)
{
    if (audit_wants(s))
        audit_line_log("forwarded", "", from, seen_as);
}

void
audit_turn(void)
{
    audit_line_log_suppressed(log_quota_take_suppressed(&quota, PERIOD_MS, clock_ms()));
}
