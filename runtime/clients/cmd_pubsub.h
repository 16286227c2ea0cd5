/* cmd_pubsub.h - the functions of rows_pubsub.c, in its order. Contract: call/cmd.h.
 */
#ifndef KVSTASH_CLIENTS_CMD_PUBSUB_H
#define KVSTASH_CLIENTS_CMD_PUBSUB_H

#include "runtime/call/command_row.h"

/* KVSTASH PUBLISH and SPUBLISH: from another node of the cluster. */
command_fn cmd_kvstash_publish, cmd_kvstash_spublish;

command_fn cmd_psubscribe, cmd_publish, cmd_pubsub_channels, cmd_pubsub_numpat, cmd_pubsub_numsub,
    cmd_pubsub_shardchannels, cmd_pubsub_shardnumsub, cmd_punsubscribe, cmd_spublish,
    cmd_ssubscribe, cmd_subscribe, cmd_sunsubscribe, cmd_unsubscribe;

#endif
