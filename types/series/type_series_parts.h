/* type_series_parts.h - what the files of type_series.h share, and nobody else needs. */
#ifndef KVSTASH_TYPES_TYPE_SERIES_PARTS_H
#define KVSTASH_TYPES_TYPE_SERIES_PARTS_H

#include "types/series/type_series.h"

#define SERIES_ENCODING 0u  /* the only one */
#define SERIES_TAIL_STEP 8u /* the room for the tail grows and shrinks by so many samples */

/* The room that a tail of n samples takes in the entry. */
static inline size_t
series_tail_bytes(size_t n)
{
    return (n + SERIES_TAIL_STEP - 1) / SERIES_TAIL_STEP * SERIES_TAIL_STEP * sizeof(struct sample);
}

/* ---- type_series.c ---- */

/* Sample number i of the tail. */
struct sample series_tail_at(const struct series *s, unsigned i);
/* The tail becomes these n samples, at most SERIES_TAIL_MAX. */
bool series_set_tail(struct series *s, const struct sample *samples, unsigned n);
/* The tail is not full, and gets one more. */
bool series_push_tail(struct series *s, struct sample sample);
/* Sets head.had_nan. */
bool series_note_nan(struct series *s);
/* Gives `at` a series with the same entry as another one, whose value part this is. Its sequence is
 * empty. */
bool series_create_like(struct series *s, struct type_at *at, struct series_text value);
/* The row's `check`. */
const char *series_check(const struct shm_entry_sh *e);

/* ---- type_series_samples.c: for series that are being built ---- */

/* Adds a frame of n samples behind the last frame. */
bool series_append_frame(struct series *s, const struct sample *samples, unsigned n);
/* Adds a copy of another series' leaf there. */
bool series_append_leaf(struct series *s, const struct series_leaf_sh *leaf);

#endif
