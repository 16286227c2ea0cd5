/* rdb.h - the numbers of the RDB format: its versions, opcodes, value types, string encodings.
 *
 *   file:    "REDIS" and four digits of version | records | EOF | u64 crc64 of all before, or zeros (from version 5 on)
 *   record:  AUX name value | SELECTDB number | RESIZEDB keys expires | FUNCTION2 code | SLOT_INFO slot keys expires |
 *            MODULE_AUX module opcodes | [EXPIRETIME i32 | EXPIRETIME_MS i64] [IDLE length | FREQ u8] type key value
 *   string:  length and bytes | a number of 1, 2 or 4 bytes | LZF: compressed length, length, bytes
 *   length:  00xxxxxx | 01xxxxxx xxxxxxxx | 10000000 u32 | 10000001 u64 (big-endian) | 11xxxxxx: an encoded string
 *
 * Version 10 is Redis 7.0's, 11 is 7.2's (sets as listpacks, streams with their consumers' active time), 12 is 7.4's
 * (hashes whose fields expire, counts of slots), 13 is 8.6's and 14 is 8.8's (streams with more, arrays), 15 is 8.10's
 * (compact hashes: rdb_compact.h), 16 and 17 are 8.12's (roaring bitmaps, sets whose members expire). Sources: Redis's descriptions of the RDB file format and its list of
 * types and opcodes (rdb.h of 7.0, 7.2 and 7.4), the wiki of redis-rdb-tools, and files of redis-server 7.0.15.
 *
 * Valkey's files begin with "VALKEY" and three digits from version 80 on, its 9.0; what they share with version 11 is the same, and
 * type 22 is a hash whose fields expire. Later versions of both are read as far as they have nothing else.
 */
#ifndef KVSTASH_FORMAT_RDB_H
#define KVSTASH_FORMAT_RDB_H

#define RDB_MAGIC "REDIS"
#define RDB_HEAD 9u         /* bytes of magic and version */
#define RDB_VERSION 10u     /* as written, unless fields of a hash expire */
#define RDB_VERSION_TIMED 12u /* as written then, or Valkey's first (enum rdb_dialect) */
#define RDB_VERSION_ARRAYS 14u /* as written if there are arrays; Valkey has none */
#define RDB_VERSION_TIMED_SETS 17u /* as written if members of a set expire; Valkey has no such form */
#define RDB_VERSION_MAX 15u /* of Redis 8.10, whose types are all known */
#define RDB_MAGIC_VALKEY "VALKEY"
#define RDB_VERSION_VALKEY 80u /* the first with this magic; the last whose types are all known */
#define RDB_VERSION_SUM 5u  /* the first with a checksum */

enum rdb_opcode {
    RDB_OP_NO_EVICT = 0xF1, /* before a key that BLESS protects; Valkey's files lack this and the next two */
    RDB_OP_HASH_TEMPLATE = 0xF2,
    RDB_OP_KEY_METADATA = 0xF3, /* of a module; in Valkey's files, a slot import */
    RDB_OP_SLOT_INFO = 0xF4,
    RDB_OP_FUNCTION2 = 0xF5,
    RDB_OP_FUNCTION_PRE_GA = 0xF6, /* of 7.0's release candidates */
    RDB_OP_MODULE_AUX = 0xF7,
    RDB_OP_IDLE = 0xF8,
    RDB_OP_FREQ = 0xF9,
    RDB_OP_AUX = 0xFA,
    RDB_OP_RESIZEDB = 0xFB,
    RDB_OP_EXPIRETIME_MS = 0xFC,
    RDB_OP_EXPIRETIME = 0xFD,
    RDB_OP_SELECTDB = 0xFE,
    RDB_OP_EOF = 0xFF,
};

/* Types of values. */
enum rdb_form {
    RDB_FORM_STRING = 0,
    RDB_FORM_LIST = 1,
    RDB_FORM_SET = 2,
    RDB_FORM_ZSET = 3, /* scores as text */
    RDB_FORM_HASH = 4,
    RDB_FORM_ZSET_2 = 5, /* scores as binary doubles */
    RDB_FORM_MODULE_1 = 6,
    RDB_FORM_MODULE_2 = 7,
    RDB_FORM_HASH_ZIPMAP = 9,
    RDB_FORM_LIST_ZIPLIST = 10,
    RDB_FORM_SET_INTSET = 11,
    RDB_FORM_ZSET_ZIPLIST = 12,
    RDB_FORM_HASH_ZIPLIST = 13,
    RDB_FORM_LIST_QUICKLIST = 14, /* of ziplists */
    RDB_FORM_STREAM_LISTPACKS = 15,
    RDB_FORM_HASH_LISTPACK = 16,
    RDB_FORM_ZSET_LISTPACK = 17,
    RDB_FORM_LIST_QUICKLIST_2 = 18, /* of listpacks and plain elements */
    RDB_FORM_STREAM_LISTPACKS_2 = 19,
    RDB_FORM_SET_LISTPACK = 20,
    RDB_FORM_STREAM_LISTPACKS_3 = 21,
    RDB_FORM_HASH_METADATA_PRE_GA = 22, /* fields with expiries, of 7.4's release candidates */
    RDB_FORM_HASH_LISTPACK_EX_PRE_GA = 23,
    RDB_FORM_HASH_METADATA = 24,
    RDB_FORM_HASH_LISTPACK_EX = 25,
    RDB_FORM_STREAM_LISTPACKS_4 = 26, /* with what producers have sent, of 8.6 */
    RDB_FORM_STREAM_LISTPACKS_5 = 27, /* with entries that were given back, of 8.8 */
    RDB_FORM_ARRAY = 28, /* rdb_array.h */
    RDB_FORM_HASH_COMPACT_PACK = 29, /* these four: rdb_compact.h */
    RDB_FORM_HASH_COMPACT_PACK_REF = 30,
    RDB_FORM_HASH_COMPACT = 31,
    RDB_FORM_HASH_COMPACT_REF = 32,
    RDB_FORM_BITMAP = 33, /* rdb_bitmap.h */
    RDB_FORM_SET_LISTPACK_EX = 34, /* these two have members that expire: as forms 25 and 24, without values */
    RDB_FORM_SET_METADATA = 35,
    RDB_FORMS_REDIS, /* so many have these numbers in files */
    RDB_FORM_VALKEY_BASE = 64, /* Valkey's own types, from 22 on, have this added; exports store the sum */
    RDB_FORM_HASH_VALKEY = RDB_FORM_VALKEY_BASE + 22, /* each field with its expiry */
    RDB_FORM_PATH_HASH = RDB_FORM_VALKEY_BASE + 23,   /* of Valkey 9.2; it is stepped over and passed on, as a module's value is */
    RDB_FORMS,
};
#define RDB_TYPE_HASH_VALKEY 22u

/* As in Redis 7.4: the latest expiry of a field in ms, and the least expiry of a hash that has none. */
#define RDB_FIELD_EXPIRY_MAX ((1ull << 48) - 2)
#define RDB_FIELD_EXPIRY_NONE (RDB_FIELD_EXPIRY_MAX + 1)

/* An AUX field behind a stream, which belongs to it: what producers have sent, as form 4 has it. Other servers
 * step over it. */
#define RDB_AUX_IDMP "kvstash-idmp"
/* Likewise, behind those: when a consumer last got an entry, if not when it was seen last. The field has the names of
 * group and consumer, and the time as form 3 has it. */
#define RDB_AUX_ACTIVE "kvstash-active"

/* Whose form is written where there are two: in the order of rdb-dialect's words. */
enum rdb_dialect { RDB_DIALECT_REDIS, RDB_DIALECT_VALKEY };

/* The low bits of an encoded string's first byte. */
enum rdb_string_encoding { RDB_ENC_INT8 = 0, RDB_ENC_INT16 = 1, RDB_ENC_INT32 = 2, RDB_ENC_LZF = 3 };
#define RDB_LENGTH_ENCODED 0xC0u /* the two highest bits: not a length but an encoding */

/* What a module's value, in the second form, consists of. */
enum rdb_module_opcode {
    RDB_MODULE_EOF = 0,
    RDB_MODULE_SINT = 1,
    RDB_MODULE_UINT = 2,
    RDB_MODULE_FLOAT = 3,
    RDB_MODULE_DOUBLE = 4,
    RDB_MODULE_STRING = 5,
};

#endif
