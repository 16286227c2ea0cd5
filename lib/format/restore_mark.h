/* restore_mark.h - the mark of data that `kvstash-cli restore` has not finished replacing.
 *
 * The tool sets the mark before it deletes the old data, and removes it at the end. A server whose
 * data have the mark answers other clients with -LOADING (runtime/server/restoring.h).
 *
 * The mark is a library of Lua functions, as FUNCTION LOAD stores one. So snapshots, append-only
 * files and replication streams carry it in order with the keys, and Redis and earlier versions
 * load it and pass it on.
 */
#ifndef KVSTASH_FORMAT_RESTORE_MARK_H
#define KVSTASH_FORMAT_RESTORE_MARK_H

/* Files hold these two texts, so they never change. */
#define RESTORE_MARK_NAME "kvstash_unfinished_restore"
#define RESTORE_MARK_CODE                                                                          \
    "#!lua name=" RESTORE_MARK_NAME "\n"                                                           \
    "redis.register_function('" RESTORE_MARK_NAME "', function() return 1 end)"

#endif
