/* search_catalog.h - which indexes there are: their definitions in the region, and each process's
 * parsed copy of them.
 *
 * A definition is a list of commands in RESP: FT.CREATE, and then any FT.ALTER, FT.SYNUPDATE and
 * FT.ALIASADD. That is also its form in snapshots. In the region it may also have "SINCE stamp",
 * for the synonyms behind it. When the root's version has changed, a process parses the commands
 * that were appended, or else all of them again.
 *
 * Process: all that write or search. Locks: any shard's to read, all shards' and a transaction to
 * change. Crash: class T. Fails: false with tx.want.
 */
#ifndef KVSTASH_SEARCH_STORE_SEARCH_CATALOG_H
#define KVSTASH_SEARCH_STORE_SEARCH_CATALOG_H

#include "search/index/ft_schema.h"
#include "search/store/search_shared.h"

#define SEARCH_INDEXES_MAX 4096u

/* A process's copy of one definition. It lasts until the next refresh, or while it is retained. */
struct search_index {
    /* NULL once a refresh has found the index dropped or changed. Follow it only under a lock, and
     * after a refresh under that lock. */
    struct shm_search_index_sh *sh;
    uint64_t id, revision, ordinal;
    unsigned db;
    struct ft_text name;
    struct ft_text *aliases;
    size_t alias_count;
    struct ft_schema *schema;
    struct buf definition; /* the commands that it was made from */
    /* definitions_digest of them, and of all but the aliases: the same on all nodes of a cluster */
    uint64_t digest, checksum;
    /* What this process owes the index (search_upkeep.h). */
    unsigned noted;     /* keys that it has noted since it last caught up */
    bool has_published; /* so small segments may be due for a merge */
    /* The indexer's: when it first saw this generation. */
    uint64_t seen_generation;
    int64_t seen_ns;
    unsigned references;
    struct ft_work memory; /* of the name and the aliases */
};

struct search_catalog {
    uint64_t version; /* of the root that it is a copy of; 0: there was none */
    struct search_index **indexes;
    size_t count;
    bool owes; /* some index has `noted` or `has_published` worth a look */
};

/* Makes e->search a copy of what the region has. The caller holds this shard. Each change of an
 * index begins with this call, so it also names the payer from now on: no database. */
bool search_catalog_refresh(struct engine *e, unsigned shard);
/* Refreshes, and tells whether the index is still as it was. The caller holds the home shard. False
 * without tx.want: it is not. */
bool search_catalog_has(struct engine *e, const struct search_index *index);
void search_catalog_close(struct engine *e);

/* These look into the copy. NULL: the database has no such index, or no such alias. */
struct search_index *search_catalog_find(const struct engine *e, unsigned db, struct ft_text name);
struct search_index *search_catalog_find_alias(
    const struct engine *e, unsigned db, struct ft_text alias);

/* A further copy, which is not the catalog's; the caller releases it. NULL: no private memory. */
struct search_index *search_catalog_parse(const struct engine *e, struct shm_search_index_sh *sh);
void search_index_retain(struct search_index *index);
void search_index_release(struct search_index *index);
/* SHM_TYPE_HASH or SHM_TYPE_JSON. */
unsigned search_index_type(const struct search_index *index);

/* ---- changes; a refresh shows them in the copy ---- */

/* Adds an index whose walk has yet to begin. `words` are those behind the name of FT.CREATE, and
 * `schema` is what they say. The caller has refreshed the catalog. */
bool search_catalog_create(struct engine *e, unsigned db, const struct ft_schema *schema,
    const struct resp_arg *words, size_t n);
/* Appends a command to the definition. `words` are those behind the command's name. */
bool search_catalog_extend(struct engine *e, const struct search_index *index, const char *command,
    const struct resp_arg *words, size_t n);
/* Synonyms that are added next with SKIPINITIALSCAN hold only for keys that are written later. */
bool search_catalog_mark_time(struct engine *e, const struct search_index *index);
bool search_catalog_remove_alias(
    struct engine *e, const struct search_index *index, struct ft_text alias);
bool search_catalog_drop(struct engine *e, const struct search_index *index);
bool search_catalog_drop_database(struct engine *e, unsigned db);
/* Replaces each index of the database by an empty one with the same definition. */
bool search_catalog_empty_database(struct engine *e, unsigned db);
bool search_catalog_swap_databases(struct engine *e, unsigned a, unsigned b);

/* ---- definitions as text ---- */

/* Gets one command. False ends the loop. */
typedef bool search_command_fn(void *arg, int argc, const struct resp_arg *argv);
/* False: fn returned false, the text is not whole commands, or private memory is short. */
bool search_commands_each(struct ft_text text, search_command_fn *fn, void *arg);
/* Appends the definition as snapshots have it. False: private memory is short. */
bool search_definition_export(
    const struct shm_region *r, const struct shm_search_index_sh *sh, struct buf *out);

static inline struct ft_text
search_text(const struct resp_arg *word)
{
    return (struct ft_text){word->data, word->len};
}

#endif
