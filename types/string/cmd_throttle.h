/* cmd_throttle.h - CL.THROTTLE, the rate limiter of redis-cell and Dragonfly. */
#ifndef KVSTASH_TYPES_CMD_THROTTLE_H
#define KVSTASH_TYPES_CMD_THROTTLE_H

#include "runtime/call/command_row.h"

command_fn cmd_throttle;

#endif
