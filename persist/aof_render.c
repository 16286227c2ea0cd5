/* aof_render.c - effects as commands (see aof_render.h). Some 30 ns for a SET: room is asked for once an argument, numbers are
 * written by hand. */
#include "persist/aof_render.h"

#include <string.h>
#include <strings.h>

#include "lib/base/xassert.h"

#define HEAD_MAX 24u /* bytes of "$4294967295\r\n" and of the end behind the argument */

static char *
put_number(char *to, uint32_t v)
{
    char digits[10], *p = digits + sizeof digits;
    do
        *--p = (char)('0' + v % 10);
    while ((v /= 10) > 0);
    size_t n = (size_t)(digits + sizeof digits - p);
    memcpy(to, p, n);
    return to + n;
}

static char *
put_head(char *to, char kind, uint32_t v)
{
    *to++ = kind;
    to = put_number(to, v);
    *to++ = '\r';
    *to++ = '\n';
    return to;
}

/* Appends "$n\r\nbytes\r\n". */
static void
put_bulk(struct buf *out, const char *bytes, uint32_t n)
{
    if (!buf_reserve(out, (size_t)n + HEAD_MAX))
        return;
    char *to = put_head(out->data + out->len, '$', n);
    memcpy(to, bytes, n);
    to[n] = '\r';
    to[n + 1] = '\n';
    out->len = (size_t)(to + n + 2 - out->data);
}

static void
put_array(struct buf *out, uint32_t n)
{
    if (buf_reserve(out, HEAD_MAX))
        out->len = (size_t)(put_head(out->data + out->len, '*', n) - out->data);
}

static void
select_db(struct buf *out, uint32_t db)
{
    char text[12];
    put_array(out, 2);
    put_bulk(out, "SELECT", 6);
    put_bulk(out, text, (uint32_t)(put_number(text, db) - text));
}

static uint32_t
take_u32(const char **p, const char *end)
{
    uint32_t v;
    xassert((size_t)(end - *p) >= sizeof v);
    memcpy(&v, *p, sizeof v);
    *p += sizeof v;
    return v;
}

/* Passes over an effect's words. */
static void
pass(const char **p, const char *end, uint32_t argc)
{
    for (uint32_t i = 0; i < argc; i++) {
        uint32_t len = take_u32(p, end);
        xassert((size_t)(end - *p) >= len);
        *p += len;
    }
}

/* How many of the effects are for this reader. */
static unsigned
count(const char *payload, const struct shm_record_sh *record, uint32_t not)
{
    const char *p = payload, *end = payload + record->length;
    unsigned n = 0;
    for (unsigned e = 0; e < record->effects; e++) {
        n += (take_u32(&p, end) & not) == 0;
        pass(&p, end, take_u32(&p, end));
    }
    return n;
}

/* p: the first word of an effect. A PING with the usual name follows a renamed flush. */
static bool
is_flush(const char *p, const char *end, uint32_t argc)
{
    uint32_t len = argc == 1 || argc == 2 ? take_u32(&p, end) : 0;
    if (argc == 2 && len == 4 && memcmp(p, "PING", len) == 0)
        return is_flush(p + len, end, 1);
    return (len == 8 && strncasecmp(p, "flushall", len) == 0) || (len == 7 && strncasecmp(p, "flushdb", len) == 0);
}

unsigned
aof_render(struct buf *out, const char *payload, const struct shm_record_sh *record, enum shm_ring_use use, int64_t *db)
{
    const char *p = payload, *end = payload + record->length;
    uint32_t not = use == SHM_RING_FILE ? SHM_EFFECT_NOT_FILE : SHM_EFFECT_NOT_STREAM;
    unsigned all = record->flags & SHM_RECORD_PART ? count(payload, record, not) : record->effects, n = 0, flushes = 0;
    for (unsigned e = 0; e < record->effects; e++) {
        uint32_t word = take_u32(&p, end), in = word & SHM_EFFECT_DATABASE, argc = take_u32(&p, end);
        if (word & not) {
            pass(&p, end, argc);
            continue;
        }
        if (*db != in)
            select_db(out, in);
        *db = in;
        if (n++ == 0 && all > 1)
            buf_append_str(out, "*1\r\n$5\r\nMULTI\r\n");
        flushes += is_flush(p, end, argc);
        put_array(out, argc);
        for (uint32_t i = 0; i < argc; i++) {
            uint32_t len = take_u32(&p, end);
            xassert((size_t)(end - p) >= len);
            put_bulk(out, p, len);
            p += len;
        }
    }
    xassert(p == end);
    if (all > 1)
        buf_append_str(out, "*1\r\n$4\r\nEXEC\r\n");
    return flushes;
}
