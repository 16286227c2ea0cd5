/* take_slots.h - kvstash-cli take-slots: brings the keys of some slots from another node of a
 * cluster to this one, while both serve.
 *
 * The node's agent runs it for CLUSTER MIGRATION and CLUSTER MIGRATESLOTS. They talk by lines:
 *
 *     copied N      on standard output: so many keys have come; what changes at the other node follows
 *     behind N      so many bytes of that are still to come
 *     near          this node's replicas have the keys, and little is left: may the other node's
 *                   clients wait for the rest?
 *     go | stop     the answer, on standard input
 *     ready         the other node lets clients wait, and this one has all keys: whose slots are they?
 *     done | stop   the answer: they are this node's now; they stay where they are
 *
 * Between `go` and the last answer nobody serves the slots. If none comes, the other node's agent
 * decides.
 *
 * Keys that are left in a slot which another node serves are deleted by the agent of the node that
 * has them (sentinel/node/slots/moves_cleanup.h): here if the slots stay where they are, else
 * there.
 *
 * Process: kvstash-cli. Ends with 0: the slots have moved; 1: they have not, with the reason on
 * standard error; 2: the command line is wrong.
 */
#ifndef KVSTASH_CLI_TAKE_SLOTS_H
#define KVSTASH_CLI_TAKE_SLOTS_H

#include "cli/tool_options.h"

int take_slots_main(const struct tool_options *o, int count, char **ranges);

#endif
