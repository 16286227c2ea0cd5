/* search_suspects.h - sets aside a document that kills each process which indexes it.
 *
 * Its record stays in the list after a death, so the next process would die of it too, without end.
 * Therefore a process names the document that it works on, and its successor counts the death
 * against that document. After three deaths in a row the document is an indexing failure: it stays
 * out of the index until its key is written again.
 *
 * Process: all that index. Locks: none; a race loses a count at worst. Crash: a start clears all.
 */
#ifndef KVSTASH_SEARCH_STORE_SEARCH_SUSPECTS_H
#define KVSTASH_SEARCH_STORE_SEARCH_SUSPECTS_H

#include "search/store/search_catalog.h"

#define SEARCH_SET_ASIDE "Three processes died while indexing this key, so it is left out"

/* Names a key of an index; never 0. `position` is the key's. */
uint64_t search_suspect(const struct search_index *index, uint64_t position);
/* The process works on this document from now on; 0: on none. */
void search_suspects_enter(struct engine *e, uint64_t suspect);
/* For a slot's new owner: counts the death of the last one. */
void search_suspects_inherit(struct engine *e);
bool search_suspects_is_set_aside(const struct engine *e, uint64_t suspect);
/* The document, or its failure, has been published. */
void search_suspects_forget(struct engine *e, uint64_t suspect);

#endif
