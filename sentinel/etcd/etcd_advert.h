/* part.h - what sentinels tell each other of the part that they could have in the engine.
 *
 * Each has it in its own key there, as "engine": {"relays", "reaches", "unfit", "machine", "run", "runs_ms",
 * "domain"}. Earlier versions have none, or without the last three or the last one.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_ETCD_ADVERT_H
#define KVSTASH_SENTINEL_ETCD_ADVERT_H

#include <jansson.h>

#include "sentinel/sentinel.h"

/* Can no member run here for now (grow.c)? */
bool advert_is_unfit(const struct sentinel *s);
/* The id that this machine's kernel took when it started; "": not known. */
const char *advert_boot_id(void);
json_t *advert_build(const struct sentinel *s);
void advert_read(struct other_sentinel *o, const json_t *value);
/* Of the own key: has another sentinel written it, which has the same ID and runs for longer? */
void advert_check_own(const struct sentinel *s, const json_t *value);
/* A sentinel with the own ID speaks from this address, as after a machine or its image was copied. One of the two takes
 * a new ID: who has no engine yet, or was at that address before, and so is the copy. If neither does for some time, the
 * one with the higher address. */
void advert_duplicate_id(const struct sentinel *s, const char *ip, int port);

#endif
