/* command_reach.h - which databases a command of a log touches.
 *
 * Nearly all touch the one that the log had selected. The others have to keep their place among the commands of other databases, and a filter
 * by databases has to judge them by all that they touch. A script is taken to touch the data of its own database, but may select others.
 */
#ifndef KVSTASH_CLI_COMMAND_REACH_H
#define KVSTASH_CLI_COMMAND_REACH_H

#include "cli/transfer/item.h"

struct command_reach {
    bool beyond;    /* it may touch more than the database that was selected */
    bool all;       /* it touches all there are */
    uint64_t db[2]; /* else these; both are the same if it is one */
};

struct command_reach command_reach(const struct item *item);

#endif
