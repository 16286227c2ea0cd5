/* database_rows.c - inserts rows in the order of their databases (see database_rows.h). */
#include "runtime/config/database_rows.h"

#include <stdio.h>
#include <string.h>

static unsigned
db_of(const void *row)
{
    return *(const unsigned *)row;
}

bool
database_rows_put(void *rows, unsigned *n, unsigned most, const void *row, size_t row_bytes)
{
    char *at = rows;
    const char *end = at + *n * row_bytes;
    while (at < end && db_of(at) < db_of(row))
        at += row_bytes;
    if (at == end || db_of(at) != db_of(row)) {
        if (*n == most)
            return false;
        memmove(at + row_bytes, at, (size_t)(end - at));
        ++*n;
    }
    memcpy(at, row, row_bytes);
    return true;
}

bool
database_rows_fit(unsigned last_db, unsigned databases, char *error, size_t size)
{
    if (last_db < databases)
        return true;
    snprintf(error, size,
        "there is no database %u: name one from 0 to %u, or raise the parameter databases", last_db,
        databases - 1);
    return false;
}
