/* acl_audit.c - collects audit lines during a turn, and writes them (see acl_audit.h). */
#include "runtime/acl/acl_audit.h"

#include <string.h>

#include "lib/base/log/audit_line.h"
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

/* This process's unwritten lines. */
static struct audit_line notes[NOTES_MAX];
static unsigned noted, lost;

/* s: NULL if no client caused the event. */
static struct audit_line *
add_note(struct engine *e, const struct session *s, const char *event, const struct acl_rule *who)
{
    if (!config_yes(e, PARAM_ACL_AUDIT))
        return NULL;
    if (noted == NOTES_MAX) {
        lost++;
        return NULL;
    }
    struct audit_line *n = &notes[noted++];
    *n = (struct audit_line){.event = event};
    if (!s)
        return n;
    if (who)
        audit_line_append(n->who, who->text, who->len);
    else if (s->user)
        audit_line_append(n->who, s->user->name, s->user->name_len);
    else
        audit_line_append(n->who, ACL_DEFAULT, strlen(ACL_DEFAULT));
    audit_line_append(n->from, s->peer, strlen(s->peer));
    return n;
}

void
acl_audit(struct engine *e, const struct session *s, const char *event, const struct acl_rule *who,
    const struct acl_rule *what)
{
    struct audit_line *n = add_note(e, s, event, who);
    if (n && what)
        audit_line_append(n->what, what->text, what->len);
}

void
acl_audit_change(struct engine *e, const struct session *s, const struct acl_rule *user,
    const struct acl_rule *rules, int count)
{
    struct audit_line *n = add_note(e, s, "changed", NULL);
    if (!n)
        return;
    audit_line_append(n->what, user->text, user->len);
    for (int i = 0; i < count; i++)
        audit_line_append_rule(n, rules[i].text, rules[i].len);
}

void
acl_audit_required(struct engine *e, const struct session *s, bool password)
{
    const char *what = password ? ACL_DEFAULT ",resetpass,>(hidden)" : ACL_DEFAULT ",nopass";
    struct audit_line *n = add_note(e, s, "changed", NULL);
    if (!n)
        return;
    if (!s)
        audit_line_append(n->from, "file", strlen("file"));
    audit_line_append(n->what, what, strlen(what));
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
    for (unsigned i = 0; i < noted; i++)
        audit_line_write(&notes[i]);
    audit_line_log_suppressed(lost);
    noted = lost = 0;
}
