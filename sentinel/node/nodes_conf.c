/* nodes_conf.c - see nodes_conf.h. */
#include "sentinel/node/nodes_conf.h"

#include <errno.h>
#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/conf/conf.h"
#include "sentinel/front/config_save.h"
#include "sentinel/node/health/down.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/need.h"

#define WORDS 8      /* before the slots */
#define SAVE_MS 1000 /* batches the many changes while slots move */

/* ---- writing --------------------------------------------------------------------------------- */

static void
write_marks(const struct sentinel *s, const struct stored_map *r, const char *group, struct buf *to)
{
    for (unsigned i = 0; i < r->marked; i++) {
        const struct stored_map_mark *m = &r->marks[i];
        const struct stored_node *other = node_primary(s, m->other);
        if (strcmp(m->group, group) == 0 && other)
            buf_printf(to, m->imports ? " [%d-<-%s]" : " [%d->-%s]", m->slot, other->id);
    }
}

/* A replica redirects the readers of keys that have left its primary. */
static void
write_primary_marks(
    const struct sentinel *s, const struct stored_map *r, const char *group, struct buf *to)
{
    for (unsigned i = 0; i < r->marked; i++) {
        const struct stored_map_mark *m = &r->marks[i];
        const struct stored_node *other = node_primary(s, m->other);
        if (strcmp(m->group, group) == 0 && other && !m->imports)
            buf_printf(to, ",migrating=%d:%s", m->slot, other->id);
    }
}

static void
write_node(const struct sentinel *s, const struct stored_map *r, const struct stored_node *n,
    struct buf *to)
{
    const struct stored_node *primary = node_primary(s, n->group);
    bool own = strcmp(n->id, s->id) == 0, is_primary = !primary || strcmp(primary->id, n->id) == 0;
    bool has_successor = down_has_successor(s, n);
    buf_printf(to, "%s %s:%d@%d,%s", n->id, n->ip, n->port, n->bus, n->host);
    if (n->tls_port)
        buf_printf(to, ",tls-port=%d", n->tls_port);
    if (own && s->node->lacks_catalog)
        buf_append_str(to, ",catalog=no");
    if (own && !is_primary)
        write_primary_marks(s, r, n->group, to);
    buf_printf(to, ",shard-id=%s%s%s %s%s%s%s%s %s 0 0 %" PRIu64 " %s", n->group,
        n->copies ? ",copies=yes" : "", has_successor ? ",heir=yes" : "", own ? "myself," : "",
        is_primary ? "master" : "slave", has_successor || node_is_down(s, n, false) ? ",fail" : "",
        !own && !n->ip[0] ? ",noaddr" : "", n->no_failover ? ",nofailover" : "",
        is_primary ? "-" : primary->id, node_epoch_of(s, n->group),
        node_is_down(s, n, true) ? "disconnected" : "connected");
    if (is_primary)
        stored_map_write_slots(r, n->group, to);
    if (is_primary && own)
        write_marks(s, r, n->group, to);
    buf_append_str(to, "\n");
}

void
nodes_conf_write(const struct sentinel *s, const struct stored_map *r, struct buf *to)
{
    uint64_t last = s->epoch;
    for (unsigned i = 0; i < r->count; i++) {
        write_node(s, r, &r->nodes[i], to);
        uint64_t epoch = node_epoch_of(s, r->nodes[i].group);
        last = epoch > last ? epoch : last;
    }
    buf_printf(to, "vars currentEpoch %" PRIu64 " lastVoteEpoch 0\n", last);
}

/* ---- reading --------------------------------------------------------------------------------- */

/* Takes the words before the slots off the line; returns how many it has. */
static unsigned
split(char **line, char *words[WORDS])
{
    unsigned n = 0;
    while (n < WORDS && (words[n] = strsep(line, " ")))
        n++;
    return n;
}

/* Takes only the IP address from "10.0.0.1:7000@17000,name". */
static void
take_address(struct stored_node *n, const char *word)
{
    size_t len = strcspn(word, "@,");
    while (len > 0 && word[len - 1] != ':')
        len--;
    if (len > 1 && len <= sizeof n->ip)
        snprintf(n->ip, sizeof n->ip, "%.*s", (int)len - 1, word);
}

/* Parses the line with the flag "myself". */
static bool
take_line(struct sentinel *s, char **words, char *slots)
{
    struct node *x = s->node;
    char *word;
    if (!is_sentinel_id(words[0]))
        return false;
    memcpy(s->id, words[0], SENTINEL_ID + 1);
    if (!x->announces_ip)
        take_address(&x->self, words[1]);
    x->epoch = strtoull(words[6], NULL, 10);
    while ((word = strsep(&slots, " "))) {
        int first, last;
        if (!word[0] || word[0] == '[') /* a move that was not finished */
            continue;
        if (!stored_map_read_range(word, &first, &last))
            return false;
        for (int slot = first; slot <= last; slot++)
            stored_map_assign(&x->map, slot, s->id);
    }
    return true;
}

/* Returns the former cluster port if it has changed, else 0. With another port the node would not
 * find its etcd directory. It would start alone, and serve slots that a replica has taken over. */
static int
moved_from(const struct sentinel *s)
{
    int port = (int)(s->settings.port ? s->settings.port : s->settings.tls_port), one, old = 0;
    glob_t found;
    if (glob("kvstash-sentinel-*/engine.json", 0, NULL, &found) != 0)
        return 0;
    for (size_t i = 0; i < found.gl_pathc && old != port; i++) {
        char end;
        if (sscanf(found.gl_pathv[i], "kvstash-sentinel-%d%c", &one, &end) == 2 && end == '/')
            old = one;
    }
    globfree(&found);
    return old != port ? old : 0;
}

bool
nodes_conf_read(struct sentinel *s, const char *path, char *why, size_t size)
{
    char error[CONF_ERROR_MAX], *words[WORDS];
    unsigned others = 0;
    int old = 0;
    size_t n;
    if (access(path, F_OK) != 0 && errno == ENOENT)
        return true;
    char *text = conf_load(path, &n, error), *rest = text, *line;
    bool good = text != NULL;
    if (!good)
        snprintf(why, size, "%s", error);
    for (unsigned number = 1; good && (line = strsep(&rest, "\r\n")); number++) {
        unsigned i = split(&line, words);
        if (i > 2 && strcmp(words[0], "vars") == 0 && strcmp(words[1], "currentEpoch") == 0)
            s->epoch = strtoull(words[2], NULL, 10);
        if (i > 4 && strcmp(words[0], "vars") == 0 && strcmp(words[1], "meetIp") == 0)
            endpoint_set(&s->node->meets, words[2], atoi(words[4]), false);
        others += i == WORDS && !strstr(words[2], "myself");
        if (i < 3 || !strstr(words[2], "myself"))
            continue;
        old = moved_from(s);
        good = i == WORDS && take_line(s, words, line);
        if (!good)
            snprintf(why, size,
                "%s:%u: invalid cluster node line; restore the file from a backup, or remove it to "
                "start the node without slots",
                path, number);
    }
    free(text);
    s->node->unread_nodes = others;
    if (good && old && others > 0) {
        snprintf(why, size,
            "this node joined its cluster with cluster port %d: set cluster-port %d", old, old);
        return false;
    }
    return good;
}

void
nodes_conf_each_other(
    struct sentinel *s, void (*take)(struct sentinel *s, const char *host, int port))
{
    char error[CONF_ERROR_MAX], *words[WORDS];
    size_t n;
    char *text = conf_load(s->node->map_file, &n, error), *rest = text, *line;
    while ((line = strsep(&rest, "\r\n"))) {
        struct stored_node other = {0};
        if (split(&line, words) < WORDS || strstr(words[2], "myself"))
            continue;
        take_address(&other, words[1]);
        sscanf(words[1], "%*[^@]@%5d,%255[^,]", &other.bus, other.host);
        take(s, other.ip, other.bus);
        take(s, other.host, other.bus);
    }
    free(text);
}

/* ---- the file of this node ------------------------------------------------------------------- */

bool
nodes_conf_save(struct sentinel *s)
{
    struct buf b;
    s->node->changed_ms = 0;
    buf_init(&b);
    nodes_conf_write(s, &s->node->map, &b);
    if (s->node->meets.port)
        buf_printf(&b, "vars meetIp %s meetPort %d\n", s->node->meets.host, s->node->meets.port);
    bool good = config_save_text(s->node->map_file, &b);
    buf_destroy(&b);
    return good;
}

void
nodes_conf_save_soon(struct sentinel *s)
{
    struct node *n = s->node;
    if (n->state == NODE_ALONE)
        nodes_conf_save(s);
    else if (!n->changed_ms)
        n->changed_ms = clock_ms();
}

/* If a slow disk stopped this agent now, the others would end its planned failover halfway. */
static bool
hands_over(const struct group *g)
{
    return g && g->failover.paused_ms && g->failover.state < FAILOVER_RECONFIGURING;
}

void
nodes_conf_turn(struct sentinel *s)
{
    if (s->node->changed_ms && clock_ms() - s->node->changed_ms > SAVE_MS && !hands_over(s->groups))
        nodes_conf_save(s);
}
