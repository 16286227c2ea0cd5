/* type_row.h - the contract of a value type: the handle on one value, and the type's row of
 * functions. General code reads values out of the region piece by piece with `give`, and builds
 * them with `take`.
 *
 *   DUMP, snapshots, digests:   type_row(e)->give(&v, &sink)
 *   RESTORE, loading:           type_row_of(type)->take(&t, piece), then type_build_end(&t)
 *   COPY:                       the row's `copy`, or `give` feeding `take`
 *
 * Pieces are those of format/rdb_value.h, in the same order.
 *
 * A value is stored in one of a few forms, its body. Freeing, MEMORY USAGE, snapshots and the
 * region's check go by the body, so a new type implements none of these. It adds only its row, its
 * commands and its own check.
 *
 * Locks: the shard's; an INLINE value may be read on a private copy of its entry as well (tx NULL).
 * Changing calls run inside a transaction. Fails: tx->want; the caller aborts.
 */
#ifndef KVSTASH_TYPES_TYPE_ROW_H
#define KVSTASH_TYPES_TYPE_ROW_H

#include "lib/base/buf.h"
#include "lib/format/rdb_value.h"
#include "shm/index/shm_table.h"
#include "runtime/value/type_string.h"

/* ---- the handle on a value ------------------------------------------------------------------- */

/* The parameters that choose a type's encoding, as they are when the command begins. */
struct type_limits {
    /* {hash,zset}-max-listpack-entries, set-max-intset-entries, list-max-listpack-size,
     * stream-node-max-entries */
    int64_t entries;
    int64_t value; /* {hash,zset}-max-listpack-value, stream-node-max-bytes */
};

/* The handle on one value, made on the stack. All functions of types take it. */
struct type_at {
    struct shm_region *region;
    struct shm_tx *tx;          /* NULL: for reading */
    struct shm_entry_sh *entry; /* NULL: the key does not exist yet. Changes keep it current */
    uint16_t shard;
    uint16_t klen; /* bytes that the key takes in its entry (type_string_key_part) */
    uint8_t type;  /* enum shm_type, also while there is no entry */
    bool alone;    /* `save` leaves out the value's links to other keys (DUMP) */
    struct type_limits limits;
    size_t expect; /* hint: bytes to be added next; a new entry gets room for them */
    /* Builds an entry for the key, with the same expiry, this encoding and room for vlen bytes of
     * value. The new entry replaces `entry` and takes over its references, or is added. Returns it
     * as the new `entry`, its value part undefined. The old block stays readable until the commit.
     * NULL: tx->want. */
    struct shm_entry_sh *(*grow)(struct type_at *v, unsigned encoding, size_t vlen);
    /* For a value whose members may expire: sets the earliest expiry in ms, or SHM_ENTRY_NEVER. The
     * sweep uses it. False: tx->want. */
    bool (*due)(struct type_at *v, int64_t when_ms);
    void *arg;      /* for `grow` and `due` */
    int64_t now_ms; /* members that expired before this time are not shown; 0: all are */
};

/* For reading. Commands open values by keyspace_open (exec/keyspace.h). */
static inline void
type_at_open(struct type_at *v, struct shm_region *r, unsigned shard, struct shm_entry_sh *e)
{
    *v = (struct type_at){.region = r, .entry = e, .shard = (uint16_t)shard};
    v->type = e ? (uint8_t)shm_entry_type(e) : SHM_TYPE_STRING;
}

/* ---- how a value is stored ------------------------------------------------------------------- */

enum type_body {
    TYPE_BODY_NONE = 0, /* there is no such encoding */
    TYPE_BODY_INLINE,   /* all in the entry's value part */
    TYPE_BODY_BLOB,     /* the value part is a struct shm_blob_sh */
    TYPE_BODY_ROOT,     /* the value part is the offset (u64) of a struct type_root_sh */
    TYPE_BODY_CHAIN,    /* a hash's chain of packs (type_hash.h) */
};

/* A block of its own because tree roots are aligned and an entry's value part is not. The type's
 * sequences follow it (struct shm_seq_sh, as many as the row says). */
struct type_root_sh {
    struct shm_tree_sh members; /* T: entries of SHM_TYPE_FIELD; none in lists and streams */
};

/* ---- output and input ------------------------------------------------------------------------ */

/* The receiver of pieces. They come in the order in which DUMP writes them; strings are whole, and
 * valid until the call returns. */
struct type_sink {
    rdb_value_fn *piece; /* false: stop */
    void *arg;
    bool nodes;   /* for a copy: a JSON document comes as its tokens, a series as its frames */
    bool content; /* only what clients can see of a vector set: its members, as fields */
    struct buf whole[2]; /* private: joins strings that lie in several blocks */
};

/* A value that is being built, under a key that is not there yet (type_build.h). */
struct type_take {
    struct type_at at;
    uint64_t count;   /* elements to come; 0: not known */
    bool packed;      /* it comes as a pack, and stays one whatever its elements' length */
    bool timed;       /* of a set: its members may come with expiries */
    unsigned version; /* of a module's value: of its encoding */
    /* the type's state between two pieces; zero at first */
    struct buf gathered, table[2]; /* type_build_end frees them */
    uint64_t state[4];
};

#define TYPE_SAVE_END UINT64_MAX /* the place after a value's last part */

/* ---- the rows -------------------------------------------------------------------------------- */

/* The numbers that a file has before and after the bytes of a flat value's section
 * (type_flat.h). */
enum type_flat_side { TYPE_FLAT_BEFORE, TYPE_FLAT_AFTER };
#define TYPE_FLAT_HEAD 64u

/* A step of a snapshot through a value that is `in_leaves` (shm_delta.h). */
struct shm_seq_range;
struct type_leaf_step {
    const struct shm_region *region;
    const struct shm_seq_range *set, *delta; /* checked leaves; both ranges contain the step's */
    uint64_t from, to;                       /* keys; `to` belongs to the next step */
    bool (*give)(void *arg, const struct string_view *members, unsigned n);
    void *arg;
};

struct type_ops {
    const char *name;  /* as TYPE replies it */
    bool has_members;  /* large values consist of members; sequences only order them */
    uint8_t sequences; /* in a root block */
    /* For values with members: the number of struct shm_blob_sh after the root's offset in the
     * entry's value part, before the type's own words. They only help to find members: deleting
     * drops them at once, a copy gets them from `rejoin`, and the housekeeper leaves the members
     * where they are. */
    uint8_t blobs;
    /* Values that Redis keeps in modules (type_module.h): the id in files, and the version that is
     * written; rdb_module_is_loadable has those that are read. id NULL: the type has a form of its own. */
    struct {
        const char *id;
        uint16_t writes;
        /* The version in which this value is written, if that is not always `writes`. May be NULL. */
        unsigned (*version)(const struct type_at *v);
    } module;
    struct {
        const char *shown; /* as OBJECT ENCODING replies it; several may share one */
        uint8_t body;      /* enum type_body */
        uint8_t lacks;     /* its root block has this many sequences less */
        bool in_leaves;    /* despite has_members, they lie in a sequence, by their hashes */
    } encoding[16];
    /* Elements, members, fields, entries; 1 for a string. */
    uint64_t (*length)(const struct type_at *v);
    /* Outputs the whole value. False: the sink has stopped, or private memory was short (buf_failed
     * of to->whole). */
    bool (*give)(const struct type_at *v, struct type_sink *to);
    /* Adds a piece. False: tx->want, or if that is not set, the piece does not fit the earlier ones
     * (such as a repeated member). The caller undoes what was built. */
    bool (*take)(struct type_take *t, const struct rdb_piece *p);
    /* Writes what `take` or `copy` has kept back in private memory. False: as `take`. May be NULL. */
    bool (*finish)(struct type_take *t);
    /* Takes all of a value of this type that lies in sequences, leaf by leaf. False: tx->want, or
     * if that is not set, private memory was short. NULL: `give` feeds `take`. */
    bool (*copy)(struct type_take *t, const struct type_at *from);
    /* Of values of modules: the limit that the value in a file exceeds, as a sentence for users (a
     * constant). NULL: none, or the value is damaged. The cursor is after the id. May be NULL. */
    const char *(*exceeds)(struct rdb_read *r, unsigned version);
    /* For values of sequences that may be too large to copy at once: copies the next part of the
     * value's RDB form (type_save.h) from *place on, which is 0 at first. It advances *place, to
     * TYPE_SAVE_END after the last part. A step has some 2 to 16 KiB. NULL: type_save_value takes
     * it whole, from `give`. */
    void (*save)(const struct type_at *v, uint64_t *place, struct buf *raw);
    /* Of values that are `in_leaves`: outputs the members of the step's range that only one of its
     * leaves has. It lowers step->to if they are long. False: `give` has stopped, or a leaf is of
     * another type. */
    bool (*save_leaves)(struct type_leaf_step *step);
    /* For module values with members: output what a file has before `count` members, and for one
     * member. v->entry is a snapshot's: the type's own words are as they were at its point, and
     * members must not be looked up. */
    bool (*begin)(const struct type_at *v, uint64_t count, struct type_sink *to);
    bool (*member)(
        const struct type_at *v, const struct shm_entry_sh *member, struct type_sink *to);
    /* Rebuilds `blobs` for members that were copied. False: tx->want. */
    bool (*rejoin)(struct type_at *v);
    /* Of flat values: outputs the numbers that a file has on this side of the section's bytes; *n
     * is how many bytes there are, 0: no string. */
    bool (*section)(const char head[TYPE_FLAT_HEAD], enum type_flat_side side, struct type_sink *to,
        uint64_t *n);
    /* Of flat values without sections: outputs the value, whose bytes these are. */
    bool (*parts)(const char *bytes, size_t n, struct type_sink *to);
    /* Checks what the body's check cannot know of the value part, without following offsets.
     * Returns what is wrong (a string constant), or NULL. May be NULL. */
    const char *(*check)(const struct shm_entry_sh *e);
    /* The same for what its sequences must have in common. The region's check calls it once it has
     * found each of them sound. May be NULL. */
    const char *(*check_sequences)(const struct type_at *v);
};

extern const struct type_ops type_string_ops, type_list_ops, type_hash_ops, type_stream_ops,
    type_set_ops, type_zset_ops, type_bloom_ops, type_json_ops, type_vectors_ops, type_cuckoo_ops,
    type_count_min_ops, type_top_k_ops, type_t_digest_ops;
extern const struct type_ops type_series_ops, type_array_ops;

/* The row of a type (enum shm_type; fields are strings); NULL: there is no such type yet. */
const struct type_ops *type_row_of(unsigned type);
static inline const struct type_ops *
type_row(const struct shm_entry_sh *e)
{
    return type_row_of(shm_entry_type(e));
}
/* The body of an entry's value. */
enum type_body type_body(const struct shm_entry_sh *e);
/* Is it stored like a string: a string, a field, or a flat value (type_flat.h)? */
bool type_is_flat(const struct shm_entry_sh *e);
/* The root block of a value whose body is TYPE_BODY_ROOT, and its first sequence. */
static inline struct type_root_sh *
type_root(const struct shm_region *r, const struct shm_entry_sh *e)
{
    shm_off off;
    memcpy(&off, shm_entry_value(e), sizeof off);
    return shm_at(r, off);
}
/* Do the members of a large value lie in leaves, by their hashes? */
static inline bool
type_is_in_leaves(const struct shm_entry_sh *e)
{
    return type_row(e)->encoding[shm_entry_encoding(e)].in_leaves;
}
/* Does a large value consist of members that are entries? Otherwise its sequences hold it. */
static inline bool
type_has_members(const struct shm_entry_sh *e)
{
    const struct type_ops *row = type_row(e);
    return row->has_members && !row->encoding[shm_entry_encoding(e)].in_leaves;
}
/* How many sequences the root block has. */
static inline unsigned
type_root_sequence_count(const struct shm_entry_sh *e)
{
    const struct type_ops *row = type_row(e);
    return (unsigned)row->sequences - row->encoding[shm_entry_encoding(e)].lacks;
}
/* One of `blobs`. */
static inline struct shm_blob_sh
type_root_blob(const struct shm_entry_sh *e, unsigned i)
{
    struct shm_blob_sh b;
    memcpy(&b, shm_entry_value(e) + sizeof(shm_off) + i * sizeof b, sizeof b);
    return b;
}
static inline struct shm_seq_sh *
type_root_sequences(const struct type_root_sh *root)
{
    return (struct shm_seq_sh *)(uintptr_t)(root + 1);
}

/* ---- for the rows' functions ----------------------------------------------------------------- */

/* Sets a piece's name or value (s, which is p->name or p->value) to a string of the region; `which`
 * is 0 or 1, the place of to->whole that it may use. False: no private memory. */
bool type_sink_string(
    struct type_sink *to, unsigned which, struct rdb_string *s, const struct string_view *v);
void type_sink_free(struct type_sink *to);
/* Call it at a collection's first piece. It sets limits.entries and limits.value so that the value
 * gets the encoding that Redis gives one of this count and form; entries becomes 0 if it is to be
 * large at once. */
void type_take_limits(struct type_take *t);

#endif
