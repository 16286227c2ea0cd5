/* cmd_array_ring.c - ARRING: an array as a ring buffer (see cmd_array.h).
 *
 * The array does not store the ring's size; its length stands for it. A ring is resized if it is
 * longer than the command says, or if it is shorter and has wrapped around. It then keeps its
 * newest elements back to the first gap, from index 0 on, oldest first. An offload worker copies
 * a large ring beside the old one, so other keys do not wait (runtime/long/stored.h).
 */
#include "runtime/long/stored.h"
#include "runtime/value/type_value.h"
#include "types/array/cmd_array.h"

#define FIRST_VALUE 3 /* argument */
#define SAMPLES 8u    /* leaves that tell how large an array is */

static bool
needs_resize(const struct type_at *ring, uint64_t size)
{
    const uint64_t length = type_array_length(ring), cursor = type_array_cursor(ring);
    return length > size || (length < size && cursor > 0 && cursor < length);
}

/* How many indexes right below `end` have an element, up to `most`. */
static uint64_t
run_before(const struct type_at *ring, uint64_t end, uint64_t most)
{
    const uint64_t rank = type_array_rank(ring, end);
    uint64_t low = 0, high = rank < most ? rank : most;
    while (low < high) {
        const uint64_t n = high - (high - low) / 2;
        if (type_array_index_at(ring, rank - n) == end - n)
            low = n;
        else
            high = n - 1;
    }
    return low;
}

/* Writes what a resized ring keeps; *kept is the number of these elements. */
static bool
copy_newest(struct type_array_writer *w, const struct type_at *ring, uint64_t size, uint64_t *kept)
{
    const uint64_t length = type_array_length(ring), cursor = type_array_cursor(ring);
    xassert(length > 0);
    const uint64_t most = length < size ? length : size;
    const uint64_t end = cursor > 0 ? (cursor - 1) % length + 1 : length;
    const uint64_t newer = run_before(ring, end, most);
    const uint64_t older = newer == end ? run_before(ring, length, most - newer) : 0;
    *kept = older + newer;
    return (!older || type_array_write_range(w, 0, ring, length - older, length - 1)) &&
        (!newer || type_array_write_range(w, older, ring, end - newer, end - 1));
}

/* Inserts the command's values at the cursor, and replies. */
static bool
insert_values(struct cmd *c, struct type_array_writer *w, uint64_t size, uint64_t cursor)
{
    const uint64_t given = (uint64_t)c->argc - FIRST_VALUE;
    const uint64_t n = given < size ? given : size; /* these would overwrite the earlier ones */
    const uint64_t index = (cursor % size + given - n) % size, last = (index + n - 1) % size;
    const int wrapped = n > size - index ? (int)(n - (size - index)) : 0;
    cmd_array_out_index(c, last);
    return cmd_array_write_args(c, w, index, c->argc - (int)n, (int)n - wrapped) &&
        cmd_array_write_args(c, w, 0, c->argc - wrapped, wrapped) && type_array_writer_flush(w) &&
        type_array_set_cursor(w->array, last + 1);
}

static bool
resize_and_insert(struct cmd *c, struct array_key *key, uint64_t size)
{
    struct type_at resized;
    struct type_array_writer w;
    uint64_t kept;
    type_array_writer_begin(&w, &resized, false);
    return stored_renew(c, &key->ref, &resized) && copy_newest(&w, &key->value, size, &kept) &&
        insert_values(c, &w, size, kept) && stored_changed(c, &key->ref, &resized);
}

static bool
insert_in_place(struct cmd *c, struct array_key *key, uint64_t size)
{
    struct type_array_writer w;
    if (!stored_changed(c, &key->ref, NULL))
        return false;
    keyspace_value(c, &key->ref, SHM_TYPE_ARRAY, &key->value);
    type_array_writer_begin(&w, &key->value, false);
    return insert_values(c, &w, size, type_array_cursor(&key->value));
}

void
cmd_arring(struct cmd *c)
{
    struct array_key key;
    int64_t size;
    if (!cmd_arg_int_range(c, 2, INT64_MIN, INT64_MAX, &size, "ERR invalid size"))
        return;
    if (size <= 0) {
        cmd_error(c, "ERR size must be positive");
        return;
    }
    if (!cmd_array_open(c, true, &key))
        return;
    const bool resizes = needs_resize(&key.value, (uint64_t)size);
    if ((resizes ? resize_and_insert : insert_in_place)(c, &key, (uint64_t)size))
        keyspace_changed(c, &key.ref, KEYSPACE_ARRAY, "arring", (uint64_t)c->argc - FIRST_VALUE);
}

uint64_t
cmd_arring_touches(struct cmd *c)
{
    struct key_ref ref;
    struct type_at ring;
    int64_t size;
    const uint64_t given = (uint64_t)c->argc - FIRST_VALUE;
    if (!decimal_read(cmd_arg(c, 2), cmd_arg_len(c, 2), &size) ||
        !keyspace_find_at(c, c->db, c->keys[0].position, cmd_arg(c, 1), cmd_arg_len(c, 1), &ref))
        return given;
    type_at_open(&ring, c->engine->region, ref.shard, ref.place.entry);
    if (ring.type != SHM_TYPE_ARRAY || !needs_resize(&ring, (uint64_t)size))
        return given;
    const uint64_t count = type_array_count(&ring);
    const uint64_t mean_bytes = type_value_memory(ring.region, ring.entry, SAMPLES) / count;
    const uint64_t copied = count < (uint64_t)size ? count : (uint64_t)size;
    return given + copied * (1 + mean_bytes / CMD_ARRAY_STEP_BYTES);
}
