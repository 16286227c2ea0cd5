/* move_record.c - see move_record.h. */
#include "lib/format/move_record.h"

#include <inttypes.h>
#include <string.h>

#include "lib/base/decimal.h"
#include "lib/base/xassert.h"
#include "lib/format/reserved.h"

#define COMMENT "\n-- "

static const char *const state_names[] = {[MOVE_COPYING] = "copying",
    [MOVE_FOLLOWING] = "following",
    [MOVE_SWITCHING] = "switching",
    [MOVE_SWITCHED] = "switched",
    [MOVE_FENCED] = "fenced"};

void
move_record_write(const struct move_record *r, struct buf *code)
{
    xassert(r->state != MOVE_NONE && r->count <= MOVE_SHARDS_MAX);
    xassert(r->time_ms >= 0 && (r->move | r->run | r->source | r->map) <= INT64_MAX);
    buf_printf(code, "%s" COMMENT "%s %" PRId64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64,
        reserved_rows[RESERVED_MOVE].head, state_names[r->state], r->time_ms, r->move, r->run,
        r->source, r->map);
    for (const struct move_position *p = r->position; p < r->position + r->count; p++)
        buf_printf(code, " %s:%" PRIu64 ":%" PRIu64, p->id, p->offset, p->db);
}

struct cursor {
    const char *at, *end;
};

static bool
skip_text(struct cursor *c, const char *text)
{
    const size_t len = strlen(text);
    if ((size_t)(c->end - c->at) < len || memcmp(c->at, text, len) != 0)
        return false;
    c->at += len;
    return true;
}

/* Steps over these characters, and returns their number. */
static size_t
skip_span(struct cursor *c, const char *characters)
{
    const char *from = c->at;
    while (c->at < c->end && *c->at && strchr(characters, *c->at))
        c->at++;
    return (size_t)(c->at - from);
}

static bool
read_number(struct cursor *c, const char *separator, uint64_t *number)
{
    int64_t n;
    if (!skip_text(c, separator))
        return false;
    const char *digits = c->at;
    if (!decimal_read(digits, skip_span(c, "0123456789"), &n))
        return false;
    *number = (uint64_t)n;
    return true;
}

static bool
read_position(struct cursor *c, struct move_position *p)
{
    if (!skip_text(c, " ") || skip_span(c, "0123456789abcdef") != MOVE_ID_DIGITS)
        return false;
    memcpy(p->id, c->at - MOVE_ID_DIGITS, MOVE_ID_DIGITS);
    p->id[MOVE_ID_DIGITS] = '\0';
    return read_number(c, ":", &p->offset) && read_number(c, ":", &p->db);
}

bool
move_record_read(struct move_record *r, const char *code, size_t len)
{
    struct cursor c = {code, code + len};
    uint64_t time_ms;
    if (!skip_text(&c, reserved_rows[RESERVED_MOVE].head) || !skip_text(&c, COMMENT))
        return false;
    r->state = MOVE_FENCED;
    while (r->state != MOVE_NONE && !skip_text(&c, state_names[r->state]))
        r->state--;
    if (r->state == MOVE_NONE || !read_number(&c, " ", &time_ms) ||
        !read_number(&c, " ", &r->move) || !read_number(&c, " ", &r->run) ||
        !read_number(&c, " ", &r->source) || !read_number(&c, " ", &r->map))
        return false;
    r->time_ms = (int64_t)time_ms;
    for (r->count = 0; c.at < c.end; r->count++)
        if (r->count == MOVE_SHARDS_MAX || !read_position(&c, &r->position[r->count]))
            return false;
    return true;
}
