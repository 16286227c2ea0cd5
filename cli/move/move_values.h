/* move_values.h - reads the present values of some keys from a side, in one pipeline for each shard,
 * and gives DUMP payloads the form that another product reads.
 *
 * Process: kvstash-cli. Fails: false, with the side's fault.
 */
#ifndef KVSTASH_CLI_MOVE_VALUES_H
#define KVSTASH_CLI_MOVE_VALUES_H

#include "cli/transfer/key_set.h"
#include "cli/move/move_side.h"
#include "cli/transfer/field_times.h"

#define MOVE_VALUES_MAX 1024u /* keys of one pipeline */
#define MOVE_VALUES_FIRST 16u /* the same while nobody knows the size of the values */

enum move_value_state {
    MOVE_VALUE_UNREAD, /* nobody was asked, or the shard has named another one */
    MOVE_VALUE_ABSENT,
    MOVE_VALUE_PRESENT,
};

struct move_value {
    const struct set_key *key; /* borrowed */
    uint16_t shard;            /* to ask; MOVE_NOBODY: none */
    enum move_value_state state;
    int64_t expires_ms;      /* since 1970; -1: never */
    struct resp_value *dump; /* owned */
};

/* The DUMP payload of a value that is present. */
static inline struct resp_arg
move_value_dump(const struct move_value *v)
{
    return (struct resp_arg){.data = v->dump->text, .len = v->dump->len};
}

enum move_values_way {
    MOVE_VALUES_WHOLE,
    MOVE_VALUES_ASKING,  /* the same from a shard that imports the slot */
    MOVE_VALUES_NO_DUMP, /* only whether the keys exist */
};

/* Reads those that are still unread. Call move_values_free in either case. After a failure, replies
 * may be left unread, so the connections are of no further use. */
bool move_values_read(
    struct move_side *s, struct move_value *values, size_t count, enum move_values_way way);
/* The same in two steps, so that two sides can work at the same time. */
bool move_values_ask(
    struct move_side *s, const struct move_value *values, size_t count, enum move_values_way way);
bool move_values_receive(
    struct move_side *s, struct move_value *values, size_t count, enum move_values_way way);
/* The values of a pipeline are in memory together, here and in the server. Returns how many keys the
 * next one may have, after this one, which was `allowed` so many. */
size_t move_values_next_count(const struct move_value *values, size_t count, size_t allowed);
void move_values_free(struct move_value *values, size_t count);

/* Room for the two functions below; zeroed is fit for use. */
struct move_payload {
    struct buf expanded, made;
    struct field_times times;
};
/* Sets form and value of `item`, which points into `dump` or `room`. False: it cannot be read. */
bool move_payload_read(struct move_payload *room, struct resp_arg dump, struct item *item);
/* The payload with which the oldest version of that product restores the item. It lies in `room`.
 * Its length is 0 if the value is damaged, or memory is short. */
struct resp_arg move_payload_make(
    struct move_payload *room, const struct item *item, enum move_product reader);
void move_payload_free(struct move_payload *room);

#endif
