/* ft_field.h - reads one field of a schema: its name, its type and its options. */
#ifndef KVSTASH_SEARCH_INDEX_FT_FIELD_H
#define KVSTASH_SEARCH_INDEX_FT_FIELD_H

#include "search/base/ft_args.h"
#include "search/index/ft_schema.h"

/* The field is zero but for its numbers, and a word is left. Its texts are copied into the
 * memory of a->work. */
bool ft_field_read(struct ft_field *f, bool on_json, struct ft_args *a);

#endif
