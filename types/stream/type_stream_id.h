/* type_stream_id.h - ids of stream entries: a time in milliseconds and a number within it. */
#ifndef KVSTASH_TYPES_TYPE_STREAM_ID_H
#define KVSTASH_TYPES_TYPE_STREAM_ID_H

#include <stdbool.h>

#include "lib/format/rdb_value.h"

#define TYPE_STREAM_ID_MIN ((struct rdb_id){0, 0})
#define TYPE_STREAM_ID_MAX ((struct rdb_id){UINT64_MAX, UINT64_MAX})

/* Below, at or above 0, as a comes before, is, or comes behind b. */
static inline int
type_stream_id_compare(struct rdb_id a, struct rdb_id b)
{
    if (a.ms != b.ms)
        return a.ms < b.ms ? -1 : 1;
    return a.seq < b.seq ? -1 : a.seq > b.seq;
}
static inline bool
type_stream_id_is_zero(struct rdb_id id)
{
    return id.ms == 0 && id.seq == 0;
}
/* The id behind it, the one in front. False: there is none, and it goes round. */
static inline bool
type_stream_id_next(struct rdb_id *id)
{
    if (++id->seq == 0)
        id->ms++;
    return !type_stream_id_is_zero(*id);
}
static inline bool
type_stream_id_prev(struct rdb_id *id)
{
    bool has = !type_stream_id_is_zero(*id);
    if (id->seq-- == 0)
        id->ms--;
    return has;
}

#define TYPE_STREAM_ID_TEXT 44u /* room for any */
/* ms-seq and a NUL; returns its length without that. */
size_t type_stream_id_write(struct rdb_id id, char text[TYPE_STREAM_ID_TEXT]);

#endif
