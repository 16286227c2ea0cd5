/* script_calls.c - notes and counts the calls of scripts (see script_calls.h).
 *
 * Notes are records in a buffer. Most scripts call few different commands, again and again: a call
 * joins one of the last notes if that is of the same command.
 */
#include "runtime/lua/script_calls.h"

#include <string.h>

#include "runtime/server/control.h"
#include "runtime/server/engine.h"
#include "runtime/server/stats.h"

#define LOOKS_BACK 8
#define NOTES_MAX (4u << 20) /* bytes; a script may go on failing for ever */

struct note {
    const struct command_row *row; /* NULL: an unknown command */
    uint64_t ns;
    uint32_t calls;
    uint32_t failed;
    uint32_t rejected;
    uint32_t rollbacks;
    char error[STATS_CODE_MAX]; /* the beginning of one error reply; "": none is to be counted */
};

static struct note *
note_at(const struct script_calls *calls, size_t end)
{
    return (struct note *)(void *)(calls->notes.data + end - sizeof(struct note));
}

static void
append_note(struct script_calls *calls, const struct note *note)
{
    if (calls->notes.len < NOTES_MAX)
        buf_append(&calls->notes, (const char *)note, sizeof *note);
}

static void
keep_error(struct note *note, const char *error, size_t n)
{
    size_t kept = n < sizeof note->error ? n : sizeof note->error - 1;
    memcpy(note->error, error, kept);
}

void
script_calls_ran(struct script_calls *calls, const struct command_row *row, uint64_t ns,
    const char *error, size_t n)
{
    struct note new = {.row = row, .ns = ns, .calls = 1, .failed = error != NULL};
    if (error)
        keep_error(&new, error, n);
    size_t end = calls->notes.len;
    for (int i = 0; !error && i < LOOKS_BACK && end > calls->own; i++, end -= sizeof new) {
        struct note *old = note_at(calls, end);
        if (old->row != row || old->failed || old->rejected || old->calls == UINT32_MAX)
            continue;
        old->calls++;
        old->ns += ns;
        return;
    }
    append_note(calls, &new);
}

void
script_calls_refused(
    struct script_calls *calls, const struct command_row *row, const char *error, size_t n)
{
    struct note new = {.row = row, .rejected = 1};
    keep_error(&new, error, n);
    append_note(calls, &new);
}

void
script_calls_passed_on(struct script_calls *calls, const char *error, size_t n)
{
    struct note same = {0};
    keep_error(&same, error, n);
    for (size_t end = calls->notes.len; end > calls->own; end -= sizeof same) {
        struct note *note = note_at(calls, end);
        if (memcmp(note->error, same.error, sizeof same.error) != 0)
            continue;
        note->error[0] = '\0';
        return;
    }
}

void
script_calls_rolled_back(struct script_calls *calls)
{
    append_note(calls, &(struct note){.rollbacks = 1});
}

static void
count_note(struct engine *e, const struct note *note)
{
    e->exec.rollbacks += note->rollbacks;
    if (note->error[0]) {
        stats_error(e, note->error, strlen(note->error), false);
        e->exec.errors++;
    }
    if (!note->row)
        return;
    unsigned id = stats_id(note->row);
    e->exec.commands += note->calls;
    if (note->calls)
        stats_calls(e, id, note->calls, note->ns, e->exec.histogram);
    if (note->failed)
        stats_failed(e, id);
    if (note->rejected)
        stats_rejected(e, id);
}

void
script_calls_count(struct engine *e, struct script_calls *calls)
{
    /* A process that loads a log runs its scripts too, but has no statistics of commands. */
    bool has_stats = e->slot < e->control->workers || e->exec.applies;
    size_t last = has_stats ? calls->notes.len : 0;
    for (size_t end = sizeof(struct note); end <= last; end += sizeof(struct note))
        count_note(e, note_at(calls, end));
    buf_clear(&calls->notes, 1 << 16);
}
