/* identity.h - kvstash.id: whose data a directory holds, and which region had them last.
 *
 * Lines: the lineage of the data, 32 hexadecimal digits, from the directory's first start on and for good; the random seed of the region
 * that was served last, 16 digits; its file's path; "served" from a server's start to its orderly end. So a region of another directory is
 * told from the right one, one that was left behind from the newest, and a region that a killed server left is found wherever the next start
 * looks for it, or missed. Process: master, which holds the directory's lock.
 */
#ifndef KVSTASH_MASTER_IDENTITY_H
#define KVSTASH_MASTER_IDENTITY_H

#include "shm/shm_region.h"

struct identity {
    char lineage[33]; /* "": the directory holds no data yet, and the rest is empty too */
    char region[17];  /* "": not known */
    char path[256];   /* "": not known */
    char served[8];   /* "served": its server has not ended in order, or runs */
};

enum identity_says { IDENTITY_KNOWN, IDENTITY_LEFT_BEHIND, IDENTITY_STRANGE };

/* False: the file is there and cannot be read. It must not be taken for absent: the data would get another lineage. */
bool identity_read(struct identity *id, const char *dir, struct shm_error *e);
/* The region has the directory's data from now on. Durable when it returns; costs nothing if the file says so already.
 * On a full disk it succeeds with a warning, and notes in the region that the next start must know it by its place (call region_find_note first). */
bool identity_write(const struct shm_region *r, const char *dir, struct shm_error *e);
/* Its server ends in order: the region may go, nobody misses it. False: the file cannot be written, which costs a warning at the next start. */
bool identity_ended(const char *dir);
/* What the directory says of a region. */
enum identity_says identity_compare(const struct identity *id, const struct shm_header_sh *h);
/* The lineage in its binary form; false: there is none yet. */
bool identity_lineage(const struct identity *id, uint8_t lineage[16]);

#endif
