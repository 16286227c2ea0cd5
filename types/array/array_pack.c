/* array_pack.c - see array_pack.h. */
#include "types/array/array_pack.h"

#include "lib/format/rdb_array.h"
#include "runtime/value/type_elements.h"
#include "shm/shm_crash.h"

#define TAG_BYTES 2u

_Static_assert(TYPE_ELEMENT_MAX < 1u << ARRAY_TAG_END_BITS, "a tag has room for any value's end");

/* ---- reading ---- */

unsigned
array_pack_rank(const struct array_pack_sh *p, uint64_t index)
{
    if (index <= p->first)
        return 0;
    unsigned low = 0, high = index - p->first < p->count ? (unsigned)(index - p->first) : p->count;
    while (p->index_bytes && low < high) {
        const unsigned middle = (low + high) / 2;
        if (array_pack_index(p, middle) < index)
            low = middle + 1;
        else
            high = middle;
    }
    return high;
}

struct array_item *
array_pack_items(
    const struct array_pack_sh *p, unsigned from, unsigned to, struct array_item *items)
{
    for (unsigned i = from; i < to; i++)
        *items++ = array_pack_item(p, i);
    return items;
}

static bool
has_valid_size(const struct array_item *item)
{
    if (item->kind == ARRAY_INTEGER)
        return item->size >= 1 && item->size <= sizeof(int64_t);
    if (item->kind == ARRAY_BLOB)
        return item->size == sizeof(struct type_element_blob_sh);
    /* An end that lies before the previous one gives a huge size. */
    return item->kind == ARRAY_STRING && item->size <= TYPE_ELEMENT_MAX;
}

bool
array_pack_is_sound(const struct array_pack_sh *p, size_t size, bool head_only)
{
    if (size < sizeof *p || p->room > size - sizeof *p || p->count == 0 ||
        p->count > ARRAY_PACK_COUNT_MAX || p->index_bytes > sizeof(uint64_t) ||
        p->slot_bytes != p->index_bytes + (p->uniform_tag ? 0 : TAG_BYTES) ||
        p->count * p->slot_bytes > p->room || array_pack_used(p) > p->room)
        return false;
    for (unsigned i = 0; !head_only && i < p->count; i++) {
        const struct array_item item = array_pack_item(p, i);
        const bool ascends = i ? item.index > array_pack_index(p, i - 1) : item.index == p->first;
        if (!ascends || item.index > RDB_ARRAY_INDEX_MAX || !has_valid_size(&item))
            return false;
    }
    return true;
}

/* ---- new packs ---- */

static uint16_t
tag_of(unsigned kind, size_t end)
{
    return (uint16_t)(kind << ARRAY_TAG_END_BITS | end);
}

static uint8_t
index_bytes_for(uint64_t first, uint64_t last, unsigned count)
{
    return last - first == count - 1 ? 0 : (uint8_t)(8 - __builtin_clzll(last - first) / 8);
}

struct array_plan
array_pack_plan(const struct array_item *items, unsigned n)
{
    xassert(n > 0);
    size_t values = items->size;
    struct array_plan plan = {
        .count = 1, .used = values, .uniform_tag = tag_of(items->kind, values)};
    for (unsigned i = 1; i < n && i < ARRAY_PACK_COUNT_MAX; i++) {
        const bool is_uniform = plan.uniform_tag == tag_of(items[i].kind, items[i].size);
        struct array_plan next = {.count = i + 1, .uniform_tag = is_uniform ? plan.uniform_tag : 0};
        xassert_debug(items[i].index > items[i - 1].index);
        values += items[i].size;
        next.index_bytes = index_bytes_for(items->index, items[i].index, next.count);
        next.slot_bytes = (uint8_t)(next.index_bytes + (is_uniform ? 0 : TAG_BYTES));
        next.used = values + (size_t)next.count * next.slot_bytes;
        if (next.used > ARRAY_PACK_BYTES_MAX)
            break;
        plan = next;
    }
    return plan;
}

static uint8_t *
slot_end(struct array_pack_sh *p, unsigned i)
{
    return p->bytes + p->room - (size_t)i * p->slot_bytes;
}

/* Writes n elements from number `from` on, behind the values of those before. */
static void
write_items(struct array_pack_sh *p, unsigned from, const struct array_item *items, unsigned n)
{
    const struct array_pack_sh head = *p;
    size_t at = array_pack_offset(p, from);
    uint8_t *end = slot_end(p, from);
    for (const struct array_item *item = items; n > 0; n--, item++, end -= head.slot_bytes) {
        bytes_copy((char *)p->bytes + at, (const char *)item->bytes, item->size);
        at += item->size;
        if (!head.uniform_tag)
            memcpy(end - head.slot_bytes, &(uint16_t){tag_of(item->kind, at)}, TAG_BYTES);
        if (head.index_bytes)
            memcpy(end - head.index_bytes, &item->index, head.index_bytes);
    }
}

void
array_pack_write(struct array_pack_sh *p, size_t room, const struct array_plan *plan,
    const struct array_item *items)
{
    xassert(room >= plan->used && room <= SHM_BLOCK_MAX);
    *p = (struct array_pack_sh){.first = items->index,
        .count = (uint16_t)plan->count,
        .room = (uint16_t)room,
        .uniform_tag = plan->uniform_tag,
        .index_bytes = plan->index_bytes,
        .slot_bytes = plan->slot_bytes};
    write_items(p, 0, items, plan->count);
}

/* ---- changes in place ---- */

static unsigned
count_after(const struct array_pack_sh *p, const struct array_edit *e)
{
    return p->count - (e->to - e->from) + e->n;
}

static uint64_t
index_after(const struct array_pack_sh *p, const struct array_edit *e, unsigned i)
{
    if (i < e->from)
        return array_pack_index(p, i);
    i -= e->from;
    return i < e->n ? e->items[i].index : array_pack_index(p, e->to + i - e->n);
}

bool
array_pack_allows(
    const struct array_pack_sh *p, const struct array_edit *e, struct array_edit_cost *cost)
{
    const unsigned count = count_after(p, e);
    if (count > ARRAY_PACK_COUNT_MAX ||
        (count > 0 &&
            index_bytes_for(index_after(p, e, 0), index_after(p, e, count - 1), count) >
                p->index_bytes))
        return false;
    size_t new_end = array_pack_offset(p, e->from);
    for (unsigned i = 0; i < e->n; i++) {
        if (p->uniform_tag && p->uniform_tag != tag_of(e->items[i].kind, e->items[i].size))
            return false;
        new_end += e->items[i].size;
    }
    const size_t end = array_pack_offset(p, e->to), rest = array_pack_offset(p, p->count) - end;
    const bool shifts = new_end != end || count != p->count;
    cost->moved = shifts ? rest + (size_t)(p->count - e->to) * p->slot_bytes : 0;
    cost->used = new_end + rest + (size_t)count * p->slot_bytes;
    return cost->used <= p->room && (cost->used <= ARRAY_PACK_BYTES_MAX || count == 1);
}

/* Notes the values and slots of these elements. */
static bool
note_elements(struct shm_tx *tx, struct array_pack_sh *p, unsigned from, unsigned to)
{
    const size_t at = array_pack_offset(p, from), values = array_pack_offset(p, to) - at;
    const size_t slots = (size_t)(to - from) * p->slot_bytes;
    return (!values || shm_tx_note_value(tx, p->bytes + at, values)) &&
        (!slots || shm_tx_note_value(tx, slot_end(p, to), slots));
}

/* Moves the elements behind the edit, so that their values begin at offset `at`. */
static void
shift_rest(struct array_pack_sh *p, const struct array_edit *e, size_t at)
{
    const size_t from = array_pack_offset(p, e->to), values = array_pack_offset(p, p->count) - from;
    const size_t step = p->slot_bytes, slot_bytes = (p->count - e->to) * step;
    uint8_t *slots = slot_end(p, count_after(p, e));
    /* The side that shrinks moves first, because the other may need its bytes. */
    if (at < from)
        memmove(p->bytes + at, p->bytes + from, values);
    memmove(slots, slot_end(p, p->count), slot_bytes);
    if (at > from)
        memmove(p->bytes + at, p->bytes + from, values);
    SHM_POINT();
    if (p->uniform_tag)
        return;
    for (uint8_t *slot = slots; slot < slots + slot_bytes; slot += step) {
        uint16_t tag;
        memcpy(&tag, slot, sizeof tag);
        tag = (uint16_t)(tag + at - from);
        memcpy(slot, &tag, sizeof tag);
    }
}

bool
array_pack_edit(struct shm_tx *tx, struct array_pack_sh *p, const struct array_edit *e)
{
    const unsigned count = count_after(p, e);
    const uint64_t first = count ? index_after(p, e, 0) : 0;
    size_t end = array_pack_offset(p, e->from);
    for (unsigned i = 0; i < e->n; i++)
        end += e->items[i].size;
    const bool shifts = count != p->count || end != array_pack_offset(p, e->to);
    if (!note_elements(tx, p, e->from, shifts ? p->count : e->to) ||
        ((count != p->count || first != p->first) && !shm_tx_note_value(tx, p, sizeof *p)))
        return false;
    if (shifts && e->to < p->count)
        shift_rest(p, e, end);
    write_items(p, e->from, e->items, e->n);
    SHM_POINT();
    p->first = first;
    p->count = (uint16_t)count;
    return true;
}
