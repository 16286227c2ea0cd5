/* persister.h - what the persister's modules share. One thread (file threads see none of it); no locks. */
#ifndef KVSTASH_PERSIST_PERSISTER_H
#define KVSTASH_PERSIST_PERSISTER_H

#include <ev.h>
#include <stdbool.h>

#include "persist/saves.h"
#include "runtime/server/control.h"
#include "runtime/server/engine.h"
#include "runtime/server/heritage.h"

struct aof;
struct feed;
struct reread;
struct dbfile_watch;
struct sync_files;

struct persister {
    const struct heritage *heritage;
    struct ev_loop *loop;
    struct engine engine;
    struct persist_sh *shared;  /* the control page's part */
    int dir;                    /* the data directory, open */
    char dir_path[PARAM_TEXT_MAX];
    int lock;                   /* persister.lock: held as long as a thread of this process lives */
    char append_dir[PARAM_TEXT_MAX], append_name[PARAM_TEXT_MAX]; /* appenddirname, appendfilename */
    struct aof *aof;
    struct feed *feed;
    int memory;                 /* the file of that copy, if it can lie nowhere else; -1: it lies in the data directory */
    bool copies;                /* a full copy for followers is being made, and has its cut (full_sync_save.c) */
    struct reread *reread;
    struct dbfile_watch *watch;
    struct sync_files *sync_files;
    struct snapshot *snapshot;
    struct saves saves;
    bool draining;              /* the master has ordered the end */
    bool recovered;             /* the master and all workers are dead, and the workers' journals finished */
    ev_io orders, wake, aof_written, aof_synced;
    ev_timer again, drain;      /* a turn in a millisecond; looks at the server's end */
    ev_timer cron;
    ev_prepare before_wait;
    ev_check after_wait;
};

#endif
