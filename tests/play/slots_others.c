/* slots_others.c - what the agents' modules call besides (see slots.h). What no play comes to ends it. */
#include <stdlib.h>

#include "lib/base/conf/conf.h"
#include "sentinel/engine/engine.h"
#include "sentinel/engine/grow.h"
#include "sentinel/engine/others.h"
#include "sentinel/engine/way.h"
#include "sentinel/front/cmd.h"
#include "sentinel/front/save.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/watch.h"
#include "sentinel/node/membership/discovery.h"
#include "sentinel/node/membership/listed.h"
#include "sentinel/node/slots/emptied.h"
#include "sentinel/node/slots/libraries.h"
#include "sentinel/node/health/down.h"
#include "sentinel/node/slots/moves.h"
#include "sentinel/node/node_address.h"
#include "sentinel/node/membership/node_join.h"
#include "sentinel/node/slots/strays.h"
#include "sentinel/node/tasks/tasks_own.h"
#include "sentinel/tls.h"

/* ---- nothing to say or do -------------------------------------------------------------------- */

#define ANSWERS(type, name, value, ...)                                                            \
    type name(__VA_ARGS__)                                                                         \
    {                                                                                              \
        return value;                                                                              \
    }
#pragma GCC diagnostic ignored "-Wunused-parameter"

ANSWERS(SSL_CTX *, tls_any, NULL, const struct sentinel *s)
ANSWERS(const char *, grow_trouble, NULL, const struct sentinel *s)
ANSWERS(bool, down_has_successor, false, const struct sentinel *s, const struct roster_node *n)
ANSWERS(
    const char *, libraries_copy_from, "", struct sentinel *s, const char *group, int64_t since_ms)
ANSWERS(bool, moves_has, false, const struct sentinel *s, unsigned slot)
ANSWERS(bool, save_text, true, const char *path, const struct buf *text)
ANSWERS(void, peer_keep_login, , struct peer *p, peer_login *log_in, void *arg)
ANSWERS(void, grow_stay, , struct sentinel *s)
ANSWERS(void, tasks_catalog_end, , struct sentinel *s)
ANSWERS(void, tasks_users_end, , struct sentinel *s)
ANSWERS(void, emptied_by_order, , struct sentinel *s)
ANSWERS(void, emptied_look, , struct sentinel *s)
ANSWERS(void, ev_timer_stop, , struct ev_loop *loop, ev_timer *timer)
ANSWERS(void, ev_io_start, , struct ev_loop *loop, ev_io *io)
ANSWERS(void, ev_io_stop, , struct ev_loop *loop, ev_io *io)

/* ---- no play comes here ---------------------------------------------------------------------- */

#define ABORTS(type, name, ...)                                                                    \
    type name(__VA_ARGS__)                                                                         \
    {                                                                                              \
        abort();                                                                                   \
    }

ABORTS(char *, conf_load, const char *path, size_t *n, char error[CONF_ERROR_MAX])
ABORTS(const struct endpoint *, group_leader, const struct group *g)
ABORTS(void, sentinel_make_id, char id[SENTINEL_ID + 1])
ABORTS(void, watch_ask, struct member *m)
ABORTS(void, node_join, struct sentinel *s)
ABORTS(void, node_learn, struct sentinel *s, const char *other_ip)
ABORTS(void, node_part, struct sentinel *s, bool with_slots)
ABORTS(const char *, node_enter, struct sentinel *s, struct roster *r, void *arg)
ABORTS(bool, engine_begin, struct sentinel *s)
ABORTS(bool, engine_enter, struct sentinel *s, const struct resp_value *told)
ABORTS(bool, engine_is_same, const struct sentinel *s, const struct resp_value *told)
ABORTS(void, way_read, struct sentinel *s, const char *text)
ABORTS(const char *, others_text, const struct resp_value *map, const char *name)
ABORTS(void, cmd_engine, struct client *c, const struct request *q)
ABORTS(void, discovery_add, struct sentinel *s, const char *host, int port)
ABORTS(void, discovery_answer, struct client *c, const struct request *q)
ABORTS(void, discovery_answer_members, struct client *c, const struct request *q)
ABORTS(void, listed_answer_who, struct client *c, const struct request *q)
ABORTS(void, moves_answer_take, struct client *c, const struct request *q)
ABORTS(void, moves_answer_leaves, struct client *c, const struct request *q)
ABORTS(bool, strays_are_counted, struct sentinel *s, int64_t since_ms)
ABORTS(bool, strays_are_in, const struct sentinel *s, const struct slot_set *slots)
ABORTS(void, tasks_away, struct sentinel *s)
ABORTS(void, tasks_bump_epoch, struct sentinel *s)
ABORTS(void, tasks_catalog, struct sentinel *s)
ABORTS(void, tasks_users, struct sentinel *s)
ABORTS(void, tasks_failover, struct sentinel *s)
ABORTS(void, tasks_forget, struct sentinel *s)
ABORTS(void, tasks_meet, struct sentinel *s)
ABORTS(void, tasks_migrate, struct sentinel *s)
ABORTS(void, tasks_replicate, struct sentinel *s)
ABORTS(void, tasks_reset, struct sentinel *s)
ABORTS(void, tasks_save, struct sentinel *s)
ABORTS(void, tasks_set_epoch, struct sentinel *s)
