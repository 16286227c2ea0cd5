/* exec_limits.h - refuses requests, and the writes of scripts, when memory is short (-OOM) or files
 * cannot be written (-MISCONF). Each refusal is counted (refusals.h).
 *
 * Process: workers. Locks: none.
 */
#ifndef KVSTASH_EXEC_EXEC_LIMITS_H
#define KVSTASH_EXEC_EXEC_LIMITS_H

#include <stdbool.h>
#include <stddef.h>

struct engine;

/* Does a failed snapshot make this server refuse writes? */
bool exec_needs_saves(const struct engine *e);
/* Are writes refused because snapshots or the log fail, the server is a replica, or it has too few
 * replicas? *text gets the error with its '-', which the caller replies. */
bool exec_refuses_writes(struct engine *e, char *text, size_t room);
/* The same for the script that this command runs; `kvstash-cli move` also blocks its writes. */
struct cmd;
bool exec_refuses_script_writes(const struct cmd *c, char *text, size_t room);
/* The same for reads: is the link to the primary down, and may stale data not be served? */
bool exec_refuses_stale(struct engine *e, char *text, size_t room);

struct command_request;
/* The same, if a script's command would store in a database that is above its limit and cannot
 * evict. Without r->row the question is about any write in r->db. */
bool exec_refuses_database(
    struct engine *e, const struct command_request *r, char *text, size_t room);

#endif
