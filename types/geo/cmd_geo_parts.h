/* cmd_geo_parts.h - what the commands on places share: their arguments, members and replies.
 *
 * Locks: the key's shard where a sorted set is given.
 */
#ifndef KVSTASH_COMMAND_CMD_GEO_PARTS_H
#define KVSTASH_COMMAND_CMD_GEO_PARTS_H

#include "types/geo/geo.h"
#include "runtime/call/cmd.h"
#include "runtime/value/type_row.h"

/* Arguments; false: the error reply was written. */
bool cmd_geo_number(struct cmd *c, int i, double *v, const char *error); /* NULL: the usual one */
bool cmd_geo_place(struct cmd *c, int i, struct geo_place *p);           /* longitude, latitude */
bool cmd_geo_unit(struct cmd *c, int i, double *metres);

/* The place that a score stands for; any score does. */
struct geo_place cmd_geo_place_of(double score);
/* The place of a member; false: it is not there. The set may be absent. */
bool cmd_geo_find(const struct type_at *z, const struct resp_arg *member, struct geo_place *p);

void cmd_geo_out_distance(struct cmd *c, double distance);
void cmd_geo_out_place(struct cmd *c, struct geo_place p);

#endif
