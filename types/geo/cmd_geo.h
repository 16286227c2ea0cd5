/* cmd_geo.h - the functions of rows_geo.c, in its order. Contract: call/cmd.h.
 */
#ifndef KVSTASH_COMMAND_CMD_GEO_H
#define KVSTASH_COMMAND_CMD_GEO_H

#include "runtime/call/command_row.h"

command_fn cmd_geoadd, cmd_geodist, cmd_geohash, cmd_geopos, cmd_georadius, cmd_georadius_ro,
    cmd_georadiusbymember, cmd_georadiusbymember_ro, cmd_geosearch, cmd_geosearchstore;

#endif
