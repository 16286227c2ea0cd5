/* shm_records.h - records of a few words each in order of their key: a sequence (shm_seq.h) whose leaves are arrays.
 *
 * A record has `width` words, of which the first seq.words are its key, compared as unsigned numbers, the first word
 * first. Records with the same key are told apart by `tie`, which may look at what they refer to:
 *
 *     sorted set   {score as an ordered word, offset of the member's entry}   tie: the members' bytes
 *     stream       {ms, number, ...}                                          no two are the same
 *
 * A place is good until the next change. It may stand behind a leaf's last record; `record` is the next leaf's first then.
 *
 * Process, Locks, Crash, Fails: as shm_seq.h.
 */
#ifndef KVSTASH_SHM_RECORDS_H
#define KVSTASH_SHM_RECORDS_H

#include "shm/index/shm_seq.h"

#define SHM_RECORDS_WIDTH 8u /* words, at most */
#ifndef SHM_RECORDS_BYTES    /* of a full leaf; as SHM_SEQ_NODE_BYTES */
#define SHM_RECORDS_BYTES 1024u
#endif

struct shm_records_leaf_sh {
    struct shm_leaf_sh head;
    uint16_t from; /* so many places in front of the first record are free */
    uint16_t room; /* records that fit */
    uint16_t last; /* which one was put in last: tells records that come in a row */
    uint16_t unused;
    uint64_t word[];
};

struct shm_records {
    struct shm_seq seq; /* its words are the key's */
    unsigned width;
    /* How a record stands to what is sought with the same key: < 0 in front, 0 the same. NULL: no two have the same key. */
    int (*tie)(const struct shm_region *r, const uint64_t *record, const void *sought);
    uint8_t kind; /* of its leaves (shm_seq_set_leaf_ops); 0: they refer to nothing of their own */
};

struct shm_record_place {
    const uint64_t *record; /* NULL: behind the last */
    struct shm_path path;
    unsigned at;
};

/* The record of an index, which is below the count. */
void shm_records_at(const struct shm_records *t, uint64_t index, struct shm_record_place *p);
/* The first record that is not in front of what is sought: (key, sought), where NULL is in front of all with this key. True:
 * it is the same (with NULL: has the same key). The place is where what is sought would be put in. */
bool shm_records_find(const struct shm_records *t, const uint64_t *key, const void *sought,
    struct shm_record_place *p);
/* The next one, the one in front. False: there is none; the place stands behind the last, or as it was. */
bool shm_records_next(const struct shm_records *t, struct shm_record_place *p);
bool shm_records_prev(const struct shm_records *t, struct shm_record_place *p);
/* How many records are in front of the place. */
uint64_t shm_records_rank(const struct shm_records *t, const struct shm_record_place *p);

/* Puts a record in at the place that shm_records_find gave for it. */
bool shm_records_insert(
    const struct shm_records *t, struct shm_record_place *p, const uint64_t *record);
/* Puts n records behind the last one, in fresh leaves. They are in order, and none belongs in front of the last one. */
bool shm_records_append(const struct shm_records *t, const uint64_t *records, size_t n);
/* Changes n words of the place's record from `word` on; not such as order it. The place stays good. */
bool shm_records_write(const struct shm_records *t, struct shm_record_place *p, unsigned word,
    const uint64_t *words, unsigned n);
bool shm_records_remove(const struct shm_records *t, struct shm_record_place *p);
/* Gives an empty sequence the records of another one of the same kind. Their last words refer to something: fn tells where that is
 * for the copy. */
typedef uint64_t shm_records_copy_fn(void *arg, uint64_t last_word);
bool shm_records_copy(
    const struct shm_records *t, const struct shm_seq_sh *from, shm_records_copy_fn *fn, void *arg);
/* Removes n records from the index on: time grows with the logarithm. */
bool shm_records_cut(const struct shm_records *t, uint64_t index, uint64_t n);

#endif
