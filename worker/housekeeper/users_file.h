/* users_file.h - with acl-replicate, saves the current ACL users in kvstash.users.
 *
 * The master starts with that file (master/settings/replicated_users.h), so its users can log in
 * while the data load, and stay when a backup replaces the data.
 *
 * Without the setting the file gets the ending ".old", so that deleted users do not come back when
 * somebody turns the setting on again. When a change replaces all users at once (ACL LOAD, or a
 * primary's list), the housekeeper saves the former users in kvstash.users.old too. Turning the
 * setting off first renames that file to kvstash.users.older.
 *
 * Process: housekeeper; a thread writes, because writers may be waiting for memory. Locks: CHANNELS
 * (shm_lock.h), which also guards the users. Crash: a new file replaces the old one when it is
 * whole; a successor writes again. Fails: logged, and tried again every few seconds; a client that
 * waits gets an error.
 */
#ifndef KVSTASH_HOUSEKEEPER_USERS_FILE_H
#define KVSTASH_HOUSEKEEPER_USERS_FILE_H

#include <pthread.h>

#include "runtime/config/param.h"
#include "runtime/server/engine.h"

/* All zeros at first. */
struct users_file {
    bool is_retired; /* since the setting was last on */
    bool has_thread;
    pthread_t thread;
    int64_t failed_ms; /* 0: the last write has succeeded */
    /* ---- the thread owns these while it runs ---- */
    const struct engine *engine;
    char dir[PARAM_TEXT_MAX];
    struct buf list;   /* the users as last seen; empty: none since the setting was turned on */
    struct buf former; /* a replaced list that is yet to be written */
    uint64_t changes;
    int error;
};

void users_file_turn(struct users_file *f, struct engine *e);
/* Before the process ends: returns when the file has the last change. */
void users_file_close(struct users_file *f, struct engine *e);

#endif
