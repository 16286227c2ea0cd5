/* listed_nodes.c - see listed_nodes.h. */
#include "sentinel/node/membership/listed_nodes.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/front/client.h"
#include "sentinel/lines.h"
#include "sentinel/need.h"
#include "sentinel/node/own_server.h"
#include "sentinel/route.h"

#define COUNT_MS 500  /* between two checks whether the server has keys */
#define VALID_MS 5000 /* an answer counts for so long; nodes ask each second */
#define REPEAT_MS 60000

void
listed_nodes_open(struct sentinel *s)
{
    struct listed_nodes *l = s->node->listed = need(sizeof *l);
    l->self = -1;
}

void
listed_nodes_close(struct sentinel *s)
{
    struct listed_nodes *l = s->node->listed;
    free(l->text);
    free(l->list.nodes);
    free(l->answers);
    free(l);
}

bool
listed_nodes_set(struct sentinel *s, const char *text)
{
    struct listed_nodes *l = s->node->listed;
    struct node_list list;
    l->is_stale = true; /* the same file may also have changed the node's host name */
    if (strcmp(l->text ?: "", text) == 0)
        return true;
    if (node_list_read(&list, text))
        return false;
    free(l->list.nodes);
    free(l->answers);
    need_replace(&l->text, text);
    l->list = list;
    l->answers = need((list.count + 1) * sizeof *l->answers);
    l->self = -1;
    return true;
}

void
listed_nodes_log(struct sentinel *s, const char *format, ...)
{
    struct listed_nodes *l = s->node->listed;
    char line[sizeof l->logged];
    va_list args;
    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    if (strcmp(line, l->logged) == 0 && clock_ms() - l->logged_ms < REPEAT_MS)
        return;
    memcpy(l->logged, line, sizeof line);
    l->logged_ms = clock_ms();
    log_notice("%s", line);
}

/* ---- entries and nodes ----------------------------------------------------------------------- */

int
listed_nodes_bus(const struct sentinel *s, unsigned place)
{
    return s->node->listed->list.nodes[place].bus ?: s->node->self.bus;
}

static bool
is_only_one_on_host(const struct node_list *list, unsigned place)
{
    for (unsigned i = 0; i < list->count; i++)
        if (i != place && strcasecmp(list->nodes[i].host, list->nodes[place].host) == 0)
            return false;
    return true;
}

/* The cluster map has no ports for a node whose address another one has taken. */
bool
listed_nodes_match(const struct sentinel *s, unsigned place, const struct stored_node *n)
{
    const struct node_list *list = &s->node->listed->list;
    const char *host = list->nodes[place].host;
    if (strcasecmp(host, n->host) != 0 && strcasecmp(host, n->ip) != 0)
        return false;
    return n->bus ? n->bus == listed_nodes_bus(s, place) : is_only_one_on_host(list, place);
}

static bool
is_own_entry(const struct sentinel *s, unsigned place)
{
    struct stored_node self = s->node->self;
    if (!s->node->announces_ip && !route_source(s->node->listed->list.nodes[place].host, self.ip))
        self.ip[0] = '\0';
    return listed_nodes_match(s, place, &self);
}

static void
find_own_entry(struct sentinel *s)
{
    struct listed_nodes *l = s->node->listed;
    l->is_stale = false;
    l->sought_ms = clock_ms();
    l->self = -1;
    for (unsigned i = 0; i < l->list.count && l->self < 0; i++)
        if (is_own_entry(s, i))
            l->self = (int)i;
    if (l->list.count > 0 && l->self < 0)
        listed_nodes_log(s,
            "cluster-members does not list this node with its cluster port %d, so it will not join "
            "automatically: list its address, or set cluster-announce-hostname to its name",
            s->node->self.bus);
}

/* ---- the state of each node ------------------------------------------------------------------ */

static void
take_keys(void *arg, const struct resp_value *v)
{
    struct listed_nodes *l = ((struct sentinel *)arg)->node->listed;
    size_t len;
    if (v->type != RESP_BULK || lines_number(v->text, "loading"))
        l->keys = LISTED_SILENT;
    else
        l->keys = lines_value(v->text, "db0", &len) ? LISTED_HAS_KEYS : LISTED_EMPTY;
}

void
listed_nodes_turn(struct sentinel *s)
{
    struct listed_nodes *l = s->node->listed;
    struct peer *server = own_server_peer(s);
    /* the machine may get the listed address only after this start */
    if (l->is_stale || (l->self < 0 && clock_ms() - l->sought_ms > VALID_MS))
        find_own_entry(s);
    if (l->self < 0 || s->node->state != NODE_ALONE || !server) {
        l->keys = LISTED_SILENT;
    } else if (peer_pending(server) == 0 && clock_ms() - l->counted_ms >= COUNT_MS) {
        l->counted_ms = clock_ms();
        peer_ask(server, take_keys, s, "INFO", "persistence", "keyspace", NULL);
    }
}

static enum listed_state
own_state(const struct sentinel *s)
{
    const struct node *n = s->node;
    if (n->leaves_ms)
        return LISTED_SILENT;
    if (n->state != NODE_ALONE || stored_map_count_slots(&n->map, s->id) > 0)
        return LISTED_IN_CLUSTER;
    return n->listed->keys;
}

enum listed_state
listed_nodes_state(const struct sentinel *s, unsigned place)
{
    const struct listed_nodes *l = s->node->listed;
    if ((int)place == l->self)
        return own_state(s);
    const struct listed_answer *a = &l->answers[place];
    return a->id[0] && clock_ms() - a->heard_ms < VALID_MS ? a->state : LISTED_SILENT;
}

/* A node that is not in its own list may still be in the sender's, as while a cluster grows. */
void
listed_nodes_answer_who(struct client *c, const struct request *q)
{
    const struct sentinel *s = c->sentinel;
    const struct listed_nodes *l = s->node->listed;
    const struct stored_node *self = &s->node->self;
    const char *host = self->host[0] ? self->host : self->ip;
    char text[SENTINEL_ID + STORED_MAP_HOST + 32];
    (void)q;
    snprintf(text, sizeof text, "%s %d %d %s", s->id, (int)own_state(s), self->bus,
        l->self >= 0 ? l->list.nodes[l->self].host : host);
    resp_out_bulk_str(&c->out, text);
}

void
listed_nodes_take_answer(struct sentinel *s, const struct endpoint *at, const struct resp_value *v)
{
    struct listed_nodes *l = s->node->listed;
    struct listed_answer a = {.at = *at, .heard_ms = clock_ms()};
    struct stored_node n = {0};
    unsigned state;
    if (v->type == RESP_ERROR)
        listed_nodes_log(s, "cannot get the state of the node at %s in cluster-members: %.150s",
            at->host, v->text);
    if (v->type != RESP_BULK ||
        sscanf(v->text, "%40s %1u %5d %255s", a.id, &state, &n.bus, n.host) != 4 ||
        state > LISTED_IN_CLUSTER)
        return;
    a.state = (enum listed_state)state;
    for (unsigned i = 0; i < l->list.count; i++)
        if (listed_nodes_match(s, i, &n))
            l->answers[i] = a;
}
