/* rdb_pack.c - listpack, ziplist, zipmap (see rdb_pack.h).
 *
 *   listpack  u32 bytes, u16 strings, entries, 0xFF      entry: encoding with content, then its size backwards
 *   ziplist   u32 bytes, u32 tail, u16 strings, entries, 0xFF   entry: size of the one before, encoding, content
 *   zipmap    u8 pairs, then length and key, length, u8 free, value and free bytes; 0xFF
 *
 * Process: any. Locks: none. Fails: damaged bytes are told; the buffer's failure is sticky.
 */
#include "lib/format/rdb_pack.h"

#include <string.h>

#include "lib/format/listpack.h"

#define PACK_END 0xFF
#define LISTPACK_HEAD 6u
#define ZIPLIST_HEAD 10u
#define STRINGS_UNKNOWN UINT16_MAX
#define ZIP_BIG 254u

/* Takes a string or number with its head at p, where n bytes are left; returns its size, 0: it does not fit. */
static size_t
take(const struct listpack_head *h, const uint8_t *p, size_t n, struct rdb_string *s)
{
    if (h->bytes > n || h->content > n - h->bytes)
        return 0;
    if (h->is_number) {
        rdb_string_set_int(s, h->content ? listpack_little(p + h->bytes, h->content, true) : h->number);
    } else {
        s->bytes = (const char *)p + h->bytes;
        s->len = h->content;
    }
    return h->bytes + h->content;
}

/* ---- listpack ----------------------------------------------------------------------------------------------------- */

static bool
listpack_next(struct rdb_pack *p, struct rdb_string *s)
{
    struct listpack_head h;
    uint8_t back[LISTPACK_BACK_MAX];
    const uint8_t *at = p->bytes + p->at;
    size_t left = p->n - 1 - p->at; /* without the end mark */
    size_t size = (at[0] & 0xC0) == 0x80 ? listpack_short_size(at, left) : 0;
    if (size != 0) { /* the usual element: a short string */
        rdb_string_set(s, at + 1, size - 2);
        p->at += size;
        return true;
    }
    size = listpack_head_read(at, left, &h) ? take(&h, at, left, s) : 0;
    if (size == 0)
        return false;
    size_t n = listpack_back_write(size, back);
    if (n > left - size || at[size] != back[0] || (n > 1 && memcmp(at + size, back, n) != 0))
        return false;
    p->at += size + n;
    return true;
}

/* ---- ziplist -------------------------------------------------------------------------------------------------------- */

static bool
ziplist_head(const uint8_t *p, size_t n, struct listpack_head *h)
{
    uint8_t b = p[0];
    *h = (struct listpack_head){.bytes = 1};
    switch (b >> 6) {
    case 0:
        h->content = b;
        return true;
    case 1:
        h->bytes = 2;
        h->content = n < 2 ? 0 : (size_t)(b & 0x3F) << 8 | p[1];
        return n >= 2;
    case 2:
        h->bytes = 5;
        h->content = n < 5 ? 0 : (size_t)p[1] << 24 | (size_t)p[2] << 16 | (size_t)p[3] << 8 | p[4];
        return b == 0x80 && n >= 5;
    }
    h->is_number = true;
    h->content = b == 0xC0 ? 2 : b == 0xD0 ? 4 : b == 0xE0 ? 8 : b == 0xF0 ? 3 : b == 0xFE ? 1 : 0;
    h->number = (b & 0x0F) - 1;
    return h->content || (b >= 0xF1 && b <= 0xFD);
}

static bool
ziplist_next(struct rdb_pack *p, struct rdb_string *s)
{
    struct listpack_head h;
    const uint8_t *at = p->bytes + p->at;
    size_t left = p->n - 1 - p->at, before = at[0] < ZIP_BIG ? 1 : 5;
    if (at[0] == PACK_END || left <= before || (before == 1 ? at[0] : (size_t)listpack_little(at + 1, 4, false)) != p->last)
        return false;
    size_t size = ziplist_head(at + before, left - before, &h) ? take(&h, at + before, left - before, s) : 0;
    if (size == 0)
        return false;
    p->last = before + size;
    p->at += p->last;
    return true;
}

/* ---- zipmap ------------------------------------------------------------------------------------------------------------ */

static bool
zipmap_next(struct rdb_pack *p, struct rdb_string *s)
{
    const uint8_t *at = p->bytes + p->at;
    size_t left = p->n - 1 - p->at, head = at[0] < ZIP_BIG ? 1 : 5;
    if (at[0] == PACK_END || left < head + p->is_value)
        return false;
    size_t len = head == 1 ? at[0] : (size_t)listpack_little(at + 1, 4, false), spare = p->is_value ? at[head] : 0;
    head += p->is_value;
    if (at[0] == ZIP_BIG && len < ZIP_BIG) /* Redis refuses lengths that are longer than they need be */
        return false;
    if (len > left - head || spare > left - head - len) /* this and the check above guard against CVE-2026-25243 */
        return false;
    s->bytes = (const char *)at + head;
    s->len = len;
    p->at += head + len + spare;
    p->is_value = !p->is_value;
    return true;
}

int64_t
rdb_pack_little(const uint8_t *p, size_t bytes)
{
    return listpack_little(p, bytes, true);
}

/* ---- any ------------------------------------------------------------------------------------------------------------------ */

static uint64_t
strings_said(const uint8_t *p)
{
    uint64_t n = (uint64_t)listpack_little(p, 2, false);
    return n == STRINGS_UNKNOWN ? UINT64_MAX : n;
}

bool
rdb_pack_open(struct rdb_pack *p, enum rdb_pack_form form, const uint8_t *bytes, size_t n)
{
    static const size_t heads[] = {[RDB_LISTPACK] = LISTPACK_HEAD, [RDB_ZIPLIST] = ZIPLIST_HEAD, [RDB_ZIPMAP] = 1};
    *p = (struct rdb_pack){.bytes = bytes, .n = n, .at = heads[form], .form = form};
    if (n < heads[form] + 1 || bytes[n - 1] != PACK_END)
        return false;
    if (form == RDB_ZIPMAP) {
        p->said = bytes[0] >= ZIP_BIG ? UINT64_MAX : bytes[0] * 2ull;
        return true;
    }
    p->said = strings_said(bytes + heads[form] - 2);
    return (uint64_t)listpack_little(bytes, 4, false) == n;
}

int
rdb_pack_next(struct rdb_pack *p, struct rdb_string *s)
{
    if (p->at == p->n - 1) {
        bool tail = p->form != RDB_ZIPLIST || (uint64_t)listpack_little(p->bytes + 4, 4, false) + p->last == p->at ||
            (p->seen == 0 && listpack_little(p->bytes + 4, 4, false) == ZIPLIST_HEAD);
        return tail && !p->is_value && (p->said == UINT64_MAX || p->said == p->seen) ? 0 : -1;
    }
    bool ok = p->form == RDB_LISTPACK ? listpack_next(p, s) : p->form == RDB_ZIPLIST ? ziplist_next(p, s) : zipmap_next(p, s);
    p->seen += ok;
    return ok ? 1 : -1;
}

/* ---- writing ------------------------------------------------------------------------------------------------------- */

size_t
rdb_listpack_begin(struct buf *out)
{
    static const uint8_t head[LISTPACK_HEAD];
    size_t at = out->len;
    buf_append(out, head, sizeof head);
    return at;
}

void
rdb_listpack_add(struct buf *out, const char *bytes, size_t n)
{
    uint8_t head[LISTPACK_HEAD_MAX], back[LISTPACK_BACK_MAX];
    int64_t number;
    bool is_number = decimal_read(bytes, n, &number);
    size_t h = is_number ? listpack_int_write(number, head) : listpack_head_write(n, head);
    size_t content = is_number ? 0 : n;
    buf_append(out, head, h);
    buf_append(out, bytes, content);
    buf_append(out, back, listpack_back_write(h + content, back));
}

void
rdb_listpack_end(struct buf *out, size_t at, uint64_t strings)
{
    uint8_t end = PACK_END;
    buf_append(out, &end, 1);
    if (buf_failed(out))
        return;
    uint32_t bytes = (uint32_t)(out->len - at);
    uint16_t count = strings < STRINGS_UNKNOWN ? (uint16_t)strings : STRINGS_UNKNOWN;
    memcpy(out->data + at, &bytes, sizeof bytes);
    memcpy(out->data + at + sizeof bytes, &count, sizeof count);
}
