/* ft_batch.h - documents on their way into a segment: the indexed values of some keys, copied.
 *
 *     struct ft_batch batch = {.schema = schema};
 *     for each noted key, under its lock:  ft_batch_add(&batch, key, stamp, expiry, &source, w)
 *     without locks:                       set `skip` where nothing has changed;
 *                                          ft_segment_build(&batch, &bytes, w)
 *
 * Adding copies and checks values, and is short; splitting text into words is left to the build.
 * All memory is the work's, so a batch needs no destructor.
 */
#ifndef KVSTASH_SEARCH_INDEX_FT_BATCH_H
#define KVSTASH_SEARCH_INDEX_FT_BATCH_H

#include "search/index/ft_source.h"

#define FT_DOCUMENT_TEXT_MAX (16u << 20) /* bytes of TEXT and TAG values in one document */
#define FT_BATCH_BYTES_MAX (32u << 20)

/* What a segment knows of a document besides its values. */
struct ft_facts {
    uint64_t stamp;          /* orders equal results: the smaller one was written first */
    uint64_t fingerprint;    /* of its indexed values, score, language and the count of fields */
    int64_t expiry_ms;       /* of the key; 0: none. It has expired once now_ms > expiry_ms */
    int64_t field_expiry_ms; /* the earliest of an indexed field of a hash; 0: none */
};

enum ft_verdict {
    FT_FITS,
    FT_FILTERED, /* the index's FILTER keeps the key out */
    FT_MISFIT,   /* a value does not fit its field, which keeps the key out: an indexing failure */
};

/* The values of one field of one document. */
struct ft_values {
    bool present;          /* the key has the field, if only as an empty array or null */
    bool first_is_boolean; /* TAG of JSON */
    uint32_t count;        /* above 1 only for JSON and shapes */
    union {
        struct ft_text *texts; /* TEXT, TAG; VECTOR: the elements as a hash has them */
        double *numbers;       /* NUMERIC; GEO: cells; GEOSHAPE: one shape (ft_shape.h) */
    };
};

struct ft_document {
    struct ft_text key;
    struct ft_facts facts;
    enum ft_verdict verdict;
    const char *reason;           /* FT_MISFIT: for FT.INFO */
    const struct ft_field *field; /* FT_MISFIT: the one that is at fault; may be NULL */
    bool skip;                    /* the caller sets it to keep the document out of the segment */
    uint64_t label;               /* the caller's */
    float score;
    unsigned language;
    struct ft_values *values; /* one for each field of the schema */
};

struct ft_batch {
    const struct ft_schema *schema;
    struct ft_document *documents; /* in the order of their adding */
    uint32_t count;
    size_t bytes; /* of all values. A build may fail above FT_BATCH_BYTES_MAX */
    /* Optional: a build calls it in front of each document, and with NULL behind the last. */
    void (*enter)(void *arg, const struct ft_document *document);
    void *arg;
};

/* Appends a document, whatever its verdict. The result is good until the next call. The caller
 * has checked the key's prefix and type, and adds no key twice unless it skips the other one. */
struct ft_document *ft_batch_add(struct ft_batch *b, struct ft_text key, uint64_t stamp,
    int64_t expiry_ms, const struct ft_source *source, struct ft_work *w);

#endif
