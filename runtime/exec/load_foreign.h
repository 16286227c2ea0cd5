/* load_foreign.h - recognizes data in a valid snapshot or log that kv-stash cannot load: keys and
 * other data of missing modules and types, values beyond a limit, and commands that it cannot run.
 *
 * Each stops the load, unless rdb-skip-unknown or rdb-skip-modules lets the loader leave it out. A
 * replica then leaves out the later writes too.
 *
 * Process: loaders, the persister, the replicator. Locks: none.
 */
#ifndef KVSTASH_EXEC_LOAD_FOREIGN_H
#define KVSTASH_EXEC_LOAD_FOREIGN_H

#include "lib/format/rdb_in.h"
#include "lib/resp/resp_parse.h"

/* A format for the module's name. */
#define LOAD_FOREIGN_REMEDY                                                                        \
    "load it with redis-server, or skip this module's data with rdb-skip-modules %s, or that of "  \
    "all modules with rdb-skip-unknown yes"
/* The same for a command. */
#define LOAD_FOREIGN_COMMAND_REMEDY                                                                \
    "run BGREWRITEAOF on the server that wrote the file and start with the result, or accept the " \
    "loss with rdb-skip-modules %s, or of all such commands with rdb-skip-unknown yes"

struct load_foreign {
    char module[16]; /* its name for rdb-skip-modules */
    char alias[16];  /* that of the module's type, which rdb-skip-modules takes too; or "" */
    char type[48];   /* for messages: "TSDB-TYPE of the module timeseries" */
    char why[128];   /* a sentence */
};

/* Is the key that was just read unsupported? Then *f describes it. */
bool load_foreign_key(const struct rdb_in *in, struct load_foreign *f);
/* The same for a module's auxiliary record. An empty one does not count, because nothing is lost
 * with it. */
bool load_foreign_aux(const struct rdb_in *in, struct load_foreign *f);
/* Is a write lost with this command of a log, which has failed, or could not be run (error is NULL)?
 * Then *f describes it. If f->type is not empty, argv[1] is the key; f->why is empty unless it says
 * more than the error. A command that fails on every server does not count, such as a RESTORE with a
 * wrong checksum or a write to a key of another type: Redis starts with such a log. */
bool load_foreign_command(const struct resp_request *q, const char *error, struct load_foreign *f);
/* Does the command, which has not run, restore a value that cannot be read? */
bool load_foreign_restore(const struct resp_request *q, struct load_foreign *f);
/* Does this unknown command belong to a type or a module that kv-stash lacks as a whole? *f
 * describes it in any case. */
bool load_foreign_lacks(const struct resp_request *q, struct load_foreign *f);
/* Is its module or its alias among these names, in any case, with blanks or commas between them? */
bool load_foreign_is_named(const struct load_foreign *f, const char *modules);

#endif
