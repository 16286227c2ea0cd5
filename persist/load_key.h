/* load_key.h - one key of an RDB image is put into the keyspace. See loader.h.
 *
 * Process: loaders, the persister. Locks: none; inside a bare transaction that has entered the key's shard.
 */
#ifndef KVSTASH_PERSIST_LOAD_KEY_H
#define KVSTASH_PERSIST_LOAD_KEY_H

#include "lib/format/rdb_value.h"
#include "runtime/call/cmd.h"
#include "runtime/value/type_rdb.h"
#include "shm/index/shm_table.h"

struct load_key {
    struct rdb_string name; /* bytes in the image, or digits */
    char *owned;            /* or here */
    uint64_t position;
    unsigned shard, db, form;
    uint64_t module;        /* its id, if the value is one's */
    int64_t expires_ms, idle_s, freq; /* -1: not told */
    size_t from, to;        /* of the value */
};

enum load_key_result {
    LOAD_KEY_DONE,
    LOAD_KEY_EMPTY,   /* a value without elements: passed over, as Redis does */
    LOAD_KEY_THERE,   /* the key is there already */
    LOAD_KEY_DAMAGED, /* *wrong and *wrong_at tell; the keyspace is of no use any more */
    LOAD_KEY_MEMORY,  /* of the region, or private */
};

struct load_keys {
    struct cmd cmd;          /* in whose name the keyspace is changed */
    struct rdb_value value;
    const uint8_t *image;
    size_t n;
    const struct rdb_templates *templates; /* of the image */
    bool replace;            /* a key that is there gives way */
    bool absent;             /* a check looks whether the key is there */
    const char *wrong;
    size_t wrong_at;
    size_t read_bytes;       /* of the last value, as far as load_key came */
    type_rdb_progress_fn *progress; /* gets offsets inside a large value; may be NULL */
    void *progress_arg;
};

void load_keys_init(struct load_keys *k, struct engine *e, struct session *s, const void *image, size_t n);
void load_keys_free(struct load_keys *k);
/* The value is none that load_foreign_key names. */
enum load_key_result load_key(struct load_keys *k, const struct load_key *key);
/* What load_key would say, but that there is enough memory. Outside any transaction; of the key's `owned` nothing is used. */
enum load_key_result load_key_check(struct load_keys *k, const struct load_key *key);
/* Appends its name and database, for a message. */
void load_key_print(const struct load_key *key, struct buf *text);

#endif
