/* log_render.c - effects as commands (see log_render.h). */
#include "runtime/server/log_render.h"

#include <string.h>
#include <strings.h>

#include "lib/base/xassert.h"
#include "lib/resp/resp_write.h"

static void
select_db(struct resp_out *out, uint32_t db)
{
    resp_out_array(out, 2);
    resp_out_bulk(out, "SELECT", 6);
    resp_out_bulk_int(out, db);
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
count(const char *payload, const struct shm_record_sh *record, uint32_t not )
{
    const char *p = payload, *end = payload + record->length;
    unsigned n = 0;
    for (unsigned e = 0; e < record->effects; e++) {
        n += (take_u32(&p, end) & not ) == 0;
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
    return (len == 8 && strncasecmp(p, "flushall", len) == 0) ||
        (len == 7 && strncasecmp(p, "flushdb", len) == 0);
}

unsigned
log_render(struct buf *out, const char *payload, const struct shm_record_sh *record,
    enum shm_ring_use use, int64_t *db)
{
    const char *p = payload, *end = payload + record->length;
    struct resp_out resp = {.buf = out, .version = 2};
    uint32_t not = use == SHM_RING_FILE ? SHM_EFFECT_NOT_FILE : SHM_EFFECT_NOT_STREAM;
    unsigned all = record->flags & SHM_RECORD_PART ? count(payload, record, not ) : record->effects,
             n = 0, flushes = 0;
    for (unsigned e = 0; e < record->effects; e++) {
        uint32_t word = take_u32(&p, end), in = word & SHM_EFFECT_DATABASE,
                 argc = take_u32(&p, end);
        if (word & not ) {
            pass(&p, end, argc);
            continue;
        }
        if (*db != in)
            select_db(&resp, in);
        *db = in;
        if (n++ == 0 && all > 1)
            buf_append_str(out, "*1\r\n$5\r\nMULTI\r\n");
        flushes += is_flush(p, end, argc);
        resp_out_array(&resp, argc);
        for (uint32_t i = 0; i < argc; i++) {
            uint32_t len = take_u32(&p, end);
            xassert((size_t)(end - p) >= len);
            resp_out_bulk(&resp, p, len);
            p += len;
        }
    }
    xassert(p == end);
    if (all > 1)
        buf_append_str(out, "*1\r\n$4\r\nEXEC\r\n");
    return flushes;
}
