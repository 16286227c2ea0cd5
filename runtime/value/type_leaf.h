/* type_leaf.h - which leaves types hang into sequences (shm_seq.h): the `kind` in a leaf's head. */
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

/* Tells shm_seq.h how a document's leaves are checked. Once, before any process forks. Here, because
 * type_value.h needs no more of documents. */
void type_json_init(void);
/* Tells shm_seq what a list's leaves refer to. Once, before any process forks. */
void type_list_init(void);
/* Told once before any process forks: what leaves of streams refer to. */
void type_stream_init(void);
/* Tells shm_seq.h how the leaves of time series are checked. Once, before any process forks. */
void type_series_init(void);
/* The same for the leaves of sets, and what they refer to. */
void type_set_init(void);
/* The same for arrays. */
void type_array_init(void);

#endif
