/* region_open.h - the region that belongs to the data directory: opened again or made new.
 *
 * A region's file is locked (flock, inherited by all children) as the data directory is (data_dir.h). Which one it is says region_find.h. One
 * that a killed server has left is attached, recovered (in a process of its own, because the master follows no offset) and served on.
 *
 *     data_dir_take -> region_open_look -> (boot.h decides) -> region_open_attach
 *                                                              or region_open_create -> ... loaded ...  -> identity_write
 */
#ifndef KVSTASH_MASTER_REGION_OPEN_H
#define KVSTASH_MASTER_REGION_OPEN_H

#include "master/start/region_find.h"
#include "runtime/config/config.h"
#include "shm/tx/shm_recover.h"

struct region_wish {
    const char *dir;        /* data directory */
    const char *dbfilename;
    unsigned port;          /* of the server, for the region's note of whose it is */
    const char *path;       /* the region's file; NULL: /dev/shm/kvstash-<uid>-<hash of the directory>, or memory without a name */
    bool keep;              /* the next start is to find it, also after an orderly end */
    uint64_t bytes;         /* of a new region; 0: what the machine allows */
    unsigned shards, databases;
    bool shards_given;      /* else many workers get more, and a small region fewer: each needs spans of its own */
    unsigned workers;       /* that it is to have room for, */
    unsigned offloads;      /* and as many for long commands, if it is not small */
    unsigned more_indexers; /* beside the first one */
    enum shm_hugepages hugepages;
    bool cluster;           /* of a new region: the order of its keys; a region of the other one is refused */
    bool nameless;          /* the directory cannot hold an identity: the region is known by its place alone */
};

/* The file that the wish means: where the directory's region is, or is to be. */
bool region_open_path(const struct region_wish *w, char path[256], struct shm_error *e);

/* How many workers can serve with the region; 0: its slots and control page are not as a released version made them. */
unsigned region_open_workers(const struct shm_region *r);

/* Has a region of so many bytes no room for offload workers? Each takes a megabyte of addresses. */
bool region_open_is_small(uint64_t bytes);
/* Bytes of the region that would be made there. */
uint64_t region_open_bytes(const struct region_wish *w, const char *path);

/* Was its creation, or the load into it, cut off? Then it has nothing that the files lack. */
bool region_open_holds_nothing(const struct shm_region *r);
/* What is there; which of the directory's regions it is says *place. Needs the directory's lock. A region that may be served or replaced is mapped,
 * also one without data (NONE: its creation, or the load into it, was cut off). */
bool region_open_look(struct shm_region *r, const struct region_wish *w, struct region_place *place, struct boot_region *found, struct shm_error *e);
/* Recovers the region that was found, in a process of its own. Where that dies it is tried anew, so many times in all; with
 * REGION_OPEN_TRIES the shards of a journal that it dies on are switched off in the end. */
#define REGION_OPEN_TRIES (SHM_FOLLOWS_MAX + 1)
bool region_open_attach(struct shm_region *r, unsigned tries, struct shm_error *e);
/* Could this program attach it while another server runs on it? Changes nothing. */
bool region_open_rehearse(const struct region_wish *w, const struct config_sh *c, struct shm_error *e);
/* Makes a new one, in the place of the one that r has, if any, which is removed. State CREATING. */
bool region_open_create(struct shm_region *r, const struct region_wish *w, const struct region_place *place, struct shm_error *e);
/* Takes the region's file for this process and all that it forks, as long as one of them lives. Waits a little for a server that is dying. */
bool region_open_claim(const struct shm_region *r, struct shm_error *e);

#endif
