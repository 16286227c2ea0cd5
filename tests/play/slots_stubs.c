/* slots_stubs.c - stubs for the functions that agents call and test_slots does not simulate (see
 * slots.h).
 */
#include <stdlib.h>

#include "lib/base/conf/conf.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/etcd/etcd_discovery.h"
#include "sentinel/etcd/etcd_transport.h"
#include "sentinel/front/cmd.h"
#include "sentinel/front/config_save.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/watch.h"
#include "sentinel/node/membership/discovery.h"
#include "sentinel/node/membership/listed_nodes.h"
#include "sentinel/node/slots/empty_primary.h"
#include "sentinel/node/slots/libraries.h"
#include "sentinel/node/health/down.h"
#include "sentinel/node/slots/moves.h"
#include "sentinel/node/node_address.h"
#include "sentinel/node/membership/node_join.h"
#include "sentinel/node/slots/stray_keys.h"
#include "sentinel/node/tasks/tasks_own.h"
#include "sentinel/tls.h"

/* ---- stubs that do nothing ------------------------------------------------------------------- */

#define ANSWERS(type, name, value, ...)                                                            \
    type name(__VA_ARGS__)                                                                         \
    {                                                                                              \
        return value;                                                                              \
    }
#pragma GCC diagnostic ignored "-Wunused-parameter"

ANSWERS(SSL_CTX *, tls_any, NULL, const struct sentinel *s)
ANSWERS(const char *, etcd_members_wait_reason, NULL, const struct sentinel *s)
ANSWERS(bool, down_has_successor, false, const struct sentinel *s, const struct stored_node *n)
ANSWERS(
    const char *, libraries_copy_from, "", struct sentinel *s, const char *group, int64_t since_ms)
ANSWERS(bool, moves_has, false, const struct sentinel *s, unsigned slot)
ANSWERS(bool, config_save_text, true, const char *path, const struct buf *text)
ANSWERS(void, peer_keep_login, , struct peer *p, peer_login *log_in, void *arg)
ANSWERS(void, etcd_members_stay, , struct sentinel *s)
ANSWERS(void, tasks_catalog_end, , struct sentinel *s)
ANSWERS(void, tasks_users_end, , struct sentinel *s)
ANSWERS(void, empty_primary_note_delslots, , struct sentinel *s)
ANSWERS(void, empty_primary_note_map, , struct sentinel *s)
ANSWERS(void, ev_timer_stop, , struct ev_loop *loop, ev_timer *timer)
ANSWERS(void, ev_io_start, , struct ev_loop *loop, ev_io *io)
ANSWERS(void, ev_io_stop, , struct ev_loop *loop, ev_io *io)

/* ---- stubs that no play may reach ------------------------------------------------------------ */

#define ABORTS(type, name, ...)                                                                    \
    type name(__VA_ARGS__)                                                                         \
    {                                                                                              \
        abort();                                                                                   \
    }

ABORTS(char *, conf_load, const char *path, size_t *n, char error[CONF_ERROR_MAX])
ABORTS(const struct endpoint *, group_primary_address, const struct group *g)
ABORTS(void, sentinel_make_id, char id[SENTINEL_ID + 1])
ABORTS(void, watch_request_info, struct member *m)
ABORTS(void, node_join, struct sentinel *s)
ABORTS(void, node_address_learn, struct sentinel *s, const char *other_ip)
ABORTS(void, node_begin_leave, struct sentinel *s, bool with_slots)
ABORTS(const char *, node_enter, struct sentinel *s, struct stored_map *r, void *arg)
ABORTS(bool, etcd_cluster_create, struct sentinel *s)
ABORTS(bool, etcd_cluster_join, struct sentinel *s, const struct resp_value *told)
ABORTS(bool, etcd_cluster_is_same, const struct sentinel *s, const struct resp_value *told)
ABORTS(void, transport_decode, struct sentinel *s, const char *text)
ABORTS(const char *, etcd_discovery_field, const struct resp_value *map, const char *name)
ABORTS(void, cmd_etcd, struct client *c, const struct request *q)
ABORTS(void, discovery_add, struct sentinel *s, const char *host, int port)
ABORTS(void, discovery_answer, struct client *c, const struct request *q)
ABORTS(void, discovery_answer_members, struct client *c, const struct request *q)
ABORTS(void, listed_nodes_answer_who, struct client *c, const struct request *q)
ABORTS(void, moves_answer_take, struct client *c, const struct request *q)
ABORTS(void, moves_answer_leaves, struct client *c, const struct request *q)
ABORTS(bool, stray_keys_are_counted, struct sentinel *s, int64_t since_ms)
ABORTS(bool, stray_keys_are_in, const struct sentinel *s, const struct slot_set *slots)
ABORTS(void, tasks_planned_stop, struct sentinel *s)
ABORTS(void, tasks_bump_epoch, struct sentinel *s)
ABORTS(void, tasks_catalog, struct sentinel *s)
ABORTS(void, tasks_users, struct sentinel *s)
ABORTS(void, tasks_failover, struct sentinel *s)
ABORTS(void, tasks_forget, struct sentinel *s)
ABORTS(void, tasks_meet, struct sentinel *s)
ABORTS(void, tasks_migrate, struct sentinel *s)
ABORTS(void, tasks_replicate, struct sentinel *s)
ABORTS(void, tasks_reset, struct sentinel *s)
ABORTS(void, tasks_reset_copy, struct sentinel *s)
ABORTS(void, tasks_save, struct sentinel *s)
ABORTS(void, tasks_set_epoch, struct sentinel *s)
