/* type_leaf.h - the kinds of leaves that types store in sequences (shm_seq.h): the `kind` in a
 * leaf's head. */
#ifndef KVSTASH_TYPES_TYPE_LEAF_H
#define KVSTASH_TYPES_TYPE_LEAF_H

enum type_leaf {
    TYPE_LEAF_RECORDS = 0, /* shm_records.h, referring to nothing of their own */
    TYPE_LEAF_LIST = 1,
    TYPE_LEAF_STREAM = 2,       /* a node of entries */
    TYPE_LEAF_STREAM_LARGE = 3, /* one entry in a blob */
    TYPE_LEAF_STREAM_NAMES = 4, /* records of groups and consumers: their names lie in blocks */
    TYPE_LEAF_JSON = 5,         /* tokens of a document */
    TYPE_LEAF_SERIES = 6,       /* a frame of samples */
    TYPE_LEAF_SET = 7,          /* members of a large set */
    TYPE_LEAF_ARRAY = 8,        /* a pack of an array's elements */
};

/* Registers the check of a JSON document's leaves with shm_seq.h. Call it once, before the first
 * fork. It is declared here, because type_value.h needs nothing else of documents. */
void type_json_init(void);
/* Registers what a list's leaves refer to. Call it once, before the first fork. */
void type_list_init(void);
/* The same for the leaves of streams. */
void type_stream_init(void);
/* Registers the check of a time series' leaves. Call it once, before the first fork. */
void type_series_init(void);
/* The same for the leaves of sets, and what they refer to. */
void type_set_init(void);
/* The same for arrays. */
void type_array_init(void);

#endif
