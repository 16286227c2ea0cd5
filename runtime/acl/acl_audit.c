/* acl_audit.c - see acl_audit.h. */
#include "runtime/acl/acl_audit.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/log/log.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"

static void
write_notes(struct engine *e)
{
    (void)e;
    acl_audit_write();
}

const struct part part_acl_audit = {.name = "acl_audit", .turn = write_notes};

#define NOTES_MAX 64u /* of one turn; more are counted */

struct note {
    const char *event;
    char who[LOG_VALUE_MAX], from[LOG_VALUE_MAX], what[LOG_VALUE_MAX]; /* escaped */
};

/* This process's, between two turns. */
static struct note notes[NOTES_MAX];
static unsigned noted, lost;

/* Adds the text; what would break a line or look like another field is written \xHH. */
static void
escape(char to[LOG_VALUE_MAX], const char *text, size_t len)
{
    size_t n = strlen(to);
    for (size_t i = 0; i < len && n + 5 < LOG_VALUE_MAX; i++) {
        unsigned char c = (unsigned char)text[i];
        if (c <= ' ' || c >= 127 || c == '"' || c == '\\' || c == '=')
            n += (size_t)snprintf(to + n, LOG_VALUE_MAX - n, "\\x%02x", c);
        else
            to[n++] = (char)c;
    }
    to[n] = '\0';
}

/* s: NULL: it is no client's doing. */
static struct note *
add(struct engine *e, const struct session *s, const char *event, const struct acl_rule *who)
{
    if (!config_yes(e, PARAM_ACL_AUDIT))
        return NULL;
    if (noted == NOTES_MAX) {
        lost++;
        return NULL;
    }
    struct note *n = &notes[noted++];
    *n = (struct note){.event = event};
    if (!s)
        return n;
    if (who)
        escape(n->who, who->text, who->len);
    else if (s->user)
        escape(n->who, s->user->name, s->user->name_len);
    else
        escape(n->who, ACL_DEFAULT, strlen(ACL_DEFAULT));
    escape(n->from, s->peer, strlen(s->peer));
    return n;
}

void
acl_audit(struct engine *e, const struct session *s, const char *event, const struct acl_rule *who,
    const struct acl_rule *what)
{
    struct note *n = add(e, s, event, who);
    if (n && what)
        escape(n->what, what->text, what->len);
}

static bool
is_secret(const struct acl_rule *r)
{
    return r->len > 0 && strchr("><#!", r->text[0]) && r->text[0];
}

void
acl_audit_change(struct engine *e, const struct session *s, const struct acl_rule *user,
    const struct acl_rule *rules, int count)
{
    struct note *n = add(e, s, "changed", NULL);
    if (!n)
        return;
    escape(n->what, user->text, user->len);
    for (int i = 0; i < count; i++) {
        size_t len = strlen(n->what);
        if (len + 2 < sizeof n->what)
            memcpy(n->what + len, ",", 2);
        escape(n->what, rules[i].text, is_secret(&rules[i]) ? 1 : rules[i].len);
        if (is_secret(&rules[i]))
            escape(n->what, "(hidden)", strlen("(hidden)"));
    }
}

void
acl_audit_required(struct engine *e, const struct session *s, bool password)
{
    const char *what = password ? ACL_DEFAULT ",resetpass,>(hidden)" : ACL_DEFAULT ",nopass";
    struct note *n = add(e, s, "changed", NULL);
    if (!n)
        return;
    if (!s)
        escape(n->from, "file", strlen("file"));
    escape(n->what, what, strlen(what));
}

unsigned
acl_audit_noted(void)
{
    return noted;
}

void
acl_audit_undo(unsigned before)
{
    noted = before;
}

void
acl_audit_write(void)
{
    struct log_record r;
    for (unsigned i = 0; i < noted; i++) {
        log_begin(&r, LOG_LEVEL_NOTICE, "users: %s", notes[i].event);
        if (notes[i].who[0])
            log_put(&r, "who", "%s", notes[i].who);
        log_put(&r, "from", "%s", notes[i].from);
        if (notes[i].what[0])
            log_put(&r, "what", "%s", notes[i].what);
        log_end(&r);
    }
    if (lost > 0)
        log_notice("users: %u more audit lines were suppressed", lost);
    noted = lost = 0;
}
