/* type_cold.c - see type_cold.h. */
#include "runtime/value/type_cold.h"

#include <stdlib.h>

#include "lib/base/rand.h"
#include "runtime/value/type_dictionary.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/shm_crash.h"

/* One read in 16 is sampled: a busy value becomes plain at once, and a scan changes little. */
#define DRAWN_ONE_IN 16u

struct type_cold type_cold;

static struct cold_codec codec;
static uint64_t views; /* made so far; each has its number */
static struct unpacked {
    uint64_t view; /* that has read them last; 0: the buffers hold nothing */
    struct buf record, plain;
} unpacked[2];
static unsigned newest; /* of these two */

bool
type_cold_is_forced(void)
{
#ifdef KVSTASH_DEBUG
    static int forced = -1;
    if (forced < 0) {
        const char *text = secure_getenv("KVTEST_COLD");
        forced = text && strcmp(text, "1") == 0;
    }
    return forced;
#else
    return false;
#endif
}

struct cold_codec *
type_cold_codec(void)
{
    return &codec;
}

void
type_cold_free_buffers(void)
{
    cold_codec_destroy(&codec);
    for (unsigned i = 0; i < 2; i++) {
        buf_destroy(&unpacked[i].record);
        buf_destroy(&unpacked[i].plain);
        unpacked[i].view = 0;
    }
}

/* ---- reading ---- */

struct cold_head
type_cold_head(const struct shm_region *r, const struct shm_entry_sh *e)
{
    struct cold_head head = {0};
    struct string_view stored;
    type_string_view_stored(&stored, r, e);
    if (stored.len >= sizeof head)
        type_string_copy(&stored, 0, (char *)&head, sizeof head);
    if (head.len == 0 || head.len > COLD_MAX_BYTES)
        head.len = COLD_MIN_BYTES;
    return head;
}

bool
type_cold_needs_lock(const struct shm_region *r, const struct shm_entry_sh *copy)
{
    return shm_entry_encoding(copy) != TYPE_STRING_COLD ||
        !type_dictionary_is_copied(r, type_cold_head(r, copy).dictionary);
}

void
type_cold_view(struct string_view *v, const struct shm_region *r, const struct shm_entry_sh *e)
{
    *v = (struct string_view){
        .len = type_cold_head(r, e).len, .blob.root = ++views, .cold = {.region = r, .entry = e}};
}

enum cold_unpacked
type_cold_unpack(const char *record, size_t n, struct buf *plain)
{
    struct cold_head head;
    buf_clear(plain, SIZE_MAX);
    if (n < sizeof head)
        return COLD_DAMAGED;
    memcpy(&head, record, sizeof head);
    if (head.len == 0 || head.len > COLD_MAX_BYTES)
        return COLD_DAMAGED;
    if (!buf_reserve(plain, head.len))
        return COLD_NO_MEMORY;
    plain->len = head.len;
    return cold_codec_unpack(
        &codec, type_dictionary_private(head.dictionary), record, n, plain->data, plain->len);
}

static enum cold_unpacked
unpack_entry(const struct string_view *v, const struct string_view *stored, struct unpacked *to)
{
    const struct shm_region *r = v->cold.region;
    /* Only an entry in the region comes with a lock. A private one's dictionary is copied. */
    if ((uintptr_t)v->cold.entry - (uintptr_t)r->base < r->bytes) {
        const enum cold_unpacked copied = type_dictionary_copy(
            r, type_cold_head(r, v->cold.entry).dictionary);
        if (copied != COLD_UNPACKED)
            return copied;
    }
    buf_clear(&to->record, SIZE_MAX);
    if (!buf_reserve(&to->record, stored->len + 1))
        return COLD_NO_MEMORY;
    to->record.len = stored->len;
    type_string_copy(stored, 0, to->record.data, stored->len);
    return type_cold_unpack(to->record.data, stored->len, &to->plain);
}

/* A command may make many views of one value, as BITFIELD does. Comparing the record costs a
 * hundredth of unpacking it. False: it has failed. */
static bool
unpack_view(const struct string_view *v)
{
    struct unpacked *u = &unpacked[newest];
    struct string_view stored;
    type_string_view_stored(&stored, v->cold.region, v->cold.entry);
    if (u->view != 0 && type_string_compare(&stored, u->record.data, u->record.len) == 0)
        return true;
    u = &unpacked[newest ^= 1];
    u->view = 0;
    const enum cold_unpacked result = unpack_entry(v, &stored, u);
    shm_region_progress(v->cold.region);
    if (result == COLD_UNPACKED && u->plain.len == v->len)
        return true;
    type_cold.news |= TYPE_COLD_FAILED;
    type_cold.failure = result == COLD_NO_MEMORY ? COLD_NO_MEMORY : COLD_DAMAGED;
    return false;
}

static void
draw_read(const struct shm_entry_sh *e)
{
    static struct rand random = {{0x9E3779B97F4A7C15u, 0xD1B54A32D192ED03u}};
    if (rand_below(&random, DRAWN_ONE_IN) != 0 || (e->flags & SHM_ENTRY_KEYBLOB))
        return;
    type_cold.news |= TYPE_COLD_DRAWN;
    type_cold.drawn.is_field = e->type == SHM_TYPE_FIELD;
    type_cold.drawn.len = shm_entry_klen(e);
    memcpy(type_cold.drawn.name, shm_entry_key(e), shm_entry_klen(e));
}

/* NULL: it has failed. */
static const char *
bytes_of(const struct string_view *v)
{
    if (unpacked[newest ^ 1].view == v->blob.root)
        newest ^= 1;
    if (unpacked[newest].view != v->blob.root) {
        if (!unpack_view(v))
            return NULL;
        unpacked[newest].view = v->blob.root;
        draw_read(v->cold.entry);
    }
    return unpacked[newest].plain.data;
}

const char *
type_cold_piece(const struct string_view *v, size_t at, size_t *n)
{
    static char zeros[COLD_MAX_BYTES]; /* not const, which would put it into the program's file */
    const char *bytes = bytes_of(v);
    *n = v->len - at;
    return (bytes ? bytes : zeros) + at;
}

enum cold_unpacked
type_cold_take_failure(void)
{
    const bool has_failed = type_cold_has_failed();
    type_cold.news &= ~(unsigned)TYPE_COLD_FAILED;
    return has_failed ? type_cold.failure : COLD_UNPACKED;
}

/* ---- writing ---- */

bool
type_cold_takes(unsigned encoding, size_t n)
{
    return (encoding == TYPE_STRING_RAW || encoding == TYPE_STRING_BLOB) &&
        (cold_codec_takes(n) || (type_cold_is_forced() && n > 0 && n < COLD_MIN_BYTES));
}

size_t
type_cold_pack(unsigned dictionary, const char *bytes, size_t n, const char **record)
{
    return (type_cold_is_forced() ? cold_codec_record : cold_codec_pack)(
        &codec, type_dictionary_private(dictionary), bytes, n, record);
}

void
type_cold_plan_slowly(struct string_plan *p, const struct shm_tx *tx, size_t klen)
{
    const char *record;
    if (!type_cold_takes(p->encoding, p->len) || !type_cold.is_wanted ||
        !type_cold.is_wanted(tx, p->len))
        return;
    xassert(p->n == p->len && tx->nlocked > 0);
    const unsigned dictionary = type_dictionary_current(tx->region);
    if (type_dictionary_copy(tx->region, dictionary) != COLD_UNPACKED)
        return;
    const size_t n = type_cold_pack(dictionary, p->bytes, p->len, &record);
    shm_region_progress(tx->region);
    if (n > 0)
        type_string_plan_record(p, record, n, klen);
}

bool
type_cold_is_pinned(const struct shm_region *r, const struct shm_entry_sh *e)
{
    struct string_view stored;
    type_string_view_stored(&stored, r, e);
    if (!stored.region || stored.len <= SHM_BLOB_LEAF || !stored.blob.root)
        return false;
    return ((const struct shm_index_sh *)shm_at(r, stored.blob.root))->keep != 0;
}

bool
type_cold_swap(
    struct shm_tx *tx, unsigned shard, struct shm_place *place, const struct string_plan *p)
{
    const struct shm_entry_sh *old = place->entry;
    const size_t before_value = shm_entry_bytes(old) - shm_entry_vlen(old);
    xassert(shm_upgrade_allows_cold(tx->region) && !type_cold_is_pinned(tx->region, old));
    const shm_off off = (old->type == SHM_TYPE_FIELD ? shm_alloc_member : shm_alloc_entry)(
        tx, shard, before_value + p->vlen);
    if (!off)
        return false;
    /* a long key's blob passes to the new entry */
    struct shm_entry_sh *new = memcpy(shm_at(tx->region, off), old, before_value);
    new->encoding = p->encoding & 15;
    new->vlen = p->vlen & 0x1FFF;
    new->flags &= (uint8_t)~SHM_ENTRY_INCOMPRESSIBLE;
    SHM_POINT();
    if (!type_string_plan_write(tx, shard, p, shm_entry_value(new)) ||
        !shm_table_replace(tx, place, off) || !type_string_free(tx, shard, old))
        return false;
    SHM_POINT();
    shm_tx_free(tx, shm_off_of(tx->region, old));
    return true;
}
