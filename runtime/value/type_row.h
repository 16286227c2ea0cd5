/* type_row.h - what every type of value has: a handle on one value, a row that names and describes
 * the type, and the two ways in which everything generic moves values: out of the region piece by
 * piece (give), and into it (take).
 *
 *   DUMP, snapshots, digests:   type_row(e)->give(&v, &sink)
 *   RESTORE, loading:           type_row_of(type)->take(&t, piece), then type_build_end(&t)
 *   COPY:                       the row's `copy`, or the one joined to the other
 *
 * Pieces are those of format/rdb_value.h, in the same order.
 *
 * What a value is made of is one of a few bodies. Freeing, MEMORY USAGE, snapshots and the region's
 * check ask the body, so a new type writes none of these; its row, its commands and its own check
 * are all it adds.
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

/* ---- a value where it hangs ------------------------------------------------------------------ */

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
    struct shm_entry_sh *entry; /* NULL: no key yet. Kept current */
    uint16_t shard;
    uint16_t klen; /* bytes that the key takes in its entry (type_string_key_part) */
    uint8_t type;  /* enum shm_type, also while there is no entry */
    bool alone;    /* `save` leaves out the value's links to other keys (DUMP) */
    struct type_limits limits;
    size_t expect; /* hint: bytes to be added next; a new entry gets room for them */
    /* Builds an entry for the key (expiry as it was) with this encoding and room for vlen bytes of
     * value, and puts it in the place of `entry`, whose references go over to the new one, or adds
     * it. Returns it as the new `entry`, its value part undefined. The old block stays readable
     * until the commit. NULL: tx->want. */
    struct shm_entry_sh *(*grow)(struct type_at *v, unsigned encoding, size_t vlen);
    /* Of a value whose members may expire: from now on the earliest does so at this time in ms, or
     * none (SHM_ENTRY_NEVER). The sweep goes by it. False: tx->want. */
    bool (*due)(struct type_at *v, int64_t when_ms);
    void *arg;      /* of both */
    int64_t now_ms; /* members that expired before this time are not shown; 0: all are */
};

/* For reading. Commands open values by keyspace_open (exec/keyspace.h). */
static inline void
type_at_open(struct type_at *v, struct shm_region *r, unsigned shard, struct shm_entry_sh *e)
{
    *v = (struct type_at){.region = r, .entry = e, .shard = (uint16_t)shard};
    v->type = e ? (uint8_t)shm_entry_type(e) : SHM_TYPE_STRING;
}

/* ---- what a value is made of ----------------------------------------------------------------- */

enum type_body {
    TYPE_BODY_NONE = 0, /* there is no such encoding */
    TYPE_BODY_INLINE,   /* all in the entry's value part */
    TYPE_BODY_BLOB,     /* the value part is a struct shm_blob_sh */
    TYPE_BODY_ROOT,     /* the value part is the offset (u64) of a struct type_root_sh */
    TYPE_BODY_CHAIN,    /* a hash's chain of packs (type_hash.h) */
};

/* A block of its own because tree roots are aligned and an entry's value part is not. Behind it stand
 * the type's sequences (struct shm_seq_sh, as many as the row says). */
struct type_root_sh {
    struct shm_tree_sh members; /* T: entries of SHM_TYPE_FIELD; none in lists and streams */
};

/* ---- out and in ------------------------------------------------------------------------------ */

/* Where pieces go. They come in the order in which DUMP writes them; strings are whole and good
 * until the call returns. */
struct type_sink {
    rdb_value_fn *piece; /* false: stop */
    void *arg;
    bool nodes;   /* for a copy: a JSON document comes as its tokens, a series as its frames */
    bool content; /* only what clients can see of a vector set: its members, as fields */
    struct buf whole[2]; /* own: strings that lie in several blocks are put together here */
};

/* A value that is being built, under a key that is not there yet (type_build.h). */
struct type_take {
    struct type_at at;
    uint64_t count;   /* elements to come; 0: not known */
    bool packed;      /* it comes as a pack, and stays one whatever its elements' length */
    bool timed;       /* of a set: its members may come with expiries */
    unsigned version; /* of a module's value: of its encoding */
    /* the type's own between one piece and the next; zero at first */
    struct buf gathered, table[2]; /* type_build_end frees them */
    uint64_t state[4];
};

#define TYPE_SAVE_END UINT64_MAX /* the place behind a value's last part */

/* ---- the rows -------------------------------------------------------------------------------- */

/* What a file has in front of and behind the bytes of a section of a flat value (type_flat.h). */
enum type_flat_side { TYPE_FLAT_BEFORE, TYPE_FLAT_BEHIND };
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
    const char *name;  /* as TYPE says */
    bool has_members;  /* large values are members; sequences only tell their order */
    uint8_t sequences; /* in a root block */
    /* Of values with members: struct shm_blob_sh behind the root's offset in the entry's value part, in
     * front of the type's own words there. They only help to find members: deleting drops them at once,
     * a copy gets them from `rejoin`, and the housekeeper leaves the members where they are. */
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
        const char *shown; /* as OBJECT ENCODING says; several may show the same */
        uint8_t body;      /* enum type_body */
        uint8_t lacks;     /* its root block has so many sequences less */
        bool in_leaves;    /* despite has_members, they lie in a sequence, by their hashes */
    } encoding[16];
    /* Elements, members, fields, entries; 1 for a string. */
    uint64_t (*length)(const struct type_at *v);
    /* Gives out all of the value. False: the sink said so, or private memory was short (buf_failed
     * of to->whole). */
    bool (*give)(const struct type_at *v, struct type_sink *to);
    /* Adds a piece. False: tx->want, or if that is nothing, the piece does not go with what came
     * before (a member stands twice): the caller takes back what was built. */
    bool (*take)(struct type_take *t, const struct rdb_piece *p);
    /* Writes what `take` or `copy` has kept back in private memory. False: as `take`. May be NULL. */
    bool (*finish)(struct type_take *t);
    /* Takes all of a value of this type that lies in sequences, leaf by leaf. False: tx->want, or if
     * that is nothing, private memory was short. NULL: `give` is joined to `take`. */
    bool (*copy)(struct type_take *t, const struct type_at *from);
    /* Of values of modules: the limit that the value in a file exceeds, as a sentence for users (a
     * constant). NULL: none, or the value is damaged. The cursor stands behind the id. May be NULL. */
    const char *(*exceeds)(struct rdb_read *r, unsigned version);
    /* For values of sequences that may be too large to be taken at once: takes the next part of the
     * value's RDB form (type_save.h) from *place on, 0 at first, and moves it; TYPE_SAVE_END: that was
     * all. Steps of some 2 to 16 KiB. NULL: type_save_value takes it whole, from `give`. */
    void (*save)(const struct type_at *v, uint64_t *place, struct buf *raw);
    /* Of values that are `in_leaves`: gives out the members of the step's range that only one of its
     * leaves has. It lowers step->to if they are long. False: `give` said so, or a leaf is of
     * another type. */
    bool (*save_leaves)(struct type_leaf_step *step);
    /* Of values of modules that have members: gives out what a file has in front of `count` members, and
     * for one of them. v->entry is a snapshot's: own words are as they were at the cut, members are not
     * to be looked up. */
    bool (*begin)(const struct type_at *v, uint64_t count, struct type_sink *to);
    bool (*member)(
        const struct type_at *v, const struct shm_entry_sh *member, struct type_sink *to);
    /* Makes `blobs` anew, for members that were copied. False: tx->want. */
    bool (*rejoin)(struct type_at *v);
    /* Of flat values: gives out the numbers that a file has on this side of the section's bytes; *n is
     * how many bytes there are, 0: no string. */
    bool (*section)(const char head[TYPE_FLAT_HEAD], enum type_flat_side side, struct type_sink *to,
        uint64_t *n);
    /* Of flat values without sections: gives out the value, whose bytes these are. */
    bool (*parts)(const char *bytes, size_t n, struct type_sink *to);
    /* What the bodies cannot know of the value part: NULL or what is wrong (a string constant).
     * Follows no offsets. May be NULL. */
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
/* Does it lie as a string does: a string, a field, a flat value (type_flat.h)? */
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
 * is 0 or 1, the place of to->whole that it may use. False: private memory. */
bool type_sink_string(
    struct type_sink *to, unsigned which, struct rdb_string *s, const struct string_view *v);
void type_sink_free(struct type_sink *to);
/* At a collection's first piece: sets limits.entries and limits.value so that it takes the encoding
 * that Redis gives a value of this count and form. entries is 0 where it is to be large at once. */
void type_take_limits(struct type_take *t);

#endif
