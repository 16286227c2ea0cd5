/* database_rows.h - the sorted arrays of parameters that have one row for each database.
 *
 * Process: all. Locks: none.
 */
#ifndef KVSTASH_CONFIG_DATABASE_ROWS_H
#define KVSTASH_CONFIG_DATABASE_ROWS_H

#include <stdbool.h>
#include <stddef.h>

/* Copies `row` into the *n sorted rows, where it replaces an earlier one for its database. Each row
 * is a struct that begins with `unsigned db`. False: that would make more than `most` rows. */
bool database_rows_put(void *rows, unsigned *n, unsigned most, const void *row, size_t row_bytes);
/* Does a server with so many databases have that of the last row? Otherwise this writes a sentence
 * into `error`, which has room for `size` bytes. */
bool database_rows_fit(unsigned last_db, unsigned databases, char *error, size_t size);

#endif
