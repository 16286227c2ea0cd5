/* restore_pieces.h - the commands by which a restore sends a large value in pieces.
 *
 * The server copies each request into its log, so one RESTORE needs room for the value twice. Pieces
 * are ordinary commands where these are exact. For all else there is
 *
 *     RESTORE key 0 piece APPEND
 *
 * which adds to the key's value. A server accepts it at any time, because an import of its log sends
 * it too. The value is sound after each piece, so a snapshot may begin anywhere between them.
 * A piece is a row of records. In these, u is a length and s a string of RDB (rdb.h):
 *
 *   stream       u RESTORE_PIECE_CONSUMER, s group, s consumer, u seen ms, u active ms
 *                u RESTORE_PIECE_ACTIVE, s group, s consumer, u 0, u active ms
 *                u RESTORE_PIECE_SENT, s producer, s its id, u ms and u sequence of the entry
 *                u RESTORE_PIECE_IDMP, u seconds, u most ids, u added, u duplicates
 *   JSON         u depth, s text, as lib/json/json_split.h gives them
 *   vector set   s name, s attributes, s code, u range << 32 | norm, u level; for each level u room;
 *                then u links to earlier members, each: u level, s name
 *   time series  one chunk, as files have it (types/series/series_file.h)
 *   count-min,   u width, u depth, u offset in bytes, s counters. The first record gives a table
 *   top-k        of one counter these measures
 *
 * Append-only files hold these commands since 0.10.0.
 */
#ifndef KVSTASH_FORMAT_RESTORE_PIECES_H
#define KVSTASH_FORMAT_RESTORE_PIECES_H

enum restore_piece_record {
    RESTORE_PIECE_CONSUMER,
    RESTORE_PIECE_ACTIVE,
    RESTORE_PIECE_SENT,
    RESTORE_PIECE_IDMP,
};

/* A value is large above this fraction of the region, so that its copies fit into the headroom. */
#define RESTORE_PIECES_PART 64u
#define RESTORE_PIECES_FROM_BYTES (256u << 10) /* and above this size */
#define RESTORE_PIECE_BYTES (64u << 10)
#define RESTORE_HOLE_BYTES 8192u /* so many aligned zeros of a string take no memory in a server */
#define RESTORE_LOG_BYTES 48u    /* of the shortest RESTORE in a log, beside its key and value */

/* The ordinary commands. During a restore, the right to RESTORE a key covers them. */
#define RESTORE_PIECES_COMMANDS                                                                    \
    "exists", "pexpireat", "setrange", "rpush", "sadd", "spexpireat", "zadd", "hset",              \
        "hpexpireat", "xadd", "xsetid", "xtrim", "xdel", "xclaim", "xgroup|create",                \
        "xgroup|createconsumer", "bf.loadchunk", "cf.loadchunk", "armset", "arseek"

#endif
