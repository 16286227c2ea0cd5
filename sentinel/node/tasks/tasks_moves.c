/* tasks_moves.c - runs CLUSTER MIGRATION: starts, cancels and lists slot moves. See tasks_own.h. */
#include "sentinel/node/tasks/tasks_own.h"

#include <stdio.h>
#include <string.h>

#include "sentinel/node/slots/moves.h"

/* EXPORT: other nodes import slots of this node, and have to agree. */
static void
give_slots(struct sentinel *s)
{
    struct task *t = s->node->task;
    char why[512];
    t->step = STEP_POLLS;
    if (!moves_begin_export(s, t->words + 2, why, sizeof why))
        return;
    if (why[0])
        tasks_fail(s, "%s", why);
    else
        tasks_succeed(s);
}

/* Answers with the number of cancelled moves. */
static void
cancel_moves(struct sentinel *s, const char *id, bool leave)
{
    struct task *t = s->node->task;
    unsigned n;
    t->step = STEP_POLLS;
    if (!moves_cancel(s, id, leave, &n))
        return;
    snprintf(t->text, sizeof t->text, "%u", n);
    tasks_succeed(s);
}

/* IMPORT slots | EXPORT node slots ... | CANCEL [id] | RECALL | STATUS [id] */
void
tasks_migrate(struct sentinel *s)
{
    struct task *t = s->node->task;
    const char *what = t->words[1] ? t->words[1] : "", *id = what[0] ? t->words[2] : NULL, *why;
    struct buf text;
    if (strcmp(what, "EXPORT") == 0) {
        give_slots(s);
        return;
    }
    if (strcmp(what, "CANCEL") == 0 || strcmp(what, "RECALL") == 0) {
        cancel_moves(s, id, what[0] == 'R');
        return;
    }
    if (strcmp(what, "IMPORT") == 0) {
        id = moves_begin_import(s, t->words + 2, &why);
        if (!id) {
            tasks_fail(s, "%s", why);
            return;
        }
        snprintf(t->text, sizeof t->text, "%s", id);
    } else {
        buf_init(&text);
        moves_describe(s, id, &text);
        size_t n = buf_pending(&text), most = sizeof t->text - 1;
        for (n = n < most ? n : most; n > 0 && buf_head(&text)[n - 1] != '\n';) /* whole lines */
            n--;
        snprintf(t->text, sizeof t->text, "%.*s", (int)n, n ? buf_head(&text) : "");
        buf_destroy(&text);
    }
    tasks_succeed(s);
}
