/* delete_cluster.h - the passes of kvstash-cli delete over the primaries of a cluster.
 *
 * It finds the primaries with CLUSTER NODES, because CLUSTER SLOTS names neither open slots nor a
 * node that is importing its first one. If the first node is gone, it asks the others.
 *
 * Process: kvstash-cli. Fails: with a sentence in the job's `error`.
 */
#ifndef KVSTASH_CLI_DELETE_CLUSTER_H
#define KVSTASH_CLI_DELETE_CLUSTER_H

#include "cli/delete/delete_scan.h"

struct delete_cluster;

/* first: a node; its login, database and TLS count for all. It must outlive the result. NULL: no
 * memory. */
struct delete_cluster *delete_cluster_create(const struct link_address *first);
void delete_cluster_destroy(struct delete_cluster *c);
/* Makes one pass. With DELETE_DONE, *is_complete says whether no other one is needed. */
enum delete_result delete_cluster_pass(
    struct delete_cluster *c, struct delete_job *job, bool *is_complete);

#endif
