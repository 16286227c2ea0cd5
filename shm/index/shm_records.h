/* shm_records.h - an ordered set of records of a few words each: a sequence (shm_seq.h) whose
 * leaves are arrays.
 *
 * A record has `width` words, of which the first seq.words are its key, compared as unsigned
 * numbers, the first word first. `tie` orders records with the same key, and may read what they
 * refer to:
 *
 *     sorted set   {score as an ordered word, offset of the member's entry}   tie: the members' bytes
 *     stream       {ms, number, ...}                                          no two are the same
 *
 * A place is valid until the next change. It may lie after a leaf's last record; then `record` is
 * the next leaf's first.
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
    uint16_t from; /* the number of free places before the first record */
    uint16_t room; /* records that fit */
    uint16_t last; /* the place of the last insertion, to detect sequential ones */
    uint16_t unused;
    uint64_t word[];
};

struct shm_records {
    struct shm_seq seq; /* its words are the key's */
    unsigned width;
    /* Compares a record with the sought one, which has the same key: < 0 before it, 0 the same.
     * NULL: no two have the same key. */
    int (*tie)(const struct shm_region *r, const uint64_t *record, const void *sought);
    uint8_t kind; /* of its leaves (shm_seq_set_leaf_ops); 0: they refer to nothing of their own */
};

struct shm_record_place {
    const uint64_t *record; /* NULL: after the last */
    struct shm_path path;
    unsigned at;
};

/* The record of an index, which is below the count. */
void shm_records_at(const struct shm_records *t, uint64_t index, struct shm_record_place *p);
/* Finds the first record that is not before (key, sought); a `sought` of NULL is before all records
 * with this key. True: it is the same record, or with NULL has the same key. The place is where the
 * sought record would be inserted. */
bool shm_records_find(const struct shm_records *t, const uint64_t *key, const void *sought,
    struct shm_record_place *p);
/* Moves to the next or the previous record. False: there is none; then the place is after the last
 * record, or unchanged, respectively. */
bool shm_records_next(const struct shm_records *t, struct shm_record_place *p);
bool shm_records_prev(const struct shm_records *t, struct shm_record_place *p);
/* How many records are before the place. */
uint64_t shm_records_rank(const struct shm_records *t, const struct shm_record_place *p);

/* Inserts a record at the place that shm_records_find gave for it. */
bool shm_records_insert(
    const struct shm_records *t, struct shm_record_place *p, const uint64_t *record);
/* Appends n records, in fresh leaves. They are in order, and none belongs before the present last
 * one. */
bool shm_records_append(const struct shm_records *t, const uint64_t *records, size_t n);
/* Changes n words of the place's record from `word` on, which must not affect its order. The place
 * stays valid. */
bool shm_records_write(const struct shm_records *t, struct shm_record_place *p, unsigned word,
    const uint64_t *words, unsigned n);
bool shm_records_remove(const struct shm_records *t, struct shm_record_place *p);
/* Gives an empty sequence the records of another one of the same kind. Their last words refer to
 * something: fn returns that word for the copy. */
typedef uint64_t shm_records_copy_fn(void *arg, uint64_t last_word);
bool shm_records_copy(
    const struct shm_records *t, const struct shm_seq_sh *from, shm_records_copy_fn *fn, void *arg);
/* Removes n records from the index on, in logarithmic time. */
bool shm_records_cut(const struct shm_records *t, uint64_t index, uint64_t n);

#endif
