/* status.h - what the page at / shows, as JSON: groups with their members, sentinels, the engine, the
 * last changes of leaders, and sentences about what somebody should look at.
 *
 * At most STATUS_GROUPS groups are told, those in trouble first.
 *
 * Process: sentinel. Fails: a buffer without memory has failed (buf_failed).
 */
#ifndef KVSTASH_SENTINEL_STATUS_H
#define KVSTASH_SENTINEL_STATUS_H

#include "lib/base/buf.h"
#include "sentinel/sentinel.h"

#define STATUS_GROUPS 50u
#define STATUS_REPLICAS 30u /* of a group */
#define STATUS_OTHERS 30u
#define STATUS_ALARMS 20u

void status_write(struct buf *to, struct sentinel *s);

#endif
