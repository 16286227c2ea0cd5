/* search_key.h - a hash or a JSON document of the region, as the library reads it (ft_source.h).
 *
 * Reading a key here is no use of it: its access clock and the counts of hits stay as they are.
 *
 * Process: any. Locks: the key's shard, from search_key_open to search_key_close.
 */
#ifndef KVSTASH_SEARCH_STORE_SEARCH_KEY_H
#define KVSTASH_SEARCH_STORE_SEARCH_KEY_H

#include "search/index/ft_source.h"
#include "search/store/search_catalog.h"
#include "types/json/type_json.h"

/* It must not be moved while it is open. */
struct search_key {
    struct ft_source source;
    int64_t expiry_ms; /* 0: none. The caller judges it */
    /* search_key.c's own */
    bool is_for_index; /* the caller's to set: a damaged value does not fail its command */
    struct ft_work *work;
    struct type_at value;
    struct type_json json;
    struct string_view field;
    struct buf name_copy, value_copy;
};

uint64_t search_key_position(const struct engine *e, struct ft_text name);
/* NULL: the index's database has no such key of the index's type. */
struct shm_entry_sh *search_key_find(const struct engine *e, const struct search_index *index,
    struct ft_text name, uint64_t position);

/* False: there is no such key, and nothing is to be closed.
 * Fields whose time is over at now_ms are hidden. Want of memory while reading stops the work. */
bool search_key_open(struct search_key *key, const struct engine *e,
    const struct search_index *index, struct ft_text name, uint64_t position, int64_t now_ms,
    struct ft_work *w);
void search_key_close(struct search_key *key);

#endif
