/* series_file.h - time series in RDB files and DUMP payloads: the module's value TSDB-TYPE.
 *
 * u is a number, d a double, s a string (runtime/value/type_module.h):
 *
 *   s key | u retention | u chunk size | u 1 plain, 2 compressed | u, d newest sample
 *   u samples | u policy | u has a source [s its name] | from version 8: u, d of IGNORE
 *   u labels, each: s name, s value
 *   u rules, each: s destination, u duration, u align, u aggregator, u open bucket (2^64 - 1:
 * none),       from version 9: u it has values | the aggregator's state
 *   u chunks, at least one, each
 *       plain:      u first time, u samples, u bytes, s the samples, 16 bytes each
 *       compressed: u bytes, u samples, u bits, u first value, u first time, u last time,
 *                   u last step, u last value, u leading, u trailing, s the bits (gorilla.h)
 *
 *   state of   min, max, range          d max, d min
 *              sum, last, the counts    d
 *              avg                      d sum, d count, u the first is the mean
 *              first                    d, u is empty
 *              std, var                 d sum, d sum of squares, u count
 *              twa                      d area, u time and d value of the last sample, u start,
 *                                       u end, u first time, u last time, u is the first bucket,
 *                                       u samples with the one before the bucket, u 0
 *
 * Every Redis 8 reads version 8. Version 9 came with NaN in Redis 8.6, and is written only if the
 * value needs it.
 *
 * Process: workers, persister, loaders. Locks: the value's. Source: files of Redis 8.8.
 */
#ifndef KVSTASH_TYPES_SERIES_FILE_H
#define KVSTASH_TYPES_SERIES_FILE_H

#include "runtime/value/type_row.h"

enum series_file_version { SERIES_FILE_IGNORE = 8, SERIES_FILE_NAN = 9 };
enum series_file_chunks { SERIES_FILE_PLAIN = 1, SERIES_FILE_COMPRESSED = 2 };
#define SERIES_FILE_NO_BUCKET UINT64_MAX

/* The row's functions for reading (series_file_in.c). The row is in series_file_out.c. */
bool series_file_take(struct type_take *t, const struct rdb_piece *p);
const char *series_file_exceeds(struct rdb_read *r, unsigned version);

#endif
