/* status.h - writes the JSON for the status page at /: groups and their servers, sentinels, etcd,
 * recent failovers, and warnings.
 *
 * It lists at most STATUS_GROUPS groups, those in trouble first.
 *
 * Process: sentinel. Fails: without memory the buffer is marked as failed (buf_failed).
 */
#ifndef KVSTASH_SENTINEL_STATUS_H
#define KVSTASH_SENTINEL_STATUS_H

#include "lib/base/buf.h"
#include "sentinel/front/elections.h"
#include "sentinel/sentinel.h"

#define STATUS_GROUPS 50u
#define STATUS_REPLICAS 30u /* of a group */
#define STATUS_OTHERS 30u
#define STATUS_ALARMS 20u

void status_write(struct buf *to, struct sentinel *s, const struct elections *elections);

#endif
