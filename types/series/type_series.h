/* type_series.h - a time series in the region: its settings, labels, rules and samples.
 *
 *   entry   root's offset | head | labels | source's name | rules | tail: the 1 to 32 newest
 *   root    one sequence (shm/index/shm_seq.h), whose key is a leaf's first time; it counts samples
 *   leaf    first and last time | summary | a frame of up to 256 samples (frame.h)
 *
 * A new sample goes into the tail, and a full tail joins the last frame. A leaf never changes: a
 * late sample or a deletion decodes it and puts new leaves in its place. So a snapshot needs
 * nothing but the sequence's frozen root.
 *
 * Retention counts from the newest sample. Samples that are older than series_horizon may still be
 * stored, until their whole leaf is. No reader may show them, because a replica that has loaded a
 * snapshot does not have them.
 *
 * Process: all that touch values. Locks: the shard's; changes in a transaction. Crash: class T.
 * Fails: false with tx->want.
 */
#ifndef KVSTASH_TYPES_TYPE_SERIES_H
#define KVSTASH_TYPES_TYPE_SERIES_H

#include "runtime/value/type_row.h"
#include "shm/index/shm_seq.h"
#include "types/series/aggregate.h"
#include "types/series/frame.h"

#define SERIES_TAIL_MAX 32u
/* Labels, the source's name and the rules together. So the entry fits a block with any key. */
#define SERIES_META_MAX 4096u

/* What becomes of a second sample with the same time. Files have the same numbers. */
enum series_policy {
    SERIES_POLICY_OF_SERVER, /* only from files: ts-duplicate-policy decides each time */
    SERIES_POLICY_BLOCK,
    SERIES_POLICY_LAST,
    SERIES_POLICY_FIRST,
    SERIES_POLICY_MIN,
    SERIES_POLICY_MAX,
    SERIES_POLICY_SUM,
    SERIES_POLICIES
};

struct series_settings {
    int64_t retention_ms; /* 0: for ever */
    int64_t ignore_ms;    /* IGNORE */
    double ignore_difference;
    uint32_t chunk_size;  /* kept for INFO and files; it has no effect */
    uint8_t policy;       /* enum series_policy */
    uint8_t uncompressed; /* 1: frames and the chunks of files are plain */
    uint16_t unused;
};

/* In the entry, where it is not aligned. */
struct series_head_sh {
    struct series_settings settings;
    uint16_t labels_bytes, source_bytes, rules_bytes;
    uint8_t tail;           /* samples in it; 0 only if the series has none at all */
    uint8_t has_source : 1; /* the empty string is a name, too */
    uint8_t had_nan : 1;    /* 0: no sample is NaN */
};

struct series_leaf_sh {
    struct shm_leaf_sh head;
    int64_t first, last;    /* times */
    struct summary summary; /* its min is NaN if a sample is */
    uint16_t frame_bytes;
    uint8_t frame[];
};

struct series_text {
    const char *bytes;
    size_t len;
};

static inline bool
series_text_equal(struct series_text a, struct series_text b)
{
    return a.len == b.len && (a.len == 0 || memcmp(a.bytes, b.bytes, a.len) == 0);
}

/* The handle, made on the stack. One series has one handle at a time that changes it. */
struct series {
    struct type_at *at;
    struct series_head_sh head; /* a copy, kept current */
    struct shm_seq frames;
};

/* ---- all but the samples (type_series.c) ----------------------------------------------------- */

/* Labels and rules are packed. The texts that a series gives out are good until it changes. */
struct series_meta {
    struct series_text labels;
    struct series_text source; /* bytes NULL: it has none */
    struct series_text rules;
};

/* at->entry is a series. */
void series_open(struct series *s, struct type_at *at);
/* Gives `at` a series without samples. */
bool series_create(struct series *s, struct type_at *at, const struct series_settings *settings,
    const struct series_meta *meta);
struct series_meta series_meta(const struct series *s);
struct series_text series_labels_of(const struct shm_entry_sh *e);
static inline size_t
series_meta_bytes(const struct series_meta *meta)
{
    return meta->labels.len + meta->source.len + meta->rules.len;
}
/* At most SERIES_META_MAX bytes, which may be the series' own. */
bool series_set_meta(struct series *s, const struct series_meta *meta);
bool series_set_settings(struct series *s, const struct series_settings *settings);

/* Labels or rules that are being packed. Set len to 0 at first. */
struct series_pack {
    size_t len; /* above SERIES_META_MAX: they did not fit, and the bytes are of no use */
    char bytes[SERIES_META_MAX];
};

static inline struct series_text
series_packed(const struct series_pack *p)
{
    return (struct series_text){p->bytes, p->len};
}

struct series_label {
    struct series_text name, value;
};

void series_pack_label(struct series_pack *p, struct series_label label);
/* Takes the first label off `rest`. False: there is none. */
bool series_next_label(struct series_text *rest, struct series_label *label);
size_t series_count_labels(struct series_text labels);
/* The value of the first label of this name. False: there is none. */
bool series_find_label(
    struct series_text labels, struct series_text name, struct series_text *value);

#define SERIES_NO_BUCKET INT64_MIN

/* A rule of compaction, which its source keeps. */
struct series_rule {
    struct series_rule_sh {
        struct buckets buckets;
        int64_t open;               /* where the open bucket starts, or SERIES_NO_BUCKET */
        struct aggregate aggregate; /* of the open bucket */
    } state;
    struct series_text destination;
};

void series_pack_rule(struct series_pack *p, const struct series_rule *rule);
/* Takes the first rule off `rest`. False: there is none. */
bool series_next_rule(struct series_text *rest, struct series_rule *rule);

/* ---- samples (type_series_samples.c) --------------------------------------------------------- */

/* Stored samples have indexes, from 0 for the oldest. */
static inline uint64_t
series_stored(const struct series *s)
{
    return s->frames.sh->count + s->head.tail;
}
/* False: the series has no sample. */
bool series_newest(const struct series *s, struct sample *newest);
/* The oldest time that the retention keeps. */
int64_t series_horizon(const struct series *s);
/* How many stored samples are older than `time`; how many are not newer. */
uint64_t series_rank(const struct series *s, int64_t time);
uint64_t series_rank_behind(const struct series *s, int64_t time);
/* Copies n stored samples from an index on. */
void series_read(const struct series *s, uint64_t index, struct sample *to, size_t n);
/* False: no sample has this time. */
bool series_find(const struct series *s, int64_t time, double *value);
/* Is a sample NaN that the retention keeps? */
bool series_has_nan(const struct series *s);

/* Adds a sample, or replaces the one of the same time, which is not before the horizon. */
bool series_put(struct series *s, struct sample sample);
/* Removes the samples between two times, both included, and tells how many of them were shown. */
bool series_remove(struct series *s, int64_t from, int64_t to, uint64_t *removed);
/* Removes all samples before the horizon. Call it before the horizon moves back. */
bool series_trim(struct series *s);

/* Copies the tail, and returns how many samples it has. */
unsigned series_tail(const struct series *s, struct sample to[SERIES_TAIL_MAX]);
/* Decodes a leaf, or a private copy of one, and returns how many samples it has. */
unsigned series_leaf_read(const struct series_leaf_sh *leaf, struct sample to[FRAME_SAMPLES]);
static inline size_t
series_leaf_bytes(const struct series_leaf_sh *leaf)
{
    return offsetof(struct series_leaf_sh, frame) + leaf->frame_bytes;
}
static inline bool
series_leaf_has_nan(const struct series_leaf_sh *leaf)
{
    return __builtin_isnan(leaf->summary.min);
}
static inline const struct series_leaf_sh *
series_leaf_at(const struct shm_path *p)
{
    return (const struct series_leaf_sh *)(const void *)p->leaf;
}
/* The last leaf that does not begin behind `time`, or else the first one. False: there is none. */
bool series_leaf_find(const struct series *s, int64_t time, struct shm_path *p);

#endif
