/* shm_layout.h - what lies in the region: constants, and every structure that more than one process sees.
 *
 * References are offsets from the region's base (shm_off), never pointers; 0 is "none". Integers are
 * fixed-size and little-endian. Each structure belongs to one class, which says who may change it and
 * what a death in the middle leaves:
 *
 *   T  transactional: changed only under its shard's (or registry's) lock, old content noted in the
 *      journal first; undone physically after a death.
 *   O  owner-tagged: free / claimed by a slot / used, changed by compare-and-swap only; never undone,
 *      claims of a dead slot are swept.
 *   Q  queue: published by one store or one compare-and-swap.
 *   S  single-writer statistics: relaxed stores by the owner, readers sum.
 *   C  cursor or control word with rules of its own, told where it stands.
 *
 *   file:  | header | shards | dbroots | locks | key slots | slots | journals | mailboxes | shared |
 *         hints | span words | rings | span metas | extents ... |
 *
 * The file is sparse; what is used is committed with fallocate first (shm_region.h), because touching a
 * hole of a full tmpfs is SIGBUS.
 */
#ifndef KVSTASH_SHM_LAYOUT_H
#define KVSTASH_SHM_LAYOUT_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef uint64_t shm_off;

/* A mutex of the C library has 40 bytes on x86-64 and 48 on arm64. No region goes from one to the other; the members behind a mutex make way, so
 * that lines of the cache begin with the same members. */
#define SHM_MUTEX_MORE ((sizeof(pthread_mutex_t) - 40) / sizeof(uint64_t))
_Static_assert(SHM_MUTEX_MORE <= 1, "what lies behind a mutex can make way for one word");

#define SHM_MAGIC 0x486174735F56784BULL /* "KxV_staH" */
/* "KxVCstaH": keys have the positions of a cluster (shm_table.h). A program that knows no cluster, and would not find them, takes it for no region. */
#define SHM_MAGIC_CLUSTER 0x486174734356784BULL
#define SHM_CORE_VERSION 14u            /* format of the durable part: class T and O structures */
#define SHM_CORE_COMMON 10u             /* since then there is a common shard, and the tree of functions */
#define SHM_CORE_PAGES 11u              /* since then the shared page may lie in another place (shm_page.h) */
#define SHM_CORE_CONVERTED 13u          /* a start converts to this; later formats only allow more (shm_upgrade.h) */
#define SHM_CORE_MIXED 14u              /* since then there are mixed spans (shm_mixed.h) */
#define SHM_CORE_COLD 15u               /* values may be compressed; cold-compression raises a region to this */
#define SHM_CORE_TIMED_SETS 16u         /* members of sets may expire; the first such set raises a region to this */
#define SHM_CORE_ARRAYS 17u             /* keys may be arrays; the first one raises a region to this */
#define SHM_CORE_OLDEST 9u              /* of those that a start makes one of this version (shm_upgrade.h) */
#ifdef __aarch64__
#define SHM_BASE_ADDRESS 0x2000000000UL /* some kernels give a process 39 bits of addresses */
#else
#define SHM_BASE_ADDRESS 0x200000000000UL
#endif

#define SHM_EXTENT_BYTES (2u << 20)
#define SHM_SPAN_BYTES (32u << 10)
#define SHM_SPANS_PER_EXTENT (SHM_EXTENT_BYTES / SHM_SPAN_BYTES)
#define SHM_BLOCK_MIN 32u
#define SHM_BLOCK_MAX 8192u
#define SHM_CLASSES_MAX 112u

#define SHM_SHARDS_MAX 512u
#define SHM_REGISTRIES 16u /* lock ids behind the shards', ranks above them */
#define SHM_LOCKS_MAX (SHM_SHARDS_MAX + SHM_REGISTRIES)
#define SHM_HELD_WORDS 16u /* 1024 bits: shards + registries <= 1024 */
#define SHM_COMMON_TREES 5u /* of the common shard, see struct shm_shard_sh */
#define SHM_SLOTS_MAX 120u /* process slots; futex_waitv takes 128 words a call */
#define SHM_DATABASES_MAX 16384u
#define SHM_KEYSLOTS 16384u /* Redis Cluster's key slots: the leading 14 bits of a key's position */
#define SHM_KEYSLOT_BITS 14u

_Static_assert(SHM_LOCKS_MAX <= SHM_HELD_WORDS * 64, "a held bit for each lock");
_Static_assert(SHM_LOCKS_MAX < 2048, "the kernel marks at most 2048 locks of a dead holder");

/* ---- span words: class O, one atomic u64 per span ------------------------------------------------
 * [ generation : 32 | owner : 16 | class : 8 | state : 8 ]
 * The generation is raised at every change, so a repeated or late compare-and-swap fails harmlessly. */
enum shm_span_state {
    SHM_SPAN_UNCOMMITTED = 0, /* its extent has no memory: must not be touched */
    SHM_SPAN_FREE = 1,        /* owner and class are 0 */
    SHM_SPAN_CLAIMED = 2,     /* owner = process slot, class = what it is to be; swept if that slot dies */
    SHM_SPAN_USED = 3,        /* owner = shard (or registry lock id), class = what its blocks are */
    SHM_SPAN_QUARANTINE = 4,  /* free after all lock-free readers passed a quiescent point; owner unused */
};
/* Classes: block size classes 0 .. SHM_CLASSES_MAX-1, and these for spans used whole. */
#define SHM_CLASS_WHOLE 254u   /* one owner uses the whole span (undo chains, spills, client tables) */

static inline uint64_t
shm_span_word(uint32_t generation, uint16_t owner, uint8_t class, uint8_t state)
{
    return (uint64_t)generation << 32 | (uint64_t)owner << 16 | (uint64_t)class << 8 | state;
}
static inline uint8_t
shm_span_word_state(uint64_t w)
{
    return (uint8_t)w;
}
static inline uint8_t
shm_span_word_class(uint64_t w)
{
    return (uint8_t)(w >> 8);
}
static inline uint16_t
shm_span_word_owner(uint64_t w)
{
    return (uint16_t)(w >> 16);
}
static inline uint32_t
shm_span_word_generation(uint64_t w)
{
    return (uint32_t)(w >> 32);
}

/* ---- span meta: class T under the owning shard's lock while USED; private to the claimer before ---- */
struct shm_span_meta_sh {
    uint32_t used;       /* blocks in use = bits set in bitmap */
    uint32_t blocks;     /* blocks in the span: those of its class, or fewer (shm_trim.h) */
    uint32_t next, prev; /* span numbers + 1 in the shard's list of spans with room; 0 = end */
    uint32_t listed;     /* 1 if on that list */
    uint32_t class;      /* repeats the span word's, for the check */
    uint32_t owner;      /* likewise */
    uint32_t hint;       /* bitmap word at which to look first. For mixed spans see shm_mixed.h */
    uint64_t unused[3];
    uint64_t claim;      /* while CLAIMED for blocks: its index among the transaction's claims; else of no meaning */
    uint64_t bitmap[16]; /* bit set = block in use */
};
_Static_assert(sizeof(struct shm_span_meta_sh) == 192, "64 spans' metas are three 4 KiB pages");

/* ---- trees: the hash-ordered index that keyspaces and large collections share (shm_table.h) -------- */
struct shm_tree_sh {
    uint64_t root;  /* T: 0, or the word of a node or a segment, see below */
    uint64_t count; /* T: entries */
    uint64_t keep;  /* T: what a running snapshot needs of it: a struct shm_keep_sh (shm_keep.h); 0: nothing */
};

/* The word by which a root or a child refers to what hangs there:
 *
 *   node      offset
 *   segment   depth : 8 | buckets : 8 | offset : 47 | 1
 *
 * Depth and bucket count stand in the word as well as in the segment, so that a lookup goes from the node straight to
 * the bucket: the segment's header would be one more cache miss (and page walk) for each. */
static inline bool
shm_table_is_segment(uint64_t word)
{
    return word & 1;
}
static inline shm_off
shm_table_off(uint64_t word)
{
    return word & ((1ull << 48) - 2);
}
static inline uint64_t
shm_table_segment_word(shm_off off, unsigned buckets, unsigned depth)
{
    return (uint64_t)depth << 56 | (uint64_t)buckets << 48 | off | 1;
}
static inline unsigned
shm_table_word_buckets(uint64_t word)
{
    return word >> 48 & 0xFF;
}
static inline unsigned
shm_table_word_depth(uint64_t word)
{
    return (unsigned)(word >> 56);
}
/* ---- sequences: what stands in an order, found by index or by key (shm_seq.h). Zeros: empty ---------- */
struct shm_seq_sh {
    uint64_t root;  /* T: levels : 8 | offset : 56; with 0 levels the one leaf */
    uint64_t count; /* T: elements */
};

/* A byte string in blocks of its own (shm_blob.h). */
struct shm_blob_sh {
    uint64_t len;
    uint64_t root; /* 0 for nothing but zeros; else offset of a block or of an index, by len */
};

/* Every block that can be a reclaim item begins so; the magic tells what it is. */
struct shm_reclaimable_sh {
    uint32_t magic; /* SHM_SEGMENT_MAGIC, SHM_NODE_MAGIC, SHM_INDEX_MAGIC, SHM_SEQ_MAGIC */
    uint32_t info;
    uint64_t unused;
    uint64_t next_reclaim; /* T */
};
#define SHM_SEGMENT_MAGIC 0x53474D31u
#define SHM_NODE_MAGIC 0x4E4F4431u
#define SHM_INDEX_MAGIC 0x49445831u
#define SHM_SEQ_MAGIC 0x53455131u
#define SHM_KEEP_MAGIC 0x4B454550u /* a struct shm_keep_sh, which is on a list of its own (shm_keep.h) */

/* How many trees the shards of keys have: one for each database, and one for function libraries. */
static inline uint64_t
shm_trees(uint32_t shards, uint32_t databases)
{
    return (uint64_t)shards * (databases + 1);
}

/* ---- one database of one shard: class T ---- */
struct shm_dbroot_sh {
    struct shm_tree_sh tree;
    uint32_t expires;    /* entries with an expiry */
    uint32_t arrays;     /* a snapshot with one needs a newer RDB version; 0 before SHM_CORE_ARRAYS */
    uint64_t expiry_sum; /* sum of their expiry times in ms (wraps), for avg_ttl */
};

/* Changed under the shard's lock only, or while its holder is dead. */
enum shm_shard_state { SHM_SHARD_ON = 0, SHM_SHARD_READONLY = 1, SHM_SHARD_OFF = 2 };

/* ---- a shard ----
 * Behind the keys' shards stands one more, the common one: the memory of what belongs to no key but to all processes (who
 * listens to which channel). Its lock is the first registry's, whose id follows the shards'; its trees are the dbroots behind
 * theirs, by field position. It begins empty at each start. */
struct shm_shard_sh {
    /* line 0: T */
    uint64_t used_bytes;           /* bytes of blocks and chunks in use by this shard */
    uint64_t reclaim_head;         /* list of detached big things to free in steps (shm_reclaim) */
    uint64_t observers;            /* clients that watch keys or wait for them (shm_observe.h); 0: none */
    uint64_t keeps;                /* what a running snapshot needs: list of struct shm_keep_sh; 0 without one */
    uint64_t kept_bytes;           /* about what is in used_bytes for a snapshot's old versions alone; 0 without one */
    uint64_t unlinked_bytes;       /* about what is in used_bytes for what lies on the reclaim list; 0 while that is empty */
    uint64_t timed;                /* how many keys have members that expire: a count for each database (shm_timed.h); 0: none has had */
    uint32_t awaited;              /* keys that clients wait for, however many wait for one (shm_observe.h) */
    uint32_t awaited_needed;       /* those of them whose deletion ends a client's wait */
    /* T: span number + 1 of the first span with room, by class */
    uint32_t room[SHM_CLASSES_MAX];
    /* last line: T. The first three words are offsets of blocks that the shard gets when it first needs them, or 0. Formats before 13 have zeros here. */
    uint64_t db_bytes;      /* the bytes of each database */
    uint64_t series_labels; /* the index of the labels of time series */
    uint64_t search;        /* what search keeps in this shard */
    uint64_t search_indexes; /* in search's home shard: how many there are; INFO reads it without the lock */
    uint32_t mixed[8];       /* further lists of mixed spans (shm_mixed.h); zeros before format 14 */
};
_Static_assert(sizeof(struct shm_shard_sh) == 9 * 64, "every format has shards of this size");

/* ---- a shard's lock and what is looked at with it, or a registry's, for what is in no shard; see shm_lock.h. C ---- */
struct shm_lock_sh {
    /* line 0: all that a write touches, so that it goes from one processor to the next as one */
    pthread_mutex_t mutex;        /* robust, process-shared */
    _Atomic uint64_t seq;         /* odd while what the lock protects changes */
#ifndef __aarch64__
    _Atomic uint64_t last_ticket; /* newest ticket drawn under this lock */
#endif
    _Atomic uint32_t state;       /* enum shm_shard_state; registries are always ON */
    uint32_t observers;           /* T: how many shard_sh.observers has: here, where a write looks anyway */
    /* line 1: keeps the next lock apart */
    _Atomic uint64_t faults_ms;   /* monotonic */
    _Atomic uint32_t faults;      /* holders that died of a fault since faults_ms; see shm_recover.h */
    _Atomic uint32_t parked;      /* number of parked commands that wait for this shard (a hint) */
#ifdef __aarch64__
    _Atomic uint64_t last_ticket; /* no room in line 0; only the log writes it */
#endif
    uint64_t pad[6 - SHM_MUTEX_MORE];
};
_Static_assert(offsetof(struct shm_lock_sh, faults_ms) == 64 && sizeof(struct shm_lock_sh) == 128, "cache lines");

/* A sequence is odd while what the lock protects changes. What changed nothing but values where they lie raises it by two, everything
 * else its upper half as well: so who knew an entry's bucket in a shard (shm_ahead.h) finds it there while the upper half is the same. */
static inline uint64_t
shm_lock_seq_behind(uint64_t seq, bool moved)
{
    return (seq | 1) + 1 + ((uint64_t)moved << 32);
}
static inline bool
shm_lock_seq_moved(uint64_t from, uint64_t to)
{
    return (from ^ to) >> 32 != 0;
}

/* ---- the journal of a process slot (shm_tx.h tells the protocol) ---- */
enum shm_journal_state { SHM_JOURNAL_IDLE = 0, SHM_JOURNAL_ACTIVE = 1, SHM_JOURNAL_COMMITTED = 2 };

#define SHM_FLOOR_NONE UINT64_MAX /* "has not come to the drawing of a ticket" */

/* One redo item, run after the commit, repeatable: compare-and-swap of a span word; or, with SHM_REDO_STORE, a store into a
 * word that changes only under a lock which the transaction holds, of a value computed before the commit. */
#define SHM_REDO_STORE (1ull << 63)
struct shm_redo_sh {
    uint64_t span; /* span number; or SHM_REDO_STORE | offset of the word */
    uint64_t from; /* exact word that the transaction saw; of no meaning for a store */
    uint64_t to;
};

/* The client's request whose effect a transaction was, and where its reply ends (connections/conn_table.h): written before the commit, and true
 * unless the transaction was undone. */
struct shm_note_sh {
    _Atomic uint64_t conn;  /* number of the transaction : 32 | descriptor + 1 : 32; 0: nothing is noted */
    _Atomic uint64_t place; /* as in struct conn_sh */
};

#define SHM_JOURNAL_BYTES (64u << 10)
#define SHM_UNDO_FIXED (32u << 10)
#define SHM_REDO_FIXED 512u     /* items in the fixed part */
#define SHM_UNDO_CHAIN_MAX 2048u /* spans chained behind the fixed part: 64 MiB, */
#define SHM_UNDO_LISTS_MAX 4u    /* and spans that name further ones: 512 MiB, some 7 million members removed by one command */
#define SHM_UNDO_PER_LIST (SHM_SPAN_BYTES / sizeof(uint64_t))
#define SHM_UNDO_LINKS_MAX (SHM_UNDO_CHAIN_MAX + SHM_UNDO_LISTS_MAX * SHM_UNDO_PER_LIST)
#define SHM_REDO_CHAIN_MAX 160u  /* likewise: 218,000 spans taken or given back, 7 GB */

struct shm_journal_sh {
    /* line 0: what others read */
    _Atomic uint32_t state;      /* enum shm_journal_state */
    _Atomic uint32_t logged;     /* 1: commit point is the ring head; 0: it is state = COMMITTED, or IDLE (shm_tx.c) */
    _Atomic uint64_t floor;
    _Atomic uint64_t ticket;     /* 0 = none drawn */
    _Atomic uint64_t commit_pos; /* ring head after the commit; UINT64_MAX while nothing is reserved */
    _Atomic uint64_t undo_bytes; /* end of the undo log; stored after the record, before the change */
    _Atomic uint64_t redo_count;
    _Atomic uint32_t follows;    /* raised before somebody follows this journal, cleared by the next begin */
    uint32_t unused;
    uint64_t transactions;       /* S: begun so far; makes a claim's tag in traces readable */
    /* lines 1, 2 */
    _Atomic uint64_t held[SHM_HELD_WORDS];
    /* line 3 */
    pthread_mutex_t recover;     /* robust: who finishes this journal for a dead owner holds it */
    uint64_t pad[3 - SHM_MUTEX_MORE];
    /* chains: offsets of spans claimed by this slot */
    _Atomic uint64_t undo_chain[SHM_UNDO_CHAIN_MAX];
    _Atomic uint64_t redo_chain[SHM_REDO_CHAIN_MAX];
    struct shm_redo_sh redo[SHM_REDO_FIXED];
    uint8_t undo[SHM_UNDO_FIXED];
    _Atomic uint64_t undo_list[SHM_UNDO_LISTS_MAX]; /* offsets of spans that name those behind undo_chain */
    /* Written in turns: until it is known whether the newer one's transaction commits, the older one counts. */
    _Alignas(64) struct shm_note_sh note[2];
    _Atomic uint32_t undone;     /* number of the last transaction that was undone */
};
_Static_assert(sizeof(struct shm_journal_sh) <= SHM_JOURNAL_BYTES, "fixed part of a journal");

/* ---- the log ring of a process slot: Q, one writer and one reader (shm_ring.h) ----
 * Units of one cache line; a record is a unit with its head, and as many behind it as its payload fills. Positions count units
 * and never wrap; a payload may go on at the ring's beginning. */
#define SHM_RING_UNIT 64u
#define SHM_RING_UNITS 65536u
#define SHM_RECORD_INLINE 16320u /* the longest payload that lies in the ring */
#define SHM_RECORD_UNITS_MAX (1 + SHM_RECORD_INLINE / SHM_RING_UNIT)

enum shm_record_flag { SHM_RECORD_PART = 1 << 0 }; /* some effects are for one reader alone: SHM_EFFECT_NOT_... */
/* In an effect's word for its database. */
#define SHM_EFFECT_NOT_FILE (1u << 31)
#define SHM_EFFECT_NOT_STREAM (1u << 30)
#define SHM_EFFECT_DATABASE 0xFFFFu
struct shm_record_sh {
    uint64_t ticket;
    uint64_t transaction;
    uint32_t length;   /* bytes of payload */
    uint32_t crc;      /* 0: not used */
    uint16_t database; /* of the first effect */
    uint16_t flags;    /* enum shm_record_flag */
    uint32_t effects;  /* commands in the payload */
    uint64_t spill;    /* 0: payload in the ring; else offset of the first spill span (shm_ring.h), which the reader frees */
    uint64_t trace;
    int64_t second;    /* wall clock of the commit; 0 before format 13 */
    uint64_t unused;
};
_Static_assert(sizeof(struct shm_record_sh) == SHM_RING_UNIT, "a record's head is one unit");

struct shm_ring_sh {
    _Atomic uint64_t head; /* written by the slot's owner (and its recovery): units published */
    uint64_t pad0[7];
    _Atomic uint64_t tail; /* written by the reader: units that are the writer's again */
    /* the reader's note of the spill span that it is about to free: who takes over finishes that */
    _Atomic uint64_t freeing;      /* number of the span + 1; 0: none. Stored after the next two */
    uint64_t freeing_word, freeing_next;
    uint64_t pad1[4];
    char unit[SHM_RING_UNITS][SHM_RING_UNIT];
};

/* ---- process slots ---- */
enum shm_proc_kind {
    SHM_PROC_NONE = 0,
#define PROCESS(KIND, name, number, ...) SHM_PROC_##KIND = number,
#include "shm/tbl_processes.h"
    SHM_PROC_MASTER = 8,
    SHM_PROC_TOOL = 10, /* test programs and checks */
    SHM_PROC_KINDS = SHM_PROC_COOLER + 1
};
enum shm_proc_state {
    SHM_PROC_VACANT = 0, /* nobody; may be given to a successor */
    SHM_PROC_STARTING,
    SHM_PROC_UP,         /* serving */
    SHM_PROC_DRAINING,
    SHM_PROC_DEAD,       /* seen dead, not yet recovered and swept */
};

#define SHM_PANIC_BYTES 1024u
#define SHM_EPOCH_QUIESCENT UINT64_MAX

struct shm_slot_sh {
    /* line 0 */
    pthread_mutex_t life;           /* robust; held by the owner's main thread while it lives */
    _Atomic uint32_t generation;    /* raised when a successor takes the slot over */
    _Atomic uint32_t kind;          /* enum shm_proc_kind */
    _Atomic uint32_t state;         /* enum shm_proc_state */
    _Atomic uint32_t pid;
    uint64_t pad0[1 - SHM_MUTEX_MORE];
    /* line 1: S, read by others */
    _Atomic uint64_t epoch;         /* region epoch at which it last was quiescent-free; see shm_epoch.h */
    _Atomic uint64_t progress;      /* bumped every loop turn and inside long loops */
    _Atomic uint64_t heartbeat_ns;  /* monotonic time of the last loop turn */
    _Atomic uint32_t sleeping;      /* 1 between "about to wait" and "woken" */
    _Atomic uint32_t restarts;      /* successors since the region's creation */
    _Atomic uint32_t tid;
    _Atomic uint32_t wanted;        /* C: bits other processes set, enum in shm_proc.h */
    _Atomic uint32_t fault_counted; /* 1: its death of a fault was counted against the shards that it held (shm_recover.c) */
    uint32_t pad1[5];
    /* line 2 */
    _Atomic int64_t started_ms;
    _Atomic uint64_t own_spans;     /* O: list of spans that the owner keeps for itself: struct shm_own_span_sh */
    uint64_t pad2[6];
    char panic[SHM_PANIC_BYTES];    /* last words, NUL-terminated; written by a dying owner */
};

/* How a span begins that a slot has claimed for structures of its own (client records): they end with their owner. */
struct shm_own_span_sh {
    uint32_t magic, slot;
    _Atomic uint64_t next; /* offset of the next of the slot's own spans, 0 at the end */
};

/* ---- the mailbox of a process slot: Q, written under its lock MAIL, read by the slot's owner (shm_mail.h) ---- */
#define SHM_MAIL_BYTES (64u << 10)

struct shm_mailbox_sh {
    _Atomic uint64_t head;   /* bytes ever put in; stored by redo items of the transactions that sent them */
    _Atomic uint64_t look;   /* likewise; the reader clears it: bits of kinds that found no room */
    _Atomic uint32_t reader; /* C: its address: generation of the owner that opened it; 0: nobody reads, what is sent is dropped. Under MAIL */
    uint32_t pad0[11];
    _Atomic uint64_t tail;   /* bytes ever taken out: the reader's, or of who closes the box of a dead one */
    uint64_t pad1[7];
    char bytes[SHM_MAIL_BYTES]; /* of position p: p % SHM_MAIL_BYTES */
};

/* ---- header ---- */
enum shm_region_state {
    SHM_REGION_CREATING = 0,
    SHM_REGION_LOADING = 1, /* its data are being made from files: worth nothing until READY, never attached */
    SHM_REGION_READY = 2,
    SHM_REGION_GATED = 3,   /* its data are whole, and nobody but who closed the gate may touch them (shm_gate.h) */
};
#define SHM_REGION_SHUT 1u /* this bit of the state: the gate is closed */
_Static_assert((SHM_REGION_LOADING & SHM_REGION_GATED & SHM_REGION_SHUT) && !((SHM_REGION_READY | SHM_REGION_CREATING) & SHM_REGION_SHUT),
    "the bit tells it");

struct shm_page_place_sh {
    uint64_t off, bytes;
};

/* Commands that one limit had refused (server/refusals.h). */
#define SHM_REFUSALS_MAX 8u
struct shm_refusals_sh {
    _Atomic uint64_t count;
    _Atomic int64_t last_ms;
};

/* The dictionaries of compressed values (runtime/value/type_dictionary.h), by numbers from 1 on. T,
 * changed under the locks of all shards, so any one of them is enough to read it. */
#define SHM_DICTIONARIES 16u
struct shm_dictionary_sh {
    struct shm_blob_sh bytes; /* they never change */
    uint32_t checksum;        /* of these bytes */
    uint32_t shard;           /* whose memory they are */
};
struct shm_cold_sh {
    uint64_t table;       /* a block with SHM_DICTIONARIES of those; 0: none was needed yet */
    uint32_t table_shard; /* whose memory that is */
    uint32_t current;     /* the number for new records; 0: none */
    uint32_t live;        /* a bit for each number that keys may use */
    uint32_t retired;     /* likewise: only a snapshot's old versions may still use it */
    uint64_t additions, removals; /* how often a dictionary came; how often some went */
    uint64_t flushes;             /* how often all keys were removed */
};

struct shm_header_sh {
    uint64_t magic;
    uint32_t core_version;
    uint32_t page_kind;         /* enum shm_pages in shm_region.h: what was got at creation */
    uint64_t bytes;             /* size of the mapping and of the file */
    uint64_t layout_crc;        /* crc64 of the fields from here to `sizes_end`: the geometry */
    uint32_t shards, shard_bits, databases, slots;
    uint64_t off_shards, off_dbroots, off_locks, off_keyslots, off_slots, off_journals, off_mailboxes,
        off_shared, off_extent_hints, off_span_words, off_rings, off_span_metas, off_extents;
    uint64_t shared_bytes;      /* room at off_shared for what upper layers keep (server/control.h) */
    uint64_t extents, spans;    /* how many fit */
    uint64_t hash_seed;
    uint8_t lineage[16];
    char boot_id[40];
    uint64_t sizes_end;

    _Alignas(64) _Atomic uint32_t state; /* enum shm_region_state */
    _Atomic uint64_t master_pid;
    _Atomic int64_t created_ms;
    pthread_mutex_t master_life;

    _Alignas(64) _Atomic uint64_t ticket; /* next ticket to draw; starts at 1. C */
    _Alignas(64) _Atomic uint64_t mode;   /* the mode word: fencing token : 32, role : 8, log : 8, configuration generation : 16. C */
    _Alignas(64) _Atomic uint64_t snapshot_epoch; /* births are stamped with it; raised at a cut. C */
    _Atomic uint64_t cut_broken;  /* epoch of the snapshot that was given up last (shm_cut.h). C */
    _Alignas(64) _Atomic uint64_t epoch;          /* memory reclamation epoch, raised by the housekeeper */
    _Alignas(64) _Atomic uint64_t committed_extents; /* by the housekeeper only */
    _Atomic uint64_t allowed_extents;   /* what the region may take of the machine */
    _Atomic uint64_t committed_limit;   /* what others may count on: the same, or what is committed, while the system refuses more */
    _Alignas(64) _Atomic uint64_t free_spans; /* S of the housekeeper: about how many spans are FREE (shm_span_count_free) */
    _Atomic uint64_t commit_wanted;     /* raised by who found the pool empty */
    _Atomic uint64_t spans_needed;      /* how many a transaction had claimed by then; the housekeeper takes it */
    _Atomic uint32_t ring_slots;        /* so many of the first slots have memory for their log rings (shm_ring_commit) */
    _Alignas(64) _Atomic uint64_t private_bytes[SHM_SLOTS_MAX]; /* S: private memory of each slot */
    /* of a region that an older version made (shm_upgrade.h); 0: this one did */
    uint64_t made_bytes;        /* its size then */
    uint64_t made_shared_bytes; /* shared_bytes then */
    _Atomic uint64_t vacate_from; /* C: by the housekeeper; see shm_span_is_to_vacate. 0: none */
    /* where the shared page lies (shm_page.h): written in turns, by the master at a start; page_now % 2
     * tells which one counts. page_now 0: at off_shared */
    struct shm_page_place_sh page[2];
    _Atomic uint64_t page_now;
    /* from here on members that the first regions of core 10 have as zeros: the header has a page of its own */
    _Atomic uint64_t quarantined; /* C: epoch in which a span went into quarantine last; 0: none ever */
    _Atomic uint64_t auditing, audited; /* C: by the housekeeper: what went there before this epoch will be free behind this round of
                                         * the audit, or is free since the last one */
    struct shm_refusals_sh refusals[SHM_REFUSALS_MAX]; /* C: counted up, never undone */
    _Atomic uint32_t huge_refused; /* S: the extent that was committed last got small pages, although page_kind asks for huge ones */
    _Atomic uint32_t open_classes; /* C: classes with room that a shard may have before it mixes (shm_mixed.h); 0: all */
    _Atomic uint64_t promised_spans; /* C: kept free for search indexes that are being rebuilt (shm_headroom.h) */
    struct shm_cold_sh cold;         /* zeros before SHM_CORE_COLD */
};
_Static_assert(offsetof(struct shm_header_sh, made_bytes) == 1664 + 64 * SHM_MUTEX_MORE && sizeof(struct shm_header_sh) <= 4096,
    "members of core 9 stay where they are, and the first part begins at the next page");

#endif
