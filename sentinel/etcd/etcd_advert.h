/* etcd_advert.h - publishes whether this sentinel can run an etcd member, and detects duplicate
 * sentinel IDs.
 *
 * Each sentinel writes this into its own key in etcd, and reads it from the others' keys: "engine":
 * {"relays", "reaches", "unfit", "machine", "run", "runs_ms", "domain", "version"}. Only 0.10.0
 * reads "relays", which is always true.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_ETCD_ADVERT_H
#define KVSTASH_SENTINEL_ETCD_ADVERT_H

#include <jansson.h>

#include "sentinel/sentinel.h"

/* Is this sentinel unable or unwilling to run a member for now (etcd_members.c)? */
bool advert_is_unfit(const struct sentinel *s);
/* The kernel's boot ID; "": unknown. */
const char *advert_boot_id(void);
/* All fields but "runs_ms", whose change is no reason to write the heartbeat. */
json_t *advert_build(const struct sentinel *s);
void advert_add_uptime(const struct sentinel *s, json_t *heartbeat);
void advert_read(struct other_sentinel *o, const json_t *value);
/* Checks this sentinel's own key. If a sentinel with the same ID and a longer uptime wrote it, this
 * one must take a new ID. */
void advert_check_own(const struct sentinel *s, const json_t *value);
/* Handles a message from a sentinel with the same ID at this address, as after a machine or its
 * image was copied. One of the two takes a new ID: the one that has no etcd yet, or that had the
 * other's address before and so is the copy. If neither does for some time, the one with the higher
 * address does. */
void advert_duplicate_id(const struct sentinel *s, const char *ip, int port);

#endif
