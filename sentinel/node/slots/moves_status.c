/* moves_status.c - see moves_status.h. */
#include "sentinel/node/slots/moves_status.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/decimal.h"

#define FIELDS 15u

static const char *const names[] = {"waits", "copies", "follows", "hands", "changes", "tells",
    "ends", "done", "failed", "canceled"};

const char *
moves_state_name(enum moves_state state)
{
    return names[state];
}

void
moves_set_state(struct moves_status *f, enum moves_state state)
{
    f->state = state;
    f->changed_ms = clock_wall_ms();
    if (moves_is_over(f))
        f->ended_ms = f->changed_ms;
}

void
moves_set_error(struct moves_status *f, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    vsnprintf(f->why, sizeof f->why, format, ap);
    va_end(ap);
    for (char *c = f->why; *c; c++)
        if ((unsigned char)*c < ' ' || *c == '|')
            *c = ' ';
}

void
moves_write(const struct moves_status *f, bool leaves, struct buf *out)
{
    buf_printf(out, "%s|%s|", f->id, leaves ? "migrate" : "import");
    slot_set_write(&f->slots, out);
    buf_printf(out, "|%s|%s|%s|%s|%u", f->source, f->dest, names[f->state], f->why, f->retries);
    buf_printf(out, "|%" PRId64 "|%" PRId64 "|%" PRId64 "|%" PRId64 "|%" PRId64 "|%" PRId64,
        f->created_ms, f->started_ms, f->ended_ms, f->pause_ms, f->changed_ms, f->heard_ms);
    buf_printf(out, "|%" PRIu64 "\n", f->left);
}

struct field {
    const char *text;
    size_t len;
};

static bool
copy_id(char id[SENTINEL_ID + 1], const struct field *f)
{
    if (f->len > SENTINEL_ID || strspn(f->text, "0123456789abcdef") < f->len)
        return false;
    memcpy(id, f->text, f->len);
    id[f->len] = '\0';
    return true;
}

static bool
read_state(enum moves_state *state, const struct field *f)
{
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strlen(names[i]) == f->len && memcmp(names[i], f->text, f->len) == 0) {
            *state = (enum moves_state)i;
            return true;
        }
    return false;
}

bool
moves_read(struct moves_status *f, const char *line)
{
    struct field field[FIELDS];
    int64_t n[FIELDS] = {0};
    unsigned count = 0;
    for (const char *at = line;; at++) {
        field[count] = (struct field){at, strcspn(at, "|\n")};
        at += field[count++].len;
        if (*at != '|' || count == FIELDS)
            break;
    }
    *f = (struct moves_status){0};
    if (count != FIELDS || !copy_id(f->id, &field[0]) || !copy_id(f->source, &field[3]) ||
        !copy_id(f->dest, &field[4]) || !read_state(&f->state, &field[5]) ||
        !slot_set_read(&f->slots, field[2].text, field[2].len))
        return false;
    moves_set_error(f, "%.*s", (int)field[6].len, field[6].text);
    for (unsigned i = 7; i < FIELDS; i++)
        if (!decimal_read(field[i].text, field[i].len, &n[i]) || n[i] < 0)
            return false;
    f->retries = (unsigned)n[7];
    f->created_ms = n[8];
    f->started_ms = n[9];
    f->ended_ms = n[10];
    f->pause_ms = n[11];
    f->changed_ms = n[12];
    f->heard_ms = n[13];
    f->left = (uint64_t)n[14];
    return strlen(f->id) == SENTINEL_ID;
}
