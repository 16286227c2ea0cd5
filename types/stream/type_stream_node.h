/* type_stream_node.h - a node of a stream: entries that follow one another, packed as Redis packs
 * them.
 *
 *   node    fields | name ... | 0 | entry | entry ...
 *   entry   flags | ms | seq | value ... | items             flag 2: the names are the node's
 *           flags | ms | seq | fields | name | value ... | items
 *
 * Each of these is an element (type_elements.h), so the run is the listpack of Redis's files but
 * for its first two elements, how many entries are there and how many are marked as deleted
 * (flag 1): these change often, and have a fixed place in the leaf. ms and seq are counted from
 * the node's id, which is its first entry's. `items` says how many elements there are before it,
 * for who comes from behind. Source: the description of stream listpacks in the Redis
 * documentation, and DUMPs of redis-server 7.0.15.
 *
 * Works on plain memory; room, notes and counts are the caller's. Process: any. Fails: never,
 * but for want of private memory while fields are collected, which their buffer tells.
 */
#ifndef KVSTASH_TYPES_TYPE_STREAM_NODE_H
#define KVSTASH_TYPES_TYPE_STREAM_NODE_H

#include "lib/base/buf.h"
#include "lib/format/rdb_value.h"
#include "runtime/value/type_elements.h"

/* ---- reading ---- */

struct type_stream_node {
    struct rdb_id id;
    const uint8_t *run;
    size_t used;
    uint64_t fields;       /* names in common */
    size_t names, entries; /* where the first name and the first entry begin */
};
void type_stream_node_open(
    struct type_stream_node *n, struct rdb_id id, const uint8_t *run, size_t used);

/* Bytes of the listpack that redis-server has for a run with so many entries, live and deleted. */
size_t type_stream_listpack_size(uint64_t live, uint64_t deleted, size_t used);

/* An entry, and where one is in it. All zeros: in front of the first, or behind the last. */
struct type_stream_entry {
    struct rdb_id id;
    uint64_t fields; /* not yet read */
    bool deleted, common;
    size_t from;     /* where it begins */
    size_t name, at; /* own: next common name; next element of its own */
};
/* The entry behind, the one in front, deleted ones too. False: there is none, and it is all
 * zeros. */
bool type_stream_node_next(const struct type_stream_node *n, struct type_stream_entry *e);
bool type_stream_node_prev(const struct type_stream_node *n, struct type_stream_entry *e);
/* The next field of an entry that has one left: elements of the run. */
void type_stream_entry_field(const struct type_stream_node *n, struct type_stream_entry *e,
    const uint8_t **name, const uint8_t **value);

/* ---- writing ---- */

#define TYPE_STREAM_FLAG_DELETED 1u
#define TYPE_STREAM_FLAG_COMMON 2u

/* Names and values of an entry to be: elements, in turn. */
struct type_stream_fields {
    struct buf run;
    uint64_t count;
    size_t bytes; /* of the strings, as they came */
    size_t names; /* of the names' elements */
};
/* There is room for `bytes` of strings in so many fields without further allocation. */
void type_stream_fields_init(struct type_stream_fields *f, uint64_t fields, size_t bytes);
void type_stream_fields_free(struct type_stream_fields *f);
void type_stream_fields_add(
    struct type_stream_fields *f, const char *name, size_t nlen, const char *value, size_t vlen);

/* Sets all but `run`, which has all fields. */
void type_stream_fields_count(struct type_stream_fields *f);

/* Are these fields' names the node's? */
bool type_stream_node_has_names(
    const struct type_stream_node *n, const struct type_stream_fields *f);
/* What stands in front of the entries of a node that begins with these fields: its size, its
 * bytes. */
size_t type_stream_head_size(const struct type_stream_fields *f);
void type_stream_head_write(uint8_t *to, const struct type_stream_fields *f);
/* An entry with this id less the node's. */
size_t type_stream_entry_size(const struct type_stream_fields *f, struct rdb_id less, bool common);
void type_stream_entry_write(
    uint8_t *to, const struct type_stream_fields *f, struct rdb_id less, bool common);

#endif
